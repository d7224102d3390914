/* SPDX-License-Identifier: MIT */
/* An nginx module: a location serves one request at a time, across all workers and machines. See nginx.conf and the Makefile.
 * It reads the whole body before it locks, even with proxy_request_buffering off.
 *
 * The lock ends with nginx's request, which can be before the backend has finished. If a client leaves during a streamed answer, or
 * the backend times out, nginx drops the backend's connection even with proxy_ignore_client_abort, and the next request enters.
 * So a backend must finish its protected work before it begins to answer, or take the lock itself. */
#include <ngx_config.h>
#include <ngx_core.h>
#include <ngx_http.h>

#include "redlatch_async.h"
#include "redlatch_fault.h"

#include <poll.h>

enum { TTL_MS = 10000, WAIT_MS = 35000, MAX_HOLD_MS = 60000 };

struct location {
    ngx_http_complex_value_t *name;
};

struct hold { /* This lives in the request's pool, whose cleanup ends it. */
    ngx_http_request_t *request;
    ngx_str_t name;
    ngx_event_t keep_worker;
    rl_op *acquiring;
    rl_lock *lock;
};

extern ngx_module_t ngx_http_redlatch_module;
static rl_async *client; /* Each worker makes its own, after the fork. */
static ngx_connection_t *watcher;
static unsigned releasing;

static void on_released(int status, const rl_report *report, void *data)
{
    releasing--;
    if (status != RL_OK)
        ngx_log_error(NGX_LOG_ERR, ngx_cycle->log, 0, "redlatch: release: %s", rl_last_error());
}

static void end_hold(void *data)
{
    struct hold *hold = data;

    if (hold->keep_worker.timer_set)
        ngx_del_timer(&hold->keep_worker);
    rl_op_cancel(hold->acquiring);
    if (hold->lock && rl_async_release(hold->lock, on_released, NULL) == RL_OK)
        releasing++;
}

static void fail(ngx_http_request_t *request, ngx_int_t code, const char *why)
{
    ngx_connection_t *connection = request->connection;

    ngx_log_error(NGX_LOG_ERR, connection->log, 0, "redlatch: %s", why);
    ngx_http_finalize_request(request, code);
    ngx_http_run_posted_requests(connection);
}

/* After a reload, an old worker exits as soon as it has no timer. */
static void keep_worker(ngx_event_t *event)
{
    ngx_add_timer(event, WAIT_MS);
}

static void resume(ngx_http_request_t *request)
{
    request->read_event_handler = ngx_http_block_reading;
    request->write_event_handler = ngx_http_core_run_phases;
    ngx_http_core_run_phases(request);
}

static void on_event(rl_lock *lock, const rl_event *event, void *data)
{
    ngx_http_request_t *request = ((struct hold *)data)->request;

    if (event->kind != RL_EVENT_LOST)
        return;
    request->count++; /* Otherwise the end of its upstream would free the request, and keep the connection alive. */
    fail(request, NGX_ERROR, rl_last_error());
}

static void on_acquired(int status, rl_lock *lock, const rl_report *report, void *data)
{
    if (status == RL_CANCELED) /* The request may be gone, and `data` with it. */
        return;
    struct hold *hold = data;
    ngx_http_request_t *request = hold->request;
    ngx_connection_t *connection = request->connection;

    hold->acquiring = NULL;
    hold->lock = lock;
    ngx_del_timer(&hold->keep_worker);
    if (status != RL_OK) {
        fail(request, NGX_HTTP_SERVICE_UNAVAILABLE, rl_last_error());
        return;
    }
    request->phase_handler++;
    resume(request);
    ngx_http_run_posted_requests(connection);
}

/* The body comes before the lock, or one stalled upload would hold up everybody. */
static ngx_int_t read_body(ngx_http_request_t *request)
{
    ngx_int_t status = ngx_http_read_client_request_body(request, resume);

    if (status >= NGX_HTTP_SPECIAL_RESPONSE)
        return status;
    ngx_http_finalize_request(request, NGX_DONE);
    return NGX_DONE;
}

/* This runs again once the body is read, and after an internal redirect, which clears a module's context but not the pool. */
static ngx_int_t handle(ngx_http_request_t *request)
{
    struct location *location = ngx_http_get_module_loc_conf(request, ngx_http_redlatch_module);
    ngx_pool_cleanup_t *cleanup;
    rl_request wanted;
    ngx_str_t name;

    if (!location->name)
        return NGX_DECLINED;
    if (request != request->main) /* Subrequests run side by side. */
        return NGX_HTTP_INTERNAL_SERVER_ERROR;
    if (!request->request_body && !request->discard_body)
        return read_body(request);
    if (ngx_http_complex_value(request, location->name, &name) != NGX_OK)
        return NGX_HTTP_INTERNAL_SERVER_ERROR;
    for (cleanup = request->pool->cleanup; cleanup; cleanup = cleanup->next) {
        struct hold *earlier = cleanup->data;
        if (cleanup->handler == end_hold && ngx_memn2cmp(earlier->name.data, name.data, earlier->name.len, name.len) == 0)
            return earlier->lock ? NGX_DECLINED : NGX_HTTP_SERVICE_UNAVAILABLE;
    }
    cleanup = ngx_pool_cleanup_add(request->pool, sizeof(struct hold));
    if (!cleanup)
        return NGX_HTTP_INTERNAL_SERVER_ERROR;
    struct hold *hold = cleanup->data;
    *hold = (struct hold){
        request, name, {.data = request->connection, .handler = keep_worker, .log = request->connection->log}, NULL, NULL};
    cleanup->handler = end_hold;

    rl_request_init(&wanted);
    wanted.name = name.data;
    wanted.name_len = name.len;
    wanted.ttl_ms = TTL_MS;
    wanted.wait_ms = WAIT_MS;
    wanted.renew = 1;
    wanted.max_hold_ms = MAX_HOLD_MS; /* Otherwise a slow client could keep the lock for ever. */
    wanted.on_event = on_event;
    wanted.event_data = hold;
    if (rl_async_acquire(client, &wanted, on_acquired, hold, &hold->acquiring) != RL_OK) {
        ngx_log_error(NGX_LOG_ERR, request->connection->log, 0, "redlatch: %s", rl_last_error());
        return NGX_HTTP_INTERNAL_SERVER_ERROR;
    }
    keep_worker(&hold->keep_worker);
    request->read_event_handler = ngx_http_test_reading; /* This ends the request if its client goes away. */
    request->write_event_handler = ngx_http_request_empty_handler;
    return ngx_handle_read_event(request->connection->read, 0) == NGX_OK ? NGX_AGAIN : NGX_ERROR;
}

