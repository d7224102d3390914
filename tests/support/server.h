/* SPDX-License-Identifier: MIT */
/* server.h - real Redis servers for tests: each in a fresh directory, on a free loopback port or a unix socket, gone with the test.
 *
 * The binary is RL_TEST_SERVER (a name or a path), or redis-server. Every server runs with --save "" --appendonly no and
 * protected mode off, unless the caller's arguments say otherwise. Start them from the thread that runs the tests: the kernel
 * kills a server when the thread that started it ends.
 *
 * The commands below go over one connection of the fixture's own (so it counts in INFO: compare differences). It is opened again
 * after a restart. They fail the test if the server does not answer within 5 s, so not on a paused one.
 */
#ifndef TS_SERVER_H
#define TS_SERVER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include <hiredis.h>

typedef struct ts_server ts_server;

typedef struct ts_server_options {
    const char *const
        *args; /* more arguments, NULL-terminated; copied. One word each: "--user", "bob", "on", ">pw", "~*", "+@all" */
    const char *const *env; /* more environment, NULL-terminated, as NAME=value (LD_PRELOAD of a shim); copied */
    bool unix_socket;       /* listen on a unix socket only */
    bool own_clock;         /* for ts_server_step */
    const char *user;       /* whom the fixture logs in as; NULL = default */
    const char *password;   /* NULL = that of --requirepass in args, if any */
    const char *config;     /* a configuration file, which a Sentinel needs; relative to the server's directory; copied */
    int port;               /* one that the caller has reserved; 0 = any */
    bool unvouched;         /* it stays empty at its first start, and so has a grace period */
} ts_server_options;

/* Start a server, wait until it answers PING, and vouch for it. args: NULL-terminated, or NULL. */
ts_server *ts_server_start(const char *const *args);
ts_server *ts_server_start_with(const ts_server_options *options);
/* Only prepares a server, so that files can be put into its directory. ts_server_launch starts it. */
ts_server *ts_server_new(const ts_server_options *options);
/* Kills the server, removes its directory, frees the fixture. NULL is fine. */
void ts_server_stop(ts_server *server);

/* End the process only; ts_server_restart can bring it back. */
void ts_server_term(ts_server *server); /* SIGTERM: saves what it is configured to save */
void ts_server_kill(ts_server *server); /* SIGKILL */
/* Ends it by SIGTERM if it runs; starts it again on the same port, in the same directory; waits for PING. Memory is lost unless
 * it was persisted. */
void ts_server_restart(ts_server *server);
/* The same in two steps: other things may be done while it comes up. */
void ts_server_launch(ts_server *server);
void ts_server_await(ts_server *server);

/* Writes a vouched canary for that prefix, so that the server grants locks at once. Returns false if it refuses the key, as a replica or
 * a cluster's node does. Never call this after the fault under test. */
bool ts_vouch(ts_server *server, const char *prefix);
/* The same for any key. `epoch` is "" or, behind Sentinel, a field such as "e0:". */
bool ts_vouch_at(ts_server *server, const char *key, const char *epoch);

void ts_server_pause(ts_server *server);  /* SIGSTOP; returns when all of it stands still */
void ts_server_resume(ts_server *server); /* SIGCONT; no effect on a running one */

/* Returns "LD_PRELOAD=..." for a library. The loader splits that at spaces, so such a path is replaced by a link. */
enum { TS_PRELOAD_SIZE = 4200 };
const char *ts_preload(const char *library, char ret[TS_PRELOAD_SIZE]);

/* Puts the clock of a server with own_clock forward, or back if ms is negative; it stays so over restarts. Waits until
 * TIME shows the step, unless the server is down or paused. */
void ts_server_step(ts_server *server, int64_t ms);

int ts_server_port(const ts_server *server);         /* 0 with a unix socket */
const char *ts_server_url(const ts_server *server);  /* redis://127.0.0.1:PORT or unix://PATH; no user or password */
const char *ts_server_path(const ts_server *server); /* of the unix socket; NULL with TCP */
const char *ts_server_dir(const ts_server *server);
pid_t ts_server_pid(const ts_server *server); /* 0 while it does not run */
bool ts_server_is_up(ts_server *server);      /* running and not paused */
bool ts_server_is_valkey(ts_server *server);
/* Is it a Redis before this version? Valkey counts as 7.2. */
bool ts_server_is_before(ts_server *server, int major, int minor);
bool ts_servers_are_before(int major, int minor); /* the same for the binary, which is started once to find out */

