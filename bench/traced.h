/* SPDX-License-Identifier: MIT */
/* traced.h - the runs of this program that calls.c starts under strace or callgrind. */
#ifndef BENCH_TRACED_H
#define BENCH_TRACED_H

/* What main does on --traced=KIND:CYCLES. calls.h lists the kinds. */
void traced_run(const char *kind_and_cycles, const char *urls);

#endif
