/* SPDX-License-Identifier: MIT */
/* ghosts.c - see ghosts.h. */
#include "conn/ghosts.h"

#include <string.h>

void rli_ghosts_add(struct rli_ghosts *ghosts, const struct rli_peer *peer)
{
    if (ghosts->lost_count == RLI_MAX_LOST) {
        ghosts->lost_more = true;
        ghosts->killing -= ghosts->killing > 0;
        memmove(ghosts->lost, ghosts->lost + 1, --ghosts->lost_count * sizeof *ghosts->lost);
    }
    ghosts->lost[ghosts->lost_count++] = *peer;
}

void rli_ghosts_begin(struct rli_ghosts *ghosts)
{
    ghosts->blind = ghosts->lost_more || (ghosts->blind && !ghosts->lost_count);
    ghosts->lost_more = false;
    ghosts->killing = ghosts->lost_count;
}

bool rli_ghosts_kill(struct rli_ghosts *ghosts, uint32_t i, const struct rli_peer *self, struct rli_command *ret)
{
    const struct rli_peer *lost = &ghosts->lost[i];

    if (!lost->id || !*lost->run_id || !*self->run_id) {
        ghosts->blind = true;
        return false;
    }
    if (strcmp(lost->run_id, self->run_id) != 0) /* It has ended with its server, and another client may have its id and address. */
        return false;
    rli_command_words(ret, "CLIENT", "KILL", "ID");
    rli_arg_number(ret, lost->id);
    rli_arg_word(ret, "ADDR");
    rli_arg_word(ret, lost->address);
    return true;
}

void rli_ghosts_killed(struct rli_ghosts *ghosts)
{
    ghosts->lost_count -= ghosts->killing;
    memmove(ghosts->lost, ghosts->lost + ghosts->killing, ghosts->lost_count * sizeof *ghosts->lost);
    ghosts->killing = 0;
}

void rli_ghosts_answered(struct rli_ghosts *ghosts, const struct rli_reply *reply, bool last)
{
    if (reply->type != RLI_INTEGER) /* not allowed to kill, or too old a server */
        ghosts->blind = true;
    if (last)
        rli_ghosts_killed(ghosts);
}
