# SPDX-License-Identifier: Apache-2.0
"""Clients with SCRAM and TLS behind the pgbouncer that gtm configures."""
import concurrent.futures
import contextlib
import shutil
import signal
import subprocess
import time

import psycopg2
import pytest

from certs import make_pair
from group_harness import GROUP, Host
from group_poolers import Pgbouncer
from group_servers import PG_BIN, PG_PORT, give
from group_transaction_proxy import TransactionProxy, add_rule, answers, fixture_shared, value, wait_warm  # noqa: F401
from group_world import configured, fixture_group, frozen, long  # noqa: F401
from harness import lasts, wait_for

WRITER = {"target_session_attrs": "read-write"}


@pytest.fixture(scope="module", name="proxy")
def fixture_proxy(shared):
    with TransactionProxy(shared) as proxy:
        yield proxy
        print((proxy.dir / "log").read_text()[-6000:], proxy.agent.log_text()[-3000:])
        assert proxy.process.poll() is None


@pytest.fixture(name="unnamed")
def fixture_unnamed(group):
    """As gtmctl db proxy --pooling transaction sets it up without --role."""
    with TransactionProxy(group, "pool_size: 4, warm: 2", 47) as proxy:
        answers(proxy, group.primary().address)
        yield proxy


@pytest.fixture(name="without_library")
def fixture_without_library(group):
    group.primary().sql("ALTER ROLE shop SET session_preload_libraries = auto_explain")
    yield
    group.primary().sql("ALTER ROLE shop RESET session_preload_libraries")


@contextlib.contextmanager
def pgbench(proxy, name, *flags):
    """It prints an error for each client that fails."""
    (proxy.dir / name).write_text(f"BEGIN;\nINSERT INTO orders VALUES ('{name}', (random() * 1e18)::bigint);\n\\sleep 20 ms\nEND;\n\\sleep 80 ms\n")
    dsn = f"host={proxy.address} port={PG_PORT} user=shop password=secret dbname=postgres target_session_attrs=read-write"
    with subprocess.Popen([PG_BIN / "pgbench", "-n", "-T600", "-f", proxy.dir / name, *flags, dsn], stderr=subprocess.PIPE, text=True) as bench:
        def goes_on():
            primary, count = proxy.group.primary(), f"SELECT count(*) FROM orders WHERE writer = '{name}'"
            before = primary.value(count)
            wait_for(lambda: bench.poll() is not None or primary.value(count) > before + 3, f"{name} writes", every_s=0.2)
        try:
            goes_on()
            yield goes_on
        finally:
            bench.terminate()
        assert bench.stderr.read() == ""


@pytest.mark.parametrize("moves", [1, pytest.param(5, marks=long)])
def test_a_switchover_fails_no_request(group, proxy, moves):
    wait_warm(group, proxy)
    with pgbench(proxy, "prepared", "-c8", "-j8", "-Mprepared") as prepared, pgbench(proxy, "newcomers", "-C") as newcomers:
        for _ in range(moves):
            steps = group.run("switchover", "--to", group.standbys()[0].name)["steps"]
            assert "1 of 1 poolers hold their clients back" in [step["found"] for step in steps]
            prepared(), newcomers()
            group.wait_whole()
    wait_for(lambda: [key.split("/")[-2] for key in group.etcd.keys(f"group/{GROUP}/member/") if key.endswith("/logins")] == [group.primary().name],
             "only the primary publishes logins")
    assert " ERROR " not in (proxy.dir / "log").read_text()
    assert "SCRAM" not in group.etcd.get(f"group/{GROUP}/member/{group.primary()}/logins")


@long
@pytest.mark.parametrize("attempt", range(4))  # pgbouncer tries its next login at any moment within a third of a second
def test_readers_return_to_a_former_primary_without_an_error(group, proxy, attempt):
    home, away = group["us-east"], group["eu-west"]
    if group.primary() is not home:
        group.run("switchover", "--to", home.name)
        group.wait_whole()
    with proxy.connect(dbname="postgres_ro") as reader:
        wait_for(lambda: value(reader) == home.address, "readers are in their region")
        group.run("switchover", "--to", away.name)
        wait_for(lambda: value(reader) == home.address, "readers return to their region", every_s=0.005)


