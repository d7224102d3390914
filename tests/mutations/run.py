#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Mutation testing: plants each bug of the tables in this directory in a copy of the tree and expects a test to fail.

README.md describes the tables. Exit status: 0 all were found, 1 one survived or is stale, 77 skipped.
"""

import argparse
import hashlib
import os
import queue
import re
import shutil
import subprocess
import sys
import tomllib
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
MUTABLE = ("lib", "lite", "tools", "include", "packaging")
COPIED = (*MUTABLE, "tests", "share", "meson.build", "meson_options.txt", "LICENSE")
SUFFIXES = (".c", ".h", ".hpp", ".lua", ".map", ".build", ".conf")
MOST_SEEDS = 30000
TS_LATE = 112  # tests/support/check.h
SEED_RANGE = 10**9  # each range of seeds has its own kind of world (tests/sim/README.md)
BLANK = r"(?:\s|\\\n)*"  # a line continuation counts as white space


class Failure(Exception):
    """A mutation that cannot be planted, or that no test finds."""


@dataclass
class Mutation:
    name: str
    edits: list
    test: str
    case: str
    seed: int


def load():
    mutations = {}
    for table in sorted(Path(__file__).parent.glob("*.toml")):
        for name, entry in tomllib.loads(table.read_text()).items():
            unknown = entry.keys() - {"rule", "old", "new", "also", "test", "case", "seed"}
            if name in mutations or unknown or not entry.keys() >= {"rule", "old", "new"}:
                sys.exit(f"{table.name}: {name} is defined twice, lacks rule, old or new, or has an unknown key")
            if "test" not in entry and "seed" not in entry:
                sys.exit(f"{table.name}: {name} needs a test or a seed; with seed = 1, running it prints one that finds it")
            edits = [(edit["old"], edit["new"]) for edit in [entry, *entry.get("also", [])]]
            mutations[name] = Mutation(name, edits, entry.get("test", "sim"), entry.get("case", ""), entry.get("seed", 0))
    if not mutations:
        sys.exit("no mutations were found")
    return mutations


def without_blanks(text):
    return "".join(text.replace("\\\n", "").split())


class Sources:
    """The files that mutations can change."""

    def __init__(self):
        paths = [path for folder in MUTABLE for path in (ROOT / folder).rglob("*") if path.suffix in SUFFIXES]
        self.text = {path.relative_to(ROOT): path.read_text() for path in paths}
        self.dense = {path: without_blanks(text) for path, text in self.text.items()}

    def mutated(self, mutation):
        """The new text of each file that the mutation changes."""
        changed = {}
        is_lite = mutation.test.startswith("lite/") or (mutation.test == "compat" and mutation.case.startswith("lite_"))
        edition = {path: text for path, text in self.dense.items() if (path.parts[0] == "lite") == is_lite}
        for old, new in mutation.edits:
            old = without_blanks(old)
            places = [path for path, text in edition.items() for _ in range(text.count(old))]
            if len(places) != 1:
                raise Failure(f"STALE: its old text occurs {len(places)} times: {old[:70]}")
            text = changed.get(places[0], self.text[places[0]])
            match = re.search(BLANK.join(map(re.escape, old)), text)
            if not match:
                raise Failure("STALE: two of its edits overlap")
            # On one line, because the place may be inside a macro. Directives need lines of their own.
            lines = [line.strip() for line in new.replace("\\\n", "\n").splitlines()]
            new = " ".join(f"\n{line}\n" if line.startswith("#") else line for line in lines)
            changed[places[0]] = text[: match.start()] + new + text[match.end() :]
        return changed


def copied_files():
    return [path for top in COPIED for path in (ROOT / top, *(ROOT / top).rglob("*")) if path.is_file()]


class Sandbox:
    """A copy of the tree with its own build. Assertions are off: the test has to find the bug by itself."""

    def __init__(self, directory):
        self.tree, self.build = directory / "tree", directory / "build"
        self.passing = set()
        self.synchronize()
        if not (self.build / "build.ninja").exists():
            shutil.rmtree(self.build, ignore_errors=True)  # meson does not resume a setup that was interrupted
            options = ["-Doptimization=1", "-Ddebug=false", "-Db_ndebug=true", "-Dexamples=disabled", "-Dman=disabled"]
            subprocess.run(["meson", "setup", self.build, self.tree, *options], check=True, stdout=subprocess.DEVNULL)

    def synchronize(self):
        """Copies only the files that differ, so that the build stays incremental."""
        for source in copied_files():
            copy = self.tree / source.relative_to(ROOT)
            if not (copy.exists() and copy.read_bytes() == source.read_bytes()):
                copy.parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(source, copy)

    def write(self, texts):
        for path, text in texts.items():
            (self.tree / path).write_text(text)

    def compile(self, test):
        """Builds a test, and returns its command."""
        if test == "compat":  # it has builds of its own
            return [ROOT / "tests/compat/run.py", "--source", self.tree, "--build-dir", self.build.with_name("compat")]
        if test.startswith("lite/"):
            self.ninja("tests/lite/worker_lite", "tests/lite/worker_full", "tests/libtestclock.so")
            return [ROOT / f"tests/lite/test_{test.removeprefix('lite/')}.py", self.build]
        program = "tests/sim/sim" if test == "sim" else "tests/test_" + test.replace("/", "_")
        if test.startswith("cpp/"):
            program = "tests/integration/cpp/test_" + test.removeprefix("cpp/")
        targets = [program]
        if not test.startswith(("sim", "unit/")):
            targets += ["tests/libtestclock.so"]
        if test.startswith("tool/"):
            targets += ["tools/redlatch/redlatch"]
        self.ninja(*targets)
        return [self.build / program]

    def ninja(self, *targets):
        done = subprocess.run(["ninja", "-C", self.build, *targets], capture_output=True, text=True, check=False)
        if done.returncode:
            raise Failure("DOES NOT COMPILE:\n" + done.stdout[-2000:] + done.stderr)


def run(program, *arguments, case=""):
    """Returns the program's exit status, and its output."""
    environment = {**os.environ, "RL_TEST_CASE": case or "*"}
    try:
        done = subprocess.run(
            [*program, *map(str, arguments)],
            env=environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            errors="replace",
            timeout=1800,
            check=False,
        )
    except subprocess.TimeoutExpired as error:
        raise Failure("NOT FOUND: the test did not end") from error
    if done.returncode == 77:
        raise Failure("NOT FOUND: the test was skipped: " + done.stdout[-200:])
    if "selects no case" in done.stdout:
        raise Failure(f"STALE: no case is called {case}")
    return done.returncode, done.stdout


