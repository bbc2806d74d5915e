# SPDX-License-Identifier: Apache-2.0
"""Monitors of kind mysql and tcp against real MariaDB and MySQL servers, and what the servers notice of them."""
import contextlib
import os
import signal
import socket
import subprocess
import tempfile

import pytest
from check_peers import Authority, expect_told, told
from database_checks import SECRET, expect_each, lend, wait_checks, watching
from harness import address, wait_for
from lengths import long
from mysql_harness import FLAVOURS, PORT, Host
from netns_harness import CLONE_NEWNET, LIBC

MYSQL = f"kind: mysql, port: {PORT}"
TCP = f"kind: tcp, port: {PORT}"
LOGIN = f"{MYSQL}, user: watcher, password: {{file: secret}}"
ERRORS = "SELECT COALESCE(SUM(COUNT_HANDSHAKE_ERRORS), 0) FROM performance_schema.host_cache"


@pytest.fixture(scope="module", name="pki")
def made_pki():
    with tempfile.TemporaryDirectory(prefix="gtm-pki-") as folder:
        pki = Authority(folder)
        pki.make("server", "DNS:db.example.com")
        pki.make("app", usage="clientAuth")
        yield pki


@pytest.fixture(scope="module", name="hosts")
def made_network():
    """A server counts a host's errors only if that is not 127.0.0.1, and has a name. Yields the file with the name."""
    with open("/proc/thread-self/ns/net", encoding="ascii") as outside, tempfile.NamedTemporaryFile("w") as hosts:
        if os.geteuid() != 0 or LIBC.unshare(CLONE_NEWNET):
            pytest.skip("needs root, for a network namespace")
        try:
            subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
            subprocess.run(["ip", "route", "add", "local", f"{address(0)}/24", "dev", "lo", "src", address(9), "table", "local"], check=True)
            os.chmod(hosts.name, 0o644)
            print(f"127.0.0.1 localhost\n{address(9)} checker", file=hosts, flush=True)
            yield hosts.name
        finally:
            LIBC.setns(outside.fileno(), CLONE_NEWNET)


@contextlib.contextmanager
def serving(flavour, hosts, number, pki=None):
    """Without a pki, the server offers no TLS."""
    settings = "performance_schema = ON\nmax_connect_errors = 1000\nconnect_timeout = 60\n"
    if pki:
        settings += "ssl_cert = ../server.pem\nssl_key = ../server.key\nssl_ca = ../ca.pem"
    else:
        settings += "skip_ssl" if flavour.startswith("mariadb") else "tls_version = ''"
    with contextlib.closing(Host("db", "us-east", address(number), [], "", flavour=flavour, settings=settings)) as host:
        host.prefix = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', hosts]
        if pki:
            lend(pki, host)
        host.create().start()
        with host.admin() as con, con.cursor() as cursor:
            cursor.execute("SET sql_log_bin = 0")
            cursor.execute("CREATE USER watcher IDENTIFIED BY %s", (SECRET,))
            cursor.execute(f"GRANT {'REPLICA MONITOR' if host.mariadb else 'REPLICATION CLIENT'} ON *.* TO watcher")
            cursor.execute("GRANT ALL ON app.* TO watcher")
        yield host


@pytest.fixture(scope="module", name="flavour", params=FLAVOURS)
def each_flavour(request):
    return request.param


@pytest.fixture(scope="module", name="primary")
def made_primary(flavour, hosts, pki):
    with serving(flavour, hosts, 11, pki) as host:
        yield host


@pytest.fixture(name="server")
def unblocked(primary):
    primary.sql("TRUNCATE performance_schema.host_cache")
    return primary


@contextlib.contextmanager
def changed(server, name, value):
    before = server.value(f"SELECT @@global.{name}")
    with server.admin() as con, con.cursor() as cursor:  # a full server would take no new session
        cursor.execute(f"SET GLOBAL {name} = %s", (value,))
        try:
            yield
        finally:
            cursor.execute(f"SET GLOBAL {name} = %s", (before,))


def errors_once_known(server, node):
    """A server may count the first tcp checks: if it greets late on a busy machine, and if it demands TLS."""
    def steady():
        before = server.value(ERRORS)
        wait_checks(node, "port", 5)
        return server.value(ERRORS) == before
    wait_for(steady, "the checks count no errors", shown=lambda: server.value(ERRORS))
    return server.value(ERRORS)


