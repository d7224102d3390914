#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Runs a command in the environment of someone who uses redlatch, with a decoy in place of that user's server.

usage: decoy.py COMMAND...      exits with 1 if anything has connected to the decoy, and otherwise as the command does

The decoy is a unix socket, since that can be reached from every network namespace, and tells who has connected.
"""

import collections
import os
import select
import signal
import socket
import struct
import subprocess
import sys
import tempfile
from pathlib import Path


def variables(directory):
    url = f"unix://{directory}/socket"
    (directory / "urls").write_text(f"{url}\n")
    (directory / "config").write_text(f"urls = {url}\n")
    for name, mode in ((".", 0o755), ("socket", 0o666), ("urls", 0o644), ("config", 0o644)):  # Some tests change their user.
        (directory / name).chmod(mode)
    return {
        "REDLATCH_URLS": url,
        "REDLATCH_URLS_FILE": f"{directory}/urls",
        "REDLATCH_CONFIG": f"{directory}/config",
        "REDLATCH_SETTINGS": f"urls={url}",
        "REDISCLI_AUTH": "decoy",
    }


def accept(listener):
    """Hangs up on a client, and returns its command line."""
    with listener.accept()[0] as connection:
        pid, _, _ = struct.unpack("3i", connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))
        try:
            words = Path(f"/proc/{pid}/cmdline").read_text(errors="replace").replace("\0", " ").split()
        except OSError:
            words = []
    return " ".join(words)[:200] or "a process that has ended"


def main(command):
    clients = collections.Counter()
    with tempfile.TemporaryDirectory(prefix="redlatch-decoy.") as directory, socket.socket(socket.AF_UNIX) as listener:
        listener.bind(f"{directory}/socket")
        listener.listen()
        child = subprocess.Popen(command, env=os.environ | variables(Path(directory)))
        for number in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
            signal.signal(number, lambda number, _: child.send_signal(number))
        status = None
        while status is None:
            status = child.poll()  # first, so that a connection of its last moment is still seen
            if select.select([listener], [], [], 0.1)[0]:
                clients[accept(listener)] += 1
    if clients:
        print("FAILED: these have connected to the server in the caller's environment:")
        for client, count in clients.most_common(10):
            print(f"{count:6} x {client}")
        return 1
    return status if status >= 0 else 128 - status


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]) if sys.argv[1:] else __doc__)
