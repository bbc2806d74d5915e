# SPDX-License-Identifier: Apache-2.0
"""An operator's own runbook on a standalone node: hooks that are real programs and a real server."""
import signal

import pytest

import gtmctl
from api_requests import ODD_VALUES
from harness import ZONE, address, cluster, gtmd, wait_for, webs
from lengths import long
from openapi import check
from plan_world import URL, Hooks, ctl, hook, problem, steps, wait_op

PLANS = f"""rules:
  - {{name: freeze, kind: gate, switch: freeze, allow: off}}
  - {{name: room, kind: capacity_left, min: 1.0, when: planned}}
plans:
  - name: leave
    parameters: [region]
    evaluate: [{{region: us-east}}]
    steps:
      - {{name: room, capacity: {{reserve_for: $region}}}}
      - {{name: warm, {hook("cache", "$region", look=True)}}}
      - {{name: some, shift: {{from: $region, steps: 10}}, after: [room, warm]}}
      - {{name: sure, approve: {{text: errors are flat}}, after: some}}
      - {{name: rest, shift: {{from: $region, steps: [50, 100], pause: 1s}}, after: sure}}
      - {{name: tell, http: {{url: {{file: url}}, key: {{file: token}}}}, class: safe, after: rest}}
  - name: back
    steps:
      - {{name: a, {hook("a")}}}
      - {{name: users, shift: {{from: us-east, steps: 100}}, after: a}}
      - {{name: b, {hook("b")}, after: users}}
      - {{name: c, {hook("c")}, after: b}}
      - {{name: stop, approve: {{}}, after: c}}
  - name: bad
    steps:
      - {{name: lies, {hook("never", "lie", look=True)}, timeout: 5s}}
      - {{name: late, http: {{url: "{URL}/hang"}}, look: {{url: "{URL}/hang"}}, timeout: 5s}}
      - {{name: hangs, {hook("h")}, timeout: 5s}}
      - {{name: last, wait: 1ms, after: [lies, late, hangs]}}
  - name: crash
    steps:
      - {{name: once, {hook("o")}, timeout: 5s}}
  - name: pace
    steps:
      - {{name: p, {hook("p")}, timeout: 5m}}
  - name: rotten
    steps:
      - {{name: gone, exec: {{program: removed-last-year}}}}
"""
TEXT = cluster(extra=PLANS).replace("interval: 200ms", "interval: 5s, timeout: 4s")
FILES = {"example.com.zone": ZONE, "url": f"\ufeff{URL}/s3cret\r\n", "token": "t0ken\n"}


@pytest.fixture(name="shared", scope="module")
def fixture_shared():
    with Hooks() as hooks, webs(address(11), address(12), address(13)), gtmd(TEXT, zones=FILES, node=hooks.node) as node:
        yield node, hooks


@pytest.fixture(name="world")
def fixture_world(shared):
    shared[1].clear()
    return shared


def gone(node):
    return {o["key"]: o for o in node.get("/overrides").items if o["key"].startswith("shift/")}


