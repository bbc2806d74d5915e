# SPDX-License-Identifier: Apache-2.0
"""Monitors of kind postgresql and redis against the real servers, and what the servers notice of them."""
import contextlib
import os
import shutil
import signal
import socket
import subprocess
import tempfile

import group_servers
import psycopg2
import pytest
import redis_harness
from check_peers import Authority, expect_told, told
from database_checks import SECRET, expect_each, lend, wait_checks, watching
from group_poolers import Front
from group_servers import PG_PORT
from gtmctl import printed
from harness import address, problem_names, wait_for
from lengths import long

PG = f"kind: postgresql, port: {PG_PORT}"
LOGIN = f"{PG}, user: watcher, password: {{file: secret}}"
REDIS = f"kind: redis, port: {redis_harness.PORT}"
OWNERS = f"{REDIS}, password: {{file: owners}}"
SESSIONS = "FROM pg_stat_activity WHERE application_name = 'gtm-monitor'"
UNSEEN_CHECKS = 36  # what gtmd saw of a server counts for 5 s and three intervals


@pytest.fixture(scope="module", name="pki")
def made_pki():
    with tempfile.TemporaryDirectory(prefix="gtm-pki-") as folder:
        pki = Authority(folder)
        pki.make("server", "DNS:db.example.com")
        pki.make("app", usage="clientAuth")
        yield pki


@pytest.fixture(scope="module", name="primary")
def made_primary(pki):
    with contextlib.closing(group_servers.Server(address(11))) as server:
        lend(pki, server)
        server.settings = f"ssl = on\nssl_cert_file = '{server.dir}/server.pem'\nssl_key_file = '{server.dir}/server.key'\n" \
                          f"ssl_ca_file = '{server.dir}/ca.pem'"
        (server.create().data / "pg_hba.conf").write_text(
            "hostssl template1 app all cert\n" + group_servers.HBA + "host all watcher all scram-sha-256\n")
        server.start().sql("CREATE ROLE watcher LOGIN PASSWORD %s IN ROLE pg_read_all_stats", SECRET)
        yield server


@contextlib.contextmanager
def hidden(server):
    """The server rejects the monitors' user, and its standbys go on streaming."""
    hba = server.data / "pg_hba.conf"
    rules, loaded = hba.read_text(), server.value("SELECT pg_conf_load_time()")
    hba.write_text("host all watcher all reject\n" + rules)
    try:
        server.sql("SELECT pg_reload_conf()")
        wait_for(lambda: server.value("SELECT pg_conf_load_time()") > loaded, "the rule is in force")
        wait_for(lambda: not server.sql(f"SELECT pg_terminate_backend(pid) {SESSIONS}"), "no monitor is logged in")
        yield
    finally:
        hba.write_text(rules)
        server.sql("SELECT pg_reload_conf()")


def test_postgresql_logins_certificates_and_queries(primary, pki):
    def tls(name="db.example.com", more=""):
        return f"tls: {{ca: {pki.path}, name: {name}{more}}}"
    cases = {
        "bare": (PG, "up", "the server takes logins"),
        "scram": (f"{LOGIN}, role: primary, {tls()}", "up", "primary"),
        "client-cert": (f"{PG}, user: app, database: template1, " + tls(more=f", cert: {pki.dir}/app.pem, key: {pki.dir}/app.key"), "up", ""),
        "other-name": (f"{LOGIN}, {tls('other.example.com')}", "down", "the certificate is for db.example.com"),
        "wrong": (f"{PG}, user: watcher, password: {{file: wrong}}", "down", "password authentication failed"),
        "not-from-env": (f"{PG}, user: watcher", "down", "the server wants a password"),
        "unreadable": (f"{PG}, user: watcher, password: {{file: missing}}", "unknown", "not checked"),
        "nobody": ("kind: postgresql, port: 15431", "down", "connection refused"),
        "value": (f"{LOGIN}, query: 'SELECT 6 * 7;', expect: {{answer: '42'}}", "up", 'primary; the query gave "42"'),
        "no-row": (f"{LOGIN}, query: 'SELECT 1 WHERE false', expect: {{answer: '1'}}", "down", "primary; the query gave no value"),
        "writes": (f"{PG}, user: app, query: 'DELETE FROM orders'", "down", "the query failed: cannot execute DELETE in a read-only"),
        "escapes": (f"{PG}, user: app, query: 'COMMIT; DELETE FROM orders'", "down", "the query failed: cannot insert multiple"),
        "large": (f"{LOGIN}, query: 'SELECT repeat(chr(120), 200000)'", "up", 'primary; the query gave "xxx'),
        "endless": (f"{LOGIN}, query: 'SELECT generate_series(1, 1e9::int)'", "down", "the answer is too long")}
    with watching({name: (keys, [primary]) for name, (keys, *_) in cases.items()}) as node:
        expect_told(node, {name: wanted for name, (_, *wanted) in cases.items()})
        assert "CheckNotMade" in problem_names(node) and 'gave "42"' in printed(node, "health", "list")


