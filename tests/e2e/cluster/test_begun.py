# SPDX-License-Identifier: Apache-2.0
"""An upgrade starts nothing: alerts and capacity wait for an apply or a reload."""
import json

import pytest

from cluster_harness import Cluster, Etcd
from etcd_data import store_revision
from harness import address, gtmd, wait_for
from node_steps import restart

BASE = "regions: [{name: us-east}, {name: eu-west}]\n"
ALERTS = f'alerts: [{{to: [{{webhook: "http://{address(30)}:8080/hook"}}]}}]\n'
BOTH = BASE + ALERTS + "capacity: {survive: any_region}\n"


def waiting(node):
    return {p["subject"]: p["hint"] for p in node.get("/problems").items if p["name"] == "WaitsToBegin"}


def test_a_standalone_node_waits_for_a_reload():
    with gtmd(BOTH) as node:
        assert not waiting(node), "a new data_dir begins"
        level, lock = ((node.dir / "data" / name).stat().st_mtime_ns for name in ("begun", "lock"))
        assert level <= lock, "a first start that is cut short leaves no store without a level"
        node.stop()
        (node.dir / "data" / "begun").write_text("")
        assert not waiting(node.start()), "a damaged file stops no alert"
        node.stop()
        (node.dir / "data" / "begun").unlink()  # as an earlier version leaves it
        for _ in range(2):
            assert sorted(waiting(node.start())) == ["alerts", "capacity"] and "gtmctl reload" in waiting(node)["alerts"]
            node.stop()
        assert node.start().post("/reload").status == 200 and not waiting(node)
        node.stop()
        assert not waiting(node.start())


def test_a_cluster_waits_for_an_apply():
    with Etcd(1) as etcd, Cluster(nodes=1, regions=("us-east",), etcd=etcd) as world:
        node, path = world.nodes[0], world.files / "cluster.yaml"
        store_revision(world, BOTH, level=0)
        store_revision(world, BOTH.replace("eu-west}", "eu-west}, {name: third}"), level=0)
        assert sorted(waiting(node)) == ["alerts", "capacity"] and not node.get("/alerts").item["active"]
        back = node.ctl("rollback", "--to", "1", "--yes", "--wait")
        assert back.code == 0 and "becomes active" not in back.out + back.err and len(waiting(node)) == 2
        assert "capacity" not in json.loads(etcd.get("intent/cur")), "the previous release would begin"
        path.write_text(BOTH)
        assert "section capacity becomes active" in node.ctl("apply", "-f", str(path), "--dry-run").out and len(waiting(node)) == 2
        assert "section capacity becomes active" in world.apply(BOTH, zones={}).err and not waiting(node)
        assert json.loads(etcd.get("intent/cur")).items() >= {"groups": True, "grants": True, "drivers": True, "capacity": 1}.items()
        assert "nothing to do" in world.apply(BOTH, zones={}).out
        assert node.ctl("rollback", "--to", "2", "--yes", "--wait").code == 0
        assert not waiting(node) and node.get("/alerts").item["active"], "what has begun goes on"


def test_the_first_apply_names_what_begins():
    with Etcd(1) as etcd, Cluster(nodes=1, regions=("us-east",), etcd=etcd) as world:
        assert "section alerts becomes active" in world.apply(BOTH, zones={}).err
        assert "becomes active" not in world.apply(BOTH.replace("/hook", "/other"), zones={}).err


@pytest.mark.parametrize("level, has_copy", [(0, True), (1, True), (0, False), (1, False)])
def test_a_saved_revision_without_a_level_gets_it_from_the_marks(level, has_copy):
    with Etcd(1) as etcd, Cluster(nodes=1, regions=("us-east",), etcd=etcd) as world:
        node, expected = world.nodes[0], [] if level else ["alerts", "capacity"]
        store_revision(world, BOTH, level)
        node.stop()
        for saved in (node.dir / "data" / "intent").glob("rev-*1*"):
            (saved / "manifest.json" if saved.is_dir() else saved).write_text(etcd.get("intent/rev/0000000001"))
        if has_copy:
            etcd.members[0].kill()
        else:
            assert [copy.unlink() for copy in (node.dir / "data").glob("cluster.jsonl*")]
        restart(node)
        wait_for(lambda: sorted(waiting(node)) == expected, "the level is known")
        manifest = node.dir / "data" / "intent" / "rev-0000000001" / "manifest.json"
        wait_for(lambda: manifest.exists() and f'"level":{level}' in manifest.read_text(), "the level is saved")
        assert node.post("/reload").status == 200 and sorted(waiting(node)) == expected


# Nothing listens at the endpoint, so it goes down as soon as the monitor begins.
DATABASE = BASE + ("monitors: [{name: db, kind: redis, interval: 200ms}]\n"
                   f"pools: [{{name: db, monitors: [db], endpoints: [{{name: db, region: us-east, addresses: [{address(30)}]}}]}}]\n")


def database_waits(node):
    check = node.get("/health").items[0]
    return "monitors" in waiting(node) and not check["active"] and health_of_database(node) != "down"


def health_of_database(node):
    return node.get("/pools/db/endpoints/db").item["health"]


def test_monitors_of_databases_wait_for_a_reload():
    with gtmd(DATABASE) as node:
        assert not waiting(node), "a new data_dir begins"
        node.stop()
        (node.dir / "data" / "begun").write_text('{"v":1,"capacity":true}\n')  # as an earlier version leaves it
        for _ in range(2):
            assert database_waits(node.start())
            node.stop()
        assert node.start().post("/reload").status == 200 and not waiting(node)
        wait_for(lambda: health_of_database(node) == "down", "the monitor has begun")
        node.stop()
        assert not waiting(node.start())


def test_monitors_of_databases_wait_for_an_apply():
    with Etcd(1) as etcd, Cluster(nodes=1, regions=("us-east",), etcd=etcd) as world:
        node, text = world.nodes[0], DATABASE + ALERTS + "health: {vantages: [us-east]}\n"
        store_revision(world, text, level=1)
        wait_for(lambda: database_waits(node), "the monitor waits")
        assert list(waiting(node)) == ["monitors"] and node.get("/alerts").item["active"]
        assert "section monitors becomes active" in world.apply(text, zones={}).err
        wait_for(lambda: not waiting(node) and health_of_database(node) == "down", "the monitor has begun")
        assert "nothing to do" in world.apply(text, zones={}).out
        assert node.ctl("rollback", "--to", "1", "--yes", "--wait").code == 0
        wait_for(lambda: database_waits(node), "a rollback stops it again")
        assert list(waiting(node)) == ["monitors"]
