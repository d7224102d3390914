/* SPDX-License-Identifier: MIT */
/* acquire_op.h - the operation that runs the machine of core/acquire.h, and what the layers above may know of it. */
#ifndef RLI_ACQUIRE_OP_H
#define RLI_ACQUIRE_OP_H

#include "engine/run.h"

/* Makes the operation, as the constructors in run.h do. */
struct rli_op *rli_op_new_acquire(struct rli_engine *engine, rl_lock *lock, const rl_request *request);

/* Makes the acquisition use these options instead of the client's. Call it before the start. */
void rli_acquire_op_set_terms(struct rli_op *op, const struct rli_terms *terms);

/* Returns the results to report for any operation. An acquisition that waited in line gets those of the client's first waiter for the
 * lock, which was told who holds it. */
const struct rli_result *rli_acquire_op_results(const struct rli_op *op, int status);

/* May an acquisition that ended with this failure have left keys that keep others from a quorum, until releases are delivered (S3.1)? */
RLI_COLD bool rli_acquire_op_may_block(const struct rli_op *op, int status);

/* Does an attempt await the servers' votes? */
bool rli_acquire_op_is_voting(const struct rli_op *op);

/* Returns the votes of the last attempt. */
const struct rli_ballot *rli_acquire_op_ballot(const struct rli_op *op);

#endif
