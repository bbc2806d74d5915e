# SPDX-License-Identifier: Apache-2.0
"""A delayed member, and gtmctl undo. Each test has a group of its own, because replay never goes back."""
import concurrent.futures
import contextlib
import datetime
import re

import psycopg2

from group_drills import export, verify
from group_harness import GROUP, MANUAL, READER, WHOLE_S
from group_layout import end_streams
from group_servers import WAL_SEGMENT_MB, give
from group_world import frozen, problems, stopped_checkpointer, wait_allowed
from harness import wait_for
from lengths import long
from undo_world import SAVEPOINTS, checkpoints, commands, keep_no_wal, one_group, session, transact

PARTLY_PROVEN = 9
ROWS = "SELECT writer, n FROM orders ORDER BY writer, n"
ITEMS = "CREATE TABLE \"Bob's, items\" AS SELECT n, md5(n::text) FROM generate_series(1, 2000) n"
NAME = "\"Bob's, items\""


def write(host, writer, count):
    with session(host) as sql:
        sql("SET synchronous_commit = local")
        for n in range(count):
            sql(f"INSERT INTO orders VALUES ('{writer}', {n})")


@contextlib.contextmanager
def transaction(host):
    with contextlib.closing(host.connect()) as con, con:
        yield con.cursor()


def xid_of(host, *statements):
    with transaction(host) as cursor:
        for statement in statements:
            cursor.execute(statement)
        cursor.execute("SELECT txid_current()")
        return cursor.fetchone()[0]


def wait_rows(group, rows, query=ROWS):
    def has(host):
        with contextlib.suppress(psycopg2.Error):
            return host.sql(query) == rows
        return False
    wait_for(lambda: all(map(has, group.hosts)), "every member has exactly those rows", WHOLE_S, every_s=0.2)


def test_a_dropped_table_is_read_back_and_then_the_whole_group_goes_back():
    with one_group() as group:
        old, late = group.primary(), group.late
        old.sql(ITEMS)
        items = old.sql(f"SELECT * FROM {NAME} ORDER BY n")
        group.begin_delay()
        write(old, "before", 20)
        before_lock = old.sql(ROWS)
        with transaction(old) as cursor:
            cursor.execute(f"INSERT INTO orders VALUES ('migration', 0); DROP TABLE {NAME}; SELECT txid_current()")
            xid = cursor.fetchone()[0]
            write(old, "meanwhile", 3)
            before_commit = old.sql(ROWS)
        write(old, "after", 7)

        assert "is held" in group.undo("hold").out
        assert [(s["xid"], s["harm"], s["database"], s["tables"], s["commits_since"]) for s in group.suspects()] == [
            (xid, "dropped", "postgres", f"public.{NAME}", 7)]
        printed = group.look(xid)
        assert "lacks the 3 commits" in printed and "None of them wrote to a damaged table" in printed
        assert late.sql(ROWS) == before_lock and late.sql(f"SELECT * FROM {NAME} ORDER BY n") == items
        for line in commands(printed):
            group.shell(line)
        assert old.sql(f"TABLE {NAME} ORDER BY n") == old.sql(f"TABLE undo_{xid}.{NAME} ORDER BY n") == items
        assert "UndoHeld" in problems(group)

        plan = group.undo("run", "--before", xid, "--dry-run").out
        assert "sequences" in plan and re.search(r"9\s+later\s+commits", plan)
        for _ in range(2):
            assert "your request is noted" in group.undo("run", "--before", xid, "--yes", code=5).err
        assert group.primary() is old
        preallocated = old.data / "pg_wal" / "000000010000000000000100"  # it must not hide the discarded WAL
        preallocated.write_bytes(bytes(WAL_SEGMENT_MB << 20))
        give(preallocated)
        done = group.ann("undo", "run", GROUP, "--before", str(xid), "--yes", "-o", "json")
        assert done.code == 0, done.out + done.err
        assert group.primary() is late and late.sql(f"SELECT * FROM {NAME} ORDER BY n") == items
        wait_rows(group, before_commit)
        shown = group.wait(lambda g: g["loss"] and g["members"][old.name]["tail"] and g["members"][late.name]["tail"], "the tails are kept")
        # The delayed member has received nothing since the look, so it lacks the two copies.
        assert [shown["members"][host.name]["tail"]["transactions"] for host in (old, late)] == [10, 8]
        assert shown["members"][old.name]["tail"]["missing_bytes"] == shown["members"][late.name]["tail"]["missing_bytes"] == 0
        assert "action=rebuild" not in "".join(h.agent.log_text() for h in group.hosts)
        assert "UndoUnavailable" in problems(group)


