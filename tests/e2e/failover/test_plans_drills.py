# SPDX-License-Identifier: Apache-2.0
"""Drills with a plan of one's own, on a standalone node."""
import json

import pytest

from drill_world import ended
from harness import ZONE, address, cluster, gtmd, wait_for, webs
from lengths import long
from plan_world import URL, Hooks, ctl, hook

LEVELS = ("dry_run", "drain", "fault")
PLANS = f"""plans:
  - name: mine
    steps:
      - {{name: a, {hook("a", look=True)}}}
      - {{name: users, shift: {{from: us-east, steps: [50, 100], pause: 1s}}, after: a}}
      - {{name: b, {hook("b")}, timeout: 5m, after: users}}
      - {{name: mail, {hook("mail", undo=False)}, after: b}}
      - {{name: tell, http: {{url: "{URL}/dr"}}, class: safe, after: mail}}
  - name: chaos
    parameters: [region]
    steps:
      - {{name: break, {hook("broken", "$region")}}}
drills:
  - {{name: chaos, plan: chaos, with: {{region: us-east}}, level: fault, schedule: "0 9 29 2 *", duration: 2s, target: 1m}}
""" + "".join(f'  - {{name: {level.replace("_", "-")}, plan: mine, level: {level}, schedule: "0 {i} 29 2 *", duration: 2s, target: 1m}}\n'
              for i, level in enumerate(LEVELS))
TEXT = cluster(extra=PLANS).replace("interval: 200ms", "interval: 5s, timeout: 4s").replace(
    "    endpoints:", "    failback: {hold: 0s, ramp: 0s}\n    endpoints:").replace("ttl: 30s", "ttl: 1s").replace("ttl: 5s", "ttl: 1s")


@pytest.fixture(name="shared", scope="module")
def fixture_shared():
    with Hooks() as hooks, webs(address(11), address(12), address(13)), gtmd(TEXT, zones={"example.com.zone": ZONE}, node=hooks.node) as node:
        wait_for(lambda: {e["health"] for e in node.get("/pools/www/endpoints").items} == {"up"}, "all is up")
        yield node, hooks


@pytest.fixture(name="world")
def fixture_world(shared):
    shared[1].clear()
    yield shared
    assert shared[0].get("/overrides").items == []


def test_a_dry_run_touches_nothing_and_a_fault_needs_a_way_back(world):
    node, hooks = world
    report = ctl(node, "drill run dry-run --yes -o json")
    assert report["region"] == "us-east" and node.get("/plans/mine").item["version"] in json.dumps(report)
    report = ctl(node, "drill run fault --yes -o json", 5)
    assert report["outcome"] == "PRECHECK_FAILED" and "step mail" in report["verdict"] and "undo" in report["verdict"]
    assert (hooks.calls(), hooks.posts) == ([], []) and {o["kind"] for o in node.get("/operations").items} == {"drill"}


def test_users_move_by_the_drills_order_and_steps_go_back_in_reverse(world):
    node, hooks = world
    report = ctl(node, "drill run drain --yes -o json")
    assert hooks.calls() == ["do a drain", "do b drain", "undo b drain", "undo a drain"]
    assert [body["drill"] for _, _, body in hooks.posts] == ["drain"]
    assert any("step mail" in text for text in report["not_exercised"])
    audit = node.get("/audit").items
    assert not any(e["verb"].startswith("traffic") for e in audit) and sum(e["subject"] == "drill/us-east" for e in audit) >= 2, json.dumps(audit)
    assert "Plan mine, version" in ctl(node, "drill report drain")


@long
def test_an_abort_ends_a_hook_that_hangs_and_a_stuck_undo_keeps_no_user_away(world):
    node, hooks = world
    (hooks.dir / "b.do-waits").touch()
    (hooks.dir / "b.undo-fails").touch()
    report = ctl(node, "drill run drain --yes --no-wait -o json")
    wait_for(lambda: "do b drain" in hooks.calls(), "its hook hangs", 90)
    assert [o["key"] for o in node.get("/overrides").items] == ["drill/us-east"]
    ctl(node, "drill abort --no-wait")
    why = wait_for(lambda: (op := node.get(f"/operations/{report['id']}").item)["state"] == "PARKED" and op["why"], "it is PARKED", 90, every_s=0.2)
    assert node.get("/overrides").items == [] and hooks.calls()[-1] == "undo a drain"
    ctl(node, f"plan skip {why.split('operation show ')[1].split()[0]} b --yes --reason later --no-wait")
    report = ended(node, report["id"])
    assert report["outcome"] == "FAIL" and "step b" in report["verdict"]


@long
def test_a_chaos_tool_is_called_and_taken_back(world):
    node, hooks = world
    ctl(node, "drill run chaos --yes")
    assert hooks.calls() == ["do broken fault", "undo broken fault"]


@long
def test_a_drill_gives_way_to_a_real_run(world):
    node, hooks = world
    report = ctl(node, "drill run chaos --yes --duration 1m --no-wait -o json")
    wait_for(hooks.calls, "it has broken something", 120)
    ctl(node, "plan run chaos region=us-east --yes")
    assert ended(node, report["id"])["outcome"] == "ABORTED"
    assert hooks.calls() == ["do broken fault", "undo broken fault", "do broken"] and (hooks.dir / "broken").exists()


@long
def test_gtmctl_stops_at_a_drill_that_is_parked_and_an_abort_then_gives_its_way_back_up(world):
    node, hooks = world
    (hooks.dir / "b.undo-fails").touch()
    assert ctl(node, "drill run drain --yes -o json", 7)["step"] == "return"
    assert "stops waiting" in ctl(node, "drill abort")
    assert ctl(node, "drill report drain -o json")["outcome"] == "FAIL"
