# SPDX-License-Identifier: Apache-2.0
"""The harness itself: which failures earn a second run, and what a missed deadline shows."""
import os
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


def test_only_deadlines_and_time_outs_are_counted_as_late(tmp_path):
    (tmp_path / "test_failing.py").write_text(FAILING)
    done = subprocess.run([sys.executable, "-m", "pytest", "-p", "pytest_hooks", "-p", "no:cacheprovider"], cwd=tmp_path, text=True, check=False,
                          env={**os.environ, "GTM_TESTS_LONG": "", "PYTHONPATH": f"{ROOT}/tests/e2e/harness:{ROOT}/tests/support"},
                          capture_output=True)
    assert "failures: 5, missed deadlines: 2" in done.stdout.splitlines(), done.stdout + done.stderr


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
