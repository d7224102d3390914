/* SPDX-License-Identifier: MIT */
/* buffers.h - a client's large temporary buffers. They are not on the stack, of which a host's threads may have little. */
#ifndef RLI_BUFFERS_H
#define RLI_BUFFERS_H

#include "proto/command.h"

#include <assert.h>

enum { RLI_READ_SIZE = 16 * 1024 };

struct rli_command_buffer {
    struct rli_command command; /* first */
    bool in_use;
};

/* Each has one user at a time. While a command is borrowed, nothing may be called that can reach a sink, except its `build` and `sent`. */
struct rli_buffers {
    struct rli_command_buffer request; /* the command that a sink builds */
    struct rli_command_buffer own;     /* a command of the connection itself, which may be written while that one waits */
    struct rli_command_buffer parsed;  /* one of the commands that are being merged into `own` */
    bool formatted_in_use, input_in_use;
    char formatted[8192];      /* a round's command, once for all servers */
    char input[RLI_READ_SIZE]; /* bytes from a socket. The driver may fill it without the mutex, while nobody else reads */
};

static inline struct rli_command *rli_command_borrow(struct rli_command_buffer *buffer)
{
    assert(!buffer->in_use);
    buffer->in_use = true;
    return &buffer->command;
}

static inline void rli_command_return(struct rli_command *const *command)
{
    ((struct rli_command_buffer *)*command)->in_use = false;
}

/* Declares `name`, a pointer to one of the env's commands, which is borrowed until the end of the block. */
#define RLI_BORROW_COMMAND(name, env, which)                                                                                       \
    struct rli_command *const name __attribute__((cleanup(rli_command_return))) = rli_command_borrow(&(env)->buffers.which)

#endif
