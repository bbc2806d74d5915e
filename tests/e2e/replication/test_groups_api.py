# SPDX-License-Identifier: Apache-2.0
"""Routes and commands of groups and operations, on one etcd and one gtmd. The agents are played: they say what the test wants and
obey nothing, so that an operation stays where it is. With real databases: test_groups.py."""
import contextlib
import json
import re
from concurrent.futures import ThreadPoolExecutor

import pytest

import gtmctl
from api_requests import Asked, odd_bodies
from certs import Certs
from cluster_harness import REGIONS, Etcd, Node
from event_stream import Stream
from group_world import frozen, long
from harness import DEADLINE_S, ZONE, UnixConnection, address, cluster, gtmd, wait_for
from openapi import check, check_problem
from played_groups import MEMBERS, QUORUM, TERMS, World, lose, report

INTENT = cluster(extra="groups:\n" + "".join(
    f"  - name: {group}\n    driver: postgresql\n    {TERMS[group]}\n    members:\n" + "".join(
        f"      - {{name: {m}, region: {REGIONS[i]}, addresses: [{address(31 + 3 * g + i)}], dsn: port=25432}}\n" for i, m in enumerate(MEMBERS))
    for g, group in enumerate(TERMS)) + "rules:\n  - {name: no-freeze, kind: gate, switch: freeze, allow: off}\n")
ODD = "größer\x1b[2J\u202e\nDONE %s"
CLEANED = "größer?[2J??DONE %s"


@pytest.fixture(scope="module", name="world")
def fixture_world(tmp_path_factory):
    certs = Certs(str(tmp_path_factory.mktemp("certs")))
    certs.node("us-east", "n1")
    for role in ("viewer", "operator", "breakglass"):
        certs.user(role, role)
    with Etcd(members=1) as etcd, contextlib.closing(Node(address(2), "n1", "us-east", etcd.urls)) as node:
        certs.listen(node, "n1")
        wait_for(node.spawn_only().up, "its API answers")
        files = [{"name": "cluster.yaml", "text": INTENT}, {"name": "example.com.zone", "text": ZONE}]
        wait_for(lambda: node.post("/intent", {"files": files}).status == 200, "the intent is applied")
        wait_for(lambda: sum(bool(g["members"]) for g in node.get("/groups").items) == len(TERMS), "the groups are in the store")
        with contextlib.closing(Asked(certs, node)) as asked:
            yield World(etcd, node, asked)
        assert node.stop() == 0, node.log_text()[-6000:]


def test_states_need_no_daemon(tmp_path):
    def states(*args):
        return gtmctl.run("--socket", str(tmp_path / "none"), "operation", "states", *args)
    table, graph = states().out, states("--graph").out
    machines = json.loads(states("-o", "json").out)["items"]
    assert {"failover", "switchover"} <= {m["kind"] for m in machines}
    for machine in machines:
        for step in machine["steps"]:
            assert step["does"] in table and f'"{machine["kind"]}/{step["name"]}" ->' in graph
    assert graph.startswith("digraph") and '/end"' not in graph
    assert states("--graph", "-o", "json").code == 2


def test_a_standalone_node_says_what_groups_need():
    with gtmd(INTENT, zones={"example.com.zone": ZONE}) as node:
        for group in check(node.get("/groups"), "GroupList"):
            assert (group["state"], group["health"], group["epoch"]) == ("WAITING", "unknown", None) and "etcd" in group["why"]
        assert check(node.get("/status"), "Status")["groups"]["unknown"] == len(TERMS)
        assert check(node.get("/groups/idle"), "Group")["lineage"] == []
        assert check(node.get("/operations"), "OperationList") == []
        assert "etcd" in check_problem(node.post("/groups/idle/failover", {}), 409, "blocked")["detail"]
        assert gtmctl.run("--socket", str(node.socket), "operation", "watch").code == 4