@long
def test_the_former_primary_ends_no_connection_of_the_readers(group, proxy):
    home, away = group["us-east"], group["eu-west"]
    if group.primary() is not home:
        group.run("switchover", "--to", home.name)
        group.wait_whole()
    with proxy.writes(), proxy.connect(dbname="postgres_ro") as reader:
        wait_for(lambda: '"shop"' in (group.etcd.get(f"group/{GROUP}/member/{home}/clients") or ""), "the agent has seen the writer", 60)
        group.run("switchover", "--to", away.name)
        group.wait_whole()
        wait_for(lambda: value(reader) == home.address, "readers return to their region", every_s=0.2)
        pid = value(reader, "SELECT pg_backend_pid()")
        with contextlib.closing(psycopg2.connect(host=home.address, port=PG_PORT, user="shop", password="secret", dbname="postgres")) as direct:
            direct.autocommit = True
            others = f"SELECT count(*) FROM pg_stat_activity WHERE pid = {value(direct, 'SELECT pg_backend_pid()')}"
            wait_for(lambda: home.value(others) == 0, "a direct client is sent away", 75, 0.5)
        lasts(1, lambda: home.value("SELECT count(*) FROM pg_stat_activity WHERE pid = %s", pid), "the pool's connection stays")


@long
@pytest.mark.parametrize("kind", ["proxy", "unnamed"])
def test_lag_ends_no_transaction_of_a_reader(group, request, kind):
    def has_left(con):
        with contextlib.suppress(psycopg2.OperationalError):
            return value(con) != home.address
        return True
    front, home = request.getfixturevalue(kind), group["us-east"]
    if group.primary() is home:
        group.run("switchover", "--to", group.standbys()[0].name)
        group.wait_whole()
    answers(front, home.address, dbname="postgres_ro")
    with group.writer(), front.connect(dbname="postgres_ro") as idle, front.connect(dbname="postgres_ro") as report:
        assert value(report, "BEGIN; SELECT host(inet_server_addr())") == value(idle) == home.address
        home.sql("SELECT pg_wal_replay_pause()")
        try:
            wait_for(lambda: has_left(idle), "an idle reader leaves", every_s=0.1)
            assert value(report, "SELECT host(inet_server_addr()), pg_sleep(8)") == home.address
            report.cursor().execute("COMMIT")
            wait_for(lambda: has_left(report), "the other leaves after its transaction", every_s=0.1)
        finally:
            home.sql("SELECT pg_wal_replay_resume()")


def test_a_failover_ends_only_open_transactions(group, proxy):
    old, warm = group.primary(), wait_warm(group, proxy)
    with proxy.connect() as idle, proxy.connect() as busy:
        value(busy, "BEGIN; SELECT 1")
        old.signal_host(signal.SIGSTOP)
        with pytest.raises(psycopg2.Error):
            value(busy)
        pid = value(idle, "INSERT INTO orders VALUES ('idle', 1) RETURNING pg_backend_pid()")
        new = group.primary(but=old)
        assert pid in warm[new] and proxy.answer(**WRITER) == new.address


@long
def test_a_failover_ends_open_transactions_although_no_file_can_be_written(group, proxy):
    wait_warm(group, proxy)
    old, mode = group.primary(), proxy.dir.stat().st_mode
    with proxy.connect() as busy, concurrent.futures.ThreadPoolExecutor() as threads:
        value(busy, "BEGIN; SELECT 1")
        proxy.dir.chmod(0o500)
        try:
            old.signal_host(signal.SIGSTOP)
            query = threads.submit(value, busy)
            wait_for(query.done, "the transaction ends")
        finally:
            proxy.dir.chmod(mode)
        assert isinstance(query.exception(), psycopg2.Error)
    group.primary(but=old)


