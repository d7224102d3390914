/* SPDX-License-Identifier: MIT */
/* canary.c - what a node's server remembers (trust.h): its canary is read in the greeting, written where it is missing or of another run, and
 * read again behind whatever takes a lock: only then was nothing forgotten before it. So is its clock: put forward, it forgets leases. */
#include "node_parts.h"

#include "redlatch.h"

#include <stdlib.h>
#include <string.h>

static const rli_span a_moment = 25 * RLI_MS;     /* for another client to write the canary of a new server */
static const rli_span clock_lasts = 250 * RLI_MS; /* as the reading that a script's is compared with */
static const rli_span blind_for = 10000 * RLI_MS; /* until it is tried again whether the canary may be read */

/* ---- Writing it --------------------------------------------------------------------------------------------------------------------- */

/* It counts from now on, if it is of this run. */
static bool adopt(struct rli_node *node, const struct rli_canary *canary, int64_t time)
{
    struct rli_memory memory = {.at = rli_now()}; /* no sooner than the server looked at its clock */
    int64_t new_since = rli_canary_found_new(canary, node->env->terms.nodes);

    if (!rli_canary_fits(canary, node->trust.run, time, &memory.age))
        return false;
    if (!node->trust.met && node->env->trust == RLI_TRUST_AUTO)
        node->trust.new_since = new_since;
    if (new_since && new_since == node->trust.new_since)
        memory.age = RLI_NEVER;
    /* A clock that was put forward makes it older than it is. */
    if (node->trust.stepped_at && memory.age > rli_until(memory.at, node->trust.stepped_at))
        memory = (struct rli_memory){.at = node->trust.stepped_at};
    node->trust.canary = *canary;
    node->trust.memory = memory;
    return node->trust.met = true;
}

static struct rli_canary begin_canary(const struct rli_node *node)
{
    uint64_t random = rli_env_random(node->env);
    unsigned char bytes[sizeof random];
    struct rli_canary begun;

    memcpy(bytes, &random, sizeof bytes);
    rli_canary_begin(&begun, bytes, node->conn.greeting.sight.run);
    return begun;
}

/* Writes a new one in place of `old`, or learns what another client has written. */
static void enrol(struct rli_node *node, const struct rli_canary *old, bool fresh, rli_instant now)
{
    struct rli_canary begun = begin_canary(node);
    struct rli_command command;

    if (fresh)
        rli_canary_mark_new(&begun, node->env->terms.nodes);
    rli_command_enrol(&command, node->env->canary, old, &begun, false);
    node->trust.bare = false;
    if (!rli_node_write(node, &command)) {
        if (node->state == RLI_NODE_GREETING)
            node->address_expires = now; /* it ends here */
    } else if (node->state == RLI_NODE_READY) {
        rli_node_owed(node, &node->trust.enrolment, now);
    } else {
        node->conn.greeting.enrols = true;
        node->expires = node->address_expires = rli_add(now, node->env->terms.node_timeout);
    }
}

/* Asks for the one that is there, and how old it is. */
static void learn(struct rli_node *node, rli_instant now)
{
    enrol(node, &(struct rli_canary){0}, false, now);
}

/* run: "" = any. */
static bool is_of(const struct rli_canary *canary, const char *run)
{
    rli_span ignored;
    return rli_canary_fits(canary, run, INT64_MAX, &ignored);
}

/* It has forgotten locks, or may have. */
static void has_lost(struct rli_node *node, const struct rli_canary *old, rli_instant now)
{
    node->counts.losses++;
    enrol(node, old, false, now);
}

void rli_node_enrolled(struct rli_node *node, const struct rli_reply *reply)
{
    const char *space = reply->type == RLI_BULK ? memrchr(reply->text, ' ', reply->text_len) : NULL;
    struct rli_canary canary = rli_canary_read(reply->text, space ? (size_t)(space - reply->text) : 0);

    node->conn.greeting.enrols = false;
    node->trust.blind = rli_is_withheld(reply);
    node->trust.unborn = false;
    if (space && adopt(node, &canary, strtoll(space, NULL, 10)))
        return;
    node->trust.unborn = is_of(&canary, node->trust.run);
    node->trust.canary.length = 0; /* nothing that it grants counts; what it says to being asked tells why */
    node->trust.memory = (struct rli_memory){.age = RLI_NEVER};
}

void rli_node_vouch(const struct rli_node *node, struct rli_command *ret)
{
    static const struct rli_canary any = {.text = "*", .length = 1};
    struct rli_canary *begun = (struct rli_canary *)(void *)ret->queue; /* the command only borrows it */

    _Static_assert(sizeof *begun <= sizeof ret->queue, "room for a canary");
    *begun = begin_canary(node);
    rli_command_enrol(ret, node->env->canary, &any, begun, true);
}

