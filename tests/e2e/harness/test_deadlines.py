# SPDX-License-Identifier: Apache-2.0
"""The harness itself: which failures earn a second run, and what a missed deadline shows."""
import os
import re
import signal
import subprocess
import sys

import pytest

from harness import ROOT, ZONE, Deadline, cluster, gtmd, wait_for

FAILING = """
import socket, pytest
from harness import wait_for

def wrong():
    assert 1 == 2

def test_late():
    wait_for(lambda: False, "never", 0)

def test_late_client():
    pair = socket.socketpair()
    pair[0].settimeout(0.001)
    pair[0].recv(1)

def test_wrong_in_a_wait():
    wait_for(wrong, "never", 0)

def test_wrong_and_then_a_clean_up_that_waits():
    try:
        wrong()
    finally:
        wait_for(lambda: False, "never", 0)

@pytest.fixture
def wrong_at_the_end():
    yield
    wrong()

def test_wrong_after_all(wrong_at_the_end):
    pass
"""

ENDING = """
import contextlib, pytest
from harness import Deadline, Gtmd, wait_for

@pytest.fixture
def node():
    with contextlib.closing(Gtmd("")) as node:
        node.process = node.spawn("--config", "missing.yaml")
        node.process.wait()
        yield node

def test_wrong_while_the_node_is_open(node):
    wait_for(lambda: False, "never", 0)

def test_wrong_after_the_node_is_closed(node):
    with contextlib.closing(node):
        wait_for(lambda: False, "never", 0)

def test_wrong_after_a_time_out_and_a_clean_up_that_waits(node):
    try:
        node.ask("example.com", timeout=0.001)
    finally:
        node.stop()
        wait_for(lambda: False, "never", 0)

def test_late_after_an_end_that_the_test_has_seen(node):
    assert node.stop() > 0
    wait_for(lambda: False, "never", 0)

def test_late_after_a_kill(node):
    node.prefix = ["sh", "-c", "kill -KILL $$"]
    node.process = node.spawn()
    node.process.wait()
    wait_for(lambda: False, "never", 0)

def test_a_deadline_can_still_be_expected(node):
    with pytest.raises(Deadline):
        wait_for(lambda: False, "never", 0)
"""


def run_tests(tmp_path, text):
    (tmp_path / "test_failing.py").write_text(text)
    done = subprocess.run([sys.executable, "-m", "pytest", "-p", "pytest_hooks", "-p", "no:cacheprovider"], cwd=tmp_path, text=True, check=False,
                          env={**os.environ, "GTM_TESTS_LONG": "", "PYTHONPATH": f"{ROOT}/tests/e2e/harness:{ROOT}/tests/support"},
                          capture_output=True)
    return done.stdout + done.stderr


def test_only_deadlines_and_time_outs_are_counted_as_late(tmp_path):
    said = run_tests(tmp_path, FAILING)
    assert "failures: 5, missed deadlines: 2" in said.splitlines(), said


def test_a_deadline_that_is_missed_because_gtmd_has_failed_is_a_wrong_answer(tmp_path):
    said = run_tests(tmp_path, ENDING)
    assert "failures: 5, missed deadlines: 2" in said.splitlines() and "5 failed, 1 passed" in said, said
    assert len(re.findall(r"^E +--- gtmd at \S+ has ended with exit code [1-9]\d*:\nE .*missing\.yaml", said, re.M)) == 3, said


def test_a_missed_deadline_shows_whether_gtmd_is_at_work():
    def evidence():
        with pytest.raises(Deadline, match="never\nit is 3") as missed:
            wait_for(lambda: False, "never", 0, shown=lambda: "it is 3")
        return missed.value.__notes__[0]

    with gtmd(cluster(), zones={"example.com.zone": ZONE}) as node:
        assert "its control loop answers" in (said := evidence()) and '"Started"' in said
        node.process.send_signal(signal.SIGSTOP)
        try:
            wait_for(lambda: f"{node.process.pid} gtmd T" in evidence(), "it is seen as stopped")
        finally:
            node.process.send_signal(signal.SIGCONT)
