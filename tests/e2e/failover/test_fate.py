# SPDX-License-Identifier: Apache-2.0
"""Shared fate: what validate, apply, gtmctl fate, the problems and a group's preflight say of it."""
import json

import gtmctl
from cluster_harness import Cluster, Etcd
from group_harness import GROUP, Group
from harness import ACCOUNTS, ROOT, ZONE, address, cluster, gtmd, problem_names, wait_for, with_fates
from lengths import long
from room_world import intent, loaded

EXAMPLES = ROOT / "deploy" / "examples" / "cluster"


def taken(item, name):
    fate, = [f for f in item["fates"] if name in f["names"]]
    return {t["kind"]: t for t in fate["takes"]}


def shared(node):
    return {p["subject"]: p["detail"] for p in node.get("/problems").items if p["name"] == "SharedFate"}


def test_a_file(tmp_path):
    path = tmp_path / "cluster.yaml"
    (tmp_path / "example.com.zone").write_text(ZONE)
    path.write_text(with_fates((EXAMPLES / "cluster.yaml").read_text()))
    ran = gtmctl.run("validate", "-f", str(path))
    assert ran.code == 0 and "cluster.yaml:8:" in ran.err and "warning: account=prod (us-east, eu-west) takes 2 of the 3 members" in ran.err, ran.err
    assert gtmctl.run("fate", "--file", str(path)).code == 0
    (tmp_path / "load.csv").write_text("region,requests_per_s\nus-east,8000\neu-west,8000\nap-south,8000\n")
    ran = gtmctl.run("fate", "--file", str(path), "--load", str(tmp_path / "load.csv"), "--exit-code", "-o", "json")
    found = taken(json.loads(ran.out)["item"], "account=prod")
    assert ran.code == 9 and set(found) == {"etcd", "vantages", "room"} and "120 %" in found["room"]["text"], ran.out
    ran = gtmctl.run("fate", "--file", str(EXAMPLES / "fates.yaml"), "--exit-code")
    assert ran.code == 0 and "accepted etcd: 2 of the 3" in ran.out and "a third country" in ran.out, ran.out + ran.err
    assert gtmctl.run("fate", "--load", str(tmp_path / "load.csv")).code == 2


def test_room_that_would_do_for_one_region_is_a_problem_for_a_fate():
    addresses = [address(11), address(12), address(13)]
    with loaded(40), gtmd(with_fates(intent(addresses), etcd=""), zones={"example.com.zone": ZONE}) as node:
        assert "120 %" in wait_for(lambda: shared(node), "the loads are known", every_s=0.2)["account=prod"]
        assert not {"RegionLossNotCovered", "FateUnknown"} & set(problem_names(node))
        assert "etcd" not in taken(node.get("/fates").item, "account=prod")
        assert node.get("/fates?limit=1").item["left_out"] == 3 and node.get("/fates?limit=0").status == 400


def test_a_cluster_knows_where_its_nodes_are():
    with Etcd(1) as etcd, Cluster(nodes=1, etcd=etcd, roles={"ap-south": ["dns", "health"]}) as world:
        node = world.nodes[0]
        text = cluster(addresses=[world.place.web(r) for r in ACCOUNTS])
        ran = world.apply(with_fates(text, etcd=""))
        assert "account=prod (us-east, eu-west) takes 2 of the 3 probing regions" in ran.err, ran.err
        wait_for(lambda: list(shared(node)) == ["account=prod"], "all nodes are counted", every_s=0.2)
        assert "every controller" in shared(node)["account=prod"] and "FateUnknown" in problem_names(node)
        ran = node.ctl("fate", "--exit-code")
        assert ran.code == 9 and "warning  controllers: every controller" in ran.out and "name_servers" not in ran.out, ran.out
        ran = world.apply(with_fates(text) + "accepted_fates: [{fate: account=prod, reason: until May}]\n")
        assert "account=prod (" not in ran.err, ran.err
        wait_for(lambda: not {"SharedFate", "FateUnknown"} & set(problem_names(node)), "it is accepted", every_s=0.2)
        assert taken(node.get("/fates").item, "account=prod")["etcd"]["level"] == "accepted"
        assert node.ctl("fate", "--exit-code").code == 0


@long
def test_preflight_goes_by_the_present_primary():
    def checks():
        item = json.loads(group.ctl("replication", "preflight", GROUP, "-o", "json").out)["item"]
        assert item["ready"]
        return [(c["verdict"], c["found"]) for c in item["proofs"] if c["name"] == "fate" and "synchronous standbys:" in c["found"]], item

    with Cluster(nodes=1) as world, Group(world) as group:
        group.found()
        assert not [c for c in checks()[1]["proofs"] if c["name"] == "fate"]
        world.apply(with_fates(group.intent()) + "accepted_fates: [{fate: account, takes: [etcd, vantages]}]\n")
        (found,), item = checks()
        assert item["verdict"] == found[0] == "warning" and "with 1 of its 2 synchronous standbys: acknowledged writes may be lost" in found[1]
        wait_for(lambda: "cannot fence it" in shared(world.nodes[0]).get("account=prod", ""), "it is a problem", every_s=0.2)
        group.run("switchover", "--to", "ap-south")
        group.wait_whole()
        assert [verdict for verdict, _ in checks()[0]] == ["note"]
        wait_for(lambda: "writes block" in shared(world.nodes[0])["account=prod"], "now it takes both voters", every_s=0.2)
