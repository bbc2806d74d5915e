# SPDX-License-Identifier: Apache-2.0
"""Only neighbouring releases run together. The test plays the other release's entries in etcd."""
import json

import pytest

from cluster_harness import Cluster, Etcd
from etcd_data import put_key
from harness import wait_for
from node_steps import restart
from played_groups import AT

CONFIG = "regions: [{name: us-east}]\n"
TOO_OLD = {"build": "0.2.0", "can": ["groups", "grants", "capacity"]}
STEP = "upgrade the oldest nodes first, one release at a time"


@pytest.fixture(name="world")
def fixture_world():
    with Etcd(1) as etcd, Cluster(nodes=1, regions=("us-east",), etcd=etcd) as world:
        world.apply(CONFIG, zones={})
        yield world


def register(world, name, entry):
    put_key(world.etcd, "node/" + name, {"v": 1, "node": name, "region": "us-east", "roles": ["dns"], **entry})


def too_old(node):
    return next((p for p in node.get("/problems").items if p["name"] == "NodeTooOld"), None)


def apply(world):
    (world.files / "cluster.yaml").write_text(CONFIG.replace("}]", "}, {name: other}]"))
    return world.nodes[0].ctl("apply", "-f", str(world.files / "cluster.yaml"), "--yes", "--now")


def test_the_neighbouring_releases_are_welcome(world):
    node = world.nodes[0]
    own = json.loads(world.etcd.get("node/" + node.name))
    assert own["level"] == 4 and len(set(own["can"])) == 26
    register(world, "previous", {"build": "0.3.0", "can": own["can"]})
    register(world, "next", {"build": "0.5.0", "level": 5})
    wait_for(lambda: {n["name"]: n["level"] for n in node.get("/nodes").items} == {"next": 5, "previous": 3, node.name: 4}, "all are listed")
    assert not too_old(node) and apply(world).code == 0


def test_a_monitor_of_kind_mysql_waits_for_the_last_upgrade(world):
    def apply_monitor():
        (world.files / "cluster.yaml").write_text(CONFIG + "monitors: [{name: orders, kind: mysql}]\n")
        return node.ctl("apply", "-f", str(world.files / "cluster.yaml"), "--yes", "--now")

    def levels():
        return {n["name"]: n["level"] for n in node.get("/nodes").items}
    node = world.nodes[0]
    register(world, "previous", {"build": "0.3.0", "level": 3})
    wait_for(lambda: "previous" in levels(), "the node is listed")
    refused = apply_monitor()
    said = " ".join(refused.err.split())
    assert refused.code != 0 and "node previous runs gtm 0.3.0" in said and "monitor 'orders'" in said, said
    register(world, "previous", {"build": "0.4.0", "level": 4})
    wait_for(lambda: levels()["previous"] == 4, "the node is upgraded")
    assert apply_monitor().code == 0


def test_a_forgotten_node_stops_applies_but_shuts_nobody_out(world):
    node = world.nodes[0]
    register(world, "old-1", TOO_OLD)
    problem = wait_for(lambda: too_old(node), "the node is named")
    assert problem["severity"] == "critical" and "node old-1 runs gtm 0.2.0" in problem["detail"] and STEP in problem["hint"]
    refused = apply(world)
    said = " ".join(refused.err.split())
    assert refused.code != 0 and "node old-1" in said and "0.3.0" in said and STEP in said, said
    assert node.ctl("rollback", "--to", "1", "--yes").code == 0
    node.stop()
    restart(node)
    world.wait_leader()
    world.etcd.ctl("del", "/gtm/v1/node/old-1")
    wait_for(lambda: not too_old(node), "the problem ends")
    assert apply(world).code == 0


@pytest.mark.parametrize("other", [TOO_OLD, {"build": "0.6.0", "level": 6}], ids=["older", "newer"])
def test_a_node_stays_out_until_the_distant_release_has_gone(world, other):
    node = world.nodes[0]
    node.stop()
    if other is TOO_OLD:
        put_key(world.etcd, "known/" + node.name, {"v": 1, "node": node.name, "region": "us-east", "build": "0.2.0"})
    register(world, "other-1", other)
    restart(node)
    wait_for(lambda: "this node may not register" in node.log_text() and too_old(node), "it is refused")
    assert world.etcd.keys("node/") == ["node/other-1"] and not world.etcd.keys("leader/")
    drain = node.ctl("node", "drain", "other-1", "--yes")
    assert drain.code != 0 and "this node changes nothing" in " ".join(drain.err.split()) and not world.etcd.keys("override/")
    world.etcd.ctl("del", "/gtm/v1/node/other-1")
    world.wait_leader()
    assert json.loads(world.etcd.get("known/" + node.name))["level"] == 4


def test_a_refused_node_controls_no_database(world):
    node, key = world.nodes[0], "group/db/spec"
    members = ", ".join(f"{{name: {m}, region: us-east, addresses: {AT[m]}, dsn: port=15432}}" for m in "abc")
    world.apply(CONFIG + f"groups: [{{name: db, driver: postgresql, mode: synchronous, members: [{members}]}}]\n", zones={})
    wait_for(lambda: world.etcd.get(key), "a controller writes the spec")
    register(world, "new-1", {"build": "0.6.0", "level": 6})
    wait_for(lambda: too_old(node), "the node is seen")
    node.stop()
    world.etcd.ctl("del", "/gtm/v1/" + key)
    restart(node)
    wait_for(lambda: "this node may not register" in node.log_text() and node.status()["uptime_seconds"] >= 3, "it has served for a while")
    assert not world.etcd.get(key)
    world.etcd.ctl("del", "/gtm/v1/node/new-1")
    wait_for(lambda: world.etcd.get(key), "it writes the spec again")


def test_a_handover_beside_a_distant_release_is_refused(world):
    node = world.nodes[0]
    copy = node.dir / "data" / "cluster.jsonl"
    register(world, "new-1", {"build": "0.6.0", "level": 6})
    wait_for(lambda: copy.exists() and "new-1" in copy.read_text(), "the saved copy has it")
    successor = node.spawn("--config", "node.yaml", "--replace")
    assert successor.wait(30) == 2 and "node new-1 runs gtm 0.6.0" in node.log_text() and STEP in node.log_text()
    assert node.process.poll() is None and node.get("/nodes").status == 200
