# SPDX-License-Identifier: Apache-2.0
"""A group of real MariaDB or MySQL servers on a cluster of cluster_harness.py, as group_harness.py has one of PostgreSQL.

A flavour is "mariadb", which is the one on PATH, or the folder of a MySQL among the tools: "mysql-8.4", "mysql-sid".
"""
import contextlib
import fcntl
import functools
import os
import shutil
import signal
import struct
import subprocess
import threading
import time

import pymysql
import pytest

import group_writer
from cluster_harness import REGIONS
from group_harness import AUTO, WHOLE_S, Group, group_cluster
from group_harness import Host as PostgresHost
from group_servers import AS_OWNER, ENV, OWNER, alive, as_owner, cached_folder, give, send, shared_folder, tool_bin
from group_world import wait_found
from harness import find_program, wait_for
from lengths import LONG

PORT = 13306
FLAVOURS = ["mariadb", "mysql-8.4", "mysql-sid"] if LONG else ["mariadb"]
MARK = "SELECT TABLE_COMMENT FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'gtm' AND TABLE_NAME = 'ledger'"  # of unlogged changes
SMALL = "innodb_buffer_pool_size = 16M\nmax_connections = 60\ninnodb_use_native_aio = OFF\n"
SETTINGS = {
    "mariadb": SMALL + "innodb_log_file_size = 4M\naria_pagecache_buffer_size = 1M\nkey_buffer_size = 64K\nbinlog_format = ROW\nlog_slave_updates\n",
    "mysql": SMALL + "innodb_redo_log_capacity = 8M\ninnodb_doublewrite = OFF\nmysqlx = OFF\ngtid_mode = ON\nenforce_gtid_consistency\n"
                     "secure_file_priv = NULL\nperformance_schema_digests_size = 0\nperformance_schema_error_size = 0\n",
}
SCHEMA = """\
SET sql_log_bin = 0;
CREATE USER tester@localhost;
GRANT ALL ON *.* TO tester@localhost WITH GRANT OPTION;
CREATE USER copier@'%' IDENTIFIED BY 'copier';
GRANT REPLICATION SLAVE ON *.* TO copier@'%';
CREATE USER app@'%' IDENTIFIED BY 'app';
CREATE DATABASE app;
GRANT ALL ON app.* TO app@'%';
CREATE TABLE app.orders (writer VARCHAR(16), n BIGINT, PRIMARY KEY (writer, n));
"""
MYSQL_AGENT = f"""\
INSTALL PLUGIN auth_socket SONAME 'auth_socket.so';
CREATE USER {OWNER.pw_name}@localhost IDENTIFIED WITH auth_socket;
GRANT ALL ON *.* TO {OWNER.pw_name}@localhost WITH GRANT OPTION;
"""


def driver_of(flavour):
    return flavour.split("-")[0]


def program_of(flavour):
    return find_program("mariadbd") if flavour == "mariadb" else str(tool_bin(flavour) / "mysqld")


def base_of(flavour):
    """The folder with the server's plugins and messages, which an unpacked package would look for in /usr."""
    return os.path.dirname(os.path.dirname(os.path.realpath(program_of(flavour))))


def settings_of(flavour):
    return f"[mysqld]\nbasedir = {base_of(flavour)}\n{SETTINGS[driver_of(flavour)]}"


def install(folder):
    """As its package leaves it, where the server's user logs in by the socket; and with an application's table and accounts."""
    flavour = folder.name
    config, script = folder.with_name(flavour + ".cnf"), folder.with_name(flavour + ".sql")
    config.write_text(f"{settings_of(flavour)}innodb_flush_log_at_trx_commit = 0\ntmpdir = {shared_folder()}\n")
    if flavour == "mariadb":
        script.write_text("FLUSH PRIVILEGES;\n" + SCHEMA)
        as_owner("mariadb-install-db", f"--defaults-file={config}", f"--datadir={folder}", "--skip-test-db", "--skip-name-resolve",
                 f"--basedir={base_of(flavour)}", f"--auth-root-socket-user={OWNER.pw_name}", f"--extra-file={script}")
    else:
        script.write_text(SCHEMA + MYSQL_AGENT)
        as_owner(program_of(flavour), f"--defaults-file={config}", "--initialize-insecure", f"--datadir={folder}", f"--init-file={script}",
                 "--skip-log-bin", "--gtid-mode=OFF")
        (folder / "auto.cnf").unlink()


