/* SPDX-License-Identifier: MIT */
/* sim_nested.h - owners that take locks in any order, in place of a world's usual users. sim_nested.c says what must hold. */
#ifndef SIM_NESTED_H
#define SIM_NESTED_H

#include "world.h"

#include "redlatch_async.h"

void owners_begin(void);
void owners_open(int client, rl_async *async); /* inside the client */
void owners_close(int client);                 /* inside the client, before its rl_async is freed */
void owners_check(void);                       /* after the quiet time */

extern uint64_t deadlocks_reported; /* in all worlds so far */

#endif
