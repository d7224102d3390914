/* SPDX-License-Identifier: MIT */
/* break_lock.c - takes a lock away from its holder, as `redlatch break` does.
 *
 * This is dangerous. The holder learns of it only at its next renewal, extension or release, and until then works beside the next
 * holder. Break a lock only if its holder is known to be dead, or if the resource checks fencing tokens.
 *
 * Of several readers or permits this breaks one; rl_find_holders lists them all.
 *
 * usage: break_lock URLS NAME
 */
#include <redlatch.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static rl_node_result answer_of(const rl_report *report, size_t index)
{
    rl_node_result node = {.size = sizeof node, .holder_token = "", .holder_label = ""};

    rl_report_node(report, index, &node);
    return node;
}

/* Returns the holder that most servers name. Another may be left over from a failed attempt. */
static rl_node_result holder_in(const rl_report *report)
{
    rl_node_result holder = answer_of(report, 0);
    size_t most = 0;

    for (size_t i = 0; i < rl_report_count(report); i++) {
        rl_node_result candidate = answer_of(report, i);
        size_t votes = 0;

        for (size_t j = 0; j < rl_report_count(report); j++)
            votes += *candidate.holder_token && strcmp(candidate.holder_token, answer_of(report, j).holder_token) == 0;
        if (votes > most) {
            most = votes;
            holder = candidate;
        }
    }
    return holder;
}

/* Returns why it has failed, or NULL. */
static const char *break_lock(rl_client *client, const char *name, rl_report *report)
{
    rl_lock *lock;
    int rc = rl_inspect(client, name, strlen(name), report);

    if (rc != RL_BUSY)
        return rc == RL_OK ? "nobody holds it" : rl_last_error();
    rl_node_result holder = holder_in(report);
    if (!*holder.holder_token)
        return "it is being passed on, or another library holds it";

    /* The release compares the token on each server, so it does not touch a holder who has come since. */
    if (rl_lock_import(client, name, strlen(name), holder.holder_token, 0, &lock) != RL_OK || rl_release(lock) != RL_OK)
        return rl_last_error();
    printf("took %s away from %s\n", name, holder.holder_label);
    return NULL;
}

int main(int argc, char **argv)
{
    rl_client *client = NULL;
    rl_report *report = NULL;
    const char *error;

    if (argc != 3)
        error = "usage: break_lock URLS NAME";
    else if (rl_client_new(argv[1], NULL, &client, NULL) != RL_OK || rl_report_new(&report) != RL_OK)
        error = rl_last_error();
    else
        error = break_lock(client, argv[2], report);
    if (error)
        fprintf(stderr, "%s\n", error);
    rl_report_free(report);
    rl_client_free(client);
    return error ? EXIT_FAILURE : EXIT_SUCCESS;
}
