# SPDX-License-Identifier: Apache-2.0
"""gtmctl replication adopt, on Debian's layout. The tests go through one cluster's life, in their order."""
import contextlib
import json
import shutil
import subprocess

import psycopg2
import pytest

import gtmctl
from group_debian import DebianHost
from group_harness import GROUP, MANUAL, NAMES, Group, check_writers, group_cluster
from group_restores import changed
from group_servers import PG_BIN
from group_world import frozen, shared_world
from harness import ZONE, cluster, gtmd, wait_for
from lengths import long
from openapi import check

IN_ORDER = True  # see lengths.py
OWNERS = "ANY 1 (old_eu, old_ap)"


@contextlib.contextmanager
def running(names=OWNERS):
    with group_cluster() as world, Group(world, host_class=DebianHost) as group:
        group.file = group.intent_file(failover=MANUAL)
        group.hosts[0].set("synchronous_standby_names", names)
        for host in group.hosts:
            host.agent.start()
        yield group


fixture_shared = shared_world(running)


@pytest.fixture(name="group")
def fixture_group(shared):
    yield shared
    shared.tell()  # pytest shows it if the test has failed


def adopt(group, *args, name=GROUP, timeout="50s"):
    return group.adopt("--timeout", timeout, *args, name=name, failover=MANUAL)


@contextlib.contextmanager
def untouched(group):
    def state():
        files = [p.read_bytes() for h in group.hosts for p in (*h.etc.glob("*.conf"), *h.data.glob("*.conf"), *h.data.glob("*.signal"))]
        inside = group.hosts[0].sql("SELECT to_regrole('gtm_replication'), to_regnamespace('gtm'), array_agg(slot_name::text ORDER BY slot_name)"
                                    " FROM pg_replication_slots")
        return files, inside, [h.pid() for h in group.hosts], group.etcd.keys("intent/rev"), group.etcd.keys(f"group/{GROUP}/own")
    before = state()
    yield
    assert state() == before


def refused(group, *causes, **kw):
    with untouched(group):
        ran = adopt(group, "--yes", **kw)
    assert ran.code == 5 and all(cause in " ".join(ran.err.split()) for cause in causes), (ran.code, ran.out, ran.err)


@contextlib.contextmanager
def replaced(host, primary):
    """By a database of its own."""
    host.stop()
    kept = host.data.rename(host.dir / "kept")
    try:
        host.debian(PG_BIN / "initdb", "-D", host.data, "--no-sync", "--wal-segsize=1")
        host.start()
        if not primary:
            host.stop()
            host.debian("touch", host.data / "standby.signal")
            host.start()
        yield
    finally:
        host.stop()
        shutil.rmtree(host.data)
        kept.rename(host.data)
        host.start()


def test_a_standalone_node_names_the_way():
    with gtmd(cluster(), zones={"example.com.zone": ZONE}) as node:
        ran = gtmctl.run("--socket", str(node.socket), "replication", "adopt", GROUP, "-f", "cluster.yaml", "--yes")
        assert ran.code == 5 and "start an etcd" in " ".join(ran.err.split()), ran.err


@long
@pytest.mark.parametrize("names", [OWNERS, "old_ap", "FIRST 2 (old_ap, old_eu)"])
def test_it_returns_when_the_group_is_whole(names):
    """On a cluster of its own, and so ahead of the shared one."""
    with running(names) as group, group.writer(timeout_s=30, pause_s=0.002) as writer:
        writer.wait()
        ran = adopt(group, "--yes")
        assert ran.code == 0 and "orders is adopted" in ran.out, ran.out + ran.err
        assert senders(group.hosts[0]) == {"pg-eu", "pg-ap"} and group.show()["lossless"]
        writer.wait()
        print(f"the longest commit took {max(a.at - a.sent for a in writer.acks):.3f} s")
        assert not writer.unknown


def test_a_dry_run_says_what_the_agents_find_and_changes_nothing(group):
    with untouched(group):
        ran = adopt(group, "--dry-run")
        said = " ".join(ran.out.split())
        assert ran.code == 0, ran.out + ran.err
        for text in ("pg-us stays the primary", f"{group.hosts[1].etc}/pg_hba.conf", "wal_keep_size=1GB (now 0)", OWNERS, "as old_eu",
                     "slot old_ap", "until you drop them", "on pg-us, pg-eu, pg-ap: wal_log_hints=on", "fsync is off",
                     "writes a heartbeat", "takes your primary_conninfo"):
            assert text in said, ran.out
        item = json.loads(adopt(group, "--dry-run", "-o", "json").out)["item"]
        assert item["primary"] == "pg-us" and item["apply"]["changed"]
        check(group.world.running()[0].get(f"/groups/{GROUP}/trial"), "GroupTrial")
        asked = adopt(group)
        assert asked.code == 2 and "--yes" in asked.err and "On pg-eu" in asked.out


@contextlib.contextmanager
def without_etcd(group):
    with frozen(*group.etcd.members):
        wait_for(lambda: group.world.nodes[0].get(f"/groups/{GROUP}/trial").status == 503, "the node misses etcd")
        yield


def test_the_inspection_waits_a_moment_for_etcd(group):
    node, agent = group.world.nodes[0], group.hosts[2].agent
    command = [gtmctl.GTMCTL, "--socket", str(node.socket), "replication", "adopt", GROUP, "-f", str(group.file), "--dry-run", "--timeout", "50s"]

    def trial():
        return node.get(f"/groups/{GROUP}/trial").json.get("item", {}).get("trial") or 0

    with untouched(group):
        before = trial()
        agent.stop()  # so the inspection lasts
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, env=gtmctl.ENV) as waiting:
            try:
                wait_for(lambda: trial() > before, "the inspection has begun")
                with without_etcd(group):
                    assert "asked again" in waiting.stderr.readline()
            finally:
                agent.start()
            out, err = waiting.communicate(timeout=60)
        assert waiting.returncode == 0 and "can be adopted" in out, err


