# SPDX-License-Identifier: Apache-2.0
"""Members come back through the owner's backup and archive. The commands are those of deploy/docs/reference/rejoin.md, with the real pgBackRest."""
import contextlib
import json
import re
import shutil

import pytest

from group_layout import LargeHost, check_member, diverge, large_group, put, rebuild, wait_rebuilt, watch
from group_servers import PG_BIN, alive, as_owner, shared_folder
from group_world import fixture_group, wait_allowed, wait_trouble, wait_voters  # noqa: F401
from harness import ROOT, wait_for
from lengths import long

PAGE = (ROOT / "deploy" / "docs" / "reference/rejoin.md").read_text()
ARCHIVE = re.search(r"`(archive_command = '.*?')`", PAGE).group(1)
REBUILD = re.search(r"^ +(rebuild: \{command: .*)$", PAGE, re.M).group(1)
BACK_UP = re.search(r"```sh\n(pgbackrest .*?)```", PAGE, re.S).group(1)
RESTORE = "pgbackrest --stanza=orders archive-get %f \"%p\""


class ArchivingHost(LargeHost):
    def __init__(self, *args, **kw):
        super().__init__(*args, **kw)
        self.backrest = self.dir / "pgbackrest.conf"
        self.prefix += ["env", f"PGBACKREST_CONFIG={self.backrest}"]
        put(self.backrest, f"[global]\nrepo1-path={shared_folder()}/repo\ncompress-type=lz4\nlog-level-file=off\nlock-path={self.dir}/lock\n"
                           f"spool-path={self.dir}/spool\n[orders]\npg1-path={self.data}\npg1-port={self.port}\npg1-socket-path={self.dir}\n"
                           f"pg1-user=tester\n[orders:restore]\ntablespace-map=large={self.space}\n")


@pytest.fixture(scope="module", name="shared")
def fixture_shared():
    assert shutil.which("pgbackrest"), "pgBackRest is missing: run deploy/install-deps"
    with large_group(ArchivingHost, f"archive_mode = on\n{ARCHIVE}\nmax_replication_slots = 0\n") as group:
        as_owner("sh", "-ec", BACK_UP, prefix=group.primary().prefix)
        yield group


def forget_wal(primary, segments=4):
    """Until the WAL that was written so far is only in the archive."""
    def oldest():
        return primary.value("SELECT min(substr(name, 9)) FROM pg_ls_waldir() WHERE length(name) = 24")
    for _ in range(segments):
        last = primary.value("INSERT INTO orders VALUES ('old', random() * 1e18); SELECT pg_walfile_name(pg_switch_wal())")
    primary.sql("ALTER SYSTEM SET wal_keep_size = 0")
    primary.sql("SELECT pg_reload_conf()")
    wait_for(lambda: primary.sql("SELECT pg_switch_wal()") and not primary.sql("CHECKPOINT") and oldest() > last[8:], "its WAL is gone", every_s=0.2)
    primary.sql("ALTER SYSTEM RESET wal_keep_size")
    primary.sql("SELECT pg_reload_conf()")


@contextlib.contextmanager
def configured(host, keys):
    host.configure(keys)
    yield
    host.configure()


def copies_of_primary(host):
    return len(re.findall("the primary is copied next", host.agent.log_text()))


def test_a_rebuild_starts_from_the_backup_of_an_earlier_timeline(group):
    group.run("switchover")
    primary = group.wait_whole()
    host = group.standbys()[0]
    before, was_deleted = host.own_files(), watch(host)
    forget_wal(primary)
    with configured(host, REBUILD):
        rebuild(group, host)
        wait_rebuilt(group, host)
    assert not copies_of_primary(host) and not was_deleted() and host.own_files() == before
    assert "START WAL LOCATION" in (host.data / "backup_label.old").read_text() and host.value("SHOW restore_command") == ""
    check_member(host)
    group.wait_same_rows()


@long
@pytest.mark.parametrize("command, reason", [
    ("pgbackrest --stanza=nothing restore", "unable to load info file"),
    ("true", "left no database"),
    (f"{PG_BIN}/initdb -N \"$PGDATA\"", "another database")])
