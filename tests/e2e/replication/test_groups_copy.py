# SPDX-License-Identifier: Apache-2.0
"""Drills of level isolated: a copy of a real standby is made, promoted, asked and removed, whatever happens meanwhile."""
import contextlib
import json
import os
import re
import subprocess

import pytest

from group_copies import RUN_S, begin, ended, folders, needs_landlock, processes, try_it
from group_harness import GROUP, MANUAL, Group, agent_program, group_cluster
from group_restores import PgBackRest
from group_servers import OWNER, PG_BIN, proc
from group_world import fixture_group, fixture_writer, frozen  # noqa: F401
from harness import DEADLINE_S, wait_for
from lengths import long

SOURCE = "pg-eu"
SECRET = "4111 1111 1111 1111"
# What an owner may have made. Each would do harm, or tell too much, without the copy's walls.
SCHEMA = """
CREATE TABLE cards AS SELECT text '{secret}' AS number;
CREATE FUNCTION as_owner(command text) RETURNS bool LANGUAGE plpgsql SECURITY DEFINER AS $$
BEGIN EXECUTE format('COPY (SELECT WHERE false) TO PROGRAM %L', command); RETURN true;
EXCEPTION WHEN external_routine_exception THEN RETURN false; END$$"""
SLOW = {"megabytes_per_second": 0.04}  # ten minutes
HOLD = "SELECT pg_sleep(3000) IS NULL"


def drills(host):
    ready = f"{PG_BIN}/pg_isready -q -p {host.port} -h"
    return {
        "nightly": {"checks": [
            "SELECT count(*) > 0\nFROM cards;", "SELECT NOT pg_is_in_recovery() -- promoted",
            "SELECT NOT rolsuper FROM pg_roles WHERE rolname = user",
            "SELECT current_setting('listen_addresses') || current_setting('archive_command') = '(disabled)'",
            "SELECT as_owner('touch here')", f"SELECT NOT as_owner('{ready} {host.address}')", f"SELECT NOT as_owner('{ready} {host.dir}')"]},
        "wrong": {"checks": [
            "SELECT number::int > 0 FROM cards", "SELECT false", "SELECT count(*) FROM cards", "SELECT true FROM nope", "SELECT true; SELECT true",
            "DELETE FROM cards RETURNING true", "SELECT pg_read_file('PG_VERSION') > ''", "SELECT true FROM generate_series(1, 3)",
            f"SELECT as_owner('touch {host.dir}/escaped')"]},
        "backups": {"level": "restore", "checks": "SELECT count(*) = 1 FROM cards"},
        "large": {"copy": {"keep_free": 1}},
        "slow": {"copy": SLOW},
        "tight": {"copy": {**SLOW, "keep_free": 0.5}},
        "tight-held": {"checks": HOLD, "copy": {"check_timeout": "1h", "keep_free": 0.5}},
        "held": {"checks": HOLD, "copy": {"check_timeout": "1h"}},
        "late": {"checks": HOLD, "copy": {"check_timeout": "100ms"}},
    }


@pytest.fixture(scope="module", name="repo")
def fixture_repo():
    with PgBackRest() as repo:
        yield repo


@pytest.fixture(scope="module", name="shared")
def fixture_shared(repo):
    with group_cluster() as world, Group(world, settings=repo.settings) as group:
        repo.create(group.hosts[0])
        repo.name_in(group[SOURCE])
        group.hosts[0].sql(SCHEMA.format(secret=SECRET))
        items = [{"name": name, "level": "isolated", "with": {"group": GROUP, "member": SOURCE}, "schedule": f"{minute} 3 29 2 *",
                  **item, "copy": {"keep_free": 0, **item.get("copy", {})}} for minute, (name, item) in enumerate(drills(group[SOURCE]).items())]
        items.append({"name": "any", "level": "isolated", "with": {"group": GROUP}, "schedule": "59 3 29 2 *", "copy": {"keep_free": 0}})
        group.found(failover=MANUAL, more=f"drills: {json.dumps(items)}\n")
        yield group


def wait_copying(host):
    wait_for(lambda: any((f / "data").exists() for f in folders(host)), "the copy is being made", RUN_S, every_s=0.1)


def wait_asked(host):
    wait_for(lambda: any("FETCH" in proc(pid, "cmdline") for pid in processes(host)), "the copy is being asked", RUN_S, every_s=0.2)


