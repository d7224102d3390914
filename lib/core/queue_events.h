/* SPDX-License-Identifier: MIT */
/* queue_events.h - the events of an acquisition that has an entry in the lock's queue, or has asked for one. */
#ifndef RLI_QUEUE_EVENTS_H
#define RLI_QUEUE_EVENTS_H

#include "core/next_request.h"

RLI_COLD void rli_acquire_on_entry_reply(struct rli_acquire *m, rli_instant now, const struct rli_answer *answer,
                                         struct rli_actions *out);
void rli_acquire_on_entry_failed(struct rli_acquire *m, rli_instant now, struct rli_actions *out);
RLI_COLD void rli_acquire_on_message(struct rli_acquire *m, rli_instant now, const struct rli_input *in, struct rli_actions *out);
RLI_COLD void rli_acquire_note_cleanup_reply(struct rli_acquire *m, rli_instant now, const struct rli_input *in,
                                             struct rli_actions *out);
RLI_COLD void rli_acquire_replace_entry(struct rli_acquire *m, rli_instant now, struct rli_actions *out);
void rli_acquire_check_lock(struct rli_acquire *m, rli_instant now, struct rli_actions *out);
bool rli_acquire_follow_rival(struct rli_acquire *m, rli_instant now, struct rli_actions *out);

#endif
