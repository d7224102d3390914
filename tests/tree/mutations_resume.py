#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""`mutations/run.py --resume` repeats only what an unfinished run has not found. Stubs take the place of its builds and tests."""

import contextlib
import io
import sys
import tempfile
from pathlib import Path
from unittest import mock

sys.path.append(str(Path(__file__).resolve().parents[1] / "mutations"))
import run


def tried(work, *options, survivor=None):
    """Returns the exit status, and the mutations that were tried."""
    names = []

    def attempt(mutation, *_):
        names.append(mutation.name)
        if mutation.name == survivor:
            raise run.Failure("NOT FOUND")
        return "found"

    stubs = {"attempt": attempt, "Sandbox": mock.Mock(), "ROOT": work}
    stubs["subprocess"] = mock.Mock(**{"run.return_value.returncode": 0})
    stubs["load"] = lambda: {name: run.Mutation(name, [], "unit/none", "", 0) for name in "abc"}
    with mock.patch.multiple(run, **stubs), mock.patch("sys.argv", ["run.py", *options]), contextlib.redirect_stdout(io.StringIO()):
        return run.main(), "".join(names)


with tempfile.TemporaryDirectory() as directory:
    work = Path(directory)
    (work / "tests").mkdir()
    assert tried(work, "--resume", survivor="b") == (1, "abc")
    (work / "tests/passed.txt").write_text("Another suite has passed meanwhile.")
    assert tried(work, "--resume", survivor="b") == (1, "b")
    assert tried(work, survivor="b") == (1, "abc")
    (work / "tests/test.c").write_text("A test has changed.")
    assert tried(work, "--resume", survivor="b") == (1, "abc")
    assert tried(work, "--resume") == (0, "b")
    assert tried(work, "--resume") == (0, "abc")
print("ok: the mutations resume")