def run_until_timely(program, *arguments, case=""):
    """Like run(), but a test that has only missed a time bound gets a second try, as in run_tests.py."""
    status, output = run(program, *arguments, case=case)
    return run(program, *arguments, case=case) if status == TS_LATE else (status, output)


def search_seeds(program, hints):
    """The first failing seed and its message. The hints are tried first, then the range of seeds that the last one lies in."""
    start = hints[-1] - hints[-1] % SEED_RANGE + 1
    for first, count in [*((hint, 1) for hint in hints if hint), (start, MOST_SEEDS)]:
        found = re.search(r"^seed (\d+) failed: (.*)", run(program, first, count)[1], re.MULTILINE)
        if found:
            return int(found[1]), found[2]
    raise Failure(f"NOT FOUND in {MOST_SEEDS} seeds")


def failing_case(program, case):
    """The name of the first case that fails, or "" if the program does not name it."""
    failed, output = run_until_timely(program, case=case)
    if not failed:
        raise Failure("NOT FOUND")
    found = re.search(r"^(?:\[  (?:FAILED|ERROR) +\] |ts: )([a-z_]\w*)(?:: time limit.*)?$", output, re.MULTILINE)
    if not found and "compat" in program[0].parts:
        raise Failure("DOES NOT COMPILE:\n" + output[-2000:])
    return found[1] if found else case


def attempt(mutation, sources, sandbox, seed_cache):
    """What found the mutation. A failure that also occurs without the mutation does not count."""
    changed = sources.mutated(mutation)
    try:
        sandbox.write(changed)
        program = sandbox.compile(mutation.test)
        if mutation.test == "sim":
            cached = int(seed_cache.read_text()) if seed_cache.exists() else 0
            seed, message = search_seeds(program, [cached, mutation.seed])
            arguments, case, finder = (seed, 1), "", f"seed {seed}: {message}"
        else:
            case = failing_case(program, mutation.case)
            arguments, finder = (), f"{mutation.test}: {case}"
    finally:
        sandbox.write({path: sources.text[path] for path in changed})

    control = (mutation.test, arguments, case)
    if control not in sandbox.passing:
        program = sandbox.compile(mutation.test)
        if run_until_timely(program, *arguments, case=case)[0]:
            raise Failure(f"NOT FOUND: fails without the bug, too: {finder}")
        sandbox.passing.add(control)
    if mutation.test == "sim":
        seed_cache.write_text(str(seed))
    return finder


