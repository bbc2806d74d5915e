# SPDX-License-Identifier: Apache-2.0
"""One of three nodes has a fault of its host. A database is switched over, fails over and is drilled as if it had not."""
import datetime
import json
import time

import pytest

from drill_world import NEVER, begin, end
from group_harness import GROUP, Group, check_writers, group_cluster
from harness import wait_for
from lengths import long
from sickness import FAULTS, MILD, pick, small_disks, wait_another_leads, wait_clocks_compared

pytestmark = long
DRILL = {"name": "weekly", "level": "switchover", "with": {"region": "next"}, "schedule": NEVER, "duration": "1s", "target": "60s"}


def apply(group, cooldown="0s"):
    text = group.intent(f"{{mode: auto, cooldown: {cooldown}}}", f"    targets: {{rto: 60s}}\ndrills: [{json.dumps(DRILL)}]\n")
    text = text.replace("interval: 1s, timeout: 900ms", "interval: 5s, timeout: 4s")
    group.world.apply(text.replace("ttl: 30s", "ttl: 1s").replace("ttl: 5s", "ttl: 1s"))


@pytest.fixture(scope="module", name="shared")
def fixture_shared(tmp_path_factory):
    world = group_cluster()
    with small_disks(world, tmp_path_factory.mktemp("sick")), world, Group(world) as group:
        for host in group.hosts:
            host.agent.start()
        apply(group)
        yield group


@pytest.fixture(name="group")
def fixture_group(shared):
    shared.mend()
    wait_clocks_compared(shared.world)
    return shared


def is_recent(operation):
    times = [datetime.datetime.fromisoformat(operation[key]).timestamp() for key in ("began", "ended")]
    return all(abs(at - time.time()) < 120 for at in times)


def lose_primary(group, node):
    old = group.primary(node=node)
    old.kill_host()
    group.primary(but=old, node=node)
    return old


def wait_streaming(group, node):
    group.wait(lambda g: g["health"] == "up" and g["settled"] and not g["operation"] and len(g["voters"]) == 2, "it is whole", node, 120)


@pytest.mark.parametrize("fault", FAULTS)
def test_moves(group, fault):
    """The sick node leads, and owns the switchover if it can be asked."""
    node, others = pick(group.world, "leader")
    with group.writer() as writer, FAULTS[fault](node):
        writer.wait()
        moved = group.run_until_done("switchover", node=node if fault in MILD else others[0])
        assert is_recent(moved), moved
        wait_streaming(group, others[0])
        lose_primary(group, others[0]).start_host()
        writer.wait()
        newest = group.operations(others[0])[0]
        assert newest["kind"] == "failover" and is_recent(newest), newest
        wait_streaming(group, others[0])
    check_writers(group.primary(), writer)


@pytest.mark.parametrize("fault", ["full", "weeks-ahead", "minutes-behind", "no-descriptors", "stopped"])
def test_a_drill(group, fault):
    node, others = pick(group.world, "leader")
    if group.primary() is not group.hosts[0]:
        group.run_until_done("switchover", "--to", group.hosts[0].name)
        group.wait_whole()
    with FAULTS[fault](node):
        wait_another_leads(node, others)
        end(others[0], begin(others[0], region=group.hosts[0].region), "PASS")


@pytest.mark.parametrize("fault", ["weeks-ahead", "weeks-behind"])
def test_a_wrong_clock_does_not_end_the_cooldown(group, fault):
    node, others = pick(group.world, "follower")
    apply(group, "1h")
    try:
        with FAULTS[fault](node):
            wait_for(lambda: "its clock is off" in group.etcd.get(f"node/{node.name}"), "it has noticed", every_s=0.1)
            began = time.monotonic()
            lose_primary(group, others[0]).start_host()
            wait_for(lambda: "cool_since_ms" not in group.etcd.get(f"group/{GROUP}/own"), "the cooldown ends", 90, every_s=0.2)
            assert time.monotonic() - began >= 30
    finally:
        apply(group)
