#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Threads and clients of both editions that contend for one lock."""

import os
import random
import re
import signal
import subprocess
from pathlib import Path

from fixtures import (
    AUTO,
    BUILD,
    BUSY,
    EDITION,
    KEY,
    NO_QUORUM,
    NODE,
    OK,
    QUEUE,
    QUORUM,
    STRICT,
    Client,
    Proxy,
    Server,
    await_connections,
    await_key,
    await_turns,
    check_claims,
    servers,
    until,
)
from runner import case, case_with, lite_only, main


@case_with([1], [3])
def release_wakes_the_queue(count):
    """The waiter would look by itself only after 30 s."""
    nodes = servers(count)
    a, b = Client(nodes), Client(nodes, "full", check_ms=600000)
    await_connections(a, nodes)
    a("acquire job 600000 0")
    await_key(nodes)
    b.send("acquire job 600000 80000")
    until(lambda: any(node("EXISTS", QUEUE) for node in nodes))
    for node in nodes:
        if node("EXISTS", QUEUE):
            node("ZADD", QUEUE, 1, "1 rl:redlatch-wake:0000000000000000\n1000")  # a dead waiter ahead
    a("release")
    assert b.expect().took < 20000


@case
def distant_waiter_gets_a_head_start():
    node = Server()
    a, b = Client([node], retry_min_ms=60000, retry_max_ms=60000), Client([Proxy(node, 0.02)], "full")
    a("acquire job 60000 0")
    a("release")
    assert a("acquire job 60000 50000").took < 40000, "it paused although nobody waits"
    b.send("acquire job 60000 5000")
    await_key([node], QUEUE)
    a.send("release\nacquire job 60000 2000")
    a.expect()
    a.expect(BUSY)
    b.expect()


@case
def looping_client_leaves_turns_to_a_distant_waiter():
    """With the default pause, and a round trip of 2 ms."""
    nodes = servers(1)
    clients = [Client(nodes, fence=QUORUM), Client([Proxy(nodes[0], 0.001)], "full", fence=QUORUM)]
    clients[0]("contend 1 60000 10 0")
    await_turns(clients[:1], 1)
    clients[1]("contend 1 60000 1 50")
    await_turns(clients, 15)
    check_claims(clients)


SPLITS = "the full edition decides on a refusal before all votes are in"


def plant_rival(node, number):
    node("SET", KEY, f"{number:020x}1ea5ed016002")


@case
@lite_only(SPLITS)
def try_locks_in_three_zones_are_never_all_busy():
    nodes = servers(3)
    clients = [Client([Proxy(node, 0 if node is near else 0.004) for node in nodes]) for near in nodes]
    for client in clients:
        await_connections(client, nodes)
    winners = 0
    for number in range(15):
        for client in clients:
            client.send(f"acquire job-{number} 600000 0")
        statuses = [client.expect(OK, BUSY, NO_QUORUM).status for client in clients]
        assert statuses.count(OK) <= 1 and statuses != [BUSY] * 3, statuses
        if OK in statuses:
            winners += 1
            clients[statuses.index(OK)]("release")
    assert winners > 7


@case
@lite_only(SPLITS)
def split_that_lasts_is_an_error():
    nodes = servers(3)
    plant_rival(nodes[0], 1)
    plant_rival(nodes[1], 2)
    assert "split" in Client(nodes)("acquire job 60000 0", NO_QUORUM).error
    assert 1 < nodes[2].calls("set") <= 7


@case
@lite_only(SPLITS)
def holder_is_busy_at_the_first_attempt():
    nodes = servers(3)
    plant_rival(nodes[0], 1)
    plant_rival(nodes[1], 1)
    Client(nodes)("acquire job 60000 0", BUSY)
    assert nodes[0].calls("set") == 2  # the rival's, and ours


