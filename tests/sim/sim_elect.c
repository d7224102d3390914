/* SPDX-License-Identifier: MIT */
/* sim_elect.c - see sim_elect.h. */
#include "sim_elect.h"

#include <string.h>

#include "election/elect.h"
#include "lock/lock.h"
#include "sim_topology.h"

enum { MAX_TERMS = 512 };

struct value { /* what a leader has proclaimed */
    int64_t term, seq;
};

static struct office {
    int client;
    rl_election *election;
    int64_t lease;             /* ms */
    true_time backs_off_until; /* the end of its last long pause (FC5), less an ordinary one */
    /* The term, as its user knows it. */
    int64_t term;
    int last; /* the last event of it; 0 = there was none */
    bool failing;
    bool works;        /* it has not confirmed that it stopped */
    bool hung;         /* ... and does not, until it hears that the lease is over */
    int64_t promised;  /* by its clock: it is protected until then */
    true_time acts_at; /* it looks at its work then */
    /* What it has seen of others. */
    struct value seen;
    const struct rli_op *asks; /* its last look, begun then: it finds at least this */
    int64_t asked_at;
    struct value at_least;
} offices[MAX_CROWD];
static int64_t terms[MAX_TERMS];
static int term_count;
static struct value noted; /* the last of which a leader knew that a quorum has it */
static bool quiet;
static true_time led_at;    /* somebody was seen to lead */
static int64_t longest_gap; /* nobody leads for so long at the most, once all is quiet */
static true_time freed_at;  /* in a calm world: a leader gave up then, and another was waiting; 0 = not */
static bool must_confirm;   /* ... and the servers' counters differed */

/* ---- What must hold ------------------------------------------------------------------------------------------------------------------------- */

/* Until when a leader may count on its lease, by its clock. What works on for an election that is gone knows only what it was told. */
static int64_t protected_until(const struct office *office)
{
    const rl_election *e = office->election;
    return e && e->lock ? rli_lock_valid_until(e->lock) : office->promised;
}

/* V1: while somebody works as the leader and is protected, nobody else may. */
static void check_alone(const struct office *office)
{
    for (int c = 0; c < nature.clients && world_excludes(); c++) {
        const struct office *other = &offices[c];
        int64_t left = rli_until(protected_until(other), client_clock(c, client_present()));
        if (other != office && other->works && left > 0)
            violated("client %d leads, and client %d works as the leader for another %lld us", office->client, c,
                     (long long)left / 1000);
    }
}

static bool is_older(struct value a, struct value b)
{
    return a.term < b.term || (a.term == b.term && a.seq < b.seq);
}

/* V5: whoever looks finds nothing older than what was noted before. */
static void check_read(const struct office *office, struct value least)
{
    const struct rli_record *record = &office->election->herald.view.record;

    if (!nature.hostile && !nature.forgetful && is_older((struct value){record->term, record->seq}, least))
        violated("client %d finds value %lld of term %lld; %lld of %lld was noted before", office->client, (long long)record->seq,
                 (long long)record->term, (long long)least.seq, (long long)least.term);
}

/* V2: terms rise. And the successor gets what the last leader knew to be noted (L18). */
static void check_term(const struct office *office, const rl_election_event *event)
{
    if (!nature.hostile && term_count && terms[term_count - 1] >= event->term)
        violated("client %d: term %lld comes after %lld", office->client, (long long)event->term, (long long)terms[term_count - 1]);
    if (event->leader)
        check_read(office, noted);
    if (term_count < MAX_TERMS)
        terms[term_count++] = event->term;
}

/* V3 (S10.6): LEADING first and once; then each step at most once, in order; one end. FREE only after the confirmation (S10.3). */
static void check_order(const struct office *office, const rl_election_event *event)
{
    int kind = event->kind, last = office->last;
    bool over = !last || last == RL_ELECTION_LOST || last == RL_ELECTION_FREE, fine;

    if (kind == RL_ELECTION_LEADING)
        fine = over;
    else if (kind == RL_ELECTION_JEOPARDY || kind == RL_ELECTION_RECOVERED)
        fine = !over && last < RL_ELECTION_STOP && office->failing == (kind == RL_ELECTION_RECOVERED);
    else
        fine = !over && kind > last;
    if (!fine || (kind != RL_ELECTION_LEADING && office->term != event->term) || (kind == RL_ELECTION_FREE && office->works))
        violated("client %d: event %d of term %lld after event %d of term %lld", office->client, kind, (long long)event->term, last,
                 (long long)office->term);
}

