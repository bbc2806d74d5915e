# SPDX-License-Identifier: Apache-2.0
"""Whoever asks any node hears what is wrong: with another node, with servers that are well and get no users, with orders that
were lost. What somebody ordered a moment ago is no problem."""
import contextlib
import re
import signal

from cluster_harness import Cluster, Etcd
from etcd_data import call
from gtmctl import expect, run_at as ctl
from harness import ZONE, Gtmd, address, cluster, gtmd, wait_for

PUSHED = """regions: [{name: us-east}, {name: eu-west}]
monitors: [{name: beat, kind: push, interval: 1h, fall: 1, rise: 1, token: {file: token}}]
pools:
  - name: www
    monitors: [beat]
    failback: {mode: %s}
    endpoints: [{name: us, region: us-east, addresses: [192.0.2.1]}, {name: eu, region: eu-west, addresses: [192.0.2.2]}]
policies: [{name: first, pool: www, steer: failover, order: [us-east, eu-west]}]
zones: [{name: example.com, file: example.com.zone, names: [{name: first, types: [A], policy: first}]}]
"""


def problem(node, name):
    return next((p for p in node.get("/problems").items if p["name"] == name), None)


def rests(etcd, node):
    """Its entry is not written for four seconds."""
    def written():
        return call(etcd, "range", f"node/{node.name}")["kvs"][0]["mod_revision"]

    before, start = written(), node.status()["uptime_seconds"]
    wait_for(lambda: node.status()["uptime_seconds"] > start + 4, "four seconds go by", every_s=0.2)
    return written() == before


def test_a_node_knows_what_is_wrong_with_another():
    with Etcd(3) as etcd, Cluster(nodes=1, regions=("us-east", "eu-west"), etcd=etcd) as world:
        one, other = world.nodes
        assert wait_for(lambda: problem(one, "NothingApplied"), "nothing is applied yet")["severity"] == "warning"
        world.apply()
        wait_for(lambda: not problem(one, "NothingApplied"), "it is applied")
        etcd.members[2].kill()
        other.write("node.yaml", other.node_text + "dnss: {}\n")
        found = wait_for(lambda: problem(one, "RestartWouldFail"), "the other's next start would fail", deadline_s=60, every_s=0.2)
        assert found["nodes"] == [other.name] and found["severity"] == "critical" and "unknown key" in found["detail"], found
        assert found["detail"].startswith(f"on {other.name}: ") and found["hint"]
        assert other.name in one.ctl("problems").out and other.name in one.ctl("status").out
        assert one.ctl("problems", "--exit-code").code == 9
        rows = {n["name"]: n["problems"] for n in one.get("/nodes").items}
        assert rows[other.name]["critical"] == 1 and rows[one.name]["critical"] == 0
        assert re.search(rf"^{other.name} .* 1 critical", one.ctl("node", "list").out, re.M)
        # Everybody has metrics of his own: an alert comes once.
        assert one.metrics()['gtm_problems{severity="critical"}'] == 0
        assert other.metrics()['gtm_problem{name="RestartWouldFail",severity="critical"}'] == 1
        assert "do not answer" in wait_for(lambda: problem(one, "StoreMemberAway"), "a member is away", deadline_s=90, every_s=0.2)["detail"]
        # At rest nothing is written, though it is looked at every two seconds.
        wait_for(lambda: rests(etcd, other), "its entry rests", deadline_s=60, every_s=0.2)
        other.write("node.yaml", other.node_text)
        wait_for(lambda: not problem(one, "RestartWouldFail"), "it is mended", deadline_s=60, every_s=0.2)
        other.write("node.yaml", other.node_text + "dnss: {}\n")
        wait_for(lambda: problem(one, "RestartWouldFail"), "and wrong again", deadline_s=60, every_s=0.2)
        other.kill()
        wait_for(lambda: not problem(one, "RestartWouldFail"), "who is gone says nothing", deadline_s=60, every_s=0.2)


