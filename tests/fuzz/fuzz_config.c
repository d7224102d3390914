/* SPDX-License-Identifier: MIT */
/* fuzz_config.c - any bytes as a config file, a URL file and a duration. A refusal has a message and a line inside the file, and
 * an accepted prefix reads back the same when it is written in quotes. */
#include "fuzz.h"

#include "../../lib/config/config.h"
#include "../../lib/env/url.h"

static void check_error(const rl_read_error *error, size_t size)
{
    MUST(error->text[0] && error->line <= size + 1);
    MUST(error->line || error->sys_errno);
}

static void check_list(const char *list)
{
    struct rli_url urls[RL_MAX_NODES];
    struct rli_fault fault;
    uint32_t count;

    if (rli_urls_parse(list, urls, &count, &fault) != RL_OK) {
        MUST(fault.at <= strlen(list));
        return;
    }
    for (uint32_t i = 0; i < count; i++) /* no password has swallowed another URL, unless it was escaped */
        MUST(!urls[i].password || strchr(list, '%') || !strstr(urls[i].password, "redis://"));
    rli_urls_free(urls, count);
}

static int parse(char *text, struct rli_config *ret, rl_read_error *error)
{
    *ret = (struct rli_config){0};
    rl_options_init(&ret->options);
    return rli_config_parse(text, ret, error);
}

static void check_prefix(const char *prefix)
{
    char text[RL_MAX_PREFIX + 16];
    struct rli_config again;
    rl_read_error error;

    if (strlen(prefix) > RL_MAX_PREFIX || strchr(prefix, '\''))
        return;
    snprintf(text, sizeof text, "prefix = '%s'", prefix);
    MUST(parse(text, &again, &error) == RL_OK && strcmp(again.options.prefix, prefix) == 0);
}

static void check_text(const char *decoded, size_t size)
{
    char *config_file = text_of((const uint8_t *)decoded, strlen(decoded));
    char *url_file = text_of((const uint8_t *)decoded, strlen(decoded));
    struct rli_config config;
    rl_read_error error;
    int64_t ms;

    MUST(!strchr(decoded, '\r'));
    MUST(rl_duration_parse(decoded, 1000, &ms) != RL_OK || ms >= 0);
    if (parse(config_file, &config, &error) == RL_OK) {
        check_prefix(config.options.prefix);
        check_list(config.urls ? config.urls : "");
    } else {
        check_error(&error, size);
    }
    if (rli_config_parse_urls(url_file, &error) == RL_OK)
        check_list(url_file);
    else
        check_error(&error, size);
    free(config_file);
    free(url_file);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *buffer = text_of(data, size);
    rl_read_error error;

    if (rli_text_decode(buffer, size, &error) == RL_OK)
        check_text(buffer, size);
    else
        check_error(&error, size);
    free(buffer);
    return 0;
}
