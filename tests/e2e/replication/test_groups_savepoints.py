# SPDX-License-Identifier: Apache-2.0
"""Members that restart during a transaction with over 64 subtransactions, which keeps a PostgreSQL standby from opening."""
import contextlib

from group_harness import WHOLE_S, gtm_group
from group_world import fixture_group, fixture_writer, shared_world, wait_voters  # noqa: F401
from harness import wait_for
from lengths import long
from undo_world import SAVEPOINTS, checkpoints, keep_no_wal, session

fixture_shared = shared_world(gtm_group)


@contextlib.contextmanager
def long_batch(primary, *hosts, forgotten=False):
    """The hosts' last checkpoints lie within the batch. With `forgotten`, all their WAL does."""
    with session(primary) as batch:
        batch("BEGIN;" + SAVEPOINTS)
        lsn, segment = primary.sql("SELECT lsn, pg_walfile_name(lsn) FROM pg_current_wal_insert_lsn() lsn")[0]

        def within(host):
            if forgotten:
                keep_no_wal(host)
            checkpoints(primary)
            host.sql("CHECKPOINT")
            return host.value("SELECT min(substr(name, 9)) > %s FROM pg_ls_waldir() WHERE length(name) = 24", segment[8:]) if forgotten \
                else host.value("SELECT redo_lsn > %s FROM pg_control_checkpoint()", lsn)
        for host in hosts:
            wait_for(lambda h=host: within(h), f"{host} has a checkpoint within the batch", WHOLE_S, every_s=1)
        yield


def copy_of(host):
    """It changes only in a rebuild."""
    return (host.data / host.value("SELECT pg_relation_filepath('pg_am')")).stat().st_ctime_ns


def stray(primary):
    primary.sql("INSERT INTO orders VALUES ('stray', random() * 1e18)")


@long
def test_after_a_power_cut_the_standbys_take_over_and_the_old_primary_is_rewound(group, writer):
    old, standbys = group.primary(), group.standbys()
    copies = list(map(copy_of, group.hosts))
    with long_batch(old, *group.hosts):
        for host in standbys:
            host.kill_host()
        stray(old)
        old.kill_host()
    for host in standbys:
        host.start_host()
    writer.wait(group.primary(but=old).address)
    old.start_host()
    group.wait_whole()
    assert list(map(copy_of, group.hosts)) == copies


@long
def test_without_earlier_wal_a_standby_streams_and_no_failover_needs_it(group, writer):
    old, (closed, other) = group.primary(), group.standbys()
    copy = copy_of(closed)
    with long_batch(old, old, closed, forgotten=True):
        closed.kill_host()
        closed.start_host()
        wait_for(lambda: "it streams, but" in str(group.show()), "it follows the primary", every_s=0.2)
        wait_voters(group, [other])
        old.kill_host()
    assert group.primary(but=old) == other
    old.start_host()
    group.wait_whole()
    assert copy_of(closed) == copy
