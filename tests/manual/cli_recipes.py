#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Runs each recipe of docs/cli.md, and the guide's daemon, through an old restart, a dead first server and an overrun.

usage: cli_recipes.py TOOL LIBRARY [--real-times]

The page's times are checked against its own rules, and then shortened. --real-times runs the scheduled jobs with them unchanged.
The hosts have the page's config file. A lower max_ttl_ms shortens their grace periods too, except with --real-times and in the
cases that end with /defaults. Each case has its own servers, and all run at once.
The cases that begin with printed_job run the guide's samples unchanged. The other daemon cases shorten its times.
RL_TEST_CASE selects cases.
"""

import contextlib
import functools
import os
import pty
import re
import select
import signal
import sys
import tempfile
import time
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "support"))
from cases import Case, run_cases
from deployments import Sentinel, Servers
from processes import ROOT, background, eventually, expect, expect_equal, output, run
from proxy import Proxy
from redis_server import ask

TOOL, LIBRARY = (Path(path).resolve() for path in sys.argv[1:3])
REAL_TIMES = "--real-times" in sys.argv
MAX_TTL_S = 30
TTL_S, WAIT_S = MAX_TTL_S if REAL_TIMES else 6, 10
PAGE = (ROOT / "docs/cli.md").read_text()
GUIDE = (ROOT / "docs/guide.md").read_text()
PRINTED_TTL_S = int(re.search(r"request.ttl_ms = (\d+)000;", GUIDE)[1])
SECTIONS = dict(section.split("\n", 1) for section in PAGE.split("\n## ")[1:])
GRACE = r"redlatch: waiting for \w+, in a grace period: a server is new or has lost data .*\nredlatch: hint: .*\n"
PERIOD_S = 86400  # of the nightly job
THREE_HOSTS = ("locks",) * 3  # their config files
UNFINISHED = r"nightly:\d+ is unfinished\n"
ERROR = r"nightly:\d+: .+\n"
DAEMON_SOURCE = """
#include <redlatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>
static int hangs, steps;
static int do_some_work(void)
{
    if (!steps++)
        puts("ran");
    usleep(10000);
    return hangs;
}
int main(int argc, char **argv)
{
    rl_client *client;
    rl_options options;
    char buffer[4096];
    const char *urls;
    time_t due = atoll(getenv("DUE"));
    hangs = argc > 1;
    setvbuf(stdout, NULL, _IOLBF, 0);
    rl_options_init(&options);
    options.node_timeout_ms = options.cleanup_timeout_ms = 5000;
    if (rl_options_read(getenv("REDLATCH_CONFIG"), &options, buffer, sizeof buffer, &urls, NULL) ||
        rl_client_new(urls, &options, &client, NULL))
        return 2;
    %s
    rl_client_free(client);
    return 0;
}
"""
LITE_SOURCE = """
#include <redlatch_lite.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>
static int do_some_work(void)
{
    puts("ran");
    return 0;
}
int main(int argc, char **argv)
{
    rl_client *client;
    rl_options options;
    time_t due = atoll(getenv("DUE"));
    setvbuf(stdout, NULL, _IOLBF, 0);
    rl_options_init(&options);
    options.node_timeout_ms = 5000;
    if (rl_client_new(argv[1], &options, &client, NULL))
        return 2;
    %s
    rl_client_free(client);
    return 0;
}
"""
LATENESS_S = 60  # that the guide allows a host with lite

# ---- The page ----


def block(language, containing):
    (text,) = (text for text in re.findall(rf"```{language}\n(.*?)```", PAGE + GUIDE, re.DOTALL) if containing in text)
    return re.sub(r"(?m)^(.*REDLATCH_CONFIG=locks|PATH=.*)\n", "", text)


def config_file(urls, defaults):
    text = re.sub(r"urls = .*", f"urls = {urls}", block("ini", "urls"))
    return text if defaults or REAL_TIMES else f"{text}max_ttl_ms = {TTL_S}000\n"


def seconds(line, flag):
    found = re.search(rf" {flag} (\d+)([smh]) ", line)
    return int(found[1]) * {"s": 1, "m": 60, "h": 3600}[found[2]] if found else 0


def shortened(script):
    """The node timeout is raised, so that a busy machine does not look like an outage."""
    script = re.sub(r"redlatch (run|elect|lock|extend)( -t \w+)?", rf"redlatch \1 -t {TTL_S}s", script)
    if not REAL_TIMES:
        script = re.sub(r" -w \w+", f" -w {WAIT_S}s", script)
    return re.sub(r"redlatch (?!elect)\w+", r"\g<0> --node-timeout 5s", script)


def job_times():
    patterns = r"wait_ms = (\d+)", r"max_hold_ms = (\d+)", r"rl_release_after\(lock, (\d+)"
    return [int(re.search(pattern, block("c", "rl_release_after"))[1]) for pattern in patterns]


def times_follow_the_rules():
    expect("max_ttl" not in block("ini", "urls"), "the config file has another max_ttl_ms")
    for line in re.findall(r"redlatch run .*-w .*", PAGE):
        expect(seconds(line, "-w") >= MAX_TTL_S + 3, f"a grace period outlasts the wait: {line}")
    lines = block("crontab", "").splitlines()
    for line in lines:
        period = 60 * int(line.split()[0].partition("/")[2] or 1)
        expect_equal(seconds(line, "--every"), period, line)
        expect(0 < seconds(line, "--max-time") < period - MAX_TTL_S - (seconds(line, "-t") or MAX_TTL_S) / 4, line)
    wait_ms, max_hold_ms, _ = job_times()
    expect(1000 * (MAX_TTL_S + 3) <= wait_ms < 1000 * PERIOD_S - max_hold_ms, "the times of the daemon")
    expect(lines[0] in (ROOT / "docs/man/redlatch.1").read_text(), "the man page has another crontab line")
    expect_equal(len(SECTIONS), 6, "the number of recipes, each of which needs a case here")


def waiting_daemon():
    """With an argument, its job never ends. If that is "hang", it is stopped well after the waits."""
    code = block("c", "rl_release_after")
    code = code.replace("max_hold_ms = ", f'max_hold_ms = hangs && !strcmp(argv[1], "hang") ? {WAIT_S + TTL_S}000 : ')
    if REAL_TIMES:
        return code
    return re.sub(r"ttl_ms = \d+", f"ttl_ms = {TTL_S}000", re.sub(r"wait_ms = \d+", f"wait_ms = {WAIT_S}000", code))


def build_daemon(path, code):
    path.with_suffix(".c").write_text(DAEMON_SOURCE % code)
    output("cc", f"-I{ROOT}/include", f"{path}.c", LIBRARY, f"-Wl,-rpath,{LIBRARY.parent}", "-o", path)


def build_lite_job(path):
    path.with_suffix(".c").write_text(LITE_SOURCE % block("c", "time(NULL) < "))
    output("cc", f"-I{ROOT}/lite", f"{path}.c", ROOT / "lite/redlatch_lite.c", "-lhiredis", "-pthread", "-o", path)


# ---- Hosts and faults ----


class Hosts:
    """Shells on a deployment that has granted locks before. The page's jobs note each run in a file, and hang in an overrun."""

    def __init__(self, stack, fault, defaults):
        self.stack = stack
        servers = Sentinel(epoch=0, replicas=1) if fault == "old_failover" else Servers(3 if "three" in fault else 1)
        self.servers = stack.enter_context(servers)
        self.overruns, self.in_grace = fault == "overrun", fault.startswith("old_")
        self.due = 20000 * PERIOD_S
        self.log = servers.directory / "runs"
        self.log.touch()
        for job in ("report.sh", "poll.sh", "mailer"):
            self.write_job(job, "exec sleep 600" if self.overruns else "")
        self.config = servers.directory / ".config/redlatch/locks.conf"
        self.config.parent.mkdir(parents=True)
        self.config.write_text(config_file(servers.urls, defaults))
        eventually(lambda: self.run("redlatch trust --vouch --yes")[0] == 0, "the servers to be vouched for")
        expect_equal(self.run("redlatch run earlier true")[0], 0, "the status before the fault")
        if fault == "dead_first_of_three":
            self.stop(servers.sockets[0])
        elif fault == "old_failover":
            self.fail_over()
        elif self.in_grace:
            servers.restart()
        if self.in_grace:
            time.sleep(TTL_S + 1)  # A grace period that had begun with the fault would now be over.

    def write_job(self, name, rest):
        (self.servers.directory / name).write_text(f"#!/bin/sh\necho ran >>runs\n{rest}\n")
        (self.servers.directory / name).chmod(0o755)

    def stop(self, path):
        ask(path, "SHUTDOWN", "NOSAVE")
        eventually(lambda: not path.exists(), "the server's end")

    @contextlib.contextmanager
    def stalled(self):
        pid = int(re.search(r"process_id:(\d+)", ask(self.servers.sockets[0], "INFO", "server"))[1])
        os.kill(pid, signal.SIGSTOP)
        try:
            yield
        finally:
            os.kill(pid, signal.SIGCONT)

    def fail_over(self):
        def sentinel(command):
            return run("redis-cli", "-p", self.servers.sentinel_port, "SENTINEL", command, "locks").stdout.split()

        eventually(lambda: len(self.servers.canaries()) == 2, "the replica's canary")
        eventually(lambda: sentinel("FAILOVER") == ["OK"], "a failover")
        eventually(lambda: str(self.servers.ports[1]) in sentinel("MASTER"), "the new primary")
        self.stop(self.servers.sockets[0])

    def start(self, script, shorten=shortened):
        env = {"PATH": f"{TOOL.parent}:{os.environ['PATH']}", "TERM": "xterm"}
        env |= {"HOME": str(self.servers.directory), "REDLATCH_CONFIG": "locks", "DUE": str(self.due)}
        command = f'cd "$0" || exit; exec 2>&1; {shorten(script)}'
        return self.stack.enter_context(background("sh", "-c", command, self.servers.directory, env=env))

    def run(self, script):
        return result(self.start(script))

    def hold(self, name):
        holder = self.start(f"exec redlatch run {name} sh -c 'echo held; exec sleep 600'")
        expect("held\n" in iter(holder.stdout.readline, ""), f"{name} was not granted")
        return holder

    def runs(self):
        return len(self.log.read_text().split())

    def notice(self):
        return GRACE if self.in_grace else ""


