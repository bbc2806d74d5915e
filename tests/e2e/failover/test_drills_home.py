# SPDX-License-Identifier: Apache-2.0
"""Drills to their very end: the way home is watched and takes its time, and the plan is the one that was meant."""
import datetime
import itertools
from concurrent.futures import ThreadPoolExecutor

from drill_world import EU, begin, drill, end, intent, reach, report, standalone
from gtmctl import expect
from harness import wait_for
from lengths import long

pytestmark = long


def ramped(ramp, *drills, **keys):
    return intent(*drills, **keys).replace("ramp: 0s", f"ramp: {ramp}").replace("fall: 1,", "fall: 20,")


def verdict(node, run):
    found = wait_for(lambda: (r := report(node, run))["outcome"] and r, "its outcome", 120, 0.2)
    return f"{found['outcome']}: {found['verdict']}"


def test_errors_of_users_who_come_home_are_no_pass():
    with standalone(ramped("20s", drill(target="1m"))) as node:
        run = begin(node, duration_s=10)
        wait_for(lambda: "soak" in [s["step"] for s in report(node, run)["timeline"]], "users are away", 60, 0.1)
        wait_for(lambda: report(node, run)["step"] != "soak", "they come home", 60, 0.1)
        web, count = node.webs[EU], itertools.count()
        serve = web._serve
        web._serve = lambda con: serve(con) if next(count) % 3 == 0 else con.close()
        assert "requests failed, bound" in verdict(node, run)


def test_a_bound_holds_while_users_come_home():
    with standalone(ramped("1m", drill(abort=[{"signal": "errors", "above": 0.01}]), extra="signals: [{name: errors}]")) as node:
        expect(node, "signal", "push", "errors", "0.001")
        run = begin(node, duration_s=8)
        reach(node, run, "return")
        expect(node, "signal", "push", "errors", "0.2")
        assert verdict(node, run).startswith("FAIL: signal errors is 0.2")


def test_it_is_not_overdue_before_its_first_run_can_have_ended():
    group = "groups: [{name: orders, driver: postgresql, mode: asynchronous, members: [{name: a, region: us-east}, {name: b, region: eu-west}]}]"
    nightly = drill("nightly", schedule="0 3 29 2 *", level="isolated", copy={"within": "3h"}, **{"with": {"group": "orders"}})
    with standalone(ramped("30m", drill(), nightly, extra=group)) as node:
        for name, takes_s in (("weekly", 1800), ("nightly", 3 * 3600)):
            item = node.get(f"/drills/{name}").item
            due, overdue = (datetime.datetime.fromisoformat(item[key]) for key in ("next", "overdue_at"))
            assert (overdue - due).total_seconds() > takes_s, name


def test_without_a_plan_it_is_the_one_that_is_built_in():
    plans = "plans: [{name: evacuate, parameters: [to], steps: [{name: mine, wait: 1s}]}]"
    own = drill("own", plan="evacuate", level="dry_run", schedule="0 1 29 2 *", **{"with": {"to": EU}})
    with standalone(intent(drill(level="dry_run"), own, extra=plans)) as node:
        assert [end(node, begin(node, name), "PASS")["own_plan"] for name in ("weekly", "own")] == [False, True]


def test_a_run_that_meets_another_write_is_tried_again():
    """Such as a drill's first state. Here it is another run, and the answer names it."""
    with standalone(intent(drill(duration="1m"))) as node, ThreadPoolExecutor(8) as pool:
        for _ in range(5):
            replies = list(pool.map(lambda _: node.post("/drills/weekly/run", {}), range(8)))
            (run,) = (r.item["operation"] for r in replies if r.status == 202)
            assert sum("still running" in r.body for r in replies) == 7, [r.body for r in replies]
            node.post("/drills/abort", {})
            end(node, run, "ABORTED")
