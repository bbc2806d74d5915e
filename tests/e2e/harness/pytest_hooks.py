# SPDX-License-Identifier: Apache-2.0
"""A plugin of pytest for e2e and conformance. It counts missed deadlines for tests/again.py, and selects tests for lengths.py."""
import subprocess
import urllib.error

import dns.exception
import pytest

import lengths
from deadline import WITNESSES, Deadline

TIME_OUTS = (Deadline, TimeoutError, subprocess.TimeoutExpired, dns.exception.Timeout)


def only_late(error):
    """Whether the error is a missed deadline or a client's time-out, and has not replaced a wrong answer on its way out."""
    if not isinstance(error.reason if isinstance(error, urllib.error.URLError) else error, TIME_OUTS):
        return False
    while error := error.__context__:
        if not isinstance(error, (*TIME_OUTS, OSError)):
            return False
    return True


def gtmd_failed(error):
    """Whether a gtmd has exited with an error, so that no time would have been enough. Nodes that are closed have said so already."""
    for witness in list(WITNESSES):
        if hasattr(witness, "explain"):
            witness.explain(error)
    while error and not hasattr(error, "gtmd_failed"):
        error = error.__context__
    return error is not None


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(call):
    late = bool(call.excinfo) and only_late(call.excinfo.value) and not gtmd_failed(call.excinfo.value)
    (yield).get_result().only_late = late


def pytest_terminal_summary(terminalreporter):
    late = [getattr(report, "only_late", False) for kind in ("failed", "error") for report in terminalreporter.stats.get(kind, [])]
    if late:
        terminalreporter.write_line(f"failures: {len(late)}, missed deadlines: {sum(late)}")


def pytest_collection_modifyitems(items):
    for item in items if lengths.ONLY_LONG else []:
        if not lengths.is_more_when_long(item):
            item.add_marker(pytest.mark.skip(reason="the short run has it"))
