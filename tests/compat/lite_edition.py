# SPDX-License-Identifier: MIT
"""The first promise, for the lite edition: a project copies the new files over its old ones, and runs beside older clients."""

import collections
import contextlib
import itertools
import types

from deployments import Servers
from mixed import BUSY, HOUR_US, OK, contend, fence_of_a_turn, grace_status, put_counters_ahead
from processes import background, eventually, expect, expect_equal, once, output
from programs import constants_keep_their_values
from proxy import Proxy
from redis_server import ask
from version import HERE, vouched


def build(program, source, header, implementation):
    """By the documented command. The program sees the header of one version, and is linked with the C file of another."""
    files = [source, implementation.source / "lite/redlatch_lite.c"]
    output("cc", "-Wall", "-Wextra", "-Werror", f"-I{header.source}/lite", *files, "-lhiredis", "-pthread", "-o", program)
    return program


@once
def lite_client(version):
    return build(version.client_path.with_name(f"lite-{version.client_path.name}"), HERE / "lite_client.c", version, version)


def lite(version, servers, *arguments, expected=OK, env=None):
    """Returns the fencing token."""
    status, fence, text = output(lite_client(version), servers.urls, *arguments, env=env).split(maxsplit=2)
    expect_equal(status, expected, f"lite of {version.name}: {arguments}: {text}")
    return int(fence)


def lite_programs_run(old, new):
    constants_keep_their_values(*(types.SimpleNamespace(include=version.source / "lite") for version in (old, new)), more_than=20)
    with vouched(old, Servers(1)) as servers:
        example = build(servers.directory / "example", old.source / "examples/lite.c", new, new)
        expect("step 3 with token" in output(example, servers.urls, "example"), "the release's example did not finish")
        client = build(servers.directory / "client", HERE / "lite_client.c", old, new)
        expect_equal(output(client, servers.urls, "turn", "job").split()[0], OK, "a turn with the release's header")


def lite_shares_its_data(old, new):
    with vouched(old, Servers(3)) as servers:
        fences = [lite(old, servers, "turn", "job") + HOUR_US]
        put_counters_ahead(servers)
        for version, full in itertools.product((new, old), (old, new)):
            fences += [lite(version, servers, "turn", "job"), fence_of_a_turn(full, servers, "job")]
        expect_equal(fences, sorted(set(fences)), "the tokens")
        for name, holder, other in ("a", old, new), ("b", new, old):
            lite(holder, servers, "hold", name)
            lite(other, servers, "hold", name, expected=BUSY)
            expect_equal([full.client(servers.urls, "hold", name)[0] for full in (old, new)], [BUSY] * 2, "the full clients")
            expect_equal(holder.client(servers.urls, "hold", f"full-{name}")[0], OK, f"a full client of {holder.name}")
            lite(other, servers, "hold", f"full-{name}", expected=BUSY)


def lite_with_another_fence_node(old, new):
    """The release's clients designate the first server, and a new lite client the second. Each counter is ahead in turn."""
    with vouched(old, Servers(3)) as servers:

        def turn(version, fence_node):
            eventually(lambda: servers.command("EXISTS", "rl:job") == ["0"] * 3, "the last release")
            return lite(version, servers, "turn", "job", fence_node)

        def full():
            return int(old.tool_output(servers, "run", "--fence", "node", "job", "--", "printenv", "REDLATCH_FENCE"))

        eventually(lambda: full() and servers.command("EXISTS", "rl:redlatch-designated:fence") == ["1"] * 3, "the record")
        fences = [turn(old, 0)]
        for path in servers.sockets:
            fences.append(fences[-1] + HOUR_US)
            expect_equal(ask(path, "SET", "{rl:job}:fence", fences[-1]), "OK", "setting a counter")
            fences += [turn(new, 1), turn(old, 0), turn(new, 1), full()]
        expect_equal(fences, sorted(set(fences)), "the tokens")


