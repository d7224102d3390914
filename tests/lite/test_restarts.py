#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The restart check: what starts a grace period, and what may happen during one."""

import time

from fixtures import (
    AUTO,
    BUSY,
    CANARY,
    EDITION,
    INVALID,
    KEY,
    LOST,
    NO_QUORUM,
    OK,
    QUORUM,
    STRICT,
    TRUST_ALL,
    Client,
    Proxy,
    Server,
    await_key,
    servers,
    until,
    used_servers,
)
from runner import case, case_with, each_pair, lite_only, main

CHECK_INTERVAL = 0.26  # a little more than the time for which a client relies on INFO


@each_pair
def grace_after_data_loss(one, two):
    """The second client is new, and must learn of the loss from the server alone."""
    for trust in AUTO, STRICT:
        node = Server()
        a = Client([node], one, trust=trust)
        a("acquire other 100 30000")
        node("SAVE")
        a("acquire job 500 30000")
        node.restart() if trust == AUTO else node("FLUSHALL")
        b = Client([node], two, trust=trust)
        assert "grace" in b("acquire job 60000 0", BUSY).error
        canary = node("GET", CANARY)
        Client([node], one, trust=trust)("acquire job 60000 0", BUSY)
        b("acquire job 500 30000")
        assert a("status").remaining <= 0
        assert time.time() * 1000 > int(canary.split(":")[-1]) + 500
        assert node("GET", CANARY) == canary, "the two replace each other's canary"


@each_pair
def wrong_mark_is_revoked(one, two):
    node = Server()
    a = Client([node], one)
    a("acquire job 60000 0")
    node("FLUSHALL")
    Client([node], two)("acquire other 60000 0")
    assert ":1+" in node("GET", CANARY)
    a("extend 60000", LOST)
    a("release", LOST)
    a("acquire job 60000 0", BUSY)
    until(lambda: ":0+" in node("GET", CANARY))
    Client([node], two)("acquire job 60000 0", BUSY)


@case
def mark_without_ids_is_revoked():
    node = Server()
    node("SET", CANARY, "v1:0123456789abcdef::1+1000")
    Client([node])("acquire job 60000 0", BUSY)
    assert ":0+" in node("GET", CANARY)


@case
def mark_counts_only_for_auto_and_enough_servers():
    nodes = [used_servers(1)[0] for _ in range(3)]
    Client(nodes)("acquire job 60000 0", BUSY)
    Client(nodes[:1], trust=STRICT)("acquire job 60000 0", BUSY)
    Client(nodes[:1])("acquire job 60000 0")


@case
def damaged_canary_is_a_data_loss():
    node = Server()
    empty = [""] if EDITION == "lite" else []  # A full client takes that for no canary.
    for text in *empty, "lost", "v1:", "v1:ab:1+", "v1:ab:" + "x" * 500 + ":0":
        node("SET", CANARY, text)
        Client([node])("acquire job 60000 0", BUSY)


@each_pair
def holder_survives_a_restart_with_data(one, two):
    node = Server()
    a = Client([node], one)
    a("acquire job 60000 0")
    node("SAVE")
    node.restart()
    Client([node], two)("acquire job 60000 0", BUSY)
    a("extend 60000")
    a("release")


@case
def full_holder_reclaims_behind_our_canary():
    (node,) = used_servers(1)
    node("SAVE")
    a = Client([node], "full")
    a("acquire job 60000 0")
    node.restart()
    Client([node])("acquire job 60000 0", BUSY)
    a("extend 60000")


@case
def extension_records_a_loss():
    node = Server()
    a = Client([node])
    a("acquire job 60000 0")
    node("FLUSHALL")
    a("extend 60000", LOST if EDITION == "lite" else OK)  # A full client writes its key back.
    Client([node], "full")("acquire job 60000 0", BUSY)


@case
def known_server_is_never_new():
    node = Server()
    a = Client([node])
    a("acquire job 60000 0")
    node.restart()
    a("acquire job 60000 0", BUSY)


@each_pair
def empty_server_beside_old_ones_waits(one, two):
    nodes = servers(3)
    Client(nodes, one)("acquire job 60000 0")
    await_key(nodes, CANARY)
    nodes[0].restart()
    nodes[1].restart()
    Client([*nodes[:2], Proxy(nodes[2], 0.05)], two)("acquire job 60000 0", BUSY)


