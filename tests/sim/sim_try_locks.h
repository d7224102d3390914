/* SPDX-License-Identifier: MIT */
/* sim_try_locks.h - worlds in which up to 256 separate clients keep trying one lock, without waiting for it. */
#ifndef SIM_TRY_LOCKS_H
#define SIM_TRY_LOCKS_H

void try_locks_draw(void); /* sets `nature` */
void try_locks_run(void);

#endif
