#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Dropped packets and the real resolver, in namespaces of their own."""

import os
import re
import shutil
import socket
import struct
import subprocess
import sys
import time

from fixtures import (
    NO_QUORUM,
    OK,
    QUORUM,
    TRUST_ALL,
    Client,
    await_turns,
    background,
    check_claims,
    cleanup,
    directory,
    servers,
    until,
    used_servers,
)
from runner import case, main, skip_program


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
    nodes = used_servers(3)
    clients = contenders(nodes, "lite", "lite")
    await_turns(clients, 2)
    drop(f"tcp dport {nodes[0].port}")
    clients += contenders(nodes, "lite", "lite")
    await_turns(clients, 30)
    assert dropped() > 0
    heal()
    nodes[1].kill()
    await_turns(clients, 2)
    check_claims(clients)


@case
def packet_loss():
    clients = contenders(used_servers(3), "lite", "lite", "full")
    drop("numgen random mod 100 < 5")
    until(lambda: dropped() > 60, 60)
    await_turns(clients, 3)
    check_claims(clients)


@case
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
    """Answers the C library's queries for the names in `addresses`, and is silent about all others."""

    def __init__(self, **addresses):
        self.addresses = addresses
        self.socket = cleanup.enter_context(socket.socket(type=socket.SOCK_DGRAM))
        self.socket.bind(("127.0.0.1", 53))
        settings = {
            "resolv.conf": "nameserver 127.0.0.1\nsearch .\noptions timeout:1 attempts:1\n",
            "nsswitch.conf": "hosts: dns\n",
        }
        for name, text in settings.items():
            (file := directory() / name).write_text(text)
            subprocess.check_call(["mount", "--bind", file, f"/etc/{name}"])
        self.ignored = 0
        background(self.serve)

    def serve(self):
        while True:
            query, client = self.socket.recvfrom(512)
            address = self.addresses.get(query[13 : 13 + query[12]].decode())
            if not address:
                self.ignored += 1
                continue
            is_ipv4 = query[-3] == 1
            record = struct.pack("!HHHIH", 0xC00C, 1, 1, 0, 4) + socket.inet_aton(address) if is_ipv4 else b""
            self.socket.sendto(query[:2] + struct.pack("!5H", 0x8180, 1, is_ipv4, 0, 0) + query[12:] + record, client)


@case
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


enter_namespaces()


main()
