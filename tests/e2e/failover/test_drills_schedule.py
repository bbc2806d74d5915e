# SPDX-License-Identifier: Apache-2.0
"""Schedules in a cluster. The time that has passed is written into a drill's state."""
import json
from concurrent.futures import ThreadPoolExecutor

import pytest
from cluster_harness import Cluster, Etcd
from drill_world import all_up, begin, drill, end, eu_is_home, intent, problems, soaking
from etcd_data import put_key
from harness import settle, wait_for
from lengths import long


@pytest.fixture(name="c", scope="module")
def fixture_c():
    with Etcd(members=1) as etcd, Cluster(nodes=1, etcd=etcd) as c:
        yield c


def apply(c, *drills):
    c.apply(intent(*drills, addresses=[c.place.web(r) for r in c.regions]), args=["--allow-mass-delete"])
    for node in c.running():
        all_up(node)


def long_ago(c, name):
    wait_for(lambda: c.etcd.get(f"drill/state/{name}"), "its first state")
    put_key(c.etcd, f"drill/state/{name}", {"v": 1, "since_ms": 1, "dealt_ms": 1})


def audit(c, verb, name):
    return [e for e in c.nodes[0].get("/audit").items if (e["verb"], e["subject"]) == (verb, f"drill/{name}")]


def test_missed_is_missed_and_silence_is_the_alarm(c):
    apply(c, drill("rare", level="dry_run", when_overdue="approve"))
    assert not problems(c.nodes[0], "DrillOverdue")
    long_ago(c, "rare")
    assert "is missed" in wait_for(lambda: audit(c, "drill missed", "rare"), "the missed slot", every_s=0.2)[0]["why"]
    for node in c.nodes:
        assert "never passed" in wait_for(lambda n=node: problems(n, "DrillOverdue"), "overdue on every node")[0]["detail"]
    assert not audit(c, "drill run", "rare")
    end(c.nodes[1], begin(c.nodes[1], "rare"), "PASS")
    wait_for(lambda: not problems(c.nodes[1], "DrillOverdue"), "a pass ends it")
    assert len(audit(c, "drill missed", "rare")) == 1


def test_notes_from_several_nodes_at_once_are_all_kept(c):
    """Nodes of a cluster have no copy of reports and notes: they fetch them."""
    apply(c, drill("noted", level="dry_run"))
    path = f"/drill-reports/{begin(c.nodes[0], 'noted')}"
    for node in c.nodes:
        wait_for(lambda n=node: n.get("/drills/noted/reports").items, "it has heard of the end")
    with ThreadPoolExecutor(6) as pool:
        replies = list(pool.map(lambda i: c.nodes[i % 3].post(f"{path}/notes", {"text": str(i)}), range(6)))
    assert [reply.status for reply in replies] == [200] * 6
    assert sorted(note["text"] for note in c.nodes[2].get(path).item["notes"]) == list("012345")


def test_a_slot_runs_once_whoever_leads(c):
    apply(c, drill("often", level="dry_run", schedule="* * * * *"))
    long_ago(c, "often")
    node = next(n for n in c.nodes if n is not c.wait_leader())
    wait_for(lambda: node.get("/drills/often").item["runs"], "its run", 90, 0.1)
    old = c.wait_leader()
    old.stop()
    c.wait_leader()
    node = c.running()[0]
    end(node, wait_for(lambda: node.post("/drills/often/run", {}).json.get("item"), "a run by hand", every_s=0.3)["operation"], "PASS")
    slots = [node.get(f"/drill-reports/{r['id']}").item["scheduled"] for r in node.get("/drills/often/reports").items]
    slots = [slot for slot in slots if slot]
    assert slots and len(set(slots)) == len(slots) and all(slot.endswith(":00.000Z") for slot in slots)
    old.start()


@long
def test_a_record_that_is_lost_sends_users_home(c):
    apply(c, drill())
    run = soaking(c.nodes[0])
    c.etcd.ctl("del", "/gtm/v1/drill/run")
    end(c.nodes[0], run, "INCONCLUSIVE", "was lost")
    settle(c.nodes, eu_is_home)