def test_clients_wait_while_the_primary_restarts(group, proxy):
    wait_warm(group, proxy)
    primary = group.primary()
    with proxy.connect() as idle, configured(primary, "pre_auth_delay = 1"):  # as a distant login takes
        holds = proxy.agent.log_text().count("holds its writers")
        primary.kill()
        wait_for(lambda: proxy.agent.log_text().count("holds its writers") > holds, "the proxy holds its clients")
        assert value(idle) == group.primary().address


@long
def test_clients_are_held_until_the_pool_has_a_connection(group, proxy):
    wait_warm(group, proxy)
    primary = group.primary()
    hba = primary.data / "pg_hba.conf"
    rules = hba.read_text()
    with proxy.connect() as idle, concurrent.futures.ThreadPoolExecutor() as threads:
        holds = proxy.agent.log_text().count("holds its writers")
        hba.write_text(f"host all shop all reject\n{rules}")  # until the restart, only in the file
        try:
            primary.kill()
            wait_for(lambda: proxy.agent.log_text().count("holds its writers") > holds, "the proxy holds its clients")
            query = threads.submit(value, idle)
            wait_for(lambda: "primary" in map(Host.role, group.hosts), "a primary is open", every_s=0.05)
            concurrent.futures.wait([query], timeout=1.5)  # half of the time for which the proxy waits
        finally:
            hba.write_text(rules)
            primary.value("SELECT pg_reload_conf()")
        assert query.result() == group.primary().address


def test_a_busy_pool_opens_its_connections_in_parallel_after_a_restart(group):
    def began(con):
        return value(con, "BEGIN; SELECT backend_start FROM pg_stat_activity WHERE pid = pg_backend_pid()")
    group.primary().sql("CREATE ROLE nightly LOGIN PASSWORD 'secret' IN ROLE people")
    with TransactionProxy(group, "pool_size: 14, warm: 10, roles: [shop, nightly]", 46) as proxy, contextlib.ExitStack() as stack:
        wait_warm(group, proxy)
        answers(proxy, group.primary().address, user="nightly")  # a role that has no client left must not be waited for
        wait_for(lambda: all(h.value("SELECT count(*) FROM pg_stat_activity WHERE usename = 'nightly'") for h in group.hosts), "its pools are warm")
        primary, clients = group.primary(), [stack.enter_context(proxy.connect()) for _ in range(10)]
        with configured(primary, "pre_auth_delay = 1"), concurrent.futures.ThreadPoolExecutor(len(clients)) as threads:
            holds = proxy.agent.log_text().count("holds its writers")
            primary.kill()
            wait_for(lambda: proxy.agent.log_text().count("holds its writers") > holds, "the proxy holds its clients")
            starts = sorted(threads.map(began, clients))
        assert min(later - first for first, later in zip(starts, starts[3:])).total_seconds() < 1, "four logins must overlap"
        with pgbench(proxy, "refill", "-c4") as goes_on:
            wait_for(lambda: "min_pool_size=0 pool_size=1" in proxy.file.read_text(), "the extra pools are being closed")
            goes_on()
            assert sorted(value(con, "SELECT backend_start FROM pg_stat_activity WHERE pid = pg_backend_pid()") for con in clients) == starts
            for con in clients:
                value(con, "COMMIT; SELECT 1")
            wait_for(lambda: "extra" not in str(proxy.console("SHOW DATABASES")), "the extra pools are gone", every_s=0.2)
            goes_on()