void rli_node_vouched(struct rli_node *node, const struct rli_reply *reply)
{
    if (reply->type != RLI_BULK)
        return;
    node->trust.stepped_at = 0;
    rli_node_enrolled(node, reply);
}

/* ---- A new connection --------------------------------------------------------------------------------------------------------------- */

/* Where no server has a canary, nor had one while this client lives, they are new, and have nothing to forget. That is known once all were
 * asked. Else those without wait a moment: perhaps it is that another client is just finding them new. */
void rli_node_compare(struct rli_node *node, rli_instant now)
{
    struct rli_node *nodes = node - node->index; /* the client's */
    uint32_t count = node->env->terms.nodes, bare = 0, asked = 0;
    bool met = false;

    for (uint32_t i = 0; i < count; i++) {
        bare += nodes[i].trust.bare;
        asked += nodes[i].trust.bare || !rli_node_is_in_the_making(&nodes[i]);
        met |= nodes[i].trust.met;
    }
    for (uint32_t i = 0; i < count; i++) {
        if (!nodes[i].trust.bare)
            continue;
        if (bare == count && !met)
            enrol(&nodes[i], &(struct rli_canary){0}, true, now);
        else if (asked == count || met)
            nodes[i].address_expires = rli_min(nodes[i].address_expires, rli_add(now, a_moment));
    }
}

void rli_node_enrol_bare(struct rli_node *node, rli_instant now)
{
    has_lost(node, &(struct rli_canary){0}, now);
}

void rli_node_hurry(struct rli_node *node, rli_instant now)
{
    const struct rli_node *nodes = node - node->index;

    for (uint32_t i = 0; i < node->env->terms.nodes && node->trust.bare; i++)
        if (nodes[i].trust.met)
            rli_node_enrol_bare(node, now);
}

bool rli_node_recognizes(struct rli_node *node, rli_instant now)
{
    const struct rli_sight *sight = &node->conn.greeting.sight;
    struct rli_trusted *trust = &node->trust;
    bool same, known;

    node->conn.master_at = sight->replica ? RLI_GONE : node->begun;
    trust->retry_at = rli_add(now, blind_for);
    trust->unproved = false;
    trust->proved_to = 0;
    trust->blind = sight->denied;
    if (!node->env->trust)
        return true;
    same = *trust->run && strncmp(sight->run, trust->run, strlen(trust->run)) == 0;
    memcpy(trust->run, sight->run, sizeof trust->run);
    /* A backup or a first replica gives the same data another replication id. Only STRICT waits for that. */
    if (node->env->trust == RLI_TRUST_AUTO && sight->own_data)
        trust->run[strcspn(trust->run, ":")] = '\0';
    if (trust->blind)
        return true;
    known = adopt(node, &sight->canary, sight->time);
    if (!known && !same)
        trust->skew.known = false; /* it may be on another machine by now */
    trust->bare = !known && !sight->unread && !sight->canary.length && !trust->met && node->env->trust == RLI_TRUST_AUTO;
    if (trust->bare)
        node->address_expires = rli_add(now, node->env->terms.node_timeout / 2);
    else if (!known && node->env->proxy && is_of(&sight->canary, "")) /* only a script can tell the time there */
        learn(node, now);
    else if (!known)
        has_lost(node, &sight->canary, now);
    if (node->env->trust == RLI_TRUST_AUTO)
        rli_node_compare(node, now);
    return known;
}

/* ---- Behind what takes a lock --------------------------------------------------------------------------------------------------------- */

static bool ask(struct rli_node *node, enum rli_question question, struct rli_request *request, rli_instant now)
{
    struct rli_command command;

    rli_command_ask(&command, question);
    if (!rli_node_write(node, &command))
        return false;
    rli_node_owed(node, request, now);
    return true;
}

static bool prove(struct rli_node *node, rli_instant now)
{
    struct rli_command command;

    if (node->conn.outdated)
        rli_node_log_in(node, now);
    if (rli_node_has_rested(node, now) && node->trust.lineage.state == RLI_REQUEST_IDLE &&
        !ask(node, RLI_ASK_REPLICATION, &node->trust.lineage, now))
        return false;
    for (uint32_t i = 0; i < RLI_MOST_PROOFS; i++) {
        if (node->trust.proofs[i].state != RLI_REQUEST_IDLE || node->trust.clocks[i].state != RLI_REQUEST_IDLE)
            continue;
        if (!node->env->proxy && !ask(node, RLI_ASK_TIME, &node->trust.clocks[i], now))
            break;
        rli_command_get(&command, node->env->canary);
        if (!rli_node_write(node, &command))
            break;
        rli_node_owed(node, &node->trust.proofs[i], now);
        node->trust.proved_to = node->conn.written;
        return true;
    }
    return false;
}

