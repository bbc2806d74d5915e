# SPDX-License-Identifier: Apache-2.0
"""Faults of one node's host: its disk, its clock, its descriptors, or silence."""
import contextlib
import resource
import signal
import subprocess

import pytest

from certs import Certs
from clocks import set_clock
from clocks import settle as give_clock_and_peers
from disks import fill, free, mount, mounted
from harness import settle, wait_for

MINUTES_S, WEEKS_S = 7 * 60, 21 * 86400


@contextlib.contextmanager
def small_disks(world, folder):
    """Around a Cluster's context. Its nodes get disks of their own, clocks that can be set, and certificates that fit each of them."""
    certs = Certs(folder, hours_old=2 * WEEKS_S // 3600)
    with contextlib.ExitStack() as stack:
        for node in world.nodes:
            give_clock_and_peers(node, certs)
            node.write("node.yaml", (node.dir / "node.yaml").read_text().replace(", session_ttl: 2s", ""))
            node.disk = folder / f"disk-{node.name}"
            node.disk.mkdir()
            stack.enter_context(mounted(node.disk, "-t", "tmpfs", "-o", "size=2m,mode=750", "tmpfs"))
            node.write("node.yaml", (node.dir / "node.yaml").read_text().replace(f"{node.dir}/data", str(node.disk)))
        yield world


def wait_clocks_compared(world):
    """A node that still remembers another's wrong clock would find no majority against its own."""
    def agreeing(node):
        return sum(name.startswith("gtm_peer_clock_ahead_seconds") and abs(value) < 5 for name, value in node.metrics().items())
    settle(world.nodes, agreeing, len(world.nodes) - 1, every_s=0.1)


@contextlib.contextmanager
def full_disk(node):
    fill(node.disk)
    try:
        yield
    finally:
        free(node.disk)


@contextlib.contextmanager
def read_only_disk(node):
    """A disk with open files cannot be made read-only, so a second mount covers it."""
    if not (mount("--bind", node.disk, node.disk) and mount("-o", "remount,bind,ro", node.disk)):
        pytest.skip("cannot mount read-only")
    try:
        yield
    finally:
        subprocess.run(["umount", "-l", str(node.disk)], check=True)


def wrong_clock(ahead_s):
    @contextlib.contextmanager
    def fault(node):
        set_clock(node, ahead_s)
        try:
            yield
        finally:
            set_clock(node, 0)
    return fault


@contextlib.contextmanager
def no_descriptors(node):
    """What is open stays so."""
    before = resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE)
    resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE, (3, before[1]))
    try:
        yield
    finally:
        resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE, before)


@contextlib.contextmanager
def stopped(node):
    node.signal(signal.SIGSTOP)
    try:
        yield
    finally:
        node.signal(signal.SIGCONT)


# With these a node still does all that is asked of it; with the others its API does not answer.
MILD = {"full": full_disk, "read-only": read_only_disk, "minutes-ahead": wrong_clock(MINUTES_S), "minutes-behind": wrong_clock(-MINUTES_S),
        "weeks-ahead": wrong_clock(WEEKS_S), "weeks-behind": wrong_clock(-WEEKS_S)}
FAULTS = {**MILD, "no-descriptors": no_descriptors, "stopped": stopped}


def leader_of(node):
    reply = node.get("/leader")
    return reply.item.get("node") if reply.status == 200 else None


def pick(world, role):
    """Returns the node that has this role, and the others."""
    leader = world.wait_leader()
    node = leader if role == "leader" else next(n for n in world.nodes if n is not leader)
    return node, [n for n in world.nodes if n is not node]


def wait_another_leads(node, others):
    wait_for(lambda: leader_of(others[0]) in [n.name for n in others], f"another than {node.name} leads", every_s=0.1)
