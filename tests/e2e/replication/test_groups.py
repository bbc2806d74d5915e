# SPDX-License-Identifier: Apache-2.0
"""A group as its operators use it: names, planned moves, and what is refused."""
import concurrent.futures
import json
import signal

import pytest

from group_harness import GROUP, MANUAL, READER, WRITER, Group, check_writers, group_cluster
from group_servers import send
from group_world import fixture_group, fixture_writer, frozen, nothing_changes, refused, wait_named  # noqa: F401
from harness import wait_for
from lengths import long
from openapi import check, check_problem


@pytest.fixture(scope="module", name="shared")
def fixture_shared():
    with group_cluster() as world, Group(world, spare=True) as group:
        with group.writer() as writer:
            writer.wait()
            pids = [h.pid() for h in group.hosts]
            group.found(failover=MANUAL)
            writer.wait()
        assert not writer.broken and [h.pid() for h in group.hosts] == pids, "founding costs no restart and no connection"
        yield group


def test_names_answer_the_primary_and_its_standbys(group):
    primary = group.primary()
    wait_named(group, [primary])
    wait_named(group, [h for h in group.hosts if h is not primary], READER)
    assert group.world.nodes[0].ask(WRITER).answer[0].ttl == 1
    assert "pg-spare" not in primary.value("SHOW synchronous_standby_names")


def test_the_lag_of_the_last_hour_is_unknown_where_nothing_was_heard(group):
    node = group.world.nodes[1]

    def lags():
        return {m["name"]: m["lag_seconds"] for m in check(node.get(f"/groups/{GROUP}/lag"), "GroupLag")["members"]}

    standby = group.standbys()[0].name
    wait_for(lambda: lags()[standby][-1] is not None, "the primary has told of its standby")
    assert all(steps[:100] == [None] * 100 for steps in lags().values())
    assert lags()[group.primary().name] == [None] * 120
    check_problem(node.get("/groups/nope/lag"), 404, "notfound")


def test_dry_run_changes_nothing(group):
    target = group.standbys()[0]
    with nothing_changes(group):
        plan = group.run("switchover", "--to", target.region, "--dry-run")
    assert plan["to"] == target.name and plan["forecast"]["lossless"] and plan["forecast"]["outage_seconds"] > 0


def test_switchover_under_load_loses_no_late_commit_and_the_way_back_is_open(group, writer):
    def outages():
        return {(node.name, e["id"], e["cause"]) for node in group.world.nodes for e in node.get("/events").items
                if (e["type"], e["to"]) == ("GroupChanged", "down")}
    earlier = outages()
    with group.writer(by_name=True, pause_s=0.001) as named:
        named.wait()
        for target in (*group.standbys(), group.primary()):
            done = group.run("switchover", "--to", target.name)
            assert "seal" not in [s["name"] for s in done["steps"]], done
            named.wait(target.address)
            assert group.wait_whole() is target
    check_writers(target, writer, named)
    verified = wait_for(lambda: "cannot be checked" not in (ran := group.ctl("audit", "verify")).err and ran, "etcd answers")
    assert verified.code == 0, verified.out + verified.err
    forecast = {s["name"]: s["forecast_seconds"] for s in group.run("switchover", "--dry-run")["steps"]}
    assert all(forecast[s["name"]] >= s["seconds"] for s in done["steps"] if s["seconds"] < 15), (forecast, done)
    assert outages() <= earlier, str(outages())  # a planned move is none


def test_switchover_does_not_hang_on_a_hanging_standby(group, writer):
    old, target = group.primary(), group.standbys()[0]
    send([group["pg-spare"].value("SELECT pid FROM pg_stat_wal_receiver")], signal.SIGSTOP)
    old.sql("SELECT pg_logical_emit_message(true, 'more than sockets hold', repeat('x', 8000000))")
    done = group.run("switchover", "--to", target.name)
    assert "seal" not in [s["name"] for s in done["steps"]], done
    writer.wait(target.address)
    wait_for(lambda: old.role() == "standby", "the old primary follows while the other still hangs")