def result(process):
    said = process.communicate(timeout=420 if REAL_TIMES else 240)[0]
    return process.returncode, said


def expect_result(actual, status, pattern):
    expect(actual[0] == status and re.fullmatch(pattern, actual[1]), f"{actual} instead of {status} and {pattern!r}")


def on_three_hosts(hosts, command):
    return sorted(map(result, [hosts.start(command) for _ in range(3)]))


# ---- The recipes ----


def run_a_command(hosts):
    script = "set -e\n" + block("sh", "echo deploying")
    if hosts.overruns:
        hosts.hold("deploy")
        expect_result(hosts.run(script), 75, r"redlatch: deploy: held by .*\n")
    else:
        expect_result(hosts.run(script), 0, hosts.notice() + r"deploying\ntoken \d+\n")


def cron_command(hosts, index):
    command = block("crontab", "").splitlines()[index].split(maxsplit=5)[5]
    return re.sub(r"--max-time \w+", "--max-time 3s", command) if hosts.overruns else command


def without_notice(results):
    """Each host that has waited for a grace period says so once."""
    return [(status, re.sub(f"^{GRACE}", "", said)) for status, said in results]


def expect_one_run(hosts, command):
    results = on_three_hosts(hosts, command)
    if hosts.in_grace:
        expect(any(said for _, said in results), "no host has said why it waits")
        results, hosts.in_grace = without_notice(results), False
    *others, last = results
    expect_equal(hosts.runs(), 1, f"the runs, after {[*others, last]}")
    expect_equal(others, [(0, "")] * 2, "the results of the others")
    expect_result(last, *((124, r"redlatch: .*--max-time.*\n") if hosts.overruns else (0, "")))


