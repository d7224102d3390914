/* SPDX-License-Identifier: MIT */
/* stop_margin.h - a private call for the command line tool of the same version, which stops its command before the lease ends. */
#ifndef RLI_STOP_MARGIN_H
#define RLI_STOP_MARGIN_H

#include "redlatch.h"

/* The client's holders stop this long before their leases end, so a failing renewal must succeed by then (S11.11). */
RL_API void rli_set_stop_margin(rl_client *client, int64_t margin_ms);

#endif
