/* SPDX-License-Identifier: MIT */
/* report_findings.c - lists the findings in the report of a check. */
#include "api/last_error.h"
#include "api/report.h"
#include "check/finding.h"
#include "env/options.h"

/* The i-th, the worst first; *left is then 0, or how many are missing to it. They are made when asked for, so there is nothing to store. */
static const char *find(const rl_report *report, size_t *left, rl_finding *ret)
{
    const struct rli_facts *facts;
    const char *url, *server;

    for (int severity = RL_SEVERITY_ERROR; severity >= RL_SEVERITY_NOTE; severity--)
        for (uint32_t which = 0; which < rli_findings(); which++)
            for (uint32_t node = 0; (facts = rli_report_facts(report, node, &url, &server)); node++)
                if (rli_finding(which, facts, ret) == severity && (*left)-- == 0) {
                    ret->server = rli_finding_is_of_one_server(which) ? server : "";
                    return url;
                }
    return NULL;
}

size_t rl_report_finding_count(const rl_report *report)
{
    size_t left = SIZE_MAX;
    rl_finding ignored;

    if (report)
        find(report, &left, &ignored);
    return SIZE_MAX - left;
}

int rl_report_finding(const rl_report *report, size_t i, rl_finding *ret_finding)
{
    rl_finding finding = {0};

    if (!report || !ret_finding)
        return rli_conclude(RL_E_INVALID);
    finding.node = find(report, &i, &finding);
    return finding.node ? rli_conclude(rli_struct_write(ret_finding, &finding, sizeof finding)) : RL_E_INVALID;
}