def test_postgresql_is_not_harmed(primary):
    def logged(text):
        return primary.log.read_text()[start:].count(text)
    start = len(primary.log.read_text())
    with watching({"kept": (f"{PG}, user: app, timeout: 400ms, query: 'SELECT count(*) FROM orders'", [primary]),
                   "denied": (f"{LOGIN}, database: none", [primary]), "bare": (PG, [primary])}) as node:
        expect_each(node, "kept", "ok")
        kept = wait_for(lambda: primary.sql(f"SELECT pid {SESSIONS} AND usename = 'app' AND state = 'idle'"), "a session is kept")
        with contextlib.closing(psycopg2.connect(host=str(primary.dir), port=PG_PORT, user="tester", dbname="postgres")) as con:
            con.cursor().execute("LOCK orders")
            wait_for(lambda: told(node)["kept"][0] == "down" and logged("statement timeout"), "the server ends a query that waits")
            wait_checks(node, "kept", 5)
            assert primary.value(f"SELECT count(*) {SESSIONS} AND usename = 'app'") <= 4
            assert not primary.sql(f"SELECT 1 {SESSIONS} AND pid = %s", kept[0][0])
        expect_each(node, "kept", "ok")
        rejections = ('"none" does not exist', 'user "gtm", database "postgres", no encryption')
        before = list(map(logged, rejections))
        wait_checks(node, "denied", 8)
        assert all(0 < count and logged(text) - count <= 4 for text, count in zip(rejections, before)), "logins are tried less and less often"
        expect_each(node, "bare", "ok the server takes logins")
    wait_for(lambda: not primary.sql(f"SELECT 1 {SESSIONS}"), "no session is left")


def test_a_database_that_takes_no_new_client_is_down(primary):
    primary.sql("CREATE DATABASE crowded")
    primary.sql("CREATE ROLE single LOGIN")
    hba = primary.data / "pg_hba.conf"
    hba.write_text("host all single all trust\n" + hba.read_text())
    primary.sql("SELECT pg_reload_conf()")
    with contextlib.closing(redis_harness.Server(address(21))) as redis:
        redis.create().start()
        monitors = {"redis": (OWNERS, [redis]), "pg": (f"{LOGIN}, database: crowded", [primary]), "single": (f"{PG}, user: single", [primary])}
        with watching(monitors) as node, contextlib.closing(redis_harness.Client(redis.address)) as admin:
            expect_told(node, dict.fromkeys(monitors, ("up", "")))
            # The monitors' own sessions take the last places.
            admin("CONFIG", "SET", "maxclients", 2)
            primary.sql("ALTER DATABASE crowded CONNECTION LIMIT 1")
            primary.sql("ALTER ROLE single CONNECTION LIMIT 1")
            expect_told(node, {"redis": ("down", ""), "pg": ("down", "too many connections for database")})
            wait_for(lambda: 'too many connections for role "single"' in primary.log.read_text(), "a second login of that user is refused")
            wait_checks(node, "single", 3)
            expect_told(node, {"redis": ("down", ""), "pg": ("down", ""), "single": ("up", "")})
            admin("CONFIG", "SET", "maxclients", 100)
            primary.sql("ALTER DATABASE crowded CONNECTION LIMIT -1")
            expect_told(node, dict.fromkeys(monitors, ("up", "")))


def test_a_full_server_is_recognised_in_another_language():
    with contextlib.closing(group_servers.Server(address(12))) as server:
        server.settings, server.prefix = "lc_messages = 'C.UTF-8'", ["env", "LANGUAGE=de"]
        server.create()
        hba = server.data / "pg_hba.conf"
        hba.write_text("host all app all trust\n" + hba.read_text())
        server.start()
        if "Datenbanksystem" not in server.log.read_text():
            pytest.skip("this PostgreSQL does not translate its messages under C.UTF-8")
        server.sql("CREATE DATABASE crowded CONNECTION LIMIT 0")
        with watching({"pg": (f"{PG}, user: app, database: crowded, role: primary", [server])}) as node:
            expect_each(node, "pg", "role too many connections: zu viele")


