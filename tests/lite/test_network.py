#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Dropped packets and the real resolver, in namespaces of their own."""

import itertools
import os
import re
import shutil
import socket
import struct
import subprocess
import sys
import time
from pathlib import Path

from fixtures import (
    AUTH,
    EDITION,
    KEY,
    NO_QUORUM,
    OK,
    QUORUM,
    TRUST_ALL,
    Client,
    Server,
    await_turns,
    background,
    check_claims,
    cleanup,
    directory,
    ports,
    servers,
    until,
)
from runner import Skip, case, lite_only, main, skip_program


def enter_namespaces():
    unshare = ["unshare", "--net", "--mount"]
    if sys.argv[2:] != ["--inside"]:
        if not all(map(shutil.which, ("unshare", "ip", "nft"))) or subprocess.call([*unshare, "nft", "add table ip probe"]):
            skip_program("this needs root, namespaces, ip and nft")
        os.execvp("unshare", [*unshare, sys.executable, *sys.argv, "--inside"])
    subprocess.check_call(["ip", "link", "set", "lo", "up"])


def drop(condition):
    rules = f"table ip faults {{\nchain input {{\ntype filter hook input priority 0\n{condition} counter drop\n}}\n}}\n"
    subprocess.run(["nft", "-f", "-"], input=rules, text=True, check=True)
    cleanup.callback(heal)


def heal():
    subprocess.check_call(["nft", "flush table ip faults"])


def dropped():
    return int(re.search(r"packets (\d+)", subprocess.check_output(["nft", "list table ip faults"], text=True))[1])


def contenders(nodes, *editions):
    clients = [Client(nodes, edition, fence=QUORUM, node_timeout_ms=250) for edition in editions]
    for client in clients:
        client("contend 1 2000 2 10")
    return clients


@case
def dead_host_under_contention():
    nodes = servers(3)
    clients = contenders(nodes, EDITION, EDITION)
    await_turns(clients, 2)
    drop(f"tcp dport {nodes[0].port}")
    clients += contenders(nodes, EDITION, EDITION)
    await_turns(clients, 30)
    assert dropped() > 0
    heal()
    nodes[1].kill()
    await_turns(clients, 2)
    check_claims(clients)


@case
def packet_loss():
    clients = contenders(servers(3), "lite", EDITION, "full")
    drop("numgen random mod 100 < 5")
    until(lambda: dropped() > 60, 60)
    await_turns(clients, 3)
    check_claims(clients)


@case
@lite_only("a full client sends no lock to a server that has never answered")
def slow_connect_leaves_no_key():
    """The request for the third server stays unwritten until the next call, for longer than a silence may last."""
    nodes = servers(3)
    drop(f"tcp dport {nodes[2].port}")
    a = Client(nodes, trust=TRUST_ALL, node_timeout_ms=250)
    a("acquire job 60000 30000")
    heal()
    time.sleep(2.1)
    until(lambda: "connected_clients:2\r" in nodes[2]("INFO", "clients"))
    drop(f"tcp dport {nodes[2].port} tcp flags syn")
    a("release", OK, NO_QUORUM)
    heal()
    until(lambda: nodes[2].calls("del") > 0, 10)


class NameServer:
    """Answers the C library's queries for the names in `addresses`, `delay` seconds late, and is silent about all others."""

    numbers = itertools.count(1)  # The thread of an earlier case keeps its address.

    def __init__(self, **addresses):
        self.addresses, self.delay = addresses, 0
        own_address = f"127.0.53.{next(self.numbers)}"
        self.socket = cleanup.enter_context(socket.socket(type=socket.SOCK_DGRAM))
        self.socket.bind((own_address, 53))
        settings = {
            "resolv.conf": f"nameserver {own_address}\nsearch .\noptions timeout:1 attempts:1\n",
            "nsswitch.conf": "hosts: dns\n",
        }
        for name, text in settings.items():
            (file := directory() / name).write_text(text)
            subprocess.check_call(["mount", "--bind", file, f"/etc/{name}"])
            cleanup.callback(subprocess.check_call, ["umount", "--lazy", f"/etc/{name}"])
        self.ignored = 0
        background(self.serve)

    def serve(self):
        while True:
            query, client = self.socket.recvfrom(512)
            address = self.addresses.get(query[13 : 13 + query[12]].decode())
            if not address:
                self.ignored += 1
                continue
            time.sleep(self.delay)
            is_ipv4 = query[-3] == 1
            record = struct.pack("!HHHIH", 0xC00C, 1, 1, 0, 4) + socket.inet_aton(address) if is_ipv4 else b""
            self.socket.sendto(query[:2] + struct.pack("!5H", 0x8180, 1, is_ipv4, 0, 0) + query[12:] + record, client)


