# SPDX-License-Identifier: Apache-2.0
"""Members laid out as in a large installation, and what the tests of rewinds and rebuilds share."""
import contextlib
import os
import shutil

from group_harness import MANUAL, WHOLE_S, Group, Host, group_cluster
from group_servers import PG_BIN, alive, as_owner, give, owned_folder
from group_world import frozen, wait_allowed
from harness import wait_for

KEY = "-----BEGIN PRIVATE KEY-----\nof {}\n"
STRAY = "INSERT INTO orders VALUES ('stray', random() * 1e18)"


def put(path, text, mode=0o600):
    if not path.parent.exists():
        as_owner("mkdir", "-p", path.parent)
    path.write_text(text)
    give(path).chmod(mode)


def lost_and_found(folder):
    """Root's, as mkfs leaves it."""
    (folder / "lost+found").mkdir(mode=0o700, exist_ok=True)
    (folder / "lost+found" / "#12").write_text("found")


class LargeHost(Host):
    """Settings, a key and logs in the data folder; the WAL on another file system; a tablespace whose location it shares."""

    def __init__(self, *args, **kw):
        super().__init__(*args, **kw)
        self.volume = owned_folder()
        self.wal, self.space = self.volume / "wal", self.volume / f"space of={self.name}"
        self.plain_config = self.agent.config.read_text()

    def create(self, source=None, foreign=False):
        if source:
            source.sql("CHECKPOINT")
            mapping = "=".join(str(h.space).replace("=", "\\=") for h in (source, self))
            as_owner(PG_BIN / "pg_basebackup", "-D", self.data, "-R", "--no-sync", "--no-manifest", "-c", "fast", "-h", source.address,
                     "-p", source.port, "-U", "copier", "--no-slot", "--waldir", self.wal, "-T", mapping)
            shutil.rmtree(self.data / "log")
            (self.data / f"only-{source.name}.sh").unlink()
            text = (source.data / "postgresql.conf").read_text().replace(source.address, self.address).replace(str(source.dir), str(self.dir))
            (self.data / "postgresql.conf").write_text(text)
        else:
            super().create()
            as_owner("mv", self.data / "pg_wal", self.wal)
            as_owner("ln", "-s", self.wal, self.data / "pg_wal")
            with open(self.data / "postgresql.conf", "a") as conf:
                conf.write("include_dir 'etc/site'\ninclude_dir 'etc/none'\nlogging_collector = on\n")
                conf.write(f"listen_addresses = '{self.address}, ::1'\n")  # all but the first server only warn of it
        as_owner("mkdir", "-p", self.data / "etc" / "none", self.space)
        put(self.data / "etc" / "site" / "host.conf", f"cluster_name = '{self.name}'\n", 0o440)
        put(self.data / "tls" / "host", KEY.format(self.name), 0o400)
        put(self.data / "pg_logical" / "old.key", KEY.format(self.name))
        put(self.data / f"only-{self.name}.sh", "exit 0\n", 0o750)
        put(self.volume / "certificates" / "ca", "trusted")
        as_owner("ln", "-sfn", self.volume / "certificates", self.data / "etc" / "certificates")
        put(self.data / "log" / "crash.log", f"last words of {self.name}")
        put(self.space / "PG_12_201909212" / "1" / "2", f"another cluster on {self.name}")
        put(self.wal / "notes", self.name)
        if not source:
            self.start()
            self.sql("CREATE TABLESPACE large LOCATION %s", str(self.space))
            self.sql("CREATE TABLE items TABLESPACE large AS SELECT generate_series(1, 1000) n")
            self.stop()
        return self

    def own_files(self):
        """What no rewind or rebuild may change."""
        paths = [self.data / "pg_logical" / "old.key", self.wal / "notes", *self.data.glob("only-*"), *(self.data / "etc").rglob("*"),
                 *(self.data / "tls").iterdir(), *(self.space / "PG_12_201909212").rglob("*"), self.data / "pg_wal",
                 *(self.data / "pg_tblspc").iterdir()]
        return {p: os.readlink(p) if p.is_symlink() else (p.stat().st_mode, p.is_file() and p.read_text()) for p in paths}

    def configure(self, keys=""):
        """Restarts its agent with these further keys of its member."""
        self.agent.stop()
        self.agent.config.write_text(self.plain_config.replace("guard:", f"{keys}, guard:" if keys else "guard:"))
        self.agent.start()

    def close(self):
        super().close()
        shutil.rmtree(self.volume, ignore_errors=True)


@contextlib.contextmanager
def large_group(host_class=LargeHost, settings=""):
    with group_cluster() as world, Group(world, settings=settings, host_class=host_class) as group:
        group.patience_s = WHOLE_S
        group.found(failover=MANUAL)
        yield group


def watch(host):
    """Returns what tells whether the member was copied whole: neither a rewind nor a delta restore replaces an unchanged table."""
    file = open(host.data / host.value("SELECT pg_relation_filepath('pg_am')"), "rb")

    def was_deleted():
        with file:
            return os.fstat(file.fileno()).st_nlink == 0
    return was_deleted


def end_streams(primary, but=""):
    """Returns when the senders have ended. PostgreSQL 13 cannot wait for that itself."""
    pids = [row[0] for row in primary.sql("SELECT pid, pg_terminate_backend(pid) FROM pg_stat_replication WHERE application_name <> %s", but)]
    wait_for(lambda: not any(map(alive, pids)), "the senders have ended")


def diverge(group, *statements, checkpointed=False):
    """The primary commits three rows and these statements, which reach nobody, dies, and is replaced. Returns the new one."""
    old = group.primary()
    if checkpointed:
        wait_for(lambda: old.value("SELECT timeline_id FROM pg_control_checkpoint()") == group.show()["timeline"], "it has made a checkpoint")
    with frozen(*(part for host in group.standbys() for part in (host.agent, host))):  # an agent's WAL keeper would reconnect
        end_streams(old)
        for statement in (STRAY, STRAY, STRAY, *statements):
            old.sql(statement)
        old.kill_host()
    wait_allowed(group, "failover")
    group.run("failover")
    return group.primary(but=old)


def rebuild(group, host):
    group.rebuild(host, "--no-wait")


def wait_rebuilt(group, host):
    group.wait(lambda g: not g["members"][host.name]["rebuilding"], f"{host} is rebuilt", deadline_s=WHOLE_S)
    group.wait_whole()


def check_member(host):
    assert host.sql("SELECT count(*), (SELECT count(*) FROM orders WHERE writer = 'stray') FROM items") == [(1000, 0)]
    assert host.value("SHOW cluster_name") == host.name
    assert not [p for folder in (host.data, host.wal, host.space) for p in folder.glob("gtm.[wP]*")]
