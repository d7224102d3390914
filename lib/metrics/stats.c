/* SPDX-License-Identifier: MIT */
/* stats.c - the public calls that read a client's counters and its log, for both APIs. */
#include "api/async.h"
#include "api/blocking.h"
#include "api/last_error.h"
#include "env/log.h"
#include "metrics/snapshot.h"

static int take_stats(struct rli_client *client, rl_stats *stats)
{
    struct rli_call call;
    int rc = stats ? rli_enter_open(client, &call) : RL_E_INVALID;

    if (rc)
        return rc;
    rli_snapshot_take(stats, client, rli_now());
    return rli_leave(&call, RL_OK);
}

static int open_log(struct rli_client *client, size_t records, uint32_t kinds)
{
    struct rli_call call;
    int rc = rli_enter_open(client, &call);

    if (rc)
        return rc;
    if (records > RL_MAX_LOG)
        return rli_leave(&call, RL_E_INVALID);
    return rli_leave(&call, rli_log_open(&client->env, records, kinds) ? RL_OK : RL_E_NO_MEMORY);
}

static int read_log(struct rli_client *client, rl_log_record *ret_record)
{
    struct rli_call call;
    rl_log_record record;
    int rc = ret_record ? rli_enter_open(client, &call) : RL_E_INVALID;

    if (rc)
        return rc;
    if (ret_record->size < sizeof ret_record->size)
        return rli_leave(&call, RL_E_INVALID);
    if (!rli_log_take(&client->env, &record))
        return rli_leave(&call, 0);
    record.wall_ns = record.at_ns + rli_wall_offset();
    (void)rli_struct_write(ret_record, &record, sizeof record);
    return rli_leave(&call, 1);
}

static int log_fd(struct rli_client *client)
{
    struct rli_call call;
    int rc = rli_enter_open(client, &call);

    if (rc)
        return rc;
    if (!client->env.log)
        return rli_leave(&call, rli_invalid("the client has no log"));
    int fd = rli_log_fd(&client->env);
    return rli_leave(&call, fd == -1 ? RL_E_NO_MEMORY : fd);
}

int rl_client_stats(rl_client *client, rl_stats *stats)
{
    return rli_conclude(client ? take_stats(&client->base, stats) : RL_E_INVALID);
}

int rl_client_log(rl_client *client, size_t records, uint32_t kinds)
{
    return rli_conclude(client ? open_log(&client->base, records, kinds) : RL_E_INVALID);
}

int rl_client_log_read(rl_client *client, rl_log_record *ret_record)
{
    return rli_conclude_error(client ? read_log(&client->base, ret_record) : RL_E_INVALID);
}

int rl_client_log_fd(rl_client *client)
{
    return rli_conclude_error(client ? log_fd(&client->base) : RL_E_INVALID);
}

int rl_async_stats(rl_async *async, rl_stats *stats)
{
    return rli_conclude(async ? take_stats(&async->base, stats) : RL_E_INVALID);
}

int rl_async_log(rl_async *async, size_t records, uint32_t kinds)
{
    return rli_conclude(async ? open_log(&async->base, records, kinds) : RL_E_INVALID);
}

int rl_async_log_read(rl_async *async, rl_log_record *ret_record)
{
    return rli_conclude_error(async ? read_log(&async->base, ret_record) : RL_E_INVALID);
}

int rl_async_log_fd(rl_async *async)
{
    return rli_conclude_error(async ? log_fd(&async->base) : RL_E_INVALID);
}