/* V5: what an observer is told was proclaimed, and it never goes back. */
static void check_seen(struct office *office, const rl_leader *leader)
{
    struct value seen = {leader->term, leader->seq};
    bool known = false;

    check_read(office, office->at_least);
    if (!leader->term || nature.hostile)
        return;
    if (is_older(seen, office->seen))
        violated("client %d sees value %lld of term %lld after %lld of %lld", office->client, (long long)seen.seq,
                 (long long)seen.term, (long long)office->seen.seq, (long long)office->seen.term);
    office->seen = seen;
    for (int i = 0; i < term_count; i++)
        known |= terms[i] == leader->term;
    if (!known)
        violated("client %d sees a leader of term %lld, which there never was", office->client, (long long)leader->term);
}

/* It is not quiet while requests still trickle in. */
static true_time gap_start(void)
{
    return rli_max(led_at, net_trickle_end());
}

/* A back-off postpones the next leader only while all candidates are in one. */
static true_time gap_deadline(void)
{
    true_time first = RLI_NEVER;

    for (int c = 0; c < nature.clients; c++)
        if (offices[c].election)
            first = rli_min(first, offices[c].backs_off_until);
    return rli_max(gap_start(), first == RLI_NEVER ? 0 : first) + longest_gap;
}

/* V6: once all is quiet, the next leader comes soon after the last. */
static void check_gap(void)
{
    if (quiet && !nature.hostile && client_present() > gap_deadline())
        violated("nobody led for %lld ms", (long long)((client_present() - gap_start()) / MS));
    led_at = client_present();
}

/* They do after attempts that only some servers granted. The next fencing token may then need a round trip of its own (design 5). */
static bool counters_differ(void)
{
    static const char key[] = "{rl:office}:fence";
    const char *first = server_value(topology_server_of(1, key), key, world_now);

    for (int voter = 2; voter <= nature.servers && first; voter++) {
        const char *other = server_value(topology_server_of(voter, key), key, world_now);
        if (other && strcmp(first, other) != 0)
            return true;
    }
    return false;
}

/* Without faults, who waits leads after two round trips: one for the release and the word of it, one for the lock and what the last leader has
 * said. Each takes a millisecond, and clients work for a few microseconds. */
static void check_hand_over(void)
{
    const true_time most = (2 + must_confirm) * MS + MS / 2;

    if (freed_at && client_present() > freed_at + most)
        violated("the next leader comes %lld us after the last one has given up", (long long)(client_present() - freed_at) / 1000);
    freed_at = 0;
}

static bool stands(const struct office *office, int state)
{
    const rl_election *e = office->election;
    return e && e->standing && e->standing->machine.acquire.state == (unsigned)state;
}

static bool somebody_waits(void)
{
    for (int c = 0; c < nature.clients; c++)
        if (stands(&offices[c], RLI_ACQUIRE_QUEUED))
            return true;
    return false;
}

/* ---- The leader's work -------------------------------------------------------------------------------------------------------------------------- */

static void look_at_work(void *arg);

static void act_later(struct office *office, int64_t most)
{
    office->acts_at = client_present() + between(1, most);
    world_at(office->acts_at, look_at_work, office);
}

/* What the user is told of its protection: by the clock, not from memory (S10.2). */
static int look(struct office *office)
{
    int64_t now = client_clock(office->client, client_present());
    int64_t left = rl_election_remaining_ms(office->election);
    int check = rl_election_check(office->election);

    if (check == RL_OK && protected_until(office) <= now)
        violated("client %d: the work may go on, though the lease is over", office->client);
    office->promised = left ? now + left * MS : 0;
    return check;
}

/* A late worker of another term has no say (S10.7). */
static void stop_working(struct office *office)
{
    note("its work has stopped");
    if (one_in(4) && rl_election_stopped(office->election, office->term - 1) != RL_E_INVALID)
        violated("client %d: another term was confirmed", office->client);
    office->works = false;
    if (rl_election_stopped(office->election, office->term) == RL_E_INVALID)
        violated("client %d: its own term cannot be confirmed", office->client);
    freed_at = nature.calm && somebody_waits() && !office->election->releases ? client_present() : 0;
    must_confirm = freed_at && counters_differ();
}

