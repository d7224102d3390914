#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Builds a release of releases.txt from the git history, once for all tests, in build/releases/COMMIT.

usage: releases.py VERSION      prints the prefix in which it is installed
"""

import fcntl
import os
import re
import shlex
import shutil
import sys

from harness import HERE, ROOT, Broken, Version, output

LINES = (HERE / "releases.txt").read_text().splitlines()
ROWS = [line.split() for line in LINES if line and not line.startswith("#")]
COMMITS = {name: commit for name, commit, _ in ROWS}


def selected():
    """The releases to check, oldest first."""
    if os.environ.get("RL_TEST_RELEASES") != "formats":
        return [*COMMITS]
    first = {stored_format: name for name, _, stored_format in reversed(ROWS)}
    return [name for name in COMMITS if name in first.values() or name == ROWS[-1][0]]


def allow_new_metrics(source):
    """A release's test wants exactly the metrics that it documents. None of those may go, but a later version may add others."""
    for script in source.glob("tests/**/metrics.sh"):
        exact = r'^diff "\$work/told" ("\$work/\w+")'
        script.write_text(re.sub(exact, r'! comm -13 "$work/told" \1 | grep .', script.read_text(), flags=re.MULTILINE))


def reserve_ports(source):
    """A release's scripts pick ports at random. Another check may have reserved one, and the oldest scripts end if it is taken."""
    reserved = f"$({shlex.quote(str(ROOT / 'tests/support/ports.py'))} $$)"
    for script in source.glob("tests/**/*.sh"):
        script.write_text(script.read_text().replace("$((20000 + RANDOM % 12000))", reserved))


def released(name):
    """Several processes may ask at once. A build that was interrupted, or has been moved, is made again."""
    directory = ROOT / "build/releases" / COMMITS[name]
    version, done, archive = Version(name, directory / "source", directory), directory / "done", directory / "source.tar"
    directory.parent.mkdir(parents=True, exist_ok=True)
    with directory.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not done.exists() or done.read_text() != str(directory):
            shutil.rmtree(directory, ignore_errors=True)
            version.source.mkdir(parents=True)
            output("git", "-C", ROOT, "archive", "--output", archive, COMMITS[name])
            output("tar", "-xf", archive, "-C", version.source)
            archive.unlink()
            allow_new_metrics(version.source)
            reserve_ports(version.source)
            version.install()
            done.write_text(str(directory))
    return version


if __name__ == "__main__":
    if len(sys.argv) != 2 or sys.argv[1] not in COMMITS:
        sys.exit(__doc__)
    try:
        print(released(sys.argv[1]).prefix)
    except Broken as error:
        sys.exit(str(error))
