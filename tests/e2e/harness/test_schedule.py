# SPDX-License-Identifier: Apache-2.0
"""tests/schedule.py reports what has happened, leaves no process behind, and starts no test beside others on a busy machine.
tests/choose.py gives a change the tests that cover it."""
import os
import pathlib
import runpy
import subprocess
import sys
import types

import pytest

from harness import ROOT

SCHEDULE = ROOT / "tests" / "schedule.py"
BURN = "import time\nwhile time.process_time() < 0.5: pass\nprint(flush=True)\ntime.sleep(600)\n"
TESTS = {
    "passes": ("true", "Passed"),
    "fails": ('sh -c "echo the cause; exit 1"', "Failed"),
    "crashes": ('sh -c "kill -KILL $$"', "Exception"),
    "declines": ('sh -c "echo needs root; exit 77"', "Skipped"),
    "hangs": ("bash -c \"trap 'echo cleaned up' EXIT; sleep 600\"", "Timeout"),
    "missing": ("/no/such/program", "Failed"),
    "orphan": (f'sh -c "(setsid {sys.executable} burn.py & echo $! >pid) | read line"', "Passed"),
    **{name: (f"{sys.executable} -m pytest -q test_{name}.py", result)
       for name, result in (("good", "Passed"), ("bad", "Failed"), ("exits", "Failed"), ("lacking", "Skipped"))},
}


def schedule(folder, *args):
    done = subprocess.run([SCHEDULE, folder, *args], capture_output=True, text=True, timeout=120, check=False)
    return done.returncode, done.stdout


def test_results_orphans_and_resuming(tmp_path):
    (tmp_path / "burn.py").write_text(BURN)
    for name, body in (("good", "pass"), ("bad", "assert 1 == 2"), ("exits", "os._exit(0)"), ("lacking", "pytest.skip('no such server')")):
        (tmp_path / f"test_{name}.py").write_text(f"import os, pytest\ndef test_it(): {body}\ndef test_other(): pytest.skip('not here')\n")
    (tmp_path / "CTestTestfile.cmake").write_text("".join(f"add_test({name} {command})\n" for name, (command, _) in TESTS.items()) +
                                                  "set_tests_properties(hangs PROPERTIES TIMEOUT 1)\n"
                                                  "set_tests_properties(declines PROPERTIES SKIP_RETURN_CODE 77)\n")
    code, text = schedule(tmp_path)
    rows = {name: rest for name, *rest in map(str.split, (tmp_path / "results.tsv").read_text().splitlines())}
    assert {name: row[0] for name, row in rows.items()} == {name: result for name, (_, result) in TESTS.items()}, text
    assert code == 1 and text.endswith("3 passed, 6 failed, 2 skipped\n")
    assert "the cause" in text and "assert 1 == 2" in text and "1  lacking: no such server" in text and "1  good: not here" in text
    assert float(rows["orphan"][2]) >= 0.5 and not pathlib.Path("/proc", (tmp_path / "pid").read_text().strip()).exists()
    assert "cleaned up" in text and "1  declines: needs root" in text
    assert schedule(tmp_path, "--resum")[0] == 2
    assert schedule(tmp_path, "--resume", "-R", "passes|fails")[1].endswith("0 passed, 1 failed, 0 skipped\n")
    assert schedule(tmp_path, "-R", "passes")[0] == 0 and schedule(tmp_path, "-R", "nothing")[0] == 2


def test_plans_share_a_run_and_keep_their_own_results(tmp_path):
    """Each form of the test fails if another runs beside it."""
    for plan, code in (("good", 0), ("bad", 1), ("own", 0)):
        (tmp_path / "CTestTestfile.cmake").write_text(f'add_test(one sh -c "mkdir lock && sleep 0.5 && rmdir lock && exit {code}")')
        (tmp_path / f"{plan}.json").write_bytes(subprocess.check_output(["ctest", "--show-only=json-v1"], cwd=tmp_path))
    plans = ("--plan", tmp_path / "good.json", "--plan", tmp_path / "bad.json")
    code, text = schedule(tmp_path, *plans, "-R", ".")
    assert code == 1 and "- bad/one (Failed)" in text and text.endswith("2 passed, 1 failed, 0 skipped\n"), text
    results = {path.stem: path.read_text().split()[:2] for path in tmp_path.glob("*.tsv")}
    assert results == {"results": ["one", "Passed"], "good": ["one", "Passed"], "bad": ["one", "Failed"]}
    assert schedule(tmp_path, *plans, "--resume")[1].endswith("0 passed, 1 failed, 0 skipped\n")
    assert schedule(tmp_path, *plans[:2])[1].endswith("1 passed, 0 failed, 0 skipped\n")


