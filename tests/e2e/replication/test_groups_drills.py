# SPDX-License-Identifier: Apache-2.0
"""Drills of level switchover, and certificates, with real PostgreSQL."""
import json
import signal
import time

import psycopg2
import pytest

import gtmctl
from certs import API_PORT, Certs, ask
from drill_world import NEVER, begin, end, reach, report
from group_drills import export, measures, moves, verify
from group_harness import AUTO, GROUP, Group, group_cluster
from group_proxy import SessionProxy
from group_servers import send
from group_world import fixture_group, fixture_writer, frozen, long, nothing_changes, stopped_checkpointer  # noqa: F401
from harness import wait_for
from lengths import LONG
from openapi import check

DRILL = {"name": "weekly", "level": "switchover", "with": {"region": "next"}, "schedule": NEVER, "duration": "1s", "target": "60s"}
REASON = "Büro, alert of 03:14:07: 'writes hang'"  # as a finding with its place, whose quotes gtmd hides from other hosts
AWAY_S = 40  # for a test to act in, and then to end it; a drill begins to leave after 0.15 of that


def intent(group, failover=AUTO, rto="60s", **keys):
    text = group.intent(failover, f"    targets: {{rto: {rto}}}\ndrills: [{json.dumps(DRILL | keys)}]\n")
    return text.replace("interval: 1s, timeout: 900ms", "interval: 5s, timeout: 4s").replace("ttl: 30s", "ttl: 1s").replace("ttl: 5s", "ttl: 1s")


@pytest.fixture(scope="module", name="shared")
def fixture_shared(tmp_path_factory):
    world, certs = group_cluster(), Certs(tmp_path_factory.mktemp("certs"))
    first = world.nodes[0]
    certs.node(first.region, first.name)
    certs.user("viewer", "auditor")
    tls = "listen: \"{}:{}\", tls: {{ca: {}, cert: {}, key: {}}}".format(first.address, API_PORT, certs.ca, *certs.pair(first.name))
    first.write("node.yaml", first.node_text.replace("api: {", f"api: {{{tls}, "))
    with world, Group(world, settings="fsync = on\n" if LONG else "") as group:  # or no failover is proven
        group.certs = certs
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


def over(node, run):
    """Its report, with whichever outcome."""
    return wait_for(lambda: (r := report(node, run)).get("ended") and r, "the report", 120, 0.1)


def nothing_is_left(group):
    wait_for(lambda: not [k for k in group.etcd.keys(f"group/{GROUP}/") if "/ledger" in k or "/evidence" in k], "the store is clean")
    wait_for(lambda: group.primary().value("SELECT to_regclass('gtm.ledger') IS NULL"), "the table is gone")


def from_afar(group, path):
    """As an auditor gets it, over TLS."""
    reply = ask(group.world.nodes[0].address, group.certs.ca, group.certs.pair("auditor"), path=path)
    assert reply.status == 200, reply.body
    return reply.body


def test_a_writer_moves_and_comes_home_twice(group, node):
    home = group.primary()
    group.etcd.ctl("put", f"/gtm/v1/group/{GROUP}/evidence/ended-by-an-older-node/00", "{}")
    for _ in range(2 if LONG else 1):
        with group.writer() as writer:
            writer.wait(home.address)
            run = start(group, node, reason=REASON)
            done = end(node, run, "PASS")
        assert [[(r["role"], r["back"]) for r in table["rows"]] for table in done["parts"]["writers"]["tables"][1:]] == [[("app", True)]] * 2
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
    assert gtmctl.run("drill", "report", "-f", "-", stdin=from_afar(group, f"/drill-reports/{run}")).code == 0
    assert "only a failover or switchover" in group.ctl("operation", "export", run).err


def test_a_drill_does_not_leave_a_proxy_behind(group, node):
    with SessionProxy(group) as proxy:
        proxy.stop()
        wait_for(lambda: "would not follow" in group.ctl("drill", "run", DRILL["name"], "--region", group.primary().region, "--dry-run").out,
                 "the checks name the proxy", every_s=0.5)


