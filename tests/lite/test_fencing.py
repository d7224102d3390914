#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Fencing tokens, from a quorum and from a designated server."""

import time

from fixtures import (
    BUSY,
    COUNTER,
    KEY,
    NO_QUORUM,
    NODE,
    QUORUM,
    TOO_SLOW,
    Client,
    Proxy,
    Server,
    await_key,
    await_no_key,
    used_servers,
)
from runner import case, case_with, each_pair, lite_only, main


def clock_in(seconds):
    return int((time.time() + seconds) * 1e6)


@each_pair
def fence_rises_across_quorums(one, two):
    nodes = used_servers(3)
    a, b = Client(nodes, one, fence=QUORUM), Client(nodes, two, fence=QUORUM)
    nodes[0]("SET", COUNTER, ahead := clock_in(3600))
    nodes[2]("SET", KEY, "other")
    first = a("acquire job 60000 5000").fence
    assert first > ahead
    a("release")
    await_no_key(nodes[:2])
    nodes[2]("DEL", KEY)
    nodes[0].kill()
    assert b("acquire job 60000 30000").fence > first
    assert nodes[1]("PTTL", COUNTER) > 86400000 + 3500000


@case_with([1, QUORUM], [3, NODE])
def old_counter_catches_up_with_the_clock(count, fence):
    nodes = used_servers(count)
    nodes[0]("SET", COUNTER, 7)
    assert clock_in(0) < Client(nodes, fence=fence)("acquire job 60000 0").fence <= clock_in(0)


@case
def lost_counter_restarts_at_the_exact_clock():
    a = Client(used_servers(3), fence=QUORUM)
    assert clock_in(0) < a("acquire job 60000 0").fence


@case_with([KEY, "other"], [COUNTER, clock_in(7200)])
@lite_only("the proxy looks for lite's request")
def confirmation_needs_our_key_and_no_higher_counter(key, value):
    nodes = used_servers(2)
    nodes[0]("SET", COUNTER, clock_in(3600))
    proxy = Proxy(nodes[1])
    arrived, go = proxy.hold("up", b"\nconfirm\r\n")
    a = Client([nodes[0], proxy], fence=QUORUM)
    a.send("acquire job 60000 0")
    arrived()
    nodes[1]("SET", key, value)
    go()
    a.expect(BUSY)


@case
def runaway_clock_infects_no_counter():
    nodes = used_servers(2, own_clock=True)
    nodes[0].set_clock(200000)
    Client(nodes, fence=QUORUM)("acquire job 60000 0", NO_QUORUM)
    assert int(nodes[1]("GET", COUNTER)) <= clock_in(0)


@case
def broken_counter_is_an_error():
    node = Server()
    for value in "1e3", clock_in(200000):
        node("SET", COUNTER, value, "PX", 60000)
        Client([node], fence=QUORUM)("acquire job 60000 0", NO_QUORUM)
        assert node("GET", COUNTER) == str(value) and not node("EXISTS", KEY)
    assert node("PTTL", COUNTER) > 80000000


@case
@lite_only("a full client gets a token from all servers instead")
def other_fence_node_is_refused():
    nodes = used_servers(2)
    Client(nodes, "full", fence=NODE, fence_node=1)("cycles 1")
    await_key(nodes, "rl:redlatch-designated:fence")
    error = Client(nodes, fence=NODE, fence_node=0)("acquire job 60000 0", NO_QUORUM).error
    assert "another server as fence_node" in error and error.endswith("redlatch-designated:fence"), error
    await_no_key(nodes)
    Client(nodes, fence=NODE, fence_node=1)("acquire job 60000 0")


@case
@lite_only("the proxy looks for lite's request")
def designated_server_must_answer_within_the_lease():
    nodes = used_servers(3)
    proxy = Proxy(nodes[0])
    proxy.once("up", lambda data: time.sleep(0.3) or data, b"\nissue_fence\r\n")
    Client([proxy, *nodes[1:]], fence=NODE)("acquire job 300 0", TOO_SLOW)
    nodes[0].kill()
    Client(nodes, fence=NODE)("acquire other 60000 0", NO_QUORUM)


main()
