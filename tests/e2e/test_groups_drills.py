# SPDX-License-Identifier: Apache-2.0
"""Drills of level switchover, and certificates, with real PostgreSQL."""
import json
import signal
import time

import pytest

import gtmctl
from cluster_harness import Cluster
from drill_world import NEVER, begin, end, reach, report
from group_harness import AUTO, GROUP, Group
from group_servers import send
from group_world import fixture_group, fixture_writer, long, nothing_changes  # noqa: F401
from harness import wait_for
from lengths import LONG
from test_api import check

DRILL = {"name": "weekly", "level": "switchover", "with": {"region": "next"}, "schedule": NEVER, "duration": "1s", "target": "60s"}
AWAY_S = 40  # for a test to act in, and then to end it; a drill begins to leave after 0.15 of that


def intent(group, failover=AUTO, rto="60s", **keys):
    text = group.intent(failover, f"    targets: {{rto: {rto}}}\ndrills: [{json.dumps(DRILL | keys)}]\n")
    return text.replace("interval: 1s, timeout: 900ms", "interval: 5s, timeout: 4s").replace("ttl: 30s", "ttl: 1s").replace("ttl: 5s", "ttl: 1s")


@pytest.fixture(scope="module", name="shared")
def fixture_shared():
    with Cluster(nodes=1) as world, Group(world) as group:
        for host in group.hosts:
            host.agent.start()
        world.apply(intent(group))
        yield group


@pytest.fixture(name="node")
def fixture_node(group):
    """With the writer in the one region that has users."""
    if group.primary() is not group.hosts[0]:
        group.run("switchover", "--to", group.hosts[0].name)
        group.wait_whole()
    return group.world.nodes[-1]


def start(group, node, **body):
    return begin(node, region=group.primary().region, **body)


def away(group, node):
    run = start(group, node, duration_s=AWAY_S)
    seen = []

    def soaks():
        now = report(node, run)
        assert not now.get("ended"), now["verdict"]
        if seen[-1:] != [(now.get("step"), now.get("waits"))]:
            seen.append((now.get("step"), now.get("waits")))
            print(time.strftime("%T"), *seen[-1], flush=True)  # pytest shows it if the test has failed
        return now.get("step") == "soak"
    wait_for(soaks, "the writer is away", 150, 0.2)
    return run


def moves(group, run):
    """The oldest first."""
    return [(o["from"], o["to"], o["state"]) for o in reversed(group.operations()) if o["parent"] == run]


def measures(done):
    return {m["what"].removeprefix(f"{GROUP}: "): m for m in done["measures"]}


def nothing_is_left(group):
    wait_for(lambda: not [k for k in group.etcd.keys(f"group/{GROUP}/") if k.endswith(("ledger", "evidence"))], "the store is clean")
    wait_for(lambda: group.primary().value("SELECT to_regclass('gtm.ledger') IS NULL"), "the table is gone")


def verify(text, *more, code=0):
    """Without gtmd. Returns the words of the claims, by name."""
    ran = gtmctl.run("operation", "verify", "-", "-o", "json", *more, stdin=text)
    assert ran.code == code, ran.out + ran.err
    return {c["name"]: c["word"] for c in json.loads(ran.out)["item"]["claims"]}


def export(group, which):
    ran = group.ctl("operation", "export", which)
    assert ran.code == 0, ran.err
    return ran.out


def test_a_writer_moves_and_comes_home_twice(group, node):
    home = group.primary()
    for _ in range(2 if LONG else 1):
        run = start(group, node)
        done = end(node, run, "PASS")
        (_, there, _), _ = made = moves(group, run)
        assert made == [(home.name, there, "DONE"), (there, home.name, "DONE")] and group[there].region != home.region
        assert group.show(node)["writer"] == home.name
        assert any(c["step"] == "verify" and c["ok"] and "could fail over now" in c["text"] for c in done["checks"])
        found = measures(done)
        for phase in ("leaving", "coming home"):
            m = found[f"time without writes, {phase}"]
            assert m["at_least"] <= m["actual"] <= m["target"] == 60000 and m["forecast"] > 0
        assert {(m["unit"], m["actual"], m["ok"]) for what, m in found.items() if "lost" in what or "loss" in what} == {
            ("rows", 0, True), ("ms", 0, True), ("bytes", 0, True)}
        rows = done["parts"]["writers"]["tables"][0]["rows"]
        assert {r["from"] for r in rows if r["acknowledged"]} == {h.region for h in group.hosts}
        assert not [text for text in done["not_exercised"] if text.startswith(GROUP)]
        nothing_is_left(group)
    print(node.ctl("drill", "report", run).out)
    assert "cool_since_ms" not in json.dumps(group.etcd.get(f"group/{GROUP}/own"))
    assert verify(export(group, GROUP))["handover"] == "holds"
    assert "only a failover or switchover" in group.ctl("operation", "export", run).err


