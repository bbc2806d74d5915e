# SPDX-License-Identifier: Apache-2.0
"""Drills of level restore, against a real repository of pgBackRest. test_groups_copy.py has a short case, and
test_groups_restore_barman.py runs this file with Barman."""
import contextlib
import json
import os
import pathlib
import time

import pytest

from group_backups import shell
from group_copies import RUN_S, begin, ended, folders, needs_landlock, processes, try_it
from group_drills import measures
from group_harness import GROUP, MANUAL, Group, group_cluster
from group_restores import Barman, PgBackRest, broken_waldump, changed
from group_servers import shared_folder
from group_world import fixture_group  # noqa: F401
from harness import wait_for
from lengths import long

pytestmark = [long, needs_landlock]
IN_ORDER = True  # the repository and the timeline go on from test to test
SOURCE = "pg-eu"
ROWS = ["SELECT count(*) = coalesce(max(n), 0) FROM ticks",
        "SELECT count(*) = 0 FROM ticks WHERE at > pg_last_xact_replay_timestamp()",
        "SELECT current_setting('archive_mode') = 'off'"]
DRILLS = {
    "nightly": {"checks": ROWS, "backups": {"rto": "1h", "rpo": "1h"}},
    "impatient": {"backups": {"rpo": "1ms"}},  # it does not wait for a file that is missing
    "strict": {"backups": {"max_age": "1s"}},
    "large": {"copy": {"keep_free": 1}},
    "spaces": {"checks": ["SELECT count(*) = 1000 FROM items",
                          "SELECT pg_tablespace_location(oid) LIKE '%.copy-%' FROM pg_tablespace WHERE spcname = 'large'"]},
    "elsewhere": {"with": {"group": GROUP, "member": "pg-ap"}},
}


@pytest.fixture(scope="module", name="repo")
def fixture_repo():
    with (Barman if os.environ.get("GTM_WITH_BARMAN") else PgBackRest)() as repo:
        yield repo


@pytest.fixture(scope="module", name="shared")
def fixture_shared(repo):
    with group_cluster() as world, Group(world, settings=f"{repo.settings}\ntrack_commit_timestamp = on") as group:
        primary = group.hosts[0]
        primary.sql("CREATE TABLE ticks (n int, at timestamptz DEFAULT now()); CREATE TABLE cards AS SELECT generate_series(1, 100) n")
        repo.create(primary)
        repo.name_in(group[SOURCE])
        items = [{"name": name, "level": "restore", "with": {"group": GROUP}, "schedule": f"{minute} 3 29 2 *", "copy": {"keep_free": 0}, **item}
                 for minute, (name, item) in enumerate(DRILLS.items())]
        group.found(failover=MANUAL, more=f"drills: {json.dumps(items)}\n")
        repo.back_up(primary)
        yield group


def tick(group, seconds):
    """Commits rows for so long. A sequence would skip numbers after a failover."""
    primary, until = group.primary(), time.time() + seconds
    insert = "INSERT INTO ticks (n) SELECT count(*) + 1 FROM ticks RETURNING n"
    wait_for(lambda: primary.value(insert) and time.time() > until, "rows are written", every_s=0.05)


def segments(group, repo, count):
    """Names of new files in the archive."""
    return [repo.archive(group) for _ in range(count)]


def drill(group, name, outcome, words):
    return ended(group, begin(group, name), outcome, words)


def flip(at):
    return lambda data: data[:at] + bytes(byte ^ 255 for byte in data[at:at + 32]) + data[at + 32:]


