#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""stalls.py SEED: holds up one gtmd or etcd after the other among its parent's descendants, until it is killed.

A stall is shorter than the time-outs of the tests' clusters, so a test that it fails has asserted something without waiting for it,
or has found a race in gtm. The seed decides when the stalls come and how long they last. The kernel still orders the threads.
"""
import contextlib
import ctypes
import os
import pathlib
import random
import sys
import time

PROGRAMS = ("gtmd", "etcd")
STALL_S = (0.02, 0.15)
PAUSE_S = (0.1, 0.7)
PTRACE_SEIZE, PTRACE_INTERRUPT = 0x4206, 0x4207


def servers_below(pid):
    """Yields the name and the threads of each."""
    with contextlib.suppress(OSError):
        name, tasks = pathlib.Path(f"/proc/{pid}/comm").read_text().strip(), list(pathlib.Path(f"/proc/{pid}/task").iterdir())
        if name in PROGRAMS:
            yield f"{name} {pid}", [int(task.name) for task in tasks]
            return
        for task in tasks:
            for child in (task / "children").read_text().split():
                yield from servers_below(child)


def stall(name, threads, seconds):
    """SIGCONT would also wake a process that the test has stopped. A tracer's exit leaves each thread as the test wants it."""
    if os.fork() == 0:
        ptrace = ctypes.CDLL(None).ptrace
        if [tid for tid in threads if ptrace(PTRACE_SEIZE, tid, None, None) == 0 == ptrace(PTRACE_INTERRUPT, tid, None, None)]:
            print(f"stall at {time.time():.3f}: {name} for {seconds:.3f} s", flush=True)
            time.sleep(seconds)
        os._exit(0)
    os.wait()


if __name__ == "__main__":
    dice, parent = random.Random(sys.argv[1]), os.getppid()
    while True:
        time.sleep(dice.uniform(*PAUSE_S))
        which, length_s = dice.random(), dice.uniform(*STALL_S)
        if servers := list(servers_below(parent)):
            stall(*servers[int(which * len(servers))], length_s)