def test_a_run_waits_for_its_approval_and_tells_its_hooks_everything(world):
    node, hooks = world
    assert "errors are flat" in ctl(node, "plan evaluate leave")
    assert "program=thing" in ctl(node, "plan show leave")
    check(node.get("/plans/leave"), "Plan")
    check(node.get("/plans/leave/evaluations"), "PlanEvaluationList")
    shown = check(node.post("/plans/leave/run?dryRun=true", {"with": {"region": "us-east"}}), "PlanEvaluation")
    said = " ".join(ctl(node, "plan run leave region=us-east --dry-run").split())
    for text in ("dry run", "room: raises the minimum replicas of scaling targets", "% of the users away from us-east",
                 "warm: whatever its hook does"):
        assert text in said
    assert "has changed" in ctl(node, f"plan run leave region=eu-west --yes --plan {shown['plan_hash']}", 5)
    assert (node.get("/operations").items, hooks.calls(), hooks.posts) == ([], [], [])

    op = ctl(node, f"plan run leave region=us-east --yes --plan {shown['plan_hash']} --reason INC-1 -o json", 5)
    assert steps(op) == {"room": "done", "warm": "done", "some": "done", "sure": "asks", "rest": "pending", "tell": "pending"}
    offer = check(node.get(f"/operations/{op['id']}"), "Operation")["approval"]["plan_hash"]
    assert f"gtmctl plan approve {op['id']} sure --plan {offer}" in ctl(node, f"operation show {op['id']}")
    assert problem(node, "PlanWaitsForApproval", "plan/leave")
    assert "runs already" in ctl(node, "plan run leave region=eu-west --yes", 5)
    assert "cannot be skipped" in ctl(node, "plan skip leave sure --yes --reason hurry", 5)
    assert "has changed" in ctl(node, "plan approve leave --yes --plan 0123456789ab", 5)
    check(node.post("/plan-runs/leave/approve?dryRun=true", {}), "PlanRunChange")
    node.write("cluster.yaml", TEXT.replace("errors are flat", "anything"))
    ctl(node, "reload")
    assert "the plan was changed" in ctl(node, "plan approve leave --yes", 5)
    node.write("cluster.yaml", TEXT)
    ctl(node, "reload")
    said = ctl(node, f"plan approve leave --yes --plan {offer}")

    wait_for(lambda: node.addresses("first.example.com") == [address(12)], "users have left")
    (path, headers, body), = hooks.posts
    assert (path, headers["Authorization"], headers["Idempotency-Key"]) == ("/s3cret", "Bearer t0ken", f"{op['id']}/tell")
    assert (body["with"], body["verb"], body["drill"], body["reason"]) == ({"region": "us-east"}, "do", None, "INC-1")
    assert hooks.calls() == ["do cache"]
    assert not any(secret in said + node.log_text() for secret in ("s3cret", "t0ken"))
    assert {"plan run", "plan approve", "traffic shift"} <= {e["verb"] for e in node.get("/audit").items}
    ctl(node, "traffic undo us-east --yes")


def test_a_failed_undo_does_not_end_the_way_back(world):
    node, hooks = world
    op = ctl(node, "plan run back --yes -o json", 5)
    assert list(gone(node)) == ["shift/us-east"]
    (hooks.dir / "b.undo-fails").touch()
    said = ctl(node, f"operation abort {op['id']} --yes", 5)
    assert "no way" in said and f"gtmctl plan skip {op['id']} b" in said
    assert hooks.calls() == ["do a", "do b", "do c", "undo c", "undo b", "undo b", "undo b", "undo a"]
    assert not gone(node) and "undo of step b" in problem(node, "OperationParked", "plan/back")["detail"]
    (hooks.dir / "b.undo-fails").unlink()
    assert "everything is undone" in ctl(node, f"operation resume {op['id']} --yes")


def test_hooks_that_hang_lie_or_answer_after_their_timeout(world):
    node, hooks = world
    (hooks.dir / "h.do-waits").touch()
    op = ctl(node, "plan run bad --yes -o json", 5)
    assert steps(op) == {"lies": "stands", "late": "done", "hangs": "stands", "last": "pending"}
    assert "but its look finds it not done" in ctl(node, f"operation show {op['id']}")
    assert sorted(hooks.calls()) == ["do h", "do never"] and len(hooks.posts) == 1
    assert "may so happen twice: hangs" in ctl(node, f"operation resume {op['id']} --dry-run")
    ctl(node, "plan skip bad hangs --yes", 2)
    ctl(node, "plan skip bad hangs --yes --reason seen-to", 5)
    ctl(node, "plan skip bad lies --yes --reason seen-to")


def test_the_rules_hold_and_an_override_is_for_one_run(world):
    node, _ = world
    ctl(node, "rule switch freeze on")
    assert "rule freeze" in ctl(node, "plan evaluate back", 8)
    assert "not green" in ctl(node, "plan run back --yes", 5)
    op = ctl(node, "plan run back --yes --override-rule freeze --reason INC-2 -o json", 5)
    assert steps(op)["users"] == "done"
    ctl(node, f"operation abort {op['id']} --yes")
    op = ctl(node, "plan run back --yes --force --reason INC-2 --no-wait -o json")
    wait_op(node, op, lambda o: "users: rule freeze" in (o["waits_for"] or ""), "its shift waits at the gate")
    assert not gone(node)
    ctl(node, f"operation abort {op['id']} --yes")
    ctl(node, "rule switch freeze off")


