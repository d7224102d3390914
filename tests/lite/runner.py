# SPDX-License-Identifier: MIT
"""Runs the cases of one file, and reports like the cmocka programs. Meson does so once for each edition.

usage: [RL_TEST_EDITION=full] test_NAME.py BUILD-DIRECTORY
"""

import fnmatch
import os
import re
import shutil
import signal
import sys
import traceback
from pathlib import Path

from fixtures import EDITION, SERVER, cleanup

TS_SKIP, TS_LATE = 77, 112
cases = []
pressure_at_start = 0


class Late(Exception):
    """Only a bound on real time was missed."""


class Skip(Exception):
    """The case cannot run here."""


def case_with(*argument_lists):
    return lambda function: cases.extend((function, arguments) for arguments in argument_lists)


case = case_with(())
each_pair = case_with(["lite", "full"], ["full", "lite"], ["lite", "lite"]) if EDITION == "lite" else case_with(["full", "full"])


def lite_only(reason):
    """Goes below @case. If the reason is a difference that users can meet, the manual must state it."""

    def mark(function):
        function.lite_only = reason
        return function

    return mark


def pressure_ms():
    try:
        return int(re.search(r"total=(\d+)", Path("/proc/pressure/cpu").read_text())[1]) // 1000
    except OSError:
        return 0


def in_time(took_ms, limit_ms):
    """Like ts_took, with the allowance of ts_held_up_ms."""
    if took_ms > limit_ms + pressure_ms() - pressure_at_start:
        raise Late(f"time bound missed: {took_ms} ms, and the limit is {limit_ms}")


def skip_program(reason):
    print("SKIP:", reason)
    sys.exit(TS_SKIP)


def main():
    global pressure_at_start
    if not shutil.which(SERVER):
        skip_program(f"{SERVER} is not installed")
    pattern = os.getenv("RL_TEST_CASE", "*")
    selected = [each for each in cases if fnmatch.fnmatch(each[0].__name__, pattern)]
    if not selected:
        sys.exit(f"ERROR: RL_TEST_CASE={pattern} selects no case")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the servers are stopped
    passed, errors = 0, []
    for function, arguments in selected:
        if EDITION != "lite" and hasattr(function, "lite_only"):
            print(f"{function.__name__} is for lite only: {function.lite_only}")
            continue
        print("[ RUN      ]", function.__name__, *arguments, flush=True)
        pressure_at_start = pressure_ms()
        try:
            with cleanup:
                function(*arguments)
            passed += 1
        except Skip as reason:
            print(f"{reason}\n[  SKIPPED ] {function.__name__}")
        except Exception as error:
            print(f"{traceback.format_exc()}ERROR: {error!r} {arguments}\n[  FAILED  ] {function.__name__}", flush=True)
            errors.append(error)
    print(f"[  PASSED  ] {passed} test(s).")
    if errors:
        sys.exit(TS_LATE if all(isinstance(error, Late) for error in errors) else 1)