@functools.cache
def template(flavour):
    return cached_folder(flavour, install, program_of(flavour), SETTINGS)


def connect(at, port=PORT, user="app", timeout_s=10, **kw):
    """As the application does."""
    return pymysql.connect(host=at, port=port, user=user, password=user, autocommit=True, connect_timeout=max(1, int(timeout_s)),
                           read_timeout=timeout_s, write_timeout=timeout_s, **kw)


class Host(PostgresHost):
    """A member, or with an agent that never starts, a server beside the group. settings: more lines of its option file."""

    def __init__(self, name, region, at, urls, secret, flavour="mariadb", **kw):
        super().__init__(name, region, at, urls, secret, port=PORT, **kw)
        self.flavour, self.mariadb, self.process = flavour, flavour == "mariadb", None
        self.log, self.config, self.option_file = self.dir / "server.log", self.dir / "my.cnf", self.dir / "gtm.cnf"
        self.socket, self.server_id = self.dir / "socket", int(at.split(".")[-1]) + 256 * int(at.split(".")[-2])
        self.option_file.write_text("")
        give(self.option_file)
        self.configure_agent(f"driver: {driver_of(flavour)}, config: my.cnf, option_file: gtm.cnf, bin_dir: {os.path.dirname(program_of(flavour))}")
        self.config.write_text(
            f"{settings_of(flavour)}datadir = {self.data}\nsocket = {self.socket}\npid_file = {self.dir}/pid\n"
            f"log_error = {self.log}\nbind_address = {at}\nport = {PORT}\nserver_id = {self.server_id}\nlog_bin = bin\n"
            f"tmpdir = {self.dir}\n{self.settings}\n!include {self.option_file}\n")

    def configure_agent(self, keys):
        """More keys of its member, for the agent's next start."""
        self.agent.config.write_text(self.agent.config.read_text().replace(", guard: ", f", {keys}, guard: "))

    def create(self, source=None, foreign=False):
        as_owner("cp", "-a", "--sparse=always", template(self.flavour), self.data)
        return self

    def launch(self, *args):
        """By hand, without waiting."""
        if not self.pid():  # MySQL's lock counts until a killed server has been reaped
            (self.dir / "socket.lock").unlink(missing_ok=True)
        with open(self.log, "ab") as log:
            give(self.log)
            self.process = subprocess.Popen([*self.prefix, *AS_OWNER, program_of(self.flavour), f"--defaults-file={self.config}", *args],
                                            env=ENV, cwd="/", stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
        threading.Thread(target=self.process.wait, daemon=True).start()
        return self

    def wait_up(self):
        wait_for(lambda: self.value("SELECT 1") or self.process.returncode is not None, f"{self.address} answers", WHOLE_S, every_s=0.05)
        assert self.process.returncode is None, self.log.read_text(errors="replace")[-2000:]
        return self

    def start(self, *args):
        return self.launch(*args).wait_up()

    def follow(self, source, more=""):
        """As its owner sets a replica up. more: further options, with MariaDB's words."""
        text = f"MASTER_HOST = '{source.address}', MASTER_PORT = {source.port}, MASTER_USER = 'copier', MASTER_PASSWORD = 'copier'{more}"
        if self.mariadb and "VERIFY" not in more:  # the default of 11.4 needs a newer libmariadb than Debian 12's
            text += ", MASTER_SSL_VERIFY_SERVER_CERT = 0"
        self.sql(f"CHANGE MASTER TO {text}, MASTER_USE_GTID = slave_pos" if self.mariadb else
                 f"CHANGE REPLICATION SOURCE TO {text.replace('MASTER_', 'SOURCE_')}, SOURCE_AUTO_POSITION = 1, GET_SOURCE_PUBLIC_KEY = 1")
        self.sql("START REPLICA")
        wait_for(lambda: self.replica().get("Slave_IO_Running") == "Yes", f"{self} streams", shown=self.replica)
        return self

    def pid(self):
        """Of the server that holds its files, whoever has started it; or None."""
        for name in ("aria_log_control", "ibdata1", "ibtmp1"):
            with contextlib.suppress(OSError), open(self.data / name, "rb") as file:
                kind, _, _, _, pid = struct.unpack("hhqqi", fcntl.fcntl(file, fcntl.F_GETLK, struct.pack("hhqqi", fcntl.F_WRLCK, 0, 0, 0, 0)))
                if kind != fcntl.F_UNLCK:
                    return pid
        return None

    def kill(self):
        """Its last thread may end after its first."""
        pid = self.pid()
        super().kill()
        wait_for(lambda: not pid or self.pid() != pid, "the server has let go of its files")

    def stop(self):
        """Cleanly."""
        pid = self.pid()
        if pid:
            send([pid], signal.SIGTERM)
            wait_for(lambda: not alive(pid), f"the server on {self.address} has stopped", WHOLE_S)

    def admin(self, **kw):
        """A session with all privileges. What it writes goes into the binary log."""
        return pymysql.connect(unix_socket=str(self.socket), user="tester", autocommit=True, **{"read_timeout": 30, **kw})

    def sql(self, text, *args):
        with contextlib.closing(self.admin()) as con, con.cursor() as cursor:
            cursor.execute(text, args or None)
            return list(cursor.fetchall())

    def force(self, text):
        """Runs statements with the agent's account, the only one that passes read_only on a MariaDB standby."""
        self.tool("mysql", f"-u{OWNER.pw_name}", "-e", text)

    def value(self, text, *args):
        """The last column of the first row; None when there is none, or the server does not answer."""
        try:
            return next((row[-1] for row in self.sql(text, *args)), None)
        except (pymysql.OperationalError, pymysql.InterfaceError):
            return None

    def tool(self, name, *args, **kw):
        """Runs one of the server's own clients, as an administrator."""
        program = shutil.which(name, path=f"{os.path.dirname(program_of(self.flavour))}:/usr/bin")
        return as_owner(program, "--no-defaults", f"--socket={self.socket}", "-utester", *args, **kw)

    def semi_sync(self, name):
        """A variable's name in this server's words, from MariaDB's."""
        return "rpl_semi_sync_" + (name if self.mariadb else name.replace("master", "source").replace("slave", "replica"))

    def counter(self, name):
        return int(self.value(f"SHOW GLOBAL STATUS LIKE '{self.semi_sync('master_' + name)}'") or 0)

    def replica(self):
        """SHOW REPLICA STATUS with MariaDB's names; empty if it has none, or does not answer."""
        with contextlib.suppress(pymysql.OperationalError), contextlib.closing(self.admin(cursorclass=pymysql.cursors.DictCursor)) as con:
            cursor = con.cursor()
            cursor.execute("SHOW REPLICA STATUS")
            return {k.replace("Source", "Master").replace("Replica_", "Slave_"): v for k, v in (cursor.fetchone() or {}).items()}
        return {}

    def role(self):
        return {0: "primary", 1: "standby"}.get(self.value("SELECT @@read_only"))

    def close(self):
        self.kill()
        for pid in filter(str.isdigit, os.listdir("/proc")):  # one that holds no lock yet, and a backup: only ours name this folder
            with contextlib.suppress(OSError), open(f"/proc/{pid}/cmdline", "rb") as line:
                if f"{self.dir}/".encode() in line.read():
                    send([int(pid)], signal.SIGKILL)
        shutil.rmtree(self.dir, ignore_errors=True)


class Writer(group_writer.Writer):
    """Like a driver with several hosts, it looks for the one that is not read-only. Its Acks have the generation as timeline."""

    def __init__(self, hosts, port=PORT, **kw):
        super().__init__(hosts, port, **kw)

    def _session(self, address):
        try:
            with contextlib.closing(connect(address, self.port, timeout_s=self.timeout_s, database="app")) as con:
                cursor = con.cursor()
                cursor.execute("SELECT @@read_only, (SELECT MAX(generation) FROM gtm.generation)")
                read_only, generation = cursor.fetchone()
                while not read_only and not self.over.is_set():
                    self._write(cursor, address, generation)
                    self.over.wait(self.pause_s)
        except (pymysql.Error, OSError, struct.error) as e:
            self.last_error = str(e)

    def _write(self, cursor, address, generation):
        n, sent = len(self.acks) + len(self.unknown), time.monotonic()
        try:
            cursor.execute("INSERT INTO orders VALUES (%s, %s)", (self.name, n))
        except (pymysql.Error, OSError):
            self.unknown.append(n)
            raise
        self.acks.append(group_writer.Ack(n, sent, time.monotonic(), address, generation))

    def lost(self, server):
        acks = list(self.acks)
        there = {n for n, in server.sql("SELECT n FROM app.orders WHERE writer = %s", self.name)}
        return [a for a in acks if a.n not in there]


class MysqlGroup(Group):
    """my-us, the primary, my-eu and my-ap replicate asynchronously, as their owner has set them up; found() hands them to gtm."""

    def __init__(self, world, flavour="mariadb", settings="", guards=False, places=None):
        self.flavour = flavour
        super().__init__(world, settings=settings, guards=guards, host_class=functools.partial(Host, flavour=flavour),
                         places=places or [("my-" + r[:2], r) for r in REGIONS])

    def only_on(self, driver, reason):
        if driver_of(self.flavour) != driver:
            pytest.skip(reason)

    def start_servers(self):
        for host in self.hosts:
            host.create().launch()
        self.hosts[0].wait_up()
        self.hosts[0].sql("INSERT INTO app.orders VALUES ('before', 0)")
        for host in self.hosts[1:]:
            host.wait_up().follow(self.hosts[0])

    def intent(self, failover=AUTO, more="", mode="synchronous"):
        return super().intent(failover, more, mode).replace("driver: postgresql", f"driver: {driver_of(self.flavour)}")

    def found(self, **kw):
        primary = super().found(**kw)
        primary.sql("GRANT SELECT ON gtm.* TO app@'%'")  # only for Writer
        return primary

    def streams(self, primary):
        """Those that acknowledge, in a synchronous group."""
        return primary.counter("clients") if self.voters else primary.value(
            "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%' AND USER LIKE 'gtm%'")

    def writer(self, by_name=False, region=None, **kw):
        return super().writer(by_name, region, writer_class=Writer, **kw)

    def wait_same_rows(self):
        def same():
            sums = {h.value("SELECT CONCAT(COUNT(*), ' ', SUM(CRC32(CONCAT(writer, n)))) FROM app.orders") for h in self.hosts}
            return len(sums) == 1 and None not in sums

        def differences():
            rows = {h.name: set(h.sql("SELECT writer, n FROM app.orders")) for h in self.hosts}
            return {name: sorted(its - set.intersection(*rows.values()))[:10] for name, its in rows.items()}
        wait_for(same, "all members hold the same rows", every_s=0.1, shown=differences)


@contextlib.contextmanager
def mysql_group(flavour="mariadb", place=None, found=True, **kw):
    """A whole group on a cluster of its own; kw as of MysqlGroup. Without `found` it is not in the intent, and no agent runs."""
    with group_cluster(place=place) as world, MysqlGroup(world, flavour, **kw) as group:
        if found:
            group.found()
        yield group


def rebuild(group, host):
    group.rebuild(host, deadline_s=WHOLE_S)


def wait_finding(group, host, name):
    return wait_found(group, host, name)[name]


def rows(host, name):
    return host.value("SELECT COUNT(*) FROM app.orders WHERE writer = %s", name)


def unlogged(host, *statements):
    with host.admin() as session:
        for text in ("SET sql_log_bin = 0", *statements):
            session.cursor().execute(text)


def wait_beats(host, count):
    """An agent that has revoked a privilege ends every session that is logging in, so any one query may fail."""
    def beat():
        return host.value("SELECT beat + 1 FROM gtm.heartbeat") or 0
    first = wait_for(beat, "the server answers")
    wait_for(lambda: beat() >= first + count, "the primary's agent goes on", WHOLE_S, every_s=0.2)
