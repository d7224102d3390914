/* SPDX-License-Identifier: MIT */
/* restart.c - the steps before a local server stops (M3) and after it has started (M4). */
#include "maintenance/state_file.h"

#include <stdio.h>
#include <string.h>

/* A cluster node refuses writes for its first two seconds. */
static const rli_span startup_patience = 5000 * RLI_MS;

struct local {
    struct rli_server server;
    struct rli_server_info info;
    struct rli_slot_map map; /* This is the server's own view of its cluster. */
    int index;               /* This is the server's index in the map, or -1. */
};

static bool read_slots(struct local *local)
{
    struct rli_map_parser parser;
    struct rli_command command;
    struct rli_primary self = {0};

    rli_command_words(&command, "CLUSTER", "SLOTS");
    if (!rli_server_call(&local->server, "CLUSTER", "MYID", NULL))
        return false;
    snprintf(self.id, sizeof self.id, "%s", rli_server_text(&local->server, 0));
    rli_map_parser_begin(&parser, RLI_CLUSTER_SLOTS, (struct rli_map_source){.host = "localhost"}, &local->map);
    if (!rli_server_run(&local->server, &command, &parser))
        return false;
    local->index = rli_slot_map_find(&local->map, &self);
    return true;
}

static bool open_local(struct local *local, struct rli_maintenance *m, rli_span patience)
{
    *local = (struct local){.index = -1};
    if (!rli_server_open(&local->server, m, RLI_TARGET_URL, NULL))
        return false;
    local->server.patient_until = rli_add(rli_now(), patience);
    /* A server gets its replication ids from its data, and runs no script until it has loaded that. A replica may refuse. */
    if (patience)
        (void)rli_server_call(&local->server, "EVAL", "return 1", "0", NULL);
    return rli_server_info(&local->server, &local->info) && (!local->info.cluster || !local->info.primary || read_slots(local));
}

static void close_local(struct local *local)
{
    rli_server_close(&local->server);
    rli_slot_map_free(&local->map);
}

/* Returns false if no lock of the keyspace can lie on this server. */
static bool locate(const struct local *local, const struct rli_keyspace *keyspace, struct rli_saved_canary *ret)
{
    if (!local->info.primary || (local->info.cluster && local->index < 0))
        return false;
    *ret = (struct rli_saved_canary){.db = keyspace->db};
    rli_canary_key(keyspace->prefix, local->info.cluster ? &local->map : NULL, (uint32_t)local->index, ret->key);
    return ret->key[0];
}

/* A delay between the readings of the two clocks makes the offset look smaller. */
static rli_span wall_offset(void)
{
    rli_span offset = rli_wall_offset();

    for (int i = 0; i < 4; i++)
        offset = rli_max(offset, rli_wall_offset());
    return offset;
}

/* ---- Before the stop (M3) -------------------------------------------------------------------- */

/* This check comes before the transaction, so that no server is paused in vain. */
static bool is_worth_saving(struct local *local, struct rli_saved_canary *saved)
{
    struct rli_server *server = &local->server;

    if (!rli_server_select(server, saved->db) || !rli_server_canary(server, saved->key, &saved->canary))
        return false;
    if (!rli_canary_is_current(server->m, &saved->canary, &local->info))
        return rli_give_reason(server->m, RLI_OUTDATED_CANARY, server->name, saved->key);
    if (local->info.has_replicas && !local->info.cluster && rli_canary_epoch(&saved->canary) < 0)
        return rli_give_reason(server->m, "%s has replicas, and neither Sentinel nor Cluster would show if one took its place",
                               server->name);
    return true;
}

static int save(struct local *local, struct rli_maintenance *m)
{
    struct rli_stop_state state = {.wall_offset = wall_offset()};
    int status = RL_OK;

    for (uint32_t i = 0; i < m->keyspace_count; i++) {
        if (!locate(local, &m->keyspaces[i], &state.saved[state.count]))
            continue;
        if (is_worth_saving(local, &state.saved[state.count])) {
            state.count++;
        } else {
            rli_say(m, "the restart will need a grace period: %s", m->why);
            status = local->server.failed ? RL_E_NO_QUORUM : RL_BUSY;
        }
    }
    if (!state.count) {
        if (status == RL_OK)
            rli_say(m, "%s is not a primary for these locks; nothing to do", local->server.name);
        return status;
    }
    rli_span pause = rli_from_ms(RLI_MARKER_MS);
    state.paused_until = rli_add(rli_now(), pause - rli_drift(&m->voter->servers->env->terms, pause));
    if (!rli_save_canaries(&local->server, &local->info, state.saved, state.count, true)) {
        rli_say(m, "the restart will need a grace period: %s", m->why);
        return local->server.failed ? RL_E_NO_QUORUM : RL_BUSY;
    }
    memcpy(state.replid, local->info.replid, sizeof state.replid);
    rli_state_format(&state, m->state);
    rli_say(m, "%s: writes are paused for %d s; restart the server now", local->server.name, RLI_MARKER_MS / 1000);
    return status;
}

int rli_before_stop(struct rli_maintenance *m)
{
    struct local local;
    int status = RL_E_NO_QUORUM;

    m->state[0] = '\0';
    if (open_local(&local, m, 0))
        status = save(&local, m);
    else
        rli_say(m, "the restart will need a grace period: %s", m->why);
    close_local(&local);
    return status;
}

