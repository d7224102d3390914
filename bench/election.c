/* SPDX-License-Identifier: MIT */
/* election.c - for how long nobody leads: after the leader was killed or stopped, and after it gave up.
 *
 * Three processes stand for one or more offices. Each says over a pipe when it begins to lead one, and when its work there has stopped; the clock is
 * the machine's. A leader falls at a random moment of its lease.
 */
#include "bench.h"

#include <redlatch_election.h>

#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

enum { CANDIDATES = 3, MAX_OFFICES = 100, NOBODY = -1 };
#define MS INT64_C(1000000)

struct word {
    int32_t candidate, office, leads; /* leads: or has stopped */
    int64_t at;
};

struct team {
    const char *urls;
    int64_t lease_ms;
    int offices;
    int words[2]; /* a pipe */
    pid_t pids[CANDIDATES];
    int leader[MAX_OFFICES];
    int64_t vacant_since[MAX_OFFICES]; /* 0: that is not measured */
};

/* ---- A candidate ----------------------------------------------------------------------------------------------------------------- */

struct seat {
    const struct team *team;
    int candidate, office;
    rl_election *election;
};

static void say(const struct seat *seat, bool leads)
{
    struct word word = {seat->candidate, seat->office, leads, now_ns()};
    if (write(seat->team->words[1], &word, sizeof word) != sizeof word)
        _exit(1);
}

static int lead(rl_election *election, int64_t term, void *arg)
{
    (void)term;
    say(arg, true);
    while (rl_election_check(election) == RL_OK)
        sleep_ns(20 * MS);
    say(arg, false);
    return 0;
}

static void *stand(void *arg)
{
    const struct seat *seat = arg;
    int rc = rl_election_run(seat->election, lead, arg);
    die("rl_election_run: %s", rl_strstatus(rc));
}

/* Stands for all offices, and resigns from all at SIGUSR1. */
static _Noreturn void candidate(const struct team *team, int number)
{
    static struct seat seats[MAX_OFFICES];
    rl_options options;
    rl_options_init(&options);
    options.node_timeout_ms = team->lease_ms / 10 < 250 ? team->lease_ms / 10 : 250;
    rl_client *client = client_or_die(team->urls, &options);
    sigset_t resigns;
    sigemptyset(&resigns);
    sigaddset(&resigns, SIGUSR1);
    pthread_sigmask(SIG_BLOCK, &resigns, NULL);
    for (int i = 0; i < team->offices; i++) {
        rl_election_options wanted;
        pthread_t thread;
        char name[32];
        rl_election_options_init(&wanted);
        wanted.name = name;
        wanted.name_len = (size_t)snprintf(name, sizeof name, "bench-office-%d", i);
        wanted.lease_ms = team->lease_ms;
        wanted.retry_ms = team->lease_ms / 5;
        seats[i] = (struct seat){.team = team, .candidate = number, .office = i};
        int rc = rl_election_new(client, &wanted, &seats[i].election);
        if (rc || pthread_create(&thread, NULL, stand, &seats[i]))
            die("no election: %s", rl_strstatus(rc));
    }
    for (int received; sigwait(&resigns, &received) == 0;)
        for (int i = 0; i < team->offices; i++)
            (void)rl_election_resign(seats[i].election, team->lease_ms);
    _exit(1);
}

static void start(struct team *team, int number)
{
    fflush(NULL);
    team->pids[number] = fork();
    if (team->pids[number] < 0)
        die("fork failed");
    if (!team->pids[number])
        candidate(team, number);
}

/* ---- Whoever watches them ---------------------------------------------------------------------------------------------------------- */

static void hear(struct team *team, const struct word *word, struct samples *gaps)
{
    int *leader = &team->leader[word->office];
    int64_t *since = &team->vacant_since[word->office];
    if (!word->leads) {
        if (*leader == word->candidate || *leader == NOBODY) /* else it was stopped, and comes late */
            *leader = NOBODY, *since = word->at;
        return;
    }
    if (*since)
        samples_add(gaps, word->at - *since);
    *leader = word->candidate;
    *since = 0;
}

static bool all_led(const struct team *team)
{
    for (int i = 0; i < team->offices; i++)
        if (team->leader[i] == NOBODY)
            return false;
    return true;
}

