# SPDX-License-Identifier: Apache-2.0
"""Members as Debian's own tools make them, and as their owner runs them: configuration apart from the data, neither checksums nor
hints, standbys with slots and names of their own."""
import shutil

from group_harness import Host
from group_servers import HBA, PG_BIN, SCHEMA, SETTINGS, WAL_SEGMENT_MB, as_owner
from harness import SYSTEM_PG, wait_for


class DebianHost(Host):
    def __init__(self, *args, **kw):
        super().__init__(*args, **kw)
        self.env = {"PG_CLUSTER_CONF_ROOT": str(self.dir / "etc")}
        self.etc = self.dir / "etc" / SYSTEM_PG / "main"
        self.old_name = "old_" + self.name[3:]

    def debian(self, *words):
        return as_owner("env", *(f"{k}={v}" for k, v in self.env.items()), *words)

    def create(self, source=None, foreign=False, empty=False):
        """Every primary is of a system identifier of its own."""
        if source:  # pg_createcluster would write the same files, and run initdb for nothing
            as_owner("cp", "-a", source.dir / "etc", source.log, self.dir)
            as_owner("ln", "-sf", self.log, self.etc / "log")
            self.log.write_text("")
            (self.etc / "postgresql.conf").write_text((source.etc / "postgresql.conf").read_text().replace(str(source.dir), str(self.dir)))
        else:
            self.debian("pg_createcluster", SYSTEM_PG, "main", "-d", self.data, "-l", self.log, "-s", self.dir, "-p", self.port, "--locale", "C",
                        "-o", f"external_pid_file={self.dir}/pid", "-o", "ssl=off", "--", "--no-sync", f"--wal-segsize={WAL_SEGMENT_MB}")
        (self.etc / "conf.d" / "small.conf").write_text(f"{SETTINGS}listen_addresses = '{self.address}'\n{self.settings}\n")
        (self.etc / "pg_hba.conf").write_text(HBA)
        if source:
            as_owner(PG_BIN / "pg_basebackup", "-D", self.data, "-R", "--no-sync", "-c", "fast", "-C", "-S", self.old_name, "-d",
                     f"host={source.address} port={source.port} user=copier application_name={self.old_name}")
        elif empty:
            shutil.rmtree(self.data)
        else:
            self.start()
            as_owner(PG_BIN / "psql", "-Xq", "-h", self.dir, "-p", self.port, "-c", SCHEMA.replace("\n", ";"), "postgres")
        return self

    def start(self):
        if not self.pid():
            self.debian("pg_ctlcluster", SYSTEM_PG, "main", "start")
        return self

    def stop(self):
        self.debian("pg_ctlcluster", SYSTEM_PG, "main", "stop")

    def set(self, name, value):
        """In its owner's file; a reload."""
        self.debian("pg_conftool", SYSTEM_PG, "main", "set", name, value)
        self.sql("SELECT pg_reload_conf()")
        wait_for(lambda: self.value(f"SHOW {name}") == value, f"{self} has {name} = {value}")