static void on_readable(ngx_event_t *event)
{
    rl_async_process(client);
}

static ngx_int_t start_worker(ngx_cycle_t *cycle)
{
    ngx_str_t *urls = ngx_http_cycle_get_module_main_conf(cycle, ngx_http_redlatch_module);

    if (!urls || !urls->data)
        return NGX_OK;
    if (rl_async_open((const char *)urls->data, NULL, &client, NULL) != RL_OK) {
        ngx_log_error(NGX_LOG_EMERG, cycle->log, 0, "redlatch: %s", rl_last_error());
        return NGX_ERROR;
    }
    watcher = ngx_get_connection(rl_async_fd(client), cycle->log);
    if (!watcher)
        return NGX_ERROR;
    watcher->read->handler = on_readable;
    watcher->read->log = cycle->log;
    return ngx_add_event(watcher->read, NGX_READ_EVENT, NGX_LEVEL_EVENT);
}

/* nginx's loop has ended, so the last releases need one of their own. Each takes at most node_timeout_ms. */
static void end_worker(ngx_cycle_t *cycle)
{
    if (!watcher)
        return;
    struct pollfd ready = {watcher->fd, POLLIN, 0};
    while (releasing && (poll(&ready, 1, -1), rl_async_process(client) == RL_OK))
        ;
    ngx_del_event(watcher->read, NGX_READ_EVENT, 0);
    ngx_free_connection(watcher);
    watcher->fd = -1;
    rl_async_free(client);
}

static void *new_text(ngx_conf_t *config)
{
    return ngx_pcalloc(config->pool, sizeof(ngx_str_t));
}

/* A mistake has to fail `nginx -t` and the reload, not the new workers. */
static char *check_urls(ngx_conf_t *config, void *data)
{
    ngx_str_t *urls = data;
    int fault = urls->data ? rl_find_fault((const char *)urls->data, NULL, NULL, NULL) : RL_FAULT_NONE;

    if (fault == RL_FAULT_NONE)
        return NGX_CONF_OK;
    ngx_log_error(NGX_LOG_EMERG, config->log, 0, "redlatch_urls: %s", rl_strfault(fault));
    return NGX_CONF_ERROR;
}

static void *new_location(ngx_conf_t *config)
{
    return ngx_pcalloc(config->pool, sizeof(struct location));
}

static char *merge_location(ngx_conf_t *config, void *parent, void *child)
{
    ngx_str_t *urls = ngx_http_conf_get_module_main_conf(config, ngx_http_redlatch_module);
    struct location *location = child;

    if (!location->name)
        *location = *(struct location *)parent;
    if (!location->name || urls->data)
        return NGX_CONF_OK;
    ngx_log_error(NGX_LOG_EMERG, config->log, 0, "redlatch_urls: missing, but a location takes a lock");
    return NGX_CONF_ERROR;
}

static ngx_int_t add_handler(ngx_conf_t *config)
{
    ngx_http_core_main_conf_t *core = ngx_http_conf_get_module_main_conf(config, ngx_http_core_module);
    ngx_http_handler_pt *slot = ngx_array_push(&core->phases[NGX_HTTP_PRECONTENT_PHASE].handlers);

    if (!slot)
        return NGX_ERROR;
    *slot = handle;
    return NGX_OK;
}

static ngx_command_t directives[] = {
    {ngx_string("redlatch_urls"), NGX_HTTP_MAIN_CONF | NGX_CONF_TAKE1, ngx_conf_set_str_slot, NGX_HTTP_MAIN_CONF_OFFSET, 0, NULL},
    {ngx_string("redlatch"), NGX_HTTP_LOC_CONF | NGX_CONF_TAKE1, ngx_http_set_complex_value_slot, NGX_HTTP_LOC_CONF_OFFSET, 0,
     NULL},
    ngx_null_command,
};
static ngx_http_module_t hooks = {.postconfiguration = add_handler,
                                  .create_main_conf = new_text,
                                  .init_main_conf = check_urls,
                                  .create_loc_conf = new_location,
                                  .merge_loc_conf = merge_location};
ngx_module_t ngx_http_redlatch_module = {NGX_MODULE_V1,
                                         .ctx = &hooks,
                                         .commands = directives,
                                         .type = NGX_HTTP_MODULE,
                                         .init_process = start_worker,
                                         .exit_process = end_worker};