def test_logins_certificates_and_queries(server, pki):
    def tls(name="db.example.com", more=""):
        return f"tls: {{ca: {pki.path}, name: {name}{more}}}"
    server.sql("CREATE USER certified REQUIRE X509")
    server.sql("CREATE USER secure REQUIRE SSL")
    cases = {
        "bare": (MYSQL, "up", "the server takes logins"),
        "verified": (f"{LOGIN}, role: primary, {tls()}", "up", "primary"),
        "unverified": (f"{MYSQL}, user: secure", "up", "primary"),
        "client-cert": (f"{MYSQL}, user: certified, " + tls(more=f", cert: {pki.dir}/app.pem, key: {pki.dir}/app.key"), "up", "primary"),
        "no-cert": (f"{MYSQL}, user: certified, {tls()}", "down", "Access denied"),
        "other-name": (f"{LOGIN}, database: app, {tls('other.example.com')}", "down", "the certificate is for db.example.com"),
        "wrong": (f"{MYSQL}, user: watcher, password: {{file: wrong}}", "down", "Access denied for user 'watcher'"),
        "no-database": (f"{LOGIN}, database: none", "down", "Access denied for user 'watcher'@'%' to database 'none'"),
        "unreadable": (f"{MYSQL}, user: watcher, password: {{file: missing}}", "unknown", "not checked"),
        "nobody": ("kind: mysql", "down", "connection refused"),
        "value": (f"{LOGIN}, query: 'SELECT 6 * 7, 1 UNION SELECT 2, 3;', expect: {{answer: '42'}}", "up", 'primary; the query gave "42"'),
        "no-value": (f"{LOGIN}, query: 'SELECT NULL', expect: {{answer: '0'}}", "down", "primary; the query gave no value"),
        "writes": (f"{LOGIN}, database: app, query: 'DELETE FROM orders'", "down", "the query failed: Cannot execute statement in a READ ONLY"),
        "drops": (f"{LOGIN}, query: 'DROP TABLE app.orders'", "down", "the query failed: Cannot execute statement in a READ ONLY"),
        "escapes": (f"{LOGIN}, query: 'COMMIT; DELETE FROM app.orders'", "down", "the query failed: You have an error"),
        "large": (f"{LOGIN}, query: \"SELECT REPEAT('x', 200000)\"", "up", 'primary; the query gave "xxx'),
        "endless": (f"{LOGIN}, query: \"SELECT REPEAT('x', 2000000)\"", "down", "the answer is too long")}
    with watching({name: (keys, [server]) for name, (keys, *_) in cases.items()}) as node:
        expect_told(node, {name: wanted for name, (_, *wanted) in cases.items()})
        wait_checks(node, "other-name", 5)
        assert server.value(ERRORS) == 0


def test_no_check_counts_towards_blocking_the_host(server, pki):
    """None of these logs in, which would reset the count."""
    monitors = {"port": TCP, "greeting": f"{TCP}, expect: {{body: _password}}", "bare": MYSQL,
                "other-name": f"{LOGIN}, tls: {{ca: {pki.path}, name: other.example.com}}"}
    with watching({name: (keys, [server]) for name, keys in monitors.items()}) as node:
        errors_once_known(server, node)
        with changed(server, "require_secure_transport", 1):
            before = errors_once_known(server, node)
        server.signal(signal.SIGSTOP)
        try:
            expect_each(node, "port", "timeout no answer")
            wait_checks(node, "other-name", 5)
        finally:
            server.signal(signal.SIGCONT)
        expect_told(node, {"port": ("up", "connected"), "greeting": ("up", "expected text"), "bare": ("up", "the server takes logins")})
        wait_checks(node, "port", 5)
        assert server.value(ERRORS) == before


def test_a_full_server_is_down_and_one_that_blocks_this_host_is_not_checked(server):
    def fill(clients):
        """Also the place that is kept for an administrator."""
        link = clients.enter_context(socket.create_connection((server.address, PORT)))
        return link.recv(200)[4] == 0xff
    monitors = {"port": TCP, "sends": f"{TCP}, send: hello", "bare": MYSQL}
    with watching({name: (keys, [server]) for name, keys in monitors.items()}) as node:
        expect_told(node, dict.fromkeys(monitors, ("up", "")))
        with changed(server, "max_connections", 10), contextlib.ExitStack() as clients:
            wait_for(lambda: fill(clients) and set(told(node).values()) == {("down", "the server has too many connections (error 1040)")},
                     "the full server is down", every_s=0.05, shown=lambda: told(node))
        expect_told(node, dict.fromkeys(monitors, ("up", "")))
        with changed(server, "max_connect_errors", 3):  # the clients above have not logged in
            wait_for(lambda: all("not checked: the server has blocked this host" in text for _, text in told(node).values()),
                     "no check can be made", shown=lambda: told(node))
            wait_for(lambda: "error 1129" in str(node.get("/problems").items), "a problem names the block")
            assert "down" not in [health for health, _ in told(node).values()]
        for name in monitors:
            expect_each(node, name, "ok")


