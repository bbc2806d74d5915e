# SPDX-License-Identifier: Apache-2.0
"""The dead man's handle of a chaos tool: who has made a fault takes it back when nobody renews the drill."""
import contextlib
import json
import signal
import time

from cluster_harness import Cluster, Etcd
from drill_world import ended
from harness import cluster, lasts, wait_for
from lengths import long
from plan_world import Hooks, ctl, hook, problem

HOLD_S = 30
PLANS = f"""plans:
  - {{name: chaos, parameters: [region], steps: [{{name: a, {hook("a")}}}, {{name: b, {hook("b")}, timeout: 5m, after: a}}]}}
drills:
  - {{name: chaos, plan: chaos, with: {{region: us-east}}, level: fault, schedule: "0 9 29 2 *", duration: {HOLD_S}s, target: 1m}}
"""
DONE, UNDONE = ["do a fault", "do b fault"], ["undo b fault", "undo a fault"]


@contextlib.contextmanager
def drilled(prepare=lambda hooks, node: None):
    """The program of step b runs on, so that the drill does not end by its duration."""
    with Hooks() as hooks, Etcd(1) as etcd, Cluster(nodes=1, etcd=etcd, node=hooks.node) as world:
        world.apply(cluster(addresses=[world.place.web(r) for r in world.regions], extra=PLANS)
                    .replace("interval: 200ms", "interval: 5s, timeout: 4s"))
        world.wait_healthy()
        node = world.wait_leader()
        (hooks.dir / "b.do-waits").touch()
        prepare(hooks, node)
        yield world, node, hooks, ctl(node, "drill run chaos --yes --no-wait -o json")


def owed(node):
    return json.loads((node.dir / "data/undo.json").read_text())["undos"]


@long
def test_renewals_keep_the_fault_and_without_etcd_it_ends():
    with drilled() as (world, node, hooks, report):
        wait_for(lambda: hooks.calls() == DONE, "the fault is made", 90, every_s=0.2)
        lasts(HOLD_S + 5, lambda: hooks.calls() == DONE, "the fault stays")
        world.etcd.members[0].signal(signal.SIGSTOP)
        began = time.monotonic()
        try:
            wait_for(lambda: hooks.calls() == DONE + UNDONE, "it is taken back", HOLD_S + 30, every_s=0.2)
        finally:
            world.etcd.members[0].signal(signal.SIGCONT)
        assert time.monotonic() - began > HOLD_S - 10
        assert ended(node, report["id"])["outcome"] != "PASS" and not (hooks.dir / "b").exists()
        wait_for(lambda: owed(node) == [], "nothing is owed")


@long
def test_after_the_death_of_everything_the_node_takes_it_back_and_tells_of_an_undo_that_fails():
    with drilled(lambda hooks, node: (hooks.dir / "b.undo-fails").touch()) as (world, node, hooks, _):
        wait_for(lambda: hooks.calls() == DONE, "the fault is made", 90, every_s=0.2)
        world.etcd.members[0].kill()
        for each in world.nodes:
            each.kill()
        (hooks.dir / "b.do-waits").unlink()
        node.spawn_only()
        wait_for(lambda: hooks.calls()[:4] == DONE + UNDONE, "one undo that fails holds up no other", 60, every_s=0.2)
        assert "no way" in wait_for(lambda: problem(node, "DrillUndoFails", "plan/chaos"), "it is a problem")["detail"]
        (hooks.dir / "b.undo-fails").unlink()
        wait_for(lambda: not (hooks.dir / "b").exists() and not problem(node, "DrillUndoFails", "plan/chaos"), "it is tried again", 60, every_s=0.2)
        assert hooks.calls().count("undo a fault") == 1


@long
def test_no_fault_is_made_whose_undo_cannot_be_written():
    with drilled(lambda hooks, node: (node.dir / "data/undo.json").mkdir()) as (_, node, hooks, report):
        assert ended(node, report["id"])["outcome"] == "FAIL" and hooks.calls() == []
        assert "its undo cannot be written" in ctl(node, "drill report chaos")


@long
def test_an_undo_that_still_runs_is_not_called_beside_itself():
    with drilled(lambda hooks, node: (hooks.dir / "b.undo-waits").touch()) as (world, node, hooks, _):
        wait_for(lambda: hooks.calls() == DONE, "the fault is made", 90, every_s=0.2)
        ctl(node, "drill abort --yes --no-wait")
        wait_for(lambda: hooks.calls() == DONE + UNDONE[:1], "the leader takes it back", 60, every_s=0.2)
        world.etcd.members[0].signal(signal.SIGSTOP)
        try:
            lasts(HOLD_S + 5, lambda: hooks.calls() == DONE + UNDONE[:1], "it is not called again")
            (hooks.dir / "b.undo-waits").unlink()
            wait_for(lambda: "undo a fault" in hooks.calls(), "the others follow", 30, every_s=0.2)
        finally:
            world.etcd.members[0].signal(signal.SIGCONT)
