/* SPDX-License-Identifier: MIT */
/* sim_queries.h - worlds whose clients also inspect, scan, vouch, check, and release with a delay. */
#ifndef SIM_QUERIES_H
#define SIM_QUERIES_H

void queries_draw(void); /* sets `nature` */
void queries_run(void);

#endif