/* Hears them for so long; or, without a time, until each office has a leader. */
static void listen_to(struct team *team, int64_t length, struct samples *gaps)
{
    int64_t begun = now_ns(), most = length ? length : (5 * team->lease_ms + 30000) * MS;
    while (length || !all_led(team)) {
        struct pollfd ready = {.fd = team->words[0], .events = POLLIN};
        struct word word;
        int64_t left = begun + most - now_ns();
        if (left <= 0 && length)
            return;
        if (left <= 0)
            die("an election has no leader");
        if (poll(&ready, 1, (int)(left / MS) + 1) > 0 && read(team->words[0], &word, sizeof word) == sizeof word)
            hear(team, &word, gaps);
    }
}

static void fall(struct team *team, int signal_number, struct samples *gaps)
{
    int victim = team->leader[rand() % team->offices];
    int64_t now = now_ns();
    for (int i = 0; i < team->offices; i++)
        if (team->leader[i] == victim) {
            team->leader[i] = NOBODY;
            team->vacant_since[i] = signal_number == SIGUSR1 ? 0 : now; /* then it counts from when the work has stopped */
        }
    kill(team->pids[victim], signal_number);
    listen_to(team, 0, gaps);
    if (signal_number == SIGSTOP)
        kill(team->pids[victim], SIGCONT);
    if (signal_number == SIGKILL) {
        waitpid(team->pids[victim], NULL, 0);
        start(team, victim);
    }
}

static void watch(struct bench *bench, const char *label, struct team *team, int signal_number, size_t wanted_gaps)
{
    static const char *const names[] = {[SIGKILL] = "killed", [SIGSTOP] = "stopped", [SIGUSR1] = "resigned"};
    struct samples gaps = {0}, ignored = {0};
    int64_t pause = team->lease_ms * MS / (signal_number == SIGUSR1 ? 3 : 1); /* then only until whoever resigned stands again */
    if (pipe(team->words))
        die("no pipe");
    for (int i = 0; i < team->offices; i++)
        team->leader[i] = NOBODY, team->vacant_since[i] = 0;
    for (int i = 0; i < CANDIDATES; i++)
        start(team, i);
    listen_to(team, 0, &ignored);
    while (gaps.count < wanted_gaps) {
        progress(label, (long)gaps.count, (long)wanted_gaps);
        listen_to(team, pause / 2 + rand() % pause, &ignored);
        listen_to(team, 0, &ignored);
        fall(team, signal_number, &gaps);
    }
    for (int i = 0; i < CANDIDATES; i++) {
        kill(team->pids[i], SIGKILL);
        waitpid(team->pids[i], NULL, 0);
    }
    close(team->words[0]);
    close(team->words[1]);
    double p99 = (double)samples_at(&gaps, 990) / 1e6;
    report_latencies(&bench->report, "election", label, names[signal_number], &gaps);
    if (signal_number == SIGUSR1)
        report_goal(&bench->report, "E2", AT_MOST, 10, NO_GATE, p99, "%s, resigned: p99 in ms", label);
    else
        report_goal(&bench->report, "E1", AT_MOST, 1.01 * (double)team->lease_ms + 20, NO_GATE, p99, "%s, %s: p99 in ms", label,
                    names[signal_number]);
    samples_free(&gaps);
    samples_free(&ignored);
}

static void office_case(struct bench *bench, int count, bool one_stopped, int64_t lease_ms, int offices)
{
    struct nodes nodes;
    char label[64];
    size_t gaps = bench->quick ? 5 : lease_ms > 1000 ? 100 : 200;
    nodes_open(&nodes, count, OVER_TCP, NULL); /* others' servers are not ours to stop */
    if (one_stopped)
        ts_server_pause(nodes.own[count - 1]);
    snprintf(label, sizeof label, "N=%d%s, lease %d s", count, one_stopped ? ", one stopped" : "", (int)(lease_ms / 1000));
    struct team team = {.urls = nodes.urls, .lease_ms = lease_ms, .offices = offices};
    watch(bench, label, &team, SIGKILL, gaps);
    if (lease_ms == 1000) {
        watch(bench, label, &team, SIGSTOP, gaps);
        team.offices = 1;
        watch(bench, label, &team, SIGUSR1, gaps);
    }
    if (one_stopped)
        ts_server_resume(nodes.own[count - 1]);
    nodes_close(&nodes);
}

void scenario_election(struct bench *bench)
{
    unpin();
    for (int count = 1; count <= (bench->quick ? 3 : 5); count += 2)
        if (wanted(bench, count))
            office_case(bench, count, false, 1000, 20);
    if (wanted(bench, 5) && !bench->quick)
        office_case(bench, 5, true, 1000, 20);
    if (wanted(bench, 3) && !bench->quick)
        office_case(bench, 3, false, 15000, MAX_OFFICES);
}