def test_postgresql_roles_and_lag_through_a_cascade(primary):
    with contextlib.closing(group_servers.Server(address(12))) as middle, contextlib.closing(group_servers.Server(address(13))) as last:
        middle.create(primary).start()
        last.settings = "wal_receiver_timeout = 1h"  # it never notices by itself that its upstream is silent
        last.create(middle).start()
        servers = [primary, middle, last]
        with watching({"writer": (f"{LOGIN}, role: primary", servers), "all": (f"{LOGIN}, max_lag: 1s", servers),
                       "readers": (f"{LOGIN}, role: standby, max_lag: 1s", [middle, last])}, pools={"writer": "panic: 50%"}) as node:
            expect_each(node, "writer", "ok primary", "role standby, wanted a primary", "role standby")
            wait_checks(node, "all", 6)  # the primary is idle for longer than max_lag
            expect_each(node, "all", "ok primary", "ok lag 0.0 s", "ok lag 0.0 s")
            health = [node.get(f"/pools/writer/endpoints/e{i}").item["health"] for i in range(3)]
            assert health == ["up", "down", "down"] and "PanicHeld" not in problem_names(node), "no panic doubts a role"
            sender = middle.value("SELECT pid FROM pg_stat_replication")
            with hidden(primary):
                os.kill(sender, signal.SIGSTOP)  # only its sibling shows that the last standby is behind
                try:
                    primary.sql("INSERT INTO orders VALUES ('unseen', 1)")
                    expect_each(node, "all", "answer rejects connection", "ok standby", "answer wanted at most 1 s")
                finally:
                    os.kill(sender, signal.SIGCONT)
            expect_each(node, "readers", "ok", "ok")
            middle.sql("ALTER SYSTEM SET primary_conninfo = ''")
            middle.sql("SELECT pg_reload_conf()")
            expect_each(node, "readers", "answer it has no upstream", "answer wanted at most 1 s")
            middle.sql("SELECT pg_promote(false)")
            expect_each(node, "writer", "ok primary", "ok primary", "role standby")


@pytest.fixture(name="standby")
def made_standby(primary):
    with contextlib.closing(group_servers.Server(address(14))) as server:
        yield server.create(primary).start()


def test_postgresql_no_failure_hides_a_role(primary, standby):
    with watching({"writer": (f"{LOGIN}, role: primary, query: 'SELECT pg_current_wal_lsn()'", [primary, standby]),
                   "denied": (f"{PG}, user: watcher, password: {{file: wrong}}, role: primary", [standby])},
                  pools={"denied": "panic: 50%"}) as node:
        expect_each(node, "writer", "ok primary; the query gave", "role standby, wanted a primary")
        expect_each(node, "denied", "role password authentication failed")
        wait_for(lambda: node.get("/pools/denied/endpoints/e0").item["health"] == "down", "no panic holds a server of unknown role")

        def spared():
            """Logins that began before the role was known still bring the query, and a busy server gets to them late."""
            before = standby.log.read_text().count("recovery is in progress")
            wait_checks(node, "writer", 3)
            return standby.log.read_text().count("recovery is in progress") == before
        wait_for(spared, "a server with the wrong role is spared the query")
        standby.sql("SELECT pg_promote(false)")
        expect_each(node, "writer", "ok", "ok primary; the query gave")


def test_postgresql_under_the_defaults_of_a_role(primary, standby):
    defaults = {"default_transaction_isolation": "serializable", "default_transaction_deferrable": "on", "search_path": "shadow, pg_catalog",
                "standard_conforming_strings": "off", "IntervalStyle": "iso_8601", "DateStyle": "German", "extra_float_digits": "-15",
                "transform_null_equals": "on", "client_min_messages": "debug5", "idle_in_transaction_session_timeout": "'10s'"}
    primary.sql("CREATE SCHEMA shadow; GRANT USAGE ON SCHEMA shadow TO PUBLIC; CREATE VIEW shadow.pg_stat_wal_receiver AS SELECT 1;"
                "CREATE FUNCTION shadow.pg_is_in_recovery() RETURNS bool LANGUAGE sql AS 'SELECT false'")
    primary.sql("; ".join(f"ALTER ROLE watcher SET {name} = {value}" for name, value in defaults.items()))
    try:
        wait_for(lambda: standby.value("SELECT count(*) FROM pg_db_role_setting"), "the standby has the defaults")
        with watching({"lag": (f"{LOGIN}, max_lag: 10s, query: 'SELECT 1'", [primary, standby]), "role": (LOGIN, [standby])}) as node:
            expect_each(node, "lag", "ok primary", "ok standby, lag")
            expect_each(node, "role", "ok standby")
        assert "nonstandard use" not in standby.log.read_text()
    finally:
        primary.sql("ALTER ROLE watcher RESET ALL")