def evict_a_key(servers):
    servers.command("SET", "cached", "x", "EX", 600)
    servers.command("CONFIG", "SET", "maxmemory-policy", "volatile-lru")
    servers.command("CONFIG", "SET", "maxmemory", 1)
    eventually(lambda: "1" not in servers.command("EXISTS", "cached"), "an eviction")
    servers.command("CONFIG", "SET", "maxmemory", 0)


def canaries_after_evictions(old, new):
    """After an eviction, the first client stamps the canary. Then no client of either version or edition replaces it."""
    auto, strict = "2", "3"
    for trust, replacer in (auto, "lite"), (strict, "full"):
        with Servers(1) as servers:
            evict_a_key(servers)
            env = {"TRUST": trust}
            lite(old, servers, "turn", "job", expected=grace_status(old), env=env)
            if replacer == "lite":
                lite(new, servers, "turn", "job", expected=grace_status(new), env=env)
            else:
                expect_equal(new.client(servers.urls, "hold", "job", env=env)[0], grace_status(new), "a new client")
            stamped = servers.canaries()
            expect(all(canary.startswith("v1:e71c") for canary in stamped.values()), f"no stamp in {stamped}")
            for version in (old, new):
                lite(version, servers, "turn", "job", expected=grace_status(version), env=env)
                status = version.client(servers.urls, "hold", "job", env=env)[0]
                expect_equal(status, grace_status(version), f"{version.name} in grace")
            expect_equal(servers.canaries(), stamped, "the canary in its grace period")

            # These clients keep running, and would never get past a grace period if they kept replacing the canary.
            evict_a_key(servers)
            env = {"TRUST": trust, "MAX_TTL_MS": "4000", "TTL_MS": "4000"}
            contend([(version, servers.urls, env) for version in (old, new, old, new)], "job", servers.directory / "journal")
            restamped = servers.canaries()
            expect(restamped != stamped, "the second eviction left the canary as it was")
            for version in (old, new):
                lite(version, servers, "turn", "job", env=env)
            expect_equal(servers.canaries(), restamped, "the canary after its grace period")


def crowd_of_try_locks(old, new):
    """S4.23. New clients use an arbiter, while the release's and lite's ask all servers at once. No side starves."""
    sides, turns = {"1": "new", "2": "released", "3": "lite"}, 15
    with vouched(old, Servers(3)) as servers, contextlib.ExitStack() as stack:
        journal = servers.directory / "journal"
        journal.touch()
        far = [Proxy(stack, member, delay=0.002).url for member in servers.members]
        for near, member in enumerate(servers.members):
            urls = ",".join([*far[:near], member.url, *far[near + 1 :]])
            for side, version in ("1", new), ("2", old):
                env = {"GIVE_UP_MS": "0", "SIDE": side}
                stack.enter_context(version.start_client(urls, "contend", "job", journal, 10**9, env=env))
            command = ["sh", "-c", 'exec "$0" "$1" try job >>"$2"', lite_client(new), urls, journal]
            stack.enter_context(background(*command, env={"SIDE": "3"}))
        for side, name in sides.items():
            eventually(lambda side=side: journal.read_text().count(f"won {side}") >= turns, f"{turns} turns of the {name} clients")
        lines = journal.read_text().splitlines()
    print("turns:", dict(collections.Counter(sides[line[4:]] for line in lines if line.startswith("won "))))
    sections = [line for line in lines if line.startswith(("in ", "out "))]
    fences = [int(line.split()[1]) for line in sections[::2]]
    alternating = [f"{word} {fence}" for fence in fences for word in ("in", "out")]
    expect(sections == alternating[: len(sections)], "two clients held the lock at once")
    expect_equal(fences, sorted(set(fences)), "the tokens")


CHECKS = [lite_programs_run, lite_shares_its_data, lite_with_another_fence_node, canaries_after_evictions, crowd_of_try_locks]