@case
def unreachable_server_is_not_empty():
    nodes = servers(3)
    nodes[2].kill()
    Client(nodes)("acquire job 60000 0", BUSY)


@case
@lite_only("the proxy looks for lite's request")
def race_on_new_servers():
    """Another client has marked one server, and needs a moment to reach the others."""
    nodes, times = used_servers(3), []
    for node in nodes[1:]:
        node("DEL", CANARY)
    marked = Proxy(nodes[0])

    def answer_last(data):
        until(lambda: all(node.calls("exists") > before for node, before in calls.items()))
        times.append(time.monotonic())
        marked.once("up", lambda data: times.append(time.monotonic()) or data)
        return data

    calls = {node: node.calls("exists") for node in nodes[1:]}
    marked.once("down", answer_last, b"has_canary")
    Client([marked, *nodes[1:]])("acquire job 60000 0", BUSY)
    until(lambda: len(times) == 2)
    assert times[1] - times[0] > 0.02


@case
@lite_only("the proxy looks for lite's request")
def old_data_after_the_probe_is_not_new():
    node = Server()
    proxy = Proxy(node)
    arrived, go = proxy.hold("up", b"\ntake\r\n")
    a = Client([proxy])
    a.send("acquire job 60000 0")
    arrived()
    node("SET", CANARY, f"v1:0123456789abcdef:{'a' * 40}:{'b' * 40}:1000")
    go()
    a.expect(BUSY)


@case
def first_replica_is_a_loss_only_for_strict():
    node, copy = servers(2)
    Client([node])("cycles 1")
    node("SET", CANARY, node("GET", CANARY).rsplit(":", 1)[0] + ":0")
    Client([node], trust=STRICT)("cycles 1")
    copy.follow(node)
    Client([node])("cycles 1")
    Client([node], trust=STRICT)("cycles 1", BUSY)


@case
def rollback_through_replicaof():
    """The client's connection and the canary both survive it."""
    node, copy = servers(2)
    a = Client([node])
    a("cycles 1")
    copy.follow(node)
    copy("REPLICAOF", "NO", "ONE")
    a("acquire job 60000 0")
    node.follow(copy)
    time.sleep(CHECK_INTERVAL)
    node("REPLICAOF", "NO", "ONE")
    assert not node("EXISTS", KEY)
    a("acquire job 60000 0", BUSY)


@case_with(["yes"], *[["no"]] if EDITION == "lite" else [])  # A full client does not notice a writable replica.
def replicas_grant_nothing(read_only):
    primary, node = servers(2, "--replica-read-only", read_only)
    a = Client([node])
    a("acquire held 60000 0")
    primary.pause()  # so the demoted server keeps its data and ids
    node("REPLICAOF", "127.0.0.1", primary.port)
    time.sleep(CHECK_INTERVAL)
    assert a("extend 90000", NO_QUORUM).remaining < 60000
    assert "replica" in a("acquire job 60000 0", NO_QUORUM).error
    node("REPLICAOF", "NO", "ONE")
    a("acquire job 60000 0", BUSY)


@case
def max_ttl_and_vouching():
    node = Server()
    a = Client([node], trust=STRICT, max_ttl_ms=60000)
    a("acquire job 100 400", BUSY)
    a("acquire job 60001 0", INVALID)
    node("SET", CANARY, node("GET", CANARY).rsplit(":", 1)[0] + ":0")
    a("acquire job 60000 0")


@case
def voided_vote_ends_the_lease():
    """The third server never confirmed, so the first one's no leaves no quorum."""
    nodes = used_servers(3)
    a = Client(nodes)
    nodes[2].pause()
    a("acquire job 60000 0")
    nodes[2].kill()
    nodes[0]("SET", KEY, "other")
    assert a("extend 60000", LOST).remaining == 0


@case
@lite_only("a full client may write its key back")
def key_from_a_backup_does_not_count():
    """The first server's grant came too late to be a promise, so another client may have had it since."""
    nodes = used_servers(3)
    a = Client(nodes)
    nodes[0].pause()
    a("acquire job 60000 0")
    nodes[0].resume()
    await_key(nodes)
    nodes[0]("SAVE")
    nodes[0].restart()
    nodes[1].kill()
    a("extend 60000", NO_QUORUM)


