# SPDX-License-Identifier: Apache-2.0
"""An override that takes two people, and a plan that runs only green and as approved. Ann has a certificate; the other is this user."""
import contextlib
import json

import pytest

from certs import API_PORT, Certs
from cluster_harness import Cluster, Etcd
from group_harness import MANUAL
from gtmctl import run
from harness import ZONE, Gtmd, address, cluster, wait_for
from lengths import long
from plan_world import ctl, hook
from played_groups import World, played, report

RULES = f"""rules:
  - {{name: freeze, kind: gate, switch: open, allow: "on", people: 2}}
  - {{name: proven, kind: plan_green}}
plans:
  - {{name: green, steps: [{{name: rest, wait: 1s}}]}}
  - {{name: red, steps: [{{name: missing, {hook("a")}}}]}}
"""
NOTED = "your request is noted"


@pytest.fixture(scope="module", name="certs")
def fixture_certs(tmp_path_factory):
    certs = Certs(tmp_path_factory.mktemp("certs"))
    certs.user("breakglass", "ann")
    for name in "test-1", "us-east-1":
        certs.node("us-east", name)
    return certs


def with_ann(node, certs):
    (pem, key), (her_pem, her_key) = certs.pair(node.name), certs.pair("ann")
    node.node_text = node.node_text.replace(f"api: {{socket: {node.socket}}}", f'api: {{socket: {node.socket}, listen: "{node.address}:{API_PORT}", '
                                            f"tls: {{ca: {certs.ca}, cert: {pem}, key: {key}}}}}")
    node.write("node.yaml", node.node_text)

    def ann(words, code=0):
        done = run("--server", f"{node.address}:{API_PORT}", "--ca", certs.ca, "--cert", her_pem, "--key", her_key, *words.split())
        assert done.code == code, done.out + done.err
        return done.out + done.err
    return ann


@pytest.fixture(name="both")
def fixture_both(certs):
    node = Gtmd(cluster(extra=RULES).replace("monitors: [web]", "monitors: []"), zones={"example.com.zone": ZONE})
    node.name, node.address = "test-1", address(1)
    ann = with_ann(node, certs)
    with contextlib.closing(node):
        node.start()
        yield node, ann
        assert node.stop() == 0, node.log_text()[-4000:]


def test_two_different_users_give_the_same_order_and_it_holds_once(both):
    node, ann = both
    drain = "region drain us-east --yes --override-rule freeze --for 1h --reason"
    ctl(node, f"{drain} x --dry-run")
    ctl(node, f"{drain} {'x' * 201}", 2)
    assert NOTED in ann(f"{drain} first", 5) and NOTED in ann(f"{drain} again", 5)
    assert NOTED in ctl(node, f"{drain.replace('us-east', 'eu-west')} another-region", 5)
    assert node.get("/overrides").items == []
    ctl(node, f"{drain} second")
    said = [(e["verb"], e["why"]) for e in node.get("/audit").items if e["subject"] == "region/us-east"]
    assert said[1:] == [("rule override", "again [first of two, for region drain; rules to override: freeze]"),
                        ("region drain", "second [with ann] [rules overridden: freeze]")]
    ctl(node, "region undrain us-east")
    assert NOTED in ctl(node, f"{drain} used-up", 5)
    assert NOTED in ann(f"{drain.replace('1h', '2h')} longer-than-agreed", 5)


@pytest.mark.parametrize("words", ["plan run green --override-rule freeze,proven", "traffic shift ap-south --steps 10 --override-rule freeze",
                                   "failover run --region eu-west --override-rule freeze"])
def test_operations_take_two_as_well(both, words):
    node, ann = both
    before = len(node.get("/operations").items)
    assert NOTED in ann(f"{words} --yes --reason first", 5) and len(node.get("/operations").items) == before
    ctl(node, f"{words} --yes --reason second")
    assert any("second [with ann]" in (e["why"] or "") for e in node.get("/audit").items[-8:])
    if "shift" in words:
        ctl(node, "traffic undo ap-south")
    assert NOTED in ctl(node, f"{words} --yes --reason used-up", 5)


def test_a_word_on_a_shift_counts_from_when_it_is_given(both):
    node, ann = both
    ctl(node, "rule switch open on")
    ctl(node, "traffic shift ap-south --steps 10,20 --pause 1h --yes")
    ctl(node, "traffic hold ap-south")
    assert NOTED in ann("traffic resume ap-south --yes --override-rule freeze --reason first", 5)
    held, noted = node.get("/audit").items[-2:]
    assert noted["verb"] == "rule override" and noted["time"] >= held["time"]


def test_a_plan_runs_only_green_and_as_approved(both):
    node, _ = both
    assert "rule proven: name what was approved" in ctl(node, "plan run green --yes", 5)
    ctl(node, "plan run green --yes --plan 0123456789ab", 5)
    ctl(node, f"plan run green --yes --plan {node.get('/plans/green').item['version']}")
    forced = f"plan run red --yes --force --reason x --no-wait --plan {node.get('/plans/red').item['version']}"
    assert "rule proven: plan red is not green" in ctl(node, forced, 5)
    ctl(node, f"{forced} --override-rule proven")


@long
def test_a_move_of_a_writer_on_two_nodes_and_a_word_that_is_too_old(certs):
    with Etcd(1) as etcd:
        world = Cluster(nodes=1, etcd=etcd)
        ann, node = with_ann(world.nodes[0], certs), world.nodes[1]
        with world, played(world, 1, MANUAL, RULES):
            words = "switchover run g0 --to pg-eu --yes --no-wait --override-rule freeze --reason x"
            wait_for(lambda: all(n.ctl(*words.split(), "--dry-run").code == 0 for n in world.nodes), "the agents are heard", every_s=0.3)
            assert NOTED in ann(words, 5)
            key = etcd.keys("consent/")[0].removeprefix("/gtm/v1/")
            word = json.loads(etcd.get(key))
            World(etcd, None, None).put({key: {**word, "at_ms": word["at_ms"] - 901000}})
            assert NOTED in ctl(node, words, 5)
            ann(words)
            assert etcd.keys("consent/") == [] and json.loads(etcd.get("group/g0/own"))["operation"]


@long
def test_a_word_for_a_failback_is_none_for_a_switchover(certs, monkeypatch):
    monkeypatch.setattr("played_groups.report", lambda member: {**report(member), "epoch": 2})
    with Etcd(1) as etcd:
        world = Cluster(nodes=1, etcd=etcd)
        ann, node = with_ann(world.nodes[0], certs), world.nodes[1]
        with world, played(world, 1, MANUAL, RULES):
            own = {**json.loads(etcd.get("group/g0/own")), "epoch": 2}
            World(etcd, None, None).put({"group/g0/own": own, "group/g0/lineage/2": own,
                                         "group/g0/lineage/1": {**own, "epoch": 1, "member": "pg-ap"}})
            words = "run g0 --yes --no-wait --override-rule freeze --reason x"
            wait_for(lambda: all(n.ctl("failback", *words.split(), "--dry-run").code == 0 for n in world.nodes), "the agents are heard", every_s=0.3)
            assert NOTED in ann(f"failback {words}", 5)
            assert NOTED in ctl(node, f"switchover {words}", 5)
            ctl(node, f"failback {words}")
