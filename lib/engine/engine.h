/* SPDX-License-Identifier: MIT */
/* engine.h - nodes, running operations and their deadlines, without a loop of its own.
 *
 * A driver (io/io.h) starts operations, hands over what happens to the nodes, and calls rli_engine_tick when the deadline has come.
 * Under the client's mutex throughout. */
#ifndef RLI_ENGINE_H
#define RLI_ENGINE_H

#include "engine/acquire_op.h"
#include "os/hot.h"

/* urls: of the nodes; they and the env outlive the engine. False: out of memory; rli_engine_free all the same. */
bool rli_engine_init(struct rli_engine *engine, struct rli_env *env, const struct rli_url *urls, uint32_t renew_batch);
void rli_engine_free(struct rli_engine *engine);

/* When rli_engine_tick is due. */
rli_instant rli_engine_deadline(const struct rli_engine *engine);
RLI_COLD void rli_engine_tick(struct rli_engine *engine, rli_instant now);

/* The task stays for the life of the engine. */
void rli_engine_add_task(struct rli_engine *engine, struct rli_task *task);
bool rli_engine_has_busy_task(const struct rli_engine *engine);

/* Is there a quorum of nodes that are owed no release that has failed? */
bool rli_engine_quorum_takes_releases(const struct rli_engine *engine);

/* The releases that are owed are due now: the client ends. */
void rli_engine_hurry(struct rli_engine *engine, rli_instant now);

#endif
