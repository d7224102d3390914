/* SPDX-License-Identifier: MIT */
/* entry.c - checks the tool's settings, and lends maintenance/ the client's driver. */
#include "maintenance/entry.h"

#include "api/blocking.h"

static const char *objection(const struct rli_client *client, enum rli_maintenance_step step)
{
    if (client->env.terms.nodes != 1)
        return step == RLI_HANDOVER ? "give only the URL of the deployment to fail over" : "give only the URL of the local server";
    if (step != RLI_HANDOVER && client->urls[0].kind != RLI_URL_STANDALONE)
        return "give the local server's own URL, not a Sentinel or Cluster URL";
    if (client->env.proxy)
        return "the URL must lead to the server itself, not to a proxy";
    return client->env.trust == RLI_TRUST_ALL ? "with trust all there is no grace period to skip" : NULL;
}

int rli_maintain(rl_client *client, enum rli_maintenance_step step, struct rli_maintenance *m)
{
    static int (*const steps[])(struct rli_maintenance *) = {
        [RLI_PRE_STOP] = rli_before_stop, [RLI_POST_START] = rli_after_start, [RLI_HANDOVER] = rli_around_failover};
    struct rli_client *base = &client->base;
    struct rli_call call;

    if (m->version != RL_VERSION_NUMBER)
        return RL_E_UNSUPPORTED;
    if (objection(base, step)) {
        m->say(objection(base, step));
        return RL_E_INVALID;
    }
    int rc = rli_enter_open(base, &call);
    if (rc)
        return rc;
    m->keyspaces[0] = (struct rli_keyspace){.db = base->urls[0].db, .prefix = base->env.prefix};
    m->poll = &client->poll;
    m->voter = &base->engine.voters[0];
    return rli_flush_and_leave(&call, steps[step](m));
}