@case
def readers_of_the_tool():
    node = Server()
    a = Client([node])
    tool = [BUILD / "tools/redlatch/redlatch", "run", "--urls", node.url, "--shared", "job", "--", "cat"]
    with subprocess.Popen(tool, stdin=subprocess.PIPE) as reader:
        await_key([node])
        a("acquire job 30000 0", BUSY)
    assert reader.returncode == 0
    a("acquire job 30000 30000")
    with subprocess.Popen(tool, stdin=subprocess.DEVNULL) as reader:
        await_key([node], QUEUE)
        a("release")
    assert reader.returncode == 0


@case
def threads_share_a_client():
    a = Client(servers(3), fence=QUORUM, retry_max_ms=5)
    a("contend 8 60000 0 1")
    await_turns([a], 300)
    check_claims([a])


@case_with(["loop"], ["contend 200 60000 0 0"])
def other_threads_do_not_starve_a_holder(others):
    """One thread locks in a loop, or many wait. We count the round trips that get ahead of the holder's."""
    proxy, sent, ahead = Proxy(Server(), 0.002), [], []
    a = Client([proxy])
    # On one core and without preemption, a looping thread is always faster than the one that it wakes.
    os.sched_setaffinity(a.process.pid, [min(os.sched_getaffinity(0))])
    os.sched_setscheduler(a.process.pid, os.SCHED_BATCH, os.sched_param(0))
    a("acquire held 600000 0")
    proxy.hooks["up"] = lambda data: sent.append(data) or data
    a(others)
    for command in ["extend 600000"] * 8 + ["release"]:
        sent.clear()
        until(lambda: len(sent) > 2)
        sent.clear()
        a(command)
        ahead.append([b"rl:held" in data for data in sent].index(True))
        assert sum(count > 20 for count in ahead) < 4, ahead  # A busy machine can delay some.


@case
@lite_only("threads of the full edition do not take turns")
def holder_that_wakes_up_late_keeps_its_turn():
    node = Server()
    proxy, sent = Proxy(node), []
    a, b = Client([proxy], node_timeout_ms=60000), Client([node])
    status = Path(f"/proc/{a.process.pid}/status")  # of the main thread, which is the holder

    def sleeps():
        """How often it has gone to sleep, or 0 while it is running or waits for the disk."""
        found = re.search(r"State:\tS.*\nvoluntary_ctxt_switches:\s+(\d+)", status.read_text(), re.DOTALL)
        return int(found[1]) if found else 0

    b("acquire job 600000 0")
    a("acquire held 600000 0")
    a("contend 200 60000 0 0")
    await_reply, let_go = proxy.hold("down")
    await_reply()
    until(sleeps)
    before = sleeps()
    a.send("extend 600000")
    until(lambda: sleeps() > before)
    os.kill(a.process.pid, signal.SIGUSR2)
    proxy.hooks["up"] = lambda data: sent.append(data) or data
    let_go()
    a.expect()
    ahead = [b"rl:held" in data for data in sent].index(True)
    assert ahead <= 1, ahead  # the contender that was next in line


@case_with([1, QUORUM, STRICT], [3, NODE, AUTO], [5, QUORUM, AUTO], [5, NODE, STRICT])
def mixed_fleet_through_faults(count, fence, trust):
    """The storms have more faults, but no designated server."""
    nodes = servers(count)
    options = {"fence": fence, "trust": trust, "max_ttl_ms": 400, "node_timeout_ms": 250, "retry_max_ms": 5}
    clients = [Client(nodes, edition, **options) for edition in ("lite", EDITION, "full")]
    for client in clients:
        client("contend 1 400 30 40")
    choice = random.Random(count)
    for fault in Server.restart, lambda node: node("FLUSHALL"), lambda node: node("CLIENT", "KILL", "TYPE", "normal"):
        await_turns(clients, 2)
        for node in choice.sample(nodes, count // 2 + 1):
            fault(node)
    await_turns(clients, 2)
    check_claims(clients)


main()
