#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Ports of 127.0.0.1 for tests in Python and in the shell. They share their reservations with ts_port_reserve of net.c.

usage: ports.py PID [DISTANCE]

Prints a free port, which stays reserved until that process ends: port=$(tests/support/ports.py $$)
With DISTANCE, the port that is so much higher is reserved too, as a cluster node needs for its bus.
"""

import contextlib
import os
import random
import socket
import sys
import time
from pathlib import Path

LOWEST = 10000
guards = []


def take(port):
    """Whether the port was free. It is then reserved until this program ends."""
    with contextlib.suppress(OSError), contextlib.ExitStack() as stack:
        guard = stack.enter_context(socket.socket(socket.AF_UNIX))
        guard.bind(f"\0redlatch-test-port-{port}")
        # The probe must not listen: a child that another thread is starting has a copy of it, which would keep the server out.
        with socket.socket() as probe:
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            probe.bind(("127.0.0.1", port))
        guards.append(guard)
        stack.pop_all()
        return True
    return False


def reserve(distance=0):
    """A port that no other test gets, and that the kernel gives to no outgoing connection. The same holds for port + distance."""
    first_ephemeral = int(Path("/proc/sys/net/ipv4/ip_local_port_range").read_text().split()[0])
    end = first_ephemeral if first_ephemeral > LOWEST + distance + 1000 else 65536
    for port in random.sample(range(LOWEST, end - distance), 1000):
        if all(map(take, {port, port + distance})):
            return port
    raise OSError("no free port on 127.0.0.1")


def hold_while_alive(pid):
    """Keeps no descriptor but the reservations, since the caller may wait for the end of a pipe or a connection."""
    for descriptor in set(range(1024)) - {guard.fileno() for guard in guards}:
        os.closerange(descriptor, descriptor + 1)
    with contextlib.suppress(ProcessLookupError):
        while True:
            os.kill(pid, 0)
            time.sleep(0.2)


if __name__ == "__main__":
    if len(sys.argv) not in (2, 3) or not all(map(str.isdigit, sys.argv[1:])):
        sys.exit(__doc__)
    print(reserve(*map(int, sys.argv[2:])), flush=True)
    if os.fork() == 0:
        hold_while_alive(int(sys.argv[1]))
        os._exit(0)
