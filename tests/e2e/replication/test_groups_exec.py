# SPDX-License-Identifier: Apache-2.0
"""The driver exec: real Redis servers, which gtm knows only through the example program of deploy/examples/own-store."""
import contextlib
import json
import os
import subprocess

import pytest

from drill_world import begin, end
from exec_harness import DRILL, EXAMPLE, NOT_ITS_WORDS, PARTLY_PROVEN, OwnGroup
from group_drills import export, verify
from group_harness import GROUP, READER, group_cluster
from group_world import fixture_group, frozen, long, operation, said, wait_named, wait_trouble  # noqa: F401
from harness import wait_for
from redis_harness import PROMISE


@pytest.fixture(scope="module", name="shared")
def fixture_shared():
    with group_cluster() as world, OwnGroup(world) as group:
        world.apply()
        group.adoption = wait_for(lambda: (ran := group.adopt("--yes")).code == 0 and ran, "the group is adopted").out
        yield group


def asked(host):
    """The questions of all verbs but look, the oldest first."""
    path = host.dir / "asked"
    return [json.loads(line) for line in path.read_text().split("\n") if line] if path.exists() else []


@contextlib.contextmanager
def instead(host, verb, script):
    (host.dir / "script").write_text(script)
    (host.dir / "script").rename(host.dir / verb)
    try:
        yield
    finally:
        (host.dir / verb).unlink()


def test_an_adoption_only_looks_and_a_planned_move_and_the_way_back_lose_no_write(group):
    old, target = group.primary(), group.standbys()[0]
    assert not NOT_ITS_WORDS.search(group.adoption) and not any(asked(host) for host in group.hosts)
    wait_named(group, group.standbys(), READER)
    said(group, "switchover", "run", GROUP, "--to", target.name, "--dry-run", "-o", "yaml")
    with group.writer() as writer:
        writer.wait(old.address)
        group.run("switchover", "--to", target.region)
        writer.wait(target.address)
        wait_named(group, [target])
        assert group.wait_whole() is target and "writes generation 2" in said(group, "operation", "show", GROUP)
        assert verify(export(group, GROUP))["positions"] == "holds"
        assert [(q["verb"], q.get("planned"), q.get("discard")) for q in asked(old)] == [("demote", True, None), ("follow", None, False)]
        group.run("failback")
        writer.wait(old.address)
    assert not writer.lost(old)
    group.wait_same(writer.key)
    assert "GENERATION" in said(group, "replication", "show", GROUP)
    for words in (("replication", "lag"), ("replication", "preflight", GROUP), ("failover", "why", GROUP), ("problems",)):
        said(group, *words)


def test_a_primary_that_ends_fails_over_by_itself_and_comes_back_as_a_standby(group):
    old = group.primary()
    old.kill()
    new = group.primary(but=old)
    assert operation(group)["automatic"] and new.members("before") == {"x"}
    assert verify(export(group, GROUP), code=PARTLY_PROVEN)["fence"] == "holds"
    old.start()
    assert group.wait_whole() is new and group.wait(lambda g: g["loss"]["back"], "it is back")["loss"]["forecast_seconds"]
    group.wait_same("before")


@long
def test_the_last_writes_of_a_primary_that_was_cut_off_are_counted_and_its_program_may_keep_them(group):
    old = group.primary()
    with instead(old, "follow", f'touch {old.dir}/tail; $REAL follow >&2; echo \'{{"kept": "{old.dir}/tail"}}\''):
        with frozen(old.agent):
            with frozen(old):
                new = group.primary(but=old)
            wait_for(lambda: old.info().get("min_slaves_good_slaves") == "0", "it has stopped by itself")
            old.ask("CONFIG", "SET", "min-replicas-to-write", 0)  # as in the seconds before it noticed
            old.ask("SADD", "lost", "x" * 1000)
            old.ask("CONFIG", "SET", "min-replicas-to-write", 1)
        assert operation(group)["automatic"]
        loss = group.wait(lambda g: g["loss"]["back"], "the loss is counted")["loss"]
    assert 1000 < loss["bytes"] < 1500 and loss["forecast_seconds"] >= 5
    assert group.wait_whole() is new and not old.members("lost")
    assert asked(old)[-1]["discard"] and asked(old)[-1]["common"] > 0
    assert f"{old.dir}/tail" in said(group, "replication", "show", GROUP) and "WritesLost" in said(group, "problems", "-o", "json")
    (old.dir / "tail").unlink()
    wait_for(lambda: "WritesLost" not in said(group, "problems", "-o", "json"), "the problem ends with the tail")