/* A fresh directory for files of a test's own; it goes with the program. */
void ts_make_dir(char *ret_path, size_t size);

/* Several servers at once: all are started before the first is waited for. */
enum { TS_MAX_SERVERS = 32 };
typedef struct ts_servers {
    int count;
    ts_server *at[TS_MAX_SERVERS];
    char urls[TS_MAX_SERVERS * 64]; /* joined by commas */
} ts_servers;
void ts_servers_start(ts_servers *ret_servers, int count, const char *const *args);
void ts_servers_start_with(ts_servers *ret_servers, int count, const ts_server_options *options);
void ts_servers_stop(ts_servers *servers);
int ts_servers_holding(ts_servers *servers, const char *key); /* on how many of the running, unpaused ones the key exists */
/* Waits until each running, unpaused one has the key, or has released it, or fails the test. A call of the library waits only for a quorum. */
void ts_await_key(ts_servers *servers, const char *key, bool present);

/* ---- Keys ------------------------------------------------------------------------------------------------------------------ */

char *ts_get(ts_server *server, const char *key);                     /* to be freed; NULL if there is no such key */
bool ts_holds(ts_server *server, const char *key, const char *value); /* whether the key has exactly this value */
void ts_set_px(ts_server *server, const char *key, const char *value, int64_t px_ms); /* px_ms 0 = for ever */
bool ts_del(ts_server *server, const char *key);
int64_t ts_pttl(ts_server *server, const char *key); /* -1 no expiry, -2 no key */
bool ts_exists(ts_server *server, const char *key);
void ts_flush(ts_server *server); /* FLUSHALL, after the requests that have already arrived on other connections */
int64_t
ts_dbsize(ts_server *server); /* This leaves out the canary of the last ts_vouch, but counts any that a client has written. */
bool ts_wait_absent(ts_server *server, const char *key, int64_t ms);  /* polls; false if it is still there after ms */
bool ts_wait_present(ts_server *server, const char *key, int64_t ms); /* polls; false if it did not appear within ms */

/* A wait grows with ts_slowness and the load, and can outlast a lease. So these two wait for a release, of one key or of all, and are
 * false too if a key may have expired meanwhile. If that was within ms, the release may only have been slow: the failure is TS_LATE. */
bool ts_wait_released(ts_server *server, const char *key, int64_t ms);
bool ts_wait_all_released(ts_server *server, int64_t ms);

/* ---- Anything else --------------------------------------------------------------------------------------------------------- */

/* Run a command, formatted like redisCommand. What they return belongs to the fixture until the next command on this server.
 * ts_reply: the reply, an error reply too. ts_command: it as text: "OK", "12", "(nil)", a string, or an error's own words; the
 * elements of an array joined by newlines. ts_command_int: an integer (or a string that is one); anything else fails the test. */
redisReply *ts_reply(ts_server *server, const char *format, ...);
const char *ts_command(ts_server *server, const char *format, ...);
int64_t ts_command_int(ts_server *server, const char *format, ...);
/* Like ts_command, but an error reply fails the test, also one inside an array. Use it for each command that is meant to succeed. */
const char *ts_ok(ts_server *server, const char *format, ...);

/* Writes a snapshot, or fails the test. A server refuses SAVE for a moment after a replica's full synchronization. */
void ts_save(ts_server *server);

/* A field of INFO ALL: as text (the fixture's until the next command; NULL if there is none), or as a number (else the test
 * fails). */
const char *ts_info(ts_server *server, const char *field);
int64_t ts_info_int(ts_server *server, const char *field);
/* How often a command was called, from INFO commandstats: "set", "evalsha", "client|kill". 0 if never.
 * Redis 6 counts no subcommands, so there "client|kill" gives all calls of CLIENT. */
int64_t ts_calls(ts_server *server, const char *command);

/* Makes a cluster node the owner of every slot. Redis 6 has no CLUSTER ADDSLOTSRANGE. */
void ts_add_all_slots(ts_server *server);

#endif
