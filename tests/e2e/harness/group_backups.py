# SPDX-License-Identifier: Apache-2.0
"""Backups of a group and their restores, by the commands of deploy/docs/operations/backups.md."""
import contextlib
import os
import pathlib
import re
import shutil
import subprocess

import psycopg2

from group_harness import GROUP
from group_servers import AS_OWNER, ENV, PG_BIN, PG_PORT, Server, give, shared_folder
from harness import BUILD, ROOT, TOOLS, address, wait_for


def commands(heading):
    """The shell blocks of that section."""
    section = (ROOT / "deploy" / "docs" / "operations/backups.md").read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
    return re.findall(r"^```sh\n(.*?)^```", section, re.M | re.S)


def shell(script, check=True, **variables):
    """As the databases' owner."""
    if not (shared_folder() / "gtmctl").exists():
        give(shutil.copy(BUILD / "bin" / "gtmctl", shared_folder()))
    tools = "".join(f"{folder}:" for folder in os.get_exec_path() if pathlib.Path(folder).parent.parent == TOOLS)  # of run_with()
    env = {**ENV, "PATH": f"{PG_BIN}:{shared_folder()}:{tools}/usr/bin:/bin", **{name: str(value) for name, value in variables.items()}}
    done = subprocess.run([*AS_OWNER, "sh", "-ec", script], env=env, cwd="/", stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, timeout=200, check=False)
    assert done.returncode == 0 or not check, f"{script}\n{done.stdout}"
    return done


def login(host):
    return {"PGHOST": host.address, "PGPORT": host.port, "PGUSER": "copier"}


class Restored(Server):
    """A server outside the group."""

    def __init__(self):
        super().__init__(address(49))
        self.log = self.dir / "data.log"

    def follow(self, script, **variables):
        """Runs a restore. Before the start, the owner says where this server listens."""
        place = f"listen_addresses = '{self.address}'\nport = {self.port}\nunix_socket_directories = '{self.dir}'"
        script = script.replace("pg_ctl start", 'echo "$PLACE" >> "$RESTORED/postgresql.conf"; pg_ctl start')
        self.data.mkdir(mode=0o700, exist_ok=True)
        return shell(script, RESTORED=give(self.data), PLACE=place, **variables)

    def check(self, *writers):
        """It has every acknowledged row, and takes a write that waits for the usual confirmations."""
        wait_for(lambda: self.role() == "primary", "the restore ends", every_s=0.1)
        for writer in writers:
            assert writer.acks and not writer.lost(self), self.log.read_text()
        assert self.value("SHOW synchronous_standby_names") == "" and self.value("SHOW primary_conninfo") == ""
        assert self.value("SHOW restart_after_crash") == "on"
        with contextlib.closing(psycopg2.connect(host=self.address, port=PG_PORT, user="app", dbname="postgres")) as con:
            con.cursor().execute("INSERT INTO orders VALUES ('restored', 1)")
            con.commit()


def restored():
    return contextlib.closing(Restored())


def skip_a_timeline(group):
    """A switchover while the other standby is stopped for maintenance. Returns the new primary."""
    before, (new, resting) = group.show()["timeline"], group.standbys()
    assert group.ctl("replication", "maintenance", GROUP, resting.name, "on", "--yes").code == 0
    resting.stop()
    group.wait(lambda g: g["members"][resting.name]["role"] == "stopped" and g["settled"], f"{resting} is seen to be stopped")
    group.run("switchover", "--to", new.name)
    assert group.show()["timeline"] == before + 2
    assert group.ctl("replication", "maintenance", GROUP, resting.name, "off", "--yes").code == 0
    return group.wait_whole()


def finish_archive(primary):
    """Until the primary has archived all that is written, and gtm has seen to every timeline before its own."""
    last = primary.sql("SELECT pg_logical_emit_message(false, '', ''), pg_walfile_name(pg_switch_wal())")[0][1]
    wait_for(lambda: primary.value("SELECT last_archived_wal >= %s FROM pg_stat_archiver", last), f"{last} is archived", every_s=0.1)
    wait_for(lambda: primary.value("SELECT count(*) FROM gtm.archive_listed WHERE timeline LIKE '%%.history'") >= int(last[:8], 16) - 2 and
             not primary.sql("TABLE gtm.archive_hole"), "the archive has no hole", every_s=0.1)
