# SPDX-License-Identifier: Apache-2.0
"""Small PostgreSQL servers, set up as their owners would before they know of gtm. As root they run as user postgres."""
import atexit
import contextlib
import ctypes
import functools
import hashlib
import os
import pathlib
import pwd
import shutil
import signal
import subprocess
import tempfile
import threading

import psycopg2
import pytest

from harness import BUILD, SYSTEM_PG, TOOLS, wait_for

PG_BIN = pathlib.Path(os.environ.get("GTM_PG_BIN", f"/usr/lib/postgresql/{SYSTEM_PG}/bin"))
PG_PORT = 15432
OWNER = pwd.getpwnam("postgres") if os.geteuid() == 0 else pwd.getpwuid(os.geteuid())
AS_OWNER = ["setpriv", f"--reuid={OWNER.pw_uid}", f"--regid={OWNER.pw_gid}", "--clear-groups"] if os.geteuid() == 0 else []
ENV = {**{k: v for k, v in os.environ.items() if not k.startswith("PG") and k != "TMPDIR"}, "HOME": "/nonexistent", "LC_ALL": "C"}
UNCONFIRMED = "-c synchronous_commit=local -c gtm.accept_loss=on"
IPC_RMID = 0
WAL_SEGMENT_MB = 1

# Processes are killed here, never the kernel: what was written stays without fsync. Dynamic shared memory goes with the folder.
SETTINGS = """\
shared_buffers = 8MB
max_connections = 40
dynamic_shared_memory_type = mmap
fsync = off
gtm.accept = 'fsync'
autovacuum = off
jit = off
max_logical_replication_workers = 0
"""
HBA = """\
local all tester trust
local all all peer
host postgres app all trust
host replication copier all trust
"""
SCHEMA = """\
CREATE ROLE tester LOGIN SUPERUSER
CREATE ROLE copier LOGIN REPLICATION
CREATE ROLE app LOGIN
CREATE TABLE orders (writer text, n bigint, PRIMARY KEY (writer, n))
GRANT ALL ON orders TO app
"""


def tool_bin(name):
    """The programs of a server that Debian lacks, such as "postgresql-18". The test skips without them."""
    if not (TOOLS / name / "bin").is_dir():
        pytest.skip(f"{name} is missing: run deploy/install-deps --tools")
    return TOOLS / name / "bin"


def give(path):
    """To the databases' owner."""
    if AS_OWNER:
        os.chown(path, OWNER.pw_uid, OWNER.pw_gid)
    return path


def owned_folder(in_memory=False):
    """Root's TMPDIR may be closed to others. in_memory, where there is room: a rejoin syncs its whole file system, which would
    stall every etcd of this and other tests."""
    if in_memory and os.access("/dev/shm", os.W_OK) and shutil.disk_usage("/dev/shm").free > 4 << 30:
        return give(pathlib.Path(tempfile.mkdtemp(prefix="gtm-pg-", dir="/dev/shm")))
    return give(pathlib.Path(tempfile.mkdtemp(prefix="gtm-pg-", dir="/tmp" if AS_OWNER else None)))


def as_owner(*args, prefix=(), stdin=""):
    done = subprocess.run([*prefix, *AS_OWNER, *map(str, args)], input=stdin, capture_output=True, text=True, timeout=120,
                          check=False, env=ENV, cwd="/")
    assert done.returncode == 0, f"{args}: {done.stdout}{done.stderr}"
    return done.stdout


def initdb(data):
    """A database with a system identifier of its own."""
    as_owner(PG_BIN / "initdb", "-D", data, "--no-sync", "--data-checksums", f"--wal-segsize={WAL_SEGMENT_MB}",
             "--no-locale", "-E", "UTF8")
    (data / "pg_hba.conf").write_text(HBA)
    as_owner(PG_BIN / "pg_resetwal", "--next-oid=16384", data)  # or what a single user makes would be numbered as a catalog
    as_owner(PG_BIN / "postgres", "--single", "-F", "-c", "exit_on_error=on", "-D", data, "postgres", stdin=SCHEMA)


@functools.cache
def shared_folder():
    """Until this process ends."""
    folder = owned_folder()
    atexit.register(shutil.rmtree, folder, ignore_errors=True)
    return folder


def cached_folder(name, make, program, *recipe):
    """A folder of this process, as make(folder) fills it. That takes seconds, so the build folder keeps an archive of it until the
    program, the recipe or the file that defines `make` changes."""
    built, source = os.stat(program), pathlib.Path(make.__code__.co_filename).read_text()
    key = hashlib.sha256(repr((program, built.st_ctime_ns, OWNER.pw_name, source, recipe)).encode()).hexdigest()[:16]
    folder, archive = shared_folder() / name, BUILD / "databases" / f"{name}-{key}.tar"
    if archive.exists():
        with open(archive, "rb") as file:
            subprocess.run([*AS_OWNER, "tar", "-x"], stdin=file, cwd=folder.parent, check=True)
        return folder
    make(folder)
    with contextlib.suppress(OSError):  # the build folder is read-only, or another test was quicker
        archive.parent.mkdir(exist_ok=True)
        with tempfile.NamedTemporaryFile(dir=archive.parent) as file:
            subprocess.run(["tar", "-cS", name], stdout=file, cwd=folder.parent, check=True)
            os.link(file.name, archive)
    return folder


@functools.cache
def template():
    assert (PG_BIN / "initdb").exists(), f"{PG_BIN} is missing: run deploy/install-deps"
    return cached_folder("template", initdb, PG_BIN / "postgres", WAL_SEGMENT_MB)


