# SPDX-License-Identifier: Apache-2.0
"""What went wrong in the drills of others (tests/COMPLAINTS.md), on a standalone node."""
import json
import re

import pytest
from drill_world import EU, all_up, begin, drill, end, eu_is_home, intent, problems, reach, report, soaking, standalone, steps
from gtmctl import expect
from harness import wait_for
from lengths import long
from plan_world import Hooks, hook
from room_world import USERS

BOUND = [{"signal": "errors", "above": 0.01}]
DRILLS = [drill(), drill("watched", schedule="0 1 29 2 *", abort=BOUND), drill("lost", schedule="0 2 29 2 *", level="fault", abort=BOUND),
          drill("own", schedule="0 3 29 2 *", plan="mine", abort=BOUND, **{"with": {}}),
          drill("blind", schedule="0 4 29 2 *", abort=[{"signal": "brief", "above": 0.01}])]
EXTRA = f"""signals: [{{name: errors, max_age: 1h}}, {{name: brief, max_age: 10s}}]
plans: [{{name: mine, steps: [{{name: users, shift: {{from: {EU}, steps: 100}}}}, {{name: rest, wait: 3s, after: users}}]}}]
rules: [{{name: none, kind: answers_left, min: 0}}, {{name: freeze, kind: gate, switch: freeze, allow: "off"}}]"""
TEXT = intent(*DRILLS, extra=EXTRA).replace("{name: ap-south}]", "{name: ap-south}, {name: empty}]")


@long  # first: the shared node takes the same addresses
def test_an_undo_that_says_yes_and_does_nothing_is_no_pass():
    plans = f"plans: [{{name: p, steps: [{{name: a, {hook('a', look=True, undo=False)}, undo: {{program: thing, args: [a, lie]}}, timeout: 2s}}]}}]"
    with Hooks() as hooks, standalone(intent(drill(plan="p", **{"with": {}}), extra=plans), node=hooks.node) as node:
        run = begin(node)
        wait_for(lambda: problems(node, "OperationParked") and report(node, run)["step"] == "return", "it stands", 60, 0.2)
        assert "undo a drain" in hooks.calls() and (hooks.dir / "a").exists()
        wait_for(lambda: node.get(f"/operations/{run}").item["state"] == "PARKED", "it is PARKED")
        ctl(node, "drill abort")
        end(node, run, "FAIL", "not put back")


@pytest.fixture(name="shared", scope="module")
def fixture_shared():
    with standalone(TEXT) as node:
        yield node


@pytest.fixture(name="node")
def fixture_node(shared):
    ctl(shared, "signal push errors 0.001")
    yield shared
    assert eu_is_home(shared) and shared.get("/overrides").items == []


def ctl(node, words, code=0):
    return expect(node, *words.split(), code=code).out


def reload(node, text):
    node.write("cluster.yaml", text)
    ctl(node, "reload --allow-mass-delete")


def untouched(node, done):
    assert steps(done) == "precheck report"
    assert not [e for e in node.get("/audit").items if e["verb"] == "drill order" and done["id"] in json.dumps(e)]


def test_a_region_without_endpoints_is_not_all_regions(node):
    untouched(node, end(node, begin(node, region="empty"), "PRECHECK_FAILED", "empty"))


def test_a_change_freeze_holds_it(node):
    ctl(node, "rule switch freeze on")
    try:
        untouched(node, end(node, begin(node), "PRECHECK_FAILED", "rule freeze"))
    finally:
        ctl(node, "override clear switch/freeze --yes")


def test_the_precheck_shows_each_value_beside_its_bound(node):
    assert "signal errors is 0.001; its bound is at most 0.01" in ctl(node, "drill run watched --dry-run")
    ctl(node, "signal push errors 0.5")
    untouched(node, end(node, begin(node, "watched"), "PRECHECK_FAILED", "signal errors is 0.5; its bound is at most 0.01"))


def test_a_report_has_the_version_of_its_plan_although_no_step_ran(node):
    ctl(node, "signal push errors 0.5")
    untouched(node, end(node, begin(node, "own"), "PRECHECK_FAILED"))
    assert re.search(f"Plan's version +{node.get('/plans/mine').item['version']}", ctl(node, "drill report own"))