def test_a_pgbouncer_that_takes_no_client_is_down():
    pooler = Front("pooler", 41)
    with contextlib.ExitStack() as stack:
        stack.callback(shutil.rmtree, pooler.dir)
        stack.callback(pooler.stop)
        (pooler.dir / "users").write_text('"app" ""\n')
        (pooler.dir / "ini").write_text(
            f"[databases]\npostgres = host={pooler.address} port=1\n[pgbouncer]\nlisten_addr = {pooler.address}\nlisten_port = {PG_PORT}\n"
            "unix_socket_dir =\nauth_type = trust\nauth_file = users\nmax_client_conn = 3\nclient_login_timeout = 0\n")
        pooler.launch("pgbouncer", "ini")
        with watching({"bare": (PG, [pooler])}) as node:
            expect_each(node, "bare", "ok the server takes logins")
            with contextlib.ExitStack() as clients:
                for _ in range(4):
                    clients.enter_context(socket.create_connection((pooler.address, PG_PORT)))
                expect_each(node, "bare", "answer too many connections: no more connections allowed (max_client_conn)")
            expect_each(node, "bare", "ok")


def test_postgresql_lag_beside_a_clone_and_without_the_grant(primary, standby):
    with contextlib.closing(group_servers.Server(address(12))) as clone:
        shutil.copy(primary.data / "pg_hba.conf", clone.create().data)
        clone.start().sql("CREATE ROLE watcher LOGIN PASSWORD %s", SECRET)
        while clone.value("SELECT pg_switch_wal() - '0/0'") <= primary.value("SELECT pg_current_wal_lsn() - '0/0' + 1e6"):
            clone.sql("SELECT pg_create_restore_point('ahead')")
        with watching({"shards": (f"{LOGIN}, max_lag: 200ms", [primary, standby, clone]),
                       "blind": (f"{PG}, user: app, max_lag: 1s", [standby])}) as node:
            wait_checks(node, "shards", 4)
            expect_each(node, "shards", "ok primary", "ok lag 0.0 s", "ok primary")
            with hidden(primary):
                wait_checks(node, "shards", UNSEEN_CHECKS)
                expect_each(node, "shards", "answer rejects connection", "ok lag 0.0 s", "ok primary")
            standby.sql("ALTER SYSTEM SET primary_conninfo = ''")
            standby.sql("SELECT pg_reload_conf()")
            expect_each(node, "shards", "ok", "answer it has no upstream")
            wait_checks(node, "blind", 3)
            expect_each(node, "blind", "local GRANT pg_read_all_stats TO app")


@long
def test_postgresql_behind_a_pooler_frozen_full_and_starting(primary):
    with contextlib.closing(group_servers.Server(address(12), settings="max_connections = 8\nhot_standby = off")) as other, \
            contextlib.ExitStack() as stack:
        pooler = Front("pooler", 41)
        stack.callback(shutil.rmtree, pooler.dir)
        stack.callback(pooler.stop)
        (pooler.dir / "users").write_text('"app" ""\n')
        (pooler.dir / "ini").write_text(
            f"[databases]\npostgres = host={primary.address} port={PG_PORT}\n[pgbouncer]\nlisten_addr = {pooler.address}\n"
            f"listen_port = {PG_PORT}\nunix_socket_dir =\nauth_type = trust\nauth_file = users\npool_mode = transaction\n")
        pooler.launch("pgbouncer", "ini")
        other.create().start()
        with watching({"pooled": (f"{PG}, user: app, max_lag: 1s, query: 'SELECT 1'", [pooler]), "other": (f"{PG}, user: app", [other]),
                       "bare": (PG, [other])}) as node:
            expect_each(node, "pooled", 'ok primary; the query gave "1"')
            expect_each(node, "other", "ok")
            other.signal(signal.SIGSTOP)
            expect_each(node, "other", "timeout no answer")
            files = len(os.listdir(f"/proc/{node.process.pid}/fd"))
            wait_checks(node, "other", 10)
            assert len(os.listdir(f"/proc/{node.process.pid}/fd")) <= files + 8, "a server that hangs is not filled with sessions"
            other.signal(signal.SIGCONT)
            expect_each(node, "other", "ok")
            other.sql("ALTER ROLE app CONNECTION LIMIT 0")
            other.sql(f"SELECT pg_terminate_backend(pid) {SESSIONS}")
            expect_each(node, "other", "answer too many connections")
            other.stop()
            (other.data / "standby.signal").touch()
            starting = subprocess.Popen([*group_servers.AS_OWNER, group_servers.PG_BIN / "postgres", "-D", other.data], cwd="/")
            stack.callback(starting.wait)
            stack.callback(other.kill)
            expect_each(node, "bare", "answer the database system is")


