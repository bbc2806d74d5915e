# SPDX-License-Identifier: Apache-2.0
"""A planned evacuation waits until the room serves; a dead region's users wait for nothing. The numbers: fleet_world.py."""
import contextlib

from fleet_world import AP, EU, US, kubes, standalone
from harness import wait_for
from lengths import long


@contextlib.contextmanager
def waiting():
    """23 replicas run in each region, 27 are needed without us-east, and no more start."""
    with kubes(buffers=True) as clusters, standalone(clusters, capacity={"hot_share": 0.5}) as w:
        text = (w.node.dir / "cluster.yaml").read_text()
        w.node.write("cluster.yaml", text.replace("kind: answers_left, min: 0", "kind: capacity_left, min: 1, when: planned"))
        assert w.node.post("/reload").status == 200
        w.until(lambda: (w.column("warm_floor"), w.column("ready")), ([4] * 3, [20] * 3))
        wait_for(lambda: w.problems("RegionLossNotCovered"), "the room is known", every_s=0.2)
        assert "add capacity" in w.ctl("failover", "run", "--region", US, "--yes", "--reason", "a fleet in advice starts nothing", code=5)
        w.say("start")
        w.until(lambda: (w.floors(), w.column("ready")), ([23] * 3, [23] * 3))
        for region in (EU, AP):
            clusters[region].store.room = 23
        wait_for(lambda: "an evacuation waits for that" in w.ctl("region", "drain", US, "--dry-run", code=5), "a drain is blocked", every_s=0.3)
        reply = w.node.post(f"/regions/{US}/failover", {"reason": "test"})
        assert reply.status < 300, reply.body
        w.operation = lambda: w.node.get(f"/operations/{reply.item['operation']}").item
        w.until(lambda: min(w.floors()[1:]) >= 27, True)
        assert [s["name"] for s in w.operation()["steps"]] == ["room"] and w.regions()[US]["serves"]
        yield w


def test_users_move_when_the_room_serves():
    with waiting() as w:
        for kube in w.kubes.values():
            kube.store.room = 1000
        w.until(lambda: w.operation()["state"], "DONE")
        assert not w.regions()[US]["serves"] and min(w.column("ready")[1:]) >= 27


@long
def test_a_region_that_dies_meanwhile_is_not_waited_for():
    with waiting() as w:
        w.webs[US].set("stopped")
        w.until(lambda: w.operation()["state"], "DONE")
        assert w.column("ready")[1:] == [23, 23]
