# SPDX-License-Identifier: Apache-2.0
"""Standbys do not reconnect to a primary that has lost WAL, and do reconnect to any other."""
import contextlib
import os
import shutil

import pytest

from group_harness import GROUP, MANUAL, check_writers, gtm_group
from group_snapshots import FILLER, acknowledges_nothing, snapshot
from group_world import fixture_group, fixture_writer, frozen, says, shared_world  # noqa: F401
from harness import wait_for
from lengths import long
from other_pytest import run_with

fixture_shared = shared_world(gtm_group, failover=MANUAL)


def replace(group, old):
    old.agent.start()
    wait_for(lambda: not old.pid(), "its agent stops it")
    wait_for(lambda: group.ctl("failover", "run", GROUP, "--dry-run").code == 0, "the primary counts as lost", every_s=0.2)
    group.run("failover")
    old.kill_host()
    shutil.rmtree(old.data)  # its agent may keep that for the rows that only it has
    assert group.heal() is not old


def refusals(standby):
    return sum(log.read_text(errors="replace").count("no password supplied") for log in (standby.log, *standby.agent.state.rglob("*.log")))


def test_a_primary_that_writes_on_from_a_snapshot_acknowledges_nothing(group, writer):
    """It is soon past the standbys and its own last report, so only its WAL differs."""
    old, standby, agents = group.primary(), group.standbys()[0], [host.agent for host in group.standbys()]
    old.agent.stop()
    with contextlib.ExitStack() as meanwhile:
        with snapshot(old):
            writer.wait()
            meanwhile.enter_context(frozen(*agents))  # the snapshot takes over before they look again
        old.start().sql(FILLER)
        refused = refusals(standby)
        standby.sql("SELECT pg_reload_conf()")  # this wakes its replay
        wait_for(lambda: refusals(standby) > refused, "the standby has tried to reconnect, in vain")
    acknowledges_nothing(group, old, writer, standby)
    replace(group, old)


@long
def test_a_standby_that_restarts_goes_on_refusing_a_primary_from_a_snapshot(group, writer):
    old, standby = group.primary(), group.standbys()[0]
    old.agent.stop()
    with snapshot(old):
        writer.wait()
    old.start().sql(FILLER)
    acknowledges_nothing(group, old, writer, standby)
    passfile, pid = next(standby.agent.state.rglob("passfile")), standby.pid()

    def is_back():
        assert not passfile.read_text().startswith("*")
        return standby.pid() not in (None, 0, pid) and standby.role()
    standby.stop()
    wait_for(is_back, "its agent has started it", 60, every_s=0.02)
    acknowledges_nothing(group, old, writer, standby)
    replace(group, old)


@long
@pytest.mark.parametrize("last", ["SELECT 1", "SELECT pg_switch_wal()"])
def test_a_primary_from_a_snapshot_during_maintenance_acknowledges_nothing(group, last):
    old, standby = group.primary(), group.standbys()[0]
    group.order("replication", "maintenance", GROUP, old.name, "on", "--yes")
    wait_for(lambda: not os.path.lexists(old.data / "standby.signal"), "standby-on-restart is off")
    with snapshot(old):
        group.order("replication", "maintenance", GROUP, old.name, "off", "--yes")
        with group.writer() as before:
            old.sql(FILLER)
            before.wait()
        old.agent.stop()
        end = old.value(f"{last}; SELECT pg_current_wal_flush_lsn()")
        wait_for(lambda: old.value("SELECT bool_and(replay_lsn >= %s) FROM pg_stat_replication", end), "all is replayed")
    old.start()
    with group.writer() as after:
        acknowledges_nothing(group, old, after, standby)
        old.sql("SELECT pg_switch_wal()")  # the WAL after a switch is the same everywhere
        acknowledges_nothing(group, old, after, standby)
    replace(group, old)
    check_writers(group.primary(), before, after)


@long
@pytest.mark.parametrize("last", ["SELECT 1", "SELECT pg_switch_wal()", "CHECKPOINT"])
def test_the_standbys_reconnect_to_a_primary_that_has_only_crashed(group, last):
    primary = group.primary()
    primary.agent.stop()
    end = primary.value(f"{last}; SELECT pg_current_wal_flush_lsn()")
    wait_for(lambda: primary.value("SELECT bool_and(replay_lsn >= %s) FROM pg_stat_replication", end), "all is replayed")
    primary.kill()
    wait_withheld(group)
    assert group.heal() is primary


def wait_withheld(group):
    for host in group.standbys():
        wait_for(lambda h=host: next(h.agent.state.rglob("passfile")).read_text().startswith("#"), f"{host} waits for a comparison")


@pytest.mark.parametrize("agents", ["run", "are stopped"])
def test_standbys_reconnect_when_their_streams_end(group, writer, agents):
    primary = group.primary()
    wait_withheld(group)
    for host in group.standbys() if agents == "are stopped" else ():
        host.agent.stop()
    primary.sql("SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_replication")
    writer.wait()


def test_agents_that_crash_and_then_find_no_etcd_hold_no_standby_back(group, writer):
    primary, standbys = group.primary(), group.standbys()
    wait_withheld(group)
    with frozen(*group.etcd.members):
        for host in standbys:
            host.agent.kill()
            host.agent.start()
        primary.sql("SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_replication")
        writer.wait()


@long
def test_agents_that_stop_while_the_primary_is_down_hold_no_standby_back(group, writer):
    primary, standbys = group.primary(), group.standbys()
    primary.kill_host()
    wait_withheld(group)
    for host in standbys:
        host.agent.stop()
    primary.start_host()
    writer.wait()


@long
def test_a_failover_long_after_the_agents_last_report_promises_nothing(group, writer):
    old, plan = group.primary(), ("failover", "run", GROUP, "--force", "--dry-run")
    old.agent.kill()
    says(group, "loss: none", *plan)
    wait_for(lambda: "agent was silent" in " ".join(group.ctl(*plan).out.split()), "the loss is unknown", 60, every_s=1)
    old.kill_host()
    assert "agent was silent" in group.run_until_done("failover")["loses"]
    group.heal()
    says(group, "loss: none", *plan)


@long
@pytest.mark.parametrize("version", ["postgresql-13", "postgresql-18"])
def test_other_versions(version):
    run_with(version, "replication/test_groups_reconnection.py", "snapshot or crashed")
