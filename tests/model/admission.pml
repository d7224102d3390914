/* SPDX-License-Identifier: MIT */
/* admission.pml - among several nodes the queue admits a waiter to the vote, and decides nothing: who holds is decided by a quorum (S4.5).
 *
 * Three nodes, the queue on node 0; two clients, one of which may try twice. There is no time: a key expires when its client's clock says that
 * the attempt is over, as leases see to (lease.pml). Requests are carried out at any time, in any order, or never. Node 0 may reserve a
 * free lock for any client at any time, and take that back: so no word and no place needs anything of its own. Nor does a waiter
 * that insists: to take another's reservation is the same as to come just after its end.
 *
 * Planted faults, each to be found as a violation:
 * -DTAKE_OVER      who is admitted takes the lock on node 0 whatever the key holds
 * -DKEEP_OVER      a failed attempt keeps the lock there reserved, whatever the key holds
 * -DGO_IS_GRANT    to be admitted counts as a vote
 * -DNO_CLOCK       a client goes on when its lease has ended
 */
#define N 3
#define ALL 3 /* attempts: two of client 0, one of client 1 */
#define CLIENT(a) ((a) / 2)
#define AT(a, z) (N * (a) + (z))

/* A key: free, the token of an attempt, or reserved for a client. */
#define FREE 255
#define RESERVED(c) (ALL + (c))
byte key[N] = FREE;

bool takes[ALL * N]; /* requests under way */
bool yes[ALL * N];   /* granted, and the client knows */

#define NEW 0
#define TRYING 1
#define HOLDING 2
#define OVER 3
byte does[ALL];

#define VOTES(a) (yes[AT(a, 0)] + yes[AT(a, 1)] + yes[AT(a, 2)])

inline ask(a) { takes[AT(a, 0)] = true; takes[AT(a, 1)] = true; takes[AT(a, 2)] = true }

inline end(a) {
    does[a] = OVER;
    yes[AT(a, 0)] = false; yes[AT(a, 1)] = false; yes[AT(a, 2)] = false
}

inline serve(a, z) {
    if
    :: takes[AT(a, z)] ->
       takes[AT(a, z)] = false;
       if
       :: key[z] == FREE || key[z] == RESERVED(CLIENT(a)) ->
          key[z] = a;
          if :: does[a] == TRYING -> yes[AT(a, z)] = true :: true -> skip fi /* or the answer is lost */
#ifdef TAKE_OVER
       :: z == 0 -> key[z] = a; yes[AT(a, z)] = does[a] == TRYING
#endif
       :: else -> skip
       fi
    :: else -> skip
    fi
}

/* A reservation ends, or begins; a lease ends, when its client knows that the attempt is over. A release, or a request to keep the lock reserved,
 * does no more than that to a key that holds its token, and nothing to others. */
inline expire(z) {
    if
    :: key[z] == FREE && z == 0 -> key[0] = RESERVED(0)
    :: key[z] == FREE && z == 0 -> key[0] = RESERVED(1)
    :: key[z] >= ALL && key[z] != FREE -> key[z] = FREE
    :: key[z] < ALL ->
#ifndef NO_CLOCK
       if :: does[key[z]] == TRYING || does[key[z]] == HOLDING -> end(key[z]) :: else -> skip fi;
#endif
       key[z] = FREE
    :: else -> skip
    fi
}

active proctype world() {
    byte a = 0, z = 0;

    do
    :: atomic {
        a = 0; do :: a < ALL - 1 -> a++ :: break od;
        z = 0; do :: z < N - 1 -> z++ :: break od;
        if
        :: true -> serve(a, z)
        :: a == 0 -> expire(z)
        :: z == 0 && does[a] == NEW && (a != 1 || does[0] == OVER) -> does[a] = TRYING; ask(a)
        :: z == 0 && does[a] == TRYING && VOTES(a) >= 2 -> does[a] = HOLDING
#ifdef GO_IS_GRANT
        :: z == 0 && does[a] == TRYING && key[0] == RESERVED(CLIENT(a)) && VOTES(a) >= 1 -> does[a] = HOLDING
#endif
        :: z == 0 && (does[a] == TRYING || does[a] == HOLDING) -> end(a)
#ifdef KEEP_OVER
        :: z == 0 && does[a] == OVER -> key[0] = RESERVED(CLIENT(a))
#endif
        :: else -> skip
        fi;
        assert((does[0] == HOLDING) + (does[1] == HOLDING) + (does[2] == HOLDING) <= 1);
        a = 0; z = 0
       }
    od
}