def test_who_gets_in(group, unnamed):
    proxy = unnamed
    assert proxy.answer(sslmode="require", options="-c extra_float_digits=3") == group.primary().address
    assert "authentication failed" in proxy.answer(password="wrong")
    answers(proxy, "no pg_hba.conf entry", user="outsider")  # Until now, only the named role was published.
    assert "unsupported startup parameter" in proxy.answer(options="-c statement_timeout=1")
    path = proxy.answer("SELECT current_schemas(false)::text", options="-c search_path=pg_catalog,public")  # tracked since pgbouncer 1.26
    assert "unsupported startup parameter" in path or path == "{pg_catalog,public}"
    assert "not allowed" in proxy.answer(dbname="pgbouncer")
    inner = [{"dbname": row[0]} for row in proxy.console("SHOW DATABASES") if row[0].startswith("gtm.")]
    for keys in (inner[0], inner[-1], {"user": "boss"}, {"user": "app"}, {"user": "gtm_replication"}):
        assert "no authentication method" in proxy.answer(**keys), keys
    assert proxy.answer(dbname="postgres_ro") == next(h.address for h in group.hosts if h.region == "us-east")


def test_a_query_can_be_cancelled(group, proxy):
    with proxy.connect() as con, concurrent.futures.ThreadPoolExecutor() as threads:
        query = threads.submit(value, con, "SELECT pg_sleep(60)")
        wait_for(lambda: group.primary().value("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'"), "it runs")
        con.cancel()
        assert isinstance(query.exception(), psycopg2.errors.QueryCanceled) and value(con)


@pytest.mark.parametrize("dbname,change", [("postgres", "ADD COLUMN price int"), pytest.param("postgres_ro", "ALTER id TYPE bigint", marks=long)])
def test_prepared_statements_work_after_a_migration(group, proxy, dbname, change):
    def errors():
        dsn = f"host={proxy.address} port={PG_PORT} user=shop password=secret dbname={dbname}"
        return subprocess.run([PG_BIN / "pgbench", "-n", "-t1", "-Mprepared", "-f-", dsn], input=f"SELECT * FROM {table} WHERE id = :client_id;\n",
                              capture_output=True, text=True, check=False).stderr
    table = f"items_{dbname}"
    group.primary().sql(f"CREATE TABLE {table} (id int); GRANT SELECT ON {table} TO shop")
    wait_warm(group, proxy)
    wait_for(lambda: not errors(), "the table is there", every_s=0.2, shown=errors)
    reconnects = (proxy.dir / "log").read_text().count("RECONNECT")
    lasts(4, lambda: not errors() and (proxy.dir / "log").read_text().count("RECONNECT") == reconnects, "sound connections stay")
    group.primary().sql(f"ALTER TABLE {table} {change}")
    wait_for(lambda: not errors() and (proxy.dir / "log").read_text().count("RECONNECT") > reconnects, "it works again", every_s=0.2, shown=errors)


@long
def test_a_restore_does_not_hide_the_tables_for_good(group):
    with TransactionProxy(group, "pool_size: 1, warm: 1, roles: [shop]", 46) as own:
        answers(own, group.primary().address)
        assert own.answer("SELECT pg_catalog.set_config('search_path', '', false)") == ""  # as pg_dump's scripts begin
        answers(own, "found", sql="SELECT 'fo' || 'und', count(*) FROM orders")
        with own.connect() as con:
            restored = con.get_parameter_status("pgbouncer.version") and con.server_version >= 180000  # by pgbouncer, since 1.26
        if restored:
            lasts(12, lambda: own.answer() and "has left" not in str(own.shown()), "there is nothing to advise")
        else:
            wait_for(lambda: "has left its search_path" in str(own.shown()), "there is advice", every_s=0.2, shown=own.shown)