@long
@pytest.mark.parametrize("how", ["stands by", "has no endpoints"])
def test_next_finds_the_writer_in_a_region_without_users(group, node, how):
    home = group.standbys()[0]
    group.run("switchover", "--to", home.name)
    group.wait_whole()
    lines = [line for line in intent(group).splitlines() if "policy: near" not in line]
    text = "\n".join(line for line in lines if how == "stands by" or f"name: www-{home.region}," not in line) + "\n"
    if how != "stands by":
        text = text.replace("order: [" + ", ".join(group.world.regions), "order: [" + ", ".join(r for r in group.world.regions if r != home.region))
    group.world.apply(text, args=["--allow-mass-delete"])
    wait_for(lambda: node.get("/drills/weekly").item["next_region"] == home.region, "its turn")
    run = begin(node)
    done = end(node, run, "PASS", f"{home.region} was left")
    assert [m[2] for m in moves(group, run)] == ["DONE", "DONE"] and group.show(node)["writer"] == home.name
    assert [t for t in done["not_exercised"] if t.startswith(f"users: {home.region} {how}")] and (done["scouts"] is None) == done["no_users"]
    assert "scouts stay home" not in node.log_text()
    group.world.apply(intent(group))


def test_an_empty_selection_is_an_error(group, node):
    with nothing_changes(group):
        tried = node.post("/drills/weekly/run?dryRun=true", {"region": group.standbys()[0].region}).item
    assert "no group has its writer in" in json.dumps(tried) and "PRECHECK_FAILED" in json.dumps(tried)
    for keys, cause in (({"groups": []}, "groups"), ({"groups": ["order"]}, "orders"),
                        ({"groups": [GROUP], "level": "drain"}, "only level switchover")):
        with pytest.raises(AssertionError, match=cause):
            group.world.apply(intent(group, **keys))


