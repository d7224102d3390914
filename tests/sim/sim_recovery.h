/* SPDX-License-Identifier: MIT */
/* sim_recovery.h - worlds whose clients must recover from faults while calls keep arriving. */
#ifndef SIM_RECOVERY_H
#define SIM_RECOVERY_H

void recovery_draw(void); /* sets `nature` */
void recovery_run(void);

#endif
