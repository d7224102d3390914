/* SPDX-License-Identifier: MIT */
/* switchover.pml - a canary is restored after a failover only on a server that has every write that counted (M1, M5 to M7).
 *
 * Three servers replicate as Redis does, with two replication ids, offsets and a backlog. Any of them may be promoted, be made a
 * replica of any other, or restart from a snapshot, at any time and also between two steps of the tool. A write stands for a grant or
 * an extension. It counts on the primary that polls name, and on its predecessors until T4's second is over.
 *
 * -DSENTINEL      the epoch shows each change of primary; otherwise the ids do, as in a cluster
 * -DEVENTS=N, -DWRITES=N   larger bounds, for a search by hand
 *
 * Planted faults, each to be found as a violation:
 * -DNO_MARKER     M1: the canary is restored without the marker
 * -DOWN_OFFSET    M5: the backlogs are compared with the primary's offset, although a replica lags behind that
 * -DEARLY         M6: the servers are read before T4's second is over
 * -DANY_OFFSET    M6: the old primary's offset is not compared
 * -DOLD_RUN       M6: the old primary may have restarted
 * -DOLD_BACKLOG   M6: the old primary may have loaded other data
 * -DNEW_RELOADED  M6: the new primary may have restarted or loaded other data
 * -DNO_THIRD      M7: another primary may have come in between */
#ifndef EVENTS
#define EVENTS 3 /* promotions, restarts, full resynchronizations and flushes */
#endif
#ifndef WRITES
#define WRITES 1
#endif
#define MARKER 1
#define BIT(s) (1 << (s))

/* By server. `data` has a bit for the marker and one for each write. The backlog holds what follows the offset `first`. */
bool primary[3], restarted[3];
byte id[3], id2[3], offset[3], offset2[3], first[3], data[3];
byte last_id = 1, events, next_write = 2, counted;

byte named, epoch;
byte predecessors; /* Their replies still count. */
byte promoted;     /* These servers were promoted after they were last named. */

#define NOBODY 3
byte saved_by = NOBODY, saved_id, saved_offset, saved_data;

mtype = { BEGIN, WRITTEN, MARKED, READ_NEW, READ_OLD, READ_THIRD, PROVED, RESTORED }
mtype tool = BEGIN;
byte least_offset, new, new_id, new_epoch, new_end;

/* M5's poll shows that nothing has happened before it. Once the canary is restored, a change of ids only makes it void. */
#define ANY_TIME (events < EVENTS && tool != BEGIN && tool != WRITTEN && tool != RESTORED)
#define MAY_HAPPEN (ANY_TIME && (saved_by == NOBODY || events + 1 < EVENTS)) /* A snapshot is only taken to be loaded. */
#define COUNTS(s) (primary[s] && (named == s || predecessors & BIT(s)))
#define CONTINUES(s, t) \
    (offset[s] >= first[t] && (id[s] == id[t] && offset[s] <= offset[t] || id[s] == id2[t] && offset[s] <= offset2[t]))

inline new_history(s) { id2[s] = id[s]; offset2[s] = offset[s]; last_id++; id[s] = last_id }

inline follow(s, t) { primary[s] = false; id[s] = id[t]; offset[s] = offset[t]; data[s] = data[t] }

inline load(s) {
    events++; restarted[s] = true; id[s] = saved_id; id2[s] = 0; offset2[s] = 0;
    offset[s] = saved_offset; first[s] = saved_offset; data[s] = saved_data;
    saved_by = NOBODY; saved_id = 0; saved_offset = 0; saved_data = 0
}

#ifdef SENTINEL
#define MAY_BE_NAMED(s) (epoch < 2)
#define NEXT_EPOCH epoch++
#define NOTE_PROMOTION(s) skip
#define MAY_SERVE(t) (!restarted[t] || t != 2) /* Nobody loads the data of a third server that has restarted. */
#else
#define MAY_BE_NAMED(s) (promoted & BIT(s))
#define NEXT_EPOCH skip
#define NOTE_PROMOTION(s) promoted = promoted | BIT(s)
#define MAY_SERVE(t) true
#endif

#define REPLICATE(s, t) \
    :: d_step { CONTINUES(s, t) -> \
        if :: id[s] != id[t] -> id2[s] = id[s]; offset2[s] = offset[s] :: else fi; follow(s, t) } \
    :: d_step { !CONTINUES(s, t) && MAY_HAPPEN && MAY_SERVE(t) -> events++; id2[s] = 0; offset2[s] = 0; first[s] = offset[t]; follow(s, t) }

