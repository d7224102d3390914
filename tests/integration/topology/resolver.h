/* SPDX-License-Identifier: MIT */
/* resolver.h - a host name whose addresses a case chooses. */
#ifndef RLT_TOPOLOGY_RESOLVER_H
#define RLT_TOPOLOGY_RESOLVER_H

#define SEED_NAME "seeds.test"

/* From now on SEED_NAME leads to these ports of 127.0.0.1, in this order, whichever port is asked for. 0 ends the list. */
void resolve_seed_name_to(const int *ports);
#define RESOLVE_TO(...) resolve_seed_name_to((const int[]){__VA_ARGS__, 0})

#endif