def test_a_backup_that_is_of_no_use_leads_to_a_copy_of_the_primary(group, command, reason):
    host = group.standbys()[0]
    before, copies = host.own_files(), copies_of_primary(host)
    with configured(host, f"rebuild: {{command: {json.dumps(command)}}}"):
        rebuild(group, host)
        wait_rebuilt(group, host)
        wait_trouble(group, host, reason, "advice")
    assert copies_of_primary(host) > copies and host.own_files() == before
    check_member(host)


@long
def test_the_tools_recovery_target_does_not_promote_the_member(group):
    host = group.standbys()[0]
    copies = copies_of_primary(host)
    with configured(host, "rebuild: {command: 'pgbackrest --stanza=orders --type=immediate --target-action=promote restore'}"):
        rebuild(group, host)
        wait_rebuilt(group, host)
    assert copies_of_primary(host) == copies and host.role() == "standby"
    group.wait_same_rows()


@long
def test_a_standby_catches_up_from_the_archive_of_its_configuration(group):
    primary, host = group.primary(), group.standbys()[1]
    was_deleted = watch(host)
    host.agent.stop()
    host.stop()
    gate = host.dir / "seen"
    put(host.data / "etc" / "site" / "archive.conf", f"restore_command = 'until [ -e {gate} ]; do sleep 0.05; done; {RESTORE}'\n")
    forget_wal(primary, 20)
    host.agent.start()
    wait_trouble(group, host, "catches up from the archive")
    gate.touch()
    assert host.value("SHOW restore_command") == ""
    group.wait_whole()
    assert not was_deleted()
    group.wait_same_rows()


def fall_behind(group, host):
    host.agent.stop()
    host.stop()
    forget_wal(group.primary())


@long
def test_a_member_that_waits_for_the_archive_stops_fetching_when_the_primary_is_sealed_off(group):
    old, (new, host) = group.primary(), group.standbys()
    was_deleted, gate, fetchers = watch(host), host.dir / "gate", host.dir / "fetchers"
    command = f"echo $$ >>{fetchers}; until [ -e {gate} ]; do sleep 0.05; done; {RESTORE}"
    fall_behind(group, host)
    with configured(host, f"restore_command: {json.dumps(command)}"):
        first = int(wait_for(lambda: fetchers.exists() and fetchers.read_text(), "the agent asks the archive").split()[0])
        wait_voters(group, [new])
        old.kill_host()
        wait_allowed(group, "failover")
        group.run("failover", "--to", new.name)
        wait_for(lambda: not alive(first), "the fetch that began under the old primary has ended")
        gate.touch()
        group.heal()
    assert not was_deleted()
    group.wait_same_rows()


@long
def test_another_timeline_of_the_same_number_is_not_taken_from_the_archive(group):
    if group.show()["timeline"] == 1:
        group.run("switchover")
        group.wait_whole()
    host = group.standbys()[0]
    was_deleted = watch(host)
    command = f"case %f in *.history) printf '1\\t0/100\\tx\\n' >%p;; *) {RESTORE};; esac"
    fall_behind(group, host)
    with configured(host, f"restore_command: {json.dumps(command)}"):
        wait_trouble(group, host, "in the archive is not the group's")
        group.wait_whole()
    assert was_deleted()


@long
def test_a_rewind_gets_wal_that_only_the_archive_has(group):
    old = group.primary()
    was_deleted = watch(old)
    old.sql("CHECKPOINT")
    first = old.value("SELECT redo_wal_file FROM pg_control_checkpoint()")
    for _ in range(3):
        last = old.value("INSERT INTO orders VALUES ('old', random() * 1e18); SELECT pg_walfile_name(pg_switch_wal())")
    wait_for(lambda: old.value("SELECT last_archived_wal FROM pg_stat_archiver") >= last, "they are archived")
    new = diverge(group, "DELETE FROM items", "SELECT pg_switch_wal()", "CHECKPOINT", checkpointed=True)
    for file in old.wal.glob("0" * 7 + "?" * 17):
        if first <= file.name <= last:
            file.unlink()
    forget_wal(new)
    with configured(old, f"restore_command: {json.dumps(RESTORE)}"):
        group.wait_whole()
    assert not was_deleted()
    check_member(old)
