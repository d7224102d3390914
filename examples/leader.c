/* SPDX-License-Identifier: MIT */
/* leader.c - of all processes that run this one leads, and works in two threads. If it ends or dies, the next goes on.
 *
 * usage: leader URLS NAME
 * SIGTERM and SIGINT end it when its work has stopped, and the next leads at once. */
#include <pthread.h>
#include <redlatch_election.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

static rl_client *client;

struct worker {
    pthread_t thread;
    rl_election *election;
    int64_t term;
};

static void on_signal(int number)
{
    (void)number;
    rl_client_stop(client); /* asks a leader to stop; whoever only waits to lead ends at once */
}

static void *work(void *arg)
{
    const struct worker *worker = arg;

    while (rl_election_check(worker->election) == RL_OK) { /* before each step */
        /* A step of the work here, of a second or less. What it writes carries worker->term. */
        nanosleep(&(struct timespec){.tv_nsec = 100000000}, NULL);
    }
    return NULL;
}

/* Called when this process leads. When it returns the lock is given back: so all that works has to end before. */
static int lead(rl_election *election, int64_t term, void *user_data)
{
    struct worker workers[2];
    int count = 0;

    (void)user_data;
    printf("leading, term %lld\n", (long long)term);
    for (; count < 2; count++) {
        workers[count] = (struct worker){.election = election, .term = term};
        if (pthread_create(&workers[count].thread, NULL, work, &workers[count])) {
            rl_election_resign(election, 0); /* the other one is to stop, too */
            break;
        }
    }
    while (count > 0)
        pthread_join(workers[--count].thread, NULL);
    printf("stopped\n");
    return 0; /* stand again */
}

int main(int argc, char **argv)
{
    if (argc != 3) {
        fprintf(stderr, "usage: leader URLS NAME\n");
        return 2;
    }
    int rc = rl_client_new(argv[1], NULL, &client, NULL);

    rl_election_options options;
    rl_election *election;
    setvbuf(stdout, NULL, _IOLBF, 0);
    rl_election_options_init(&options);
    options.name = argv[2];
    options.name_len = strlen(argv[2]);
    if (rc == RL_OK && (rc = rl_election_new(client, &options, &election)) == RL_OK) {
        signal(SIGTERM, on_signal);
        signal(SIGINT, on_signal);
        rc = rl_election_run(election, lead, NULL);
        rl_election_free(election);
    }
    if (rc != RL_CANCELED) /* that is what rl_client_stop brings about */
        fprintf(stderr, "%s\n", rl_last_error());
    return rc == RL_CANCELED ? 0 : 1; /* the client is not freed: a signal may still come */
}
