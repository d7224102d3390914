# SPDX-License-Identifier: MIT
"""Both promises, for the lite edition: a project copies the new files over its old ones, and runs beside older clients."""

import itertools
import types

from data import BUSY, HOUR_US, OK, fence_of_a_turn, put_counters_ahead
from harness import HERE, Servers, expect, expect_equal, output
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


CHECKS = [lite_programs_run, lite_shares_its_data]
