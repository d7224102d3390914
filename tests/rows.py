# SPDX-License-Identifier: MIT
"""Selects rows of rows.toml, runs them and sums up their results. tests/run.sh starts this, and describes its arguments."""

import argparse
import itertools
import os
import re
import shutil
import signal
import subprocess
import sys
import threading
import time
import tomllib
from collections import Counter
from dataclasses import dataclass, field, replace
from pathlib import Path

LOGS = Path("build/log")
RECORD = Path("tests/passed.txt")
BEGAN = time.monotonic()
TIMED_OUT = (124, 128 + signal.SIGKILL, -signal.SIGKILL)  # how timeout(1) ends
children = set()
record_lock = threading.Lock()


@dataclass(kw_only=True)
class Suite:
    name: str
    about: str
    width: int
    seconds: int
    select: list
    short: list = field(default_factory=list)
    without: list = field(default_factory=list)
    tier: str = "all"
    inputs: list = field(default_factory=list)
    build: str = "default"
    skips: str = ""
    packages: list = field(default_factory=list)
    needs: list = field(default_factory=list)


@dataclass(kw_only=True)
class Row:
    name: str
    about: str
    lane: str
    suites: list
    server: str = ""
    setup: str = ""
    wrapper: list = field(default_factory=list)
    reads: list = field(default_factory=list)
    excused: list = field(default_factory=list)


@dataclass
class Outcome:
    counts: Counter = field(default_factory=Counter)
    notes: list = field(default_factory=list)
    causes: list = field(default_factory=list)
    gaps: list = field(default_factory=list)
    took: float = 0
    cpu: float = 0

    def fail(self, *causes):
        self.counts["failed"] += 1
        self.causes += causes

    @property
    def result(self):
        return "FAILED" if self.counts["failed"] else "ok" if self.counts["passed"] else "skipped"


def load():
    rows = []
    for name, keys in tomllib.loads(Path("tests/rows.toml").read_text()).items():
        shared = {key: keys.pop(key) for key in ("build", "width", "seconds") if key in keys}
        suites = [Suite(name=each, **{"select": [each], **shared, **own}) for each, own in keys.pop("suites").items()]
        if keys["lane"] not in ("waits", "computes", "alone") or any(each.tier not in ("quick", "ci", "all") for each in suites):
            sys.exit(f"tests/rows.toml: {name} has an unknown lane or tier")
        rows.append(Row(name=name, suites=suites, **keys))
    return rows


def packages_sh(script, *arguments):
    """The command that runs a script with the functions of packages.sh."""
    return ["bash", "-c", f". tests/packages.sh && {script}", "bash", *arguments]


def say(text):
    print(f"{time.strftime('%T')} +{time.monotonic() - BEGAN:4.0f} s  {text}\n", end="", flush=True)


# ---- What has changed ----------------------------------------------------------------------------------------------------------


def git(*arguments):
    return subprocess.run(["git", *arguments], capture_output=True, text=True, check=False)


def is_known(commit):
    return git("rev-parse", "--quiet", "--verify", f"{commit}^{{commit}}").returncode == 0


def has_changed(commit, paths):
    return git("diff", "--quiet", commit, "--", *paths).returncode != 0


def checkout_problem():
    if not shutil.which("git"):
        return "git is not installed"
    top = git("rev-parse", "--show-toplevel")
    if top.returncode:
        return f"this is not a usable git checkout ({top.stderr.strip()})"
    if not Path(top.stdout.strip()).samefile("."):
        return f"this tree is not a git checkout of its own, but a part of {top.stdout.strip()}"
    return None


def ci_base():
    """Without that commit nothing would count as changed, and CI would pass without checking the change."""
    base = os.environ.get("CI_BASE") or re.findall(r"(?m)^\d\S* (\S+)", Path("tests/compat/releases.txt").read_text())[-1]
    problem = checkout_problem()
    if not problem and not is_known(base):
        is_shallow = git("rev-parse", "--is-shallow-repository").stdout.strip() == "true"
        problem = "this clone is shallow; run 'git fetch --unshallow'" if is_shallow else "git does not know that commit"
    if problem:
        sys.exit(f"--ci checks what has changed since {base} (CI_BASE, or else the last release), but {problem}.")
    return base


# ---- What has passed -----------------------------------------------------------------------------------------------------------


def last_passes():
    return dict(re.findall(r"(?m)^(\w+/\w+) (\w+)$", RECORD.read_text()))


def is_due(row, suite):
    commit = last_passes().get(f"{row.name}/{suite.name}")
    if not commit or not is_known(commit):
        return True
    code = [".", ":!docs", ":!*.md", f":!{RECORD}"]
    return has_changed(commit, code) or bool(row.reads and has_changed(commit, row.reads))


