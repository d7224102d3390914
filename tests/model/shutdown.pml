/* SPDX-License-Identifier: MIT */
/* shutdown.pml - restoring the canary after a restart, or after a change of clocks, never gives a lock two holders (M1 to M4).
 *
 * One server grants one lock. It saves at any time, stops cleanly or crashes, and starts from its last snapshot or from a backup.
 * Either command of the tool may be skipped or come late. The supervisor renames the state file at each start. The successor's clock
 * may be ahead, as after a failover; a lease tolerates an offset of a quarter of its length.
 *
 * Planted faults, each to be found as a violation:
 * -DNO_MARKER    M1: the canary is restored without the marker
 * -DANY_CANARY   M1: the saved canary need not name the run that stops
 * -DNEW_BORN     M1: the restored canary ends an earlier grace period
 * -DNO_WAIT      M2: the canary is restored at once on a clock that is ahead
 * -DNO_PAUSE     M3: writes go on after the marker
 * -DNO_DEADLINE  M4: the state file counts after the pause has run out
 * -DNO_RENAME    M4: the state file serves more than one start */
#define TTL 4
#define PAUSE 5
#define STARTS 2
#define DOWN(n) n = (n > 0 -> n - 1 : 0)

/* A data set has the lock's remaining time, the marker, and a canary with its run and what is left of its grace period. */
typedef Data { byte key, marker, run_id, grace }
Data memory, disk, backup;
bool up = true, has_backup;
byte run_id, pause, last_marker;
byte lease; /* The holder counts on the lock for so long. */

/* The state file. It is new until the supervisor renames it. */
mtype = { NONE, NEW, RENAMED }
mtype file = NONE;
byte file_marker, file_grace, file_deadline;
byte wait; /* M2's wait. */

inline copy(to, from) { to.key = from.key; to.marker = from.marker; to.run_id = from.run_id; to.grace = from.grace }
inline age(d) { DOWN(d.key); DOWN(d.grace) }

inline start(from) {
    copy(memory, from); up = true; run_id++; pause = 0;
#ifdef NO_RENAME
    file = (file == NONE -> NONE : RENAMED)
#else
    file = (file == NEW -> RENAMED : NONE)
#endif
}

inline grant(ttl, valid) { assert(lease == 0); memory.key = ttl; lease = valid }

#define WRITABLE (up && pause == 0)
#define GRANTS (WRITABLE && memory.run_id == run_id && memory.grace == 0 && memory.key == 0)
#ifdef ANY_CANARY
#define CURRENT true
#else
#define CURRENT (memory.run_id == run_id)
#endif
#ifdef NO_MARKER
#define HAS_MARKER true
#else
#define HAS_MARKER (memory.marker == file_marker)
#endif
#ifdef NO_DEADLINE
#define IN_TIME true
#else
#define IN_TIME (file_deadline > 0)
#endif

active proctype Run() {
    do
    :: d_step { age(memory); age(disk); age(backup); DOWN(pause); DOWN(lease); DOWN(file_grace); DOWN(file_deadline); DOWN(wait) }
    :: d_step { GRANTS -> grant(TTL, TTL - 1) }
    :: d_step { GRANTS -> grant(2, 2) } /* This lease is too short to tolerate any offset. */
    :: d_step { WRITABLE && memory.run_id != run_id -> memory.run_id = run_id; memory.grace = TTL }
    :: d_step { up -> copy(disk, memory) }
    :: d_step { !has_backup -> has_backup = true; copy(backup, disk) }
    :: d_step { up && run_id < STARTS -> up = false }
    :: d_step { !up -> start(disk) }
    :: d_step { !up && has_backup -> start(backup) }
    :: d_step { !up && run_id == 0 -> /* The clock is one tick ahead. */
        DOWN(disk.key); DOWN(backup.key); start(disk);
#ifndef NO_WAIT
        wait = 2
#endif
    }
    :: d_step { WRITABLE && CURRENT && last_marker < STARTS && wait == 0 ->
        last_marker++; memory.marker = last_marker; file = NEW; file_marker = last_marker; file_deadline = PAUSE;
#ifndef NEW_BORN
        file_grace = memory.grace;
#endif
#ifndef NO_PAUSE
        pause = PAUSE
#endif
    }
    :: d_step { WRITABLE && file == RENAMED && IN_TIME && HAS_MARKER && wait == 0 ->
        memory.marker = 0; memory.run_id = run_id; memory.grace = file_grace }
    od
}