@long
def test_a_real_failover_is_not_fought_and_its_certificate_is_checked_offline(group, node, tmp_path):
    group.world.apply(intent(group, "{mode: auto, cooldown: 1h}", groups=[GROUP]))
    run = away(group, node)
    old = group.primary()
    old.kill_host()
    new = group.primary(but=old)
    done = end(node, run, "ABORTED")
    assert len(moves(group, run)) == 1 and group.primary() is new and group.operations()[0]["automatic"]
    assert any("the way home" in text for text in done["not_exercised"])
    nothing_is_left(group)
    group.world.apply(intent(group))

    text, saved, chain = export(group, GROUP), tmp_path / "failover.json", tmp_path / "audit.jsonl"
    check(group.world.nodes[0].get(f"/operations/{GROUP}/certificate"), "OperationCertificate")
    assert old.address not in json.dumps(json.loads(text)["item"]["evidence"]["records"])
    chain.write_text(group.ctl("audit", "export").out)
    claims = verify(text, "-f", str(chain))
    assert claims.keys() >= {"chain", "votes", "seal", "positions", "timeline", "promoted", "epochs", "evidence", "genuine"}
    saved.write_bytes(text.replace("\n", "\r\n").encode("utf-16"))  # as PowerShell's > leaves it
    ran = gtmctl.run("operation", "verify", str(saved))
    print(ran.out)
    assert ran.code == 0 and ran.out.startswith("PROVEN: failover ") and "nothing is signed" in ran.out

    assert verify(text.replace('"sealed": true', '"sealed": false'), code=1)["evidence"] == "false"
    assert verify(text.replace("operation done", "operation dune"), code=1)["chain"] == "false"
    chain.write_text(chain.read_text().replace("operation done", "operation dune"))
    assert verify(text, "-f", str(chain), code=1)["genuine"] == "false"
    for wrong, cause in ((text[:len(text) // 2], "export it again"), ("{}", "no certificate"), ("", "export it again")):
        ran = gtmctl.run("operation", "verify", "-", stdin=wrong)
        assert ran.code == 1 and cause in ran.err, ran.err
    assert gtmctl.run("operation", "verify", str(tmp_path / "none")).code == 4
    assert group.ctl("operation", "export", "nothing").code == 4


@long
def test_a_drill_whose_leaders_die_begins_nothing_twice(group, node, writer):
    world, home = group.world, group.primary()
    run = start(group, node, duration_s=60)
    for count in (1, 2):
        wait_for(lambda n=count: len(moves(group, run)) >= n, f"move {count} has begun", 120)
        leader = world.wait_leader()
        leader.kill()
        world.start_region(leader.region)
    done = wait_for(lambda: (r := report(world.nodes[0], run)).get("ended") and r, "the report", 120, 0.1)
    assert done["outcome"] != "FAIL" and [m[2] for m in moves(group, run)] == ["DONE"] * 2 and group.primary() is home
    nothing_is_left(group)


@long
def test_an_operators_move_or_drain_is_not_undone(group, node):
    home = group.primary()
    run = away(group, node)
    third = next(h for h in group.standbys() if h is not home)
    group.wait_whole()
    group.run("switchover", "--to", third.name)
    end(node, run, "ABORTED")
    assert group.wait_whole() is third and len(moves(group, run)) == 1

    group.run("switchover", "--to", home.name)
    group.wait_whole()
    run = away(group, node)
    assert group.ctl("region", "drain", home.region, "--yes").code == 0
    done = end(node, run, "ABORTED")
    assert group.primary() is not home and f"has taken {home.region} out" in " ".join(done["not_exercised"])
    group.wait_whole()
    assert group.ctl("failback", "run", "--region", home.region, "--yes").code == 0
    assert group.primary() is home


@long
@pytest.mark.parametrize("word", ["abort", "failover"])
def test_a_move_that_has_closed_nothing_gives_way(group, node, word):
    home = group.primary()
    checkpointer = home.value("SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'")
    send([checkpointer], signal.SIGSTOP)
    try:
        run = start(group, node)
        wait_for(lambda: moves(group, run), "the switchover waits for its checkpoint", 60)
        if word == "abort":
            assert node.post("/drills/abort", {}).status < 300
        else:
            assert group.ctl("failover", "run", GROUP, "--force", "--yes", "--no-wait").code == 0
        wait_for(lambda: moves(group, run)[0][2] == "ABORTED", "it is called off")
    finally:
        send([checkpointer], signal.SIGCONT)
    done = end(node, run, "ABORTED")
    assert (group.primary() is home) == (word == "abort") and len(moves(group, run)) == 1
    assert f"{GROUP}: its writer was not moved" in done["not_exercised"]
    nothing_is_left(group)


@long
def test_rows_that_are_gone_are_counted(group, node):
    run = start(group, node, duration_s=10)
    reach(node, run, "soak")
    group.primary().sql("DELETE FROM gtm.ledger WHERE ctid IN (SELECT ctid FROM gtm.ledger ORDER BY n DESC OFFSET 3 LIMIT 2)")
    assert measures(end(node, run, "FAIL", "acknowledged rows lost"))["acknowledged rows lost"]["actual"] == 2


@long
def test_a_writer_that_hangs_misses_its_rto(group, node):
    group.world.apply(intent(group, "{mode: manual}", rto="2s"))
    run = start(group, node, duration_s=15)
    reach(node, run, "soak")
    group.wait_whole()
    senders = [row[0] for row in group.primary().sql("SELECT pid FROM pg_stat_replication")]
    send(senders, signal.SIGSTOP)
    try:
        wait_for(lambda: group.primary().value("SELECT max(now() - xact_start) > '3.5 s' FROM pg_stat_activity WHERE wait_event = 'SyncRep'"),
                 "rows have waited", every_s=0.1)
    finally:
        send(senders, signal.SIGCONT)
    found = measures(end(node, run, "FAIL", "time without writes"))
    assert found["time without writes, while away"]["actual"] >= 3500 and found["acknowledged rows lost"]["actual"] == 0
    assert next(m for what, m in found.items() if "without an answer" in what and m["unit"] == "rows")["actual"] > 0
    group.world.apply(intent(group))


@long
def test_a_vantage_that_forgets_is_not_green(group, node):
    home = group.primary()
    run = start(group, node, duration_s=10)
    reach(node, run, "soak")
    home.agent.kill()
    home.agent.start()
    assert "was restarted" in " ".join(end(node, run, "INCONCLUSIVE")["not_exercised"]) and group.primary() is home
    nothing_is_left(group)