def clean_commit():
    """The commit that the tree equals, apart from the record itself, or None."""
    if checkout_problem():
        return None
    status = git("status", "--porcelain", "--untracked-files=all", "--", ".", f":!{RECORD}")
    return None if status.returncode or status.stdout else git("rev-parse", "HEAD").stdout.strip()[:12]


def record(row, suite, gaps, commit):
    """Notes the pass of a suite that began on this commit. Returns None, or why it does not count as a full one."""
    for gap in gaps:
        if not any(reason in gap for reason in row.excused):
            return gap
    if not commit or clean_commit() != commit:
        return "the tree is not one clean commit"
    with record_lock:
        comments = re.findall(r"(?m)^#.*\n", RECORD.read_text())
        passes = last_passes() | {f"{row.name}/{suite.name}": commit}
        RECORD.write_text("".join(comments + [f"{name} {passes[name]}\n" for name in sorted(passes)]))
    return None


# ---- Selecting -----------------------------------------------------------------------------------------------------------------


def is_in_tier(suite, tier):
    if tier == "ci" and suite.tier == "ci" and suite.inputs:
        return has_changed(os.environ["CI_BASE"], suite.inputs)
    return tier in ("all", suite.tier)


def chosen_suites(row, names, tier):
    """A row that is named runs in full, except in CI, if CI runs a part of it."""
    of_tier = [suite for suite in row.suites if is_in_tier(suite, tier)]
    if not names:
        return of_tier
    whole = [] if row.name not in names else of_tier if tier == "ci" and of_tier else row.suites
    return [suite for suite in row.suites if suite in whole or suite.name in names]


def excluded_by_default():
    """The suites that a plain `meson test` leaves out."""
    listed = re.search(r"exclude_suites: \[([^]]*)]", Path("tests/meson.build").read_text())[1]
    return re.findall(r"'(\w+)'", listed)


def queues(row, tier):
    """Yields a suite for each run of meson, and that run's arguments. A test that the row has already run is left out.

    Neighbours share a run, except in a full one, where each suite passes or fails by itself."""

    def shared(suite):
        own = suite.name if tier == "all" else ""
        return own, suite.build, suite.width, suite.skips, suite.without, suite.needs, bool(suite.select)

    done = {}
    for _, group in itertools.groupby(row.suites, shared):
        first, *others = group
        select = [name for suite in (first, *others) for name in (tier == "ci" and suite.short or suite.select)]
        without = first.without if select else excluded_by_default()
        arguments = [f"--suite={name}" for name in select] + [f"--no-suite={name}" for name in without + done.get(first.build, [])]
        arguments += [f"--num-processes={first.width}"] + ([f"--setup={row.setup}"] if row.setup else [])
        yield first, arguments
        done.setdefault(first.build, []).extend([] if without else select)


def server_variable(row):
    program = row.server.partition("=")[0]
    return {"RL_TEST_SERVER": f"{Path.cwd()}/build/conda/{row.server.replace('=', '-')}/bin/{program}"} if row.server else {}


def print_plan(rows, tier):
    lines = set()
    for row in rows:
        for suite, arguments in queues(row, tier):
            subprocess.run(["tests/builds.sh", "configure", suite.build], stdout=subprocess.DEVNULL, check=True)
            options = subprocess.check_output(["tests/builds.sh", "options", suite.build], text=True).strip()
            command = ["tests/run_tests.py", f"build/{suite.build}", "plan", f"--plan={options}", *arguments]
            lines.update(subprocess.check_output(command, env=os.environ | server_variable(row), text=True).splitlines())
    print(*sorted(lines), sep="\n")


# ---- Running -------------------------------------------------------------------------------------------------------------------


