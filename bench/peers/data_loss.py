#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Makes a Redis server lose held locks, and prints the table of docs/performance.md: how many get a second holder with each
library's defaults, and how long locking pauses. README.md has the method.

Run `install.sh c python go java` first. This takes about five minutes, and mostly waits.
Exit: 0, or 1 if redlatch had two holders, if any library had two without a fault, or if a trial failed.
"""

import argparse
import importlib
import math
import signal
import socket
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from dataclasses import dataclass
from typing import Any

# These two have no annotations; a plain import would make mypy check them.
run = importlib.import_module("run")
servers = importlib.import_module("servers")

HELD = 12
WAIT_MS = 50  # of one request; redsync sends nothing if its context has no time left
WATCH_SECONDS = 40
MAXMEMORY = "8mb"
FLOOD_KEYS, FLOOD_BYTES = 2000, 40_000


@dataclass(frozen=True)
class Library:
    title: str
    peer: Any
    ttl_ms: int  # what its worker is told; 0 is the library's default
    lease_seconds: float  # how long the holder may then rely on the lock


@dataclass(frozen=True)
class Fault:
    title: str
    strike: Callable[[Any], object]
    policy: str = "noeviction"
    snapshot: bool = False  # whether the server saves before the locks are taken


@dataclass(frozen=True)
class Outcome:
    twice: int
    pause_seconds: float


def restart(server: Any) -> None:
    server.restart(0.2)


def flood(server: Any) -> None:
    """Writes ten times what the server can hold, as a cache beside the locks might, and then frees the memory again."""
    keys = [f"cache-{i}" for i in range(FLOOD_KEYS)]
    with socket.create_connection(("127.0.0.1", server.ports[0]), timeout=5) as link, link.makefile("rb") as replies:
        for key in keys:
            link.sendall(f"SET {key} {'x' * FLOOD_BYTES} EX 3600\r\n".encode())
        for _ in keys:
            replies.readline()
    server.ask(0, "DEL", *keys)
    if "evicted_keys:0\r" in server.ask(0, "INFO", "stats"):
        raise servers.Missing("the flood evicted nothing")


BY_ID = {peer.id: peer for peer in run.PEERS}
OURS = [
    Library("redlatch", BY_ID["redlatch"], 30_000, 30),
    Library("lite", run.Peer("lite", "redlatch, lite", "c", [run.C / "peer_lite"], "lite"), 30_000, 30),
]
LIBRARIES = [
    *OURS,
    Library("redis-py", BY_ID["redis-py"], 0, math.inf),
    Library("redsync", BY_ID["redsync"], 0, 8),
    Library("Redisson", BY_ID["redisson"], 0, 30),
]
CONTROL = Fault("No fault", lambda _: None)
FAULTS = [
    CONTROL,
    Fault("Empty restart", restart),
    Fault("`FLUSHALL`", lambda server: server.ask(0, "FLUSHALL")),
    Fault("Restart from an old snapshot", restart, snapshot=True),
    Fault("Eviction, `volatile-lru`", flood, policy="volatile-lru"),
    Fault("Eviction, `allkeys-lru`", flood, policy="allkeys-lru"),
]


def take(library: Library, worker: Any, name: str, wait_ms: int = WAIT_MS) -> bool:
    return bool(worker.ask(f"take {name} {library.ttl_ms} {wait_ms}")["held"])


def hold(library: Library, worker: Any, name: str) -> float:
    """Takes a free lock, and returns when its lease ends, counted from before the request."""
    asked_at = time.monotonic()
    if not take(library, worker, name, 5000):
        raise servers.Missing(f"{library.title} gets no lock on a healthy server")
    return asked_at + library.lease_seconds


def contend(library: Library, rival: Any, lease_ends: dict[str, float]) -> Outcome:
    """Asks for each held name until it is granted or its lease ends, and in between for a free name until that is granted."""
    began = time.monotonic()
    pending, twice, pause = list(lease_ends), 0, math.inf
    while (pending or pause == math.inf) and time.monotonic() < began + WATCH_SECONDS:
        if pause == math.inf and take(library, rival, "free"):
            pause = time.monotonic() - began
        if pending:
            name = pending.pop(0)
            granted = take(library, rival, name)
            if time.monotonic() < lease_ends[name]:
                twice += granted
                pending += [] if granted else [name]
        time.sleep(0.02)  # Some libraries refuse without waiting.
    return Outcome(twice, pause)


def trial(library: Library, fault: Fault, *, new_rival: bool) -> Outcome:
    limit = () if fault.policy == "noeviction" else ("--maxmemory", MAXMEMORY, "--maxmemory-policy", fault.policy)
    with closing(servers.Redis(1, options=limit)) as server, run.Workers() as workers:
        holder = workers.start(library.peer, server.urls)
        hold(library, holder, "earlier-of-holder")
        if not new_rival:
            rival = workers.start(library.peer, server.urls)
            hold(library, rival, "earlier-of-rival")
        if fault.snapshot:
            server.ask(0, "SAVE")
        lease_ends = {name: hold(library, holder, name) for name in (f"held-{i}" for i in range(HELD))}
        time.sleep(1)  # Redis measures in seconds how long a key has been idle.
        fault.strike(server)
        if new_rival:
            rival = workers.start(library.peer, server.urls)
        if time.monotonic() + 2 > min(lease_ends.values()):
            raise servers.Missing(f"the leases of {library.title} are nearly over before its rival starts; the machine is too busy")
        return contend(library, rival, lease_ends)


def measure(library: Library, fault: Fault) -> Outcome:
    """Each rival has a server of its own, so that the new one cannot learn of the fault from the other."""
    with ThreadPoolExecutor(2) as pool:
        trials = [pool.submit(trial, library, fault, new_rival=new_rival) for new_rival in (False, True)]
    outcomes = [each.result() for each in trials]
    return Outcome(sum(each.twice for each in outcomes), max(each.pause_seconds for each in outcomes))


def cell(outcome: Outcome) -> str:
    pause = f">{WATCH_SECONDS}" if outcome.pause_seconds == math.inf else f"{outcome.pause_seconds:.0f}"
    return f"{outcome.twice}/{2 * HELD}, {pause} s"


def print_row(*cells: str) -> None:
    print("|", " | ".join(cells), "|", flush=True)


def main() -> int:
    argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter).parse_args()
    for library in LIBRARIES:
        library.peer.check()
    print_row("Fault", *(library.title for library in LIBRARIES))
    print("|---" * (1 + len(LIBRARIES)) + "|")
    failed = False
    for fault in FAULTS:
        with ThreadPoolExecutor(len(LIBRARIES)) as pool:
            futures = [pool.submit(measure, library, fault) for library in LIBRARIES]
        outcomes = [future.result() for future in futures]
        print_row(fault.title, *map(cell, outcomes))
        for library, outcome in zip(LIBRARIES, outcomes, strict=True):
            failed |= outcome.twice > 0 and (fault is CONTROL or library in OURS)
    return int(failed)


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    try:
        sys.exit(main())
    except servers.Missing as reason:
        sys.exit(f"data_loss.py: {reason}")
