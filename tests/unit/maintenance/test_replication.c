/* SPDX-License-Identifier: MIT */
/* test_replication.c - the proof after a failover, on simulated groups of servers (M2, M5 to M7), and the state file's text.
 *
 * The servers replicate as in tests/model/switchover.pml, but for longer, and the library's own code judges them. */
#include "../unit.h"

#include "maintenance/state_file.h"

#include <stdio.h>
#include <stdlib.h>

enum { SERVERS = 3, MARKER = 1, WRITE_BYTES = 46, PING_BYTES = 14, SEEDS = 400000 };

struct server {
    bool primary;
    int run, id, id2;
    int64_t offset, offset2, backlog_start;
    uint32_t data; /* This has a bit for the marker, and one for each write. */
};

struct world {
    struct server servers[SERVERS], snapshots[SERVERS];
    unsigned random;
    int last_id, named, epoch;
    bool sentinel, counts[SERVERS];
    uint32_t next_write, counted;
};

static int draw(struct world *w, int below)
{
    return rand_r(&w->random) / 16 % below;
}

static void append(struct server *s, int64_t bytes, uint32_t write)
{
    s->offset += bytes;
    s->data |= write;
}

static void begin_history(struct world *w, struct server *s)
{
    s->primary = true;
    s->id2 = s->id;
    s->offset2 = s->offset + 1;
    s->id = ++w->last_id;
}

static void replicate(struct server *s, const struct server *from)
{
    bool continues = s->offset + 1 >= from->backlog_start &&
                     ((s->id == from->id && s->offset <= from->offset) || (s->id == from->id2 && s->offset < from->offset2));

    if (!continues) {
        s->id2 = 0;
        s->offset2 = -1;
        s->backlog_start = from->offset + 1;
    } else if (s->id != from->id) {
        s->id2 = s->id;
        s->offset2 = s->offset + 1;
    }
    s->primary = false;
    s->id = from->id;
    s->offset = from->offset;
    s->data = from->data;
}

static void restart(struct world *w, int i)
{
    struct server *s = &w->servers[i];
    bool primary = s->primary && draw(w, 2);
    int run = s->run + SERVERS;

    *s = w->snapshots[i];
    *s = (struct server){.run = run, .id = s->id, .offset = s->offset, .backlog_start = s->offset + 1, .data = s->data};
    if (primary)
        begin_history(w, s);
}

static void promote(struct world *w, int i)
{
    if (w->servers[i].primary)
        return;
    begin_history(w, &w->servers[i]);
    w->epoch += w->named != i;
    w->named = i;
    w->counts[i] = true;
}

static void step(struct world *w)
{
    int i = draw(w, SERVERS), other = (i + 1 + draw(w, SERVERS - 1)) % SERVERS, event = draw(w, 12);
    struct server *s = &w->servers[i];

    if (event < 3 && s->primary && w->counts[i]) {
        w->counted |= w->next_write;
        append(s, WRITE_BYTES, w->next_write);
        w->next_write *= 2;
    } else if (event == 3 && s->primary) {
        append(s, PING_BYTES, 0);
    } else if (event == 4) {
        w->snapshots[i] = *s;
    } else if (event == 5) {
        restart(w, i);
    } else if (event == 6 || event == 7) {
        promote(w, i);
    } else if (event > 7 && !(w->sentinel && w->servers[other].run > SERVERS)) { /* M7 excludes that source. */
        replicate(s, &w->servers[other]);
    }
}

static struct rli_server_info info_of(const struct server *s)
{
    struct rli_server_info info = {
        .primary = s->primary, .offset = s->offset, .second_offset = s->offset2, .backlog_start = s->backlog_start};

    snprintf(info.run_id, sizeof info.run_id, "%d", s->run);
    snprintf(info.replid, sizeof info.replid, "%d", s->id);
    snprintf(info.replid2, sizeof info.replid2, "%d", s->id2);
    return info;
}

static void read_group(const struct world *w, struct rli_group *group)
{
    for (int i = 0; i < SERVERS; i++)
        group->members[i].info = info_of(&w->servers[i]);
}

/* Returns true if the canary would be restored. */
static bool run_world(struct world *w, struct rli_group *group)
{
    const struct rli_member *member;

    for (int i = 0; i < SERVERS; i++)
        w->snapshots[i] = w->servers[i] = (struct server){.primary = !i, .run = i + 1, .id = 1, .offset = 9, .backlog_start = 1};
    append(&w->servers[0], WRITE_BYTES, MARKER);
    for (int i = 1; i < SERVERS; i++)
        if (draw(w, 3))
            replicate(&w->servers[i], &w->servers[0]);
    read_group(w, group);
    rli_group_record(group);
    for (int steps = 1 + draw(w, 12); steps > 0; steps--)
        step(w);
    read_group(w, group);
    group->epoch = w->sentinel ? 0 : -1;
    group->new_epoch = w->sentinel ? w->epoch : -1;
    return w->named && !rli_failover_doubt(group, &group->members[w->named].info, &member) && w->servers[w->named].data & MARKER;
}

static void a_proof_means_that_no_write_is_lost(void **state)
{
    static struct rli_group group = {.count = SERVERS, .replid = "1"};
    int proofs = 0;
    (void)state;

    for (unsigned seed = 1; seed <= SEEDS; seed++) {
        struct world w = {.random = seed * 2654435761U, .last_id = 1, .sentinel = seed % 2, .counts = {true}, .next_write = 2};

        if (!run_world(&w, &group))
            continue;
        proofs++;
        if (w.counted & ~w.servers[w.named].data)
            fail_msg("seed %u: the canary is restored on a server that lacks a write", seed);
    }
    assert_true(proofs > SEEDS / 20);
}

static void the_wait_for_a_clock(void **state)
{
    (void)state;
    assert_int_equal(rli_clock_wait(-5000 * RLI_MS, 10000), 0);
    assert_int_equal(rli_clock_wait(RLI_MS, 0), 0);
    assert_int_equal(rli_clock_wait(10 * RLI_MS, 10000), 1800 * RLI_MS);
    assert_int_equal(rli_clock_wait(101 * RLI_MS, 10000), 20000 * RLI_MS);
    assert_int_equal(rli_clock_wait(102 * RLI_MS, 10000), RLI_NEVER);
    assert_int_equal(rli_clock_wait(2 * RLI_MS, 0), RLI_NEVER);
    assert_int_equal(rli_clock_wait(RLI_NEVER, 1), RLI_NEVER);
}

/* A cut within `born` would shorten a grace period. */
static void a_state_that_is_cut_is_not_read(void **state)
{
    static const char canary[] = "v1:0123456789abcdef:a:b:e7:1700000000000";
    struct rli_stop_state written = {.wall_offset = -5, .paused_until = 7, .count = 1}, read;
    char text[RLI_MAX_STATE];
    (void)state;

    memset(written.replid, 'a', RLI_ID - 1);
    memset(written.saved[0].marker, 'b', RLI_MARKER_DIGITS);
    written.saved[0].canary = rli_canary_read(canary, strlen(canary));
    rli_state_format(&written, text);
    assert_true(rli_state_parse(text, &read));
    assert_true(rli_canary_is(&read.saved[0].canary, canary, strlen(canary)));
    assert_int_equal(rli_canary_epoch(&read.saved[0].canary), 7);
    for (size_t length = strlen(text); length-- > 0;) {
        text[length] = '\0';
        assert_false(rli_state_parse(text, &read));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_proof_means_that_no_write_is_lost),
        cmocka_unit_test(the_wait_for_a_clock),
        cmocka_unit_test(a_state_that_is_cut_is_not_read),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
