# SPDX-License-Identifier: Apache-2.0
"""deploy/commit-outcome.sql: its cases on plain servers, and the loop of guides/commit-outcome.md under kills and failovers.

GTM_COMMITS_IN_DOUBT=N sets how many commits the kills must interrupt; pytest's -s shows the counts.
"""
import collections
import concurrent.futures
import contextlib
import math
import os
import random
import shutil
import signal
import threading
import types

import psycopg2
import psycopg2.errors
import psycopg2.extensions
import pytest

import group_servers
from docs_pages import DOCS, blocks
from group_harness import gtm_group
from group_poolers import Front
from group_servers import PG_PORT, Server, as_owner, send, tool_bin
from harness import ROOT, address, wait_for
from lengths import LONG, long

INSTALL = (ROOT / "deploy" / "commit-outcome.sql").read_text()
WRITE = "INSERT INTO orders VALUES ('test', (random() * 1e15)::bigint) RETURNING gtm_commit.token()"
WAITING = "SELECT pid FROM pg_stat_activity WHERE wait_event = 'SyncRep'"
CLIENTS = 64


@contextlib.contextmanager
def session(server, user="app", autocommit=False):
    with contextlib.closing(psycopg2.connect(host=server.address if user == "app" else str(server.dir), port=server.port, user=user,
                                             dbname="postgres")) as con:
        con.autocommit = autocommit
        yield con.cursor()


def first(cursor, text, *args):
    cursor.execute(text, args or None)
    return cursor.fetchone()[0]


def committed(server):
    with session(server, autocommit=True) as cursor:
        return first(cursor, WRITE)


def outcome(server, token):
    with session(server, autocommit=True) as cursor:
        return first(cursor, "CALL gtm_commit.outcome(%s)", token)


def plain_status(server, token):
    with contextlib.suppress(psycopg2.errors.InvalidParameterValue):  # the id is not given out again yet
        return server.value("SELECT pg_xact_status(%s)", token.split("-")[-1])
    return None


def give_out_again(server, token):
    """Other clients, which take no tokens, commit with that transaction id."""
    while plain_status(server, token) is None:
        server.sql("SELECT pg_current_xact_id()")
    assert plain_status(server, token) == "committed"


def set_standbys(server, names):
    server.sql(f"ALTER SYSTEM SET synchronous_standby_names = '{names}'")
    server.stop()
    server.start()


@pytest.fixture(name="server", params=[None, *(pytest.param(f"postgresql-{version}", marks=long) for version in (13, 17, 18))])
def fixture_server(request, monkeypatch):
    if request.param:
        monkeypatch.setattr(group_servers, "PG_BIN", tool_bin(request.param))
    with contextlib.closing(Server(address(51), settings="wal_level = logical\nwal_writer_delay = 10s\nmax_prepared_transactions = 1")) as server:
        server.create(foreign=bool(request.param)).start().sql(INSTALL)
        yield server


@pytest.mark.parametrize("before", ["SELECT 1", "CREATE TEMP TABLE t (); COMMIT; BEGIN; INSERT INTO t DEFAULT VALUES; SAVEPOINT s"])
def test_a_crash_gives_the_id_to_another_transaction(server, before):
    kept = committed(server)
    with session(server) as cursor:
        cursor.execute(before)
        send([int(pid) for pid, in server.sql("SELECT pid FROM pg_stat_activity WHERE backend_type ~ 'writer'")], signal.SIGSTOP)
        lost = first(cursor, "SELECT gtm_commit.token()")
        server.kill()
    server.start()
    give_out_again(server, lost)
    committed(server)
    assert (outcome(server, kept), outcome(server, lost)) == ("committed", "aborted")


def test_a_restart_by_the_postmaster_begins_an_epoch(server):
    before = committed(server)
    checkpointer = "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'"
    old = server.value(checkpointer)
    send([old], signal.SIGKILL)
    wait_for(lambda: server.value(checkpointer) not in (None, old), "the server has recovered")
    assert committed(server).split("-")[1] != before.split("-")[1] and outcome(server, before) == "committed"