#define SERVER(s, t, u) \
    REPLICATE(s, t) \
    REPLICATE(s, u) \
    :: d_step { COUNTS(s) && next_write <= BIT(WRITES) -> \
        data[s] = data[s] | next_write; counted = counted | next_write; next_write = next_write * 2; offset[s]++ } \
    :: d_step { !primary[s] && MAY_HAPPEN -> events++; primary[s] = true; NOTE_PROMOTION(s); new_history(s) } \
    :: d_step { primary[s] && named != s && MAY_BE_NAMED(s) -> \
        predecessors = predecessors | BIT(named); named = s; promoted = promoted & ~BIT(s); NEXT_EPOCH } \
    :: d_step { saved_by == NOBODY && events < EVENTS -> saved_by = s; saved_id = id[s]; saved_offset = offset[s]; saved_data = data[s] } \
    :: d_step { saved_by == s && ANY_TIME -> load(s); primary[s] = false } \
    :: d_step { saved_by == s && ANY_TIME && primary[s] -> load(s); new_history(s) }

/* The old primary is server 0, and its replication id is 1. */
#define IN_HISTORY(s) (id[s] == 1 || id[s] == new_id && id2[s] == 1)
#define END(s) (id[s] == 1 -> offset[s] : offset2[s])
#define HAS_BACKLOG(s) (first[s] < least_offset)
#define UNBROKEN(s) (!restarted[s] && IN_HISTORY(s) && HAS_BACKLOG(s))

#ifdef OWN_OFFSET
#define LEAST_OFFSET offset[0]
#else
#define LEAST_OFFSET (offset[1] < offset[2] -> offset[1] : offset[2])
#endif
#ifdef EARLY
#define SETTLED true
#else
#define SETTLED (predecessors == 0)
#endif
#ifdef NEW_RELOADED
#define NEW_IS_GOOD true
#else
#define NEW_IS_GOOD UNBROKEN(new)
#endif
#if defined(ANY_OFFSET)
#define OLD_IS_GOOD UNBROKEN(0)
#elif defined(OLD_RUN)
#define OLD_IS_GOOD (IN_HISTORY(0) && HAS_BACKLOG(0) && END(0) == new_end)
#elif defined(OLD_BACKLOG)
#define OLD_IS_GOOD (!restarted[0] && IN_HISTORY(0) && END(0) == new_end)
#else
#define OLD_IS_GOOD (UNBROKEN(0) && END(0) == new_end)
#endif
#if defined(NO_THIRD)
#define NONE_BETWEEN true
#elif defined(SENTINEL)
#define NONE_BETWEEN (new_epoch == 1)
#else
#define NONE_BETWEEN UNBROKEN(3 - new)
#endif
#ifdef NO_MARKER
#define HAS_MARKER true
#else
#define HAS_MARKER (data[new] & MARKER)
#endif

/* Clients accept the restored canary while it has the server's ids and the polls' epoch. */
#define ACCEPTED (tool == RESTORED && named == new && primary[new] && id[new] == new_id && epoch == new_epoch)

/* The search ends where the canary can never be accepted any more. */
active proctype Run() provided (!new || id[new] == new_id && epoch == new_epoch && primary[new]) {
    d_step { primary[0] = true; id[0] = 1; id[1] = 1; id[2] = 1 }
    do
    SERVER(0, 1, 2)
    SERVER(1, 2, 0)
    SERVER(2, 0, 1)
    :: d_step { predecessors -> predecessors = 0 }
    :: d_step { tool == MARKED && primary[0] && MAY_HAPPEN && data[0] -> events++; data[0] = 0; offset[0]++ }
    :: d_step { tool == BEGIN && primary[0] -> data[0] = data[0] | MARKER; offset[0]++; tool = WRITTEN }
    :: d_step { tool == WRITTEN && primary[0] -> least_offset = LEAST_OFFSET; tool = MARKED }
    :: d_step { tool == MARKED && named == 1 && primary[1] && SETTLED -> new = 1; new_id = id[1]; new_epoch = epoch; tool = READ_NEW }
    :: d_step { tool == READ_NEW && id[new] == new_id && id2[new] == 1 && NEW_IS_GOOD -> new_end = offset2[new]; tool = READ_OLD }
    :: d_step { tool == READ_OLD && OLD_IS_GOOD -> tool = READ_THIRD }
    :: d_step { tool == READ_THIRD && NONE_BETWEEN -> tool = PROVED }
    :: d_step { tool == PROVED && primary[new] && HAS_MARKER -> tool = RESTORED }
    :: d_step { ACCEPTED -> assert((counted & ~data[new]) == 0) }
    od
}
