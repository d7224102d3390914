/* SPDX-License-Identifier: MIT */
/* commands.h - what the tool can do. Each reads its operands from the options, and returns the exit status. */
#ifndef TOOL_COMMANDS_H
#define TOOL_COMMANDS_H

#include "options.h"

int run_command(struct options *options);        /* run.c */
int elect_command(struct options *options);      /* run.c */
int lock_command(struct options *options);       /* token.c */
int extend_command(struct options *options);     /* token.c */
int unlock_command(struct options *options);     /* token.c */
int status_command(struct options *options);     /* status.c */
int wait_command(struct options *options);       /* status.c */
int break_command(struct options *options);      /* status.c */
int doctor_command(struct options *options);     /* doctor.c */
int trust_command(struct options *options);      /* trust.c */
int bench_command(struct options *options);      /* bench.c */
int pre_stop_command(struct options *options);   /* restart.c */
int post_start_command(struct options *options); /* restart.c */
int handover_command(struct options *options);   /* maintenance.c */

#endif
