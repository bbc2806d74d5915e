# SPDX-License-Identifier: Apache-2.0
"""Waiting with a deadline, for all tests in Python.

A wait's condition may assert what must hold all the time, so catch Deadline around a wait, never AssertionError.
"""
import contextlib
import os
import pathlib
import time
import weakref

DEADLINE_S = 30.0  # generous: sanitizer builds on a busy machine
WITNESSES = weakref.WeakSet()  # servers whose evidence() is asked for when a deadline is missed


class Deadline(AssertionError):
    """What was waited for has not happened in time. The exception's note says how the servers stand at that moment."""

    def __init__(self, text):
        super().__init__(text)
        self.add_note("\n".join([f"--- child processes: {children()}", *filter(None, (w.evidence() for w in list(WITNESSES)))]))


def wait_for(condition, what, deadline_s=DEADLINE_S, every_s=None, shown=None):
    """Returns the condition's first true value. When the deadline passes, it raises Deadline with `what` and the result of shown().
    Without every_s, the polls begin 20 ms apart, and are 100 ms apart after a second."""
    start = time.monotonic()
    while True:
        began = time.monotonic()
        value = condition()
        if value:
            return value
        now, pause_s = time.monotonic(), 0.02 if every_s is None else every_s
        if now > start + deadline_s:
            raise Deadline(f"not within {deadline_s} s: {what}" + (f"\n{shown()}" if shown else ""))
        # A condition that starts a program or a database session would take a whole core from what it waits for. Benchmarks
        # measure by their waits, so only tests slow down.
        if "PYTEST_CURRENT_TEST" in os.environ:
            pause_s = max(pause_s, min(4 * (now - began), 10 * pause_s, 0.2), min((now - start) / 10, 0.1) if every_s is None else 0)
        time.sleep(pause_s)


def settle(nodes, look, wanted=True, deadline_s=DEADLINE_S, every_s=None):
    """Waits until look(node) == wanted on all nodes in the same round. Nodes learn of a change one by one, and may change back, so
    neither an assertion nor a wait for each node in turn shows that they agree."""
    assert nodes, "there is no node to wait for"
    wait_for(lambda: all(look(node) == wanted for node in nodes), f"all give {wanted!r}", deadline_s, every_s,
             shown=lambda: "\n".join(f"{getattr(node, 'name', node)} gives {look(node)!r}" for node in nodes))


def lasts(seconds, condition, what, every_s=0.1):
    """For what must not happen, where no later event shows that the time for it has passed."""
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        assert condition(), what
        time.sleep(max(0, min(every_s, end - time.monotonic())))
    assert condition(), what


def in_time(took_s, limit_s, what="it"):
    """For what was measured instead of waited for."""
    if took_s >= limit_s:
        raise Deadline(f"{what} took {took_s:.1f} s, and may take {limit_s} s")


def state_of(task):
    """The name of a process or thread in /proc, its state (T is stopped, D waits for a disk), and where in the kernel it waits."""
    with contextlib.suppress(OSError):
        name, _, rest = (task / "stat").read_text().partition("(")[2].rpartition(") ")
        return f"{name} {rest[0]} {(task / 'wchan').read_text()}"
    return "gone"


def threads(pid):
    return ", ".join(map(state_of, sorted(pathlib.Path(f"/proc/{pid}/task").glob("*"))))


def children():
    pids = []
    for task in pathlib.Path("/proc/self/task").iterdir():
        with contextlib.suppress(OSError):
            pids += (task / "children").read_text().split()
    return ", ".join(f"{pid} {state_of(pathlib.Path('/proc', pid))}" for pid in pids)
