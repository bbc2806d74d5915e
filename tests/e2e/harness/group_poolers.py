# SPDX-License-Identifier: Apache-2.0
"""Debian's pgbouncer and HAProxy in front of a Group of group_harness.py. Both are contexts."""
import contextlib
import json
import os
import re
import shutil
import subprocess

import psycopg2

from group_harness import GROUP, Agent
from group_servers import AS_OWNER, ENV, PG_BIN, PG_PORT, give, owned_folder
from harness import DEADLINE_S, address, wait_for

CHECK_PORT = 18008
SBIN = os.environ["PATH"] + ":/usr/sbin"


def let_proxies_ask(host):
    """Before its agent starts."""
    host.agent.config.write_text(host.agent.config.read_text().replace("agent: {", f"agent: {{listen: '{host.address}:{CHECK_PORT}', "))


class PoolerAgent(Agent):
    def __init__(self, pooler, urls):  # pylint: disable=super-init-not-called
        self.host, self.process = pooler, None
        self.log, self.state, self.config = pooler.dir / "agent.log", pooler.dir / "agent", pooler.dir / "db.yaml"
        self.config.write_text(
            f"node: {{name: {pooler.name}, region: us-east}}\nroles: [agent]\ndata_dir: {self.state}\netcd: {{endpoints: {json.dumps(urls)}}}\n"
            f"agent: {{poolers: [{{group: {GROUP}, file: orders.ini, dsn: 'host={pooler.dir} port={PG_PORT}'}}]}}\n")

    @contextlib.contextmanager
    def without_etcd(self):
        """Starts it so, and afterwards as usual."""
        config = self.config.read_text()
        self.config.write_text(re.sub(r"endpoints: \[.*?\]", f"endpoints: ['http://{self.host.address}:2000']", config))
        self.start()
        try:
            yield
        finally:
            self.stop()
            self.config.write_text(config)
            self.start()


class Front:
    """A program on an address of its own."""
    prefix, env = (), {}

    def __init__(self, name, number):
        self.name, self.address, self.dir, self.process = name, address(number), owned_folder(), None

    def launch(self, program, *args):
        path = shutil.which(program, path=SBIN)
        assert path, f"{program} is missing: run deploy/install-deps"
        with open(self.dir / "log", "ab") as log:
            self.process = subprocess.Popen([*self.prefix, *AS_OWNER, path, *args], env=ENV | self.env, cwd=self.dir, stdin=subprocess.DEVNULL,
                                            stdout=log, stderr=log)

    def stop(self):
        if self.process is not None:
            self.process.kill()
            self.process.wait(DEADLINE_S)
            self.process = None

    def connect(self, port=PG_PORT, dbname="postgres"):
        return contextlib.closing(psycopg2.connect(host=self.address, port=port, user="app", dbname=dbname, connect_timeout=10))

    def server(self, port=PG_PORT):
        """The address of whoever answers through it, or None."""
        with contextlib.suppress(psycopg2.Error), self.connect(port) as con, con.cursor() as cursor:
            cursor.execute("SELECT host(inet_server_addr())")
            return cursor.fetchone()[0]
        return None

    def __enter__(self):
        try:
            self.start()
        except BaseException:
            self.__exit__(AssertionError)
            raise
        return self

    def __exit__(self, kind, *exc):
        self.stop()
        for log in self.dir.glob("*log") if kind else ():
            print(f"--- {self.name} {log.name}\n{log.read_text(errors='replace')[-6000:]}")
        shutil.rmtree(self.dir)


class Pgbouncer(Front):
    """Transaction pooling with its other defaults, and an agent that has only this pooler."""

    def __init__(self, group, name="pool-1", number=41):
        super().__init__(name, number)
        self.group, self.file = group, self.dir / "orders.ini"
        self.file.write_text("; the shop\npostgres = dbname=postgres pool_size=4\nreports = host=nowhere.invalid dbname=postgres\n")
        (self.dir / "users").write_text('"app" ""\n')
        (self.dir / "ini").write_text(
            f"[databases]\nother = host={self.dir} port=1\n%include {self.file}\n[pgbouncer]\nlisten_addr = {self.address}\n"
            f"listen_port = {PG_PORT}\nunix_socket_dir = {self.dir}\nauth_type = trust\nauth_file = users\npool_mode = transaction\n")
        give(self.file).chmod(0o640)
        self.agent = PoolerAgent(self, group.etcd.urls)

    def __repr__(self):
        return self.name

    def start(self):
        if self.process is None:
            self.launch("pgbouncer", "ini")
        self.agent.start()
        self.wait_at(self.group.primary())

    def shown(self, group=None):
        return next((p for p in (group or self.group.show() or {}).get("poolers", ()) if p["name"] == self.name), {})

    def wait_at(self, host):
        self.group.wait(lambda g: [self.shown(g).get(k, 0) for k in ("member", "paused", "trouble")] == [host.name, False, None],
                        f"{self} sends its clients to {host}")

    def console(self, command):
        ran = subprocess.run([*AS_OWNER, PG_BIN / "psql", "-XAt", "-h", self.dir, "-p", str(PG_PORT), "-U", "pgbouncer", "-c", command],
                             env=ENV, cwd="/", capture_output=True, text=True, timeout=DEADLINE_S, check=True)
        return [line.split("|") for line in ran.stdout.splitlines()]

    def paused(self):
        return {row[0] for row in self.console("SHOW DATABASES") if row[-2] == "1"}

    def __exit__(self, *exc):
        try:
            self.agent.stop()
        finally:
            super().__exit__(*exc)


class Proxy(Pgbouncer):
    """One that gtm configures. It leaves as with gtmctl db proxy --remove, or the next move would fail for its sake."""

    def __exit__(self, *exc):
        try:
            super().__exit__(*exc)
        finally:
            self.group.etcd.ctl("del", f"/gtm/v1/group/{GROUP}/pooler/{self}")


class Haproxy(Front):
    """The primary on PG_PORT, standbys on the next; checked as deploy/docs/guides/clients.md has it."""

    def __init__(self, group):
        super().__init__("haproxy", 43)
        servers = "".join(f"  server {h.name} {h.address}:{h.port}\n" for h in group.hosts)
        (self.dir / "cfg").write_text(
            "global\n  maxconn 100\n  nbthread 1\ndefaults\n  mode tcp\n  timeout connect 1s\n  timeout check 5s\n  timeout client 1h\n"
            f"  timeout server 1h\n  default-server check port {CHECK_PORT} inter 100ms fall 2 rise 1 on-marked-down shutdown-sessions\n" +
            "".join(f"listen {path[1:8]}\n  bind {self.address}:{PG_PORT + i}\n  option httpchk {path}\n{servers}"
                    for i, path in enumerate(("/primary", "/replica?lag=5s"))))

    def start(self):
        self.launch("haproxy", "-db", "-f", "cfg")

    def wait_at(self, hosts, port=PG_PORT):
        wait_for(lambda: {self.server(port) for _ in range(6)} == {h.address for h in hosts}, f"HAProxy's port {port} leads to {hosts}", every_s=0.1)