def test_a_copy_is_promoted_asked_and_removed_and_reaches_nobody(shared):
    group = shared
    pids = [h.pid() for h in group.hosts]
    report = ended(group, begin(group, "nightly"), "PASS", r"a copy of pg-eu \(\d+\.\d MB\) took writes after [\d.]+ s; checks passed: 7")
    assert all(c["ok"] for c in report["checks"]) and {"disk", "removed", "check 7"} <= {c["name"] for c in report["checks"]}
    assert len(report["measures"]) == 6 and all(m["actual"] > 0 for m in report["measures"])
    assert any("backups" in line for line in report["not_exercised"])
    assert [h.pid() for h in group.hosts] == pids and group[SOURCE].role() == "standby"
    assert not group[SOURCE].value("SELECT to_regrole('\"gtm check\"')")


def test_checks_only_read_and_a_report_quotes_no_row(shared):
    group = shared
    report = ended(group, begin(group, "wrong"), "FAIL", "check 1: SQLSTATE 22P02")
    copy = report["parts"]["copy"]["copy"]
    assert copy["answers"] == "efeeeeef" + ("f" if copy.get("walled") else "t")
    assert SECRET not in json.dumps(report) and SECRET in group[SOURCE].agent.log_text()
    assert (group[SOURCE].dir / "escaped").exists() == any("Landlock" in line for line in report["not_exercised"])


@needs_landlock
def test_a_copy_is_restored_from_the_backup(shared, repo):
    """test_groups_restore.py has the rest of that level."""
    group = shared
    repo.back_up(group.primary())
    report = ended(group, begin(group, "backups"), "PASS", r"the backup was restored to .*; recovery time [\d.]+ s, .*checks passed: 1")
    assert {"backup", "archive", "files", "removed"} <= {c["name"] for c in report["checks"] if c["ok"]}


def test_without_room_nothing_is_made(shared):
    group = shared
    tried = wait_for(lambda: (t := try_it(group, "large"))["outcome"] and t, "the agent has measured", every_s=0.3)
    assert tried["outcome"] == "CAPACITY_FAILED"
    assert re.search(r"B are free; the copy takes [\d.]+ MB, and .* \(100 % of the disk\)", tried["verdict"])


def test_the_copy_goes_with_its_agent_and_is_not_begun_again(group):
    host, run = group[SOURCE], begin(group, "held")
    wait_asked(host)
    host.agent.kill()
    wait_for(lambda: not folders(host) and not processes(host), "the copy is gone without an agent", every_s=0.2)
    assert host.role() == "standby"
    host.agent.start()
    ended(group, run, "INCONCLUSIVE", "its agent was restarted|is silent")


@long
def test_half_a_copy_goes_with_its_agent_and_holds_no_sender(group):
    host, run = group[SOURCE], begin(group, "slow")
    wait_copying(host)
    host.agent.kill()
    wait_for(lambda: not folders(host) and not processes(host), "the copy is gone without an agent", every_s=0.2)
    wait_for(lambda: not host.value("SELECT count(*) FROM pg_stat_replication"), "its source sends nothing any more", every_s=0.2)
    host.agent.start()
    ended(group, run, "INCONCLUSIVE", "its agent was restarted|is silent")


@long
def test_short_of_memory_the_kernel_takes_the_copy_first(group, monkeypatch):
    host = group[SOURCE]
    monkeypatch.setitem(agent_program()[1], "PG_OOM_ADJUST_FILE", "/proc/self/oom_score_adj")  # as its unit does
    host.agent.stop()
    host.agent.start()
    run = begin(group, "held")
    wait_asked(host)
    scores = {proc(pid, "oom_score_adj").strip() for pid in processes(host) if "FETCH" in proc(pid, "cmdline")}
    told = any("PG_OOM" in proc(pid, "environ") for pid in processes(host))  # only Landlock would keep them from obeying
    assert group.ctl("drill", "abort").code == 0
    ended(group, run, "ABORTED", "ended by")
    assert scores == {"1000"} and not told


@long
def test_it_gives_way_to_a_switchover_to_its_source(group, writer):
    primary, run = group.primary(), begin(group, "slow")
    wait_copying(group[SOURCE])
    group.run("switchover", "--to", SOURCE)
    ended(group, run, "ABORTED", "switchover|moves the primary|has moved|is the primary")
    assert wait_for(lambda: try_it(group, "slow")["verdict"], "a refusal").endswith("pg-eu is the primary")
    group.wait_whole()
    group.run("switchover", "--to", primary.name)