def test_a_drill_empties_no_unlogged_table(group, node):
    def checks():
        return " ".join(group.ctl("drill", "run", DRILL["name"], "--region", home.region, "--dry-run").out.split())
    home = group.primary()
    home.sql("CREATE UNLOGGED TABLE carts AS SELECT 1")
    wait_for(lambda: "would lose the contents of the unlogged" in checks(), "the checks refuse", every_s=0.5, shown=checks)
    home.sql("DROP TABLE carts")
    wait_for(lambda: "no loss" in checks(), "the checks pass", every_s=0.5, shown=checks)


@long
def test_a_drill_does_not_pass_if_no_active_client_follows(group, node):
    home = group.primary()
    stuck = psycopg2.connect(host=home.address, port=home.port, user="app", dbname="postgres", application_name="stuck")
    stuck.cursor().execute("COMMIT")
    wait_for(lambda: "stuck" in str(group.etcd.get(f"group/{GROUP}/member/{home.name}/clients")), "the agent has seen the client", 60, 0.5)
    done = end(node, start(group, node), "INCONCLUSIVE", "no active client followed")
    assert "not seen to follow when leaving" in str(done["not_exercised"]) and group.show(node)["writer"] == home.name


@long
@pytest.mark.parametrize("how", ["is a standby", "has no endpoints"])
def test_next_finds_the_writer_in_a_region_without_users(group, node, how):
    home = group.standbys()[0]
    group.run("switchover", "--to", home.name)
    group.wait_whole()
    lines = [line for line in intent(group).splitlines() if "policy: near" not in line]
    text = "\n".join(line for line in lines if how == "is a standby" or f"name: www-{home.region}," not in line) + "\n"
    if how != "is a standby":
        text = text.replace("order: [" + ", ".join(group.world.regions), "order: [" + ", ".join(r for r in group.world.regions if r != home.region))
    group.world.apply(text, args=["--allow-mass-delete"])
    wait_for(lambda: node.get("/drills/weekly").item["next_region"] == home.region, "its turn")
    run = begin(node)
    done = end(node, run, "PASS", f"{home.region} was left")
    assert [m[2] for m in moves(group, run)] == ["DONE", "DONE"] and group.show(node)["writer"] == home.name
    assert [t for t in done["not_exercised"] if t.startswith(f"users: {home.region} {how}")] and (done["scouts"] is None) == done["no_users"]
    assert "no synthetic probes are sent" not in node.log_text()
    group.world.apply(intent(group))