@long
def test_without_the_library_a_role_that_frees_its_statements_with_sql_returns_to_session_pooling(group, without_library):
    def deallocate(con):
        value(con, "BEGIN; SELECT 1")
        with pytest.raises(psycopg2.errors.InvalidSqlStatementName):
            value(con, "DEALLOCATE pdo_stmt_00000001")
    with TransactionProxy(group, number=46) as own:
        wait_warm(group, own)
        with contextlib.closing(psycopg2.connect(host=group.primary().address, port=PG_PORT, user="shop", password="secret",
                                                 dbname="postgres")) as direct:
            direct.autocommit = True
            deallocate(direct)
            lasts(12, lambda: own.answer() and "DEALLOCATE" not in str(own.shown()), "a client beside the proxy is not blamed")
        with own.connect() as pooled:
            deallocate(pooled)
            wait_for(lambda: own.answer() and "can lose committed rows" in str(own.shown()), "there is advice", every_s=0.2, shown=own.shown)
            with pytest.raises(psycopg2.OperationalError):
                value(pooled, "COMMIT; SELECT 1")
        own.agent.stop()
        own.stop()
        own.start()
        assert "can lose committed rows" in str(own.shown())
        answers(own, group.primary().address)
        assert_sessions_are_private(own)


def assert_sessions_are_private(proxy):
    """Has everything that pgbouncer's table of features rules out for transaction pooling."""
    state = ("SELECT (current_setting('work_mem') = '77MB')::int + (SELECT count(*) FROM pg_listening_channels())"
             " + (SELECT count(*) FROM pg_prepared_statements) + (SELECT count(*) FROM pg_cursors WHERE is_holdable)"
             " + (to_regclass('pg_temp.mine') IS NOT NULL)::int"
             " + (SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND objid = 77 AND pid = pg_backend_pid())")
    with proxy.connect() as one, proxy.connect() as other:
        pid = value(one, "SET work_mem = '77MB'; LISTEN news; PREPARE mine AS SELECT 1; DECLARE mine CURSOR WITH HOLD FOR SELECT 1;"
                         "CREATE TEMP TABLE mine (); SELECT pg_backend_pid(), pg_advisory_lock(77)")
        assert (value(other, state), value(one, state)) == (0, 6)
    wait_for(lambda: proxy.answer(f"SELECT count(*) FROM pg_locks WHERE pid = {pid} AND objid = 77") == 0, "the lock ends with its client")
    with proxy.connect() as one, proxy.connect() as other:
        assert (value(one, state), value(other, state)) == (0, 0)


def test_roles_that_are_not_named_keep_their_sessions_and_delay_no_switchover(group, unnamed):
    assert_sessions_are_private(unnamed)
    new = group.standbys()[0]
    with unnamed.connect() as con:
        value(con)
        pause = next(step for step in group.run("switchover", "--to", new.name)["steps"] if step["name"] == "pause")
        assert "still has connections" not in pause["found"] and not pause["found"].startswith("0 of")
        with pytest.raises(psycopg2.OperationalError):
            value(con)
    assert unnamed.answer(**WRITER) == new.address


CLIENTS = {
    "php": ("-r", """$db = new PDO("pgsql:" . $argv[1], "shop", "secret"); $db->beginTransaction();
                     $insert = $db->prepare("INSERT INTO orders VALUES ('php', ?)"); $insert->execute([1]); $insert = null;
                     exit($db->commit() ? 0 : 1);"""),
    "perl": ("-MDBI", "-e", """$db = DBI->connect("dbi:Pg:$ARGV[0]", "shop", "secret", {AutoCommit => 0});
                               $insert = $db->prepare("INSERT INTO orders VALUES ('perl', ?)"); $insert->execute($_) for 1..3; undef $insert;
                               exit !$db->commit;""")}


@pytest.mark.parametrize("kind", ["proxy", pytest.param("unnamed", marks=long)])
@pytest.mark.parametrize("program, rows", [("php", 1), ("perl", 3)])
def test_drivers_that_free_their_statements_with_sql_lose_no_row(group, request, kind, program, rows):
    if not shutil.which("php"):
        pytest.skip("PHP and DBD::Pg are missing: run deploy/install-deps --tools")
    front = request.getfixturevalue(kind)
    answers(front, group.primary().address)
    group.primary().sql(f"DELETE FROM orders WHERE writer = '{program}'")
    subprocess.run([program, *CLIENTS[program], f"host={front.address};port={PG_PORT};dbname=postgres"], check=True, timeout=30)
    assert group.primary().value("SELECT count(*) FROM orders WHERE writer = %s", program) == rows


