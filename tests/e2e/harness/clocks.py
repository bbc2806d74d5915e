# SPDX-License-Identifier: Apache-2.0
"""Sets the clocks of a gtmd, through tests/support/preload/clock_step.c."""
import os
import struct

from harness import BUILD
from node_steps import listen

HOUR_MS = 3600000


def settle(node, certs):
    """Nodes that ask each other, a short session, and a clock that can be stepped."""
    node.write("node.yaml", node.node_text.replace("]}\ndns:", "], session_ttl: 2s}\ndns:"))
    listen(node, certs)
    own_clock(node)


def step(node, ahead_ms):
    with open(node.dir / "clock", "r+b" if (node.dir / "clock").exists() else "wb") as f:
        f.write(struct.pack("=q", ahead_ms))


def own_clock(node):
    """Before its start."""
    (node.dir / "clock").write_bytes(bytes(8))
    asan = os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"
    node.prefix += ["env", f"LD_PRELOAD={BUILD / 'tests' / 'libclock_step.so'}", f"GTM_TEST_CLOCK={node.dir / 'clock'}", f"ASAN_OPTIONS={asan}"]
    return node


def set_clock(node, ahead_s):
    step(node, int(ahead_s * 1000))


MINUTE_MS = 60000


def move_clocks(folder, ahead_ms):
    """The times of files do not move: an hour ahead, a node would take what it has just written for old."""
    for name, ms in (("wall", min(ahead_ms, 40 * MINUTE_MS)), ("monotonic", ahead_ms)):
        with open(folder / name, "r+b" if ahead_ms else "wb") as f:
            f.write(struct.pack("=q", ms))


def stepped(folder):
    """The environment of a process whose clocks move_clocks moves."""
    return {"LD_PRELOAD": str(BUILD / "tests" / "libclock_step.so"), "GTM_TEST_CLOCK": str(folder / "wall"),
            "GTM_TEST_MONOTONIC": str(folder / "monotonic"),
            "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}