def test_a_promoted_standby_lacks_a_commit_and_a_whole_epoch(server):
    kept = committed(server)
    with contextlib.closing(Server(address(52), settings=server.settings)) as standby:
        standby.create(server)
        lost = [committed(server)]
        server.stop()
        lost.append(committed(server.start()))
        server.kill()
        standby.start()
        with pytest.raises(psycopg2.errors.ReadOnlySqlTransaction):
            outcome(standby, kept)
        standby.sql("SELECT pg_promote()")
        for token in lost:
            give_out_again(standby, token)
        for _ in range(2):  # while the twin of the lost epoch lasts, and after its end
            new = [committed(standby) for _ in range(3)]
            assert [outcome(standby, token) for token in (kept, *lost, *new)] == ["committed", "aborted", "aborted"] + ["committed"] * 3
            standby.stop()
            standby.start()


def test_no_answer_comes_before_the_standby_has_it(server):
    token = committed(server)
    set_standbys(server, "ANY 1 (walreceiver)")
    with concurrent.futures.ThreadPoolExecutor() as pool, contextlib.closing(Server(address(52), settings=server.settings)) as standby:
        asked = pool.submit(outcome, server, token)
        server.sql("SELECT pg_cancel_backend(%s)", wait_for(lambda: server.value(WAITING), "the call waits"))
        with pytest.raises(psycopg2.OperationalError, match="have not confirmed"):
            asked.result()
        server.sql("ALTER ROLE app SET synchronous_commit = off")
        asked = pool.submit(outcome, server, token)
        wait_for(lambda: server.value(WAITING), "the call waits")
        standby.create(server).start()
        assert asked.result() == "committed"


def test_an_open_transaction_is_ended_by_its_own_role_only(server):
    with session(server) as own, session(server, "tester") as others:
        tokens = first(own, WRITE), first(others, WRITE)
        assert outcome(server, tokens[0]) == "aborted"
        with pytest.raises(psycopg2.OperationalError):
            own.connection.commit()
        with pytest.raises(psycopg2.errors.InsufficientPrivilege):
            outcome(server, tokens[1])
        others.execute("PREPARE TRANSACTION 'p'")
    with pytest.raises(psycopg2.errors.ObjectInUse):
        outcome(server, tokens[1])
    server.sql("COMMIT PREPARED 'p'")
    assert outcome(server, tokens[1]) == "committed"


def test_what_cannot_be_answered_is_an_error(server):
    token = committed(server)
    for bad, cause in ((None, "no token"), ("", "no token"), (token + "'", "no token"), ("1-1-1-" + "9" * 30, "no token"),
                       ("1-" + token.partition("-")[2], "another database")):
        with pytest.raises(psycopg2.errors.InvalidParameterValue, match=cause):
            outcome(server, bad)
    with session(server) as cursor, pytest.raises(psycopg2.errors.InvalidTransactionTermination):
        cursor.execute("CALL gtm_commit.outcome(%s)", (token,))
    for _ in range(7):
        server.stop()
        server.start().sql(INSTALL)
        assert outcome(server, token) == "committed"
    server.stop()
    with pytest.raises(psycopg2.errors.InvalidParameterValue, match="more than seven"):
        outcome(server.start(), token)


def test_the_owner_can_dump_the_database_and_planted_functions_are_not_called(server):
    server.sql("CREATE FUNCTION public.unnest(text[]) RETURNS SETOF text LANGUAGE sql AS 'SELECT (1 / 0)::text';"
               "CREATE FUNCTION public.pg_sleep(numeric) RETURNS int LANGUAGE sql AS 'SELECT 1 / 0'")
    server.sql(INSTALL)
    with session(server) as cursor:
        assert outcome(server, first(cursor, WRITE)) == "aborted"
    dump = as_owner(group_servers.PG_BIN / "pg_dump", "-h", server.address, "-p", server.port, "-U", "app", "postgres")
    assert "setval('gtm_commit.ticket', 2, true)" in dump


