/* SPDX-License-Identifier: MIT */
/* sim_saturation.h - worlds in which clients ask a server for more locks than it can grant, without end. */
#ifndef SIM_SATURATION_H
#define SIM_SATURATION_H

void saturation_draw(void); /* sets `nature` */
void saturation_run(void);

#endif
