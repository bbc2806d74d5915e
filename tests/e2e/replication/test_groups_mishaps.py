# SPDX-License-Identifier: Apache-2.0
"""Databases, agents and stores that are not as they should be. A planned move is refused with the cause, and changes nothing."""
import contextlib
import shutil
import time

import pytest

from cluster_harness import Cluster, Etcd
from etcd_data import fill
from group_harness import GROUP, MANUAL, Group, agent_program, short_run
from group_restores import changed
from group_servers import give
from group_world import fixture_group, fixture_writer  # noqa: F401
from group_world import configured, frozen, long, nothing_changes, problem, stopped_checkpointer, wait_allowed
from harness import ZONE, lasts, wait_for
from manager import Manager


@pytest.fixture(scope="module", name="shared")
def fixture_shared():
    with (Etcd(1 if short_run() else 3, extra=("--quota-backend-bytes", str(16 << 20))) as etcd, Cluster(nodes=1, etcd=etcd) as world,
          Group(world, settings="wal_level = logical") as group):
        group.found(failover=MANUAL)
        yield group


def no_move_to(group, target, *causes):
    """Once its agent has noticed; the refusal has all those words."""
    words = "switchover", "run", GROUP, "--to", target.name
    wait_for(lambda: causes[0] in group.ctl(*words, "--dry-run").err, f"a gate says: {causes[0]}", every_s=0.2)
    with nothing_changes(group):
        ran = group.ctl(*words, "--yes")
    assert ran.code == 5 and all(cause in ran.err for cause in causes), ran.err


def wait_open(group):
    for host in group.standbys():
        wait_allowed(group, "switchover", to=host.name)


@contextlib.contextmanager
def closed(folder):
    folder.chmod(0o500)
    try:
        yield
    finally:
        folder.chmod(0o700)


def test_a_target_that_hangs(group):
    target = group.standbys()[0]
    with frozen(target):
        no_move_to(group, target, "is frozen", "SIGCONT")


@long
def test_a_primary_that_hangs(group):
    primary, target = group.primary(), group.standbys()[0]
    with frozen(primary):
        no_move_to(group, target, "is frozen", "gtmctl failover run")


def test_targets_that_are_read_only(group):
    by_setting, by_folder = group.standbys()
    with configured(by_setting, "default_transaction_read_only = on"), closed(by_folder.data / "pg_wal"):
        no_move_to(group, by_setting, "default_transaction_read_only is on", "reset it")
        no_move_to(group, by_folder, f"let it write into {by_folder.data}/pg_wal")
        nobody = problem(group, "GroupUnprotected")
        assert "no standby could take over" in nobody["detail"]
    wait_open(group)


@long
def test_typos_in_the_servers_files(group):
    primary, (broken, intact) = group.primary(), group.standbys()

    def plan():
        return " ".join(group.ctl("switchover", "run", GROUP, "--to", intact.name, "--dry-run").out.split())

    with configured(broken, "work_mem = 4 MB"):
        no_move_to(group, broken, "cannot reload", "syntax error")
        wait_for(lambda: broken.name not in primary.value("SHOW synchronous_standby_names"), "no failover needs it", every_s=0.2)
    with configured(primary, "wrok_mem = 4MB"):
        no_move_to(group, intact, "would not start again", "unrecognized configuration parameter")
    conf, hba = primary.data / "postgresql.conf", primary.data / "pg_hba.conf"
    for path, lines in (conf, "max_files_per_process = 777\nshared_buffers = lots\n"), (hba, "host all all 10.0.0.0/8 scarm\n"):
        with changed(path, lambda text: text + lines.encode()):
            place = f"next start would fail on {path}:{len(path.read_text().splitlines())}"
            wait_for(lambda p=place: p in plan(), place, every_s=0.2, shown=plan)
    wait_open(group)


@long
def test_a_typo_on_the_primary_is_not_taken_for_a_changed_quorum(group):
    primary, away = group.primary(), group.standbys()[0]
    with configured(primary, "wrok_mem = 4MB"), frozen(away, away.agent):
        wait_for(lambda: away.name not in (primary.data / "postgresql.auto.conf").read_text().split("synchronous_standby_names")[-1].split("\n")[0],
                 "gtm tries to go on without that standby")
        lasts(8, lambda: "quorum_changed" not in group.ctl("replication", "preflight", GROUP, "-o", "json").out, "every commit is still protected")


@long
def test_a_database_whose_folder_is_deleted(group):
    old, (damaged, intact) = group.primary(), group.standbys()
    old.sql("CREATE DATABASE shop")
    old.sql("CHECKPOINT")
    oid = wait_for(lambda: damaged.value("SELECT max(oid) FROM pg_database WHERE datname = 'shop'"), "the standby has it")
    damaged.sql("CHECKPOINT")
    shutil.rmtree(damaged.data / "base" / str(oid))
    no_move_to(group, damaged, "cannot read the files", "shop")
    assert problem(group, "DataFilesDamaged")["severity"] == "warning"
    group.rebuild(damaged, refusal="caught up")
    wait_open(group)
    shutil.rmtree(old.data / "base" / str(oid))
    assert problem(group, "DataFilesDamaged")["severity"] == "critical"
    assert "sers are served" not in group.ctl("status").out
    assert "damaged_files" in group.ctl("replication", "rebuild", GROUP, intact.name, "--yes").err
    group.run("switchover", "--to", intact.name)
    group.rebuild(old)
    wait_open(group)
    assert (old.data / "base" / str(oid) / "PG_VERSION").exists()
    intact.sql("DROP DATABASE shop")