def cron(hosts):
    expect_one_run(hosts, cron_command(hosts, 0))


def cron_every_minute(hosts):
    expect_one_run(hosts, cron_command(hosts, 1))


def cron_in_an_outage(hosts):
    hosts.servers.stop()
    started = [hosts.start(cron_command(hosts, 0)) for _ in range(3)]
    time.sleep(15)
    hosts.servers.start()
    expect_equal((without_notice(map(result, started)), hosts.runs()), ([(0, "")] * 3, 1), "the results and the runs")


def cron_holds_beyond_max_ttl(hosts):
    command = cron_command(hosts, 0)
    expect_one_run(hosts, command)
    time.sleep(TTL_S + 1)
    expect_one_run(hosts, command)


def cron_with_a_late_host(hosts):
    """The late host comes shortly before the end of the hold."""
    expect_one_run(hosts, cron_command(hosts, 0))
    hosts.servers.command("PEXPIRE", "rl:report", 30000)
    expect_one_run(hosts, cron_command(hosts, 0))


def cron_before_a_crash(hosts):
    """The job lasts until the others have left, so none of them is there when the crash loses its key."""
    hosts.write_job("report.sh", "until [ -e end ]; do sleep 0.2; done")
    hosts.servers.command("SAVE")
    started = [hosts.start(cron_command(hosts, 0)) for _ in range(3)]
    eventually(lambda: sum(host.poll() is None for host in started) == 1, "the exit of two hosts")
    (hosts.servers.directory / "end").touch()
    expect_equal((list(map(result, started)), hosts.runs()), ([(0, "")] * 3, 1), "the results and the runs")
    hosts.stop(hosts.servers.sockets[0])
    hosts.servers.start()
    expect_result(hosts.run(cron_command(hosts, 0)), 0, GRACE)
    expect_equal(hosts.runs(), 2, "the runs with a host that starts after the crash")