@long
def test_an_undo_reaches_across_a_failover_and_a_switchover_and_can_be_repeated():
    with one_group() as group:
        old, late = group.primary(), group.late
        group.begin_delay()
        write(old, "before", 10)
        rows = old.sql(ROWS)
        xid = xid_of(old, "TRUNCATE orders")

        # The delayed member alone gets the last commits of the old primary.
        standbys = group.standbys()
        with frozen(*standbys):
            end_streams(old, but=late.name)
            write(old, "stray", 3)
            lsn = old.value("SELECT pg_current_wal_flush_lsn()")
            wait_for(lambda: late.value("SELECT pg_last_wal_receive_lsn() >= %s", lsn), "it has received them")
            old.kill_host()
        wait_allowed(group, "failover")
        refused = group.ctl("failover", "run", GROUP, "--to", late.name, "--accept-loss", "--yes")
        assert refused.code == 5 and "undo run" in refused.err
        group.run("failover")
        old.start_host()
        wait_for(lambda: group.ctl("switchover", "run", GROUP, "--to", old.name, "--dry-run").code == 0, "it is back", WHOLE_S, every_s=0.2)
        group.run("switchover", "--to", old.name)
        write(old, "later", 1200)
        later = xid_of(old, "DELETE FROM orders")
        group.wait(lambda g: g["health"] == "up" and g["members"][late.name]["upstream"] == old.name, "it follows", deadline_s=WHOLE_S)
        assert late.sql(ROWS) == []
        assert [(s["xid"], s["harm"], s["tables"]) for s in group.suspects()] == [
            (xid, "replaced", "public.orders"), (later, "deleted", "public.orders")]

        operation = group.run_undo(xid)
        wait_rows(group, rows)
        assert verify(export(group, operation["id"]), code=PARTLY_PROVEN)["positions"] == "unproven"

        group.wait_whole()
        group.run("switchover", "--to", old.name)
        group.wait_state("delaying")
        write(old, "second", 5)
        rows = old.sql(ROWS)
        second = xid_of(old, "UPDATE orders SET n = n + 100")
        wait_for(lambda: group.ctl("switchover", "run", GROUP, "--dry-run").code == 0, "a standby can take over", WHOLE_S, every_s=0.2)
        group.run("switchover")
        write(group.primary(), "gone", 2)
        group.wait(lambda g: g["health"] == "up", "all follow", deadline_s=WHOLE_S)
        group.wait_state("delaying")
        group.run_undo(second)
        wait_rows(group, rows)


@long
def test_a_look_at_a_time_outlasts_a_crash_and_a_release_goes_on_across_a_fork():
    with one_group() as group:
        old, late = group.primary(), group.late
        old.sql("CREATE DATABASE shop")
        old.sql("CREATE TABLE big AS SELECT generate_series(1, 3000) n")
        group.begin_delay()
        assert late.value("SHOW hot_standby_feedback") == "off"
        write(old, "before", 5)
        rows, time = old.sql(ROWS), old.value("SELECT clock_timestamp() + '1 ms' FROM pg_sleep(0.002)")
        old.sql("SELECT pg_sleep(0.003)")
        write(old, "after", 5)
        xid_of(old, "SAVEPOINT a", "DELETE FROM big", "ROLLBACK TO a")
        updated = xid_of(old, "SAVEPOINT a", "UPDATE big SET n = -n", "RELEASE a")
        old.sql("DROP DATABASE shop")
        first, second = group.suspects()
        assert (first["xid"], first["harm"], first["rows"], first["tables"]) == (updated, "updated", 3000, "public.big")
        assert (second["harm"], second["database"]) == ("dropped_database", "shop")
        assert group.suspects("--before", second["xid"]) == [first]
        assert late.address not in group.world.running()[0].answers(READER)

        group.undo("look", "--before", time.astimezone(datetime.timezone.utc).isoformat(), "--yes")
        assert late.sql(ROWS) == rows
        group.undo("look", "--before", second["xid"], "--yes")
        late.kill_host()
        late.start_host()
        wait_for(lambda: late.value("SELECT pg_is_wal_replay_paused()"), "it stands there again", every_s=0.1)
        assert late.value("SELECT datconnlimit FROM pg_database WHERE datname = 'shop'") == -1
        group.wait_state("stopped")
        for verb in ("look", "run"):
            assert "past the delay" in group.undo(verb, "--before", updated, "--yes", code=5).err.replace("\n", " ")
        for wrong in ("0", "4294967296", "yesterday"):
            group.undo("look", "--before", wrong, "--yes", code=2)
        group.undo("look", "--yes", code=2)
        group.undo("look", "--before", "2999-01-01T00:00:00Z", "--yes", code=5)

        started = late.pid()
        group.run("switchover")
        write(group.primary(), "new", 3)
        assert late.pid() == started
        group.undo("release", "--yes")
        group.delay = "1s"
        group.apply(failover=MANUAL)
        wait_rows(group, group.primary().sql(ROWS))
        assert not re.search("action=(rewind|rebuild)", late.agent.log_text())


