# SPDX-License-Identifier: Apache-2.0
"""When a drill's turn comes: `level: next`, and states that the precheck waits for."""
import json

from cluster_harness import Cluster, Etcd
from drill_world import EU, ZONES, all_up, begin, drill, end, intent, report, standalone
from gtmctl import both_streams
from harness import wait_for
from lengths import long
from openapi import fits_openapi
from room_world import REGIONS

US, _, AP = REGIONS
ROTATING = drill(level="next", duration="2s", **{"with": {"region": "next"}})


def quick(text):
    return text.replace("interval: 5s, timeout: 4s", "interval: 2s, timeout: 1500ms")


def turn(item, key=""):
    return item[f"{key}region"], item[f"{key}level"]


def next_turn(node):
    return turn(node.get("/drills/weekly").item, "next_")


def test_levels_rise_only_from_a_pass():
    rotating = {key: value for key, value in ROTATING.items() if key != "target"}
    with standalone(quick(intent(rotating))) as node:
        fits_openapi(node.get("/drills"))
        assert node.get("/drills/weekly").item["level"] == "next" and next_turn(node) == (US, "drain")
        run = begin(node, duration_s=60)
        node.post("/drills/abort", {})
        assert turn(end(node, run, "ABORTED")) == (US, "drain") and next_turn(node) == (EU, "drain")
        done = end(node, begin(node, region=AP), "PASS")
        assert (turn(done), done["measures"][0]["target"]) == ((AP, "drain"), 2000)
        assert f"{AP}, level fault" in both_streams(node, "drill", "show", "weekly")
        done = end(node, begin(node), "PASS", "taken for lost")
        assert (turn(done), done["measures"][0]["target"]) == ((AP, "fault"), 60000)
        assert next_turn(node) == (US, "drain")


@long
def test_level_fault_is_skipped_where_no_quorum_could_see_it():
    with Etcd(members=1) as etcd, Cluster(nodes=1, etcd=etcd) as c:
        c.apply(intent({**ROTATING, "schedule": "0 0 1 * *"}, addresses=[c.place.web(r) for r in c.regions],
                       extra=f"health: {{vantages: [{US}, {EU}]}}"))
        all_up(c.nodes[0])
        wait_for(lambda: [turn(slot) for slot in c.nodes[0].get("/calendars?days=200").items[:4]]
                 == [(US, "drain"), (EU, "drain"), (AP, "drain"), (AP, "fault")], "the calendar", every_s=0.2)


def test_no_runbook_is_run_at_every_level(tmp_path):
    for name, text in {**ZONES, "cluster.yaml": intent({**ROTATING, "plan": "evacuate"})}.items():
        (tmp_path / name).write_text(text)
    assert "level next runs no runbook" in both_streams(None, "validate", "-f", tmp_path / "cluster.yaml", code=1)


def recover(node, region):
    def health():
        return next(e["health"] for e in node.get("/pools/www/endpoints").items if e["region"] == region)
    node.webs[region].set("stopped")
    wait_for(lambda: health() == "down", "it is down", every_s=0.1)
    node.webs[region].set("ok")
    all_up(node)


def test_a_command_waits_for_a_failback_and_says_so():
    with standalone(quick(intent(drill(duration="2s"))).replace("hold: 0s, ramp: 0s", "hold: 4s, ramp: 2s")) as node:
        recover(node, EU)
        said = " ".join(both_streams(node, "drill", "run", "weekly", "--yes").split())
        assert "PASS: " in said and "The drill waits before it begins, for 15 minutes at most: www/eu has recovered" in said


@long
def test_the_schedule_waits_for_the_failback_of_another_region():
    """For longer than other checks may take, and although the rule one-at-a-time blocks the drill meanwhile."""
    text = quick(intent(drill(duration="2s"))).replace("hold: 0s, ramp: 0s", "hold: 100s, ramp: 2s")
    with standalone(text) as node:
        recover(node, AP)
        node.write("cluster.yaml", text.replace("0 0 29 2 *", "* * * * *"))
        assert node.post("/reload").status == 200
        run = wait_for(lambda: (now := node.get("/drills/weekly").item)["running"] or now["runs"] and now["runs"][0]["id"], "its time", 70, 0.2)
        done = end(node, run, "PASS")
        assert done["scheduled"] and done["timeline"][0]["took_ms"] > 25000, json.dumps(done["timeline"])


def test_it_waits_for_a_cooldown_but_not_for_a_freeze():
    with standalone(intent(drill(duration="2s"), extra="rules: [{name: settle, kind: cooldown, time: 6s}]")) as node:
        both_streams(node, "region", "drain", AP, "--yes")
        both_streams(node, "region", "undrain", AP, "--yes")
        run = begin(node)
        wait_for(lambda: "until they have settled" in json.dumps(report(node, run)), "the rule blocks it", every_s=0.1)
        end(node, run, "PASS")
        both_streams(node, "rule", "switch", "change-freeze", "on", "--yes")
        assert end(node, begin(node), "PRECHECK_FAILED", "rule freeze")["timeline"][0]["took_ms"] < 5000