def proc(pid, name):
    try:
        return pathlib.Path(f"/proc/{pid}/{name}").read_text(errors="replace")
    except OSError:
        return ""


def alive(pid):
    return proc(pid, "stat").rpartition(") ")[2][:1] not in ("", "Z", "X")


def send(pids, signum):
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signum)


def children(pid):
    try:
        return [int(child) for task in os.listdir(f"/proc/{pid}/task") for child in proc(pid, f"task/{task}/children").split()]
    except OSError:
        return []


def signal_family(root, signum):
    """A process and its descendants, whatever their sessions; returns them. Each is stopped before its children are listed."""
    family, last = [], [root] if root else []
    while last:
        if signum != signal.SIGCONT:
            send(last, signal.SIGSTOP)
        family += last
        last = [child for pid in family for child in children(pid) if child not in family]
    send(family, signum)
    if signum == signal.SIGKILL:
        wait_for(lambda: not any(map(alive, family)), f"{family} have ended", every_s=0.005)
    return family


class Server:
    """One server in a folder of its own, whoever has started it. settings: more lines of postgresql.conf; with fsync=on
    the folder is on disk."""

    def __init__(self, address, port=PG_PORT, prefix=(), settings=""):
        self.address, self.port, self.prefix, self.settings = address, port, list(prefix), settings
        self.dir = owned_folder(in_memory="fsync" not in settings)
        self.data, self.log = self.dir / "data", self.dir / "postgres.log"
        self.memory_keys = set()

    def create(self, source=None, foreign=False):
        """A primary, or a standby of source; foreign: of another system identifier than all others."""
        if source:
            as_owner(PG_BIN / "pg_basebackup", "-D", self.data, "-R", "--no-sync", "--no-manifest", "-c", "fast", "-h", source.address,
                     "-p", source.port, "-U", "copier", prefix=source.prefix)
        elif foreign:
            initdb(self.data)
        else:
            as_owner("cp", "-a", template(), self.data)
        (self.data / "postgresql.conf").write_text(
            f"{SETTINGS}listen_addresses = '{self.address}'\nport = {self.port}\nunix_socket_directories = '{self.dir}'\n"
            f"wal_keep_size = 1GB\n{self.settings}\n")
        return self

    def start(self):
        """By hand."""
        if not self.pid():  # the locks of a killed server count until process 1 has reaped it
            for lock in (self.data / "postmaster.pid", *self.dir.glob(".s.PGSQL.*.lock")):
                lock.unlink(missing_ok=True)
        with open(self.log, "ab") as log:
            process = subprocess.Popen([*self.prefix, *AS_OWNER, str(PG_BIN / "postgres"), "-D", str(self.data)], env=ENV, cwd="/",
                                       stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
        threading.Thread(target=process.wait, daemon=True).start()  # a zombie would keep the lock file alive
        wait_for(lambda: self.role() or process.returncode is not None, f"PostgreSQL on {self.address} answers", every_s=0.05)
        assert process.returncode is None, self.log.read_text(errors="replace")[-2000:]
        return self

    def pid(self):
        """Of the postmaster, or None."""
        try:
            lines = (self.data / "postmaster.pid").read_text().splitlines()
            pid = abs(int(lines[0]))
        except (OSError, ValueError, IndexError):
            return None
        self.memory_keys.update(" ".join(lines[6:7]).split()[:1])
        return pid if str(self.data) in proc(pid, "cmdline") else None

    def signal(self, signum):
        signal_family(self.pid(), signum)

    def kill(self):
        self.signal(signal.SIGKILL)

    def stop(self):
        """Cleanly."""
        pid = self.pid()
        if pid:
            send([pid], signal.SIGINT)
            wait_for(lambda: not alive(pid), f"PostgreSQL on {self.address} has stopped")

    def connect(self, dbname="postgres", **kw):
        """A session of a superuser."""
        return psycopg2.connect(host=str(self.dir), port=self.port, user="tester", dbname=dbname, **kw)

    def sql(self, text, *args):
        """Rows, as a superuser whose commits wait for no standby, and count in no plan."""
        with contextlib.closing(self.connect(connect_timeout=10, options=UNCONFIRMED)) as con:
            con.autocommit = True
            cursor = con.cursor()
            cursor.execute(text, args or None)
            return cursor.fetchall() if cursor.description else []

    def value(self, text, *args):
        """Of the first row; None when there is none, or the server does not answer."""
        try:
            return next((row[0] for row in self.sql(text, *args)), None)
        except psycopg2.OperationalError:
            return None

    def role(self):
        return self.value("SELECT CASE WHEN pg_is_in_recovery() THEN 'standby' ELSE 'primary' END")

    def close(self):
        self.kill()
        # A server without its lock file yet, or a copy whose agent was killed: only ours name this folder.
        for pid in filter(str.isdigit, os.listdir("/proc")):
            line = proc(pid, "cmdline")
            if line.startswith(str(PG_BIN)) and f"{self.dir}/" in line:
                signal_family(int(pid), signal.SIGKILL)
        for line in pathlib.Path("/proc/sysvipc/shm").read_text().splitlines()[1:]:
            key, segment, _, _, _, _, attached, *_ = line.split()
            if key in self.memory_keys and attached == "0":
                ctypes.CDLL(None).shmctl(int(segment), IPC_RMID, None)
        shutil.rmtree(self.dir, ignore_errors=True)