@long
def test_an_agent_that_cannot_keep_its_journal(group):
    target = group.standbys()[0]
    for host in (target, group.primary()):
        with closed(host.agent.state / f"{GROUP}@{host.name}"):
            no_move_to(group, target, str(host.agent.state), "write")
        wait_open(group)


@long
def test_a_target_of_a_wrong_version(group):
    target = group.standbys()[0]
    with changed(target.data / "PG_VERSION", lambda _: b"12\n"):
        no_move_to(group, target, "PostgreSQL 12")


@long
def test_an_agent_without_rights_in_its_database(group):
    target = group.standbys()[0]
    hba = target.data / "pg_hba.conf"
    with changed(hba, lambda text: b"local all tester trust\nlocal all all reject\n" + text):
        target.sql("SELECT pg_reload_conf()")

        def locked_out():
            target.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'gtm agent'")
            return "rejects" in (group.show()["members"][target.name]["trouble"] or "")
        wait_for(locked_out, "its agent is locked out", every_s=0.2)
        no_move_to(group, target, "pg_hba.conf", "peer")
    target.sql("SELECT pg_reload_conf()")


def test_an_intent_with_too_few_voters_or_regions(group, tmp_path):
    (tmp_path / "example.com.zone").write_text(ZONE)
    path, intent = tmp_path / "cluster.yaml", group.etcd.get("intent/cur")
    in_two_regions = group.intent().replace("pg-ap, region: ap-south", "pg-ap, region: eu-west") + "health: {vantages: [us-east, eu-west]}\n"
    for text, cause in ((group.intent(MANUAL, "    sync: {acks: 3}\n"), "3 acks need 4 members"),
                        (in_two_regions, "3 failure domains")):
        path.write_text(text)
        with nothing_changes(group):
            ran = group.ctl("apply", "-f", str(path), "--yes")
        assert ran.code == 1 and cause in ran.out + ran.err and group.etcd.get("intent/cur") == intent, ran.out + ran.err


@long
def test_a_move_after_which_too_few_voters_are_left(group):
    target, other = group.standbys()
    group.apply(MANUAL, "    sync: {acks: 2}\n")
    with frozen(other.agent):
        no_move_to(group, target, "writes will wait until 2 of", "bring one back")
    group.apply(MANUAL)


@long
def test_a_target_that_follows_a_standby(group):
    target, other = group.standbys()
    with frozen(target.agent):
        target.sql("ALTER SYSTEM SET primary_conninfo = %s", f"host={other.address} port={other.port} user=copier")
        target.sql("SELECT pg_reload_conf()")
        wait_for(lambda: "it is a standby, and feeds" in group.ctl("replication", "preflight", GROUP).out, "it is named", every_s=0.2)
        no_move_to(group, target, target.name, "gtmctl replication show")


def test_logical_slots_are_not_deleted_at_a_switchover(group):
    old, new = group.primary(), group.standbys()[0]
    old.sql("SELECT pg_create_logical_replication_slot('feed', 'pgoutput')")
    wait_for(lambda: "logical slots feed" in group.ctl("switchover", "run", GROUP, "--dry-run").out, "the dry run names it", every_s=0.2)
    group.run("switchover", "--to", new.name)
    group.wait_whole()
    assert old.value("SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'feed'") == 1
    old.sql("SELECT pg_drop_replication_slot('feed')")


def test_service_manager_does_not_kill_the_agent_in_a_long_switchover(group, monkeypatch):
    old, new = group.primary(), group.standbys()[0]
    old.agent.stop()
    with Manager(old.dir, watchdog_s=1) as manager:
        give(manager.path)
        with monkeypatch.context() as patch:
            for name, value in manager.env.items():
                patch.setitem(agent_program()[1], name, value)
            old.agent.start()
        wait_for(manager.ready, "the agent is up")
        wait_open(group)
        with stopped_checkpointer(old):
            group.run("switchover", "--to", new.name, "--no-wait")
            group.wait(lambda g: g["members"][old.name]["doing"] == "checkpoint", "its checkpoint hangs")
            since = time.monotonic()
            wait_for(lambda: sum("WATCHDOG" in t.words for t in manager.told if t.at_s > since) >= 4, "it goes on telling that it lives")
            assert group.show()["members"][old.name]["doing"] == "checkpoint"
        assert group.primary(but=old) is new
        old.agent.stop()


@long
def test_a_store_that_takes_no_journal(group, writer):
    target, etcd = group.standbys()[0], group.etcd
    fill(etcd)
    try:
        no_move_to(group, target, "etcd refuses writes", "space", "gtmctl problems")
        assert "StoreFull" in group.ctl("problems").out
        writer.wait()
    finally:
        etcd.ctl("del", "junk", "--prefix")
        etcd.ctl("compact", "--physical", str(etcd.members[0].status()["header"]["revision"]))
        etcd.ctl("defrag")
        etcd.ctl("alarm", "disarm")
    wait_open(group)
    assert not writer.broken
