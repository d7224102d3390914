/* SPDX-License-Identifier: MIT */
/* step.h - a machine steps, and what it says is carried out: requests are put, taken back, cleaned up after; refusals are votes. */
#ifndef RLI_STEP_H
#define RLI_STEP_H

#include "engine/op.h"
#include "os/hot.h"

void rli_op_step(struct rli_op *op, struct rli_input *in, rli_instant now);
void rli_op_finish(struct rli_op *op, int status, rli_instant now);

/* The operation moves on from a round; `abandon`: what was not sent of it is not to be. */
void rli_op_leave_round(struct rli_op *op, struct rli_round **slot, bool abandon);

/* Puts the release to the nodes; those that do not take it are owed it. Returns them. */
uint32_t rli_op_put_release(struct rli_engine *engine, struct rli_round *round, uint32_t nodes, rli_instant deadline,
                            rli_instant now);

/* Notes what a node said for the report, with its words if there is one. */
void rli_op_note(struct rli_op *op, uint32_t node, const struct rli_answer *answer);
/* The same for a failure in the fencing round. A grant counts even if that server's record of the fence node could not be reached. */
RLI_COLD void rli_op_note_fencing(struct rli_op *op, uint32_t node, const struct rli_answer *failure);

/* The lock is to be released on every node that may keep it, by and by: for when memory is short, or nobody waits. What still waits
 * to be sent about it will not be. */
RLI_COLD void rli_op_owe_release(struct rli_engine *engine, rl_lock *lock, rli_instant now);

/* Sets the timer of a running operation to that deadline, or to news.remind_at if that is earlier. */
void rli_op_set_deadline(struct rli_op *op, rli_instant deadline);

#endif
