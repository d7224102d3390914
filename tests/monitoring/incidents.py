#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Checks exactly which alerts fire, and what the panels show, in real incidents and in their healthy twins.

usage: incidents.py SERVICE REDLATCH      RL_TEST_CASE selects rows by a pattern.

Each situation sets up a healthy fleet, yields, and then causes its incident. Its twin stops at the yield, and must raise no alert.
"""

import shutil
import signal
import sys
import time
from functools import partial
from pathlib import Path
from typing import NamedTuple

import recipes
import replay
from fleet import Fleet, ask, eventually, output, ports

# isort: split
from cases import Case, run_cases

LEASE_MS = 600000


def workers(fleet):
    """There are two, so that an alert that fires for each instance is noticed."""
    return [fleet.service(f"lock {name} 30000 0") for name in "ab"]


def hold(fleet, name):
    holder = fleet.service(job=None)
    holder.do(f"hang {name}")
    holder.await_value("locks_held", 1)


def participant(fleet, verb, lease_ms=LEASE_MS, **options):
    service = fleet.service(**options)
    service.do(f"{verb} scheduler {lease_ms}")
    eventually(lambda: service.value("leader_term"), "a term")
    return service


def candidates(fleet, servers):
    leader = participant(fleet, "campaign")
    leader.await_value("leader", 1)
    standby = fleet.service()
    standby.do(f"campaign scheduler {LEASE_MS}")
    eventually(lambda: servers.command("ZCARD", "{rl:scheduler}:queue") == ["1"], "a standby")
    return leader, standby


def counts_vacancy(service):
    before = service.value("leader_vacant_seconds_total")
    time.sleep(0.01)
    return service.value("leader_vacant_seconds_total") > before


def stuck_waiter_beside_standby(fleet):
    _, standby = candidates(fleet, fleet.servers(1))
    yield
    hold(fleet, "a")
    standby.do("hang a")
    standby.await_value("acquires_waiting", 2)


def late_successor(fleet):
    leader, standby = candidates(fleet, fleet.servers(1))
    yield
    standby.process.send_signal(signal.SIGSTOP)
    leader.do("yield")
    eventually(lambda: leader.value("leader_vacant_seconds_total") or leader.value("leader_changes_total"), "the term's end")
    standby.process.send_signal(signal.SIGCONT)
    eventually(lambda: leader.value("leader") + standby.value("leader") == 1, "a successor")
    eventually(lambda: not counts_vacancy(leader), "the end of the counted vacancy")


def flapping_leader(fleet):
    pair = candidates(fleet, fleet.servers(1))
    yield
    for _ in range(16):
        (leader,) = (service for service in pair if service.value("leader"))
        term = leader.value("leader_term")
        leader.do("yield")
        eventually(lambda term=term: any(one.value("leader_term") > term and one.value("leader") for one in pair), "a successor")


def observed_vacancy(fleet):
    fleet.servers(1)
    participant(fleet, "campaign", job="namesake")  # Its election is on other servers, and must not hide the vacancy.
    servers = fleet.servers(1)
    leader = participant(fleet, "campaign")
    observer = participant(fleet, "observe", job="observer")
    yield
    leader.kill()
    servers.command("PEXPIRE", "rl:scheduler", 1)
    eventually(lambda: counts_vacancy(observer), "a vacancy")


def election_without_server(fleet):
    servers = fleet.servers(1)
    leader = participant(fleet, "campaign", lease_ms=15000, node_timeout_ms=1000)
    observer = participant(fleet, "observe", job="observer")
    yield
    servers.command("SHUTDOWN", "NOSAVE")
    eventually(lambda: counts_vacancy(leader) and counts_vacancy(observer), "a vacancy")


def two_leaders(fleet):
    candidates(fleet, fleet.servers(1))
    yield
    candidates(fleet, fleet.servers(1))


def dead_candidates(fleet):
    doomed = candidates(fleet, fleet.servers(1))
    workers(fleet)
    yield
    for service in doomed:
        service.kill()


def retired_observer(fleet):
    candidates(fleet, fleet.servers(1))
    observer = participant(fleet, "observe", job="observer")
    yield
    observer.kill()


def hung_holder(fleet, waiters=2, other_locks=0, wait_ms=20):
    fleet.servers(1)
    for i in range(waiters):
        fleet.service(f"lock a{i} {wait_ms} 0")
    fleet.service(*["lock other 30000 0"] * other_locks)
    yield
    for i in range(waiters):
        hold(fleet, f"a{i}")


def hot_lock(fleet):
    fleet.servers(1)
    fleet.service("lock a 200 300")
    yield
    for _ in range(7):
        fleet.service("lock a 200 300")


def grace_period(fleet, wait_ms=0):
    servers = fleet.servers(1)
    for name in "ab":
        fleet.service(f"lock {name} {wait_ms} 0")
    yield
    servers.restart()
    fleet.service(job=None).do("lock cron 0 0")


def waiter_beside_flushed_servers(fleet, flushed):
    """Of three servers, two in a grace period are in the waiter's way. With one, it is still the holder."""
    servers = fleet.servers(3)
    waiter = fleet.service("lock other 0 0")
    yield
    hold(fleet, "a")
    for socket in servers.sockets[:flushed]:
        ask(socket, "FLUSHALL")
    output(fleet.tool_path, "doctor", "--quiet", "--samples=1", "--node-timeout=30s", "--urls", fleet.urls)
    eventually(lambda: waiter.do("lock other 0 0") or waiter.value("node_shards_in_grace") == flushed, "the grace periods")
    waiter.do("hang a")
    waiter.await_value("acquires_waiting", 1)