def test_redis_logins_roles_lag_and_states(pki):
    with contextlib.closing(redis_harness.Server(address(21))) as first, contextlib.closing(redis_harness.Server(address(22))) as second:
        lend(pki, first)
        first.create(more=f"tls-port 16380\ntls-cert-file {first.dir}/server.pem\ntls-key-file {first.dir}/server.key\n"
                          f"tls-ca-cert-file {first.dir}/ca.pem\nbusy-reply-threshold 10\nenable-debug-command yes\n").start()
        second.create(first).start()
        first.ask("ACL", "SETUSER", "pinger", "on", ">wrong-s3cret", "+ping")
        first.ask("SET", "state", "open")
        secure = f"kind: redis, port: 16380, password: {{file: owners}}, tls: {{ca: {pki.path}, name: db.example.com"
        cases = {
            "bare": (REDIS, "up", "the server takes logins"),
            "no-login": (f"{REDIS}, role: primary", "down", "NOAUTH"),
            "wrong": (f"{REDIS}, password: {{file: wrong}}", "down", "the login failed: WRONGPASS"),
            "acl": (f"{REDIS}, user: pinger, password: {{file: wrong}}", "up", "the server answers"),
            "acl-role": (f"{REDIS}, user: pinger, password: {{file: wrong}}, role: primary", "down", "NOPERM"),
            "value": (f"{OWNERS}, query: get state, expect: {{answer: open}}", "up", 'the server answers; the query gave "open"'),
            "other-db": (f"{OWNERS}, database: '1', query: EXISTS state, expect: {{answer: '1'}}",
                         "down", 'the server answers; the query gave "0"'),
            "tls": (f"{secure}, cert: {pki.dir}/app.pem, key: {pki.dir}/app.key}}", "up", ""),
            "no-cert": (f"{secure}}}", "down", "")}
        with watching({"lag": (f"{OWNERS}, role: standby, max_lag: 1s", [first, second]),
                       "writer": (f"{OWNERS}, role: primary, query: HLEN state", [first, second]),
                       **{name: (keys, [first]) for name, (keys, *_) in cases.items()}}) as node:
            expect_told(node, {name: wanted for name, (_, *wanted) in cases.items()})
            expect_each(node, "lag", "role primary, wanted a standby", "ok standby, lag 0.0 s")
            expect_each(node, "writer", "answer WRONGTYPE", "role standby, wanted a primary")
            second.ask("REPLICAOF", first.address, 1)
            expect_each(node, "lag", "role", "answer it has no upstream")
            second.ask("CONFIG", "SET", "replica-serve-stale-data", "no")
            expect_each(node, "lag", "role", "answer MASTERDOWN")
            with contextlib.closing(redis_harness.Client(first.address)) as client:
                client.socket.sendall(b'EVAL "while true do end" 0\r\n')
                expect_each(node, "value", "answer BUSY")
                first.ask("SCRIPT", "KILL")
            expect_each(node, "value", "ok")
            first.ask("CONFIG", "SET", "key-load-delay", 300000, "loading-process-events-interval-bytes", 1024)
            first.ask("MSET", *(word for n in range(100) for word in (n, os.urandom(1024).hex())))
            with contextlib.closing(redis_harness.Client(first.address)) as client:
                client.socket.sendall(b"DEBUG RELOAD\r\n")
                expect_each(node, "value", "answer LOADING")
            first.kill()
            expect_each(node, "value", "refused")
