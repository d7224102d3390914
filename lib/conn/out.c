/* SPDX-License-Identifier: MIT */
/* out.c - grows, shrinks and wipes an output buffer. */
#include "conn/out.h"

#include "os/port.h"
#include "proto/codec.h"

#include <string.h>

/* There may have been a password in it. */
static void release(struct rli_out *out)
{
    if (out->bytes)
        explicit_bzero(out->bytes, out->room);
    rli_free(out->bytes);
}

bool rli_out_reserve(struct rli_out *out, size_t size)
{
    if (out->from == out->to)
        out->from = out->to = 0;
    if (out->to + size <= out->room)
        return true;
    if (out->from > 0) {
        memmove(out->bytes, out->bytes + out->from, rli_out_unsent(out));
        out->to -= out->from;
        out->from = 0;
    }
    size_t room = out->room ? out->room : 1024;
    while (room < out->to + size)
        room *= 2;
    if (room == out->room)
        return true;
    char *grown = rli_calloc(room);
    if (!grown)
        return false;
    if (out->to)
        memcpy(grown, out->bytes, out->to);
    release(out);
    out->bytes = grown;
    out->room = room;
    return true;
}

bool rli_out_append(struct rli_out *out, const char *bytes, size_t size)
{
    if (!rli_out_reserve(out, size))
        return false;
    memcpy(out->bytes + out->to, bytes, size);
    out->to += size;
    return true;
}

bool rli_out_command(struct rli_out *out, const struct rli_command *command)
{
    size_t size;

    if (!rli_out_reserve(out, 1))
        return false;
    size = rli_format(command, out->bytes + out->to, out->room - out->to);
    if (size > out->room - out->to) {
        if (!rli_out_reserve(out, size))
            return false;
        rli_format(command, out->bytes + out->to, size);
    }
    out->to += size;
    return true;
}

void rli_out_clear(struct rli_out *out)
{
    out->from = out->to = 0;
    rli_out_wipe(out);
}

void rli_out_wipe(struct rli_out *out)
{
    if (!out->bytes)
        return;
    explicit_bzero(out->bytes, out->from);
    explicit_bzero(out->bytes + out->to, out->room - out->to);
}

void rli_out_shrink(struct rli_out *out)
{
    enum { ROOM = 4096 };

    rli_out_wipe(out);
    char *smaller = out->room > ROOM && !rli_out_unsent(out) ? rli_realloc(out->bytes, ROOM) : NULL;

    if (smaller)
        *out = (struct rli_out){.bytes = smaller, .room = ROOM};
}

void rli_out_free(struct rli_out *out)
{
    release(out);
}
