# SPDX-License-Identifier: Apache-2.0
"""A pgbouncer and its agent in front of a Group, as gtmctl db proxy --pooling transaction sets them up. A context."""
import concurrent.futures
import contextlib
import re
import shutil
import subprocess
import threading

import psycopg2
import pytest

from certs import make_pair
from group_harness import Group, group_cluster
from group_poolers import Front, PoolerAgent, Proxy
from group_servers import PG_PORT, give
from harness import TOOLS, find_program, wait_for


def new_pgbouncer():
    """The path of the one on PATH, or of 1.24 if that is older. Skips the test without one."""
    for path in (find_program("pgbouncer"), shutil.which(TOOLS / "pgbouncer-1.24/bin/pgbouncer")):
        if path and [int(n) for n in re.findall(r"\d+", subprocess.check_output([path, "--version"], text=True))[:2]] >= [1, 24]:
            return str(path)
    return pytest.skip("pgbouncer 1.24 or later is missing: run deploy/install-deps --tools")


class TransactionProxy(Proxy):
    def __init__(self, group, keys="pool_size: 6, warm: 2, roles: [shop]", number=45):  # pylint: disable=super-init-not-called
        self.program = new_pgbouncer()
        Front.__init__(self, f"app{number}-transaction", number)
        self.group, self.file = group, self.dir / "pgbouncer.ini"
        self.agent = PoolerAgent(self, group.etcd.urls)
        shutil.copy(group.hosts[0].dir / "secret.key", self.dir)
        for name in ("secret.key", *make_pair(self.dir, "proxy")):
            give(self.dir / name)
        keys += ", cert: proxy.pem, key: proxy.key"
        head = self.agent.config.read_text().partition("file: ")[0]
        self.agent.config.write_text(f"{head}file: pgbouncer.ini, proxy: {{pooling: transaction, listen: '{self.address}:{PG_PORT}', {keys}}}}}]}}\n"
                                     "secret_key: {file: secret.key}\n")

    def start_pgbouncer(self):
        wait_for(self.file.exists, "the agent has written pgbouncer's configuration")
        self.launch(self.program, self.file)

    def start(self):
        self.agent.start()
        self.start_pgbouncer()
        self.wait_at(self.group.primary())

    def connect(self, port=PG_PORT, dbname="postgres", user="shop", password="secret", **keys):
        con = psycopg2.connect(host=self.address, port=port, user=user, password=password, dbname=dbname, connect_timeout=30, **keys)
        con.autocommit = True
        return contextlib.closing(con)

    def answer(self, sql="SELECT host(inet_server_addr())", **keys):
        """The first value, or the error's text."""
        try:
            with self.connect(**keys) as con, con.cursor() as cursor:
                cursor.execute(sql)
                return cursor.fetchone()[0]
        except psycopg2.Error as error:
            return str(error)

    @contextlib.contextmanager
    def writes(self):
        """One client, none of whose writes may fail. Yields a function that waits until that host takes them."""
        def write():
            with self.connect() as con, con.cursor() as cursor:
                while not ended.wait(0.05):
                    cursor.execute("INSERT INTO orders VALUES ('pooled', (random() * 1e18)::bigint) RETURNING host(inet_server_addr())")
                    servers.append(cursor.fetchone()[0])

        def served(host):
            wait_for(lambda: client.done() and client.result() or servers[-1:] == [host.address], f"{host} takes the writes")
        ended, servers = threading.Event(), []
        with concurrent.futures.ThreadPoolExecutor() as threads:
            client = threads.submit(write)
            try:
                served(self.group.primary())
                yield served
            finally:
                ended.set()
            client.result()


def add_rule(host, rule):
    hba = host.data / "pg_hba.conf"
    hba.write_text(f"{rule}\n{hba.read_text()}")
    host.sql("SELECT pg_reload_conf()")


@pytest.fixture(scope="module", name="shared")
def fixture_shared():
    new_pgbouncer()
    with group_cluster() as world, Group(world) as group:
        group.found()
        for host in group.hosts:
            for name in make_pair(host.data, "server"):
                give(host.data / name).chmod(0o600)
            with open(host.data / "postgresql.conf", "a") as conf:
                conf.write("ssl = on\nssl_cert_file = 'server.pem'\n")
            add_rule(host, "host all +people all scram-sha-256")
        # A proxy changes its TLS settings when the owner's certificate has replaced gtm's, and that must not fall into a test's move.
        wait_for(lambda: all(host.value("SHOW ssl_cert_file") == "server.pem" for host in group.hosts), "the owner's certificates are in use")
        group.primary().sql("CREATE ROLE people IN ROLE app; CREATE ROLE shop LOGIN PASSWORD 'secret' IN ROLE people;"
                            "CREATE ROLE boss LOGIN SUPERUSER PASSWORD 'secret' IN ROLE people; CREATE ROLE outsider LOGIN PASSWORD 'secret'")
        yield group


def answers(proxy, text, **keys):
    wait_for(lambda: text in proxy.answer(**keys), f"the answer to {keys} is {text}", every_s=0.2, shown=lambda: proxy.answer(**keys))


def wait_warm(group, proxy, dbname="postgres"):
    """Returns the sessions' pids for each host."""
    def pids():
        found = {h: h.value("SELECT array_agg(pid) FROM pg_stat_activity JOIN pg_stat_ssl USING (pid) WHERE ssl AND usename = 'shop' "
                            "AND datname = %s", dbname) or [] for h in group.hosts}
        return all(len(some) >= 2 for some in found.values()) and found
    answers(proxy, group.primary().address, dbname=dbname)
    return wait_for(pids, "every member has a warm pool with TLS", every_s=0.2)


def value(con, sql="SELECT host(inet_server_addr())"):
    with con.cursor() as cursor:
        cursor.execute(sql)
        return cursor.fetchone()[0]
