/* SPDX-License-Identifier: MIT */
/* extend.h - extending a lease: the state machine (S5.1 - S5.3, S5.5, S5.7) and the renewal schedule. */
#ifndef RLI_EXTEND_H
#define RLI_EXTEND_H

#include "core/lease.h"
#include "core/machine.h"
#include "core/quorum.h"
#include "os/hot.h"

struct rli_extend {
    /* Set before RLI_START. */
    const struct rli_terms *terms;
    rli_instant *e; /* of the lock; kept up to date by the machine while it runs */
    rli_span ttl;
    bool unproved; /* imported and not yet confirmed: the servers are asked whatever e says, and decide alone */
    bool settle;   /* wait also for nodes that are being asked again after a restart, so that they can be topped up: for a
                      caller whose connections rest between calls */

    /* The machine's own. */
    enum { RLI_EXTEND_NEW, RLI_EXTEND_VOTING, RLI_EXTEND_SETTLING, RLI_EXTEND_DONE } state;
    rli_instant wake;
    struct rli_ballot ballot;
};

RLI_COLD void rli_extend_step(struct rli_extend *machine, rli_instant now, const struct rli_input *in, struct rli_actions *out);

/* ---- Renewal schedule ---------------------------------------------------------------------------------------------------------------- */

/* When to renew a lease, and how long to try (semantics S5.4). Pure. */

/* The next renewal is due at now + r * (valid_until - now) / 3, r uniform in [0.8, 0.9]. The instant is drawn from a grid that is fine
 * against that range, so that of many locks some are due together. Never after valid_until. */
rli_instant rli_renewal_due(rli_instant now, rli_instant valid_until, uint64_t random);

/* Until when a try that begins now may go on: min(timeout, a third of what remains). */
rli_instant rli_renewal_deadline(rli_span timeout, rli_instant now, rli_instant valid_until);

/* Do three tries fit into a lease of that length? */
bool rli_renewal_fits(const struct rli_terms *terms, rli_span ttl);

#endif