def test_a_group_without_agents_says_so(world):
    out = world.ctl("replication", "show", "idle")
    assert "unknown  WAITING" in out and "no agent reports for" in out and "a failover now needs: " in out
    assert check(world.node.get("/groups/idle/why"), "GroupPlan")["forecast"] == {
        "outage_seconds": None, "lossless": False, "loss_bytes": None, "loss_seconds": None, "may_use_rpo": False, "loses": None,
        "keeps_all_else": False}
    assert "gate group: blocked" in world.ctl("failover", "run", "idle", "--yes", code=5)
    assert sum(map(int, re.findall(r"(\d+) (?:up|down|degraded|unknown)", re.search("Databases: .*", world.ctl("status"))[0]))) == len(TERMS)


def test_members_are_shown_and_unknown_is_not_zero(world):
    with world.playing("shown") as reports:
        group = world.wait("shown", lambda g: g["health"] == "up")
        assert (group["writer"], group["settled"], group["lineage"][0]["member"]) == ("pg-us", True, "pg-us")
        assert "pg-eu and pg-ap" in world.ctl("replication", "list")
        assert "250 ms  4.1 kB" in world.ctl("replication", "lag", "shown")
        reports["pg-ap"] = report("pg-ap", trouble=ODD, advice=ODD, doing="rebuild", percent=40,
                                  tail={"kept_ms": 1, "bytes": 56, "transactions": 2, "tables": ODD, "folder": "/kept"})
        reports["pg-eu"] = report("pg-eu", advice=ODD)
        world.wait("shown", lambda g: g["health"] == "degraded" and g["members"][1]["advice"])
        out = world.ctl("replication", "show", "shown")
        assert out.count(CLEANED) == 3 and "pg-eu, pg-ap: warning" in out and "rebuild, 40 %" in out and "/kept" in out
        del reports["pg-us"]
        group = world.wait("shown", lambda g: g["health"] == "unknown")
        assert [m["lag_seconds"] for m in group["members"]] == [None] * 3
        assert [(m["role"], m["position"]) for m in group["members"] if m["agent"] == "silent"] == [("unknown", None)]
        assert " ms" not in world.ctl("replication", "lag", "shown") and "pg-us: last heard" in world.ctl("replication", "show", "shown")


def test_a_voter_whose_stream_pauses_follows_until_it_lags(world):
    with world.playing("paused") as reports:
        follower = reports["pg-us"]["db"]["followers"]["pg-eu"] = {"connected": True, "held_ms": 1, "flush_lag_ms": 2000}
        reports["pg-eu"]["db"]["streaming"] = False
        world.wait("paused", lambda g: g["health"] == "up" and g["members"][1]["stream"] == "stalled")
        follower["flush_lag_ms"] = 5000
        world.wait("paused", lambda g: g["health"] == "degraded")


def test_plans_refusals_and_bad_input_change_nothing(world):
    node = world.node
    with world.playing("planned"):
        assert check(node.post("/groups/planned/switchover?dryRun=true", {"to": "eu-west"}), "GroupPlan")["to"] == "pg-eu"
        out = world.ctl("switchover", "run", "planned", "--dry-run")
        assert "handover" in out and "loss: none" in out
        assert "--yes" in world.ctl("switchover", "run", "planned", code=2)
        assert "blocked by: lost, mode" in world.ctl("failover", "why", "planned")
        assert check_problem(node.post("/groups/planned/failover", {"to": "mars"}), 409, "blocked")["blockedBy"] == ["lost", "target"]
        out = world.ctl("failover", "run", "planned", "--to", ODD, "--yes", code=5)
        assert "gate lost: blocked" in out and f"gate target: blocked: '{CLEANED}'" in out
        check_problem(node.post("/groups/planned/switchover", {"epoch": 9}), 409, "conflict")
        for body in ({"to": ""}, {"to": 1}, {"to": "x" * 64}, {"force": "yes"}, {"epoch": 0}, {"reason": "x" * 320}, {"until": None}):
            check_problem(node.post("/groups/planned/failover", body), 400, "badrequest")
        for body in odd_bodies({"to": "pg-eu", "force": True, "accept_loss": True, "epoch": 1, "reason": "x", "override_rules": []}):
            world.asked.ask("breakglass", {"method": "POST"}, "/groups/planned/failover?dryRun=true", body)
    for words in ("replication show", "replication lag", "failover why", "switchover run", "operation watch", "operation abort"):
        assert "'nope'" in world.ctl(*words.split(), "nope", code=4)
    assert "no operation of database planned" in world.ctl("operation", "show", "planned", code=4)


