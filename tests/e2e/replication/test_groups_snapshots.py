# SPDX-License-Identifier: Apache-2.0
"""PostgreSQL hosts that go back in time, and administration that undermines "loss: none"."""
import shutil
import signal
import subprocess

import pytest

from group_harness import GROUP, MANUAL, WHOLE_S, gtm_group
from group_servers import OWNER, PG_BIN, as_owner
from group_world import fixture_group, fixture_writer, frozen, problem, shared_world  # noqa: F401
from harness import wait_for
from lengths import long
from undo_world import session

ROW = "INSERT INTO orders VALUES ('admin', random() * 1e18)"

fixture_shared = shared_world(gtm_group, failover=MANUAL)


def snapshot(host):
    with frozen(host.agent, host):
        for folder in (host.data, host.agent.state):
            as_owner("cp", "-a", folder, f"{folder}.snapshot")


def revert(host):
    host.kill_host()
    for folder in (host.data, host.agent.state):
        shutil.rmtree(folder)
        folder.with_suffix(".snapshot").rename(folder)


def says(group, text, *words):
    def said():
        ran = group.ctl(*words[:2], GROUP, *words[2:])
        return text in " ".join((ran.out + ran.err).split()) and ran
    return wait_for(said, f"{words} says: {text}", WHOLE_S, every_s=0.2)


def write_and_report(group, primary):
    """One more row, until the standbys have confirmed it and the primary's agent has reported that."""
    primary.sql(ROW)
    end = primary.value("SELECT pg_current_wal_lsn()")
    wait_for(lambda: primary.value("SELECT bool_and(flush_lsn >= %s) FROM pg_stat_replication", end), "all have the row", every_s=0.05)
    end = primary.value("SELECT pg_current_wal_lsn()")
    group.wait(lambda g: primary.value("SELECT %s::pg_lsn > %s", g["members"][primary.name]["position"], end), "that is reported")


def fail_over(group, *args):
    wait_for(lambda: group.ctl("failover", "run", GROUP, *args, "--dry-run").code == 0, "the primary counts as lost", every_s=0.2)
    return group.run("failover", *args)


@pytest.mark.parametrize("reported", [False, pytest.param(True, marks=long)])
def test_a_reverted_primary_is_not_started(group, writer, reported):
    """Without a report of its own, only the standbys know of the later writes."""
    old = group.primary()
    if not reported:
        old.agent.stop()
    snapshot(old)
    writer.wait()
    if reported:
        write_and_report(group, old)
    revert(old)
    control = (old.data / "global" / "pg_control").read_bytes()
    old.start_host()
    says(group, "older copy", "replication", "show")
    assert (old.data / "global" / "pg_control").read_bytes() == control
    fail_over(group)
    assert group.wait_whole() is not old and "action=rebuild" not in old.agent.log_text()


@long
@pytest.mark.parametrize("last", ["SELECT pg_switch_wal()", "SELECT pg_logical_emit_message(true, 'wide', repeat('x', 3000000))", "CHECKPOINT"])
def test_a_primary_that_has_only_crashed_is_started(group, last):
    primary = group.primary()
    primary.agent.stop()
    primary.sql(last)
    wait_for(lambda: primary.value("SELECT bool_and(replay_lsn >= pg_current_wal_lsn()) FROM pg_stat_replication"), "all is replayed", every_s=0.05)
    primary.kill()
    assert group.heal() is primary


@long
def test_a_reverted_primary_that_is_the_last_copy_can_be_chosen(group):
    old, standbys = group.primary(), group.standbys()
    snapshot(old)
    write_and_report(group, old)
    for host in standbys:
        host.kill_host()
    revert(old)
    old.start_host()
    assert says(group, "--accept-loss", "failover", "run", "--to", old.name, "--dry-run").code == 5
    fail_over(group, "--to", old.name, "--accept-loss", "--no-wait")
    wait_for(lambda: old.role() == "primary", "it is promoted", every_s=0.1)
    assert group.heal() is old
    group.wait_same_rows()


@long
@pytest.mark.parametrize("unseen_by", ["replay", "agent"])
def test_no_failover_relies_on_a_reverted_standby(group, unseen_by):
    primary, standbys = group.primary(), group.standbys()
    for host in standbys:
        host.sql("SELECT pg_wal_replay_pause()") if unseen_by == "replay" else host.agent.stop()
        snapshot(host)
    write_and_report(group, primary)
    primary.kill_host()
    for host in standbys:
        revert(host)
        host.start_host()
    assert says(group, "less than it acknowledged. Bring it back", "failover", "run", "--force", "--dry-run").code == 5
    assert group.heal() is primary
    wait_for(lambda: "restore" not in group.ctl("replication", "preflight", GROUP).out, "both have caught up", every_s=0.2)


