/* SPDX-License-Identifier: MIT */
/* answers.h - waits until every server has answered a client of the library.
 *
 * An acquisition returns with a quorum, so a slow server may have neither a connection nor a key yet. A step that needs all servers
 * comes after ts_await_answers or ts_await_key. The fixtures do not link the library, so this is a header only.
 */
#ifndef TS_ANSWERS_H
#define TS_ANSWERS_H

#include "check.h"

#include <redlatch.h>

enum { TS_ANSWERS_MS = 10000 };

/* The first server of the report that has not answered, or has answered with an error. Its `node` is NULL if there is none. */
static inline rl_node_result ts_first_without_answer(const rl_report *report)
{
    rl_node_result result;

    for (size_t i = 0; i < rl_report_count(report); i++) {
        result.size = sizeof result;
        ts_equal(rl_report_node(report, i, &result), RL_OK);
        if (result.outcome != RL_NODE_YES && result.outcome != RL_NODE_GRACE)
            return result;
    }
    result.node = NULL;
    return result;
}

/* Repeats rl_client_check until one call has an answer from every server, or fails the test. The client is then connected to each, and
 * all that it had sent on those connections has been run. Like any check, this can start a grace period. */
static inline void ts_await_answers(rl_client *client)
{
    int64_t end = ts_mono_ms() + (int64_t)TS_ANSWERS_MS * ts_slowness();
    rl_report *report = NULL;

    ts_equal(rl_report_new(&report), RL_OK);
    for (;; ts_sleep_ms(1)) {
        int status = rl_client_check(client, report);
        rl_node_result missing = ts_first_without_answer(report);

        if (status == RL_OK && missing.node == NULL)
            break;
        ts_check(status == RL_OK || status == RL_E_NO_QUORUM, "%s", rl_last_error());
        ts_check(!ts_is_past(end), "%s has not answered: %s", missing.node ? missing.node : "a server",
                 missing.node ? missing.text : rl_last_error());
    }
    rl_report_free(report);
}

#endif