def test_an_outdated_runbook_is_a_problem_before_it_is_needed(world):
    node, _ = world
    assert "removed-last-year" in wait_for(lambda: problem(node, "PlanNotGreen", "plan/rotten"), "it is evaluated", 60, every_s=0.2)["detail"]
    wait_for(lambda: node.metrics()['gtm_plan_green{plan="pace"}'] == 1, "another one is green", every_s=0.2)
    assert node.metrics()['gtm_plan_green{plan="rotten"}'] == 0
    assert {p["name"]: p["state"] for p in check(node.get("/plans"), "PlanList")}["rotten"] == "red"
    assert "removed-last-year" in ctl(node, "plan list")


def test_wrong_words_and_plans_are_refused_with_a_near_match(world):
    node, _ = world
    for words, code, text in (("run leav --yes", 4, "did you mean 'leave'"), ("run leave --yes", 2, "add region=VALUE"),
                              ("run leave regoin=a --yes", 2, "did you mean 'region'"), ("run leave us-east --yes", 2, "NAME=VALUE"),
                              ("run leave region=mars --yes", 5, "no region 'mars'"), ("run rotten --yes --force", 2, "reason"),
                              ("evaluate leave region=", 2, "one line"), ("approve pace --yes", 4, "no plan 'pace' runs"), ("show x", 4, "no plan")):
        assert text in ctl(node, f"plan {words}", code)
    for odd in ODD_VALUES:
        for body in ({"with": odd}, {"with": {"region": odd}}, {"with": {"region": "us-east"}, "plan": odd, "force": odd}):
            assert node.post("/plans/leave/run?dryRun=true", body).status in (200, 400), body
    for old, new, text in (("after: sure", "after: suer", "did you mean 'sure'"),
                           ("evaluate: [{region: us-east", "evaluate: [{region: us-eats", "did you mean 'us-east'"),
                           ("evaluate: [{region", "evaluate: [{regio", "did you mean 'region'"),
                           ("wait: 1ms", "verify: {}", "never means all"),
                           ("wait: 1ms", "wait: 1ms, undo: {program: x}", "only http and exec"),
                           ("name: room, c", "name: room, after: tell, c", "waits for itself")):
        node.write("wrong.yaml", TEXT.replace(old, new))
        ran = gtmctl.run("validate", "-f", str(node.dir / "wrong.yaml"))
        assert ran.code == 1 and text in ran.out + ran.err and "wrong.yaml:" in ran.out + ran.err, ran.out + ran.err


@long
def test_a_step_that_takes_three_times_its_usual_is_a_problem(world):
    node, hooks = world
    for _ in range(3):
        ctl(node, "plan run pace --yes")
    (hooks.dir / "p.do-waits").touch()
    op = ctl(node, "plan run pace --yes --no-wait -o json")
    wait_for(lambda: problem(node, "PlanStepSlow", "plan/pace"), "it is escalated", 90, every_s=0.2)
    assert "slow: usually within" in ctl(node, f"operation show {op['id']}")
    (hooks.dir / "p.do-waits").unlink()
    wait_op(node, op, lambda o: o["state"] == "DONE", "it ends")
    assert "longer than its usual" in ctl(node, "events")


@long
def test_a_hook_of_class_once_is_not_repeated_after_a_crash(world):
    node, hooks = world
    (hooks.dir / "o.do-waits").touch()
    op = ctl(node, "plan run crash --yes --no-wait -o json")
    wait_for(hooks.calls, "it is called")
    node.stop(signal.SIGKILL)
    (hooks.dir / "o.do-waits").unlink()
    node.start()
    assert "is not repeated" in wait_op(node, op, lambda o: o["state"] == "PARKED", "it stands")["why"]
    ctl(node, f"operation abort {op['id']} --yes")
    assert hooks.calls() == ["do o", "undo o"]
