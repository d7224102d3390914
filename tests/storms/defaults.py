#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Clients without any option contend while their servers lose data. No lock may have two holders, and grants must resume.

usage: defaults.py FULL LITE TOOL [--on=DEPLOYMENT,...] [--control | --cache]

FULL and LITE are contender.c, built with each edition. A deployment is 1 or 3 servers (the default is both), sentinel or cluster.
Each fault costs a grace period, so every pair of a deployment and a fault has servers of its own, and all run side by side.
With --control the URLs say ?trust=all, three pairs run at a time, and each must show an overlap.
With --cache they say ?trust=cache, and the faults are all but evictions. The servers may evict, and have done so before the fault.
"""

import contextlib
import functools
import itertools
import os
import random
import shutil
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
from cases import Case, run_cases  # noqa: E402
from processes import expect, until  # noqa: E402
from redis_server import SERVER, ErrorReply, Server, start_cluster, start_sentinels  # noqa: E402

PATIENCE_S = 150
FILL = """if redis.call('TYPE', KEYS[1]).ok ~= 'string' then return end
local key = '{' .. KEYS[1] .. '}:fill:' .. table.concat(redis.call('TIME'), '.') .. ':'
for i = 1, ARGV[1] + 0 do redis.call('SET', key .. i, string.rep('x', 20000), 'EX', 3600) end"""


def await_true(condition, what):
    until(condition, PATIENCE_S, what, longest_pause_s=0.1)


def has(server, name):
    with contextlib.suppress(ErrorReply):  # Another shard has the slot.
        return server("TYPE", "rl:" + name) == "string"  # Unlike GET, this leaves the key idle.


class Storm:
    """One deployment, its clients and one kind of fault."""

    def __init__(self, programs, deployment, fault, trust, cleanup):
        self.cleanup, self.tool, self.fault = cleanup, programs["tool"], fault
        self.editions = {name: programs[name] for name in (["full", "lite"] if deployment.isdigit() else ["full"])}
        self.dir = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="redlatch.")))
        self.log, self.names = self.dir / "claims", self.dir / "names"
        self.log.touch()
        self.on_cache = trust == "cache"
        policy = ["--maxmemory-policy", fault.split()[0]] if "-lru" in fault else []
        policy += ["--maxmemory-policy", "volatile-ttl"] if self.on_cache else []
        urls = getattr(self, "start_" + ("plain" if deployment.isdigit() else deployment))(deployment, policy)
        vouch = [self.tool, "trust", "--urls", ",".join(urls), "--vouch", "--yes"]
        await_true(lambda: subprocess.run(vouch, capture_output=True, check=False).returncode == 0, "the vouch")
        self.urls = ",".join(url + (f"?trust={trust}" if trust else "") for url in urls)

    def start_plain(self, count, args):
        self.servers = [Server(self.cleanup, *args) for _ in range(int(count))]
        if self.fault != "spare":
            return [server.url for server in self.servers]
        self.spares = {server: Server(self.cleanup) for server in self.servers}
        for server in self.servers:
            (server.dir / "address").symlink_to(server.socket)
        return [f"unix://{server.dir}/address" for server in self.servers]

    def start_sentinel(self, _, args):
        self.servers = [Server(self.cleanup, *args)]
        return [start_sentinels(self.cleanup, self.servers[0])]

    def start_cluster(self, _, args):
        self.servers, url = start_cluster(self.cleanup, *args)
        return [url]

    # ---- Clients

    def contender(self, edition, kind, mode, argument):
        return [self.editions[edition], self.log, kind, mode, self.urls, argument]

    def job(self, kind, name, ms, *flags):
        work = [self.editions["full"], self.log, kind, "work", str(ms), name]
        return [self.tool, "run", "--urls", self.urls, *flags, name, "--", *work]

    def spawn(self, command):
        process = subprocess.Popen(command, stderr=subprocess.DEVNULL)
        self.cleanup.callback(process.wait)
        self.cleanup.callback(process.terminate)
        return process

    def contend_for(self, *names):
        self.contended = names
        (self.dir / "next").write_text(" ".join(names))
        (self.dir / "next").replace(self.names)

    def start_new_clients(self, stop):
        for kind in itertools.cycle([*self.editions, "tool"]):
            name = random.choice(self.contended)
            if kind == "tool":
                command = self.job("new-tool", name, 1, "-n", "-t", random.choice(["2s", "10s", "30s"]))
            else:
                command = self.contender(kind, "new-" + kind, "once", name)
            subprocess.run(command, stderr=subprocess.DEVNULL, check=False)
            if stop.wait(0.25):
                return

    def claims(self):
        lines = self.log.read_text().split("\n")[:-1]
        return [(name, int(start), int(end), kind) for kind, name, start, end in map(str.split, lines)]

    def await_grants(self, what):
        since = time.clock_gettime_ns(time.CLOCK_BOOTTIME)
        kinds = {age + edition for age in ("old-", "new-") for edition in self.editions} | {"new-tool"}
        await_true(lambda: kinds <= {kind for _, start, _, kind in self.claims() if start > since}, what)

    def overlaps(self):
        found = []
        for _, of_one_name in itertools.groupby(sorted(self.claims()), lambda claim: claim[0]):
            longest, *claims = of_one_name
            for claim in claims:
                if claim[1] < longest[2]:
                    found.append(f"{claim[3]} beside {longest[3]}")
                longest = max(longest, claim, key=lambda claim: claim[2])
        return found

    # ---- Faults

    def evict(self, server, names, keys_at_once):
        """The locks are the keys that have been idle for longest. A trickle takes little else, and a flood takes everything."""
        server("CONFIG", "SET", "maxmemory", int(server.field("used_memory")) + 1000000)

        def fill(name):
            for _ in range(40):
                with contextlib.suppress(ErrorReply):  # A full server may refuse the write.
                    server("EVAL", FILL, 1, "rl:" + name, keys_at_once)
                time.sleep(0.02)
            return not has(server, name)

        for name in filter(functools.partial(has, server), names):
            await_true(functools.partial(fill, name), "an eviction")
        server("CONFIG", "SET", "maxmemory", 0)

    def evict_before_first_lock(self, server):
        """Only a cluster node that has the slot accepts a key, and these tags lie on three shards."""
        for tag in "abc":
            with contextlib.suppress(ErrorReply):
                server("SET", f"{{{tag}}}cached", "x", "EX", 3600)
        server("CONFIG", "SET", "maxmemory", 1)
        await_true(lambda: server.field("evicted_keys") != "0", "an eviction")
        server("CONFIG", "SET", "maxmemory", 0)

    def strike(self, server, names):
        if self.fault == "flush":
            server("FLUSHALL")
        elif self.fault == "spare":
            (server.dir / "address").unlink()
            (server.dir / "address").symlink_to(self.spares[server].socket)
            server.kill()
        elif "-lru" in self.fault:
            self.evict(server, names, 200 if "flood" in self.fault else 2)
        else:
            server.restart()

    def run(self):
        """Returns the overlaps. The kept locks are left alone until the fault is over, so that they are idle."""
        for server in self.servers if self.on_cache else []:
            self.evict_before_first_lock(server)
        self.contend_for("a", "b")
        for edition in self.editions:
            self.spawn(self.contender(edition, "old-" + edition, "loop", self.names))
        stop = threading.Event()
        starter = threading.Thread(target=self.start_new_clients, args=[stop])
        starter.start()
        self.cleanup.callback(starter.join)
        self.cleanup.callback(stop.set)
        self.await_grants("the first grants")
        for server in self.servers if self.fault == "snapshot" else []:
            assert server("SAVE") == "OK"

        kept = [f"kept-by-{edition}" for edition in self.editions]
        for edition in self.editions:
            subprocess.run(self.contender(edition, "keeping-" + edition, "keep", f"kept-by-{edition}"), check=True)
        self.spawn(self.job("renewing-tool", "renewed", 1000 * PATIENCE_S))
        await_true(lambda: any(claim[0] == "renewed" for claim in self.claims()), "the tool's job")
        time.sleep(2)  # Redis counts idle time in whole seconds.
        for server in self.servers:
            self.strike(server, kept)
        self.contend_for("a", "renewed", *kept)
        self.await_grants("grants after the fault")
        await_true(lambda: {name for name, _, _, kind in self.claims() if "keeping" not in kind} >= set(kept), "the kept locks")
        return self.overlaps()


FAULTS = ["restart", "snapshot", "flush", "spare"]
FAULTS += [f"{policy} {pace}" for policy in ("volatile-lru", "allkeys-lru") for pace in ("flood", "trickle")]


def main():
    if not shutil.which(SERVER):
        print("SKIP: redis-server is not installed")
        return 77
    programs = {name: os.path.abspath(sys.argv[i]) for i, name in enumerate(["full", "lite", "tool"], 1)}
    control = "--control" in sys.argv
    trust = "all" if control else "cache" if "--cache" in sys.argv else None
    faults = [fault for fault in FAULTS if trust != "cache" or "-lru" not in fault]
    deployments = next((flag.removeprefix("--on=") for flag in sys.argv if flag.startswith("--on=")), "1,3").split(",")
    # Sentinels and cluster nodes announce their addresses, so there an empty spare is the same as an empty restart.
    pairs = [(deployment, fault) for deployment in deployments for fault in faults if fault != "spare" or deployment.isdigit()]

    def run(pair):
        with contextlib.ExitStack() as cleanup:
            storm = Storm(programs, *pair, trust, cleanup)
            overlaps = storm.run()
            words = f"{len(storm.claims())} claims, {len(overlaps)} overlaps {sorted(set(overlaps))[:3]}"
        expect(bool(overlaps) == control, words)
        return words

    cases = [Case(f"on {pair[0]}, {pair[1]}", functools.partial(run, pair)) for pair in pairs]
    # The control waits out no grace period. With all its pairs at once, a slow machine strikes after the kept leases have ended.
    return run_cases(cases, side_by_side=3 if control else None)


if __name__ == "__main__":
    sys.exit(main())