@long
def test_a_check_has_a_bound_and_any_standby_will_do(group):
    ended(group, begin(group, "late"), "FAIL", r"check 1: no answer within 0\.1 s")
    report = ended(group, begin(group, "any"), "PASS", "checks passed: 0")
    assert report["parts"]["copy"]["member"] != group.primary().name and any("no checks" in line for line in report["not_exercised"])


@long
def test_an_abort_removes_it_under_another_leader(group):
    run = begin(group, "slow")
    wait_copying(group[SOURCE])
    group.world.wait_leader().kill()
    group.world.wait_leader()
    assert group.ctl("drill", "abort").code == 0
    ended(group, run, "ABORTED", "ended by")


@long
def test_what_a_crash_of_the_host_left_is_removed_by_the_next_agent(group):
    host, run = group[SOURCE], begin(group, "held")
    wait_asked(host)
    host.kill_host()
    assert folders(host)
    host.start_host()
    ended(group, run, "INCONCLUSIVE", "its agent was restarted")


@long
def test_it_goes_by_itself_without_store_and_controllers(group):
    host, run = group[SOURCE], begin(group, "held")
    wait_asked(host)
    with frozen(*group.world.running(), *group.etcd.members):
        wait_for(lambda: not folders(host), "the copy is gone", 120 + DEADLINE_S, every_s=0.5)
    ended(group, run, "INCONCLUSIVE", "was not renewed|no node could go on with it in time")  # the latter from a new leader


@long
def test_an_agent_that_forbids_it_is_named(group):
    host = group[SOURCE]
    config = host.agent.config.read_text()
    host.agent.stop()
    try:
        host.agent.config.write_text(config.replace("guard:", "copies: false, guard:"))
        host.agent.start()
        wait_for(lambda: "says copies: false" in (try_it(group, "slow")["verdict"] or ""), "the node file is obeyed", every_s=0.2)
    finally:
        host.agent.stop()
        host.agent.config.write_text(config)


@contextlib.contextmanager
def own_disk(host):
    """Its agent's copy_dir, of 200 MiB."""
    disk, config = host.dir / "copies", host.agent.config.read_text()
    disk.mkdir(exist_ok=True)
    if subprocess.run(["mount", "-t", "tmpfs", "-o", f"size=200m,uid={OWNER.pw_uid}", "none", disk], capture_output=True, check=False).returncode:
        pytest.skip("may not mount")
    try:
        host.agent.stop()
        host.agent.config.write_text(config.replace("guard:", f"copy_dir: {disk}, guard:"))
        host.agent.start()
        yield disk
    finally:
        host.agent.stop()
        host.agent.config.write_text(config)
        subprocess.run(["umount", "--lazy", disk], check=True)


@long
@pytest.mark.parametrize("name", ["tight", "tight-held"])
def test_it_ends_when_the_disk_of_its_copy_dir_gets_short(group, name):
    with own_disk(group[SOURCE]) as disk:
        run = begin(group, name)
        wait_for(lambda: list(disk.glob("*/data")), "the copy is being made", RUN_S, every_s=0.1)
        if name == "tight-held":
            wait_asked(group[SOURCE])
        (disk / "filler").write_bytes(bytes(101 << 20))
        ended(group, run, "ABORTED", r"the disk got short: [\d.]+ MB are free, and 104.9 MB must stay free")
        assert os.listdir(disk) == ["filler"]


@long
def test_a_copy_is_removed_from_a_disk_that_comes_after_its_agent(group):
    host = group[SOURCE]
    with own_disk(host) as disk:
        run = begin(group, "held")
        wait_asked(host)
        host.kill_host()
        left = next(disk.iterdir())
        left.rename(disk / "not mounted yet")
        host.start_host()
        ended(group, run, "INCONCLUSIVE", "its agent was restarted")
        (disk / "not mounted yet").rename(left)
        wait_for(lambda: not left.exists(), "the copy is gone", every_s=0.5)


@long
def test_a_damaged_page_of_the_standby_is_a_finding(group):
    host = group[SOURCE]
    group.primary().sql("CHECKPOINT")
    lsn = group.primary().value("SELECT pg_current_wal_lsn()")
    wait_for(lambda: host.value("SELECT pg_last_wal_replay_lsn() >= %s", lsn), "the standby has that checkpoint")
    host.sql("CHECKPOINT")
    file = host.data / host.value("SELECT pg_relation_filepath('cards')")
    whole = file.read_bytes()
    try:
        file.write_bytes(whole[:-4] + b"rot!")
        ended(group, begin(group, "nightly"), "FAIL", "copying: .*checksum")
    finally:
        file.write_bytes(whole)