static void work(void *arg)
{
    struct office *office = arg;
    int check = look(office);

    if (check == RL_OK && office->last >= RL_ELECTION_STOP)
        violated("client %d: the work may go on, though it was told to stop", office->client);
    if (check == RL_OK) {
        check_alone(office);
        check_gap();
    }
    if (check != RL_OK && !office->hung) {
        stop_working(office);
        return;
    }
    if (!quiet && one_in(3)) {
        note("resigns");
        (void)rl_election_resign(office->election, between(0, office->lease));
    } else if (!quiet && one_in(2)) {
        (void)rl_election_proclaim(office->election, "x", 1);
    }
    act_later(office, office->lease * MS / 2);
}

static void look_at_work(void *arg)
{
    struct office *office = arg;
    true_time busy_until;

    if (!office->election || !office->works || office->acts_at != world_now)
        return;
    busy_until = client_run(office->client, work, office);
    if (busy_until) {
        office->acts_at = busy_until;
        world_at(busy_until, look_at_work, office);
    }
}

static void begin_work(struct office *office, const rl_election_event *event)
{
    if (event->remaining_ms <= 0)
        violated("client %d is told to lead with a lease that is over", office->client);
    check_alone(office);
    check_term(office, event);
    check_gap();
    check_hand_over();
    office->term = event->term;
    office->works = true;
    office->hung = !quiet && one_in(6) && !nature.calm;
    (void)look(office);
    act_later(office, office->lease * MS / 2);
}

static void on_event(rl_election *election, const rl_election_event *event, void *user_data)
{
    struct office *office = user_data;

    note("election: event %d of term %lld", event->kind, (long long)event->term);
    if (election != office->election)
        violated("client %d: an event of an election that is over", office->client);
    if (event->kind == RL_ELECTION_LEADER_SEEN)
        check_seen(office, event->leader);
    if (event->kind >= RL_ELECTION_LEADER_SEEN)
        return;
    check_order(office, event);
    office->failing = event->kind == RL_ELECTION_JEOPARDY;
    office->last = event->kind;
    if (event->kind == RL_ELECTION_LEADING)
        begin_work(office, event);
    else if (event->kind == RL_ELECTION_LOST)
        office->works = false;
    else if (event->kind >= RL_ELECTION_STOP && office->works)
        act_later(office, office->lease * MS / 4);
}

/* An election is only dealt with when its timer comes, so that must never be late. */
static void check_timer(const struct office *office)
{
    const rl_election *e = office->election;
    rli_instant at = e->timer.place ? e->elections->timers.entries[e->timer.place - 1].at : RLI_NEVER;

    if (e->link && at > rli_max(rli_election_due(e), client_clock(office->client, client_present())))
        violated("client %d: the timer of its election is late", office->client);
}

/* FC5: after late answers, a candidate that finds no quorum may pause for up to 6.4 s. A pause that begins when a leader is already
 * overdue is no excuse, so the deadline cannot recede for ever. */
static void note_backoff(struct office *office)
{
    const rl_election *e = office->election;
    true_time now = client_present();

    if (!stands(office, RLI_ACQUIRE_SLEEPING) || (quiet && now > gap_start() + longest_gap))
        return;
    const struct rli_acquire *acquire = &e->standing->machine.acquire;
    rli_span pause = rli_min(rli_until(acquire->wake, client_clock(office->client, now)), 6400 * MS);

    if (acquire->verdict == RL_E_NO_QUORUM && e->engine->env->late_answers && pause > e->terms.retry_max)
        office->backs_off_until = now + pause - e->terms.retry_max;
}

/* What its leader has heard to be noted, and what a look that has just begun has to find. */
void office_turned(int client)
{
    struct office *office = &offices[client];
    const struct rli_herald *herald = office->election ? &office->election->herald : NULL;

    if (!herald)
        return;
    check_timer(office);
    note_backoff(office);
    if (stands(office, RLI_ACQUIRE_PLACING)) /* it has just asked by itself, and hears the word too early to follow it */
        freed_at = 0;
    if (herald->heard && is_older(noted, (struct value){herald->saying_term, herald->heard}))
        noted = (struct value){herald->saying_term, herald->heard};
    if (!herald->asking || (herald->asking == office->asks && herald->asking->begun == office->asked_at))
        return;
    office->asks = herald->asking;
    office->asked_at = herald->asking->begun;
    office->at_least = noted;
}

