/* SPDX-License-Identifier: MIT */
/* A PostgreSQL extension: like pg_advisory_xact_lock, but shared with other databases and programs. See the Makefile.
 *
 *     SET statement_timeout = '2s';
 *     BEGIN;
 *     SELECT redlatch_xact_lock('invoice-42'); -- held until the transaction ends, which cannot commit once the lock is lost
 */
#include "postgres.h"

#include "access/xact.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "storage/ipc.h"
#include "utils/builtins.h"
#include "utils/guc.h"

#include "redlatch.h"

PG_MODULE_MAGIC;
PG_FUNCTION_INFO_V1(redlatch_xact_lock);
void _PG_init(void);

#define TTL_MS 10000
#define COMMIT_MS 1000 /* A commit begins only with so much of the lease left. */

static char *urls;
static rl_client *client; /* Each backend makes its own, after the fork. */
static rl_lock *lock;

/* ereport and CHECK_FOR_INTERRUPTS may longjmp, so a callback only looks at the flags. Other events come on the library's thread. */
static void on_event(rl_lock *unused, const rl_event *event, void *cancel)
{
    if (event->kind == RL_EVENT_WAITING && InterruptPending && INTERRUPTS_CAN_BE_PROCESSED())
        rl_cancel_set(cancel);
}

static void on_transaction(XactEvent event, void *unused)
{
    if (!lock)
        return;
    if (event == XACT_EVENT_PRE_PREPARE)
        ereport(ERROR, errmsg("redlatch: a transaction that holds a lock cannot be prepared"));
    if (event == XACT_EVENT_PRE_COMMIT && rl_lock_remaining_ms(lock) < COMMIT_MS)
        ereport(ERROR, errmsg("redlatch: the lock is lost"));
    if (event == XACT_EVENT_COMMIT || event == XACT_EVENT_ABORT) {
        int status = rl_release(lock);

        lock = NULL;
        if (status != RL_OK)
            ereport(WARNING, errmsg("redlatch: %s", rl_last_error()));
    }
}

static void on_backend_exit(int code, Datum unused)
{
    rl_client_free(client);
}

Datum redlatch_xact_lock(PG_FUNCTION_ARGS)
{
    rl_request request;
    int status;

    if (lock)
        ereport(ERROR, errmsg("redlatch: this transaction already holds a lock"));
    if (!client) {
        if (rl_client_new(urls, NULL, &client, NULL) != RL_OK)
            ereport(ERROR, errmsg("redlatch.urls: %s", rl_last_error()));
        on_proc_exit(on_backend_exit, 0);
    }
    rl_request_init(&request);
    request.name = text_to_cstring(PG_GETARG_TEXT_PP(0));
    request.name_len = strlen(request.name);
    request.ttl_ms = TTL_MS;
    request.wait_ms = RL_FOREVER;
    request.renew = 1;
    request.on_event = on_event;
    request.event_interval_ms = 20;
    do { /* Some interrupts raise no error, such as that of DROP DATABASE. The wait then begins again, at the end of the queue. */
        status = rl_cancel_new(client, &request.cancel);
        request.event_data = request.cancel;
        if (status == RL_OK)
            status = rl_acquire_with(client, &request, NULL, &lock);
        rl_cancel_free(request.cancel);
        CHECK_FOR_INTERRUPTS();
    } while (status == RL_CANCELED);
    if (status != RL_OK)
        ereport(ERROR, errmsg("redlatch: %s", rl_last_error()));
    PG_RETURN_VOID();
}

void _PG_init(void)
{
    if (!process_shared_preload_libraries_in_progress) /* Until it is defined, any role can read the setting, with its password. */
        ereport(ERROR, errmsg("pg_redlatch must be in shared_preload_libraries"));
    DefineCustomStringVariable("redlatch.urls", "The lock servers, read at a session's first lock.", NULL, &urls, "", PGC_SUSET,
                               GUC_SUPERUSER_ONLY, NULL, NULL, NULL);
    RegisterXactCallback(on_transaction, NULL);
}
