# SPDX-License-Identifier: Apache-2.0
"""Rules that limit moves of writers, and a move behind a drill's: three controllers, and groups whose agents are played."""
import json
import signal
import socket
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from cluster_harness import REGIONS, Cluster
from group_harness import AUTO, MANUAL
from gtmctl import run
from harness import cluster, lasts, wait_for
from lengths import long
from plan_world import ctl
from played_groups import World, played, wait_claims

FEW = "{name: few, kind: groups_moving, max: 2}"
DAILY = "{name: daily, kind: auto_failovers, max: 2}"
CALM = "{name: calm, kind: store_steady}"
FREEZE = "{name: freeze, kind: gate, switch: frozen, allow: off, when: unapproved}"
HOUR_MS = 3600000


def rules(*lines):
    return f"rules: [{', '.join(lines)}]\n"


def failovers(node):
    return {o["subject"].split("/")[1]: o for o in node.get("/operations").items if o["kind"] == "failover"}


def own(world, group):
    return json.loads(world.etcd.get(f"group/{group}/own"))


def change_own(world, group, **more):
    World(world.etcd, None, None).put({f"group/{group}/own": {**own(world, group), **more}})


def most_at_once(node):
    """By the order of the audit chain, which is that of the commits."""
    most = now = 0
    for entry in node.get("/audit").items:
        if entry["subject"].startswith("group/"):
            now += {"failover run": 1, "operation abort": -1}.get(entry["verb"], 0)
            most = max(most, now)
    return most


@pytest.mark.parametrize("how", ["automatic", pytest.param("region", marks=long)])
def test_no_more_groups_move_than_the_rule_allows(how):
    with Cluster(nodes=1) as world, played(world, 6, AUTO if how == "automatic" else MANUAL, rules(FEW)) as fail:
        node = world.nodes[0]
        assert [r["name"] for r in node.get("/rules").items][:2] == ["few", "never-empty"]
        fail()
        if how == "region":
            wait_for(lambda: all("failover to" in g["text"] for g in node.get(f"/regions/{REGIONS[0]}/why").item["groups"]), "all are lost")
            node.post(f"/regions/{REGIONS[0]}/failover", {})
        for begun in (2, 3, 4):
            wait_for(lambda n=begun: len(failovers(node)) >= n, f"{begun} have begun", 60, every_s=0.1)
            if begun < 4:
                ctl(node, f"operation abort {next(o['id'] for o in failovers(node).values() if not o['ended'])} --yes --no-wait")
        last = next(f"g{g}" for g in range(6) if f"g{g}" not in failovers(node))
        assert "rule few: database clusters that move 2 → 3, at most 2" in ctl(node, f"rule test group/{last} failover", 5)
        assert "--override-rule" in ctl(node, f"failover run {last} --yes", 5)
        assert (most_at_once(node), len(failovers(node))) == (2, 4)
        ctl(node, f"failover run {last} --yes --no-wait --override-rule few --reason INC-1")
        wait_claims(world, 3)


@long
def test_the_last_move_of_a_restored_snapshot_holds_up_no_other():
    """A restore writes head/ after group/, and the agents of that group may never come back to have it written again."""
    with Cluster(nodes=1) as world, played(world, 1, AUTO, rules(FEW)) as fail:
        World(world.etcd, None, None).put({"group/gone/own": own(world, "g0")})
        World(world.etcd, None, None).put({"head/moves": {"v": 1, "group": "gone", "store_epoch": -1}})
        fail()
        wait_for(lambda: "g0" in failovers(world.nodes[0]), "g0 fails over", 20, every_s=0.3)


@long
def test_a_third_failover_in_a_day_and_one_in_a_freeze_ask_a_person():
    with Cluster(nodes=1) as world, played(world, 3, AUTO, rules(DAILY, FREEZE)) as fail:
        node, now = world.nodes[0], int(time.time() * 1000)
        change_own(world, "g0", failovers=[{"at_ms": now - h * HOUR_MS} for h in (2, 23)])
        change_own(world, "g1", failovers=[{"at_ms": now - h * HOUR_MS} for h in (2, 25)])
        ctl(node, "rule switch frozen on")
        assert "rule freeze" in ctl(node, "rule test group/g2 switchover", 5)
        fail()
        wait_for(lambda: all(own(world, f"g{g}").get("asks") for g in range(3)), "all ask", 60, every_s=0.1)
        ctl(node, "operation approve g2 --yes --no-wait")
        ctl(node, "rule switch frozen off")
        wait_for(lambda: own(world, "g1")["epoch"] == 2, "g1 goes on by itself", every_s=0.1)
        assert "rule daily: automatic failovers within 1d: 2, at most 2" in ctl(node, "rule test group/g0 automatic", 5)
        assert own(world, "g0")["epoch"] == 1 and len(own(world, "g1")["failovers"]) == 2
        ctl(node, "operation approve g0 --yes --no-wait")
        assert own(world, "g0")["epoch"] == 2 and not own(world, "g0").get("failovers")


@long
@pytest.mark.parametrize("members", [1, 3])
def test_after_trouble_with_etcd_a_failover_asks_until_that_is_long_ago(members):
    with Cluster(nodes=1) as world, played(world, 1, AUTO, rules(CALM.replace("}", ", time: 15s}"))) as fail:
        node, away = world.nodes[0], world.etcd.members[-members:]
        wait_for(lambda: node.ctl("rule", "test", "group/g0", "automatic").code == 0, "etcd has been well", 60, every_s=1)
        for member in away:
            member.signal(signal.SIGSTOP)
        wait_for(lambda: all({"StoreAway", "StoreMemberAway"} & {p["name"] for p in n.get("/problems").items} and
                             n.ctl("rule", "test", "group/g0", "automatic").code for n in world.nodes), "all know", 90, every_s=0.5)
        time.sleep(2)  # the length of the fault: five seconds are sure to count
        for member in away:
            member.signal(signal.SIGCONT)
        fail()
        done = wait_for(lambda: (op := failovers(node).get("g0")) and op["step"] == "seal" and op, "it goes on by itself", 90, every_s=0.3)
        assert "none is needed any more" in ctl(node, f"operation show {done['id']}")