def test_sessions_do_no_harm(server):
    def sessions(more=""):
        return server.sql(f"SELECT id FROM information_schema.processlist WHERE user = 'watcher' {more}")

    def aborted():
        return server.value("SHOW GLOBAL STATUS LIKE 'Aborted_clients'")
    wait_for(lambda: not sessions(), "no session is left")
    before = aborted()
    with changed(server, "autocommit", 0), watching({"kept": (f"{LOGIN}, query: 'SELECT COUNT(*) FROM app.orders'", [server])}) as node:
        expect_each(node, "kept", 'ok gave "0"')
        with server.admin() as con, con.cursor() as cursor:
            cursor.execute("INSERT INTO app.orders VALUES ('test', 1)")
            con.commit()
            expect_each(node, "kept", 'ok gave "1"')
            cursor.execute("LOCK TABLES app.orders WRITE")
            expect_each(node, "kept", "timeout")
            waiting = wait_for(lambda: sessions("AND time >= 2"), "a query waits", every_s=0.1)
            wait_for(lambda: set(waiting) - set(sessions("AND time >= 2")), "the server ends it", every_s=0.1)
            assert len(sessions("AND time >= 1")) <= 4
        expect_each(node, "kept", "ok")
        wait_for(lambda: len(sessions()) == 1, "only one session is kept", every_s=0.1)
        assert aborted() == before
    wait_for(lambda: not sessions(), "no session is left")


def test_roles_and_lag(server, flavour, hosts, pki):
    with serving(flavour, hosts, 12) as replica:
        server.sql("CREATE USER blind")
        replica.follow(server)
        wait_for(lambda: replica.value("SELECT 1 FROM mysql.user WHERE user = 'blind'"), "the replica has the account")
        both = [server, replica]
        with watching({"writer": (f"{LOGIN}, role: primary", both), "lag": (f"{LOGIN}, max_lag: 1s", both),
                       "blind": (f"{MYSQL}, user: blind, max_lag: 1s", [replica]),
                       "verified": (f"{LOGIN}, tls: {{ca: {pki.path}}}", [replica])}) as node:
            expect_each(node, "lag", "ok primary", "ok standby, lag 0.0 s")
            expect_each(node, "blind", "local REPLICATION CLIENT")
            expect_each(node, "verified", "tls the server does not offer TLS")
            replica.sql("SET GLOBAL read_only = ON")
            expect_each(node, "writer", "ok primary", "role standby, wanted a primary")
            with replica.admin() as con, con.cursor() as cursor:
                cursor.execute("LOCK TABLES app.orders READ")
                server.sql("INSERT INTO app.orders VALUES ('late', 1)")
                expect_each(node, "lag", "ok primary", "answer wanted at most 1 s")
            expect_each(node, "lag", "ok", "ok")
            replica.sql("STOP REPLICA")
            expect_each(node, "lag", "ok", "answer lag unknown")
            replica.sql("SET GLOBAL read_only = OFF")
            expect_each(node, "writer", "ok primary", "ok primary")
            assert replica.value(ERRORS) == 0
            replica.kill()
            expect_each(node, "writer", "ok", "refused")
            source = f"MASTER TO MASTER_HOST = '{replica.address}', MASTER_PORT = {PORT}, MASTER_USER = 'copier'"
            server.sql("CHANGE " + (source if server.mariadb else "REPLICATION " + source.replace("MASTER", "SOURCE")))
            try:
                server.sql("START REPLICA")
                wait_for(lambda: server.replica()["Slave_IO_Running"] == "Connecting", "the writer cannot reach its source")
                wait_checks(node, "lag", 2)
                expect_each(node, "lag", "ok primary", "refused")
            finally:
                server.sql("STOP REPLICA")
                server.sql("RESET REPLICA ALL")


@long
def test_other_plugins_count_no_error(flavour, hosts):
    """An empty reply to ed25519 would be one."""
    with serving(flavour, hosts, 12) as server:
        if server.mariadb:
            server.sql("INSTALL SONAME 'auth_ed25519'")
            server.sql("CREATE USER other IDENTIFIED VIA ed25519 USING PASSWORD(%s)", SECRET)
            wanted = "down", "the server asks for client_ed25519"
        else:
            server.sql("CREATE USER other IDENTIFIED WITH sha256_password BY %s", SECRET)
            wanted = "up", "primary"
        with watching({"other": (f"{MYSQL}, user: other, password: {{file: secret}}", [server]), "port": (TCP, [server])}) as node:
            expect_told(node, {"other": wanted})
            before = errors_once_known(server, node)
            wait_checks(node, "other", 15)
            assert server.value(ERRORS) == before
