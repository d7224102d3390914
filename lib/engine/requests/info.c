/* SPDX-License-Identifier: MIT */
/* info.c - questions to the server of a lock that change nothing: those of rl_client_check, and the RLI_PTTL by which an acquisition
 * connects. rli_check_learn reads the replies to the former. */
#include "engine/requests/build.h"
#include "engine/requests/types.h"
#include "engine/votes.h"

static void build_question(const struct rli_round *round, uint32_t node, bool whole_script, struct rli_command *ret)
{
    struct rli_subject subject = rli_lock_subject(round->slots->lock);

    subject.question = round->question;
    rli_build_add_queue(round, node, &subject, ret);
    rli_build_command(round, node, &subject, whole_script, ret);
}

const struct rli_request_type rli_info_type = {.build = build_question};

/* The check's lock has no queue, but the command has to name one. */
static void build_try_queue(const struct rli_round *round, uint32_t node, bool whole_script, struct rli_command *ret)
{
    struct rli_subject subject = rli_lock_subject(round->slots->lock);

    rli_name_queue(round, &subject, ret->queue);
    rli_build_command(round, node, &subject, whole_script, ret);
}

static void on_try_queue_reply(struct rli_request *request, const struct rli_reply *reply, rli_instant now)
{
    if (reply->type != RLI_ERROR) /* Releases may name the queue again. */
        rli_round_of(request)->rounds->plain &= ~rli_bit(request->node);
    rli_reply_vote(request, reply, now);
}

const struct rli_request_type rli_try_queue_type = {.build = build_try_queue, .on_reply = on_try_queue_reply, .listens = true};