def test_of_operators_at_once_one_begins(world):
    node = world.node
    with world.playing("raced"), ThreadPoolExecutor(4) as pool:
        replies = sorted(pool.map(lambda _: node.post("/groups/raced/switchover", {"reason": ODD, "epoch": 1}), range(4)), key=lambda r: r.status)
        begun = check(replies[0], "GroupPlan", 202)["operation"]
        for reply in replies[1:]:
            check_problem(reply, 409, "conflict")
        running = check(node.get("/operations/raced"), "Operation")
        assert running["id"] == begun and "pg-us" in running["waits_for"]
        out = world.ctl("operation", "watch", "raced", "--timeout", "2s", code=7)
        assert CLEANED in out and out.count("done   gate") == 1 and "waits  prepare" in out
        assert "not PARKED" in world.ctl("operation", "resume", begun, "--yes", code=5)
        assert "ABORTED" in world.ctl("operation", "abort", "raced", "--yes")
        assert "has ended" in world.ctl("operation", "abort", begun, "--yes", code=5)
        world.ctl("operation", "watch", begun, code=5)
        assert begun in world.ctl("operation", "list")
        assert [o["id"] for o in check(node.get("/operations?subject=group/raced"), "OperationList")] == [begun]


def test_a_conflict_that_changes_no_gate_is_not_shown(world):
    """While etcd stands both are planned on the same orders; the switchover's commit comes second."""
    asked = (("PUT", "/switches/freeze", {"state": "off"}), ("POST", "/groups/again/switchover", {}))

    def race():
        with contextlib.ExitStack() as stack:
            connections = [stack.enter_context(contextlib.closing(UnixConnection(str(world.node.socket), DEADLINE_S))) for _ in asked]
            with frozen(world.etcd.members[0]):
                for connection, (method, path, body) in zip(connections, asked):
                    connection.request(method, "/api/v1" + path, json.dumps(body), {"Content-Type": "application/json"})
                    world.node.get("/version")  # comes after it
            return [(reply.status, reply.read().decode()) for reply in (c.getresponse() for c in connections)]

    with world.playing("again"):  # if etcd has stood for 3 s, the agents count as silent, which does change a gate
        replies = wait_for(lambda: "has a silent agent" not in (both := race())[1][1] and both, "etcd stands only for a moment")
    assert [status for status, _ in replies] == [200, 202], replies


def test_a_yes_holds_only_for_what_was_shown(world):
    with world.playing("asked"), world.hesitating("switchover", "run", "asked", code=6):
        assert "RUNNING" in world.ctl("switchover", "run", "asked", "--yes", "--no-wait")


def test_one_that_is_parked_names_its_ways_out(world):
    name, node = "20260101-000000-abcdef", world.node
    documents = {"run/group/parked": {"operation": name}, f"operation/{name}": {
        "id": name, "kind": "failover", "subject": "group/parked", "state": "PARKED", "from": "pg-us", "why": "pg-ap is silent", "began_ms": 1,
        "steps": [{"name": "seal", "began_ms": 1}]}}
    with world.playing("parked", ["pg-eu"], documents, epoch=2, state="SEALING", parked=True, operation=name):
        assert "is blocked: pg-ap is silent" in world.wait("parked", lambda g: g["health"] == "down")["why"]
        out = world.ctl("operation", "watch", "parked", code=5)
        for way in check(node.get(f"/operations/{name}"), "Operation")["ways_out"]:
            assert check(node.post(f"/operations/parked/{way['verb']}?dryRun=true", {}), "OperationChange")["cost"] == way["text"]
            assert way["text"] in out
        assert f"gtmctl operation resolve {name} --accept-loss" in out
        assert "may lose" in world.ctl("operation", "resolve", name, "--yes", code=5)
        check_problem(node.post(f"/operations/{name}/resolve", {}), 409, "blocked")
        check_problem(node.post(f"/operations/{name}/resolve", {"accept_loss": True, "step": "elect"}), 409, "conflict")
        world.ctl("operation", "resolve", name, "--accept-loss", code=2)
        assert "RUNNING" in world.ctl("operation", "resolve", name, "--accept-loss", "--yes", "--no-wait", "--reason", "INC-7")
        assert "INC-7 [loss accepted]" in world.ctl("audit", "export")


