/* SPDX-License-Identifier: MIT */
/* copies.c - finds the URLs that lead to one server, or to a server and its replica, from what rl_client_check has learned. */
#include "check/copies.h"

#include "proto/answer.h"

#include <stdio.h>
#include <string.h>

static void say(struct rli_result *result, struct rli_voter *voter, const char *what, const char *of)
{
    struct rli_answer answer = rli_answer_lost(RL_NODE_ERROR, 0);
    char text[512];
    int length = snprintf(text, sizeof text, "%s %s", what, of);

    answer.text = text;
    answer.text_len = length < (int)sizeof text ? (size_t)length : sizeof text - 1;
    rli_result_set(result, &answer, voter->url);
    voter->facts.of[RLI_FACT_COPY] = 1;
}

static bool equal(const char *a, const char *b)
{
    return strspn(a, "0") < strlen(a) && strcmp(a, b) == 0; /* empty, or nothing but zeros: it is not known */
}

static bool find_pair(struct rli_voter *a, struct rli_voter *b, const struct rli_url *urls, struct rli_result *results)
{
    const char *name_of_a = urls[a->index].shown, *name_of_b = urls[b->index].shown;

    if (equal(a->run_id, b->run_id)) {
        say(&results[a->index], a, "the same server as", name_of_b);
        say(&results[b->index], b, "the same server as", name_of_a);
        return true;
    }
    if (!equal(a->data_id, b->data_id))
        return false;
    if (a->replica)
        say(&results[a->index], a, "a copy of the data of", name_of_b);
    if (b->replica)
        say(&results[b->index], b, "a copy of the data of", name_of_a);
    return a->replica || b->replica;
}

bool rli_find_copies(struct rli_voter *voters, const struct rli_url *urls, struct rli_result *results, uint32_t count)
{
    bool found = false;

    for (uint32_t i = 1; i < count; i++)
        for (uint32_t j = 0; j < i; j++)
            found |= find_pair(&voters[i], &voters[j], urls, results);
    for (uint32_t i = 0; i < count; i++) /* a random name is held by nobody else */
        if (results[i].outcome == RL_NODE_HELD_BY_OTHER) {
            say(&results[i], &voters[i], "a copy of the data of", "another of these servers: it had our probe key already");
            found = true;
        }
    return found;
}
