# SPDX-License-Identifier: Apache-2.0
"""Rewinds and rebuilds of members that have files and volumes of their own: deploy/docs/reference/rejoin.md."""
import contextlib
import json
import os
import shutil
import time

import pytest

from group_copies import begin, ended, needs_landlock
from group_harness import GROUP, MANUAL, WHOLE_S
from group_layout import KEY, check_member, diverge, large_group, lost_and_found, put, rebuild, wait_rebuilt, watch
from group_servers import AS_OWNER, as_owner
from group_world import fixture_group, refused, shared_world, wait_trouble  # noqa: F401
from harness import DEADLINE_S, wait_for
from lengths import long

fixture_shared = shared_world(large_group)


@contextlib.contextmanager
def on_volumes(host):
    """Afterwards they are gone again, since no member could be copied from this one."""
    folders = host.data, host.wal, host.space
    for folder in folders:
        lost_and_found(folder)
    try:
        yield
        assert all((folder / "lost+found" / "#12").exists() for folder in folders)
    finally:
        for folder in folders:
            shutil.rmtree(folder / "lost+found", ignore_errors=True)


def mark_file(host):
    return host.agent.state / f"{GROUP}@{host.name}" / "torn"


def mark(host):
    with contextlib.suppress(FileNotFoundError):
        return mark_file(host).read_text()
    return ""


def kill_agent_in_rewind(host):
    """The files are left as at the worst moment: a tablespace's new link is made, but not renamed yet."""
    def caught():
        if not mark(host).startswith("untouched"):
            return False
        host.agent.kill()
        return mark(host).startswith("untouched") or host.agent.start()
    wait_for(caught, "the database is in its work folder", WHOLE_S, every_s=0.002)
    link = min(host.data.glob("**/pg_tblspc/*"))
    as_owner("ln", "-sfn", host.space, link)
    as_owner("ln", "-sfn", host.space / "gtm.gone", f"{link}.gtm-new")
    put(mark_file(host), "untouched")


def empty(host):
    host.agent.stop()
    host.stop()
    for path in host.data.iterdir():
        if path.name != "lost+found":
            as_owner("rm", "-rf", path)


def test_a_rewind_is_tried_until_it_works_and_leaves_the_hosts_files(group):
    old = group.primary()
    before, was_deleted = old.own_files(), watch(old)
    new = diverge(group, "DELETE FROM items", checkpointed=True)
    # The source lets the agent in, and fails pg_rewind's list of its files.
    (new.data / "loop").symlink_to("loop")
    with on_volumes(old):
        old.start_host()
        kill_agent_in_rewind(old)
        old.agent.start()
        wait_trouble(group, old, "could not fetch file list")
        wait_for(lambda: old.agent.log_text().count('"failed"') > 3, "it has been tried several times", WHOLE_S)
        (new.data / "loop").unlink()
        group.wait_whole()
    assert not was_deleted() and old.own_files() == before
    assert (old.data / "log" / "crash.log").read_text() == f"last words of {old.name}"
    check_member(old)


def test_a_rebuild_keeps_the_hosts_files_and_its_rate_through_the_agents_death(group):
    host = group.standbys()[0]
    before, was_deleted = host.own_files(), watch(host)
    megabytes = group.primary().value("SELECT sum(pg_database_size(oid))::float / 1e6 FROM pg_database")
    with on_volumes(host):
        host.configure(f"rebuild: {{megabytes_per_second: {megabytes / 3:.1f}, checkpoint: fast}}")
        rebuild(group, host)
        wait_for(lambda: (host.data / "gtm.work" / "base").exists(), "it is being copied", every_s=0.01)
        host.agent.kill()
        began = time.monotonic()
        with open(host.data / "global" / "pg_control", "rb") as old:
            host.agent.start()
            wait_for(lambda: not os.fstat(old.fileno()).st_nlink, "the copy replaces the old data", every_s=0.01)
        assert time.monotonic() - began > 2.5
        wait_rebuilt(group, host)
    assert was_deleted() and host.own_files() == before
    assert (host.data / "log" / "crash.log").read_text() == f"last words of {host.name}"
    check_member(host)