def test_roles_and_rules(world):
    def post(who, **body):
        return world.asked.ask(who, {"method": "POST"}, "/groups/ruled/switchover", json.dumps(body))
    with world.playing("ruled"), contextlib.ExitStack() as stack:
        world.ctl("rule", "switch", "freeze", "on")
        stack.callback(world.ctl, "rule", "switch", "freeze", "off")
        check_problem(post("viewer"), 403, "denied")
        assert check_problem(post("operator"), 409, "blocked")["blockedBy"] == ["rules"]
        assert "--override-rule" in world.ctl("switchover", "run", "ruled", "--yes", code=5)
        assert world.node.metrics()['gtm_group_refusals_total{group="ruled",gate="rules",rule="no-freeze"}'] == 2
        check_problem(post("operator", override_rules=["no-freeze"], reason="INC-8"), 403, "denied")
        check_problem(post("breakglass", override_rules=["no-freeze"]), 400, "badrequest")
        check_problem(post("breakglass", override_rules=["nope"], reason="INC-8"), 404, "notfound")
        out = world.ctl("switchover", "run", "ruled", "--override-rule", "no-freeze", "--reason", "INC-8", "--yes", "--no-wait")
        assert "gate rules: overridden" in out
        assert "INC-8 [rules overridden: no-freeze]" in world.ctl("audit", "export")


def test_an_approval_holds_for_its_plan_only(world):
    with world.playing("approved") as reports:
        lose(reports)
        first = world.asking("approved")
        path = f"/operations/{first['id']}/approve"
        assert first["plan"]["outage_so_far_seconds"] >= 60 and [w["verb"] for w in first["ways_out"]] == ["approve", "abort"]
        world.wait_problems("approved", "ApprovalWaits")
        assert world.node.metrics()['gtm_group_approval_waiting{group="approved"}'] == 1
        assert "WAITING FOR AN APPROVAL" in world.node.ctl("status").out
        for words in ("operation show", "failover why"):
            assert f"approve {first['id']} --plan {first['plan_hash']}\n" in world.ctl(*words.split(), "approved")
        check_problem(world.asked.ask("viewer", {"method": "POST"}, path, "{}"), 403, "denied")
        world.ctl("operation", "approve", "approved", code=2)
        with world.hesitating("operation", "approve", "approved", "--no-wait", code=5):
            world.put({"group/approved/sync": {"version": 2, "seal": QUORUM, "database": QUORUM}})
            wait_for(lambda: world.asking("approved")["plan_hash"] != first["plan_hash"], "the plan is another")
        new = check_problem(world.node.post(path, {"plan": first["plan_hash"]}), 409, "blocked")["plan"]["plan_hash"]
        assert f"plan: {new}" in world.ctl("failover", "run", "approved", "--plan", first["plan_hash"], "--yes", code=5)
        out = world.ctl("operation", "approve", "approved", "--plan", new, "--yes", "--no-wait")
        assert f"approved plan {new}" in out and first["id"] in out and "RUNNING" in out
        assert "waits for no approval" in world.ctl("operation", "approve", "approved", "--yes", code=5)


