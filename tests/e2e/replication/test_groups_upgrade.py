# SPDX-License-Identifier: Apache-2.0
"""A major upgrade with the real pg_upgrade, by the steps of operations/upgrades.md. The short run upgrades to the same version, which
makes a new database just as well."""
import concurrent.futures
import contextlib
import subprocess
import threading

import pytest

from group_backups import finish_archive
from group_harness import GROUP, WRITER, check_writers, gtm_group
from group_servers import AS_OWNER, ENV, HBA, PG_BIN, WAL_SEGMENT_MB, as_owner, proc, tool_bin
from group_world import refused
from harness import wait_for
from lengths import long
from other_pytest import run_with

OFF = ("replication", "maintenance", GROUP, "off", "--yes", "--timeout", "120s")


@contextlib.contextmanager
def always_answered(group, host):
    """The writer's name must answer this host in every query until the block ends."""
    node, end = group.world.running()[0], threading.Event()

    def ask():
        seen = set()
        while not end.wait(0.05):
            answers = node.answers(WRITER)
            seen |= set() if answers is None else {tuple(answers)}
        return seen
    with concurrent.futures.ThreadPoolExecutor() as pool:
        asking = pool.submit(ask)
        try:
            yield
        finally:
            end.set()
    assert asking.result() == {(host.address,)}


def use_folder(host, data, programs):
    host.agent.stop()
    host.agent.config.write_text(host.agent.config.read_text().replace(f"data: {host.data},", f"data: {data},"))
    host.data, host.env = data, {"PATH": f"{programs}:{ENV['PATH']}"}
    host.agent.start()


def pg_upgrade(host, programs):
    new = host.dir / "new"
    as_owner(programs / "initdb", "-D", new, "--no-sync", "--data-checksums", f"--wal-segsize={WAL_SEGMENT_MB}", "--no-locale", "-E", "UTF8")
    (new / "postgresql.conf").write_text((host.data / "postgresql.conf").read_text())
    (new / "pg_hba.conf").write_text(HBA)
    done = subprocess.run([*AS_OWNER, programs / "pg_upgrade", "-b", PG_BIN, "-B", programs, "-d", host.data, "-D", new, "--no-sync"],
                          cwd=host.dir, env=ENV, capture_output=True, text=True, timeout=200, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return new


@pytest.mark.parametrize("version", [None, pytest.param("postgresql-18", marks=long)])
def test_the_writers_name_stays_and_the_upgraded_group_fails_over(version, monkeypatch):
    if version and PG_BIN != tool_bin("postgresql-16"):
        # The system's server may have a later patch release than the new one: 18.6 cannot restore what 15.20 notes of each column.
        run_with("postgresql-16", "replication/test_groups_upgrade.py", version)
        return
    monkeypatch.setitem(ENV, "PGDATA", "/old/folder")  # as pg_ctl and units export it
    programs = tool_bin(version) if version else PG_BIN
    with gtm_group(settings="archive_mode = on\narchive_command = 'test ! -e ../archive-is-away'") as group:
        with group.writer() as before:
            before.wait()
            old = group.primary()
            wait_for(lambda: old.value("SELECT to_jsonb(h)->>'unarchived' FROM gtm.heartbeat h"), "the archive is tracked", every_s=0.2)
            before.wait()
            old.kill_host()  # the old database is on a later timeline than the new one will be
            group.primary(but=old)
            primary = group.heal()
            wait_for(lambda: ("00000001",) in primary.sql("TABLE gtm.archive_listed"), "timeline 1 is archived", every_s=0.2)
            before.wait()
        standbys = group.standbys()
        with always_answered(group, primary):
            assert group.ctl("replication", "maintenance", GROUP, "on", "--yes").code == 0
            for host in (primary, *standbys):
                host.stop()
            use_folder(primary, pg_upgrade(primary, programs), programs)
            group.wait(lambda g: "another database" in str(g["members"][primary.name]["trouble"]), "the agent sees the new folder")
            refused(group, 5, "start that server and its agent first", *OFF)

            (primary.dir / "archive-is-away").touch()
            as_owner(programs / "pg_ctl", "start", "-D", primary.data, "-l", primary.dir / "upgraded.log")
            waiting = primary.sql("SELECT pg_logical_emit_message(false, '', ''), pg_walfile_name(pg_switch_wal())")[0][1]
            with group.writer(by_name=True) as after:
                after.wait()  # without standbys, and before gtm has accepted anything
                group.wait(lambda g: "was upgraded" in str(g["members"][primary.name]["trouble"]), "the agent says what is to be done")
                for host in standbys:
                    use_folder(host, host.dir / "new", programs)
                assert "becomes the cluster's database" in " ".join(group.ctl(*OFF[:4], "--dry-run").out.split())
                group.order(*OFF)
                assert group.wait_whole() is primary
                after.wait()

        wait_for(lambda: not primary.sql("TABLE gtm.archive_listed"), "the old database's timelines are forgotten", every_s=0.2)
        assert (primary.data / "pg_wal" / "archive_status" / f"{waiting}.ready").exists(), "WAL was passed off as archived"
        (primary.dir / "archive-is-away").unlink()
        finish_archive(primary)
        for host in standbys:
            assert f"PGDATA={host.data}" in proc(host.pid(), "environ").split("\0")
        primary.kill_host()
        successor = group.primary(but=primary)
        wait_for(lambda: successor.role() == "primary", "the successor takes writes")
        assert successor.value("SHOW server_version").split()[0] in as_owner(programs / "postgres", "-V")
        for writer in (before, after):  # apart, since the timelines begin again
            check_writers(successor, writer)
        group.heal()