@case
@lite_only("a full client may write its key back")
def promise_for_an_earlier_lease_does_not_count():
    """The first server granted the lock, but missed its extension."""
    nodes = used_servers(3)
    a = Client(nodes)
    for silent, command in (nodes[2], "acquire job 60000 0"), (nodes[0], "extend 90000"):
        silent.pause()
        a(command)
        silent.resume()
    nodes[0]("SAVE")
    nodes[0].restart()
    nodes[1].kill()
    assert "grace" in a("extend 90000", NO_QUORUM).error


@case
@lite_only("a full waiter queues instead of polling")
def promise_to_a_failed_attempt_does_not_count():
    """Only the first server grants the early attempts, and only the other two the last."""
    nodes = used_servers(3)
    nodes[1]("SET", KEY, "other")
    nodes[2]("CONFIG", "SET", "maxmemory", 1)
    a = Client(nodes)
    a.send("acquire job 60000 30000")
    until(lambda: nodes[0].calls("del") > 1)
    nodes[0].kill()
    attempts = nodes[1].calls("set")
    until(lambda: nodes[1].calls("set") > attempts + 1)
    nodes[1]("DEL", KEY)
    nodes[2]("CONFIG", "SET", "maxmemory", 0)
    a.expect()
    nodes[1]("SET", KEY, "other")
    a("extend 60000", LOST)


@case
@lite_only("a full client notices the clock step that ends the grace period here")
def restarts_in_turn_with_data():
    nodes = used_servers(3, "--appendonly", "yes", "--appendfsync", "always", own_clock=True)
    a = Client(nodes)
    a("acquire job 60000 0")
    await_key(nodes)
    for node in nodes:
        node("PEXPIRE", KEY, 200000)
        node.restart()
        before = node("GET", CANARY)
        a("extend 60000")
        until(lambda node=node, before=before: node("GET", CANARY) != before)
        node.set_clock(61)  # ends its grace period
        a("extend 60000")
    a("release")


@case
@lite_only("a full client notices the clock step that ends the grace period here")
def longer_extension_after_a_short_grace():
    node = Server(own_clock=True)
    a = Client([node], trust=STRICT)
    a("acquire job 30000 0", BUSY)
    node.set_clock(31)
    a("acquire job 30000 0")
    a("extend 90000")
    a("acquire other 90000 0", BUSY)


@case
def info_is_rare():
    node = Server()
    took = Client([node])("cycles 200").took
    assert node.calls("info") <= 2 * (took // 250 + 2)


@case_with(["FLUSHALL"], ["FLUSHDB"], ["SWAPDB", 0, 1], ["restart"])
def skipped_checks_miss_nothing(*event):
    node = Server(own_clock=True)
    a = Client([node])
    a("cycles 1")
    checked = time.monotonic()
    node("SAVE")
    node.restart() if event == ("restart",) else node(*event)
    node.set_clock(checked - time.monotonic())  # however long that took, the last check looks recent
    a("acquire job 60000 0", BUSY)


@case
@lite_only("the full edition can lock without INFO")
def server_without_info_grants_nothing():
    nodes = servers(1, "--rename-command", "INFO", "")
    Client(nodes)("acquire job 60000 0", NO_QUORUM)
    Client(nodes, trust=TRUST_ALL)("acquire job 60000 0")


@case
def full_memory():
    node = Server()
    a, b = Client([node]), Client([node], fence=QUORUM)
    a("acquire job 60000 0")
    node("CONFIG", "SET", "maxmemory", 1)
    assert "OOM" in b("acquire other 60000 0", NO_QUORUM).error
    a("extend 90000")
    a("release")
    node("FLUSHALL")
    a("acquire job 60000 0", NO_QUORUM, BUSY)
    node("CONFIG", "SET", "maxmemory", 0)
    a("acquire job 60000 0", BUSY)


@case
def clock_set_back_costs_one_grace_period():
    node = Server(own_clock=True)
    a = Client([node], trust=STRICT, fence=QUORUM)
    first = a("acquire job 200 30000").fence
    a("release", OK, LOST)
    node.set_clock(-3600)
    a("acquire job 60000 0", BUSY)
    assert a("acquire job 200 10000").fence > first


@case
def clock_set_forward_leaves_only_the_fence():
    """A documented limit: the step expires the key unnoticed."""
    node = Server(own_clock=True)
    a, b = Client([node], fence=QUORUM), Client([node], fence=QUORUM)
    first = a("acquire job 60000 0").fence
    node.set_clock(3600)
    assert b("acquire job 60000 0").fence > first
    a("extend 60000", LOST)


main()
