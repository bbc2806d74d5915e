# SPDX-License-Identifier: Apache-2.0
"""Failover slots of PostgreSQL 17 and later through switchovers, failovers and a rebuild. GTM_SLOT_MOVES sets the number of moves."""
import contextlib
import os
import random
import signal

import pytest

import group_servers
from group_harness import GROUP, WHOLE_S, Group, Host, check_writers, group_cluster
from group_readers import Consumer, plan, wait_nothing_found
from group_world import findings, operation, wait_found
from harness import wait_for
from lengths import long

pytestmark = long
MOVES = int(os.environ.get("GTM_SLOT_MOVES", "6"))
SETTINGS = "wal_level = logical\nsync_replication_slots = on\nhot_standby_feedback = on\n"
SYNCED_S = 2 * WHOLE_S


class FreshHost(Host):
    """The shared template is of another version."""

    def create(self, source=None, foreign=False):
        return super().create(source, foreign=True)


@contextlib.contextmanager
def group_of(version, more=""):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(group_servers, "PG_BIN", group_servers.tool_bin(f"postgresql-{version}"))
        with group_cluster() as world, Group(world, settings=SETTINGS + more, host_class=FreshHost) as group:
            primary = group.found()
            wait_awaited(primary, group.standbys())
            yield group


def wait_awaited(primary, standbys):
    """Readers wait for these, each by the slot that it streams through."""
    sql = ("SELECT coalesce(application_name, name) FROM unnest(string_to_array(current_setting('synchronized_standby_slots'), ',')) name"
           " LEFT JOIN pg_replication_slots ON slot_name = name LEFT JOIN pg_stat_replication ON pid = active_pid")
    wait_for(lambda: {row[0] for row in primary.sql(sql)} == {h.name for h in standbys}, f"readers wait for {standbys}", every_s=0.1)


def create_slot(primary):
    primary.sql("SELECT pg_create_logical_replication_slot('cdc', 'test_decoding', failover => true)")


def wait_synced(group):
    for host in group.standbys():
        wait_for(lambda h=host: h.value("SELECT synced AND NOT temporary FROM pg_replication_slots WHERE slot_name = 'cdc'") and
                 "slots_not_synchronized" not in findings(group, h), f"{host} has the slot", SYNCED_S, every_s=0.2)


def switch_over(group, to, given_up):
    """On a machine that stalls, gtm gives a switchover up. That is no move, so it is begun again."""
    while len(given_up) <= 2 + MOVES // 20:
        ran = group.ctl("switchover", "run", GROUP, "--to", to.name, "--yes")
        assert (ran.code == 0) == (group.wait_whole() is to), ran.out + ran.err
        if ran.code == 0:
            return
        given_up.append(ran.out[-300:] + ran.err)
    pytest.fail(f"too many switchovers were given up: {given_up}")


@pytest.mark.parametrize("version", [17, 18])
def test_a_consumer_misses_no_row(version):
    """Every third move is a failover. A switchover waits for its target's slot by itself."""
    chance, given_up = random.Random(version), []
    with group_of(version) as group:
        create_slot(group.primary())
        with Consumer(group, "cdc") as consumer:
            with group.writer() as writer:
                for move in range(1, MOVES + 1):
                    writer.wait()
                    old = group.primary()
                    if move % 3:
                        switch_over(group, chance.choice(group.standbys()), given_up)
                    else:
                        wait_synced(group)
                        old.kill_host()
                        group.primary(but=old)
                        writer.wait()
                        consumer.wait_all(group.primary())  # while that member is gone
                    assert not operation(group)["loses"]
                    rows = consumer.wait_all(group.heal())
                    print(f"move {move}: {len(rows)} rows, none missed", flush=True)
            assert consumer.wait_all(group.primary()) == consumer.rows, "it has got a row that a failover took back"
        check_writers(group.primary(), writer)


def test_what_is_named_and_waited_for():
    with group_of(17) as group:
        primary, (first, second) = group.primary(), group.standbys()
        second.sql("ALTER SYSTEM SET sync_replication_slots = off")
        second.sql("SELECT pg_reload_conf()")
        create_slot(primary)
        with Consumer(group, "cdc") as consumer, group.writer() as writer:
            assert "sync_replication_slots=on" in wait_found(group, second, "slots_not_synchronized", "settings_low")["settings_low"]["found"]
            assert "loss: the failover slots that are not synchronized: cdc" in plan(group, "switchover", second)
            wait_for(lambda: "loss: none" in plan(group, "switchover", first), "the other standby loses nothing", SYNCED_S, every_s=0.5)
            second.sql("ALTER SYSTEM RESET sync_replication_slots")
            second.sql("SELECT pg_reload_conf()")
            wait_synced(group)
            wait_nothing_found(group)

            # Without standbys a row reaches no reader; with one of them it does.
            for host in first, second:
                host.signal_host(signal.SIGSTOP)
            primary.sql("INSERT INTO orders VALUES ('alone', 1)")
            wait_for(lambda: primary.value("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'WaitForStandbyConfirmation'"),
                     "the reader waits")
            assert ("alone", 1) not in consumer.rows
            first.signal_host(signal.SIGCONT)
            wait_awaited(primary, [first])
            writer.wait()
            consumer.wait_all(primary)
            group.heal()

            group.rebuild(second, refusal="caught up")
            group.wait_whole()
            wait_awaited(primary, [first, second])
            switch_over(group, second, [])
            writer.wait()
            consumer.wait_all(group.wait_whole())
            wait_synced(group)
            wait_nothing_found(group)
            assert not primary.sql("SELECT slot_name FROM pg_replication_slots WHERE slot_type = 'physical' AND xmin IS NOT NULL")

            # A copy that a start has loaded from disk is not trusted until it has been synchronized again.
            first.sql("ALTER SYSTEM SET sync_replication_slots = off")
            first.stop()
            wait_for(lambda: first.value("SELECT synced FROM pg_replication_slots WHERE slot_name = 'cdc'"), "it is back with its copy")
            wait_found(group, first, "slots_not_synchronized", "settings_low")


def test_a_standby_that_stands_still_loses_its_slot_before_the_disk_is_full():
    with group_of(17, "max_slot_wal_keep_size = 24MB\nwal_keep_size = '8MB'\nwal_sender_timeout = 10min\n") as group:
        primary, (stuck, other) = group.primary(), group.standbys()
        slots = "SELECT count(*) FROM pg_replication_slots WHERE slot_name LIKE 'gtm_sync%%'"
        stuck.signal(signal.SIGSTOP)
        for _ in range(23):
            primary.sql("SELECT pg_logical_emit_message(true, '', ''), pg_switch_wal()")
        wait_for(lambda: primary.value(slots) == 1, "its slot is dropped", every_s=0.2)
        wait_awaited(primary, [other])
        group.heal()
        wait_awaited(primary, [stuck, other])