@long
@needs_landlock
def test_a_drills_copy_has_tablespaces_of_its_own(group):
    host = group.standbys()[0]
    drill = {"name": "copy", "level": "isolated", "with": {"group": GROUP, "member": host.name}, "schedule": "0 3 29 2 *",
             "copy": {"keep_free": 0}, "checks": ["SELECT count(*) = 1000 FROM items",
                                                  "SELECT pg_tablespace_location(oid) LIKE '%/space-%' FROM pg_tablespace WHERE spcname = 'large'"]}
    group.apply(MANUAL, more=f"drills: {json.dumps([drill])}\n")
    ended(group, begin(group, "copy", DEADLINE_S), "PASS", "checks passed: 2")
    check_member(host)


@long
def test_an_emptied_member_gets_its_files_and_volumes_back(group):
    host = group.standbys()[0]
    before = host.own_files()
    with on_volumes(host):
        empty(host)
        host.configure()
        group.wait_whole()
    assert host.own_files() == before
    check_member(host)
    wait_trouble(group, host, "were moved to", "advice")
    assert list(host.space.glob("gtm.old-*/PG_*/*")) and list(host.wal.glob("gtm.old-*/0*"))


@long
def test_a_copy_that_the_last_release_left_halfway_leaves_no_foreign_key(group):
    primary, host = group.primary(), group.standbys()[0]
    host.agent.stop()
    host.stop()
    state = next(host.agent.state.glob("**/configuration")).parent
    (state / "configuration.whole").unlink()
    put(state / "torn", "copying\n")
    put(state / "folder", str(host.data))
    before = host.own_files()
    for path in (host.data / "tls" / "host", host.data / "tls" / "second", host.data / "server.key"):
        path.unlink(missing_ok=True)
        put(path, KEY.format(primary.name))
    host.agent.start()
    group.wait_whole()
    check_member(host)
    assert before.items() <= host.own_files().items()
    assert not [p for p in host.data.rglob("*") if p.is_file() and KEY.format(primary.name).encode() in p.read_bytes()]


@long
def test_a_new_member_takes_no_key_no_log_and_nobodys_tablespace(group):
    primary, host = group.primary(), group.standbys()[1]
    empty(host)
    as_owner("mv", host.volume, host.dir / "former")
    as_owner("mkdir", host.volume)
    for name in ("configuration", "volumes"):
        shutil.rmtree(next(host.agent.state.glob(f"**/{name}")))
    host.agent.start()
    wait_trouble(group, host, "rebuild.tablespaces")
    assert primary.value("SELECT count(*) FROM items") == 1000
    # Else it would take the primary's socket.
    put(primary.data / "etc" / "site" / "z.conf", f"unix_socket_directories = '{host.dir}'\ncluster_name = '{host.name}'\n")
    try:
        host.configure(f"rebuild: {{wal_dir: {host.wal}, tablespaces: [{{name: large, location: '{host.space}'}}]}}")
        wait_for(lambda: host.role() == "standby", "it is copied")
    finally:
        (primary.data / "etc" / "site" / "z.conf").unlink()
    group.wait_whole()
    check_member(host)
    assert (host.data / "pg_wal").resolve() == host.wal and [p.resolve() for p in (host.data / "pg_tblspc").iterdir()] == [host.space]
    assert not (host.data / "log" / "crash.log").exists()
    assert host.value("SHOW listen_addresses") == f"::1,{host.address}"
    assert not [p for p in host.data.rglob("*") if p.is_file() and KEY.format(primary.name).encode() in p.read_bytes()]


@long
@pytest.mark.skipif(not AS_OWNER, reason="only root can take a folder from its owner for good")
def test_a_rebuild_that_cannot_be_done_is_refused(group):
    primary, host = group.primary(), group.standbys()[0]
    words = "replication", "rebuild", GROUP, host.name, "--yes"
    with on_volumes(primary):
        wait_trouble(group, primary, "cannot read lost+found", "advice")
        refused(group, 5, "cannot read lost+found", *words)
    mode = host.space.stat().st_mode
    host.space.chmod(0o500)
    try:
        wait_trouble(group, host, "cannot be rebuilt", "advice")
        refused(group, 5, f"cannot write into {host.space}", *words)
    finally:
        host.space.chmod(mode)