def split_votes(fleet):
    """Each server has the key of another client."""
    servers = fleet.servers(3)
    for name in "ab":
        fleet.service(f"lock {name} 20 0")
    yield
    for server in servers.members:
        fleet.urls = server.url
        hold(fleet, "a")


def first_grace_period(fleet):
    """Database 1 is new. A client cannot tell that from a flush, but the wait must raise no other alert."""
    fleet.servers(1)
    fleet.urls += "?db=1"
    service = fleet.service(ttl_ms=5000)
    yield
    service.work = ("lock a 30000 0",)


def eviction(fleet):
    servers = fleet.servers(1)
    servers.command("CONFIG", "SET", "maxmemory-policy", "volatile-lru")
    fleet.service("lock a 0 0")
    yield
    servers.command("SET", "cached", "value", "EX", 600)
    for limit in 1, 0:
        servers.command("CONFIG", "SET", "maxmemory", limit)
        servers.command("PING")  # A server evicts before a command.


def longer_lease(fleet):
    fleet.servers(1)
    fleet.service("lock a 20 0", ttl_ms=30000)
    yield
    hold(fleet, "a")


def broken_server(fleet, command):
    servers = fleet.servers(3)
    servers.command("ACL", "SETUSER", "locks", "on", ">first", "allkeys", "allchannels", "allcommands")
    fleet.urls = fleet.urls.replace("unix://", "unix://locks:first@")
    workers(fleet)
    fleet.service()  # It never locks.
    fleet.service().do("lock once 30000 0")  # It does not notice the incident.
    yield
    for line in command.split(";"):
        ask(servers.sockets[2], *line.split())


def slow_server(fleet):
    relay = fleet.relay(fleet.servers(1).members[0], 0)
    workers(fleet)
    yield
    relay.pauses["down"] = 0.12


def slow_minority(fleet):
    """Even when healthy, the third server answers last, and its reply lies unread for longer than the node timeout."""
    relay = fleet.relay(fleet.servers(3).members[2], 0.005)
    for name in "ab":
        fleet.service(f"lock {name} 30000 300", node_timeout_ms=250)
    yield
    relay.pauses["down"] = 0.8


def broken_by(command):
    return partial(broken_server, command=command)


def fails_with(result):
    return f'[Failed acquires] and on (result) redlatch_acquires_total{{result="{result}"}}'


class Row(NamedTuple):
    name: str
    situation: object
    alerts: str
    panels: tuple = ()
    twin_panels: tuple = ()


