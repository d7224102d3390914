/* SPDX-License-Identifier: MIT */
/* observe.h - who leads an election: once, or each time that it changes. */
#ifndef TOOL_OBSERVE_H
#define TOOL_OBSERVE_H

#include "common/options.h"

/* Returns the exit status. */
int observe_leader(const struct options *options);

#endif
