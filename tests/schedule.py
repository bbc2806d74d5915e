#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the tests that ctest lists, and starts each only when the processors have time for it.

gtm detects failures by time, so a starved cluster rightly changes its answers. ctest starts a fixed number of tests, however slow or
busy the machine is. Tests that only compute run at idle priority here, in the time that the others leave.
BUILD/results.tsv gets each test's result, seconds and CPU seconds.

A plan is a file NAME.json with what `ctest --show-only=json-v1` has printed, perhaps for another folder or for the long forms. Its
results go to NAME.tsv. One run of several plans is faster than a run of each, which would end with a few tests on idle processors.
"""
import argparse
import collections
import contextlib
import ctypes
import faulthandler
import gc
import importlib
import json
import math
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import time

CORES = os.sched_getaffinity(0)
BUSY_MAX = 0.85 * len(CORES)
NEW_CLUSTER_CORES, NEW_TEST_CORES = 0.5, 0.25  # assumed until the average includes the test
LIGHT_TEST_S = 30
BACKGROUND_LABELS = {"sim", "lint", "fuzz"}
IDLE, STALLS = (str(pathlib.Path(__file__).resolve().parent / name) for name in ("idle", "stalls.py"))
CLEAN_UP_S = 30
TIMED_OUT = 124
PR_SET_PDEATHSIG, PR_SET_CHILD_SUBREAPER = 1, 36
PYTEST = [sys.executable, "-m", "pytest"]
PRELOADED = """pytest dns.query dns.zone dns.dnssec http.server urllib.request concurrent.futures.thread yaml pdb doctest unittest.mock
    xml.etree.ElementTree psycopg2 pymysql redis jsonschema statistics secrets"""
PROPERTIES = {"WORKING_DIRECTORY", "ENVIRONMENT", "LABELS", "RUN_SERIAL", "COST", "PROCESSORS", "SKIP_RETURN_CODE", "TIMEOUT"}
SELECTORS = ("-R", "-E", "-L", "-LE", "-I")
OTHER_LENGTH = ("in tests/run --long", "the short run has it")


class Test:
    def __init__(self, listed, stall_seed, results, prefix):
        stall_seed = stall_seed or listed.get("stalls")
        properties = {p["name"]: p["value"] for p in listed["properties"]}
        if unknown := properties.keys() - PROPERTIES:
            sys.exit(f"{listed['name']}: tests/schedule.py does not support the property {min(unknown)}: remove it, or add it there")
        self.name = listed["name"] + (f"/stalls-{stall_seed}" if stall_seed else "")
        self.listed_name, self.title, self.results = listed["name"], prefix + self.name, results
        self.command = listed.get("command", ["sh", "-c", "echo The test is not built.; exit 1"])
        self.folder = properties["WORKING_DIRECTORY"]
        self.environment = dict(pair.split("=", 1) for pair in properties.get("ENVIRONMENT", []))
        self.background = bool(BACKGROUND_LABELS & set(properties.get("LABELS", [])))
        self.alone, self.cost = properties.get("RUN_SERIAL", False), properties.get("COST", 0)
        self.jobs, self.skip_code = properties.get("PROCESSORS", 1), properties.get("SKIP_RETURN_CODE")
        self.cores = NEW_CLUSTER_CORES if self.jobs > 1 or self.cost > LIGHT_TEST_S else NEW_TEST_CORES
        self.timeout_s = int(properties.get("TIMEOUT", 1500)) * (10 if self.background else 1)
        self.stall_seed, self.output, self.began = stall_seed, None, None


class Load:
    """A moving average of the cores that work at normal priority, for tests or for anything else."""

    def __init__(self):
        self.cores, self.at, self.ticks = 0.0, time.monotonic(), self.read()

    @staticmethod
    def read():
        rows = [line.split() for line in pathlib.Path("/proc/stat").read_text().splitlines() if re.match(r"cpu\d", line)]
        user, nice, system, idle, iowait, irq, softirq = (sum(int(row[n]) for row in rows if int(row[0][3:]) in CORES) for n in range(1, 8))
        return user + system + irq + softirq, nice + idle + iowait

    def now(self, average_s):
        if (elapsed := time.monotonic() - self.at) >= 0.2:
            before, self.ticks, self.at = self.ticks, self.read(), self.at + elapsed
            busy, spare = self.ticks[0] - before[0], self.ticks[1] - before[1]
            self.cores += (len(CORES) * busy / max(busy + spare, 1) - self.cores) * (1 - math.exp(-elapsed / average_s))
        return self.cores


def averaging_s(running, now):
    """Long tests have long lulls. A test that started in one would starve them all for minutes."""
    ages_s = [now - test.began for test in running if not test.background]
    return min(max(3, sum(ages_s) / max(len(ages_s), 1) / 10), 20)


def may_start(test, running, busy_cores, jobs, now):
    others = [other for other in running if other.background == test.background]
    if not others or test.background:
        return len(others) < min(jobs, len(CORES))
    if any(each.alone for each in (test, *others)) or test.jobs + sum(other.jobs for other in others) > jobs:
        return False
    return busy_cores + sum(other.cores * math.exp((other.began - now) / averaging_s(others, now)) for other in others) < BUSY_MAX


def preload():
    """pytest's files are forked from this process, which saves each of them these imports."""
    sys.path.pop(0)  # the folders of tests/ are no packages
    sys.modules["requests"] = None  # see e2e/conftest.py
    for name in PRELOADED.split():
        with contextlib.suppress(ImportError):
            importlib.import_module(name)
    del sys.modules["requests"]
    gc.freeze()


