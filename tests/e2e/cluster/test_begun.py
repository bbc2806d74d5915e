# SPDX-License-Identifier: Apache-2.0
"""An upgrade starts nothing: alerts and capacity wait for an apply or a reload, and for the last older node."""
import hashlib
import json

from cluster_harness import Cluster, Etcd
from etcd_data import put_key
from harness import ZONE, address, cluster, gtmd, wait_for

BASE = "regions: [{name: us-east}, {name: eu-west}]\n"
ALERTS = f'alerts: [{{to: [{{webhook: "http://{address(30)}:8080/hook"}}]}}]\n'
BOTH = BASE + ALERTS + "capacity: {survive: any_region}\n"


def waiting(node):
    return {p["subject"]: p["hint"] for p in node.get("/problems").items if p["name"] == "WaitsToBegin"}


def test_a_standalone_node_waits_for_a_reload():
    with gtmd(BOTH) as node:
        assert not waiting(node), "a new data_dir begins"
        node.stop()
        assert not waiting(node.start())
        node.stop()
        (node.dir / "data" / "begun").unlink()  # as an earlier version leaves it
        for _ in range(2):
            assert sorted(waiting(node.start())) == ["alerts", "capacity"] and "gtmctl reload" in waiting(node)["alerts"]
            node.stop()
        assert node.start().post("/reload").status == 200 and not waiting(node)
        node.stop()
        assert not waiting(node.start())


def test_a_cluster_waits_for_an_apply_and_for_older_nodes():
    with Etcd(1) as etcd, Cluster(nodes=1, regions=("us-east",), etcd=etcd) as world:
        node, path = world.nodes[0], world.files / "cluster.yaml"

        def apply(text, *args):
            path.write_text(text)
            return node.ctl("apply", "-f", str(path), *args)

        assert "section alerts becomes active" in world.apply(BOTH, zones={}).err and not waiting(node)
        put_key(etcd, "node/old-1", {"v": 1, "node": "old-1", "region": "us-east", "can": ["groups", "grants"]})
        put_key(etcd, "intent/cur", {k: v for k, v in json.loads(etcd.get("intent/cur")).items() if k != "capacity"})
        wait_for(lambda: "node old-1" in waiting(node).get("capacity", ""), "the note names the older node")
        for what, text in {"alerts": BOTH.replace("/hook", "/other"), "capacity": BOTH.replace("any_region", "any_region, buffer: 0.5"),
                           "signals": BOTH + f'signals: [{{name: rate, prometheus: "http://{address(30)}:9090", query: up}}]\n'}.items():
            ran = apply(text, "--yes")
            assert ran.code != 0 and f"changes {what}" in ran.err and "node old-1" in ran.err, ran.err
        assert "becomes active" not in world.apply(BOTH.replace("eu-west}", "eu-west}, {name: third}"), zones={}).err and len(waiting(node)) == 2
        etcd.ctl("del", "/gtm/v1/node/old-1")
        wait_for(lambda: "old-1" not in waiting(node)["alerts"], "the older node is gone")
        back = node.ctl("rollback", "--to", "1", "--yes", "--wait")
        assert back.code == 0 and "becomes active" not in back.out + back.err and len(waiting(node)) == 2
        assert "section capacity becomes active" in apply(BOTH, "--dry-run").out and len(waiting(node)) == 2
        assert "section capacity becomes active" in world.apply(BOTH, zones={}).err and not waiting(node)
        assert "nothing to do" in world.apply(BOTH, zones={}).out


def test_files_that_an_older_node_would_misread_wait_for_it():
    text = cluster(extra="fleets: [{name: www, pool: www, types: [{name: m5.large, units: 10}], prices: {file: prices.csv}}]\n")
    plain = {"example.com.zone": ZONE, "prices.csv": "region,type,on_demand\nus-east,m5.large,0.1\n"}
    with Etcd(1) as etcd, Cluster(nodes=1, etcd=etcd) as world:
        node = world.nodes[0]
        world.apply(text, zones=plain)
        own = json.loads(world.etcd.get("node/" + node.name))
        put_key(world.etcd, "node/old-1", {**own, "node": "old-1", "can": [c for c in own["can"] if c != "signals"]})
        wait_for(lambda: len(node.get("/nodes").items) == len(world.nodes) + 1, "the older node is seen")
        for name, content, words in [
                ("example.com.zone", ZONE + "_dsync IN DSYNC CDS NOTIFY 5359 ns1\n", "a DSYNC record"),
                ("example.com.zone", ZONE + "@ IN CSYNC 1 0 ; none\n", "a CSYNC record"),
                ("example.com.zone", ZONE + 'dsync TXT "a DSYNC b" ; DSYNC c\nto CNAME dsync\n@ CSYNC 1 0 NS\n', None),
                ("prices.csv", "region,type,price,unit\nus-east,m5.large,73,month\n", "a price list"),
                ("prices.csv", "region,type,on_demand\nus-east,m5.large,$73 monthly\n", "a price list"),
                ("prices.csv", "region,type,on_demand\nus-east,m5.large,0.2\n", None)]:
            for file, body in {**plain, name: content}.items():
                (world.files / file).write_text(body)
            ran = node.ctl("apply", "-f", str(world.files / "cluster.yaml"), "--dry-run")
            said = " ".join(ran.err.split())
            assert (ran.code != 0 and f"{name}, with {words}" in said and "node old-1" in said) if words else ran.code == 0, ran.err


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


def test_monitors_of_databases_wait_for_an_apply_and_for_older_nodes():
    with Etcd(1) as etcd, Cluster(nodes=1, regions=("us-east",), etcd=etcd) as world:
        node, text = world.nodes[0], DATABASE + "health: {vantages: [us-east]}\n"
        world.apply(text, zones={})
        manifest = json.loads(etcd.get("intent/rev/0000000001"))
        del manifest["summary"]["db_monitors"]
        older = json.dumps({**manifest, "rev": 2, "parent": 1})  # as an earlier version applies it
        etcd.ctl("put", "/gtm/v1/intent/rev/0000000002", older)
        etcd.ctl("put", "/gtm/v1/intent/cur", json.dumps(
            {**json.loads(etcd.get("intent/cur")), "rev": 2, "sha256": hashlib.sha256(older.encode()).hexdigest()}))
        own = json.loads(etcd.get("node/" + node.name))
        put_key(etcd, "node/old-1", {**own, "node": "old-1", "can": [c for c in own["can"] if c != "db-monitors"]})
        wait_for(lambda: database_waits(node) and "node old-1" in waiting(node)["monitors"], "the note names the older node")
        assert "node old-1 runs an older gtmd" in " ".join(world.apply(text, zones={}).err.split()) and database_waits(node)
        (world.files / "cluster.yaml").write_text(text.replace("kind: redis", "kind: redis, role: primary"))
        ran = node.ctl("apply", "-f", str(world.files / "cluster.yaml"), "--yes")
        assert ran.code != 0 and "postgresql or redis" in ran.err and "node old-1" in ran.err, ran.err
        etcd.ctl("del", "/gtm/v1/node/old-1")
        wait_for(lambda: "old-1" not in waiting(node)["monitors"], "the older node is gone")
        assert "section monitors becomes active" in world.apply(text, zones={}).err
        wait_for(lambda: not waiting(node) and health_of_database(node) == "down", "the monitor has begun")
        assert "nothing to do" in world.apply(text, zones={}).out
        assert node.ctl("rollback", "--to", "2", "--yes", "--wait").code == 0
        wait_for(lambda: database_waits(node), "a rollback stops it again")