def test_the_backup_is_restored_to_a_random_moment_and_nothing_is_changed(group, repo):
    tick(group, 4)
    repo.archive(group, **{"incoming": True} if isinstance(repo, Barman) else {})
    before, pids, targets = repo.files(), [h.pid() for h in group.hosts], set()
    for _ in range(4):  # two random moments may be the same
        report = drill(group, "nightly", "PASS", r"the backup was restored to \S+Z; recovery time [\d.]+ s, recovery point [\d.]+ s; .*: 3")
        restore, figures = report["parts"]["copy"]["copy"]["restore"], measures(report)
        assert restore["backup_ms"] < restore["target_ms"] < restore["archived_ms"] and restore["proof"] == "files"
        assert restore["reached_ms"] <= restore["target_ms"]
        assert not group.primary().sql("SELECT n FROM ticks, floor(extract(epoch FROM pg_xact_commit_timestamp(xmin)) * 1000) ms"
                                       " WHERE ms > %s AND ms < %s", restore["reached_ms"], restore["target_ms"])
        assert 0 < figures["recovery point (RPO)"]["actual"] <= time.time() * 1000 - restore["archived_ms"]
        assert figures["recovery time (RTO)"]["ok"] and figures["recovery time (RTO)"]["actual"] > figures["time to copy"]["actual"]
        assert {"backup", "archive", "moment", "files", "removed"} <= {c["name"] for c in report["checks"] if c["ok"]}
        targets.add(restore["target_ms"])
        if len(targets) == 2:
            break
    assert len(targets) == 2
    after = repo.files()
    assert before.items() <= after.items() and all(path.name.startswith("00000001") for path in after.keys() - before.keys())
    assert [h.pid() for h in group.hosts] == pids and group[SOURCE].role() == "standby"
    node = group.world.running()[0]
    wait_for(lambda: node.metrics().get('gtm_drill_recovery_time_seconds{drill="nightly"}') == figures["recovery time (RTO)"]["actual"] / 1000,
             "the recovery time is a metric")


def test_an_archive_that_lags_misses_the_recovery_point(group, repo):
    repo.archive(group)
    drill(group, "impatient", "FAIL", r"recovery point \(RPO\): \d+ ms, above the target of 1$")


@pytest.mark.parametrize("which", [0, -1], ids=["earlier", "last"])
def test_a_missing_segment_is_named(group, repo, which):
    name = segments(group, repo, 2)[which]
    with changed(repo.wal(name), None):
        report = drill(group, "impatient", "FAIL", f"WAL file {name} is missing from the archive")
    assert not {"recovery time (RTO)", "recovery point (RPO)"} & measures(report).keys()


def test_a_damaged_segment_is_named(group, repo):
    name = segments(group, repo, 2)[0]
    with changed(repo.wal(name), flip(80)):
        drill(group, "nightly", "FAIL", f"WAL file {name} is damaged")


def test_a_damaged_file_of_the_backup_is_named(group, repo):
    with changed(repo.data_file(group.primary().value("SELECT pg_relation_filepath('cards')")), flip(8000)):
        drill(group, "nightly", "FAIL", r"backup \S+ is damaged")


def test_an_old_backup_is_named(group):
    drill(group, "strict", "FAIL", r"the newest backup is too old: \S+ ended at \S+, and backups.max_age is 1s")


def test_a_lost_key_is_named_and_not_shown(group, repo):
    repo.archive(group)
    with changed(repo.key, lambda text: text.replace(b"sesame", b"barley")):
        report = drill(group, "nightly", "FAIL", "the encryption key is lost or wrong")
    assert "barley" not in json.dumps(report)


def test_without_headroom_or_a_program_nothing_is_restored(group):
    tried = wait_for(lambda: (t := try_it(group, "large"))["outcome"] and t, "the agent has measured", every_s=0.3)
    assert tried["outcome"] == "CAPACITY_FAILED" and "must stay free" in tried["verdict"]
    assert try_it(group, "elsewhere")["verdict"].endswith("pg-ap: its agent's node file has no backups.program")


@contextlib.contextmanager
def own_program(group, repo, script):
    if isinstance(repo, Barman):
        pytest.skip("once is enough")
    program = group[SOURCE].agent.config.read_text().split('"program": "')[1].split('"')[0]
    with changed(pathlib.Path(program), lambda _: f"#!/bin/sh\n{script}\n".encode()):
        yield