def cron_in_the_next_period(hosts):
    period_s = 60 if REAL_TIMES else 30
    command, due = cron_command(hosts, 1).replace("--every 1m", f"--every {period_s}s"), time.monotonic() + period_s
    command = re.sub(r"--max-time \w+", f"--max-time {period_s // 3}s", command)
    expect_one_run(hosts, command)
    hosts.log.write_text("")
    time.sleep(max(0, due - time.monotonic()))
    expect_one_run(hosts, command)


def cron_without_a_wait(hosts):
    """This line has -n and --at-least in place of --every. The hosts come in turn, since nothing retries a split vote."""
    command = cron_command(hosts, 0).replace("--every 5m", "-n --max-ttl 2m --exit-busy 0 --at-least 2m")
    first, second = hosts.run(command), hosts.run(command)
    expect_equal(hosts.runs(), 0 if hosts.in_grace else 1, "the runs")
    if hosts.in_grace:
        expect_result(first, 75, r"redlatch: report: .*grace period.*\n.*precaution.*\n.*use -w 12\ds\n.*can run twice.*\n")
    else:
        expect_equal((first[0], second), (124 if hosts.overruns else 0, (0, "")), "the results")


def advised_wait(hosts):
    """A second restart brings back the situation in which the advice was given."""
    advice = re.search(r"-w \w+", hosts.run("redlatch run -n job true")[1])
    expect(advice, "no wait is named")
    hosts.servers.restart()
    expect_result(result(hosts.start(f"redlatch run -t {TTL_S}s {advice[0]} job true", shorten=str)), 0, GRACE)


def advised_timeout(hosts):
    """A node timeout has to fit into the leader's ttl."""
    with hosts.stalled():
        candidate = hosts.start("exec redlatch elect --once first true", shorten=str)
        hint = next(line for line in candidate.stdout if "--node-timeout" in line)
    flags = " ".join(re.findall(r"--[a-z-]+ [\d.]+m?s", hint))
    expect_result(result(hosts.start(f"redlatch elect --once {flags} second echo led", shorten=str)), 0, "(?s).*led\n.*")


def daemon(hosts):
    results = on_three_hosts(hosts, f"'{DAEMON}'" + (" hang" if hosts.overruns else ""))
    expect_equal(results[:2], [(0, ""), (0, "")], "the results of the others")
    expect_result(results[2], 0, f"ran\n{UNFINISHED}({ERROR})?" if hosts.overruns else "ran\n")


def daemon_that_waits_too_briefly(hosts):
    """Its wait is shortened, but the grace period is not."""
    expect_result(hosts.run(f"'{DAEMON}'"), 0, r"nightly:\d+: .*grace period.*\n")


def daemon_in_a_stall(hosts):
    """The server resumes once the job has stopped for its short lease, so the hold may succeed, and only the sample can tell."""
    daemon = hosts.start(f"exec '{DAEMON}' stall")
    expect_equal(daemon.stdout.readline(), "ran\n", "the first line")
    with hosts.stalled():
        line = daemon.stdout.readline()
        expect(re.fullmatch(UNFINISHED, line), f"the line in the stall is {line!r}")
    said = daemon.stdout.read()
    expect_result((daemon.wait(), said), 0, f"({ERROR})?")


