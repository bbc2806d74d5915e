# SPDX-License-Identifier: Apache-2.0
"""A group that fails over by itself, under a writer that may lose nothing: when it must, and when it must not."""
import signal

from group_harness import READER, check_writers, gtm_group
from group_world import fixture_group, fixture_writer  # noqa: F401
from group_world import frozen, nothing_changes, operation, shared_world, wait_named, wait_voters, writes_for
from harness import wait_for
from lengths import long

LONGER_THAN_ANY_TIMER_S = 6  # a voter is away after 5 s

fixture_shared = shared_world(gtm_group, loses_regions=True)


def test_region_lost_with_both_leaders_and_again_right_after_its_return(group, writer):
    old = group.gather_leaders()
    with group.writer(by_name=True) as named:
        for _ in range(2):
            named.wait(old.address)
            group.kill_region(old.region)
            new = group.primary(but=old)
            named.wait(new.address)
            wait_named(group, [new])
            done = operation(group)
            assert [done[k] for k in ("kind", "state", "automatic", "from", "to")] == ["failover", "DONE", True, old.name, new.name]
            check_writers(new, writer, named)
            assert group.heal() is new, "a group goes back only by an operator's word"
            old = new


def test_frozen_primary_is_not_waited_for(group, writer):
    old = group.primary()
    with frozen(old):
        writer.wait(group.primary(but=old).address)


@long
def test_frozen_host_wakes_and_acknowledges_nothing(group, writer):
    old = group.primary()
    with group.writer(timeout_s=60) as patient:
        patient.wait(old.address)
        old.signal_host(signal.SIGSTOP)
        new = group.primary(but=old)
        writer.wait(new.address)
        old.signal(signal.SIGCONT)
        wait_for(lambda: old.value("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'"), "its commits hang")
        old.agent.signal(signal.SIGCONT)
        patient.wait(new.address)
    check_writers(new, writer, patient)


def test_lagging_standby_is_not_promoted_over_one_that_has_everything(group, writer):
    old, (behind, _) = group.primary(), group.standbys()
    with frozen(behind):
        old.sql("SELECT pg_terminate_backend(pid, 1000) FROM pg_stat_replication WHERE application_name = %s", behind.name)
        writer.wait()
        old.kill_host()
    check_writers(group.primary(but=old), writer)


def test_postgresql_killed_with_its_host_alive(group, writer):
    group.primary().kill()
    writer.wait()


def test_etcd_away_demotes_nobody(group, writer):
    primary = group.primary()
    with nothing_changes(group):
        with frozen(*group.etcd.members):
            writes_for(writer, LONGER_THAN_ANY_TIMER_S)
            wait_named(group, [primary])
        group.wait_whole()
    assert not writer.broken


def test_dead_agent_does_not_cost_a_healthy_primary(group, writer):
    primary = group.primary()
    with nothing_changes(group):
        primary.agent.kill()
        group.wait(lambda g: g["members"][primary.name]["agent"] == "silent", "it is missed")
        writes_for(writer, 1)
        group.heal()
    assert not writer.broken


@long
def test_voter_that_is_away_leaves_and_returns(group, writer):
    primary, (away, stays) = group.primary(), group.standbys()
    away.kill_host()
    wait_voters(group, [stays])
    assert away.name not in primary.value("SHOW synchronous_standby_names")
    assert (group.show()["health"], group.show()["failover_needs"]) == ("degraded", stays.name)
    wait_named(group, [stays], READER)
    assert group.heal() is primary and not writer.broken
    assert away.name in primary.value("SHOW synchronous_standby_names")
