#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Carries out the manual's numbered steps for servers, beside a leader, a rival and a key of the application.

usage: procedures.py TOOL

The commands and their order come from the page. A symbolic link to a unix socket stands for the host name: only new connections
follow it.
"""

import concurrent.futures
import contextlib
import re
import sys
import tempfile
import time
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "compat"))
from harness import ROOT, SERVER, ask, background, eventually, expect, expect_equal, is_up, ports

TTL_S = 15  # the default of elect


def steps(page, heading):
    section = (ROOT / "docs" / page).read_text().split(f"# {heading}\n")[1].split("\n#")[0]
    return re.findall(r"^\d\. (.*)", section, re.MULTILINE)


class Server:
    """It has a config file, and otherwise the defaults of Redis."""

    def __init__(self, stack, *settings):
        self.stack, self.port = stack, ports.reserve()
        self.home = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="redlatch-procedure.")))
        self.socket, self.config = self.home / "socket", self.home / "redis.conf"
        lines = ["bind 127.0.0.1", f"port {self.port}", f'unixsocket "{self.socket}"', f'dir "{self.home}"', "logfile log"]
        self.config.write_text("\n".join([*lines, *settings, ""]))
        self.start()

    def start(self):
        self.process = self.stack.enter_context(background(SERVER, self.config))
        eventually(lambda: is_up(self.socket), "the server")

    def kill(self):
        self.process.kill()
        self.process.wait()

    def follow(self, step):
        """Sends the commands that the step quotes, and waits for the fields of INFO that it quotes."""
        for command in re.findall(r"`((?:CONFIG|REPLICAOF) .*?)`", step):
            expect_equal(ask(self.socket, *command.split()), "OK", command)
        fields = set(re.findall(r"`(\w+:\w+)`", step))
        eventually(lambda: fields <= set(ask(self.socket, "INFO").split()), fields)


class Fleet:
    """Each candidate notes the start of its term, and exits at its end."""

    def __init__(self, server):
        self.stack, self.name, self.terms = server.stack, server.home / "name", server.home / "terms"
        self.candidates = []
        self.point_to(server)
        expect_equal(ask(self.name, "SET", "customer", "data"), "OK", "the application's write")
        self.add_candidate()
        eventually(self.terms.exists, "a leader")
        self.add_candidate()

    def point_to(self, server):
        link = self.name.with_suffix(".new")
        link.symlink_to(server.socket)
        link.replace(self.name)

    def add_candidate(self):
        command = [sys.argv[1], "elect", "--once", "mailer", "--", "sh", "-c", 'echo led >>"$0"; exec sleep 600', self.terms]
        self.candidates.append(self.stack.enter_context(background(*command, env={"REDLATCH_URLS": f"unix://{self.name}"})))

    def check(self):
        """A new client joins, and has more than a grace period to become a second leader."""
        expect_equal(ask(self.name, "GET", "customer"), "data", "the application's key")
        self.add_candidate()
        time.sleep(TTL_S + 5)
        expect_equal(self.terms.read_text(), "led\n", "the terms")
        expect(all(each.poll() is None for each in self.candidates), "the leader or a rival has exited")
        self.candidates[0].terminate()
        eventually(lambda: self.terms.read_text() == "led\n" * 2, "a successor")


def turn_on_persistence(stack):
    """The rewrite is slowed down, as by a large database, and the server crashes right after the last step."""
    server = Server(stack, "rdb-key-save-delay 200000")
    fleet = Fleet(server)
    for step in steps("servers.md", "Settings"):
        server.follow(step)
    server.kill()
    server.start()
    fleet.check()


def replace_a_server(stack):
    old, new = Server(stack, "appendonly yes"), Server(stack, "appendonly yes")
    fleet = Fleet(old)
    for step in steps("operations.md", "Replace a server"):
        new.follow(step.replace("OLD-IP PORT", f"127.0.0.1 {old.port}"))
        if "ttl" in step:
            time.sleep(TTL_S)
        if "host name" in step:
            fleet.point_to(new)
            fleet.add_candidate()
        if "Stop the old" in step:
            old.kill()
    fleet.check()
    new.kill()
    new.start()
    expect_equal(ask(new.socket, "APPEND", "customer", "!"), "5", "a write after the next restart")


def run_case(case):
    with contextlib.ExitStack() as stack:
        case(stack)


if __name__ == "__main__":
    with concurrent.futures.ThreadPoolExecutor() as pool:
        futures = {case.__name__: pool.submit(run_case, case) for case in (turn_on_persistence, replace_a_server)}
    for name, future in futures.items():
        print(f"[  FAILED  ] {name}: {future.exception()!r}" if future.exception() else f"ok: {name}")
    sys.exit(any(future.exception() for future in futures.values()))
