/* SPDX-License-Identifier: MIT */
/* codec.h - RESP on the wire: commands are written by a formatter of our own, replies are read by hiredis' reader.
 *
 * (hiredis' formatter, with its sprintf for each argument and its allocation, was half of all our instructions in a cycle.)
 * Replies become small views without an allocation each, and are limited from the first byte: RLI_MAX_ELEMENTS, RLI_MAX_DEPTH,
 * RLI_MAX_BULK. Beyond that, or out of form, is a violation: the stream can't be trusted any more. */
#ifndef RLI_CODEC_H
#define RLI_CODEC_H

#include "proto/command.h"
#include "proto/reply.h"

enum { RLI_MAX_ELEMENTS = 1024, RLI_MAX_DEPTH = 4, RLI_MAX_BULK = 64 * 1024, RLI_MAX_TEXT = 4096, RLI_MAX_INTS = RLI_MAX_KEYS };

/* RL_E_UNSUPPORTED if the functions of hiredis that are bound are not those of the version that this was built for: another hiredis of the
 * process came first. Nothing else of the codec may be used then. RL_E_NO_MEMORY. */
int rli_codec_check(void);

struct rli_codec;
struct rli_codec *rli_codec_new(void);
void rli_codec_free(struct rli_codec *codec);

bool rli_codec_feed(struct rli_codec *codec, const char *bytes, size_t size); /* false: out of memory or a violation */

/* From the next byte on, RESP3 may come. What is used of it: maps, sets and pushes (at most arrays for what follows), null, and texts with
 * their format. RESP2 may still come. */
void rli_codec_speak_resp3(struct rli_codec *codec);

enum rli_next { RLI_NEXT_REPLY, RLI_NEXT_NONE, RLI_NEXT_VIOLATION };
enum rli_next rli_codec_next(struct rli_codec *codec, struct rli_reply *ret);

/* One element of a reply, in the order of the stream. RLI_ELEMENT_DISCARD says that those so far were of a push, not of the reply. */
struct rli_element {
    enum { RLI_ELEMENT_ARRAY, RLI_ELEMENT_TEXT, RLI_ELEMENT_INTEGER, RLI_ELEMENT_NULL, RLI_ELEMENT_DISCARD } type;
    uint32_t depth; /* 0: the reply itself */
    uint32_t index; /* within its array */
    int64_t number; /* an integer's value, or the length of an array or text */
    const char *text;
};

struct rli_parser { /* the first member of whatever reads a nested reply */
    void (*on_element)(struct rli_parser *parser, const struct rli_element *element);
};

enum { RLI_MAX_MAP_BYTES = 4 * 1024 * 1024 };

/* The same as rli_codec_next, while the next reply owed is a topology reply: its elements are passed to the parser, and the limits of T9 apply.
 * The parser may be NULL. */
enum rli_next rli_codec_next_map(struct rli_codec *codec, struct rli_parser *parser, struct rli_reply *ret);

/* Have bytes of a reply come that is not whole yet, or never will be? */
bool rli_codec_partial(const struct rli_codec *codec);

/* The size of the command in RESP; the command itself in `to`, if it fits into `room`. */
size_t rli_format(const struct rli_command *command, char *to, size_t room);
/* Writes the line that begins an array ('*') or a string ('$') of that length, in at most 23 bytes, and returns its size. */
size_t rli_format_length(char *to, char letter, size_t value);
/* The inverse of rli_format, for bytes that it has written: `ret` borrows its words from them. Returns where the command ends. */
const char *rli_parse(const char *bytes, struct rli_command *ret);

#endif