LED = ("max([Time without a leader]) == 0", "max([Leader changes]) == 0")
VACANT = ("min([Time without a leader]) > 0.8",)
ALL_UP = ("sum([Server availability]) == 3",)
ORDERS_FAIL = '[Failed acquires] and on (group) redlatch_acquires_total{group="orders"}'
PAUSED = ("[Servers in a grace period] == 1", fails_with("grace_period"), f"absent({fails_with('timeout')})")
NOT_PAUSED = ("[Servers in a grace period] == 0",)
ROWS = [
    Row(
        "election without its server",
        election_without_server,
        "NotOneLeader NotOneLeader@observer RenewalsFail ServerDown ServerDown@observer",
        VACANT,
    ),
    Row("stuck waiter beside a standby", stuck_waiter_beside_standby, "LongWait", twin_panels=("[Oldest wait] == 0",)),
    Row("standby that saw a vacancy", late_successor, "", LED, LED),
    Row("flapping leader", flapping_leader, "LeaderFlaps", ("max_over_time([Leader changes][15m:30s]) > 5",), LED),
    Row("observed vacancy", observed_vacancy, "ElectionGone NotOneLeader@observer", ("[Time without a leader] > 0.8",), LED),
    Row("retired observer", retired_observer, ""),
    Row("two leaders", two_leaders, "NotOneLeader", ("[Leaders] == 2",), ("[Leaders] == 1",)),
    Row("dead candidates", dead_candidates, "ElectionGone"),
    Row("hung holder", hung_holder, "AcquireTimeouts", (ORDERS_FAIL,)),
    Row("hung holder in a busy job", partial(hung_holder, waiters=6, other_locks=100), "AcquireTimeouts"),
    Row("occasional timeout", partial(hung_holder, waiters=1, other_locks=20), "", ("[Failed acquires] > 0",)),
    Row("busy try-lock", partial(hung_holder, wait_ms=0), "", ("absent([Failed acquires])",)),
    Row("hot lock", hot_lock, "AcquireTimeouts", ("[Contention] > 1",), ("max([Contention]) < 1",)),
    Row("grace period", grace_period, "LongGracePeriod", PAUSED, NOT_PAUSED),
    Row("grace period with waits", partial(grace_period, wait_ms=20), "LongGracePeriod", PAUSED),
    Row(
        "long wait in a grace period",
        partial(waiter_beside_flushed_servers, flushed=2),
        "LongWaitInGracePeriod LongGracePeriod LongGracePeriod",
    ),
    Row("long wait beside a grace period", partial(waiter_beside_flushed_servers, flushed=1), "LongWait LongGracePeriod"),
    Row("split votes", split_votes, "SplitVotes", (fails_with("split_vote"),)),
    Row("first grace period", first_grace_period, "ServerForgot"),
    Row("eviction", eviction, "ServerForgot LongGracePeriod"),
    Row("longer lease", longer_lease, "MixedTtls", (ORDERS_FAIL,)),
    Row("full server", broken_by("CONFIG SET maxmemory 1"), "ServerErrors"),
    Row("read-only server", broken_by(f"REPLICAOF 127.0.0.1 {ports.reserve()}"), "ServerErrors"),
    Row("another password", broken_by("ACL SETUSER locks resetpass >other; CLIENT KILL USER locks"), "ServerErrors"),
    Row("dead server", broken_by("SHUTDOWN NOSAVE"), "ServerDown ServerDown", ("sum([Server availability]) == 2",), ALL_UP),
    Row("slow server", slow_server, "ServerSlow"),
    Row("slow server of three", slow_minority, "ServerSlow", twin_panels=("min([Server availability]) > 0.5",)),
]


def play(row, fleet, *, incident):
    steps = row.situation(fleet)
    next(steps)
    fleet.record(minutes=2)
    if incident:
        next(steps, None)
    fleet.record(minutes=10)
    fleet.close()
    replay.check(fleet, row.alerts.split() if incident else [], row.panels if incident else row.twin_panels)


def with_fleet(case):
    with Fleet(*(Path(path).resolve() for path in sys.argv[1:])) as fleet:
        case(fleet)


def main():
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    if missing := [tool for tool in ("promtool", "prometheus-node-exporter") if not shutil.which(tool)]:
        print("SKIP: not installed:", *missing)
        return 77
    cases = {}
    for row in ROWS:
        cases[row.name] = partial(play, row, incident=True)
        cases[f"{row.name}, healthy twin"] = partial(play, row, incident=False)
    cases |= recipes.CASES
    return run_cases([Case(name, partial(with_fleet, case)) for name, case in cases.items()], side_by_side=8)


if __name__ == "__main__":
    sys.exit(main())
