/* SPDX-License-Identifier: MIT */
/* sim_elect.h - an election in a simulated world: each client stands for the same office, and its user works as a leader does: stops late or never,
 * resigns, proclaims, looks at the term of another. What must hold is in sim_elect.c, by the names V1 to V6. */
#ifndef SIM_ELECT_H
#define SIM_ELECT_H

#include "world.h"

#include "redlatch_event.h"

void offices_begin(void);
void office_opens(int client, rl_async *async, const rl_options *options); /* inside the client */
void office_closes(int client);                                            /* ... before or after the end of its rl_async */
void office_turned(int client);                                            /* its code has run */
void offices_quiet(void);                                                  /* whoever leads stays, and stops when it is told to */
int64_t offices_quiet_time(void);                                          /* enough for another to lead */
void offices_close(void);                                                  /* nobody wants to lead any more */
void offices_check(void);                                                  /* a moment later */
void offices_end(void);                                                    /* there are no elections any more */

#endif
