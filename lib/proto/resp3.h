/* SPDX-License-Identifier: MIT */
/* resp3.h - what a server says in RESP3, in RESP2: hiredis before 1.0 reads nothing else.
 *
 * Bytes of a value never change, only what says how long it is and of which kind. A push becomes an array with one element more, the
 * first: a null of its own kind ("*-1"), which nothing else becomes. What is RESP2 already passes as it is. Pure. */
#ifndef RLI_RESP3_H
#define RLI_RESP3_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct rli_resp3 {     /* where the stream is; zeroed at its start */
    char type;         /* the line that has begun is of this type; 0 = none has */
    bool passing;      /* ... it passes as it is; */
    bool none, digits; /* ... its length is negative; has digits; */
    bool ended;        /* ... has come, but for its line feed */
    uint64_t length;   /* ... as far as its digits have come */
    uint64_t string;   /* bytes of a string still to come, with its end of line */
    uint8_t skip;      /* bytes before them that only tell its format ("txt:") */
    bool broken;       /* this was no RESP: nothing more is read */
    char text[48];
};

/* Takes bytes from *in on, at most to `end`, and gives what stands in their place: *ret, the result its length. It points into them or into
 * `at`, and is valid until the next call. 0: nothing yet. To be called until all are taken or the stream is broken. */
size_t rli_resp3_next(struct rli_resp3 *at, const char **in, const char *end, const char **ret);

/* Has a line begun of which nothing came out yet? */
static inline bool rli_resp3_partial(const struct rli_resp3 *at)
{
    return at->type != 0 || at->skip > 0;
}

#endif
