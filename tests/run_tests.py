#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""run_tests.py DIRECTORY LOGBASE ARGUMENT...: `meson test ARGUMENT...` in a build directory, and its results for tests/run.sh.

Builds only what the selected tests need. A test that exits with TS_LATE and says so has only missed a time bound (support/check.h). If up
to three tests do, each is run once more, by itself, and a note says so: look at it if the same name comes back. No other failure is repeated.

Leaves DIRECTORY/meson-logs/LOGBASE.results: lines of "passed", "failed", "skipped", "cases N", "note TEXT" and "cause TEXT".
Exit: 0 nothing failed.
"""
import fcntl
import glob
import json
import os
import re
import subprocess
import sys

TS_LATE = 112
MOST_REPEATED = 3
CAUSE = re.compile(r"ERROR|FAIL|error:|OVERLAP|^TOKEN|GATE MISSED")


def introspect(directory, what):
    with open(f"{directory}/meson-info/intro-{what}.json", encoding="utf-8") as file:
        return json.load(file)


def build(directory, arguments):
    """Whether the selected tests could be built. Stages that run at the same time share builds, hence the lock."""
    with open(f"{directory.rstrip('/')}.lock", "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if subprocess.run(["ninja", "-C", directory, "build.ninja"]).returncode:
            return False
        listed = subprocess.run(["meson", "test", "-C", directory, "--no-rebuild", "--list", *arguments], stdout=subprocess.PIPE, text=True)
        selected = [(suites_of(line), line.split(" / ")[-1]) for line in listed.stdout.splitlines()]
        files = {target["id"]: target["filename"] for target in introspect(directory, "targets")}
        needed = {
            os.path.relpath(path, os.path.realpath(directory))
            for test in introspect(directory, "tests")
            if ({suite.split(":")[-1] for suite in test["suite"]}, test["name"]) in selected
            for target in test["depends"]
            for path in files[target]
        }
        return not needed or subprocess.run(["ninja", "-C", directory, *sorted(needed)]).returncode == 0


def meson_test(directory, logbase, arguments):
    """The results of one run by name: dictionaries as meson logs them."""
    logs = f"{glob.escape(directory)}/meson-logs/{logbase}*.json"
    for path in glob.glob(logs):
        os.remove(path)
    subprocess.run(["meson", "test", "-C", directory, "--no-rebuild", "--print-errorlogs", "--logbase", logbase, *arguments])
    tests = {}
    for path in glob.glob(logs):
        with open(path, encoding="utf-8") as log:
            tests.update((test["name"], test) for test in map(json.loads, log))
    return tests


def said(test):
    return test.get("stdout", "") + test.get("stderr", "")


def skipped_cases(test):
    return sorted(set(re.findall(r"(?m)^\[  SKIPPED \] ([a-z_]\w*)$", said(test))))


def passed_cases(test):
    return sum(map(int, re.findall(r"\[  PASSED  \] ([0-9]+) test", said(test))))


def is_only_late(test):
    return test.get("returncode") == TS_LATE and "time bound missed" in said(test)


def result(test):
    if test["result"] == "OK" and skipped_cases(test) and not passed_cases(test):
        return "skipped"
    return {"OK": "passed", "EXPECTEDFAIL": "passed", "SKIP": "skipped"}.get(test["result"], "failed")


def suites_of(name):
    return set(name.split(" / ")[0].split(":")[-1].split("+"))


def setup_in(arguments):
    return [word for pair in zip(arguments, arguments[1:]) if pair[0] == "--setup" for word in pair]


def second_try(directory, logbase, arguments, tests):
    failed = [test for test in tests.values() if result(test) == "failed"]
    if len(failed) > MOST_REPEATED or not all(map(is_only_late, failed)):
        return []
    notes = []
    for test in failed:
        name = test["name"]
        suite = name.split(" / ")[0].split(":")[-1].split("+")[0]  # the first, since the others are shared by tests of one name
        print(f"\n---- {name} missed a time bound, and is run once more by itself", flush=True)
        again = meson_test(directory, f"again-{logbase}", [*setup_in(arguments), "--suite", suite, name.split(" / ")[1]])
        if name in again and result(again[name]) == "passed":
            tests[name] = again[name]
            notes.append(f"missed a time bound once, passed when run again: {name}")
    return notes


def show_failure(test):
    lines = [line for line in said(test).splitlines() if not re.match(r"\[( RUN  |  *OK )", line)]
    causes = [line for line in lines[:-30] if CAUSE.search(line)]  # what a failed case leaks fills the end
    print("\n----", test["name"], "said:", *causes[:15], *lines[-30:], sep="\n")


def causes_of(test):
    lines = said(test).splitlines()
    causes = [line for line in lines if CAUSE.search(line)][:5] or lines[-3:]
    return [f"{test['name']}: {test['result']}"] + ["  " + line[:200] for line in causes]


def skipped_note(test):
    if cases := skipped_cases(test):
        return f"skipped: {test['name']}: {', '.join(cases)}"
    reason = re.findall(r"(?:SKIP|skipped): *([^\"\n]*)", said(test))
    return "skipped: " + test["name"] + (f": {reason[-1]}" if reason else "")


def omissions(test):
    """A test that passes without one of its checks says so in a line that has "skipped: " or "SKIP: "."""
    lines = re.findall(r"(?m)^(?:\w+: )?(?:SKIP|skipped): .*", said(test)) if result(test) == "passed" else []
    return [f"partly run: {test['name']}: {line}" for line in lines]


def main(directory, logbase, *arguments):
    if not build(directory, arguments):
        return 1
    tests = meson_test(directory, logbase, arguments)
    if not tests:
        print("No test was run.")
        return 1
    first = {name: test for name, test in tests.items() if result(test) == "failed"}
    notes = second_try(directory, logbase, arguments, tests)
    for test in first.values():
        show_failure(test)
    notes += [note for test in tests.values() for note in omissions(test)]
    results = [result(test) for test in tests.values()]
    with open(f"{directory}/meson-logs/{logbase}.results", "w", encoding="utf-8") as out:
        for test in tests.values():
            print(result(test), file=out)
            print("cases", passed_cases(test), file=out)
            for line in causes_of(test) if result(test) == "failed" else []:
                print("cause", line, file=out)
        for note in notes + [skipped_note(test) for test in tests.values() if result(test) == "skipped" or skipped_cases(test)]:
            print("note", note, file=out)
    return int("failed" in results)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
