# SPDX-License-Identifier: Apache-2.0
"""Slots, as real agents keep them by each other's reports."""
from group_harness import MANUAL, gtm_group
from group_world import long
from harness import wait_for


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
