/* SPDX-License-Identifier: MIT */
/* place.h - a waiter's place in the queue of a lock, as the waiter knows it.
 *
 * The queue is on one node: `home`, or, if that one cannot keep it, the next in order. A place, what is reserved for it and what it is told
 * only say when to try: who holds the lock is decided by votes (S4.5).
 *
 * Clients may differ in which node that is. Then the lock is reserved for several waiters, each on its node, and none of them may find a quorum
 * free. So whoever has its turn, and finds that no holder is in its way, insists: on the other nodes a reservation counts as no key.
 *
 * A key on the queue's node may be one that a release has not reached. So when the first waiter looks, it asks all nodes. */
#ifndef RLI_PLACE_H
#define RLI_PLACE_H

#include "machine.h"

struct rli_place {
    /* Set before RLI_START. */
    bool wanted;   /* whoever waits for this lock stands in its queue */
    bool hot;      /* others wanted it a moment ago: begin there */
    uint32_t home; /* the node that keeps the queue */
    bool direct;   /* a single one: the lock may be given to us there, without a request of ours */
    bool several;  /* the lock is on several names: only one of them is ever reserved for us */
    uint32_t name; /* ... the one that was found held last: kept up to date by whoever runs the machine */

    /* The machine's own. */
    uint32_t queueable; /* nodes that may keep a queue now: the last that was heard */
    bool behind;        /* others of this client stand before us: only the first of them has a place */
    uint32_t shunned;   /* nodes that could not, until `shunned_until` */
    rli_instant shunned_until;
    uint32_t node;       /* where our place is ... */
    bool taken;          /* ... if there is one, or something reserved for it: it is to be left */
    bool admitted;       /* it is our turn: the lock is reserved for us there ... */
    rli_instant until;   /* ... but no longer, if the lock can't be had */
    uint32_t waited_for; /* of several names, the one in whose queue our place is, or was last */
    bool passed_on;      /* of the others, one was reserved for somebody else */
    bool in_vain;        /* our turn has come to nothing, and to take another place at once would do no better */
    bool go;             /* we were told so when we could not follow */
    uint32_t followed;   /* how often we tried at once in this turn, because we were told so */
    uint32_t vacant;     /* nodes that had no holder after our last try in this turn ... */
    bool rivals;         /* ... of which some were reserved for another */
    bool looks;          /* we ask because our time to look has come ... */
    bool doubts;         /* ... and then try for the lock out of turn, from our place */
    rli_instant look_at; /* when to look whether the lock is free, whatever we are told */
    rli_instant asked;   /* when the last request was sent that found us waiting */
};

#endif
