/* SPDX-License-Identifier: MIT */
/* router.h - a network of hosts on loopback that can be partitioned, without privileges.
 *
 * The router forwards TCP ports of 127.0.0.1, each of which belongs to a host. It tells where a connection comes from by its
 * source address: host n connects from 127.0.0.(n + 1). A blocked link behaves like one that drops packets: nothing arrives,
 * nobody is told, and what was sent on an established connection arrives when the link is back. Unlike on a real network, a
 * connect() always succeeds; if nobody listens behind the port, the connection is then reset.
 *
 * The router is a process of its own, so children of the test inherit none of its connections.
 */
#ifndef TS_ROUTER_H
#define TS_ROUTER_H

#include <stdint.h>

enum { TS_MAX_HOSTS = 32 };
typedef uint32_t ts_hosts; /* bit n = host n */

typedef struct ts_router ts_router;

ts_router *ts_router_start(void);
void ts_router_stop(ts_router *router); /* NULL is fine */

/* Each of these takes effect before it returns. A port that is forwarded again leads its new connections to the new host. */
void ts_router_forward(ts_router *router, int port, int host, int host_port);
void ts_router_block(ts_router *router, ts_hosts from, ts_hosts to); /* in this direction only; adds to earlier blocks */
void ts_router_unblock(ts_router *router, ts_hosts from, ts_hosts to);
/* What servers send to hosts 0 and 1 is held back for this long, one read at a time, so a reply can take twice as long. */
void ts_router_delay_replies(ts_router *router, int ms);

#endif