def git(*arguments):
    done = subprocess.run(["git", "-C", ROOT, *arguments], capture_output=True, text=True, errors="replace", check=False)
    if done.returncode:
        sys.exit(f"git {arguments[0]} failed: {done.stderr.strip()[:300]}")
    return done.stdout


def changed_functions(base):
    """The present text, without blanks, of each function that differs from the commit `base`."""
    diff = git("diff", "--find-renames", "--function-context", "--unified=0", base, "--", *MUTABLE)
    hunks = re.split(r"(?m)^(?:@@|diff --git) .*\n", diff)
    return [without_blanks("".join(re.findall(r"(?m)^[ +](.*\n)", hunk))) for hunk in hunks]


def affected(mutations, base):
    """The mutations in functions that have changed."""
    functions = changed_functions(base)
    return [each for each in mutations if any(without_blanks(old) in function for old, _ in each.edits for function in functions)]


def stale(mutations, sources):
    lines = []
    for mutation in mutations:
        try:
            sources.mutated(mutation)
        except Failure as failure:
            lines.append(f"{mutation.name}: {failure}")
    return lines


class Progress:
    """The mutations that an unfinished run has found. They count only while the sources and tests are what they were then."""

    def __init__(self, directory):
        digest = hashlib.sha256(os.environ.get("RL_TEST_SERVER", "").encode())
        for path in sorted(copied_files()):
            if path != ROOT / "tests/passed.txt" and "__pycache__" not in path.parts:
                digest.update(f"{path.relative_to(ROOT)}\0".encode() + hashlib.sha256(path.read_bytes()).digest())
        directory.mkdir(parents=True, exist_ok=True)
        self.path = directory / f"found-{digest.hexdigest()[:16]}.txt"
        self.found = set(self.path.read_text().split()) if self.path.exists() else set()

    def note(self, name):
        with self.path.open("a") as file:
            file.write(f"{name}\n")

    def forget(self):
        self.path.unlink(missing_ok=True)


def attempt_all(mutations, sources, directory, jobs, on_found):
    """Prints a line for each mutation, and returns the names of those that were not found."""
    (directory / "seeds").mkdir(parents=True, exist_ok=True)
    sandboxes = queue.SimpleQueue()
    for number in range(min(jobs, len(mutations))):
        sandboxes.put(Sandbox(directory / str(number)))

    def found(mutation):
        sandbox = sandboxes.get()
        try:
            print(f"{mutation.name:34} {attempt(mutation, sources, sandbox, directory / 'seeds' / mutation.name)}", flush=True)
            on_found(mutation.name)
            return True
        except Failure as failure:
            print(f"{mutation.name:34} {failure}", flush=True)
            return False
        finally:
            sandboxes.put(sandbox)

    with ThreadPoolExecutor(jobs) as pool:
        return [each.name for each, was_found in zip(mutations, pool.map(found, mutations), strict=True) if not was_found]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help="only these mutations")
    parser.add_argument("--check", action="store_true", help="only check that each old text occurs exactly once")
    parser.add_argument("--since", metavar="COMMIT", help="only those in functions changed since COMMIT")
    parser.add_argument("--resume", action="store_true", help="skip those that an unfinished run has found on the same sources")
    parser.add_argument("--build-dir", type=Path, default=ROOT / "build/mutations")
    parser.add_argument("--jobs", type=int, default=1)
    options = parser.parse_args()

    known, sources = load(), Sources()
    for name in set(options.names) - known.keys():
        parser.error(f"no mutation is called {name}")
    mutations = [known[name] for name in options.names or known]
    if problems := stale(mutations, sources):
        print(*problems, sep="\n")
        return 1
    if options.check:
        print(f"all {len(mutations)} mutations apply")
        return 0
    if all(subprocess.run(["pkg-config", "--exists", lua], check=False).returncode for lua in ("lua5.1", "lua-5.1", "lua51")):
        print("SKIP: Lua 5.1 is not installed")
        return 77
    if options.since:
        mutations = affected(mutations, options.since)

    directory = options.build_dir.resolve()
    progress = Progress(directory)
    left = [each for each in mutations if not (options.resume and each.name in progress.found)]
    missed = attempt_all(left, sources, directory, options.jobs, progress.note)
    if missed:
        print("Not found:", *missed)
    elif options.resume:
        progress.forget()
    if len(left) < len(mutations):
        print(f"note: {len(mutations) - len(left)} mutations were found by an earlier run on the same sources")
    print(f"note: {len(mutations) - len(missed)} of {len(mutations)} mutations found; the tables have {len(known)}")
    return int(bool(missed))


if __name__ == "__main__":
    sys.exit(main())