def test_an_empty_selection_is_an_error(group, node):
    with nothing_changes(group):
        tried = node.post("/drills/weekly/run?dryRun=true", {"region": group.standbys()[0].region}).item
    assert "no database cluster has its primary in" in json.dumps(tried) and "PRECHECK_FAILED" in json.dumps(tried)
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
    ran = gtmctl.run("operation", "verify", str(saved), "-f", str(chain))
    assert (ran.code, ran.out) == (1, "") and "proves nothing" in ran.err
    for wrong, cause in ((text[:len(text) // 2], "export it again"), ("{}", "no failover record"), ("", "export it again"),
                         (json.dumps(json.loads(text), sort_keys=True), "keys were sorted")):
        ran = gtmctl.run("operation", "verify", "-", stdin=wrong)
        assert ran.code == 1 and cause in ran.err, ran.err
    assert gtmctl.run("operation", "verify", str(tmp_path / "none")).code == 4
    assert gtmctl.run("operation", "verify", "-", "-f", "-", stdin=text).code == 2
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
    done = over(world.nodes[0], run)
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
def test_an_operators_switchover_runs_right_after_the_drills(group, node):
    third, run = group.hosts[2], start(group, node, duration_s=AWAY_S)
    own = wait_for(lambda: (o := json.loads(group.etcd.get(f"group/{GROUP}/own")))["state"] != "ACTIVE" and o, "the drill has claimed it", 90, 0.01)
    third = group.hosts[1] if third.name in (own.get("next"), own["member"]) else third
    taken = node.post(f"/groups/{GROUP}/switchover", {"to": third.name})
    assert taken.status == 202, taken.body
    end(node, run, "ABORTED")
    assert group.wait_whole() is third and [state for _, _, state in moves(group, run)] == ["DONE"]


@long
def test_an_evacuation_neither_waits_for_a_drills_move_nor_stands_at_its_abort(group, node):
    home = group.primary()
    with stopped_checkpointer(home):
        run = start(group, node)
        wait_for(lambda: moves(group, run), "the switchover waits for its checkpoint", 60)
        real = node.post(f"/regions/{home.region}/failover", {}).item["operation"]
        wait_for(lambda: moves(group, real), "the evacuation's has begun")
    wait_for(lambda: node.get(f"/operations/{real}").item["state"] == "DONE", "it is done", 60, 0.2)
    end(node, run, "ABORTED")
    assert group.wait_whole() is not home and group.ctl("failback", "run", "--region", home.region, "--yes").code == 0


@long
@pytest.mark.parametrize("word", ["abort", "failover"])
def test_a_move_that_has_closed_nothing_gives_way(group, node, word):
    home = group.primary()
    with stopped_checkpointer(home):
        run = start(group, node)
        wait_for(lambda: moves(group, run), "the switchover waits for its checkpoint", 60)
        if word == "abort":
            assert node.post("/drills/abort", {}).status < 300
        else:
            assert group.ctl("failover", "run", GROUP, "--force", "--yes", "--no-wait").code == 0
        wait_for(lambda: moves(group, run)[0][2] == "ABORTED", "it is called off")
    done = end(node, run, "ABORTED")
    assert (group.primary() is home) == (word == "abort") and len(moves(group, run)) == 1
    assert f"{GROUP}: its writer was not moved" in done["not_exercised"]
    nothing_is_left(group)


@long
def test_rows_that_are_gone_are_counted_and_no_rpo_allows_that(group, node):
    group.world.apply(intent(group, rto="60s, rpo: 1m"))
    run = start(group, node, duration_s=10)
    reach(node, run, "soak")
    group.primary().sql("DELETE FROM gtm.ledger WHERE ctid IN (SELECT ctid FROM gtm.ledger ORDER BY n DESC OFFSET 3 LIMIT 2)")
    assert measures(end(node, run, "FAIL", "acknowledged rows lost"))["acknowledged rows lost"]["actual"] == 2
    group.world.apply(intent(group))


@long
def test_a_writer_that_hangs_misses_its_rto(group, node):
    group.world.apply(intent(group, "{mode: manual}", rto="2s"))
    run = start(group, node, duration_s=15)
    reach(node, run, "soak")
    group.wait_whole()
    primary = group.primary()
    senders = [row[0] for row in primary.sql("SELECT pid FROM pg_stat_replication")]
    # With a free WAL sender, the agents' keepers would acknowledge in place of the streams that hang.
    idle = [primary.connect(replication="database")
            for _ in range(int(primary.value("SHOW max_wal_senders")) - len(senders))]
    send(senders, signal.SIGSTOP)
    try:
        wait_for(lambda: group.primary().value("SELECT max(now() - xact_start) > '3.5 s' FROM pg_stat_activity WHERE wait_event = 'SyncRep'"),
                 "rows have waited", every_s=0.1)
    finally:
        send(senders, signal.SIGCONT)
        for connection in idle:
            connection.close()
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


@long
def test_a_certificate_is_whole_over_tls_and_says_what_voids_it(group, node):
    old = group.primary()
    old.sql("CREATE ROLE batch; ALTER ROLE batch SET synchronous_commit = off")
    try:
        wait_for(lambda: "commit_override" in group.etcd.get(f"group/{GROUP}/member/{old}"), "its agent has found that", 90, 0.5)
        group.run("failover", "--force", "--reason", REASON)
        claims = verify(from_afar(group, f"/operations/{GROUP}/certificate"), code=9)
        assert (claims["chain"], claims["evidence"], claims.get("settings")) == ("holds", "holds", "unproven")
    finally:
        group.wait_whole().sql("DROP ROLE batch")


@long
def test_a_way_home_that_gives_up_is_tried_again(group, node):
    home = group.primary()
    run = start(group, node, duration_s=15)
    reach(node, run, "soak")
    with stopped_checkpointer(group.wait_whole()):
        wait_for(lambda: len(moves(group, run)) == 2, "the way home waits for its checkpoint", 60, 0.2)
        with frozen(home.agent):
            wait_for(lambda: moves(group, run)[1][2] == "ABORTED", "it gives up", every_s=0.2)
    end(node, run, "FAIL", "way home")
    assert group.primary() is home and moves(group, run)[-1][2] == "DONE"


@long
def test_no_writer_is_brought_into_a_region_that_is_down(group, node):
    home = group.primary()
    run = away(group, node)
    group.wait_whole()
    group.world.webs[home.region].set("stopped")
    try:
        wait_for(lambda: (r := report(node, run)).get("ended") or f"{home.region} is down" in (r["waits"] or ""), "it waits", 90, 0.2)
        assert group.primary() is not home
    finally:
        group.world.webs[home.region].set("ok")
    end(node, run, "ABORTED")
    assert group.primary() is home


@long
def test_a_table_that_was_left_goes_with_the_next_agent_or_primary(group):
    for change in (lambda: (group.primary().agent.stop(), group.primary().agent.start()), lambda: group.run("switchover")):
        group.wait_whole().sql("CREATE TABLE gtm.ledger (book text, n bigint)")
        change()
        nothing_is_left(group)


@long
def test_an_owners_table_of_that_name_is_not_dropped(group, node):
    home = group.primary()
    home.sql("CREATE TABLE gtm.ledger AS SELECT 100 AS euros")
    try:
        end(node, start(group, node), "INCONCLUSIVE", "no row was written")
        assert home.value("SELECT euros FROM gtm.ledger") == 100
    finally:
        group.primary().sql("DROP TABLE IF EXISTS gtm.ledger")


@long
def test_a_region_whose_agent_is_silent_is_named(group, node):
    silent = group.standbys()[-1]
    silent.agent.stop()
    group.wait(lambda g: g["settled"] and silent.name not in g["voters"], "it is no voter any more")
    done = over(node, start(group, node))
    assert f"{GROUP}: writes from {silent.region}: no agent reported from there" in done["not_exercised"], done["verdict"]


@long
def test_a_name_server_that_ends_is_no_time_without_writes(group, node):
    run = away(group, node)
    other = next(n for n in group.world.nodes if n is not node and n is not group.world.wait_leader())
    other.kill()
    assert node.post("/drills/abort", {}).status < 300
    assert measures(over(node, run))["time without writes, coming home"]["ok"]


@long
def test_a_ledger_that_was_held_up_gives_its_connections_back(group, node):
    run = away(group, node)
    primary = group.wait_whole()

    def sessions():
        return primary.value("SELECT count(*) FROM pg_stat_activity WHERE application_name = 'gtm ledger'")
    try:
        most = primary.value("LOCK gtm.ledger; SELECT pg_sleep(7); SELECT count(*) FROM pg_locks WHERE NOT granted")
        assert 0 < most <= 8 * len(group.hosts)
        wait_for(lambda: sessions() <= 2 * len(group.hosts), "each vantage keeps a connection or two", 15, 0.2)
    finally:
        node.post("/drills/abort", {})
    end(node, run, "ABORTED")