def test_any_renamed_statement_can_be_freed_but_other_errors_stay(group, proxy):
    wait_warm(group, proxy)
    dsn = f"host={proxy.address} port={PG_PORT} user=shop password=secret dbname=postgres"
    subprocess.run([PG_BIN / "pgbench", "-n", "-t1", "-Mprepared", "-f-", dsn], text=True, check=True, timeout=30,
                   input="BEGIN;\nINSERT INTO orders VALUES ('freed', 1);\nDEALLOCATE \"P_1\";\nEND;\n")
    assert group.primary().value("SELECT count(*) FROM orders WHERE writer = 'freed'") == 1
    with contextlib.closing(group.primary().connect()) as direct:
        assert value(direct, "PREPARE dbdpg_1 AS SELECT; DEALLOCATE dbdpg_1; SELECT count(*) FROM pg_prepared_statements") == 0
        with pytest.raises(psycopg2.errors.InvalidSqlStatementName):
            value(direct, "DEALLOCATE mine")


@long
def test_with_the_library_a_role_that_frees_its_statements_with_sql_stays_pooled_by_transaction(group, proxy):
    wait_warm(group, proxy)
    with proxy.connect() as pooled:
        pooled.cursor().execute("BEGIN; INSERT INTO orders VALUES ('stays', 1)")
        pooled.cursor().execute("DEALLOCATE pdo_stmt_00000001")
        lasts(15, lambda: proxy.answer() and "DEALLOCATE" not in str(proxy.shown()), "the agent finds no fault")
        assert value(pooled, "COMMIT; SELECT count(*) FROM orders WHERE writer = 'stays'") == 1


@long
def test_clients_that_wait_for_a_session_cause_advice(unnamed):
    with concurrent.futures.ThreadPoolExecutor() as threads, contextlib.ExitStack() as stack:
        for _ in range(4):
            value(stack.enter_context(unnamed.connect()))
        fifth = threads.submit(unnamed.answer, "SELECT 5")
        wait_for(lambda: "raise --pool-size" in str(unnamed.shown()), "there is advice", every_s=0.2)
    assert fifth.result() == 5


@long
def test_a_proxy_that_pooled_all_roles_by_transaction_goes_on_doing_so(group, unnamed):
    unnamed.agent.stop()
    unnamed.stop()
    unnamed.file.write_text("[databases]" + unnamed.file.read_text().partition("[databases]")[2])  # as 0.3.0 wrote it
    for _ in range(2):
        unnamed.start()
        answers(unnamed, group.primary().address)
        assert [row[-2] for row in unnamed.console("SHOW POOLS") if row[:2] == ["postgres", "shop"]] == ["transaction"]
        unnamed.agent.stop()
        unnamed.stop()


def test_it_follows_roles_and_their_rights(group, unnamed):
    proxy, primary, name = unnamed, group.primary(), "all\", 'x' #é"
    role, keys = '"' + name.replace('"', '""') + '"', {"user": name, "password": "new", "sql": "SELECT 'I am ' || current_user"}
    primary.sql(f"CREATE ROLE {role} LOGIN PASSWORD 'secret' IN ROLE people")
    answers(proxy, primary.address, user=name)
    assert {row[-2] for row in proxy.console("SHOW POOLS") if row[1] == name} == {"session"}
    for lock, unlock in (("ALTER ROLE {} NOLOGIN", "ALTER ROLE {} LOGIN PASSWORD 'new'"),
                         ("ALTER ROLE {} VALID UNTIL '2001-01-01'", "DROP ROLE {0}; CREATE ROLE {0} LOGIN PASSWORD 'new' IN ROLE people")):
        primary.sql(lock.format(role))
        answers(proxy, "no authentication method", user=name)
        primary.sql(unlock.format(role))
        answers(proxy, f"I am {name}", **keys)
    assert "authentication failed" in proxy.answer(user=name)
    with proxy.connect(user=name, password="new") as con:
        add_rule(primary, f"host all {role} all reject")
        wait_for(lambda: "I am" not in proxy.answer(**keys) and "pg_hba.conf rejects" in (proxy.dir / "log").read_text(), "it is out", every_s=0.2)
        primary.sql(f"DROP ROLE {role}")
        wait_for(lambda: all(row[1] != name or row[5] == "unix" for row in proxy.console("SHOW CLIENTS")), "its clients are closed", every_s=0.2)
        with pytest.raises(psycopg2.Error):
            value(con)


