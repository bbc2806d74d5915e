# SPDX-License-Identifier: Apache-2.0
"""A PostgreSQL primary that takes no writes although its host is up, and a standby that could not commit in its place.
GTM_ROUNDS sets the number of crashes in the long run."""
import contextlib
import os
import shutil
import signal
import threading
import time

import pytest

from group_harness import GROUP, gtm_group
from group_servers import alive, children, proc, send
from group_world import fixture_group, fixture_writer, frozen, no_operation, problem, shared_world  # noqa: F401
from harness import lasts, wait_for
from lengths import long
from undo_world import session

IMPATIENT = "{mode: auto, cooldown: 0s, commit_timeout: 3s}"

fixture_shared = shared_world(gtm_group, settings="update_process_title = off")


@contextlib.contextmanager
def failover_keys(group, keys):
    group.apply(keys)
    wait_for(lambda: "_timeout" in str(group.etcd.get(f"group/{GROUP}/spec")), "the keys are active")
    try:
        yield
    finally:
        group.apply()


def crash(host, rows=0):
    """Kills one session, as the kernel does for want of memory. Returns the postmaster that ends of it."""
    if rows:
        host.sql(f"DROP TABLE IF EXISTS batch; CREATE TABLE batch (n int); INSERT INTO batch SELECT generate_series(1, {rows})")
    postmaster = host.pid()
    with contextlib.closing(host.connect()) as victim:
        os.kill(victim.get_backend_pid(), signal.SIGKILL)
    return postmaster


def catch_recovery(host, old):
    """Stops the startup process of the next postmaster, and returns it."""
    def startup():
        postmaster = host.pid()
        pids = children(postmaster) if postmaster not in (None, old) else ()
        return next((pid for pid in pids if " startup" in proc(pid, "cmdline")), None)
    pid = wait_for(startup, "crash recovery begins", every_s=0.002)
    send([pid], signal.SIGSTOP)
    return pid


@contextlib.contextmanager
def slow_recovery(host):
    """Crashes the server. Until the context ends, its recovery runs for a moment every two seconds, as on a slow disk."""
    startup, over = catch_recovery(host, crash(host, 400000)), threading.Event()

    def throttle():
        while not over.wait(2):
            before = proc(startup, "io")
            send([startup], signal.SIGCONT)
            while alive(startup) and proc(startup, "io") == before:
                time.sleep(0.0002)
            send([startup], signal.SIGSTOP)
    thread = threading.Thread(target=throttle)
    thread.start()
    try:
        yield startup
    finally:
        over.set()
        thread.join()
        send([startup], signal.SIGCONT)


def test_a_recovery_that_makes_progress_is_waited_for(group, writer):
    primary = group.primary()
    with no_operation(group):
        with slow_recovery(primary) as startup:
            assert problem(group, "PrimaryRecovering")["severity"] == "critical"
            assert "failover.recovery_timeout" in group.ctl("failover", "why", GROUP).out
            assert group.ctl("failover", "run", GROUP, "--dry-run").code == 0, "an operator needs no --force"
            lasts(2, lambda: alive(startup), "it still recovers")
        writer.wait(primary.address)


@long
def test_no_failover_in_many_crashes(group, writer):
    primary, rounds, longest = group.primary(), int(os.environ.get("GTM_ROUNDS", 20)), []
    with no_operation(group):
        for n in range(rounds):
            seconds = {0: 30, 10: 4, 20: 8, 30: 16}.get(n % 40, 0)
            if n % 5 == 0:  # crashes in quick succession are one outage, and eight before the agent can connect are a crash loop
                lasts(2, primary.role, "it serves")
            began = time.monotonic()
            if seconds:
                with slow_recovery(primary) as startup:
                    lasts(seconds, lambda pid=startup: alive(pid), "it still recovers")
            else:
                old = crash(primary)
                wait_for(lambda pid=old: not alive(pid), "the server has ended")
            writer.wait(primary.address)
            longest.append(time.monotonic() - began)
    print(f"0 failovers in {rounds} crashes; seconds without writes, the longest ten: {[round(s) for s in sorted(longest)[-10:]]}")


@long
@pytest.mark.parametrize("keys", [IMPATIENT, "{mode: auto, cooldown: 0s, recovery_timeout: 3s}"], ids=["stands still", "takes too long"])
def test_a_recovery_is_not_waited_for_beyond_its_keys(group, writer, keys):
    old = group.primary()
    with failover_keys(group, keys), contextlib.ExitStack() as stack:
        if keys == IMPATIENT:
            stack.callback(send, [catch_recovery(old, crash(old, 400000))], signal.SIGCONT)
        else:
            stack.enter_context(slow_recovery(old))
        writer.wait(group.primary(but=old).address)


@long
def test_a_crash_loop_is_not_waited_for(group, writer):
    old = group.primary()
    postmaster = crash(old, 400000)
    while group.show()["writer"] == old.name and not group.show()["operation"]:
        startup = catch_recovery(old, postmaster)
        postmaster = old.pid()
        send([startup], signal.SIGKILL)
    writer.wait(group.primary(but=old).address)