@long
def test_of_two_operators_at_once_one_is_refused(group, writer):
    target, before = group.standbys()[0], len(group.operations())
    with concurrent.futures.ThreadPoolExecutor() as pool:
        runs = list(pool.map(lambda n: n.ctl("switchover", "run", GROUP, "--to", target.name, "--yes"), group.world.nodes[:2]))
    assert sorted(r.code for r in runs) in ([0, 5], [0, 6]), [(r.code, r.out, r.err) for r in runs]
    assert group.wait_whole() is target and len(group.operations()) == before + 1


def test_refusals_name_their_cause_and_change_nothing(group):
    refused(group, 5, "--force", "failover", "run", GROUP, "--yes")
    refused(group, 5, "is the primary now", "switchover", "run", GROUP, "--to", group.primary().name, "--yes")
    refused(group, 5, "neither a member nor", "switchover", "run", GROUP, "--to", "nowhere", "--yes")
    refused(group, 4, "invoices", "switchover", "run", "invoices", "--yes")
    refused(group, 2, "--yes", "switchover", "run", GROUP)


@long
def test_target_in_a_forbidden_pair_is_refused(group):
    primary, (paired, other) = group.primary(), group.standbys()
    words = "switchover", "run", GROUP, "--to", other.name
    group.apply(f"{{mode: manual, pairs: [[{primary.region}, {paired.region}]]}}")
    wait_for(lambda: group.ctl(*words, "--dry-run").code, "the pairs hold")
    refused(group, 5, "failover.pairs", *words, "--yes")
    group.apply(MANUAL)
    wait_for(lambda: not group.ctl(*words, "--dry-run").code, "the pairs are gone")


def test_standby_that_is_behind_is_neither_read_nor_a_target(group, writer):
    spare = group["pg-spare"]
    spare.sql("SELECT pg_wal_replay_pause()")
    try:
        wait_named(group, group.standbys(), READER)
        group.wait(lambda g: (g["members"][spare.name]["lag_seconds"] or 0) > 5, "its lag is shown")
        refused(group, 5, "behind", "switchover", "run", GROUP, "--to", spare.name, "--yes")
    finally:
        spare.sql("SELECT pg_wal_replay_resume()")


@long
def test_of_two_standbys_with_one_name_neither_is_a_target(group):
    target, spare = group.standbys()[0], group["pg-spare"]
    words = "switchover", "run", GROUP, "--to", target.name
    spare.agent.stop()  # a frozen one would withhold the password that the new stream needs
    try:
        spare.sql("ALTER SYSTEM SET primary_conninfo = %s", f"{spare.value('SHOW primary_conninfo')} application_name={target.name}")
        spare.sql("SELECT pg_reload_conf()")
        wait_for(lambda: group.ctl(*words, "--dry-run").code, "it is noticed", every_s=0.1)
        refused(group, 5, target.name, *words, "--yes")
    finally:
        spare.agent.start()


@long
def test_agent_that_cannot_write_its_memory_promotes_nothing(group, writer):
    target = group.standbys()[0]
    folder = target.agent.state
    folder.chmod(0o500)
    try:
        group.run("switchover", "--to", group.standbys()[1].name)
        group.wait(lambda g: "Permission denied" in (g["members"][target.name]["trouble"] or ""), "it says why it stands")
        ran = group.ctl("switchover", "run", GROUP, "--to", target.name, "--yes")
        assert ran.code == 5 and target.name in ran.err and target.role() == "standby", ran.out + ran.err
    finally:
        folder.chmod(0o700)


def test_lost_primary_of_a_manual_group_waits_for_the_operator(group, writer):
    old = group.primary()
    old.kill_host()
    wait_for(lambda: json.loads(group.ctl("failover", "why", GROUP, "-o", "json").out)["item"]["blocked_by"] == ["mode"],
             "only the mode stands in the way", every_s=0.3)
    done = group.run("failover", "--reason", "the host burns")
    assert (done["from"], done["automatic"], done["reason"]) == (old.name, False, "the host burns")
    node = group.world.running()[0]
    last = wait_for(lambda: (f := node.get("/overview").item["last_failover"]) and f["operation"] == done["id"] and f, "the overview has it")
    assert (last["group"], last["lossless"]) == (GROUP, True) and last["outage_seconds"] > 0
    writer.wait(group[done["to"]].address)