@long
def test_a_standby_whose_received_wal_is_damaged_streams_again(group):
    primary, host = group.primary(), group.standbys()[0]
    host.sql("SELECT pg_wal_replay_pause()")
    primary.sql("SELECT pg_logical_emit_message(true, 'more than replay reads ahead', repeat('x', 5000)) FROM generate_series(1, 400)")
    name, offset = primary.sql("SELECT * FROM pg_walfile_name_offset(pg_current_wal_lsn() - 1)")[0]
    write_and_report(group, primary)
    with open(host.data / "pg_wal" / name, "r+b") as segment:
        segment.seek(max(0, offset - 100))
        segment.write(bytes(100))
    host.sql("SELECT pg_wal_replay_resume()")
    group.wait_same_rows()


@long
def test_commits_without_the_quorum_are_named(group):
    primary, standbys = group.primary(), group.standbys()
    with frozen(*standbys):
        with frozen(primary.agent):
            with open(primary.data / "postgresql.auto.conf", "a") as settings:
                settings.write("synchronous_standby_names = ''\n")
            primary.sql("SELECT pg_reload_conf()")
            primary.sql(f"SET synchronous_commit = on; {ROW}")
        says(group, "quorum_changed", "replication", "preflight")
        primary.kill_host()
    assert "loss: none" not in says(group, "commits made while", "failover", "run", "--force", "--dry-run").out
    assert group.heal() is primary
    says(group, "loss: none", "failover", "run", "--force", "--dry-run")


def test_gtm_repairs_its_role_and_tables(group, writer):
    """The epochs and the missing key are what another cluster's dump leaves when its load is interrupted."""
    group.primary().sql("ALTER ROLE gtm_replication VALID UNTIL '2020-01-01' CONNECTION LIMIT 0;"
                        "INSERT INTO gtm.epoch SELECT n, 77, 'other', now() FROM generate_series(1, 99) n ON CONFLICT DO NOTHING;"
                        "ALTER TABLE gtm.heartbeat DROP CONSTRAINT heartbeat_pkey")
    wait_for(lambda: group.primary().value("SELECT rolconnlimit < 0 FROM pg_roles WHERE rolname = 'gtm_replication'"),
             "the role is repaired", every_s=0.2)
    new = group[group.run("switchover")["to"]]
    now = new.value("SELECT now()")
    wait_for(lambda: new.value("SELECT at > %s FROM gtm.heartbeat", now), "the heartbeat is written again", every_s=0.2)


@long
def test_lower_synchronous_commit_is_named_until_no_session_has_it(group):
    primary, plan = group.primary(), ("failover", "run", "--force", "--dry-run")
    primary.sql("ALTER ROLE tester SET synchronous_commit = off")
    with session(primary):
        says(group, "role tester", *plan)
        primary.agent.stop()
        primary.sql("ALTER ROLE tester RESET synchronous_commit")
        primary.agent.start()
        says(group, "role tester in sessions from before", *plan)
    says(group, "loss: none", *plan)
    for statement in "ALTER SYSTEM SET synchronous_commit = off", "SELECT pg_reload_conf()":
        primary.sql(statement)
    says(group, "synchronous_commit is off", *plan)
    primary.sql("ALTER SYSTEM RESET synchronous_commit")
    says(group, "off until a reload", *plan)
    primary.sql("SELECT pg_reload_conf()")
    says(group, "loss: none", *plan)


@long
def test_a_failover_despite_an_event_trigger_a_default_role_and_a_schema_that_was_given_away(group, writer):
    old = group.primary()
    old.sql("""ALTER SCHEMA gtm OWNER TO app; ALTER ROLE tester SET role = none; ALTER DATABASE postgres SET role = app;
               CREATE FUNCTION refuse() RETURNS event_trigger LANGUAGE plpgsql AS $$BEGIN RAISE 'DDL is frozen'; END$$;
               CREATE EVENT TRIGGER refuse ON ddl_command_start EXECUTE FUNCTION refuse()""")
    writer.wait()
    old.kill_host()
    for host in set(group.hosts) - {old}:
        host.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'gtm agent'")
    fail_over(group)
    old.start_host()
    new = group.wait_whole()
    assert new.value("SELECT count(*) FROM pg_namespace WHERE nspname LIKE 'gtm_former_%%'") == 1
    new.sql("DROP EVENT TRIGGER refuse; ALTER DATABASE postgres RESET role")


