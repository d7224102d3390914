/* SPDX-License-Identifier: MIT */
/* result.c - keeps a node's answer for the report. A server's text is escaped and stripped of the password before it is stored. */
#include "engine/result.h"

#include "core/digits.h"
#include "os/port.h"

#include <stdio.h>
#include <string.h>

enum { MOST_READ = 1024, LEAST_RUN = 6 };

/* Does the text begin with LEAST_RUN bytes of a password? A longer run is a chain of these, so it needs no search of its own. */
static bool begins_run(const char *text, size_t length, const char *const passwords[2], const size_t lengths[2])
{
    for (int k = 0; k < 2 && length >= LEAST_RUN; k++)
        if (lengths[k] >= LEAST_RUN && memmem(passwords[k], lengths[k], text, LEAST_RUN))
            return true;
    return false;
}

static char *copy_of(const char *text, size_t length)
{
    char *copy = rli_calloc(length + 1);
    return copy ? memcpy(copy, text, length) : NULL;
}

/* The server's words go into logs: control characters and everything else that is not printable ASCII become \xhh. Some servers and
 * proxies repeat what they were told: a run of 6 bytes or more of the password becomes "***". One that is shorter hides all words that
 * it is found in, since what is left of them would tell it. */
RLI_COLD char *rli_escape(const char *text, size_t length, const struct rli_url *url)
{
    static const char hidden[] = "(message hidden: it contains the password)";
    char out[RLI_RESULT_TEXT], *to = out;
    const char *passwords[] = {url->password, url->sentinel_password};
    size_t lengths[2], shown_from = 0;

    length = length < MOST_READ ? length : MOST_READ;
    for (int k = 0; k < 2; k++) {
        lengths[k] = passwords[k] ? strlen(passwords[k]) : 0;
        if (lengths[k] && lengths[k] < LEAST_RUN && memmem(text, length, passwords[k], lengths[k]))
            return copy_of(hidden, sizeof hidden - 1);
    }
    for (size_t i = 0; i < length && to + 5 < out + RLI_RESULT_TEXT; i++) {
        unsigned char c = (unsigned char)text[i];
        bool secret = begins_run(text + i, length - i, passwords, lengths);
        if (secret && i >= shown_from) {
            memcpy(to, "***", 3);
            to += 3;
        }
        if (secret)
            shown_from = i + LEAST_RUN;
        if (i < shown_from)
            continue;
        if (c >= ' ' && c <= '~' && c != '\\') {
            *to++ = (char)c;
        } else {
            memcpy(to, "\\x", 2);
            to = rli_write_hex(to + 2, &c, 1);
        }
    }
    return copy_of(out, (size_t)(to - out));
}

/* Copies the bytes to *at, and moves that past them. */
static const void *append(char **at, const void *bytes, size_t size)
{
    const void *copy = bytes ? memcpy(*at, bytes, size) : NULL;

    *at += size;
    return copy;
}

struct rli_answer *rli_answer_copy(const struct rli_answer *answer)
{
    size_t taken_size = answer->taken_words * sizeof *answer->taken;
    struct rli_answer *copy = rli_calloc(sizeof *copy + taken_size + answer->text_len + answer->holder_len + 1);

    if (!copy)
        return NULL;
    char *at = (char *)(copy + 1);

    *copy = *answer;
    copy->taken = append(&at, answer->taken, taken_size);
    copy->text = append(&at, answer->text, answer->text_len);
    copy->holder = append(&at, answer->holder, answer->holder_len);
    return copy;
}

void rli_result_clear(struct rli_result *result, int outcome)
{
    if (result->text || result->holder) {
        rli_free(result->text);
        rli_free(result->holder);
    }
    *result = (struct rli_result){.outcome = (int16_t)outcome, .rtt_us = -1};
}

void rli_result_move(struct rli_result *to, struct rli_result *from)
{
    rli_result_clear(to, 0);
    *to = *from;
    from->text = from->holder = NULL;
}

void rli_result_set(struct rli_result *result, const struct rli_answer *answer, const struct rli_url *node)
{
    rli_result_clear(result, answer->outcome);
    result->sys_errno = (int16_t)answer->sys_errno;
    if (answer->at != RLI_GONE && answer->sent != RLI_GONE)
        result->rtt_us = rli_until(answer->at, answer->sent) / 1000;
    if (node && answer->text)
        result->text = rli_escape(answer->text, answer->text_len, node);
    if (node && answer->holder)
        result->holder = rli_escape(answer->holder, answer->holder_len, node);
    result->has_token = answer->has_token;
    result->name = (uint8_t)answer->name;
    result->holder_left = answer->holder_left;
    result->grace_elapsed = answer->grace_elapsed;
    result->fence = answer->fence;
    result->waiting = (uint32_t)answer->rank;
}

/* A password such as "redis" must not hide a host such as redis-0, so only the server's words are searched for it. */
static char *escape_cause(const struct rli_failure *cause, const struct rli_url *node)
{
    char text[RLI_RESULT_TEXT], *theirs = rli_escape(cause->words + cause->own_len, cause->words_len - cause->own_len, node);

    if (!theirs || !cause->own_len)
        return theirs;
    snprintf(text, sizeof text, "%.*s%s", (int)cause->own_len, cause->words, theirs);
    rli_free(theirs);
    return copy_of(text, strlen(text));
}

void rli_result_set_cause(struct rli_result *result, const struct rli_answer *answer, const struct rli_failure *cause,
                          const struct rli_url *node)
{
    struct rli_answer explained = *answer;

    explained.sys_errno = cause->sys_errno;
    explained.text = NULL;
    rli_result_set(result, &explained, node);
    if (cause->words_len)
        result->text = escape_cause(cause, node);
    result->step = cause->step;
    result->hint = cause->hint;
    result->server = cause->server;
}

void rli_result_say(struct rli_result *result, const char *text, const struct rli_url *node)
{
    rli_free(result->text);
    result->text = rli_escape(text, strlen(text), node);
}