void rli_node_ask_first(struct rli_node *node, rli_instant now)
{
    bool just_asked = node->trust.proved_to == node->conn.written && node->conn.written > node->conn.gone;

    node->trust.unproved |= node->trust.blind; /* it may be time to try again */
    if (!just_asked && !node->trust.blind)
        (void)prove(node, now);
}

void rli_node_seal(struct rli_node *node, rli_instant now)
{
    struct rli_trusted *trust = &node->trust;
    bool retries;

    if (!trust->unproved || node->state != RLI_NODE_READY)
        return;
    retries = trust->blind && trust->retry_at <= now;
    if (retries)
        trust->retry_at = rli_add(now, blind_for);
    trust->unproved = (!trust->blind || retries || trust->granted.first) && !prove(node, now);
}

static void want_proof(struct rli_node *node)
{
    node->trust.unproved = true;
    *node->dirty |= rli_bit(node->index);
}

/* A script tells the time only when it takes the lock, and a step shows only beside an earlier reading. */
bool rli_node_lets_prove(const struct rli_node *node, rli_instant now)
{
    const struct rli_trusted *trust = &node->trust;
    return !trust->blind && !rli_node_has_rested(node, now) && !node->conn.canary_apart && trust->skew.known &&
           now < rli_add(trust->skew.at, clock_lasts);
}

static void hold_back(struct rli_node *node, struct rli_request *request)
{
    rli_queue_push(&node->trust.granted, request);
    request->state = RLI_REQUEST_OWED;
}

bool rli_node_awaits_proof(struct rli_node *node, struct rli_request *request, const struct rli_proof *proof)
{
    if (!request->creates || !request->life || !rli_node_is_watched(node))
        return false;
    if (request->proves && rli_node_proves(node, proof, request->sent, request->life))
        return false;
    node->conn.canary_apart |= request->proves && !proof->canary;
    if (node->trust.proved_to < request->end)
        want_proof(node);
    hold_back(node, request);
    return true;
}

/* Soon, also if the connection is never idle. */
static void reconnect(struct rli_node *node, rli_instant now)
{
    node->conn.misplaced = true;
    if (!node->conn.leave_by)
        node->conn.leave_by = rli_add(now, node->env->terms.node_timeout);
}

/* It forgot what it had granted. From now on it is in its grace period, which counts for all clients once that is written. */
RLI_COLD static void has_forgotten(struct rli_node *node, const struct rli_reply *reply, rli_instant now)
{
    bool to_be_replaced = node->trust.stepped || node->trust.unborn;
    struct rli_canary found = {0};

    if (reply->type == RLI_BULK)
        found = rli_canary_read(reply->text, reply->text_len);
    if (node->trust.canary.length && !to_be_replaced && rli_canary_is_vouched(&found)) /* ... since the last step */
        node->trust.stepped_at = 0;
    node->trust.canary.length = 0;
    node->trust.memory = (struct rli_memory){.at = rli_now()};
    if (node->state != RLI_NODE_READY || node->trust.enrolment.state != RLI_REQUEST_IDLE || node->conn.misplaced)
        return;
    /* Another client has written it: to be learnt, not replaced; unless a step of the clock may have come after it. */
    if (!to_be_replaced && is_of(&found, node->trust.run))
        learn(node, now);
    else if (!to_be_replaced && is_of(&found, ""))
        reconnect(node, now); /* it may know the server better: a new connection tells. Else each would replace the other's */
    else
        has_lost(node, &found, now);
}

/* The data of another server: only a new connection tells what that means (rli_node_recognizes). */
RLI_COLD static void read_lineage(struct rli_node *node, const struct rli_reply *reply, rli_instant now)
{
    if (rli_node_read_lineage(node, reply))
        return;
    node->trust.canary.length = 0;
    node->trust.memory = (struct rli_memory){.at = rli_now()};
    reconnect(node, now);
}

static void see_clock(struct rli_node *node, rli_instant time, rli_instant asked)
{
    rli_span step = rli_skew_see(&node->trust.skew, node->env->terms.drift_ppm, time, asked, rli_now());

    node->trust.stepped |= step > 0;
    if (step > 0)
        node->trust.stepped_at = rli_now();
    node->counts.clock_steps += step != 0;
    node->counts.stepped_ns += (uint64_t)(step < 0 ? -step : step);
}

static void read_clock(struct rli_node *node, const struct rli_request *request, const struct rli_reply *reply)
{
    if (reply->type == RLI_ARRAY && reply->numbers == 2) {
        see_clock(node, reply->values[0] * 1000 * RLI_MS + reply->values[1] * 1000, request->sent);
        return;
    }
    node->trust.untimed = true;
    node->trust.blind |= rli_is_withheld(reply);
}

