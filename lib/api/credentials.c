/* SPDX-License-Identifier: MIT */
/* credentials.c - replaces the passwords and TLS files of a running client, for both APIs. */
#include "api/async.h"
#include "api/blocking.h"
#include "api/last_error.h"
#include "io/io.h"

static int set_credentials(struct rli_client *client, size_t node, const char *user, const char *password)
{
    struct rli_call call;
    int rc = rli_enter_open(client, &call);

    return rc ? rc : rli_flush_and_leave(&call, rli_client_set_credentials(client, node, user, password, rli_now()));
}

static int reload_tls(struct rli_client *client, const rl_tls *theirs)
{
    struct rli_tls_context *fresh;
    struct rli_fault fault = {0};
    rl_tls options;

    if (rli_guard_forked(client->env.guard))
        return RL_E_FORKED;
    int rc = client->env.tls ? rli_tls_options_read(theirs, &options) : rli_invalid("no URL of the client uses TLS");
    if (rc == RL_OK)
        rc = rli_urls_merge_tls(client->urls, client->env.terms.nodes, &options, &fault);
    if (rc == RL_OK)
        rc = rli_tls_context_new(&options, &fresh, &fault.what); /* reads files, so outside the mutex */
    if (rc && fault.what)
        rli_cause_fault(fault.what, SIZE_MAX);
    if (rc)
        return rc;
    struct rli_call call = rli_enter(client);
    rli_tls_context_renew(client->env.tls, fresh);
    rli_servers_end_backoff(&client->engine.servers);
    return rli_leave(&call, RL_OK);
}

int rl_client_set_credentials(rl_client *client, const char *user, const char *password)
{
    return rli_conclude(client ? set_credentials(&client->base, RLI_ALL_NODES, user, password) : RL_E_INVALID);
}

int rl_client_set_node_credentials(rl_client *client, size_t node, const char *user, const char *password)
{
    return rli_conclude(client && node < RL_MAX_NODES ? set_credentials(&client->base, node, user, password) : RL_E_INVALID);
}

int rl_client_reload_tls(rl_client *client, const rl_tls *tls)
{
    return rli_conclude(client ? reload_tls(&client->base, tls) : RL_E_INVALID);
}

int rl_async_set_credentials(rl_async *async, const char *user, const char *password)
{
    return rli_conclude(async ? set_credentials(&async->base, RLI_ALL_NODES, user, password) : RL_E_INVALID);
}

int rl_async_set_node_credentials(rl_async *async, size_t node, const char *user, const char *password)
{
    return rli_conclude(async && node < RL_MAX_NODES ? set_credentials(&async->base, node, user, password) : RL_E_INVALID);
}

int rl_async_reload_tls(rl_async *async, const rl_tls *tls)
{
    return rli_conclude(async ? reload_tls(&async->base, tls) : RL_E_INVALID);
}

/* The caller holds the mutex. Returns how many nodes have changed, or RL_E_NO_MEMORY. */
static int update(struct rli_client *base, const struct rli_url *urls, uint32_t count)
{
    rli_instant now = rli_now();
    int changed = 0;

    for (uint32_t node = 0; node < base->env.terms.nodes && changed >= 0; node++) {
        for (const struct rli_url *url = urls; url < urls + count && changed >= 0; url++) {
            const struct rli_url *old = &base->urls[node];
            /* A password that is meant for TLS is not sent without it. */
            if (!rli_same_endpoint(old, url) || old->kind != url->kind || old->tls != url->tls ||
                old->sentinel_tls != url->sentinel_tls || rli_url_same_login(old, url))
                continue;
            int rc = rli_client_update_login(base, node, url, now);
            changed = rc ? rc : changed + 1;
        }
    }
    if (changed)
        base->flush(base);
    return changed;
}

static int update_credentials(struct rli_client *client, const char *urls, size_t *ret_changed)
{
    struct rli_url parsed[RL_MAX_NODES];
    struct rli_fault fault = {.at = SIZE_MAX};
    uint32_t count;

    if (!urls)
        return RL_E_INVALID;
    if (rli_guard_forked(client->env.guard))
        return RL_E_FORKED;
    int rc = rli_urls_parse(urls, parsed, &count, &fault);
    if (rc) {
        rli_cause_fault(fault.what, fault.at);
        return rc;
    }
    struct rli_call call = rli_enter(client);
    int changed = update(client, parsed, count);
    rli_urls_free(parsed, count);
    if (changed >= 0 && ret_changed)
        *ret_changed = (size_t)changed;
    return rli_leave(&call, changed < 0 ? changed : RL_OK);
}

int rl_client_update_credentials(rl_client *client, const char *urls, size_t *ret_changed)
{
    return rli_conclude(client ? update_credentials(&client->base, urls, ret_changed) : RL_E_INVALID);
}

int rl_async_update_credentials(rl_async *async, const char *urls, size_t *ret_changed)
{
    if (!async)
        return rli_conclude(RL_E_INVALID);
    return rli_conclude(async->base.env.closed ? RL_E_CLOSED : update_credentials(&async->base, urls, ret_changed));
}
