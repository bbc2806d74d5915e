# SPDX-License-Identifier: Apache-2.0
"""gtmctl store recover under a PostgreSQL group that is written to all the time, and under a plan that runs."""
import pytest

from group_harness import GROUP, MANUAL, WRITER, Group
from group_world import fixture_group, fixture_writer, frozen, long, refused, wait_named  # noqa: F401
from harness import problem_names, wait_for
from plan_world import ctl, steps, wait_op
from recover_world import listening_cluster, lose, recover, restart, start_empty, wait_following

pytestmark = long
PLAN = "plans:\n  - name: slow\n    steps:\n      - {name: first, wait: 8s}\n      - {name: then, wait: 1s, after: first}\n"


@pytest.fixture(scope="module", name="shared")
def fixture_shared():
    with listening_cluster() as world, Group(world) as group:
        group.found()
        yield group


def fails_over(group, writer):
    old = group.primary()
    old.kill_host()
    new = group.primary(but=old)
    writer.wait(new.address)
    wait_named(group, [new])
    return old, new


def test_writes_go_on_and_a_failover_works_afterwards(group, writer):
    primary, pids, broken = group.primary(), [h.pid() for h in group.hosts], writer.broken
    lose(group.etcd)
    wait_for(lambda: "StoreAway" in problem_names(group.world.nodes[1]), "it is noticed")
    start_empty(group.etcd)
    assert any(GROUP in text for text in recover(group.world, group.world.nodes[1])["afterwards"])
    assert group.wait_whole() is primary and [h.pid() for h in group.hosts] == pids
    writer.wait(primary.address)
    assert writer.broken == broken
    fails_over(group, writer)


def test_a_copy_from_before_a_failover_neither_brings_back_nor_fences_a_primary(group, writer):
    world = group.world
    stale, *others = world.nodes
    stale.stop()
    old, new = fails_over(group, writer)
    epoch, broken, pid = group.show()["epoch"], writer.broken, new.pid()
    for node in others:
        node.stop()
    start_empty(group.etcd)
    restart(stale)
    with frozen(*(h.agent for h in group.hosts if h is not old)):
        recover(world, stale)
        old.start_host()  # its agent knows no more than the copy does
        group.wait(lambda g: g["members"][old.name]["role"] == "stopped", "its agent reports, and starts nothing")
        assert "GroupStoreBehind" in problem_names(stale)
        refused(group, 5, "restored", "failover", "run", GROUP, "--force", "--yes")
        writer.wait(new.address)
        assert old.value("SELECT 1") is None
    group.wait(lambda g: (g["epoch"] or 0) > epoch, "the store has overtaken the agents")
    for node in others:
        restart(node)
    wait_following(world)
    assert group.wait_whole() is new and new.pid() == pid and writer.broken == broken
    assert [n.answers(WRITER) for n in world.nodes] == [[new.address]] * len(world.nodes)
    fails_over(group, writer)


def test_a_plan_that_ran_waits_for_a_word(group):
    node = group.world.nodes[0]
    group.world.apply(group.intent(MANUAL, PLAN))
    op = ctl(node, "plan run slow --yes --force --no-wait --reason test -o json")
    wait_op(node, op, lambda o: steps(o)["first"].lower() == "running", "it runs")
    start_empty(group.etcd)
    assert any(op["id"] in text and "PARKED" in text for text in recover(group.world, node)["afterwards"])
    group.world.wait_leader()
    group.wait_whole()
    shown = wait_op(node, op, lambda o: o["state"] == "PARKED", "it is parked")
    assert "recovered" in shown["why"] and steps(shown)["then"].lower() == "pending"
    assert [(way["verb"], way["possible"]) for way in shown["ways_out"]] == [("resume", True), ("abort", True)]
    wait_for(lambda: "OperationParked" in problem_names(node), "it is a problem")
    ctl(node, f"operation resume {op['id']} --yes -o json")
    wait_op(node, op, lambda o: o["state"] == "DONE", "it ends")
