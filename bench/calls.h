/* SPDX-License-Identifier: MIT */
/* calls.h - system calls of a cycle, counted by strace -c.
 *
 * Two runs of this very program under strace, of different length: connecting, loading and ending cancel out in their difference,
 * and what is left is the steady state, exactly. */
#ifndef BENCH_CALLS_H
#define BENCH_CALLS_H

#include "nodes.h"
#include "report.h"

/* What a traced run does over and over; with "raw-" before it, what it is compared with (not for fence, bare and owner): */
#define CALLS_RAW "raw-"
#define CALLS_BLOCKING "blocking"     /* acquire and release with its answer */
#define CALLS_NO_WAIT "no-wait"       /* the release's answer is not waited for */
#define CALLS_FENCE "fence"           /* blocking, with RL_FENCE_QUORUM */
#define CALLS_BARE "bare"             /* blocking, with bare_options */
#define CALLS_OWNER "owner"           /* blocking, for an owner that holds another lock and would wait for ever */
#define CALLS_LOOP "loop"             /* "loop256": so many outstanding on a libevent loop; a power of two up to 1,024 */
#define CALLS_DESCRIPTOR "descriptor" /* the same behind the descriptor of rl_async_open */

struct calls {
    double calls;       /* a cycle */
    double connections; /* of a run, to each server */
};

/* false: strace is missing or not permitted. */
bool count_calls(struct nodes *nodes, const char *kind, struct calls *ret_calls);

/* Instructions that the client executes in a cycle, counted by callgrind. 0: valgrind is missing. */
double count_instructions(struct nodes *nodes, const char *kind);

void count_calls_of_owner(struct report *report, struct nodes *nodes); /* against a cycle without one */

#endif