def test_setting_a_password_again_disconnects_nobody(group, proxy):
    def lifetimes():
        return proxy.file.read_text().count("server_lifetime=3600 min_pool_size=2")
    wait_warm(group, proxy)
    new, usual = group.standbys()[0], lifetimes()
    with proxy.connect() as con:
        group.primary().sql("ALTER ROLE shop PASSWORD 'secret'")
        wait_for(lambda: "log in once" in str(proxy.shown()) and not lifetimes(), "there is advice", every_s=0.2)
        with frozen(proxy.agent):
            proxy.file.write_text(proxy.file.read_text().replace("server_lifetime=3600", "server_lifetime=1"))
            proxy.console("RELOAD")
            lasts(3, lambda: value(con), "the client works on when connections would have expired")
        group.run("switchover", "--to", new.name)
        assert value(con) == new.address
        with proxy.connect():
            wait_for(lambda: "log in once" not in str(proxy.shown()) and lifetimes() == usual, "a login ends it", every_s=0.2)
    group.wait_whole()
    wait_warm(group, proxy)


def test_warm_pools_do_not_keep_a_database_from_being_dropped(group, proxy):
    def dropped():
        with contextlib.suppress(psycopg2.errors.ObjectInUse):
            group.primary().sql('DROP DATABASE "new-shop"')
            return True
    group.primary().sql('CREATE DATABASE "new-shop" STRATEGY file_copy')
    wait_warm(group, proxy, "new-shop")
    wait_for(dropped, "it is dropped")
    answers(proxy, "no authentication method", dbname="new-shop")
    wait_for(lambda: "new-shop" not in proxy.file.read_text(), "its entries are gone")


def test_a_renewed_certificate_is_loaded(group, proxy):
    for name in make_pair(proxy.dir, "proxy"):
        give(proxy.dir / name)
    answers(proxy, group.primary().address, sslmode="verify-ca", sslrootcert=proxy.dir / "proxy.pem")


def test_the_owners_pgbouncer_gets_advice(group):
    with Pgbouncer(group) as pool:
        pool.console("SET server_tls_sslmode = disable")
        pool.console("SET pool_mode = session")
        wait_for(lambda: "sslmode = require; with pool_mode = session" in group.etcd.get(f"group/{GROUP}/pooler/{pool}"), "advice", every_s=0.2)


@long
def test_both_processes_restart_without_etcd(group, proxy):
    primary = group.primary()
    proxy.agent.kill()
    proxy.stop()
    proxy.start_pgbouncer()
    answers(proxy, primary.address)
    proxy.console("PAUSE postgres")
    with proxy.agent.without_etcd():
        wait_warm(group, proxy)


@long
def test_a_pgbouncer_that_started_with_an_old_file_is_corrected(group, proxy):
    proxy.agent.stop()
    proxy.stop()
    assert "cannot write through" in group.ctl("switchover", "run", GROUP, "--to", group.standbys()[0].name, "--yes").err
    new = group.wait_whole()
    proxy.start_pgbouncer()
    answers(proxy, "read-only", **WRITER)
    proxy.agent.start()
    answers(proxy, new.address, **WRITER)


