/* SPDX-License-Identifier: MIT */
/* out.h - the output buffer of a connection: the bytes that are to be sent, in order. Only this module writes its fields. */
#ifndef RLI_OUT_H
#define RLI_OUT_H

#include "proto/command.h"

struct rli_out {
    char *bytes;
    size_t from, to, room; /* [from, to) is unsent. */
};

/* These three return false if memory is short. The first makes room for so many more bytes. */
bool rli_out_reserve(struct rli_out *out, size_t size);
bool rli_out_append(struct rli_out *out, const char *bytes, size_t size);
bool rli_out_command(struct rli_out *out, const struct rli_command *command);

void rli_out_wipe(struct rli_out *out);   /* Erases what was sent, since that may have been a password. */
void rli_out_clear(struct rli_out *out);  /* Drops what is unsent, and wipes. */
void rli_out_shrink(struct rli_out *out); /* Wipes, and gives back the room that scripts have needed. */
void rli_out_free(struct rli_out *out);

static inline size_t rli_out_unsent(const struct rli_out *out)
{
    return out->to - out->from;
}

static inline void rli_out_sent(struct rli_out *out, size_t size)
{
    out->from += size;
}

/* The last unsent commands were rewritten in place, within the room that was reserved, and now end here. */
static inline void rli_out_set_end(struct rli_out *out, const char *end)
{
    out->to = (size_t)(end - out->bytes);
}

#endif