def times_left_ms(hosts):
    return [*map(int, hosts.servers.command("PTTL", f"rl:nightly:{hosts.due}"))]


def job_is_held(hosts):
    """Does a majority have the hold? This first waits for what an earlier round has left: requests on their way, and leases."""
    eventually(lambda: all("connected_clients:1\r" in info for info in hosts.servers.command("INFO", "clients")), "idle servers")
    eventually(lambda: not any(0 <= ms <= 1000 * MAX_TTL_S for ms in times_left_ms(hosts)), "the end of all leases")
    return sum(ms > 0 for ms in times_left_ms(hosts)) > hosts.servers.count / 2


def job_round(hosts, configs=THREE_HOSTS):
    """Runs the sample on three hosts at once, and returns whether the job is held afterwards."""
    was_held = job_is_held(hosts)
    results = [*map(result, [hosts.start(f"REDLATCH_CONFIG={config} '{PRINTED_JOB}'") for config in configs])]
    for each in results:
        expect_result(each, 0, f"(ran\n)?({ERROR})?")
    said = [text for _, text in results]
    runs = sum(text.startswith("ran\n") for text in said)
    expect(was_held or any(said), "the job has run nowhere, and no host has reported an error")
    expect(runs <= (0 if was_held else 1), f"the job was repeated: {said}")
    is_held = job_is_held(hosts)
    expect(is_held or "ran\n" not in said, "the winner has left no hold, and has not said so")
    expect(was_held or runs or not is_held, "the job is held, but has not run")
    return is_held


def hold_job(hosts, configs=THREE_HOSTS):
    """On a busy machine, a round may end with an error instead."""
    eventually(lambda: job_round(hosts, configs), "a run that leaves a hold")


def printed_job_with_a_late_host(hosts):
    hold_job(hosts)
    expect(job_times()[1] < max(times_left_ms(hosts)) <= job_times()[2], "the hold has another length")
    time.sleep(PRINTED_TTL_S + 1)
    expect(job_is_held(hosts), "the hold has ended with the lease")
    job_round(hosts)
    hosts.due += PERIOD_S  # The earlier hold is still there, and must not keep this period's job out.
    hold_job(hosts)


def printed_job_through_restarts(hosts):
    """The job has yet to run at the first restart. The second keeps its hold, the third empties one server, and the last all."""
    hosts.config.write_text(f"{hosts.config.read_text()}max_ttl_ms = {PRINTED_TTL_S}000\n")
    for emptied in [], [], hosts.servers.sockets[:1], hosts.servers.sockets:
        for path in emptied:
            ask(path, "FLUSHALL")
        hosts.servers.restart()
        hold_job(hosts)


def printed_job_with_split_votes(hosts):
    """Each host is beside one server, which grants it the lock before the others' requests arrive. The wait resolves that."""
    near = hosts.servers.members
    far = [Proxy(hosts.stack, server, path=server.socket.with_suffix(".far"), up=0.3, down=0.3) for server in near]
    for zone in range(3):
        urls = ",".join((near if index == zone else far)[index].url for index in range(3))
        hosts.config.with_stem(f"zone{zone}").write_text(f"urls = {urls}\nnode_timeout_ms = 2500\n")
    for _ in range(3):
        hold_job(hosts, [f"zone{zone}" for zone in range(3)])
        hosts.due += PERIOD_S


def printed_job_of_lite(hosts):
    """Three hosts start together, and a fourth is as late as the guide allows. `due` is long past, and only names the lock."""
    command = f"exec '{LITE_JOB}' '{hosts.servers.urls}'"
    started = [hosts.start(command) for _ in range(3)]
    time.sleep(LATENESS_S)
    started.append(hosts.start(command))
    expect_equal(sorted(map(result, started)), [(0, "")] * 3 + [(0, "ran\n")], "the results")