def like(**fields):
    return types.SimpleNamespace(**{"background": False, "alone": False, "jobs": 1, "cores": 0.5, "began": 0, **fields})


@pytest.mark.parametrize("test, running, spare_cores, starts", [
    (like(), [like()], 0.1, True),
    (like(), [like()], -0.1, False),
    (like(), [like(began=100)], 0.1, False),
    (like(), [like(began=90)], 0.1, True),
    (like(), [like(began=100)], 0.3, False),
    (like(), [like(began=100, cores=0.25)], 0.3, True),
    (like(), [like(began=90), like(began=-200)], 0.1, False),
    (like(jobs=9), [like(background=True)], -0.1, True),
    (like(background=True), [like(alone=True)], -0.1, True),
    (like(), [like(alone=True)], 0.5, False),
    (like(alone=True), [like()], 0.5, False),
    (like(jobs=2), [like(jobs=2)], 0.5, False),
])
def test_when_a_test_starts(test, running, spare_cores, starts):
    module = runpy.run_path(str(SCHEDULE))
    assert module["may_start"](test, running, module["BUSY_MAX"] - spare_cores, jobs=3, now=100) == starts


STALLED = """
import os, pathlib, signal, subprocess, time
os.symlink("/bin/sleep", "etcd")
server = subprocess.Popen(["./etcd", "600"])
def wait(state):
    while pathlib.Path(f"/proc/{server.pid}/stat").read_text().split()[2] != state: time.sleep(0.005)
for state in "tSt": wait(state)
server.send_signal(signal.SIGSTOP)
for state in "TtT": wait(state)
"""


@pytest.mark.skipif(os.geteuid() != 0, reason="stalls need root")
def test_a_stall_ends_but_wakes_no_server_that_the_test_has_stopped(tmp_path):
    (tmp_path / "stalled.py").write_text(STALLED)
    (tmp_path / "CTestTestfile.cmake").write_text(f"add_test(one {sys.executable} stalled.py)\nset_tests_properties(one PROPERTIES TIMEOUT 30)")
    code, text = schedule(tmp_path, "--stalls", "1")
    assert code == 0, text


@pytest.mark.parametrize("changed, options, chosen", [
    ("db/agent.c", "40", "db"),
    ("db/new.c", "40", "db"),
    ("tests/e2e/dns/test_new.py", "40", "new"),
    ("tests/e2e/dns/test_dns.py db/agent.c", "1", "db"),
    ("tests/e2e/dns/test_new.py db/agent.c dns/wire.c", "900 --seconds-max 9", "dns db dns_too"),
    ("dns/wire.c db/agent.c", "21", "dns db"),
    ("dns/wire.c", "60 --needed db", "db dns"),
    ("dns/wire.c", "0 --needed db", "db"),
    ("dns/wire.c tests/e2e/dns/test_skipped.py", "45", "skipped dns dns_too"),
])
def test_which_tests_a_change_gets(tmp_path, changed, options, chosen):
    (tmp_path / "map").write_text("e2e/dns 9 10 dns/wire.c\ne2e/dns_too 9 15 dns/wire.c\ne2e/db 9 30 db/agent.c\ne2e/skipped 0 0\n")
    names = ["e2e/" + name for name in "dns dns_too db skipped new".split()]
    command = [ROOT / "tests" / "choose.py", tmp_path / "map", *names, "--seed", "1", "--cpu-seconds", *options.split()]
    assert subprocess.check_output(command, input=changed, text=True).split() == ["e2e/" + name for name in chosen.split()]
