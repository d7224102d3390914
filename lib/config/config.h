/* SPDX-License-Identifier: MIT */
/* config.h - the syntax of config files and URL files. Both parsers take text from rli_text_decode and change it in place. Pure. */
#ifndef RLI_CONFIG_H
#define RLI_CONFIG_H

#include "env/text.h"

struct rli_config {
    rl_options options; /* in: the caller's, with the caller's size; out: with the file's values */
    rl_tls tls;         /* the same, always of this library's size */
    bool has_tls;       /* the file has a TLS key */
    const char *urls;   /* NULL if the file has none. Line breaks stay in the list, so that an offset tells the line */
    uint32_t urls_line;
    uint32_t verify_line; /* 0 if the file does not set verify */
    uint32_t tls_line;    /* This is the last line that gives a TLS key a value, or 0. */
    size_t urls_column;   /* of the first byte of the list, from 0 */
};

/* The strings in *config point into the text. Returns RL_OK, or RL_E_INVALID with *error. */
int rli_config_parse(char *text, struct rli_config *config, rl_read_error *error);

/* Turns a URL file into a URL list by overwriting its comments with spaces. Returns RL_OK, or RL_E_INVALID with *error. */
int rli_config_parse_urls(char *text, rl_read_error *error);

#endif