def test_the_stream_tells_of_a_question_and_of_a_new_writer(world):
    def group(overview):
        return next(g for g in overview["groups"] if g["name"] == "streamed")

    with world.playing("streamed") as reports, Stream(world.node) as stream:
        calm = stream.until("overview", lambda o: group(o)["health"] == "up")
        lose(reports)
        asks = stream.until("overview", lambda o: group(o)["awaits_approval"] and ("group/streamed", "up", "down") in stream.told("GroupChanged"))
        operation = next(op for op in asks["operations"] if op["id"] == group(asks)["operation"])
        assert operation["plan"]["plan_hash"] and [w["verb"] for w in operation["ways_out"]] == ["approve", "abort"]
        assert (group(asks)["region"], group(asks)["outage_so_far_seconds"] >= 60) == ("us-east", True)
        assert (f"operation/{operation['id']}", None, "PARKED") in stream.told("OperationChanged")
        assert all(calm["versions"][key] != asks["versions"][key] for key in ("groups", "operations", "names"))
        world.ctl("operation", "abort", "streamed", "--yes")
        world.put({"group/streamed/own": {"epoch": 2, "state": "ACTIVE", "member": "pg-eu", "named": "pg-eu", "system_id": "7", "timeline": 2,
                                          "history_timeline": 1}})
        stream.until("event", lambda e: (e["subject"], e["from"], e["to"]) == ("group/streamed", "pg-us", "pg-eu"))


def test_nobody_is_asked_in_manual_mode_or_after_a_no(world):
    with world.playing("manual") as manual, world.playing("declined") as declined:
        lose(manual)
        world.wait_problems("manual", "PrimaryLost", "MemberTrouble")
        lose(declined)
        world.asking("declined")
        world.ctl("operation", "abort", "declined", "--yes")
        world.wait_problems("declined", "PrimaryLost", "MemberTrouble")
        world.ctl("operation", "approve", "declined", "--yes", code=5)
        world.ctl("operation", "approve", "manual", "--yes", code=4)


@long
def test_the_question_is_withdrawn_when_the_primary_is_back(world):
    with world.playing("withdrawn") as reports:
        lose(reports)
        world.asking("withdrawn")
        with world.hesitating("operation", "approve", "withdrawn", code=6):
            lose(reports, False)
            world.wait("withdrawn", lambda g: (g["health"], g["operation"], g["epoch"]) == ("up", None, 1))
        assert "not lost any more" in world.ctl("operation", "show", "withdrawn")


def test_two_primaries_and_nobody_is_paged(world):
    with world.playing("twice") as reports:
        reports["pg-eu"] = report("pg-eu", sound=False, trouble="kill: Operation not permitted", db=reports["pg-us"]["db"])
        world.wait_problems("twice", "SecondPrimary", "MemberTrouble")
        assert "critical" in next(line for line in world.ctl("problems").splitlines() if "SecondPrimary" in line).lower()


def test_an_aborted_run_does_not_use_up_the_cooldown(world):
    with world.playing("cooled") as reports:
        lose(reports)
        world.wait("cooled", lambda g: g["state"] == "SEALING")
        world.ctl("operation", "abort", "cooled", "--yes")
        assert "cooldown" in [g["name"] for g in check(world.node.get("/groups/cooled/why"), "GroupPlan")["gates"] if g["state"] == "ok"]


@long
def test_an_overdue_drill_lowers_auto_to_approve(world):
    def apply(text):
        files = [{"name": "cluster.yaml", "text": text}, {"name": "example.com.zone", "text": ZONE}]
        assert world.node.post("/intent", {"files": files, "allow_mass_delete": True}).status == 200

    apply(INTENT + 'drills: [{name: rare, with: {region: eu-west}, schedule: "0 0 29 2 *", when_overdue: approve}]\n')
    wait_for(lambda: world.etcd.get("drill/state/rare"), "its first state")
    world.put({"drill/state/rare": {"since_ms": 1, "dealt_ms": 1}})
    wait_for(lambda: json.loads(world.etcd.get("drill/state/rare")).get("overdue_ms", 2e12) < 1e12, "the leader has noted it")
    with world.playing("unrehearsed") as reports:
        uptime_s = world.node.get("/status").item["uptime_seconds"]
        wait_for(lambda: world.node.get("/status").item["uptime_seconds"] > uptime_s + 2, "who decides hears of it each second")
        lose(reports)
        world.asking("unrehearsed")
        assert "a drill is overdue" in world.node.get("/groups/unrehearsed/why").body
    apply(INTENT)


