/* SPDX-License-Identifier: MIT */
/* break_lock.c - takes a lock, read lock or permit away from its holder, as `redlatch break` does.
 *
 * This is dangerous. The holder learns of it only at its next renewal, extension or release, and until then works beside the next
 * holder. Break a lock only if its holder is known to be dead, or if the resource checks fencing tokens.
 *
 * usage: break_lock URLS NAME ID    ID is the holder's, from rl_inspect, rl_find_holders or `redlatch status`
 */
#include <redlatch.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

int main(int argc, char **argv)
{
    rl_client *client = NULL;

    if (argc != 4) {
        fprintf(stderr, "usage: break_lock URLS NAME ID\n");
        return EXIT_FAILURE;
    }
    int rc = rl_client_new(argv[1], NULL, &client, NULL);
    if (rc == RL_OK)
        rc = rl_break(client, argv[2], strlen(argv[2]), strtoull(argv[3], NULL, 16), NULL);
    if (rc != RL_OK)
        fprintf(stderr, "%s\n", rl_last_error());
    rl_client_free(client);
    return rc == RL_OK ? EXIT_SUCCESS : EXIT_FAILURE;
}