@long
def test_gtms_settings_come_back_after_alter_system_reset_all(group, writer):
    primary = group.primary()
    setting = "SELECT count(*) FROM pg_file_settings WHERE applied AND name = 'restart_after_crash' AND setting ILIKE 'off'"
    wait_for(lambda: primary.value(setting), "gtm has made that setting", every_s=0.2)
    for host in group.hosts:
        host.sql("ALTER SYSTEM RESET ALL")
    wait_for(lambda: primary.value(setting), "the setting is back", every_s=0.2)
    assert group.wait_whole() is primary


@long
def test_a_primary_is_not_started_after_pg_resetwal(group, writer):
    old = group.primary()
    write_and_report(group, old)
    old.kill_host()
    (old.data / "postmaster.pid").unlink()
    as_owner(PG_BIN / "pg_resetwal", "-f", old.data)
    old.start_host()
    says(group, "pg_resetwal", "replication", "show")
    fail_over(group)
    group.rebuild(old, deadline_s=WHOLE_S)
    assert group.wait_whole() is not old


@long
def test_the_standbys_replay_on_after_a_move_to_a_member_with_higher_limits(group, writer):
    new = group.standbys()[0]
    new.sql("ALTER SYSTEM SET max_connections = 111")
    new.kill_host()
    new.start_host()
    group.wait_whole()
    says(group, "max_connections=111", "switchover", "run", "--to", new.name, "--dry-run")
    group.run("switchover", "--to", new.name)
    writer.wait(new.address)
    group.wait_whole()
    assert {host.value("SHOW max_connections") for host in group.hosts} == {"111"}


@long
def test_a_bad_line_in_pg_hba_conf_does_not_hold_up_a_switchover(group, writer):
    old = group.primary()
    rules = (old.data / "pg_hba.conf").read_text()
    (old.data / "pg_hba.conf").write_text("host all all 10.0.0.0/8 scarm\n" + rules)
    says(group, "cannot reload", "replication", "show")
    group.run("switchover")
    (old.data / "pg_hba.conf").write_text(rules)
    assert group.wait_whole() is not old


@long
def test_it_is_critical_when_standbys_stream_and_none_can_take_over(group):
    group.run("switchover")  # a new database cluster is given time
    group.wait_whole()
    for host in group.standbys():
        host.agent.signal(signal.SIGSTOP)
    assert problem(group, "GroupUnprotected")["severity"] == "critical"


@long
def test_a_copy_that_fails_leaves_the_old_data(group):
    primary, host = group.primary(), group.standbys()[0]
    primary.sql("CREATE TABLE damaged AS SELECT 42 AS n")
    write_and_report(group, primary)
    primary.sql("CHECKPOINT")
    with open(primary.data / primary.value("SELECT pg_relation_filepath('damaged')"), "r+b") as table:
        table.seek(4000)
        table.write(b"bad sector")
    group.rebuild(host, "--no-wait", refusal="caught up")
    says(group, "it keeps its old data", "replication", "show")
    wait_for(lambda: host.value("SELECT n FROM damaged") == 42, "the standby serves its intact page", every_s=0.1)
    wait_for(lambda: host.value("SELECT status FROM pg_stat_wal_receiver") == "streaming", "it follows again", every_s=0.1)
    primary.sql("DROP TABLE damaged")
    wait_for(lambda: "MemberRebuilding" not in group.ctl("problems").out, "the next copy works", WHOLE_S, every_s=0.5)


@long
def test_a_member_keeps_its_data_if_the_copy_cannot_fit(group):
    primary, host = group.primary(), group.standbys()[0]
    grown, aside = primary.data / "base" / "1" / "99999", f"{host.data}.aside"
    host.kill_host()
    as_owner("cp", "-a", host.data, aside)
    if subprocess.run(["mount", "-t", "tmpfs", "-o", f"size=500m,uid={OWNER.pw_uid},mode=700", "none", host.data], check=False).returncode:
        pytest.skip("may not mount")
    try:
        as_owner("cp", "-aT", aside, host.data)
        group.heal()
        as_owner("truncate", "-s", "600M", grown)
        started = host.pid()
        group.rebuild(host, "--no-wait", refusal="caught up")
        says(group, "MB that its disk could take", "replication", "show")
        assert host.pid() == started
        grown.unlink()
        wait_for(lambda: "MemberRebuilding" not in group.ctl("problems").out, "the next copy works", WHOLE_S, every_s=0.5)
    finally:
        host.kill_host()
        subprocess.run(["umount", "--lazy", host.data], check=True)
