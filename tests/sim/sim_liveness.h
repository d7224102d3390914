/* SPDX-License-Identifier: MIT */
/* sim_liveness.h - scripted worlds in which clients with default options must get their locks, and keep them. */
#ifndef SIM_LIVENESS_H
#define SIM_LIVENESS_H

void liveness_run(void); /* runs nature.script */

#endif