@case
@lite_only("a full client looks names up in the background")
def real_resolver():
    nodes = servers(3)
    names = NameServer(a="127.0.0.1", b="127.0.0.1")
    urls = ",".join(node.url.replace("127.0.0.1", f"{name}.test") for name, node in zip("abc", nodes, strict=True))
    a = Client(urls, trust=TRUST_ALL, node_timeout_ms=900)
    assert a("acquire job 60000 0").remaining < 58500, "the lookup counts against the lease"
    ignored = names.ignored
    a("cycles 5")
    assert names.ignored == ignored > 0, "a server that is not needed was looked up again"
    nodes[0]("CONFIG", "SET", "maxmemory", 1)
    names.addresses["c"] = "127.0.0.2"
    a("cycles 1", NO_QUORUM)
    assert "refused" in a("cycles 1", NO_QUORUM).error
    names.addresses["c"] = "127.0.0.1"
    a("cycles 1")


@case
@lite_only("a full client pauses between connects")
def needed_server_is_asked_despite_a_slow_lookup():
    node, names = Server(), NameServer(a="127.0.0.2")
    names.delay = 0.1
    a = Client(node.url.replace("127.0.0.1", "a.test"), trust=TRUST_ALL)
    a("cycles 1", NO_QUORUM)
    names.addresses["a"] = "127.0.0.1"
    a("cycles 1")


@case
@lite_only("a full client pauses between connects")
def extension_asks_a_needed_server_despite_a_refusal():
    nodes, names = servers(3), NameServer(c="127.0.0.1")
    a = Client(f"{nodes[0].url},{nodes[1].url},redis://c.test:{nodes[2].port}", trust=TRUST_ALL)
    nodes[0].pause()
    a("acquire job 60000 0")
    nodes[0].resume()
    nodes[0]("SET", KEY, "other")
    names.addresses["c"], names.delay = "127.0.0.2", 0.1
    nodes[2]("CLIENT", "KILL", "TYPE", "normal")
    a("extend 60000", NO_QUORUM)
    names.addresses["c"] = "127.0.0.1"
    a("extend 60000")


@case
@lite_only("a full client seldom gets there, since it pauses between connects, but then keeps the port for a minute")
def local_server_gets_its_port_back():
    """While it is down, its port is the only one for outgoing connections, so the client connects to itself."""
    port = ports.reserve()
    setting = Path("/proc/sys/net/ipv4/ip_local_port_range")
    cleanup.callback(setting.write_text, setting.read_text())
    setting.write_text(f"{port} {port}")
    Client(f"redis://127.0.0.1:{port}")("cycles 1", NO_QUORUM)
    socket.create_server(("127.0.0.1", port)).close()


@case
def error_names_protected_mode():
    subprocess.check_call("ip address add 192.0.2.1/32 dev lo".split())
    node = Server("--bind", "127.0.0.1", "192.0.2.1", "--protected-mode", "yes")
    if "redis_version:6" in node("INFO", "server"):
        raise Skip("in Redis 6, a bind address turns protected mode off")
    error = Client(f"redis://:secret@192.0.2.1:{node.port}")("cycles 1", NO_QUORUM, AUTH).error
    assert "protected mode" in error, error


enter_namespaces()


main()