def beat(node, endpoint, *more):
    expect(node, "health", "push", f"www/{endpoint}", *more)


def test_a_server_that_is_well_and_gets_no_users():
    with gtmd(PUSHED % "manual", zones={"example.com.zone": ZONE, "token": "a-token-of-the-test"}) as node:
        beat(node, "us")
        beat(node, "eu")
        wait_for(lambda: node.addresses("first.example.com") == ["192.0.2.1"], "both are well")
        assert not [p for p in node.get("/problems").items if p["severity"] != "note"]
        beat(node, "us", "--down")
        found = wait_for(lambda: problem(node, "PoolDegraded"), "it is down")
        assert "region us-east gets no users" in found["detail"], found
        beat(node, "us")
        found = wait_for(lambda: problem(node, "EndpointHeld"), "it is well again, and waits")
        assert found["severity"] == "warning" and found["subject"] == "endpoint/www/us", found
        assert "failback.mode: manual" in found["detail"] and "region us-east gets no users" in found["detail"], found
        status = ctl(node, "status").out
        assert "PROBLEMS 1: 0 critical, 1 warning" in status and "next: gtmctl endpoint resume www/us" in status, status
        assert ctl(node, *found["hint"].split(" ends")[0].split()[1:]).code == 0
        wait_for(lambda: not problem(node, "EndpointHeld"), "it is resumed")
        # What somebody orders is a note, and counted apart.
        assert ctl(node, "region", "drain", "us-east", "--yes", "--reason", "new switches").code == 0
        assert problem(node, "OverrideActive")["severity"] == "note"
        status = ctl(node, "status").out
        assert "PROBLEMS 0\n" in status and re.search(r"^NOTES [1-9]", status, re.M), status
        assert ctl(node, "problems", "--exit-code").code == 0


def lose(node, *names):
    for name in names:
        if (node.dir / "data" / name).exists():
            (node.dir / "data" / name).write_bytes(b"")


def test_orders_that_were_lost():
    """With a state file that a power cut left empty: told through restarts, until somebody says that he knows."""
    node = Gtmd(cluster(addresses=[address(n) for n in (1, 2, 3)]).replace("monitors: [web]", "monitors: []"), zones={"example.com.zone": ZONE})
    with contextlib.closing(node):
        node.start()
        assert node.put("/pools/www/endpoints/www-us-east/admin", {"state": "drain", "reason": "it burns"}).status == 200
        node.stop()
        lose(node, "state.jsonl")
        node.start()
        assert len(node.get("/overrides").items) == 1, "damage while nobody runs loses nothing"
        assert problem(node, "StateDamaged")["severity"] == "note"
        node.stop(signal.SIGKILL)
        lose(node, "state.jsonl", "state.jsonl.before", "state.jsonl.older", "state.jsonl.copy")
        node.start()
        assert not node.get("/overrides").items
        found = problem(node, "StateLost")
        assert found["severity"] == "critical" and "state.jsonl.damaged-" in found["detail"] and "--acknowledge StateLost" in found["hint"], found
        state = node.dir / "data" / "state.jsonl"
        wait_for(lambda: state.exists() and "lost/state" in state.read_text(), "it is saved")
        node.stop(signal.SIGKILL)
        node.start()
        assert problem(node, "StateLost")["since"] == found["since"], "it outlives a restart"
        assert ctl(node, "problems", "--acknowledge", "PoolDown").code == 4
        assert ctl(node, "problems", "--acknowledge", "StateLost", "--dry-run").code == 0 and problem(node, "StateLost")
        assert ctl(node, "problems", "--acknowledge", "StateLost", "--reason", "given again").code == 0
        assert not problem(node, "StateLost") and "acknowledge" in ctl(node, "audit", "list").out
        assert node.stop() == 0
        node.start()
        assert not problem(node, "StateLost")
