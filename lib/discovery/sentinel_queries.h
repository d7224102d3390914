/* SPDX-License-Identifier: MIT */
/* sentinel_queries.h - what a Sentinel is asked besides SENTINEL MASTER: its id, its uptime and the other Sentinels (T14), and the
 * address of a replica that it has just promoted (T15). Private to topology/.
 *
 * The queries go ahead of SENTINEL MASTER in the same write, so their replies come first and from the same server. They have an
 * owner, because only such requests get a parser. The node's sink must ignore their loss. */
#ifndef RLI_SENTINEL_QUERIES_H
#define RLI_SENTINEL_QUERIES_H

#include "conn/node.h"
#include "discovery/map_parser.h"

enum rli_sentinel_query { RLI_QUERY_ID, RLI_QUERY_UPTIME, RLI_QUERY_SENTINELS, RLI_QUERY_ADDRESS, RLI_SENTINEL_QUERIES };

struct rli_sentinel_queries {
    struct rli_request requests[RLI_SENTINEL_QUERIES];
    struct rli_map_parser parser, *poll_parser;
    struct rli_failure refusal; /* This is the first query of the last write that has failed; its outcome is 0 if none has. */

    char id[RLI_NODE_ID + 1]; /* This is the id of the Sentinel on this connection, or "". */
    struct rli_sentinel_list others;
    int64_t uptime_ms;     /* This is from the INFO ahead of `others`, or 0. */
    uint32_t heard;        /* So many of `others` have sent a hello message since the Sentinel started. */
    bool unverified;       /* INFO or SENTINEL SENTINELS is withheld, so `heard` is not known. */
    bool listed;           /* The last write has asked for `others`. */
    bool list_is_outdated; /* The number of other Sentinels has changed since, or it has not heard from all. */
    uint32_t other_count;  /* The last answer has given this number. */
    bool asked_address;    /* The last write has asked for `promoted`. */
    bool promoting;        /* The last answer was that of a failover's leader. */
    uint64_t epoch;        /* This is the epoch of the last answer. */
    struct rli_slot_map promoted;
};

/* Writes the queries that are due. `poll_parser` must have been begun for the SENTINEL MASTER that follows. */
void rli_sentinel_query(struct rli_sentinel_queries *queries, struct rli_node *node, const struct rli_url *url,
                        struct rli_map_parser *poll_parser, bool wants_list, rli_instant now);

enum rli_sentinel_answer {
    RLI_ANSWER_COMPLETE,
    RLI_ANSWER_ASK_AGAIN, /* The answer needs a query that the next write will contain. */
    RLI_ANSWER_INCOMPLETE /* A query that the answer needs has failed; see `refusal`. */
};

/* Completes a valid answer to that SENTINEL MASTER with the replies to the queries. */
enum rli_sentinel_answer rli_sentinel_complete(struct rli_sentinel_queries *queries, const struct rli_url *url);

/* Has the Sentinel heard from all others? `sentinels` is their number, and includes it. Call this after a complete answer. */
bool rli_sentinel_has_heard(const struct rli_sentinel_queries *queries, uint32_t sentinels);

#endif