@pytest.mark.parametrize("script, outcome, words", [
    ("true", "FAIL", "there is no backup"),
    ("echo backup one yesterday 5", "FAIL", "printed 'backup one yesterday 5'"),
    ("echo backup one 9999999999 5", "FAIL", "ends in the future"),
    ("echo backup one $(date +%s) 999999999999999999", "CAPACITY_FAILED", "the copy takes 1.0 EB"),
    ("echo backup one $(date +%s) 5", "FAIL", "no valid global/pg_control"),
    ("echo the bucket is gone; exit 2", "FAIL", "cannot read the list of backups: the bucket is gone")])
def test_what_a_program_gets_wrong_is_named(group, repo, script, outcome, words):
    with own_program(group, repo, script):
        drill(group, "nightly", outcome, words)


def test_a_program_with_wrong_paths_changes_neither_the_repository_nor_the_member(group, repo):
    places = [repo.store, group[SOURCE].data]
    script = "".join(f"touch {place}/stray && exit 0\n" for place in places) + "touch $TMPDIR/own && echo both were refused; exit 2"
    with own_program(group, repo, script):
        drill(group, "nightly", "FAIL", "both were refused")
    assert not any((place / "stray").exists() for place in places)


def test_a_program_that_hangs_ends_with_its_agent(group, repo):
    host = group[SOURCE]
    with own_program(group, repo, "touch $TMPDIR/begun; sleep 3000"):
        run = begin(group, "nightly")
        wait_for(lambda: any((f / "tmp" / "begun").exists() for f in folders(host)), "the program runs", RUN_S, every_s=0.1)
        host.agent.kill()
        wait_for(lambda: not folders(host) and not processes(host), "the copy is gone without an agent", every_s=0.2)
        host.agent.start()
        ended(group, run, "INCONCLUSIVE", "its agent was restarted|is silent")


def test_a_pg_waldump_that_does_not_work_is_named(group, repo):
    if isinstance(repo, Barman):
        pytest.skip("once is enough")
    agent = group[SOURCE].agent
    with broken_waldump(agent, "echo out of memory; exit 1"):
        agent.stop()
        group.heal()
        drill(group, "nightly", "INCONCLUSIVE", "pg_waldump finds no commit in the intact WAL archive, .*: out of memory")


def test_a_backup_of_a_newer_barman_is_found(group, repo):
    """From 3.13.2 on, the backup's description has another place, where Debian 12's Barman does not look."""
    if not isinstance(repo, Barman) or (repo.store / "meta").exists():
        pytest.skip("it needs an older Barman")
    old, = repo.store.glob("base/*/backup.info")
    new = repo.store / "meta" / f"{old.parent.name}-backup.info"
    shell(f"mkdir -p {new.parent} && cp {old} {new}")
    try:
        with changed(old, None):
            drill(group, "nightly", "FAIL", f"cannot read backup {old.parent.name}: Barman [\\d.]+ on this host is too old")
    finally:
        new.unlink()


def test_a_restore_crosses_a_failover_unless_the_archive_has_a_gap(group, repo):
    repo.back_up(group.primary())
    old, last = group.primary(), segments(group, repo, 3)[1:]
    old.kill_host()
    group.run("failover", "--force", "--to", "pg-ap")
    moved_ms = time.time() * 1000
    group.heal()
    for _ in range(30):  # each round adds to the new timeline's share of the moments
        tick(group, 2)
        first = segments(group, repo, 2)[0]
        if drill(group, "nightly", "PASS", "checks passed: 3")["parts"]["copy"]["copy"]["restore"].get("reached_ms", 0) > moved_ms:
            break
    else:
        pytest.fail("no restore has replayed a commit of the new primary")
    lost = [name for name in {path.name[:24] for path in repo.files() if path.name.startswith(last[0][:16])} if name >= last[0]]
    with contextlib.ExitStack() as stack:
        for name in lost:
            stack.enter_context(changed(repo.wal(name), None))
        drill(group, "impatient", "FAIL", f"a gap after a failover or switchover: {last[0]} is missing at the end of timeline 1")
    history = repo.wal(f"{first[:8]}.history")
    with changed(history, None):
        drill(group, "impatient", "FAIL", f"a gap after a failover or switchover: {history.name} is missing")
    foreign = history.with_name(f"{int(first[:8], 16) + 1:08X}.history")
    foreign.write_bytes(history.read_bytes())
    try:
        drill(group, "impatient", "FAIL", f"another server has archived {foreign.name}")
    finally:
        foreign.unlink()