def service(hosts):
    """In an overrun, the service keeps its place for longer than the ttl."""
    hosts.write_job("mailer", "until rm stop 2>/dev/null; do sleep 0.2; done")
    candidates = [hosts.start(block("sh", "./mailer")) for _ in range(2)]
    eventually(hosts.runs, "a leader")
    if hosts.overruns:
        time.sleep(TTL_S + 1)
    expect_equal(hosts.runs(), 1, "the number of services")
    for runs in (1, 2):
        eventually(lambda runs=runs: hosts.runs() == runs, "the next leader")
        (hosts.servers.directory / "stop").touch()
    statuses, texts = zip(*map(result, candidates), strict=True)
    expect(statuses == (0, 0) and ("grace period" in "".join(texts)) == hosts.in_grace, f"{statuses}: {texts}")


def wait_until_free(hosts):
    if hosts.overruns:
        hosts.hold("deploy")
    expected = (75, r"redlatch: deploy: held by .*\n") if hosts.overruns else (0, hosts.notice() + "nobody is deploying\n")
    expect_result(hosts.run(block("sh", "redlatch wait")), *expected)


def lock_across_a_script(hosts):
    script = block("sh", "redlatch unlock")
    if hosts.overruns:
        late = script.replace("redlatch extend", "redlatch wait counter; redlatch extend")
        expect_result(hosts.run(late), 79, r"redlatch: counter: lock lost.*\n.*ttl may have run out; 'redlatch run' renews.*\n")
    else:
        expect_result(hosts.run(script), 0, hosts.notice())


def watch(hosts):
    if not hosts.in_grace:
        hosts.hold("deploy")
    if hosts.overruns:
        time.sleep(TTL_S + 1)
    ours, theirs = pty.openpty()
    hosts.stack.callback(os.close, ours)
    hosts.stack.callback(os.close, theirs)
    hosts.start(f"exec {re.search('`(.*?)`', SECTIONS['Watch the locks'])[1]} >{os.ttyname(theirs)}")
    wanted = "Grace period on" if hosts.in_grace else ("1 of 1" if hosts.overruns else "2 of 3") + ".*deploy +held"
    screen = bytearray()

    def shows_it():
        screen.extend(os.read(ours, 4096) if select.select([ours], [], [], 0)[0] else b"")
        return re.search(wanted.encode(), screen, re.DOTALL)

    eventually(shows_it, wanted)


def run_case(recipe, fault, defaults):
    with contextlib.ExitStack() as stack:
        recipe(Hosts(stack, fault, defaults))


def cases():
    scheduled = [cron, cron_every_minute, daemon]
    pairs = [(recipe, fault) for recipe in scheduled for fault in ("old_restart", "old_restart_of_three", "old_failover")]
    with_defaults = []
    if not REAL_TIMES:
        faults = "old_restart", "dead_first_of_three", "overrun"
        others = [run_a_command, service, wait_until_free, lock_across_a_script, watch]
        pairs += [(recipe, fault) for recipe in scheduled + others for fault in faults]
        pairs += [(cron_without_a_wait, fault) for fault in faults]
        pairs += [(advised_wait, "old_restart")]
        with_defaults += [(cron_every_minute, "old_restart"), (advised_timeout, "none")]
        with_defaults += [(daemon_that_waits_too_briefly, "old_restart"), (printed_job_with_split_votes, "none_of_three")]
        for recipe in printed_job_with_a_late_host, printed_job_through_restarts, printed_job_of_lite:
            with_defaults += [(recipe, "none"), (recipe, "none_of_three")]
    for recipe in cron, cron_in_an_outage, cron_holds_beyond_max_ttl:
        pairs += [(recipe, "none"), (recipe, "none_of_three")]
    pairs += [(cron_with_a_late_host, "none"), (cron_before_a_crash, "none"), (daemon_in_a_stall, "none")]
    pairs += [(cron_in_the_next_period, "old_restart")]
    named = {"times_follow_the_rules": times_follow_the_rules}
    for suffix, some in ("", pairs), ("/defaults", with_defaults):
        for recipe, fault in some:
            named[f"{recipe.__name__}/{fault}{suffix}"] = functools.partial(run_case, recipe, fault, bool(suffix))
    return named


def main():
    build_daemon(DAEMON, waiting_daemon())
    build_daemon(PRINTED_JOB, block("c", "rl_release_after"))
    build_lite_job(LITE_JOB)
    return run_cases([Case(*each) for each in cases().items()], side_by_side=None)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as directory:
        DAEMON, PRINTED_JOB, LITE_JOB = (Path(directory, name) for name in ("daemon", "printed_job", "lite_job"))
        sys.exit(main())