/* Its clock was put forward, or ours stood still, which looks the same: hence only STRICT makes all clients wait for it. */
RLI_COLD static void has_stepped(struct rli_node *node, rli_instant now)
{
    struct rli_canary old = node->trust.canary;

    node->trust.memory = (struct rli_memory){.at = rli_now()};
    if (node->env->trust != RLI_TRUST_STRICT || node->state != RLI_NODE_READY || node->trust.enrolment.state != RLI_REQUEST_IDLE)
        return;
    node->trust.canary.length = 0;
    enrol(node, &old, false, now);
}

/* It takes locks, and the canary belongs to another server of its cluster. MOVED alone does not tell: a replica says that, too. */
RLI_COLD static bool is_elsewhere(const struct rli_node *node, const struct rli_reply *reply)
{
    return rli_is_moved(reply) && node->trust.granted.first && !node->trust.met;
}

/* Its user may have got the rights by now. Writing the canary needs more of them: the answer to that decides. */
RLI_COLD static void try_to_see(struct rli_node *node, const struct rli_reply *reply, rli_instant now)
{
    bool told = reply->type != RLI_ERROR && !node->trust.untimed;
    struct rli_canary found = {0};

    if (!told || node->state != RLI_NODE_READY || node->trust.enrolment.state != RLI_REQUEST_IDLE)
        return;
    if (reply->type == RLI_BULK)
        found = rli_canary_read(reply->text, reply->text_len);
    if (is_of(&found, node->trust.run))
        learn(node, now);
    else
        enrol(node, &found, false, now);
}

static void count_grants(struct rli_node *node, bool good, rli_instant now)
{
    rli_instant heard = rli_max(now, node->trust.skew.at);
    struct rli_queue granted;

    rli_queue_take(&granted, &node->trust.granted);
    for (struct rli_request *request; (request = rli_queue_pop(&granted));) {
        if (!good || rli_node_had_its_data(node, request, heard)) {
            node->sink->proved(request, good, now);
            continue;
        }
        hold_back(node, request);
        want_proof(node);
    }
}

static void proved(struct rli_node *node, const struct rli_reply *reply, rli_instant now)
{
    bool known = reply->type == RLI_BULK && rli_canary_is(&node->trust.canary, reply->text, reply->text_len);
    bool good = known && !node->trust.stepped && !node->trust.untimed;

    if (node->trust.blind && !node->trust.granted.first) {
        try_to_see(node, reply, now);
    } else if (!known && is_elsewhere(node, reply)) {
        node->trust.blind = true;
        good = !rli_node_is_watched(node);
    } else if (!known) {
        has_forgotten(node, reply, now);
    } else if (node->trust.stepped) {
        has_stepped(node, now);
    }
    node->trust.stepped = node->trust.untimed = false;
    if (node->trust.unproved) /* there were too many under way */
        *node->dirty |= rli_bit(node->index);
    count_grants(node, good, now);
}

bool rli_node_reads_canary(const struct rli_node *node, const struct rli_request *request)
{
    const struct rli_trusted *trust = &node->trust;
    return request == &trust->enrolment || request == &trust->lineage ||
           (request >= trust->proofs && request < trust->proofs + RLI_MOST_PROOFS) ||
           (request >= trust->clocks && request < trust->clocks + RLI_MOST_PROOFS);
}

void rli_node_read_canary(struct rli_node *node, const struct rli_request *request, const struct rli_reply *reply, rli_instant now)
{
    if (request == &node->trust.enrolment)
        rli_node_enrolled(node, reply);
    else if (request == &node->trust.lineage)
        read_lineage(node, reply, now);
    else if (request >= node->trust.proofs && request < node->trust.proofs + RLI_MOST_PROOFS)
        proved(node, reply, now);
    else
        read_clock(node, request, reply);
}

bool rli_node_proves(struct rli_node *node, const struct rli_proof *proof, rli_instant asked, rli_span life)
{
    struct rli_trusted *trust = &node->trust;

    if (!rli_node_is_watched(node))
        return true;
    if (rli_node_has_rested(node, rli_now()))
        return false;
    if (rli_node_doubts(node, life, asked) || !rli_canary_is(&trust->canary, proof->canary, proof->canary_len))
        return false;
    see_clock(node, proof->time, asked);
    return !trust->stepped;
}

void rli_node_look_again(struct rli_node *node)
{
    if (node->state == RLI_NODE_READY && node->trust.proofs[0].state == RLI_REQUEST_IDLE)
        want_proof(node);
}