@long
@pytest.mark.parametrize("words, code, said", [("switchover run g0 --to pg-ap", 0, ""), ("failover run g0", 5, "A primary that works")])
def test_a_move_runs_right_after_a_drills_switchover_that_has_claimed_the_group(words, code, said):
    with Cluster(nodes=1) as world, played(world, 1, MANUAL), ThreadPoolExecutor(1) as pool:
        node, before = world.nodes[0], own(world, "g0")
        wait_for(lambda: node.ctl("switchover", "run", "g0", "--dry-run").code == 0, "the agents are heard", every_s=0.3)
        change_own(world, "g0", state="HANDING", operation="20270101-000000-000001", practice=True, next="pg-eu")
        wait_for(lambda: node.get("/groups/g0").item["operation"], "the drill has it")
        asked = pool.submit(ctl, node, words + " --yes --no-wait", code)
        with pytest.raises(TimeoutError):
            asked.result(3)
        World(world.etcd, None, None).put({"group/g0/own": before})
        assert said in asked.result()
        assert len(node.get("/operations").items) == (code == 0)


@long
def test_a_held_move_is_dropped_when_its_client_has_gone():
    with Cluster(nodes=1) as world, played(world, 1, MANUAL):
        node, before = world.nodes[0], own(world, "g0")
        wait_for(lambda: node.ctl("switchover", "run", "g0", "--dry-run").code == 0, "the agents are heard", every_s=0.3)
        change_own(world, "g0", state="HANDING", operation="20270101-000000-000001", practice=True, next="pg-eu")
        wait_for(lambda: node.get("/groups/g0").item["operation"], "the drill has it")
        with socket.socket(socket.AF_UNIX) as client:
            client.connect(str(node.socket))
            client.sendall(b"POST /api/v1/groups/g0/switchover HTTP/1.1\r\nHost: gtm\r\n"
                           b"Content-Type: application/json\r\nContent-Length: 2\r\n\r\n{}")
            client.settimeout(2)
            with pytest.raises(TimeoutError):
                client.recv(1)
        World(world.etcd, None, None).put({"group/g0/own": before})
        lasts(4, lambda: not node.get("/operations").items, "it does not begin")


GROUPS = "groups:\n" + "".join(f"""  - name: {name}
    driver: postgresql
    mode: synchronous
    members: [{{name: a, region: us-east, addresses: [192.0.2.{g}1]}}, {{name: b, region: eu-west, addresses: [192.0.2.{g}2]}}]
""" for g, name in enumerate("abc", 1))


def against(tmp_path, lines, words):
    (tmp_path / "cluster.yaml").write_text(cluster(extra=GROUPS + rules(*lines)))
    return run("rule", "test", "--file", str(tmp_path / "cluster.yaml"), "-o", "json", *words.split())


@pytest.mark.parametrize("words, blocked_by", [
    ("group/b moving group/a switchover", []),
    ("group/b moving group/c moving group/a failover", ["few"]),
    ("group/a failed-over group/b failed-over group/a automatic", []),
    ("group/a failed-over group/a failed-over group/a automatic", ["daily"]),
    ("store/etcd degraded switch/frozen on group/a automatic", ["calm", "freeze"]),
    ("store/etcd degraded switch/frozen on group/a failover", []),
    ("switch/frozen on group/a switchover", ["freeze"]),
    ("switch/frozen on region/eu-west drain", ["freeze"]),
])
def test_against_a_file(tmp_path, words, blocked_by):
    done = against(tmp_path, (FEW, DAILY, CALM, FREEZE), words)
    assert done.code == (5 if blocked_by else 0) and json.loads(done.out)["item"]["blocked_by"] == blocked_by, done.err


def test_limits_alone_leave_the_defaults_in_force(tmp_path):
    assert "never-empty" in json.loads(against(tmp_path, [FEW], "pool/www down").out)["item"]["blocked_by"]


@pytest.mark.parametrize("lines, words, code, said", [
    ([FEW], "group/a drain", 2, "not one of switchover"),
    ([FEW], "group/b down group/a failover", 2, "not valid here"),
    ([FEW], "store/etcd degraded", 2, "before the last pair"),
    ([FEW.replace("2", "0")], "group/a failover", 1, "whole number from 1"),
    ([FEW.replace("2", "1.5")], "group/a failover", 1, "whole number from 1"),
    ([DAILY.replace("2", "11")], "group/a failover", 1, "from 1 to 10"),
    ([FEW.replace("}", ", time: 1m}")], "group/a failover", 1, "'time' does not fit"),
    ([FEW.replace("}", ", when: unapproved}")], "group/a failover", 1, "'when: unapproved' does not fit"),
    ([CALM.replace("}", ", when: planned}")], "group/a failover", 1, "'when: planned' does not fit"),
    ([CALM.replace("}", ", of: [a], regions: [eu-west]}")], "group/a failover", 1, "'of' does not fit"),
    ([CALM.replace("calm", f"c{i}") for i in range(9)], "group/a failover", 1, "more than 8"),
])
def test_what_is_wrong_is_said(tmp_path, lines, words, code, said):
    done = against(tmp_path, lines, words)
    assert done.code == code and said in done.err, done.err