/* ---- Life and death --------------------------------------------------------------------------------------------------------------------------- */

void offices_begin(void)
{
    memset(offices, 0, sizeof offices);
    term_count = 0;
    noted = (struct value){0};
    quiet = false;
    longest_gap = freed_at = 0;
    for (int c = 0; c < MAX_CLIENTS; c++)
        offices[c].client = c;
}

/* The lease is about as short as the client's node timeout allows. */
void office_opens(int client, rl_async *async, const rl_options *client_options)
{
    struct office *office = &offices[client];
    int64_t valid = 8 * client_options->node_timeout_ms + between(100, 1000), gap;
    rl_election_options options;

    if (!nature.electing)
        return;
    rl_election_options_init(&options);
    options.name = "office";
    options.name_len = 6;
    options.lease_ms = (valid + 4) * 1000000 / (1000000 - client_options->drift_ppm);
    options.stop_ms = valid * 65 / 100;
    options.abort_ms = valid / 20 > 10 ? valid / 20 : 10;
    options.drain_ms = between(10, 2 * valid);
    options.retry_ms = between(20, 500);
    options.max_term_ms = one_in(4) ? between(100, 4 * valid) : 0;
    options.handicap_ms = one_in(4) ? between(1, 300) : 0;
    *office = (struct office){.client = client, .lease = options.lease_ms};
    gap = (2 * options.lease_ms + 3 * options.retry_ms + options.handicap_ms) * MS;
    if (nature.quorum == nature.servers && nature.servers > 1) /* two in the queue may be in each other's way */
        gap += 2 * client_options->check_ms * MS;
    gap += world_grace_ms() * MS;
    longest_gap = gap > longest_gap ? gap : longest_gap;
    if (rl_async_election_new(async, &options, on_event, office, &office->election) != RL_OK)
        violated("client %d: no election could be made", client);
}

void office_closes(int client)
{
    struct office *office = &offices[client];

    if (!office->election)
        return;
    if (office->works)
        (void)look(office);
    rl_election_free(office->election);
    office->election = NULL; /* what works for it does so on */
}

void offices_quiet(void)
{
    quiet = true;
    led_at = world_now;
    for (int c = 0; c < nature.clients; c++)
        offices[c].hung = false;
}

int64_t offices_quiet_time(void)
{
    return gap_deadline() - world_now + 200 * MS;
}

static void retire(void *arg)
{
    struct office *office = arg;

    if (rl_election_campaign(office->election, 0) != RL_OK)
        violated("client %d cannot withdraw", office->client);
    if (!office->works)
        return;
    (void)rl_election_resign(office->election, office->lease);
    act_later(office, 50 * MS);
}

/* And a last look at V6. */
void offices_close(void)
{
    int candidates = 0;

    if (gap_deadline() > gap_start() + longest_gap) /* A back-off has moved the deadline meanwhile. */
        world_run(rli_max(world_now, gap_deadline() + 200 * MS));
    for (int c = 0; c < nature.clients; c++)
        candidates += offices[c].election != NULL;
    if (candidates)
        check_gap();
    for (int c = 0; c < nature.clients; c++)
        if (offices[c].election && client_run(c, retire, &offices[c]))
            violated("client %d stands still", c);
}

static void check_key(int server, const char *key, const char *value)
{
    if (strcmp(key, "rl:office") == 0 && *value != '~') /* a reservation for somebody who is no more ends by itself */
        violated("nobody wants to lead, and server %d keeps %s (%.8s)", server, key, value);
}

/* V4: whoever gives up leaves no key behind; it is not the end of a lease that deletes it. */
void offices_check(void)
{
    if (!nature.hostile)
        servers_each_key(world_now, check_key);
}

static void leave_office(void *arg)
{
    office_closes(((struct office *)arg)->client);
}

void offices_end(void)
{
    for (int c = 0; c < nature.clients; c++)
        if (offices[c].election && client_run(c, leave_office, &offices[c]))
            violated("client %d stands still", c);
}