class Run:
    """One row on its way. Its commands share a log and a time limit."""

    def __init__(self, row, tier, missing):
        self.row, self.tier, self.missing = row, tier, missing
        self.outcome = Outcome()
        self.log = LOGS / f"{row.name}.log"
        self.began = time.monotonic()
        self.deadline = self.began + sum(suite.seconds for suite in row.suites)

    def command(self, *words):
        """Returns whether it has succeeded."""
        seconds = max(1, round(self.deadline - time.monotonic()))
        niceness = 10 if self.row.lane == "computes" else 0
        words = ["nice", f"-n{niceness}", "timeout", "--kill-after=20", str(seconds), *words]
        variables = os.environ | server_variable(self.row)
        with self.log.open("a") as log:
            child = subprocess.Popen(words, env=variables, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        children.add(child.pid)
        _, status, usage = os.wait4(child.pid, 0)
        children.discard(child.pid)
        child.returncode = os.waitstatus_to_exitcode(status)
        self.outcome.cpu += usage.ru_utime + usage.ru_stime
        if child.returncode in TIMED_OUT and time.monotonic() > self.deadline - 1:
            raise TimeoutError
        return child.returncode == 0

    def end_of_log(self, count):
        return self.log.read_text(errors="replace").splitlines()[-count:]

    def install_server(self):
        if not self.command(*packages_sh('conda_package "$1"', self.row.server)):
            self.outcome.fail(*self.end_of_log(10))
            return False
        version = subprocess.check_output([server_variable(self.row)["RL_TEST_SERVER"], "--version"], text=True)
        self.outcome.notes.append(" ".join(version.split()[:3]))
        return True

    def meson_test(self, suite, arguments):
        """Returns the lines that run_tests.py has left."""
        logbase = f"{self.row.name}-{suite.name}-{os.getpid()}"
        results = Path(f"build/{suite.build}/meson-logs/{logbase}.results")
        results.unlink(missing_ok=True)
        wrapper = self.row.wrapper if self.row.wrapper and self.command(*self.row.wrapper, "true") else []
        verbose = ["--verbose"] if suite.width <= 2 and not self.row.setup else []
        command = [*wrapper, "tests/run_tests.py", f"build/{suite.build}", logbase, *arguments, *verbose]
        passed = self.command("tests/builds.sh", "configure", suite.build) and self.command(*command)
        lines = results.read_text().splitlines() if results.exists() else []
        if not lines or not (passed or "failed" in lines):
            self.outcome.fail(*self.end_of_log(10))
        return lines

    def queue(self, suite, arguments):
        if lacking := self.missing.intersection(suite.needs):
            reason = f"{suite.name}: not installed: {', '.join(lacking)}"
            lines = ["skipped", f"note skipped: {reason}", f"gap {reason}"]
        else:
            lines = self.meson_test(suite, arguments)
        for word, _, text in (line.partition(" ") for line in lines):
            match word:
                case "note":
                    self.outcome.notes.append(text)
                case "cause":
                    self.outcome.causes.append(text)
                case "gap":
                    self.outcome.gaps.append(text)
                case _:
                    self.outcome.counts[word] += int(text or 1)
        skips = [line.removeprefix("note skipped: ") for line in lines if line.startswith("note skipped: ")]
        is_ci = self.tier == "ci" or bool(os.environ.get("CI"))
        if (suite.skips == "never" and skips) or (suite.skips and is_ci and "skipped" in lines):
            self.outcome.fail(*(f"this must not be skipped: {text}" for text in skips))

    def run_suite(self, suite, arguments):
        """A full run notes each pass as it comes."""
        began, before, earlier_gaps = time.monotonic(), self.outcome.counts.copy(), len(self.outcome.gaps)
        commit = clean_commit() if self.tier == "all" else None
        self.queue(suite, arguments)
        counts = self.outcome.counts - before
        gaps = [f"{name} is not installed" for name in sorted(self.missing.intersection(suite.packages))]
        if counts["failed"]:
            print("\n".join([f"---- the end of {self.log}", *self.end_of_log(80), "----\n"]), end="", flush=True)
        elif self.tier == "all" and (reason := record(self.row, suite, gaps + self.outcome.gaps[earlier_gaps:], commit)):
            self.outcome.notes.append(f"{suite.name} is not recorded in {RECORD}: {reason}")
        if len(self.row.suites) > 1:
            say(f"{self.row.name}: the queue of {suite.name} took {time.monotonic() - began:.0f} s")

    def finish(self):
        say(f"{self.row.name}: {' '.join(suite.name for suite in self.row.suites)} ...")
        self.log.write_text("")
        for name in sorted(self.missing.intersection(name for suite in self.row.suites for name in suite.packages)):
            self.outcome.notes.append(f"partly run: {name} is not installed")
        try:
            if not self.row.server or self.install_server():
                for suite, arguments in queues(self.row, self.tier):
                    self.run_suite(suite, arguments)
        except TimeoutError:
            self.outcome.fail("ran out of time", *self.end_of_log(10))
        self.outcome.took = time.monotonic() - self.began
        say(f"{self.row.name}: {self.outcome.result}, {self.outcome.took:.0f} s")
        return self.outcome


def install_packages(rows):
    """Returns those packages of the suites that could not be had."""
    suites = [suite for row in rows for suite in row.suites]
    own = sorted({name for suite in suites for name in suite.packages + suite.needs})
    beyond_core = "" if {suite.name for suite in suites} <= {"core", "toolchain"} else '"${ci_packages[@]}"'
    subprocess.run(packages_sh(f'packages_want "${{wanted_packages[@]}}" {beyond_core} "$@"', *own), check=True)
    say("packages are there")
    return set(subprocess.check_output(packages_sh('packages_missing "$@"', *own), text=True).split())


def stop(*_):
    for pid in list(children):
        os.kill(pid, signal.SIGTERM)
    os._exit(130)  # The lanes must not go on to their next command.


def run_rows(rows, tier):
    """Returns each row's outcome, by name."""
    missing = install_packages(rows)
    outcomes = {row.name: Outcome(Counter(failed=1), causes=["the runner has not finished this row"]) for row in rows}

    def run_lane(lane):
        for row in rows:
            if row.lane == lane:
                outcomes[row.name] = Run(row, tier, missing).finish()

    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, stop)
    for lanes in (("waits", "computes"), ("alone",)):
        threads = [threading.Thread(target=run_lane, args=(lane,)) for lane in lanes]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
    return outcomes


