# SPDX-License-Identifier: Apache-2.0
"""Drills on a standalone node: each outcome is made to happen."""
import datetime
import re
import signal

import pytest

from drill_world import EU, all_up, begin, drill, end, eu_is_home, intent, problems, reach, soaking, standalone, steps
from gtmctl import printed as ctl
from lengths import long

WATCHED = drill("watched", schedule="0 1 29 2 *", abort=[{"signal": "errors", "above": 0.01}])
FROZEN = drill("frozen", schedule="0 2 29 2 *", calendar="freeze")
TURNS = drill("turns", schedule="0 3 29 2 *", level="dry_run", **{"with": {"region": "next"}})
EXTRA = "signals: [{name: errors}]\ncalendars: [{name: freeze, forbid: [{from: 2020-01-01, to: 2999-01-01}]}]"


@pytest.fixture(name="node", scope="module")
def fixture_node():
    with standalone(intent(drill(), WATCHED, FROZEN, TURNS, extra=EXTRA)) as node:
        yield node


def test_next_passes_over_a_region_that_stands_by_and_a_calendar_minds_the_ramp_home():
    """First: the shared node takes the same addresses."""
    soon = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(hours=1)
    calendar = f'calendars: [{{name: soon, forbid: [{{weekly: "{soon.strftime("%a %H").upper()}:{soon.minute:02d}-24:00"}}]}}]'
    text = intent(drill(**{"with": {"region": "next"}}), drill("late", schedule="0 9 29 2 *", calendar="soon"), extra=calendar)
    text = text.replace('["us-east", "eu-west", "ap-south"]', '["eu-west", "us-east", "ap-south"]')
    with standalone(text.replace("ramp: 0s", "ramp: 1h")) as node:
        tried = node.post("/drills/weekly/run?dryRun=true", {}).item
        assert tried["region"] == EU and [t for t in tried["not_exercised"] if t.startswith("us-east: its turn was passed over")]
        assert "and the whole run may take 61 min" in node.post("/drills/late/run?dryRun=true", {}).item["verdict"]


def test_a_pass_is_measured_and_leaves_the_world_as_it_was(node):
    assert node.metrics()['gtm_drill_last_pass_timestamp_seconds{drill="weekly"}'] == 0
    run = begin(node, duration_s=8)
    assert "still running" in node.post("/drills/frozen/run", {}).body
    done = end(node, run, "PASS", "eu-west was left for 8s; longest time without an answer")
    assert steps(done) == "precheck announce baseline leave soak return verify report"
    assert done["scouts"]["requests"] > 0 == done["scouts"]["failed"] and done["timeline"][4]["took_ms"] >= 8000
    assert any("detection" in text for text in done["not_exercised"]) and all(c["ok"] for c in done["checks"])
    assert [m["actual"] >= 0 for m in done["measures"] if "TTL, resolvers" in m["what"]] == [True]
    assert re.search(r"(?s)(?=.*precheck +test-1 +takes the steps)(?=.*In scope.*www +1 +2)", ctl(node, "drill", "report", run))
    assert re.search("region/eu-west: .* UTC, level drain for 8 s", ctl(node, "drill", "show", "weekly"))
    assert eu_is_home(node) and not [p for p in node.get("/problems").items if p["name"].startswith(("Drill", "Kind"))]
    assert node.metrics()[f'gtm_drill_region_last_pass_timestamp_seconds{{drill="weekly",region="{EU}"}}'] > 0
    assert [e["verb"] for e in node.get("/audit").items if e["subject"] == "drill/weekly"] == ["drill run", "drill report"]


def test_a_signal_without_data_begins_nothing_and_one_beyond_its_bound_ends_it(node):
    done = end(node, begin(node, "watched"), "PRECHECK_FAILED", "signal errors has no data")
    assert steps(done) == "precheck report" and "no data" in done["timeline"][1]["found"]
    assert "PRECHECK_FAILED" in problems(node, "DrillFailed")[0]["detail"]
    ctl(node, "signal", "push", "errors", "0.001")
    run = soaking(node, "watched")
    assert "gtmctl drill abort" in problems(node, "DrillRuns")[0]["hint"]
    ctl(node, "signal", "push", "errors", "0.2")
    end(node, run, "FAIL", "signal errors is 0.2; its bound is at most 0.01; since 20")
    assert eu_is_home(node)


def test_a_freeze_holds_a_run_by_hand_too(node):
    end(node, begin(node, "frozen"), "PRECHECK_FAILED", "calendar freeze forbids 2020-01-01 to 2999-01-01")
    assert "calendar freeze" in node.get("/drills/frozen").item["held_why"]


def test_regions_take_turns_and_a_dry_run_moves_nobody(node):
    done = [end(node, begin(node, "turns"), "PASS") for _ in range(4)]
    assert [d["region"] for d in done] == ["us-east", EU, "ap-south", "us-east"] and done[0]["scouts"] is None
    assert [s["found"] for s in done[0]["timeline"][1:3]] == ["this level touches nothing"] * 2 and done[0]["timeline"][1]["took_ms"] > 0
    assert [r["id"] for r in done[3]["last_runs"]] == [d["id"] for d in done[2::-1]]


def test_a_restart_sends_users_home_and_is_no_pass(node):
    run = soaking(node)
    node.stop(signal.SIGKILL)
    assert eu_is_home(node.start())
    end(node, run, "INCONCLUSIVE")
    all_up(node)


@long
@pytest.mark.parametrize("step", ["announce", "baseline", "soak"])
def test_abort(node, step):
    run = begin(node, duration_s=100)
    reach(node, run, step)
    ctl(node, "drill", "abort", "--reason", "enough")
    done = end(node, run, "ABORTED", ": enough")
    assert eu_is_home(node) and ("return" in steps(done)) == (step == "soak")
    assert done["parts"]["deeds"]["tables"][0]["rows"][-1]["what"] == "said abort: enough"


@long
def test_an_operator_goes_first(node):
    run = soaking(node)
    ctl(node, "region", "drain", "us-east", "--yes")
    end(node, run, "ABORTED", "region/us-east drain")
    assert eu_is_home(node)
    ctl(node, "region", "undrain", "us-east", "--yes")
