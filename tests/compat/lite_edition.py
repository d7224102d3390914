# SPDX-License-Identifier: MIT
"""Both promises, for the lite edition: a project copies the new files over its old ones, and runs beside older clients."""

import itertools
import types

from data import BUSY, HOUR_US, OK, fence_of_a_turn, put_counters_ahead
from harness import HERE, Servers, ask, eventually, expect, expect_equal, output
from programs import constants_keep_their_values


def build(program, source, header, implementation):
    """By the documented command. The program sees the header of one version, and is linked with the C file of another."""
    files = [source, implementation.source / "lite/redlatch_lite.c"]
    output("cc", "-Wall", "-Wextra", "-Werror", f"-I{header.source}/lite", *files, "-lhiredis", "-pthread", "-o", program)
    return program


def lite_programs_run(old, new):
    old.require("1.0", "lite edition")
    constants_keep_their_values(*(types.SimpleNamespace(include=version.source / "lite") for version in (old, new)), more_than=20)
    with Servers(1) as servers:
        example = build(servers.directory / "example", old.source / "examples/lite.c", new, new)
        expect("step 3 with token" in output(example, servers.urls, "example"), "the release's example did not finish")
    with Servers(1) as servers:  # A strict example has begun a grace period, which this client's long ttl would have to wait out.
        client = build(servers.directory / "client", HERE / "lite_client.c", old, new)
        expect_equal(output(client, servers.urls, "turn", "job").split()[0], OK, "a turn with the release's header")


def lite_shares_its_data(old, new):
    """Nobody waits here, so a canary that was not understood would show as a grace period."""
    old.require("1.0", "lite edition")
    with Servers(3) as servers:
        clients = [build(servers.directory / version.name, HERE / "lite_client.c", version, version) for version in (old, new)]

        def lite(client, action, name, expected=OK):
            status, fence, text = output(client, servers.urls, action, name).split(maxsplit=2)
            expect_equal(status, expected, f"lite of {client.name}: {action} {name}: {text}")
            return int(fence)

        fences = [lite(clients[0], "turn", "job") + HOUR_US]
        put_counters_ahead(servers)
        for client, full in itertools.product(reversed(clients), (old, new)):
            fences += [lite(client, "turn", "job"), fence_of_a_turn(full, servers, "job")]
        expect_equal(fences, sorted(set(fences)), "the tokens")
        for holder, other in itertools.permutations(clients):
            lite(holder, "hold", holder.name)
            lite(other, "hold", holder.name, BUSY)
            expect_equal([full.client(servers.urls, "hold", holder.name)[0] for full in (old, new)], [BUSY] * 2, "the full clients")


def lite_with_another_fence_node(old, new):
    """The release's clients designate the first server, and a new lite client the second. Each counter is ahead in turn."""
    old.require("1.0", "lite edition")
    with Servers(3) as servers:
        old_lite, new_lite = (build(servers.directory / each.name, HERE / "lite_client.c", each, each) for each in (old, new))

        def lite(client, fence_node):
            eventually(lambda: servers.command("EXISTS", "rl:job") == ["0"] * 3, "the last release")
            status, fence, text = output(client, servers.urls, "turn", "job", fence_node).split(maxsplit=2)
            expect_equal(status, OK, f"lite of {client.name}: {text}")
            return int(fence)

        def full():
            return int(old.tool_output(servers, "run", "--fence", "node", "job", "--", "printenv", "REDLATCH_FENCE"))

        eventually(lambda: full() and servers.command("EXISTS", "rl:redlatch-designated:fence") == ["1"] * 3, "the record")
        fences = [lite(old_lite, 0)]
        for path in servers.sockets:
            fences.append(fences[-1] + HOUR_US)
            expect_equal(ask(path, "SET", "{rl:job}:fence", fences[-1]), "OK", "setting a counter")
            fences += [lite(new_lite, 1), lite(old_lite, 0), lite(new_lite, 1), full()]
        expect_equal(fences, sorted(set(fences)), "the tokens")


CHECKS = [lite_programs_run, lite_shares_its_data, lite_with_another_fence_node]
