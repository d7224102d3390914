/* SPDX-License-Identifier: MIT */
/* report_layout.h - the inside of a report. It has room for every node of the largest client, so that filling it cannot fail. */
#ifndef RLI_REPORT_LAYOUT_H
#define RLI_REPORT_LAYOUT_H

#include "engine/engine.h"
#include "proto/facts.h"

enum { RLI_REPORT_URL = 400, RLI_REPORT_CAUSE = 4096, RLI_REPORT_ID = 16 };

struct rli_report_holder {
    uint32_t count; /* of all holders of the name */
    int32_t permit;
    bool shared;
    char id[RLI_REPORT_ID + 1], token[RLI_RESULT_TEXT], label[RLI_RESULT_TEXT];
};

struct rl_report {
    uint32_t count;
    int fault; /* enum rl_fault: why the call was refused */
    bool checked;
    bool guesses_grace; /* the time left of a grace period rests on a guessed ttl */
    int64_t free_in_ms, grace_ms;
    char cause[RLI_REPORT_CAUSE];
    struct {
        int outcome, sys_errno;
        int64_t rtt_us, left_ms, grace_ms, fence;
        uint32_t waiting;
        int hint;
        char server[RLI_ENDPOINT];
        struct rli_facts facts; /* of a check */
        char url[RLI_REPORT_URL], text[RLI_RESULT_TEXT], cause[RLI_RESULT_TEXT + 16];
        struct rli_report_holder holder;
    } nodes[RL_MAX_NODES];
};

static inline const char *rli_report_cause_of(const rl_report *report, size_t i)
{
    return report->nodes[i].cause[0] ? report->nodes[i].cause : report->nodes[i].text;
}

#endif
