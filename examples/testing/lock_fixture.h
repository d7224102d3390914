/* SPDX-License-Identifier: MIT */
/* lock_fixture.h - a cmocka fixture for code that takes locks. Copy this file, and compile with -D_GNU_SOURCE.
 *
 * Each test gets a private redis-server on a unix socket, and a client of it:
 *
 *     cmocka_unit_test_setup_teardown(my_test, lock_fixture_setup, lock_fixture_teardown)
 *
 * *state is then a struct lock_fixture. The three functions at the end provoke RL_BUSY, RL_LOST and RL_E_NO_QUORUM.
 *
 * The URL says ?trust=all, so that no test waits for a new server's grace period. Use that only in tests, since a server that
 * loses its data then grants held locks again. */
#ifndef LOCK_FIXTURE_H
#define LOCK_FIXTURE_H

#include <redlatch.h>

#include <poll.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

struct lock_fixture {
    rl_client *client; /* for the code under test */
    char url[72];      /* for code that makes its own client */
    rl_client *rival;
    pid_t server;
    char directory[32], socket[48];
};

static inline void lock_fixture_kill_server(struct lock_fixture *fixture);

static inline int lock_fixture_teardown(void **state)
{
    struct lock_fixture *fixture = *state;

    rl_client_free(fixture->client);
    rl_client_free(fixture->rival);
    lock_fixture_kill_server(fixture);
    unlink(fixture->socket);
    rmdir(fixture->directory);
    free(fixture);
    return 0;
}

static inline void lock_fixture_start_server(struct lock_fixture *fixture)
{
    fixture->server = fork();
    if (fixture->server != 0)
        return;
    prctl(PR_SET_PDEATHSIG, SIGKILL); /* A test that crashes leaves no server behind. */
    /* Redis 8 does not start with a locale that is not installed. */
    execlp("env", "env", "LC_ALL=C", "redis-server", "--port", "0", "--unixsocket", fixture->socket, "--dir", fixture->directory,
           "--save", "", "--logfile", "/dev/null", (char *)NULL);
    perror("env");
    _exit(127);
}

static inline int lock_fixture_setup(void **state)
{
    struct lock_fixture *fixture = *state = malloc(sizeof *fixture);
    rl_options options;

    assert_non_null(fixture);
    *fixture = (struct lock_fixture){.directory = "/tmp/lock-test.XXXXXX"};
    assert_non_null(mkdtemp(fixture->directory));
    snprintf(fixture->socket, sizeof fixture->socket, "%s/socket", fixture->directory);
    snprintf(fixture->url, sizeof fixture->url, "unix://%s?trust=all", fixture->socket);
    lock_fixture_start_server(fixture);

    rl_options_init(&options);
    options.node_timeout_ms = 10000; /* A busy test machine is no outage. */
    assert_int_equal(rl_client_new(fixture->url, &options, &fixture->client, NULL), RL_OK);
    assert_int_equal(rl_client_new(fixture->url, &options, &fixture->rival, NULL), RL_OK);
    for (int tries = 0; tries < 3000 && fixture->server > 0; tries++) {
        if (rl_client_check(fixture->rival, NULL) == RL_OK)
            return 0;
        if (waitpid(fixture->server, NULL, WNOHANG) != 0)
            fixture->server = 0;
        poll(NULL, 0, 10);
    }
    print_error("the server has not started: %s\n", rl_last_error());
    lock_fixture_teardown(state);
    return -1;
}

/* Another client takes the lock and keeps it for 30 s, so that an acquire gets RL_BUSY. */
static inline void lock_fixture_hold(struct lock_fixture *fixture, const char *name)
{
    rl_lock *lock;

    assert_int_equal(rl_acquire(fixture->rival, name, RL_DEFAULT_MAX_TTL_MS, 0, &lock), RL_OK);
    rl_lock_free(lock);
}

/* Takes the lock away from its holder, whose next extension, renewal or release gets RL_LOST. */
static inline void lock_fixture_break(struct lock_fixture *fixture, const char *name)
{
    rl_node_result node = {.size = sizeof node};
    rl_report *report;
    rl_lock *lock;

    assert_int_equal(rl_report_new(&report), RL_OK);
    assert_int_equal(rl_inspect(fixture->rival, name, strlen(name), report), RL_BUSY);
    assert_int_equal(rl_report_node(report, 0, &node), RL_OK);
    assert_int_equal(rl_lock_import(fixture->rival, name, strlen(name), node.holder_token, 0, &lock), RL_OK);
    assert_int_equal(rl_release(lock), RL_OK);
    rl_report_free(report);
}

/* From now on, calls that need the server get RL_E_NO_QUORUM. */
static inline void lock_fixture_kill_server(struct lock_fixture *fixture)
{
    if (fixture->server > 0 && kill(fixture->server, SIGKILL) == 0)
        waitpid(fixture->server, NULL, 0);
    fixture->server = 0;
}

#endif