def print_summary(outcomes, tier):
    columns = ("passed", "failed", "skipped", "cases")
    print(f"\n{'row':10} {'result':8} {'took':>5} {'CPU':>5}", *(f"{word:>7}" for word in columns))
    for name, outcome in outcomes.items():
        counts = [f"{outcome.counts[word]:7}" for word in columns]
        print(f"{name:10} {outcome.result:8} {outcome.took:5.0f} {outcome.cpu:5.0f}", *counts)
        for note in outcome.notes:
            print(" " * 10, note)
    print(f"In all {time.monotonic() - BEGAN:.0f} s, and {sum(each.cpu for each in outcomes.values()):.0f} CPU seconds.\n")
    if tier != "all":
        print("More tests: tests/run.sh --list.")
    for name, outcome in outcomes.items():
        for cause in outcome.causes:
            print(f"{name} failed: {cause}")
    total = sum((outcome.counts for outcome in outcomes.values()), Counter())
    print(", ".join(f"{total[word]} {word}" for word in columns[:3]))
    return int(total["failed"] > 0)


def print_list(rows):
    for row in rows:
        print(f"{row.name}: {row.about}")
        for suite in row.suites:
            print(f"  {suite.name:10} {'ci, if changed' if suite.inputs else suite.tier:14} {suite.about}")


def run_only(names):
    subprocess.run(["tests/builds.sh", "configure", "default"], check=True)
    status = 0
    for name in names:
        logbase = f"only-{os.getpid()}"
        results = Path(f"build/default/meson-logs/{logbase}.results")
        results.unlink(missing_ok=True)
        status |= subprocess.run(["tests/run_tests.py", "build/default", logbase, "--only", name], check=False).returncode != 0
        for note in re.findall(r"(?m)^note (.*)", results.read_text() if results.exists() else ""):
            print(note, flush=True)
    return status


def main():
    parser = argparse.ArgumentParser(prog="tests/run.sh", add_help=False, allow_abbrev=False)
    parser.add_argument("names", nargs="*")
    modes = parser.add_mutually_exclusive_group()
    for tier in ("ci", "all"):
        modes.add_argument(f"--{tier}", dest="tier", action="store_const", const=tier, default="quick")
    modes.add_argument("--due", action="store_true")
    modes.add_argument("--only", nargs="+")
    for option in ("--list", "--plan"):
        parser.add_argument(option, action="store_true")
    options = parser.parse_intermixed_args()
    table, tier = load(), "all" if options.due else options.tier
    os.environ["RL_TEST_TIER"] = tier
    known = dict.fromkeys(each.name for row in table for each in (row, *row.suites))
    for name in set(options.names) - known.keys():
        parser.error(f"no row or suite is called {name}; they are: {' '.join(known)}")
    if options.due:
        if problem := checkout_problem():
            sys.exit(f"--due compares with the commits in {RECORD}, but {problem}.")
        table = [replace(row, suites=[suite for suite in row.suites if is_due(row, suite)]) for row in table]
    if options.list and options.due:
        return print("".join(f"{row.name}/{suite.name}\n" for row in table for suite in row.suites), end="")
    if options.list:
        return print_list(table)
    LOGS.mkdir(parents=True, exist_ok=True)
    if options.only:
        subprocess.run(packages_sh('packages_want "${wanted_packages[@]}"'), check=True)
        return run_only(options.only)
    if tier == "ci":
        subprocess.run(packages_sh("packages_want git"), check=True)
        os.environ["CI_BASE"] = ci_base()
    rows = [replace(row, suites=suites) for row in table if (suites := chosen_suites(row, options.names, tier))]
    if options.plan:
        return print_plan(rows, tier)
    return print_summary(run_rows(rows, tier), tier)


if __name__ == "__main__":
    sys.exit(main())