@long
def test_no_automatic_failover_to_a_member_that_would_have_no_synchronous_standby(group, writer):
    old, (left, gone) = group.primary(), group.standbys()
    gone.kill_host()
    group.wait(lambda g: g["settled"] and g["voters"] == [left.name], "one synchronous standby is left")
    old.kill_host()
    group.wait(lambda g: g["awaits_approval"], "it asks")
    assert f"{left.name} could not commit" in " ".join(group.ctl("failover", "why", GROUP).out.split())
    assert left.role() == "standby"
    gone.start_host()
    writer.wait(group.primary(but=old).address)


@long
def test_a_locked_table_and_missing_standbys_are_no_stalled_disk(group):
    primary = group.primary()

    def calm():
        return "PrimaryCannotCommit" not in group.ctl("problems", "-o", "json").out
    with failover_keys(group, IMPATIENT), no_operation(group), group.writer() as writer:
        writer.wait()
        with frozen(*group.standbys()):
            lasts(5, calm, "commits only wait for standbys")
        writer.wait()
    with failover_keys(group, IMPATIENT), no_operation(group), \
            contextlib.closing(primary.connect()) as locker:
        locker.cursor().execute("INSERT INTO orders VALUES ('never', 1); LOCK gtm.heartbeat")
        lasts(5, calm, "only the heartbeat waits")


@long
@pytest.mark.parametrize("folder", ["global", "base"])
def test_a_primary_whose_files_are_deleted_is_replaced(group, writer, folder):
    old = group.primary()
    with failover_keys(group, IMPATIENT):
        send([pid for pid, in old.sql("SELECT pid FROM pg_stat_activity WHERE application_name = 'gtm agent'")], signal.SIGSTOP)
        lasts(0.4, old.pid, "the agent has read the files, and waits for the server")
        with frozen(old, old.agent):
            shutil.rmtree(old.data / folder)
        group.primary(but=old)
        old.kill_host()
        shutil.rmtree(old.data)


@contextlib.contextmanager
def locked(primary, table):
    """Holds the lock of VACUUM FULL, which the standbys have replayed."""
    with session(primary) as locker, session(primary) as sql:
        def replayed():
            end = sql("SELECT pg_current_wal_insert_lsn()")[0][0]
            wait_for(lambda: sql(f"SELECT bool_and(replay_lsn > '{end}') FROM pg_stat_get_wal_senders()")[0][0],
                     "the standbys replay a heartbeat", every_s=0.1)
        replayed()  # fills the session's caches
        locker(f"BEGIN; LOCK {table}")
        replayed()
        yield


@long
@pytest.mark.parametrize("table", ["gtm.epoch", "pg_class", "pg_proc", "pg_authid"])
def test_a_locked_catalog_neither_causes_nor_prevents_a_failover(group, writer, table):
    old = group.primary()
    postmaster = old.pid()
    with locked(old, table):
        with no_operation(group):
            lasts(5, lambda: alive(postmaster), "the primary runs on")
        old.kill_host()
    group.primary(but=old)
    if table == "pg_authid":  # it would replay its own lock, and let nobody in
        shutil.rmtree(old.data)


@long
def test_new_agents_fail_over_while_a_catalog_is_locked(group, writer):
    old, standbys = group.primary(), group.standbys()
    with locked(old, "pg_class"):
        for host in standbys:
            host.agent.stop()
        old.kill_host()
    for host in standbys:
        host.agent.start()
    group.primary(but=old)


@long
@pytest.mark.parametrize("ends_sessions", [False, True])
def test_the_agents_database_is_opened_again(group, ends_sessions):
    primary = group.primary()
    with no_operation(group), session(primary, "template1") as sql:
        sql("ALTER DATABASE postgres ALLOW_CONNECTIONS false")
        sql(f"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = 'postgres' AND {ends_sessions}")
        wait_for(primary.role, "the database is open", every_s=0.2)


@long
def test_the_agents_database_is_created_again_also_in_a_failover(group):
    old, standbys = group.primary(), group.standbys()
    with session(old, "template1") as sql:
        with no_operation(group):
            sql("DROP DATABASE postgres WITH (FORCE)")
            wait_for(lambda: all(h.value("SELECT to_regclass('gtm.epoch')") for h in (old, *standbys)), "the schema is back", every_s=0.2)
            group.wait_whole()
        old.agent.kill()
        sql("DROP DATABASE postgres WITH (FORCE)")
        wait_for(lambda: not any(h.role() for h in standbys), "the standbys have replayed that", every_s=0.2)
        old.kill_host()
    new = group.primary(but=old)
    old.start_host()
    assert group.wait_whole() is new
    with session(new, "template1") as sql:
        assert sql("SELECT to_regnamespace('gtm')") == [(None,)]
        sql("CREATE DATABASE another")  # fails if an agent has stayed in the template
