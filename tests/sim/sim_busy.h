/* SPDX-License-Identifier: MIT */
/* sim_busy.h - worlds in which hosts in distant zones try one lock at the same instant, and skip their job if it is busy. */
#ifndef SIM_BUSY_H
#define SIM_BUSY_H

#include <stdint.h>

void busy_draw(uint64_t seed); /* sets `nature` */
void busy_run(void);

#endif