@long
def test_a_lost_host_waits_for_an_operator_unless_the_store_stops_by_itself(group):
    old = group.primary()
    old.ask("CONFIG", "SET", "min-replicas-to-write", 0)
    wait_for(lambda: "stops_alone_ms" in said(group, "replication", "preflight", GROUP), "the preflight says what is missing", every_s=0.2)
    old.kill_host()
    group.wait(lambda g: g["awaits_approval"], "it asks")
    assert "--accept-loss" in said(group, "failover", "run", GROUP, "--dry-run")
    group.run("failover", "--accept-loss")
    assert group.primary() is not old and verify(export(group, GROUP), code=PARTLY_PROVEN)["fence"] == "unproven"


@long
def test_the_example_names_no_time_that_it_cannot_read(group):
    host = group.primary()

    def stops_alone_ms():
        env = {"PATH": os.environ["PATH"], "GTM_HOST": host.address, "GTM_PORT": str(host.port)}
        ran = subprocess.run([EXAMPLE, host.dir / "password", "look"], env=env, capture_output=True, timeout=60, check=True)
        return json.loads(ran.stdout)["stops_alone_ms"]
    assert stops_alone_ms() == 5000
    host.ask("ACL", "SETUSER", "default", "-config")
    try:
        assert stops_alone_ms() == 0
    finally:
        host.ask("ACL", "SETUSER", "default", "+config")


@long
def test_a_look_that_is_of_no_use_is_said_and_one_of_windows_is_read(group):
    host = group.standbys()[0]
    for script, cause in (("echo Traceback", "it has printed 'Traceback', not a JSON object"), ("echo no login >&2; exit 3", "status 3: no login")):
        with instead(host, "look", script):
            wait_trouble(group, host, cause)
            assert cause in said(group, "switchover", "run", GROUP, "--to", host.name, "--dry-run")
    with instead(host, "look", r"$REAL look | sed 's/$/\r/' | iconv -t UTF-16; exit 1"):
        group.wait(lambda g: g["members"][host.name]["stream"] == "streaming", "it is seen again")


@long
def test_a_promote_that_lies_is_passed_over_and_one_that_hangs_after_its_work_counts(group):
    old, (target, other) = group.primary(), group.standbys()
    with group.writer() as writer:
        writer.wait()
        with instead(target, "promote", "exit 0"):
            group.ctl("switchover", "run", GROUP, "--to", target.name, "--yes")
            assert "promote has ended without an error, but it is a standby of nobody" in said(group, "operation", "show", GROUP)
            assert group.primary() in (old, other)
        group.wait_whole()
        with instead(target, "promote", "$REAL promote; exec sleep 60"):
            assert group.run("switchover", "--to", target.name)["to"] == target.name
        wait_trouble(group, target, "its last promote took effect, although program did not end within 4 s", "advice")
        writer.wait(target.address)
    assert not writer.lost(target)


@long
def test_a_demote_that_lies_leaves_the_primary_where_it_is(group):
    old, target = group.primary(), group.standbys()[0]
    verbs = len(asked(target))
    with group.writer() as writer, instead(old, "demote", "exit 0"):
        assert "demote has ended without an error, but it is a primary" in said(group, "switchover", "run", GROUP, "--to", target.name, "--yes")
        assert group.wait_whole() is old and len(asked(target)) == verbs
        writer.wait(old.address)
    assert not writer.lost(old)


@long
def test_a_standby_that_was_promoted_by_hand_is_turned_back(group):
    primary, host = group.primary(), group.standbys()[0]
    verbs = len(asked(host))
    host.ask("REPLICAOF", "NO", "ONE")
    wait_for(lambda: [(q["verb"], q.get("discard")) for q in asked(host)[verbs:]] == [("demote", None), ("follow", True)], "it is sent back")
    assert group.wait_whole() is primary
    ran = group.ctl("replication", "rebuild", GROUP, host.name, "--yes")
    assert ran.code == 0 and len(asked(host)) == verbs + 3, ran.out + ran.err
    for word in ("on", "off"):
        assert primary.name in said(group, "replication", "maintenance", GROUP, primary.name, word, "--yes", "--reason", "work")


@long
def test_a_drill_moves_the_writer_and_one_of_level_isolated_is_refused(group):
    if group.primary() is not group.hosts[0]:
        group.run("switchover", "--to", group.hosts[0].name)
    home, node = group.wait_whole(), group.world.nodes[-1]
    group.world.apply(group.intent(more=f"{PROMISE}drills: [{json.dumps(DRILL)}]\n"))
    done = end(node, begin(node, region=home.region), "PASS")
    assert group.primary() is home and any(GROUP in text for text in done["not_exercised"])
    group.world.apply(group.intent(more=f"{PROMISE}drills: [{json.dumps(DRILL | {'level': 'isolated', 'with': {'group': GROUP}})}]\n"))
    assert "only the driver postgresql" in json.dumps(end(node, begin(node), "PRECHECK_FAILED"))
    group.world.apply(group.intent(), args=["--allow-mass-delete"])