def test_barmans_incremental_backups_are_combined(group, repo):
    primary = group.primary()
    if not (repo.store / "meta").exists() or not primary.value("SELECT current_setting('summarize_wal', true)"):
        pytest.skip("it needs a newer Barman, and PostgreSQL 17")
    primary.sql("ALTER SYSTEM SET summarize_wal = on")
    primary.sql("SELECT pg_reload_conf()")
    wait_for(lambda: primary.value("SELECT summarizer_pid FROM pg_get_wal_summarizer_state()"), "the WAL is summarised")
    repo.back_up(primary)
    tick(group, 1)
    shell(f"barman backup --wait --incremental latest {GROUP}", HOME=repo.folder)
    repo.archive(group)
    drill(group, "nightly", "PASS", "checks passed: 3")
    sizes = [int(line.split()[3]) for line in shell(f"{shared_folder()}/backup-barman {repo.store} list").stdout.splitlines()]
    assert min(sizes) > primary.value("SELECT pg_database_size('postgres')"), "a drill reserves room for the whole database"


def test_tablespaces_are_restored_into_the_copy(group, repo):
    """The hosts share a file system, so each moves its own tablespace out of its data folder."""
    primary = group.primary()
    primary.sql("ALTER SYSTEM SET allow_in_place_tablespaces = on")
    primary.sql("SELECT pg_reload_conf()")
    wait_for(lambda: primary.value("SHOW allow_in_place_tablespaces") == "on", "the setting is active")
    primary.sql("CREATE TABLESPACE large LOCATION ''")
    for host in group.hosts:
        oid = wait_for(lambda h=host: h.value("SELECT oid FROM pg_tablespace WHERE spcname = 'large'"), f"{host} has the tablespace")
        shell(f"mv {host.data}/pg_tblspc/{oid} {host.dir}/large && ln -s {host.dir}/large {host.data}/pg_tblspc/{oid}")
    primary.sql("CREATE TABLE items TABLESPACE large AS SELECT generate_series(1, 1000) n")
    drill(group, "spaces", "INCONCLUSIVE", f"tablespace {oid} is newer than the newest backup")
    repo.back_up(primary)
    repo.archive(group)
    drill(group, "spaces", "PASS", "checks passed: 2")


def test_data_checksums_find_damage_in_a_backup_without_a_manifest(group, repo):
    if not isinstance(repo, Barman):
        pytest.skip("pgBackRest always has checksums")
    primary = group.primary()
    repo.back_up(primary, "local-rsync")
    repo.archive(group)
    report = drill(group, "spaces", "PASS", "checks passed: 2")
    assert report["parts"]["copy"]["copy"]["restore"]["proof"] == "pages"
    assert any(line.startswith("missing, shortened or zeroed files") for line in report["not_exercised"])
    relation = primary.value("SELECT pg_relation_filepath('cards')")
    with changed(repo.data_file(relation), flip(8000)):
        drill(group, "spaces", "FAIL", f"is damaged, so take a new backup: pg_checksums fails at \"{relation}")
    shell(f"barman generate-manifest {GROUP} latest", HOME=repo.folder)
    drill(group, "spaces", "PASS", "checks passed: 2")
    with changed(repo.data_file(relation), None):
        drill(group, "spaces", "FAIL", f"is damaged, so take a new backup: .*{relation}")
