# SPDX-License-Identifier: Apache-2.0
"""Slots, as real agents keep them by each other's reports."""
import re

import pytest

from group_harness import MANUAL, gtm_group
from group_servers import PG_BIN, tool_bin
from group_world import long
from harness import wait_for
from other_pytest import run_with


def slots_beyond(host, lsn):
    return host.value("SELECT count(*) FROM pg_replication_slots WHERE temporary AND restart_lsn > %s::pg_lsn", lsn)


@long
def test_every_member_keeps_wal_for_one_that_is_away_through_a_move():
    with gtm_group(failover=MANUAL) as group:
        old, (new, away) = group.primary(), group.standbys()
        wait_for(lambda: all(slots_beyond(h, "0/0") == 2 for h in group.hosts), "each has a slot for each other")
        wait_for(lambda: old.value("SELECT count(*) FROM pg_replication_slots JOIN pg_stat_activity ON pid = active_pid"
                                   " WHERE state = 'disabled' AND state_change IS NULL") == 2, "a job that ends idle sessions would spare them")
        away.kill_host()
        left = old.value("SELECT pg_current_wal_lsn()::text")
        old.sql("SELECT pg_switch_wal()")
        group.run("switchover", "--to", new.name)

        def advanced(count):
            for host in (new, old):
                host.sql("CHECKPOINT")
            return slots_beyond(new, left) == slots_beyond(old, left) == count
        wait_for(lambda: old.role() == "standby" and advanced(1), "only the slots of who is away stay behind")
        away.start_host()
        wait_for(lambda: advanced(2), "all slots move on")
        new.agent.kill()
        wait_for(lambda: not new.value("SELECT count(*) FROM pg_replication_slots"), "no slot outlives its agent")


@long
@pytest.mark.parametrize("bound", ["-1", "1GB"], ids=["temporary", "lasting"])
def test_an_idle_timeout_ends_the_owners_slots_but_not_gtms(bound):
    if PG_BIN != tool_bin("postgresql-18"):
        run_with("postgresql-18", "replication/test_groups_slots.py", f"idle_timeout and {'temporary' if bound == '-1' else 'lasting'}")
        return
    with gtm_group(failover=MANUAL, settings=f"idle_replication_slot_timeout = 8s\nmax_slot_wal_keep_size = {bound}\n") as group:
        primary, (standby, away) = group.primary(), group.standbys()
        wait_for(lambda: all(h.value("SELECT count(*) FROM pg_replication_slots") == 2 for h in group.hosts), "each has a slot for each other")
        away.kill_host()

        def has_expired(host, slot):
            primary.sql("SELECT pg_log_standby_snapshot()")
            for each in (primary, standby):
                each.sql("CHECKPOINT")
            return host.value("SELECT invalidation_reason FROM pg_replication_slots WHERE slot_name = %s", slot) == "idle_timeout"
        for slot in ("first", "second"):  # gtm's slots may still move just after the first is made
            for host in (primary, standby):
                host.sql("SELECT pg_create_physical_replication_slot(%s, true)", slot)
            for host in (primary, standby):
                wait_for(lambda host=host, slot=slot: has_expired(host, slot), "the owner's slot has expired", every_s=0.5)
        for host in (primary, standby):
            assert not re.search(r'replication slot "gtm_|cannot advance', host.log.read_text())