def test_logical_decoding_sees_only_the_rows_and_no_lock_stays(server):
    server.sql("SELECT pg_create_logical_replication_slot('s', 'test_decoding')")
    with session(server) as cursor:
        first(cursor, WRITE)
        assert server.value("SELECT count(*) FROM pg_locks WHERE locktype = 'advisory'") == 0
        cursor.connection.commit()
    assert [line.split()[0] for line, in server.sql("SELECT data FROM pg_logical_slot_get_changes('s', NULL, NULL)")] == ["BEGIN", "table", "COMMIT"]


def test_a_new_installation_answers_no_earlier_token(server):
    token = committed(server)
    server.sql("DROP SCHEMA gtm_commit CASCADE")
    server.sql(INSTALL)
    server.stop()
    with pytest.raises(psycopg2.errors.InvalidParameterValue):
        outcome(server.start(), token)


def test_a_short_statement_timeout_still_gets_an_open_transaction_ended(server):
    server.sql("ALTER ROLE app SET statement_timeout = '300ms'")
    with session(server) as cursor:
        token = first(cursor, WRITE)

        def answer():
            with contextlib.suppress(psycopg2.errors.QueryCanceled):
                return outcome(server, token)
            return None
        assert wait_for(answer, "there is an answer") == "aborted"


def test_asking_shows_no_row_that_the_standbys_lack(server):
    with session(server) as cursor:
        lost = first(cursor, WRITE)
    set_standbys(server, "ANY 1 (walreceiver)")
    with concurrent.futures.ThreadPoolExecutor() as pool, session(server) as cursor:
        token, before = first(cursor, WRITE), server.value("SELECT count(*) FROM orders")
        commit = pool.submit(cursor.connection.commit)
        try:
            wait_for(lambda: server.value(WAITING), "the commit waits")
            aborted = pool.submit(outcome, server, lost)
            with pytest.raises(psycopg2.errors.ObjectInUse):
                outcome(server, token)
            assert server.value("SELECT count(*) FROM orders") == before and not commit.done() and not aborted.done()
        finally:
            server.kill()


def test_a_waiting_commit_is_spared_also_when_its_state_is_hidden(server):
    server.sql("ALTER ROLE app SET track_activities = off; CREATE ROLE helpdesk IN ROLE pg_signal_backend")
    with session(server) as idle:
        token = first(idle, WRITE)
        if int(server.value("SHOW server_version_num")) < 140000:  # it shows no wait events either, so nothing is known to be idle
            with pytest.raises(psycopg2.errors.ObjectInUse):
                outcome(server, token)
            idle.connection.close()
            assert outcome(server, token) == "aborted"
            return
        assert outcome(server, token) == "aborted"
    set_standbys(server, "ANY 1 (walreceiver)")
    with concurrent.futures.ThreadPoolExecutor() as pool, session(server) as cursor, session(server, "tester", autocommit=True) as other:
        token = first(cursor, WRITE)
        other.execute("SET ROLE helpdesk")
        commit = pool.submit(cursor.connection.commit)
        try:
            wait_for(lambda: server.value(WAITING), "the commit waits")
            asked = [pool.submit(outcome, server, token), pool.submit(first, other, "CALL gtm_commit.outcome(%s)", token)]
            wait_for(lambda: commit.done() or all(call.done() for call in asked), "both calls have ended")
            assert not commit.done() and [call.exception().pgcode for call in asked] == ["55006", "42501"]
        finally:
            server.kill()