@long
def test_a_report_that_outgrows_a_value_of_the_store_is_shortened(c):
    apply(c, drill())
    run = soaking(c.nodes[0], duration_s=100)
    record = json.loads(c.etcd.get("drill/run"))
    record["checks"].append({"step": "precheck", "name": "of a long plan", "ok": True, "text": ""})
    record["checks"][-1]["text"] = "x" * (256 * 1024 - 500 - len(json.dumps(record, separators=(",", ":"))))
    c.etcd.ctl("put", "/gtm/v1/drill/run", stdin=json.dumps(record, separators=(",", ":")))
    assert c.nodes[0].post("/drills/abort", {}).status == 202
    assert any("too long" in line for line in end(c.nodes[0], run, "ABORTED")["not_exercised"])
    wait_for(lambda: eu_is_home(c.nodes[0]), "users are home")


@long
def test_a_drill_that_leaves_the_configuration_ends(c):
    apply(c, drill())
    run = soaking(c.nodes[0])
    apply(c, drill("other"))
    end(c.nodes[0], run, "ABORTED", "has left the configuration")
    wait_for(lambda: eu_is_home(c.nodes[0]), "users are home")


def keep(c, name, runs):
    """As if they had run, the newest first. Only the last three have a report."""
    ids = [f"20200101-{n:06d}-abcdef" for n in range(len(runs), 0, -1)]
    for run in ids[-3:]:
        put_key(c.etcd, f"archive/drill/{run}", {"v": 1, "id": run, "drill": name})
    lines = [{"id": run, "outcome": "PASS", "began": "2020-01-01T00:00:00.000Z", "bytes": 1000, **keys} for run, keys in zip(ids, runs)]
    put_key(c.etcd, f"drill/kept/{name}", {"v": 1, "runs": lines})
    return ids


def removed(c, name, count):
    return wait_for(lambda: len(found := audit(c, "drill report removed", name)) >= count and found, "a report is removed", every_s=0.2)


def test_two_years_of_reports_are_kept_and_a_signed_one_longer(c):
    apply(c, drill("nightly", level="dry_run"))
    node = c.nodes[0]
    *_, plain, signed = keep(c, "nightly", [{}] * 800)
    wait_for(lambda: len(node.get("/drills/nightly/reports").items) == 800, "all are listed")
    assert node.post(f"/drill-reports/{signed}/sign", {}).status == 200
    begun = wait_for(lambda: (r := node.post("/drills/nightly/run", {})).status != 409 and r, "an earlier drill has ended", 60, 0.2)
    run = end(node, begun.item["operation"], "PASS")["id"]
    assert [e["why"] for e in removed(c, "nightly", 1)] == [f"report {plain} is removed: a drill keeps 800 reports"]
    runs = wait_for(lambda: len(now := node.get("/drills/nightly/reports").items) == 800 and now, "the list has followed")
    assert (runs[0]["id"], bool(runs[0]["verdict"]), runs[-1]["id"], runs[-1]["noted"]) == (run, True, signed, True)
    assert node.get(f"/drill-reports/{plain}").status == 404 and node.get(f"/drill-reports/{signed}").item["notes"]
    assert "780 earlier runs" in node.ctl("drill", "show", "nightly").out and not problems(node, "DrillReportsFull")


def test_the_drill_that_takes_most_gives_way_and_no_signature_goes_quietly(c):
    node, large = c.nodes[0], {"bytes": 31 << 20, "notes_bytes": 100}
    *_, oldest = keep(c, "gone", [large] * 4)
    c.etcd.ctl("put", f"/gtm/v1/archive/drill-notes/{oldest}", "{}")
    assert oldest in wait_for(lambda: problems(node, "DrillReportsFull"), "it is told ahead")[0]["hint"]
    small = keep(c, "small", [{"bytes": 2 << 20}] * 3)
    assert f"{oldest}, with its notes and signatures, is removed: all reports may take 128 MiB" in removed(c, "gone", 1)[0]["why"]
    settle([c.wait_leader()], lambda n: [e["subject"] for e in n.get("/events").items if e["to"] == "report removed"], ["drill/gone"])
    wait_for(lambda: not problems(node, "DrillReportsFull"), "there is room")
    assert not c.etcd.get(f"archive/drill-notes/{oldest}") and len(json.loads(c.etcd.get("drill/kept/small"))["runs"]) == len(small)