def test_an_asynchronous_group_beside_its_targets(world):
    with world.playing("lagging", outage_ms=2500) as reports:
        assert world.wait("lagging", lambda g: g["health"] == "up")["exposure_seconds"] == 0
        world.wait_problems("lagging")
        reports["pg-us"]["db"]["followers"] = {"pg-eu": {"connected": True, "flush_lag_ms": 3000}, "pg-ap": {"flush_lag_ms": 9000}}
        reports["pg-eu"] = report("pg-eu", guard_trouble="nothing listens")
        world.wait_problems("lagging", "LagBeyondRpo", "GuardMissing")
        assert world.node.metrics()['gtm_group_exposure_seconds{group="lagging"}'] == 3
        out = world.ctl("replication", "show", "lagging")
        assert out.count("BEYOND the target") == 2 and not re.search(r"voter|\bsynchronous standby", out + world.ctl("failover", "why", "lagging"))


def test_loss_and_maintenance_are_told(world):
    loss = {"epoch": 1, "operation": "earlier", "member": "pg-ap", "most_ms": 4200}
    with world.playing("lossy", MEMBERS[:2], resting=["pg-ap"], loss=loss):
        world.wait_problems("lossy", "WritesLost", "InMaintenance")
        assert "at most the last 4.2 s" in world.ctl("replication", "show", "lossy")


def test_settings_that_cannot_do_what_they_say_are_warned_of(tmp_path):
    (tmp_path / "example.com.zone").write_text(ZONE)
    (tmp_path / "cluster.yaml").write_text(
        INTENT.replace("fence", "promise\n    failover: {strict: false}").replace("{mode: auto}", "{strict: true}\n    on_store_loss: keep"))
    ran = gtmctl.run("validate", "-f", str(tmp_path / "cluster.yaml"))
    assert ran.code == 0 and all(text in ran.out + ran.err for text in ("always strict", "acts as keep", "never stops")), ran.err


def test_an_agent_that_is_too_old_is_named_and_never_promoted(world):
    with world.playing("mixed") as reports:
        switchover = "switchover", "run", "mixed", "--to", "pg-eu", "--dry-run"
        reports["pg-eu"] = {**reports["pg-eu"], "risks": {"surveyed": True}}  # as 0.2.0 writes
        world.wait_problems("mixed", "AgentSilent")
        assert "upgrade gtm to 0.3.0 first" in world.node.ctl("problems").out
        wait_for(lambda: world.node.ctl(*switchover).code == 5, "it is no target")
        assert "its agent is silent" in world.ctl("replication", "rebuild", "mixed", "pg-eu", "--yes", code=5)
        reports["pg-eu"] = {**reports["pg-eu"], "risks": {"surveyed": True, "rotates": True}}  # as 0.3.0 writes
        wait_for(lambda: not world.node.ctl(*switchover).code, "it is a target again")


def test_what_cannot_be_read_is_said(world):
    world.put({"group/broken/own": {"epoch": "one"}, "operation/20260101-000000-000bad": {"steps": 1}})
    assert world.wait("broken", lambda g: g["state"] == "UNREADABLE")["health"] == "unknown"
    assert "cannot be read" in world.ctl("failover", "run", "broken", "--yes", code=5)
    assert "UNREADABLE" in [o["state"] for o in check(world.node.get("/operations"), "OperationList")]
    assert "cannot be read" in world.ctl("operation", "show", "20260101-000000-000bad", code=1)