def test_a_standby_that_is_only_potential_confirms_nothing(server):
    token = committed(server)
    with contextlib.ExitStack() as stack, concurrent.futures.ThreadPoolExecutor() as pool:
        standbys = [stack.enter_context(contextlib.closing(Server(address(52 + n), settings=f"{server.settings}\ncluster_name = s{n}")))
                    for n in range(2)]
        set_standbys(server, "FIRST 1 (s0, s1)")
        for standby in standbys:
            standby.create(server).start()
        wait_for(lambda: server.value("SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'") == 2, "both stream")
        receiver = standbys[0].value("SELECT pid FROM pg_stat_wal_receiver")
        send([receiver], signal.SIGSTOP)
        stack.callback(send, [receiver], signal.SIGCONT)
        asked = pool.submit(outcome, server, token)
        pid = wait_for(lambda: server.value(WAITING), "the call waits")
        wait_for(lambda: server.value("SELECT flush_lsn >= pg_current_wal_flush_lsn() FROM pg_stat_replication WHERE application_name = 's1'"),
                 "the second standby has it")
        server.sql("SELECT pg_cancel_backend(%s)", pid)
        with pytest.raises(psycopg2.OperationalError, match="have not confirmed"):
            asked.result()


def dsn_of(server):
    return f"host={server.address} port={server.port} user=app dbname=postgres"


def order(cursor):
    cursor.execute("INSERT INTO orders VALUES ('loop', 1)")


def test_the_loop_takes_no_cancelled_wait_for_a_commit_and_keeps_the_token(server):
    server.sql("ALTER ROLE app SET client_min_messages = error")
    set_standbys(server, "ANY 1 (walreceiver)")
    tokens = []
    with concurrent.futures.ThreadPoolExecutor() as pool:
        client = pool.submit(guides_loop(tokens, {}), dsn_of(server), order, patience_s=3)
        pid = wait_for(lambda: server.value(WAITING), "the commit waits")
        server.sql("SET synchronous_commit = local; REVOKE EXECUTE ON PROCEDURE gtm_commit.outcome FROM PUBLIC")
        server.sql("SELECT pg_cancel_backend(%s)", pid)
        with pytest.raises(TimeoutError, match=f"in doubt, with the token {tokens[0]}"):
            client.result()


def test_the_loop_reports_what_has_failed_for_certain(server):
    server.sql("CREATE TABLE seats (n int UNIQUE DEFERRABLE INITIALLY DEFERRED); GRANT ALL ON seats TO app")

    def swallow(cursor):
        order(cursor)
        with contextlib.suppress(psycopg2.DataError):
            cursor.execute("SELECT 1 / 0")
    with pytest.raises(psycopg2.errors.InFailedSqlTransaction):  # its COMMIT would roll back without an error
        guides_loop([], {})(dsn_of(server), swallow)
    with pytest.raises(psycopg2.errors.UniqueViolation):
        guides_loop([], {})(dsn_of(server), lambda cursor: cursor.execute("INSERT INTO seats VALUES (1), (1)"))


def test_through_pgbouncer_the_next_client_of_the_session_is_spared(server):
    pooler = Front("pool", 53)
    with contextlib.ExitStack() as stack:
        stack.callback(shutil.rmtree, pooler.dir)
        stack.callback(pooler.stop)
        (pooler.dir / "users").write_text('"app" ""\n')
        (pooler.dir / "ini").write_text(f"[databases]\npostgres = host={server.address} port={server.port} pool_size=2\n[pgbouncer]\n"
                                        f"listen_addr = {pooler.address}\nunix_socket_dir =\nauth_type = trust\nauth_file = users\n"
                                        "pool_mode = transaction\nquery_wait_timeout = 1\n")
        pooler.launch("pgbouncer", "ini")
        pooler.port = 6432
        wait_for(lambda: "process up" in (pooler.dir / "log").read_text(), "pgbouncer runs")
        with session(pooler) as gone, session(pooler) as other, session(pooler) as third:
            token, pid = first(gone, WRITE), first(gone, "SELECT pg_backend_pid()")
            gone.connection.commit()
            others = first(other, WRITE)
            assert first(other, "SELECT pg_backend_pid()") == pid and outcome(pooler, token) == "committed"
            orphan = first(third, WRITE)
            with pytest.raises(psycopg2.OperationalError):  # which the loop repeats
                outcome(pooler, orphan)
            assert "query_wait_timeout" in (pooler.dir / "log").read_text()
            other.connection.commit()
            assert (outcome(pooler, orphan), outcome(pooler, others)) == ("aborted", "committed")