@long
def test_a_higher_level_says_that_no_drain_has_passed(node):
    def advised(name):
        return "level drain is the smaller first step" in " ".join(ctl(node, f"drill run {name} --dry-run --region us-east").split())
    assert advised("lost") and not advised("weekly")
    end(node, begin(node, region="us-east"), "PASS")
    assert not advised("lost")


def test_one_outcome_with_its_reason_wherever_one_looks(node):
    run = soaking(node, "watched", 10)
    ctl(node, "signal push errors 0.2")
    done = end(node, run, "FAIL")
    line = f"FAIL: {done['verdict']}"
    assert line.startswith("FAIL: signal errors is 0.2; its bound is at most 0.01; since 20")
    assert ctl(node, f"drill report {run}").splitlines()[0] == line
    assert node.get(f"/operations/{run}").item["why"] == line
    assert [p["detail"] for p in problems(node, "DrillFailed") if p["subject"] == "drill/watched"] == [line]
    assert [e["why"] for e in node.get("/audit").items if e["verb"] == "drill report" and run in json.dumps(e)] == [line]
    assert node.get("/drills/watched").item["runs"][0]["verdict"] == done["verdict"]
    assert steps(done).endswith("soak return verify report") and [c["ok"] for c in done["checks"] if c["step"] == "verify"] == [True]


@long
@pytest.mark.parametrize("name, step", [("watched", "baseline"), ("watched", "soak"), ("lost", "leave"), ("lost", "soak"), ("own", "leave"),
                                        ("own", "soak")])
def test_a_bound_that_is_passed_stops_it_at_each_level(node, name, step):
    run = begin(node, name, duration_s=60)
    reach(node, run, step)
    ctl(node, "signal push errors 0.2")
    done = end(node, run, "PRECHECK_FAILED" if step == "baseline" else "FAIL", "signal errors is 0.2")
    assert all(s["took_ms"] < 60000 for s in done["timeline"]) and ("leave" in steps(done)) == (step != "baseline")


@long
def test_a_signal_that_falls_silent_is_not_green(node):
    def soaks():
        ctl(node, "signal push brief 0")
        return report(node, run)["step"] == "soak"
    ctl(node, "signal push brief 0")
    run = begin(node, "blind", duration_s=60)
    wait_for(soaks, "users are away", 60, 1)
    end(node, run, "INCONCLUSIVE", "signal brief has no data")


@long
def test_a_target_that_is_unwell_already_is_left_alone(node):
    node.webs[EU].set("stopped")
    try:
        wait_for(lambda: problems(node, "RegionDown"), "it is down")
        untouched(node, end(node, begin(node), "PRECHECK_FAILED", EU))
    finally:
        node.webs[EU].set("ok")
        all_up(node)
        wait_for(lambda: eu_is_home(node), "its users are back")


@long
def test_a_region_that_vanishes_ends_its_drill(node):
    run = begin(node, region="ap-south", duration_s=60)
    reach(node, run, "soak")
    try:
        reload(node, TEXT.replace("ap-south", "ap-north"))
        end(node, run, "ABORTED", "ap-south")
    finally:
        reload(node, TEXT)
        all_up(node)


@long
def test_users_who_stay_in_the_second_region_are_no_pass(node):
    """All its orders are gone, and every endpoint has its share: only a user sees it."""
    run = soaking(node, duration_s=8)
    home = json.dumps({"match": {"networks": [USERS[EU]]}, "regions": [EU, "us-east", "ap-south"]})
    assert home in TEXT
    try:
        reload(node, TEXT.replace(home, home.replace(f'"{EU}", "us-east"', f'"us-east", "{EU}"')))
        wait_for(lambda: report(node, run)["ended"], "its patience is over", 240, 1)
        end(node, run, "FAIL", f"not as before: no synthetic probe is answered by {EU} again")
    finally:
        reload(node, TEXT)
        wait_for(lambda: eu_is_home(node), "the route is the old one")