@long
def test_no_command_shortens_min_delay_and_a_promotion_by_hand_fails():
    with one_group(agent_keys=" min_delay: 1h,") as group:
        old, late = group.primary(), group.late
        group.delay = "1s"
        group.apply(failover=MANUAL)
        group.wait_state("delaying")
        write(old, "before", 5)
        rows = old.sql(ROWS)
        xid = xid_of(old, "DROP TABLE orders")
        assert "would end its delay" in " ".join(group.ctl("replication", "rebuild", GROUP, late.name, "--yes").err.split())
        refusal = " ".join(group.undo("look", "--before", xid, "--yes", code=5).err.split())
        group.undo("release", "--yes")
        group.delay = None
        group.apply(failover=MANUAL)
        assert group.ctl("switchover", "run", GROUP, "--to", late.name, "--yes").code == 5
        assert late.value("SHOW recovery_min_apply_delay") == "1h" and late.sql(ROWS) == []

        allow = late.agent.state / f"{GROUP}@{late.name}" / "allow-undo"
        allow.write_text(re.search(r"echo (\S+) >", refusal)[1] + "\n")
        give(allow)
        wait_for(lambda: group.ctl("undo", "look", GROUP, "--before", str(xid), "--yes").code == 0, "the look is allowed", every_s=0.3)
        assert late.sql(ROWS) == rows
        for function in ("pg_wal_replay_resume()", "pg_promote(false)"):
            restarted(group, lambda: late.value(f"SELECT {function}"))
            assert late.sql(ROWS) == rows and group.primary() is old


def restarted(group, cause):
    """The delayed member's server ends, and is back at its stop without a new timeline."""
    late, pid = group.late, group.late.pid()
    cause()
    wait_for(lambda: late.pid() != pid and late.value("SELECT pg_is_wal_replay_paused()"), "it stands there again", WHOLE_S, every_s=0.2)
    group.wait_state("stopped")
    assert not [path for path in (late.data / "pg_wal").rglob("00000002*") if path.is_file()]


@long
def test_a_prepared_migration_with_many_savepoints_is_undone_after_a_look_and_restarts():
    with one_group(settings="max_prepared_transactions = 5\narchive_mode = on\narchive_command = 'true'") as group:
        old, late = group.primary(), group.late
        old.sql(ITEMS)
        keep_no_wal(late)
        group.begin_delay()
        with session(old) as sql:
            sql("BEGIN; INSERT INTO orders VALUES ('other', 1); PREPARE TRANSACTION 'payment 7'")
            sql("BEGIN;" + SAVEPOINTS)
            checkpoints(old)
            (xid,), = sql(f"TRUNCATE {NAME}; SELECT txid_current()")
            sql("PREPARE TRANSACTION 'Bob''s'")
            write(old, "meanwhile", 2)
            rows = old.sql(ROWS)
            sql("COMMIT PREPARED 'Bob''s'")
            sql("COMMIT PREPARED 'payment 7'")
        group.look(xid)
        late.sql("CHECKPOINT")
        restarted(group, late.stop)
        restarted(group, lambda: late.value("SELECT pg_wal_replay_resume()"))
        assert late.value(f"SELECT count(*) FROM {NAME}") == 2000
        plan = group.undo("run", "--before", xid, "--dry-run")
        assert all(text in " ".join((plan.out + plan.err).split()) for text in ("'payment 7' (was committed)", "rolls it back", "'Bob's'"))
        group.run_undo(xid)
        assert late.sql("SELECT gid FROM pg_prepared_xacts") == [("payment 7",)]
        assert late.value("SHOW wal_keep_size") == "0"
        wait_rows(group, rows)
        wait_rows(group, [(2000,)], f"SELECT count(*) FROM {NAME}")