def guides_loop(tokens, answers):
    """commit_once of the guide, with a psycopg2 that notes each token and its answer. Its clients connect one at a time, since
    they share the processors with etcd."""
    turn = threading.Lock()

    def connect(dsn):
        with turn:
            return psycopg2.connect(dsn, cursor_factory=Cursor)

    class Cursor(psycopg2.extensions.cursor):
        def fetchone(self):
            row = super().fetchone()
            if self.query.startswith(b"CALL"):
                answers[self.query.decode().split("'")[1]] = row[0]
            else:
                tokens.append(row[0])
            return row
    names = {}
    exec(next(block.text for block in blocks(DOCS / "guides" / "commit-outcome.md") if block.kind == "python"), names)
    names["psycopg2"] = types.SimpleNamespace(connect=connect, Error=psycopg2.Error)
    return names["commit_once"]


def stop_confirming(primary, standbys, chance):
    """No commit is acknowledged from now on. For each standby, either the primary stops sending, or the WAL waits in the network.
    Its agent stops too, because the WAL keeper would soon confirm in its place. Returns the processes to wake."""
    senders = dict(primary.sql("SELECT application_name, pid FROM pg_stat_replication"))
    pids = [senders[h.name] if chance.random() < 0.6 else h.value("SELECT pid FROM pg_stat_wal_receiver") for h in standbys]
    pids += [h.agent.process.pid for h in standbys]
    send(pids, signal.SIGSTOP)
    return pids


def test_each_transaction_is_committed_once_through_kills_and_failovers():
    wanted = int(os.environ.get("GTM_COMMITS_IN_DOUBT", 1000 if LONG else 100))
    tokens, answers, chance, kills, written = [], {}, random.Random(wanted), collections.Counter(), []
    commit_once = guides_loop(tokens, answers)
    with gtm_group(settings=f"max_connections = {CLIENTS * 2}", failover="{mode: auto, cooldown: 0s, after: 1.2s}") as group, \
            concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
        group.primary().sql(INSTALL + "CREATE TABLE payments (n int); GRANT ALL ON payments TO app")
        dsn = f"host={','.join(h.address for h in group.hosts)} port={PG_PORT} user=app dbname=postgres target_session_attrs=read-write " \
              "sslmode=disable gssencmode=disable"

        def pay(n, ready, start):
            def work(cursor):
                cursor.execute("INSERT INTO payments VALUES (%s)", (n,))
                ready.add(n)
                start.result()
            commit_once(dsn, work, patience_s=120)

        for turn in range(math.ceil(wanted / CLIENTS)):
            primary, ready, start = group.wait_whole(), set(), concurrent.futures.Future()
            tokens.clear()
            clients = [pool.submit(pay, n, ready, start) for n in range(len(written), len(written) + CLIENTS)]
            written += range(len(written), len(written) + CLIENTS)
            try:
                wait_for(lambda r=ready: len(r) == CLIENTS, "all clients are in their transactions")
                stopped = stop_confirming(primary, [h for h in group.hosts if h is not primary], chance)
            finally:
                start.set_result(None)
            wait_for(lambda: len(tokens) == CLIENTS, "all clients commit", every_s=0.001)
            (primary.kill_host if turn % 2 else primary.kill)()
            send(stopped, signal.SIGCONT)
            for client in clients:
                client.result()
            kills["failovers" if group.primary() is not primary else "restarts"] += 1
            primary.start_host()
        primary = group.wait_whole()
        assert sorted(n for n, in primary.sql("SELECT n FROM payments")) == written
        assert len(answers) >= wanted, "the kills have missed the commits"
        misleading = sum(answer == "aborted" and plain_status(primary, token) == "committed" for token, answer in answers.items())
        print(f"\n{dict(kills)}; {dict(collections.Counter(answers.values()))}; pg_xact_status alone is wrong for {misleading}")
