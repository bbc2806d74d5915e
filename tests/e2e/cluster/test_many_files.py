# SPDX-License-Identifier: Apache-2.0
"""A configuration whose list of files does not fit into one value of etcd, through everything that reads a revision.
Long names make the list long with few files. The tests build on each other."""
import filecmp
import json

import pytest

from cluster_harness import REGIONS
from etcd_data import put_key
from gtmctl import expect
from harness import ZONE, settle, wait_for
from lengths import long
from node_steps import restart
from recover_world import listening_cluster, lose, recover, start_empty, wait_following
from releases import previous_release

IN_ORDER = True
COUNT, SHORT = 800, 750  # the list of the second still fits
CONFIG = "regions: [{name: us-east}, {name: eu-west}]\nrollout: {steps: [node], wait: 1s}\nzones:\n"


def file_of(number):
    return f"{'long-' * 46}{number}.zone"


def write(world, last, count=COUNT):
    """Zones that differ, of which the first has the address 192.0.2.LAST."""
    (world.files / "cluster.yaml").write_text(CONFIG + "".join(f"  - {{name: z{i}.test, file: {file_of(i)}}}\n" for i in range(count)))
    for i in range(count):
        (world.files / file_of(i)).write_text(ZONE.replace("192.0.2.99", f"10.0.{i >> 8}.{i & 255}" if i else f"192.0.2.{last}"))
    return str(world.files / "cluster.yaml")


def serves(world, last):
    settle(world.running(), lambda n: (n.answers("plain.z0.test"), n.answers("plain.z767.test")), ([f"192.0.2.{last}"], ["10.0.2.255"]), 60)
    world.wait_same_intent()


def active(world):
    return json.loads(world.etcd.get("intent/cur"))["rev"]


@pytest.fixture(scope="module", name="world")
def fixture_world():
    with listening_cluster(regions=REGIONS[:2]) as world:
        world.apply(CONFIG + "  - {name: z0.test, file: example.com.zone}\n")
        yield world


@pytest.mark.parametrize("key", ["node/old-1", "known/old-1"], ids=["running", "stopped"])
def test_it_waits_for_a_node_of_the_previous_release(world, key):
    node = world.nodes[0]
    can = json.loads(world.etcd.get("node/" + node.name))["can"]
    put_key(world.etcd, key, {"v": 1, "node": "old-1", "region": "us-east", "roles": ["dns"], "build": "0.3.0", "can": can})
    wait_for(lambda: "old-1" in node.get("/nodes").body, "the node is listed")
    for how in "--dry-run", "--yes":
        ran = node.ctl("apply", "-f", write(world, 1), how)
        assert ran.code != 0 and "node old-1 runs gtm 0.3.0" in " ".join(ran.err.split()), ran.err
    world.etcd.ctl("del", "/gtm/v1/" + key)
    wait_for(lambda: "old-1" not in node.get("/nodes").body, "the node has gone")
    assert active(world) == 1 and "files" in json.loads(world.etcd.get("intent/rev/0000000001"))


def test_a_change_writes_only_a_part_of_the_list(world):
    us, eu = world.nodes
    expect(us, "apply", "-f", write(world, 1), "--yes")
    serves(world, 1)
    stored = json.loads(world.etcd.get("intent/rev/0000000002"))
    assert "files" not in stored and stored["list"]["bytes"] > 256 << 10
    before = set(world.etcd.keys("blob/"))
    ran = eu.ctl("apply", "-f", write(world, 2), "--yes", steps=True)
    assert ran.code == 0, ran.err
    serves(world, 2)
    assert 2 <= len(set(world.etcd.keys("blob/")) - before) <= 4
    assert [r["files_count"] for r in us.get("/intent/history").items] == [COUNT + 1, COUNT + 1, 2]
    assert [f["name"] for f in us.get("/intent/diff").item["files"]] == [file_of(0)]
    assert "nothing to do" in expect(us, "apply", "-f", write(world, 2), "--yes").out


@long
def test_an_earlier_revision_is_recognised_exported_and_restored(world, tmp_path):
    us, eu = world.nodes
    again = json.loads(expect(us, "apply", "-f", write(world, 1), "--dry-run", "-o", "json").out)["item"]["again"]
    assert again["rev"] == 2
    expect(eu, "export", "--rev", "2", "-d", str(tmp_path))
    names = ["cluster.yaml", *map(file_of, range(COUNT))]
    assert filecmp.cmpfiles(tmp_path, world.files, names, shallow=False)[0] == names
    expect(us, "delete", "zone", "z5.test", "--yes", "--allow-mass-delete")
    assert len(us.get("/intent").item["files"]) == COUNT
    expect(us, "rollback", "--to", "2", "--yes")
    serves(world, 1)


@long
def test_a_snapshot_has_the_list(world, tmp_path):
    us = world.nodes[0]
    expect(us, "snapshot", "save", str(tmp_path / "store"))
    expect(us, "apply", "-f", write(world, 3), "--yes")
    serves(world, 3)
    expect(us, "snapshot", "restore", str(tmp_path / "store"), "--yes", "--reason", "test")
    wait_following(world)
    serves(world, 1)


@long
def test_a_node_starts_without_etcd_and_recovers_a_list_that_it_never_had(world):
    us, eu = world.nodes
    us.stop()
    expect(eu, "apply", "-f", write(world, 4), "--yes")
    serves(world, 4)
    rev = active(world)
    lose(world.etcd)
    restart(us)
    wait_for(lambda: us.answers("plain.z0.test") == ["192.0.2.1"], "it serves what it had")
    assert len(us.get("/intent").item["files"]) == COUNT + 1
    start_empty(world.etcd)
    recover(world, us)
    assert active(world) == rev
    serves(world, 4)
    stored = json.loads(world.etcd.get(f"intent/rev/{rev:010}"))
    files = us.get("/intent").item["files"] + [stored["list"]]
    assert {"blob/" + c["sha256"] for f in files for c in f.get("blobs", [f])} <= set(world.etcd.keys("blob/"))


@long
def test_the_previous_release_serves_a_short_list_and_is_named_for_a_long_one(world):
    us, eu = world.nodes
    expect(us, "apply", "-f", write(world, 8, count=SHORT), "--yes", "--allow-mass-delete")
    settle(world.nodes, lambda n: n.answers("plain.z0.test"), ["192.0.2.8"], 60)
    eu.stop()
    eu.release = previous_release()
    restart(eu)
    wait_for(lambda: {n["name"]: n["level"] for n in us.get("/nodes").items}.get(eu.name) == 3, "it has registered")
    ran = us.ctl("apply", "-f", write(world, 1), "--yes")
    assert ran.code != 0 and f"node {eu.name} runs gtm 0.3.0" in " ".join(ran.err.split()), ran.err
    expect(us, "apply", "-f", write(world, 9, count=SHORT), "--yes")
    settle(world.nodes, lambda n: n.answers("plain.z0.test"), ["192.0.2.9"], 60)
    eu.stop()
    eu.release = None
    restart(eu)
    wait_for(lambda: {n["level"] for n in us.get("/nodes").items} == {4}, "it is upgraded")
    expect(us, "apply", "-f", write(world, 1), "--yes")
    serves(world, 1)
