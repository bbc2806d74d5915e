# SPDX-License-Identifier: Apache-2.0
"""Fleets in a cluster with a real etcd: floors stay right, and nothing is done twice. The numbers: fleet_world.py.

One cluster for all tests; each leaves the floors at 27.
"""
import json
import shutil
import signal
import time

import pytest

from etcd_data import put_key
from fleet_world import AP, EU, US, cluster_world, kubes
from harness import settle, wait_for
from kube_store import HPAS
from lengths import long
from node_steps import restart


@pytest.fixture(scope="module", name="world")
def fixture_world():
    with kubes() as clusters, cluster_world(clusters) as w:
        yield w


@pytest.fixture(name="w")
def fixture_w(world):
    world.until(lambda: (world.floors(), world.column("floor"), world.column("node")), ([27] * 3, [27] * 3, [f"{US}-1", f"{EU}-1", f"{AP}-1"]), 60)
    for kube in world.kubes.values():
        with kube.lock:
            kube.requests[:] = [r for r in kube.requests if r.method == "GET"]
    return world


def test_a_rival_puts_the_floor_back(w):
    def put_back():
        patch = {"spec": {"minReplicas": 2}}
        if shutil.which("kubectl"):
            done = w.kubes[EU].kubectl("-n", w.space, "patch", "hpa", "www", "--type=merge", "-p", json.dumps(patch))
            assert done.returncode == 0, done.stderr
        else:
            w.kubes[EU].patch(HPAS, w.space, "www", patch)
    put_back()
    w.until(w.floors, [27] * 3)
    put_back()
    assert "reset twice, last by kubectl" in w.problem("FleetFloorPutBack")["detail"]
    w.looks(2, EU)
    assert w.floors() == [27, 2, 27] and w.orders(EU) == [27]
    w.say("start")
    w.until(lambda: (w.floors(), w.problems("FleetFloorPutBack")), ([27] * 3, []))


def test_the_acting_node_dies_half_way(w):
    first = w.cluster[f"{US}-1"]
    w.kubes[US].fail(0, 1, "PATCH", before=lambda: first.signal(signal.SIGKILL))  # carried out, and never answered
    w.say("scale", "--min", "29", "--region", US)
    w.until(lambda: (w.regions()[US]["node"], w.regions()[US]["floor_there"]), (f"{US}-2", 29))
    w.looks(2)
    assert w.orders(US) == [29] and not w.problems("FleetFloorPutBack")
    first.kill()
    first.spawn_only()
    w.say("scale", "--clear")


def test_a_region_that_is_cut_off_keeps_its_floor(w, request):
    request.addfinalizer(lambda: w.front.set("pass"))
    w.say("scale", "--min", "29", "--region", US)
    w.until(w.floors, [29, 27, 27])
    w.front.set("stopped")
    wait_for(lambda: w.node.post("/fleets/www/scale", {"clear": True}).status == 202, "the others go on")
    w.until(lambda: (w.regions()[US]["node"], "orders" in w.holds(US)), (None, True))
    w.looks(3)
    assert w.floors()[0] == 29
    w.kubes[US].patch(HPAS, w.space, "www", {"spec": {"minReplicas": 2}}, manager="helm")
    w.until(lambda: w.floors()[0], 29)
    assert "cannot reach etcd" in w.cluster[f"{US}-1"].ctl("fleet", "pause", "www", "--yes").err


def test_a_new_leader_goes_on_where_the_last_one_stood(w):
    """With the sizes of last week, and a document that is damaged."""
    w.say("scale", "--min", "36", "--region", AP)
    w.until(w.floors, [27, 27, 36])
    actor, key = w.cluster[f"{AP}-1"], f"fleet/www/{AP}"
    actor.stop()
    report = json.loads(w.cluster.etcd.get(key))
    put_key(w.cluster.etcd, key, {**report, "week": {"hour": int(time.time()) // 3600 - 168, "sizes": [60] * 169}})
    put_key(w.cluster.etcd, f"fleet/www/{EU}", "{")
    restart(actor)
    w.say("scale", "--clear")
    w.until(lambda: w.floors()[2] < 36, True, 60)
    leader = w.cluster.wait_leader()
    assert leader.ctl("leader", "resign", "--yes").code == 0
    wait_for(lambda: w.cluster.leader() not in (None, leader), "another leads")
    w.until(lambda: (w.floors(), w.holds(AP)), ([27, 27, 30], ["last_week"]))
    w.say("scale", "--min", "0")
    w.until(w.floors, [27] * 3)
    assert w.orders(AP) == [36, 33, 30, 27] and not w.orders(EU) and not w.orders(US)
    w.say("scale", "--min", "30", "--region", EU)
    wait_for(lambda: w.cluster.etcd.get(f"fleet/www/{EU}") != "{", "the next report replaces the damaged one")
    w.say("scale", "--min", "0")
    w.until(w.floors, [27] * 3)


@long
def test_room_is_reserved(w):
    put_key(w.cluster.etcd, f"capacity/reserve/{US}", {"until": int(time.time() + 600) * 1000, "by": "test"})
    w.until(lambda: (w.floors(), w.regions()[EU]["binds"]), ([27, 29, 29], "reserve"))
    w.cluster.etcd.ctl("del", f"/gtm/v1/capacity/reserve/{US}")


@long
def test_a_word_that_cannot_be_read_is_named_and_changes_nothing(w):
    key = "capacity/word/www"
    word = json.loads(w.cluster.etcd.get(key))
    for value in "[]", {**word, "mode": "later", "release": 1}:  # what is no JSON, or of a newer `v`, the store leaves out
        put_key(w.cluster.etcd, key, value)
        assert "damaged, or was written by a newer gtmd" in w.problem("FleetNotKept")["detail"]
        w.looks(2)
        assert w.floors() == [27] * 3 and not w.orders(US)
        w.say("start")
        w.until(lambda: w.problems("FleetNotKept"), [])


def test_survivors_rise_when_a_region_dies_with_its_nodes(w):
    w.cluster.kill_region(US, etcd=False)
    w.until(lambda: all(floor > 27 for floor in w.floors()[1:]), True)
    assert w.orders(EU)[0] == w.orders(AP)[0] == 29
    settle(w.cluster.running(), lambda n: n.metrics()[f'gtm_fleet_floor{{fleet="www",region="{EU}"}}'] >= 29)
