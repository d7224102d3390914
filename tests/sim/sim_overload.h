/* SPDX-License-Identifier: MIT */
/* sim_overload.h - the users of a world with slow servers, who ask for far more locks at once than those can answer in time. */
#ifndef SIM_OVERLOAD_H
#define SIM_OVERLOAD_H

#include "world.h"

/* Runs the burst to its end, and checks what must hold. */
void overload_run(void);

#endif