def execute(test):
    os.setpgid(0, 0)
    os.chdir(test.folder)
    os.environ.update(test.environment)
    os.environ["PATH"] += f":{os.environ.get('GTM_TOOLS', '/opt/gtm-tools')}/bin"  # deploy/install-deps --tools
    if test.command[:3] == PYTEST:
        os.environ["PYTEST_DISABLE_PLUGIN_AUTOLOAD"] = "1"
        sys.dont_write_bytecode = True
        faulthandler.register(signal.SIGINT, os.dup(2), chain=True)  # a timeout shows where the test was
        gc.set_threshold(20000)
        sys.exit(importlib.import_module("pytest").main([*test.command[3:], "-rfEs"]))
    for ignored_by_python in (signal.SIGPIPE, signal.SIGXFSZ):
        signal.signal(ignored_by_python, signal.SIG_DFL)
    command = [IDLE] * test.background + test.command
    os.execvp(command[0], command)


def supervise(test):
    """Adopts the test's orphans, so that their CPU time counts and none runs on. A timeout or the scheduler's end interrupts the test."""
    os.setsid()
    for number, file in enumerate((os.open(os.devnull, os.O_RDONLY), test.output.fileno(), test.output.fileno())):
        os.dup2(file, number)
    prctl = ctypes.CDLL(None).prctl
    prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    signal.signal(signal.SIGINT, signal.default_int_handler)
    for ignored_by_nohup in (signal.SIGHUP, signal.SIGQUIT):
        signal.signal(ignored_by_nohup, signal.SIG_DFL)
    pid = os.fork() or execute(test)
    if test.stall_seed:
        os.posix_spawn(STALLS, [STALLS, test.name], os.environ)
    sent = []

    def interrupt(*_):
        sent.append(signal.SIGKILL if sent else signal.SIGINT)
        os.kill(pid if test.command[:3] == PYTEST else -pid, sent[-1])  # fixtures stop their servers in order
        signal.alarm(CLEAN_UP_S)
    signal.signal(signal.SIGALRM, interrupt)
    signal.alarm(test.timeout_s)
    prctl(PR_SET_PDEATHSIG, signal.SIGALRM, 0, 0, 0)
    while (ended := os.wait())[0] != pid:
        pass
    signal.signal(signal.SIGALRM, signal.SIG_IGN)
    while orphans := pathlib.Path("/proc/thread-self/children").read_text().split():
        for orphan in orphans:
            os.kill(int(orphan), signal.SIGKILL)
        os.wait()
    code = os.waitstatus_to_exitcode(ended[1])
    if code < 0:
        print(signal.strsignal(-code), flush=True)
    os._exit(TIMED_OUT if sent else code if code >= 0 else 128 - code)


def result_of(test, code, text):
    if code == test.skip_code:
        return "Skipped"
    if code:
        return "Timeout" if code == TIMED_OUT else "Exception" if code > 128 else "Failed"
    if test.command[:3] == PYTEST and not re.search(r"^\d+ \w+.* in [\d.]+s", text, re.M):
        return "Failed"  # it has exited before its summary
    by_pytest = re.search(r"^\d+ skipped\b.* in [\d.]+s", text, re.M)
    by_cmocka = "[  SKIPPED ]" in text and "[       OK ]" not in text
    return "Skipped" if by_pytest or by_cmocka else "Passed"


def run(tests, jobs):
    """Yields (test, result, CPU seconds, output) as the tests end. Forked tests exit through this code, so it must clean nothing up."""
    waiting, running, load = sorted(tests, key=lambda test: (not test.alone, -test.cost)), {}, Load()
    while waiting or running:
        busy_cores = load.now(averaging_s(running.values(), time.monotonic()))
        first = {}  # of each size, so that a small test can take the job that the clusters leave
        names = {test.listed_name for test in running.values()}  # two forms of a test may use the same files or addresses
        for test in waiting:
            if (test.background or test.alone == waiting[0].alone) and test.listed_name not in names:
                first.setdefault((test.background, test.jobs), test)
        for test in first.values():
            if may_start(test, running.values(), busy_cores, jobs, time.monotonic()):
                waiting.remove(test)
                test.output, test.began = tempfile.TemporaryFile("a+", errors="replace"), time.monotonic()
                running[os.fork() or supervise(test)] = test
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGCHLD])
        pid, status, usage = os.wait4(-1, os.WNOHANG)
        if not pid:
            signal.sigtimedwait([signal.SIGCHLD], 0.2)
        signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGCHLD])
        if test := running.pop(pid, None):
            with test.output:
                test.output.seek(0)
                text = test.output.read()
            yield test, result_of(test, os.waitstatus_to_exitcode(status), text), usage.ru_utime + usage.ru_stime, text