/* ---- After the start (M4) -------------------------------------------------------------------- */

static bool restore(struct local *local, const struct rli_stop_state *state, struct rli_saved_canary *saved)
{
    struct rli_server *server = &local->server;
    rli_span step = rli_until(wall_offset(), state->wall_offset);
    char marker_key[RLI_MAX_OWN_KEY];

    if (!state->count)
        return rli_give_reason(server->m, *server->m->state ? "the state file is not valid" : "no clean stop was recorded");
    if (step >= RLI_MS || step <= -RLI_MS)
        return rli_give_reason(server->m, "the clock was set, or the host has rebooted, since the stop");
    if (rli_now() >= state->paused_until)
        return rli_give_reason(server->m, "stopping and starting took more than %d s", RLI_MARKER_MS / 1000);
    if (!rli_is_null_id(local->info.replid2) && strcmp(local->info.replid2, state->replid) != 0)
        return rli_give_reason(server->m, "it has been a replica since the stop");
    rli_marker_key(saved->key, marker_key);
    if (!rli_server_select(server, saved->db) || !rli_server_call(server, "GET", marker_key, NULL))
        return false;
    const struct rli_saved_canary *line = state->saved; /* The script refuses this one if none matches. */
    for (uint32_t i = 0; i < state->count; i++)
        if (strcmp(state->saved[i].marker, rli_server_text(server, 0)) == 0)
            line = &state->saved[i];
    memcpy(saved->marker, line->marker, sizeof saved->marker);
    saved->canary = line->canary;
    return rli_restore_canary(server, &local->info, saved, rli_canary_epoch(&saved->canary));
}

/* A canary that names an epoch was written after a poll had named the server with it, so its successor needs no poll (T3). */
static bool replace_canary(struct local *local, const struct rli_stop_state *state, const char *key)
{
    struct rli_server *server = &local->server;
    struct rli_canary found, next;
    struct rli_command command;
    char run[RLI_MAX_CANARY];

    if (!rli_server_canary(server, key, &found))
        return false;
    if (rli_canary_is_current(server->m, &found, &local->info)) {
        if (!rli_canary_found_new(&found, 1))
            return true;
        next = rli_canary_amend(&found, NULL, true); /* A client has come first, and taken the server for new (R2). */
        rli_command_enrol(&command, key, &found, &next, "");
        return rli_server_run(server, &command, NULL);
    }
    uint64_t random = rli_env_random(server->m->voter->servers->env);
    unsigned char bytes[sizeof random];
    memcpy(bytes, &random, sizeof bytes);
    rli_name_run(&local->info, rli_canary_epoch(state->count ? &state->saved[0].canary : &found), run);
    rli_canary_begin(&next, bytes, run);
    if (rli_canary_is_marked(&found) && rli_canary_lacks_ids(&found, run))
        rli_canary_mark_new(&next, 0); /* Holders have to see that there was a mark (R1). */
    rli_command_enrol(&command, key, &found, &next, NULL);
    return rli_server_run(server, &command, NULL);
}

static bool start_grace_period(struct local *local, const struct rli_stop_state *state, const struct rli_saved_canary *saved)
{
    if (!rli_server_select(&local->server, saved->db))
        return false;
    if (local->info.cluster) { /* The placeholder keeps clients from taking the cluster for new. */
        local->server.m->needs_poll = true;
        return rli_server_call(&local->server, "SET", saved->key, "lost", "NX", NULL);
    }
    if (!replace_canary(local, state, saved->key))
        return false;
    return replace_canary(local, state, saved->key); /* This revokes the mark of a client that has won the race for the key. */
}

static int resume(struct local *local, const struct rli_stop_state *state, struct rli_saved_canary *saved)
{
    struct rli_maintenance *m = local->server.m;
    char why[sizeof m->why];

    if (restore(local, state, saved)) {
        rli_say(m, "%s: nothing was lost, so %s is restored and no new grace period starts%s", local->server.name, saved->key,
                rli_earlier_grace_note(&saved->canary));
        return RL_OK;
    }
    memcpy(why, m->why, sizeof why);
    if (start_grace_period(local, state, saved)) {
        rli_say(m, "%s: %s starts a grace period, because %s", local->server.name, saved->key, why);
        return RL_BUSY;
    }
    rli_say(m, "the grace period is left to the first client: %s", m->why);
    return RL_E_NO_QUORUM;
}

int rli_after_start(struct rli_maintenance *m)
{
    struct rli_stop_state state = {0};
    struct rli_saved_canary saved;
    struct local local;
    int status = RL_OK;
    bool concerned = false;

    (void)rli_state_parse(m->state, &state);
    if (!open_local(&local, m, startup_patience)) {
        rli_say(m, "the grace period is left to the first client: %s", m->why);
        close_local(&local);
        return RL_E_NO_QUORUM;
    }
    for (uint32_t i = 0; i < m->keyspace_count; i++) {
        if (!locate(&local, &m->keyspaces[i], &saved))
            continue;
        int result = resume(&local, &state, &saved);
        status = status == RL_E_NO_QUORUM || result == RL_OK ? status : result;
        concerned = true;
    }
    if (!concerned)
        rli_say(m, "%s is not a primary for these locks; nothing to do", local.server.name);
    close_local(&local);
    return status;
}
