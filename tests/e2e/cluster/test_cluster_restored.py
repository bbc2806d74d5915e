# SPDX-License-Identifier: Apache-2.0
"""etcd restored from a backup with etcdctl, as its manual says: the same names and token, so the same cluster id. It is
refused, and stays so whatever it grows to, until an operator adopts it; what had died stays out of the answers."""
import contextlib
import json
import shutil

from bad_store import World, complains, problem
from cluster_harness import Etcd
from etcd_data import live_on, restore
from gtmctl import expect
from harness import ZONE, wait_for
from lengths import long
from node_steps import nobody_gets, restart


@contextlib.contextmanager
def restored():
    """A world whose etcd had elections, and after its backup an order given, one withdrawn, an apply and a server that
    died; then it was restored."""
    etcd = Etcd(1)
    with World(etcd=etcd) as world:
        node = world.node
        for _ in range(3):  # each start is an election
            etcd.members[0].kill()
            etcd.members[0].start()
            wait_for(etcd.members[0].healthy, "etcd is back")
        world.apply_all()
        expect(node, "endpoint", "drain", "www/www-ap-south", "--reason", "old disks", "--yes")
        etcd.ctl("snapshot", "save", str(etcd.dir / "backup"))
        expect(node, "endpoint", "auto", "www/www-ap-south", "--yes")
        expect(node, "automation", "pause", "--reason", "the cellar", "--yes")
        expect(node, "user", "revoke", "vera", "--yes")
        world.apply((world.files / "cluster.yaml").read_text(), zones={"example.com.zone": ZONE.replace("192.0.2.99", "192.0.2.98")})
        world.webs["us-east"].set("stopped")
        world.agreed("eu-west")
        wait_for(world.verdict_is_followed, "the verdict says down, and is followed")
        restore(etcd)
        complains(node, "StoreRefused", "older copy was restored")
        yield world


def adopt(world, *args):
    """Adopts, and waits until the node follows. What it answered."""
    ran = expect(world.node, "snapshot", "adopt", "--yes", "--reason", "disk lost", "-o", "json", *args)
    wait_for(lambda: problem(world.node, "StoreRefused") is None, "it is ours")
    wait_for(lambda: world.node.mode() in ("follow", "lead"), "it follows")
    wait_for(world.verdict_is_followed, "the verdict says down, and is followed")
    assert json.loads(world.node.ctl("audit", "verify", "-o", "json").out)["item"]["sound"]
    return {lost["subject"]: lost for lost in json.loads(ran.out)["item"]["lost"]}


def audited(node):
    return {e["subject"]: e["why"] for e in node.get("/audit").items if e["verb"] == "snapshot adopt"}


def test_refused_until_adopted():
    with restored() as world:
        node, etcd = world.node, world.etcd
        with nobody_gets(world, "us-east", [node]):
            live_on(etcd, 400)
            assert int(etcd.members[0].status()["header"]["revision"]) > node.status()["cluster"]["store"]["revision"]
            etcd.members[0].kill()
            etcd.members[0].start()
            node.stop()
            restart(node)
            complains(node, "StoreRefused", "older copy was restored")
            world.agreed("eu-west")
            lost = adopt(world)
        assert [subject for subject, one in lost.items() if one["kept"]] == ["person/vera"]
        assert [person["state"] for person in node.get("/people").items] == ["revoked"]
        assert {"automation", "endpoint/www/www-ap-south", "intent/2"} <= set(lost), lost
        world.wait_same_intent()
        assert node.addresses("plain.example.com") == ["192.0.2.99"]
        orders = {o["key"]: o["state"] for o in node.get("/overrides").items}
        assert orders == {"endpoint/www/www-ap-south": "drain"}
        events = {e["subject"]: (e["from"], e["to"]) for e in node.get("/events").items if "adopted" in (e["cause"] or "")}
        assert events["automation"] == ("paused", "auto") and events["endpoint/www/www-ap-south"] == ("auto", "drain")
        assert audited(node)["automation"] == "lost: disk lost"
        world.webs["us-east"].set("ok")
        world.agreed("us-east")


@long
def test_what_was_lost_is_told_and_kept():
    with restored() as world:
        node = world.node
        ran = expect(node, "snapshot", "adopt", "--dry-run")
        rows = {line.split()[0]: line for line in ran.out.splitlines()[1:]}
        assert set(rows) == {"automation", "endpoint/www/www-ap-south", "intent/2", "person/vera", "audit"}, ran.out
        assert all(word in rows["automation"] for word in ("paused", "auto", "yes", "the cellar")), ran.out
        assert problem(node, "StoreRefused")
        ran = node.ctl("snapshot", "adopt", "--reason", "disk lost")  # nobody to ask
        assert ran.code == 2 and "automation" in ran.err, ran.err
        loads = [e["type"] for e in node.get("/events").items].count("ConfigReloaded")
        with nobody_gets(world, "us-east", [node]):
            lost = adopt(world, "--keep")
        assert {s for s, one in lost.items() if one["kept"]} == {"automation", "endpoint/www/www-ap-south", "intent/2", "person/vera"}
        assert [person["state"] for person in node.get("/people").items] == ["revoked"]
        assert [o["key"] for o in node.get("/overrides").items] == ["automation"]
        world.wait_same_intent()
        assert json.loads(world.etcd.get("intent/cur"))["rev"] == 2
        assert node.addresses("plain.example.com") == ["192.0.2.98"]
        assert [e["type"] for e in node.get("/events").items].count("ConfigReloaded") == loads, "nothing changed here"
        assert audited(node)["automation"] == "kept: disk lost"
        node.stop()
        shutil.rmtree(node.dir / "data")  # and it is whole in etcd: a new node gets it from there
        node.spawn_only()
        world.wait_same_intent()
        assert node.addresses("plain.example.com") == ["192.0.2.98"]