@long
def test_a_rollback_that_fails_does_not_fail_the_undo_and_is_repeated():
    with one_group(settings="max_prepared_transactions = 5") as group:
        old, late = group.primary(), group.late
        old.sql("CREATE DATABASE closed")
        group.begin_delay()
        with session(old, "closed") as sql:
            old.sql("ALTER DATABASE closed ALLOW_CONNECTIONS false")
            (xid,), = sql("BEGIN; CREATE TABLE t (); SELECT txid_current()")
            sql("PREPARE TRANSACTION 'mistake'")
            sql("COMMIT PREPARED 'mistake'")
        group.run_undo(xid)
        wait_for(lambda: "has not yet rolled back" in str(group.show()), "the agent reports it")
        late.sql("ALTER DATABASE closed ALLOW_CONNECTIONS true")
        wait_for(lambda: not late.sql("TABLE pg_prepared_xacts"), "it is rolled back", WHOLE_S)


@long
def test_a_prepared_transaction_that_is_named_by_a_time_stays_prepared():
    with one_group(settings="max_prepared_transactions = 5") as group:
        group.begin_delay()
        with session(group.primary()) as sql:
            def first_commit():
                """A heartbeat may come between."""
                (xid,), = sql("BEGIN; SELECT txid_current()")
                sql("PREPARE TRANSACTION 'payment'")
                (time, _), = sql("SELECT to_json(clock_timestamp() + '1 ms'), pg_sleep(0.003)")
                sql("COMMIT PREPARED 'payment'")
                plan = " ".join(group.undo("run", "--before", time, "--dry-run").out.split())
                return f"{xid} was committed in two phases, and stays" in plan and "'payment' (was committed)" in plan and time
            time = wait_for(first_commit, "the time names that transaction", WHOLE_S)
        group.run_undo(time)
        assert group.late.sql("SELECT gid FROM pg_prepared_xacts") == [("payment",)]


@long
def test_a_stop_at_which_the_server_would_stay_closed_is_refused_before_any_replay():
    with one_group() as group:
        old, late = group.primary(), group.late
        old.sql(ITEMS)
        keep_no_wal(late)
        with session(old) as batch, session(old) as sql:
            batch("BEGIN;" + SAVEPOINTS)
            begun = old.value("SELECT pg_walfile_name(pg_current_wal_insert_lsn())")

            def forgotten():
                checkpoints(old)
                late.sql("CHECKPOINT")
                return late.value("SELECT min(name) FROM pg_ls_waldir()") > begun
            wait_for(forgotten, "the delayed member has removed its old WAL", WHOLE_S, every_s=1)
            group.begin_delay()
            xid, pid = transact(sql, f"DROP TABLE {NAME}"), late.pid()
            for verb in ("look", "run"):
                refused = group.undo(verb, "--before", xid, "--yes", code=5)
                assert "over 64 subtransactions" in " ".join((refused.out + refused.err).split())
            assert late.pid() == pid


@long
def test_a_commit_during_drop_database_is_revived():
    with one_group(settings="max_prepared_transactions = 5") as group, concurrent.futures.ThreadPoolExecutor() as pool:
        old = group.primary()
        old.sql("CREATE DATABASE doomed")
        group.begin_delay()
        with session(old) as sql, session(old) as dropper:
            sql("BEGIN; SELECT txid_current(); PREPARE TRANSACTION 'payment'")
            with stopped_checkpointer(old):  # the drop waits for a checkpoint
                drop = pool.submit(dropper, "DROP DATABASE doomed")
                wait_for(lambda: sql("SELECT 1 FROM pg_database WHERE datconnlimit = -2"), "the database is invalid")
                sql("COMMIT PREPARED 'payment'")
            drop.result()
        xid = group.suspects()[-1]["xid"]
        assert "'payment' (was committed)" in " ".join(group.undo("run", "--before", xid, "--dry-run").out.split())