def report(ended, count):
    """The lines have ctest's form, which CI services read."""
    began, cpu_total_s, counts, failed, skipped = time.monotonic(), 0, collections.Counter(), [], collections.Counter()
    for number, (test, result, cpu_s, text) in enumerate(ended, 1):
        took_s, bad = time.monotonic() - test.began, result not in ("Passed", "Skipped")
        cpu_total_s += cpu_s
        counts[result] += 1
        for cases, reason in re.findall(r"^SKIPPED \[(\d+)\] \S+: (.*)", text, re.M):
            skipped[reason if reason in OTHER_LENGTH else f"{test.title}: {reason}"] += int(cases)
        for case in set(re.findall(r"^\[  SKIPPED \] (\w+)$", text, re.M)):
            skipped[f"{test.title}: {case}"] += 1
        if result == "Skipped" and "SKIPPED" not in text:
            skipped[f"{test.title}: {''.join(text.splitlines()[-1:])}"] += 1
        with test.results.open("a") as file:
            print(test.name, result, f"{took_s:.1f}", f"{cpu_s:.1f}", sep="\t", file=file)
        label = f"{number:3}/{count} Test #{number}: {test.title} "
        print(f"{label:.<72}{'***' if bad else '   '}{result:8}{took_s:7.1f} sec {cpu_s:6.1f} CPU", *[text] * bad, sep="\n", flush=True)
        failed += [f"\t{number} - {test.title} ({result})"] * bad
    if skipped:
        print("\nSkipped cases:", *(f"{cases:5}  {reason}" for reason, cases in skipped.most_common()), sep="\n")
    if failed:
        print("\nThe following tests FAILED:", *failed, sep="\n")
    print(f"\nThe tests took {time.monotonic() - began:.0f} s and {cpu_total_s:.0f} CPU seconds.")
    print(f"{counts['Passed']} passed, {len(failed)} failed, {counts['Skipped']} skipped")
    return int(bool(failed))


def listings(build, selection, plans):
    """Yields the tests of each source as ctest lists them, the file for their results, and the prefix of their names in the report."""
    if selection or not plans:
        listed = subprocess.run(["ctest", "--show-only=json-v1", *selection], cwd=build, stdout=subprocess.PIPE, check=False)
        yield [] if listed.returncode else json.loads(listed.stdout)["tests"], build / "results.tsv", ""
    for plan in plans:
        yield json.loads(plan.read_text())["tests"], plan.with_suffix(".tsv"), plan.stem + "/"


def without_passed(tests, resume):
    passed = {}
    for results in {test.results for test in tests}:
        if not resume or not results.exists():
            results.write_text("")
        passed[results] = set(re.findall(r"^(\S+)\tPassed\t", results.read_text(), re.M))
    left = [test for test in tests if test.name not in passed[test.results]]
    if len(left) < len(tests):
        print(f"{len(tests) - len(left)} tests have passed earlier.", flush=True)
    return left


def main():
    parser = argparse.ArgumentParser(description=__doc__, allow_abbrev=False)
    parser.add_argument("build", type=pathlib.Path)
    parser.add_argument("-j", type=int, default=7 * len(CORES), help="the most tests at a time; a cluster counts as three")
    parser.add_argument("--plan", type=pathlib.Path, action="append", default=[], metavar="FILE",
                        help="run its tests; those of BUILD then run only if an option selects them")
    parser.add_argument("--resume", action="store_true", help="leave out the tests that have passed according to results.tsv")
    parser.add_argument("--stalls", metavar="SEED", help="hold up each test's gtmd and etcd at random: see stalls.py")
    for flag in SELECTORS:
        parser.add_argument(flag, action="append", default=[], metavar="TESTS", help="selects tests as it does for ctest")
    args = parser.parse_args()
    selection = [word for flag in SELECTORS for value in vars(args)[flag[1:]] for word in (flag, value)]
    if args.j < 1 or not args.build.is_dir():
        parser.error("-j must be at least 1" if args.j < 1 else f"there is no folder {args.build}: tests/run builds one")
    signal.pthread_sigmask(signal.SIG_SETMASK, [])
    signal.signal(signal.SIGCHLD, signal.SIG_DFL)
    if args.stalls and os.geteuid() != 0:
        parser.error("--stalls traces the servers, so run it as root")
    tests = []
    for listed, results, prefix in listings(args.build, selection, args.plan):
        if not listed:
            parser.error(f"no test would run: `ctest --test-dir {args.build} -N` lists them")
        tests += [Test(test, args.stalls, results, prefix) for test in listed]
    tests = without_passed(tests, args.resume)
    if any(test.command[:3] == PYTEST for test in tests):
        preload()
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    return report(run(tests, args.j), len(tests))


if __name__ == "__main__":
    sys.exit(main())