@long
def test_an_adoption_gives_up_when_etcd_stays_away(group):
    with untouched(group), without_etcd(group):
        ran = adopt(group, "--yes")
    assert ran.code != 0 and ran.err.count("asked again for up to 10 s") == 1 and "cannot reach etcd" in ran.err, ran.err


def test_refusals_name_the_cause(group):
    primary, standby, _ = group.hosts
    refused(group, "would also add the database cluster orders", name="other")
    standby.etc.chmod(0o555)
    try:
        refused(group, "pg-eu: its agent cannot replace", "pg_hba.conf")
    finally:
        standby.etc.chmod(0o755)
    version = standby.data / "PG_VERSION"
    with changed(version, lambda _: b"12\n"):
        refused(group, "is of PostgreSQL 12")
    primary.sql("ALTER ROLE postgres NOLOGIN")
    try:
        refused(group, "pg-us:", "must get in as a superuser")
    finally:
        primary.sql("ALTER ROLE postgres LOGIN")


@long
def test_two_primaries_and_another_database_are_refused(group):
    standby = group.hosts[1]
    with replaced(standby, primary=True):
        refused(group, "pg-us and pg-eu are each a primary")
    with replaced(standby, primary=False):
        refused(group, "pg-eu: it holds another database", "move its data away")


@long
def test_a_silent_agent_a_stopped_standby_and_another_key_are_refused(group):
    standby = group.hosts[2]
    standby.agent.stop()
    refused(group, "pg-ap: its agent does not answer", timeout="5s")
    key = standby.dir / "secret.key"
    key.write_text("ab" * 32 + "\n")
    standby.agent.start()
    refused(group, "the same secret_key")
    for host in group.hosts:  # nothing is left of the key that they had
        host.agent.stop()
        (host.dir / "secret.key").write_text("cd" * 32 + "\n")
        host.agent.start()
    assert adopt(group, "--dry-run").code == 0
    standby.stop()
    refused(group, "pg-ap: its server does not take connections")
    standby.start()


def senders(primary):
    return {name for name, in primary.sql("SELECT application_name FROM pg_stat_replication WHERE state = 'streaming'")}


def take_free_senders(primary):
    taken, free = [], int(primary.value("SHOW max_wal_senders")) - 2

    def take():
        with contextlib.suppress(psycopg2.OperationalError):
            taken.append(primary.connect(replication="database"))
        return len(taken) == free
    wait_for(take, "no walsender is free")
    return taken


def test_under_load_nothing_restarts_breaks_or_hangs(group):
    """Also: standbys keep the streams that they have while gtm_replication does not get in."""
    primary, first, _ = group.hosts
    wait_for(lambda: senders(primary) == {"old_eu", "old_ap"}, "the owner's standbys stream")
    pids, receiver = [h.pid() for h in group.hosts], first.value("SELECT pid FROM pg_stat_wal_receiver")
    taken = take_free_senders(primary)
    with group.writer(timeout_s=30, pause_s=0.01) as writer:
        writer.wait()
        assert adopt(group, "--yes", "--no-wait").code == 0
        group.wait(lambda g: sum("keeps its present stream" in (m["trouble"] or "") for m in g["members"].values()) == 2, "both say so")
        writer.wait()
        assert first.value("SELECT pid FROM pg_stat_wal_receiver") == receiver
        assert primary.value("SHOW synchronous_standby_names") == 'ANY 1 (old_eu, old_ap, "pg-eu", "pg-ap")'
        for connection in taken:
            connection.close()
        group.wait_whole()
        writer.wait()
    assert not writer.unknown and [h.pid() for h in group.hosts] == pids and senders(primary) == {"pg-eu", "pg-ap"}
    wait_for(lambda: all("wal_log_hints = 'on'" in (h.data / "postgresql.auto.conf").read_text() for h in group.hosts), "hints are set")
    check_writers(primary, writer)
    refused(group, "applied already")
    wait_for(lambda: not group.etcd.keys(f"group/{GROUP}/trial"), "the trial is swept away", every_s=0.2)


def test_the_owners_slots_are_named_after_a_move_and_never_dropped(group):
    old = group.hosts[0]
    group.run("switchover", "--to", "pg-eu")
    wait_for(lambda: "SlotIdle" in (out := group.ctl("problems").out) and "pg_drop_replication_slot('old_" in out, "they are named", every_s=0.2)
    assert old.value("SELECT count(*) FROM pg_replication_slots WHERE slot_name LIKE 'old%%'") == 2
    assert old.value("SHOW wal_log_hints") == "on" and old.value("SHOW hba_file") == str(old.etc / "pg_hba.conf")


@long
def test_a_group_that_has_left_is_adopted_again_with_an_empty_member(group):
    primary, empty = group.wait_whole(), group["pg-ap"]
    text = group.intent(MANUAL)
    without = group.file.with_name("without.yaml")
    without.write_text(text[:text.index(NAMES)])
    assert group.ctl("apply", "-f", str(without), "--yes", "--allow-mass-delete").code == 0
    wait_for(lambda: not (primary.data / "standby.signal").exists(), "its brake is off")
    empty.stop()
    shutil.rmtree(empty.data)
    with group.writer(timeout_s=30) as writer:
        writer.wait()
        ran = adopt(group, "--yes")
        assert ran.code == 0 and f"copies {primary.name} into its empty folder" in ran.out, ran.out + ran.err
    assert group.wait_whole() is primary and not writer.unknown
