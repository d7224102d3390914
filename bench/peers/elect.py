#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""elect.py - how soon another leads, when a leader gives up and when it is killed: redlatch, etcd's Election, and Kubernetes' client-go.

usage: bench/peers/elect.py [ROUNDS]     30 times each by default; some minutes, in which the machine mostly waits

Run install.sh first. Method: README.md, "Elections".
"""

import json
import os
import random
import re
import statistics
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import servers
from run import OUT, C, Peer, Worker
from servers import Missing

CANDIDATES = 3
LIMIT_SECONDS = 30


class Leases(BaseHTTPRequestHandler):
    """As much of the Kubernetes API as a Lease takes: read, create, and update where nobody else did meanwhile. All in memory."""

    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    lock = threading.Lock()
    lease = None
    version = 0

    def answer(self, code, body):
        text = json.dumps(body).encode()
        self.send_response(code)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    def refuse(self, code, reason):
        self.answer(code, {"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": reason, "code": code})

    def store(self, code, may, reason):
        lease = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        with self.lock:
            if not may(lease):
                return self.refuse(409, reason)
            Leases.version += 1
            lease["metadata"]["resourceVersion"] = str(self.version)
            Leases.lease = lease
        return self.answer(code, lease)

    def do_GET(self):
        self.answer(200, self.lease) if self.lease else self.refuse(404, "NotFound")

    def do_POST(self):
        self.store(201, lambda _: not self.lease, "AlreadyExists")

    def do_PUT(self):
        self.store(200, lambda new: new["metadata"].get("resourceVersion") == str(self.version), "Conflict")

    def log_message(self, *_):
        pass


class Kubernetes:
    def __init__(self):
        self.server = ThreadingHTTPServer(("127.0.0.1", 0), Leases)
        self.server.daemon_threads = True
        self.urls = f"http://127.0.0.1:{self.server.server_port}"
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def close(self):
        self.server.shutdown()


def peer(id, name, part, program, server):
    return Peer(id, name, part, [program], "elect", server)


PEERS = [
    peer("elect-redlatch-1", "redlatch, 1 server", "c", C / "peer_election", lambda: servers.Redis(1)),
    peer("elect-redlatch-3", "redlatch, 3 servers", "c", C / "peer_election", lambda: servers.Redis(3)),
    peer("elect-etcd", "etcd concurrency.Election", "elections", OUT / "elections" / "etcd", servers.Etcd),
    peer("elect-client-go", "client-go leaderelection", "elections", OUT / "elections" / "clientgo", Kubernetes),
]


def next_leader(team):
    """Who says that it leads, and when it said so."""
    end = time.monotonic() + LIMIT_SECONDS
    while time.monotonic() < end:
        for candidate in team:
            if not candidate.lines.empty():
                at, answer = candidate.timed_answer(0)
                if "leads" not in answer:
                    raise Missing(answer["error"])
                return candidate, at
        time.sleep(0.001)
    raise Missing(f"nobody leads within {LIMIT_SECONDS} s")


def falls(peer, urls, team, killed):
    """One leader goes, and another comes; seconds between them. A new candidate takes the place of the first."""
    leader = team[0]
    time.sleep(random.uniform(0.7, 1.4))  # wherever in its period it renews or the others look
    went = time.monotonic()
    if killed:
        leader.kill()
    else:
        leader.send("resign")
    successor, at = next_leader(team[1:])
    if not killed:
        leader.process.wait(LIMIT_SECONDS)
        leader.kill()
    team[:] = [successor, *(c for c in team[1:] if c is not successor), Worker(peer, urls)]
    return at - went


def measure(peer, rounds):
    """Median and longest time in ms, of those that gave up and of those that were killed."""
    server, team = peer.server(), []
    try:
        team += [Worker(peer, server.urls) for _ in range(CANDIDATES)]
        leader, _ = next_leader(team)
        team.sort(key=lambda candidate: candidate is not leader)
        found = []
        for killed in (False, True):
            times = [1000 * falls(peer, server.urls, team, killed) for _ in range(rounds)]
            found += [statistics.median(times), max(times)]
        return found
    finally:
        for candidate in team:
            candidate.kill()
        server.close()


def main():
    if len(sys.argv) > 2 or not re.fullmatch(r"\d+", rounds := (sys.argv + ["30"])[1]):
        sys.exit(__doc__.strip())
    print(f"{rounds} times each; lease 2 s; load of the machine: {os.getloadavg()[0]:.1f}\n")
    print("| Implementation | Leader resigns: median | maximum | Leader is killed: median | maximum |\n|---|---|---|---|---|")
    for peer in PEERS:
        try:
            peer.check()
            print("| {} | {:.1f} ms | {:.1f} ms | {:.0f} ms | {:.0f} ms |".format(peer.name, *measure(peer, int(rounds))), flush=True)
        except Missing as reason:
            print(f"| {peer.name} | skipped: {reason} | | | |", flush=True)


if __name__ == "__main__":
    main()