@long
def test_it_verifies_the_members_as_their_dsn_demands(group, proxy):
    whole, ca = group.intent, proxy.dir / "members.pem"
    certificates = "".join((host.data / "server.pem").read_text() for host in group.hosts)
    ca.write_text(certificates)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(group, "intent", lambda *a, **kw: whole(*a, **kw).replace("port=", f"sslmode=verify-ca sslrootcert={ca} port=", 1))
        group.apply()
    wait_for(lambda: ["server_tls_sslmode", "verify-ca"] in [row[:2] for row in proxy.console("SHOW CONFIG")], "it verifies", every_s=0.2)
    answers(proxy, group.primary().address)
    ca.unlink()
    wait_for(lambda: "--server-ca" in str(proxy.shown()), "it says why it refuses", every_s=0.2)
    assert "no authentication method" in proxy.answer()
    ca.write_text(certificates)
    answers(proxy, group.primary().address)
    group.apply()


def test_new_settings_reach_warm_pools(group, proxy):
    for kind, name in (("database", "postgres"), ("role", "shop")):
        wait_warm(group, proxy)
        group.primary().sql(f"ALTER {kind} {name} SET search_path = public, of_{kind}")
        answers(proxy, f"of_{kind}", sql="SHOW search_path")
    group.primary().sql("ALTER ROLE shop SET TimeZone = 'Asia/Tokyo'")  # pgbouncer tracks it, and would restore the old one
    answers(proxy, "Asia/Tokyo", sql="SHOW TimeZone")


@long
def test_settings_that_change_during_a_login_fail_no_request(group, proxy):
    def states():
        return [row[4] for row in proxy.console("SHOW SERVERS") if row[5] == primary.address]
    wait_warm(group, proxy)
    primary = group.primary()
    with proxy.writes(), proxy.connect() as con, contextlib.closing(primary.connect()) as admin, configured(primary, "pre_auth_delay = 3"):
        admin.autocommit = True
        for size in "5MB", "6MB":
            admin.cursor().execute(f"ALTER ROLE shop SET work_mem = '{size}'")
            wait_for(lambda size=size: value(con, "SHOW work_mem") == size, "the setting arrives", every_s=0.1)
            wait_for(lambda: "new" in states(), "the next connection logs in", every_s=0.1)


@long
def test_writers_avoid_the_former_primary_if_no_file_can_be_written(group, proxy):
    wait_warm(group, proxy)
    new, mode = group.standbys()[0], proxy.dir.stat().st_mode
    with proxy.connect() as con, concurrent.futures.ThreadPoolExecutor() as threads:
        proxy.dir.chmod(0o500)
        try:
            assert "cannot write through" in group.ctl("switchover", "run", GROUP, "--to", new.name, "--yes").err
            query = threads.submit(value, con)
            group.wait_whole()
            wait_for(lambda: any(row[-1] == "1" for row in proxy.console("SHOW DATABASES")), "the relay is disabled", every_s=0.2)
        finally:
            proxy.dir.chmod(mode)
        assert query.result() == new.address


@long
def test_roles_that_cannot_be_published_cause_advice(group, proxy):
    with contextlib.closing(group.primary().connect()) as con:
        value(con, "BEGIN; LOCK pg_hba_file_rules; SELECT 1")
        wait_for(lambda: "revoked passwords" in str(proxy.shown()), "there is advice", every_s=0.5)
    wait_for(lambda: "revoked passwords" not in str(proxy.shown()), "the advice ends", every_s=0.5)


@long
def test_a_silent_proxy_keeps_its_roles(group, proxy):
    with TransactionProxy(group, "roles: [boss]", 46) as other:
        answers(other, group.primary().address, user="boss")
        with other.connect(user="boss") as con:
            other.agent.kill()
            time.sleep(63)  # Nothing shows that the primary's agent counts it as silent.
            assert '"boss"' in (proxy.dir / "logins").read_text()
            other.agent.start()
            other.wait_at(group.primary())
            assert value(con)
