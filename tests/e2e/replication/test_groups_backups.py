# SPDX-License-Identifier: Apache-2.0
"""Backups restore as they did before gtm, and the protection of the members stays: pg_basebackup, snapshots, older backups."""
import contextlib
import os
import shutil
import signal
import threading

import pytest

from group_backups import commands, finish_archive, login, restored, shell, skip_a_timeline
from group_harness import GROUP, MANUAL, NAMES, WHOLE_S, Group, group_cluster
from group_servers import PG_BIN, as_owner, give, owned_folder
from group_world import frozen
from harness import wait_for
from lengths import long

TAKE, RESTORE = commands("pg_basebackup")
CLEAN, = commands("Backups that contain gtm's settings")
SNAPSHOT = 'cp -a "$DATA" "$BACKUP"; rm "$BACKUP/postmaster.pid"'
INCLUDE = "include_if_exists 'global/pgsql_tmp/gtm.conf'\n"


@pytest.fixture(scope="module", name="shared")
def fixture_shared():
    folder = owned_folder(in_memory=True)
    try:
        # As in PostgreSQL's manual, the command refuses a file that is there already.
        settings = f"archive_mode = on\narchive_command = 'test ! -e {folder}/%f && cp %p {folder}/%f'"
        with group_cluster() as world, Group(world, settings=settings) as group:
            group.folder, group.restore_command = folder, f"cp {folder}/%f %p"
            for host in group.hosts:
                host.sql("ALTER SYSTEM SET restore_command = %s", group.restore_command)
            group.found(failover=MANUAL)
            yield group
    finally:
        shutil.rmtree(folder)


@pytest.fixture(name="group")
def fixture_group(shared):
    shared.mend()
    wait_for(lambda: (shared.primary().data / "standby.signal").exists(), "the primary is protected")
    return shared


def auto_conf(host):
    return host.data / "postgresql.auto.conf"


def wait_moved_out(host):
    wait_for(lambda: (text := auto_conf(host).read_text()).endswith(INCLUDE) and "gtm.begin" not in text and "ANY" not in text,
             f"gtm's settings are out of {auto_conf(host)}", every_s=0.05)


def snapshot(host, to):
    """Of one instant."""
    host.signal_host(signal.SIGSTOP)
    try:
        shell(SNAPSHOT, DATA=host.data, BACKUP=to)
    finally:
        host.signal_host(signal.SIGCONT)


@contextlib.contextmanager
def always_protected(host):
    """Reloads all the time, and sees that neither the quorum nor standby.signal is ever gone."""
    over, faults = threading.Event(), []

    def watch():
        while not over.is_set():
            host.sql("SELECT pg_reload_conf()")
            names = host.value("SHOW synchronous_standby_names")
            if not names.startswith("ANY 1") or not (host.data / "standby.signal").exists():
                faults.append(names)
    thread = threading.Thread(target=watch)
    thread.start()
    try:
        yield
    finally:
        assert thread.is_alive()
        over.set()
        thread.join()
    assert not faults


def as_the_first_release_left_it(host):
    """Its agent is stopped."""
    local, file, new = host.data / "global" / "pgsql_tmp", host.data / "standby.signal", host.dir / "new"
    (local / "gtm_sync_commit.conf").unlink(missing_ok=True)
    host.sql("SELECT pg_reload_conf()")
    wait_for(lambda: host.value("SHOW session_preload_libraries") == "", "it needs no commit library")
    lines = auto_conf(host).read_text().splitlines()
    lines = [line for line in lines if not line.startswith(("restore_command", "include_if_exists"))]
    lines += (local / "settings").read_text().splitlines()[1:-1]
    for path, text in (auto_conf(host), "".join(line + "\n" for line in lines)), (file, file.read_text()):
        new.write_text(text)
        give(new).chmod(0o600)
        new.rename(path)
    next(host.agent.state.rglob("local")).unlink()
    shutil.rmtree(local)


def test_backups_of_every_member_restore_through_a_skipped_timeline(group):
    primary, standby = group.primary(), group.standbys()[0]
    assert primary.value("SHOW restore_command") == standby.value("SHOW restore_command") == ""
    backups = [group.folder / name for name in ("primary", "standby", "snapshot")]
    shell(TAKE, BACKUP=backups[0], **login(primary))
    shell(TAKE, BACKUP=backups[1], **login(standby))
    snapshot(primary, backups[2])
    assert not os.path.lexists(backups[0] / "standby.signal") and not (backups[2] / "standby.signal").exists()
    with group.writer() as writer:
        writer.wait()
        new = skip_a_timeline(group)
        writer.wait()
    finish_archive(new)
    assert new.value("SELECT failed_count FROM pg_stat_archiver") == 0
    for backup in backups:
        with restored() as server:
            server.follow(RESTORE, BACKUP=backup)
            server.check(writer)
            assert server.value("SHOW restore_command") == group.restore_command
    with restored() as server:  # without the archive, and with nothing deleted
        server.follow('cp -a "$BACKUP/." "$RESTORED"; ' + RESTORE.splitlines()[-1], BACKUP=backups[2])
        server.check()


def test_alter_system_and_a_rewritten_configuration_leave_the_quorum_on(group):
    primary = group.primary()
    with always_protected(primary):
        conf = primary.data / "postgresql.conf"
        conf.write_text(conf.read_text() + "synchronous_standby_names = ''\n")
        for kilobytes in range(100, 130):
            primary.sql(f"ALTER SYSTEM SET work_mem = {kilobytes}")
        wait_moved_out(primary)
    assert "work_mem = '129'" in auto_conf(primary).read_text() and group.restore_command in auto_conf(primary).read_text()
    primary.sql("ALTER SYSTEM SET synchronous_standby_names = 'mine'")
    wait_moved_out(primary)
    wait_for(lambda: primary.value("SHOW synchronous_standby_names").startswith("ANY 1") and "'mine'" in auto_conf(primary).read_text() and
             "ANY 1" in (primary.data / "global/pgsql_tmp/gtm.conf").read_text(), "gtm's quorum hides the owner's value")
    primary.sql("ALTER SYSTEM RESET synchronous_standby_names")


def test_members_and_backups_of_the_first_release(group):
    primary, standby = group.wait_whole(), group.standbys()[0]
    backups = {host: group.folder / f"old-{host}" for host in (primary, standby)}
    pids = [host.pid() for host in backups]
    for host, backup in backups.items():
        wait_moved_out(host)
        host.agent.stop()
        as_the_first_release_left_it(host)
        shell(TAKE, BACKUP=backup, **login(host))
    with always_protected(primary):
        for host in backups:
            host.agent.start()
            wait_moved_out(host)
            assert group.restore_command in auto_conf(host).read_text() and "primary_conninfo" not in auto_conf(host).read_text()
        wait_for((primary.data / "standby.signal").is_symlink, "the signal is a link")
    assert [host.pid() for host in backups] == pids and standby.value("SHOW restore_command") == ""
    for host, backup in backups.items():
        with restored() as server:
            server.follow('cp -a "$BACKUP/." "$RESTORED"', BACKUP=backup)
            before = auto_conf(server).read_text()
            said = server.follow(CLEAN.replace("--yes", "--dry-run")).stdout
            assert "synchronous_standby_names" in said and "standby.signal" in said and auto_conf(server).read_text() == before
            assert server.follow(CLEAN.replace("--yes", ""), check=False).returncode == 2
            server.follow(CLEAN)
            assert "has no settings from gtm" in server.follow(CLEAN).stdout
            server.follow(RESTORE.splitlines()[-1])
            server.check()
            ran = server.follow(CLEAN, check=False)
            assert ran.returncode == 5 and "a server is running" in ran.stdout


@long
def test_a_gap_of_the_first_release_is_filled(group):
    primary = skip_a_timeline(group)
    finish_archive(primary)
    name = f"{group.show()['timeline'] - 1:08X}.history"
    filler = (group.folder / name).read_text()
    (primary.data / "pg_wal" / name).write_text("# gtm: this timeline was skipped\n")
    (group.folder / name).unlink()
    primary.sql("DELETE FROM gtm.archive_listed WHERE timeline LIKE '%.history'")
    finish_archive(primary)
    assert (group.folder / name).read_text() == filler


@long
def test_the_timeline_of_a_member_that_was_promoted_by_hand_is_named(group):
    standby, history = group.standbys()[0], group.folder / f"{group.show()['timeline'] + 1:08X}.history"
    standby.agent.stop()
    standby.sql("SELECT pg_promote()")
    wait_for(history.exists, "it has archived its timeline")
    standby.kill()
    wait_for(lambda: f"{history.name} is not this group's" in " ".join(group.ctl("problems").out.split()), "a problem names it", every_s=0.2)
    for file in group.folder.glob(history.stem + "*"):
        file.unlink()
    shutil.rmtree(standby.data)
    standby.agent.start()
    wait_for(lambda: "ArchiveHole" not in group.ctl("problems").out, "the problem ends", every_s=0.2)


@long
def test_the_protection_outlives_the_links(group):
    primary = group.primary()
    link = next(primary.agent.state.rglob("local"))
    link.unlink()
    wait_for((primary.data / "standby.signal").exists, "the link is made again")
    mode = link.parent.stat().st_mode
    link.parent.chmod(0o500)
    try:
        if os.geteuid() == 0:  # no other user can take the link away now
            link.unlink()
            wait_for(lambda: "ANY 1" in auto_conf(primary).read_text() and not (primary.data / "standby.signal").is_symlink(),
                     "the agent uses ordinary files")
            assert (primary.data / "standby.signal").exists()
            wait_for(lambda: "its backups contain" in group.ctl("replication", "preflight", GROUP, "-o", "json").out,
                     "preflight says so", every_s=0.2)
    finally:
        link.parent.chmod(mode)
    wait_moved_out(primary)
    wait_for((primary.data / "standby.signal").is_symlink, "the signal is a link again")
    primary.kill_host()
    ran = shell(CLEAN, check=False, RESTORED=primary.data)
    assert ran.returncode == 5 and "the folder of a member" in ran.stdout
    assert primary.start().role() == "standby"
    primary.start_host()
    wait_for(lambda: primary.role() == "primary", "its agent makes it the primary again")


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can hide a folder")
def test_a_server_that_cannot_see_the_agents_folder_stays_protected(group):
    primary = group.primary()
    sandbox = ["unshare", "--mount", "sh", "-c", f'mount -t tmpfs none {primary.agent.state} && exec "$@"', "sh"]
    for prefix in (sandbox, []):
        assert group.ctl("replication", "maintenance", GROUP, primary.name, "on", "--yes").code == 0
        primary.stop()
        primary.prefix = prefix
        primary.start()
        assert group.ctl("replication", "maintenance", GROUP, primary.name, "off", "--yes").code == 0
        wait_for(lambda: (primary.data / "standby.signal").exists(), "the primary is protected")
        if prefix:
            wait_for(lambda: "the server cannot see" in group.ctl("replication", "preflight", GROUP, "-o", "json").out,
                     "preflight says why its backups contain gtm's settings", every_s=0.2)
            wait_for(lambda: primary.value("SHOW synchronous_standby_names").startswith("ANY 1"), "its commits wait for a standby")
            assert primary.value("SELECT (pg_stat_file('standby.signal', true)).size") > 0
    wait_moved_out(primary)


def test_a_primary_that_is_restarted_in_a_sandbox_gets_a_signal_that_it_can_see(group):
    primary = group.primary()
    wait_moved_out(primary)
    group.apply(MANUAL)
    try:
        with frozen(primary.agent):
            primary.stop()
            primary.prefix = ["unshare", "--mount", "sh", "-c", f'mount -t tmpfs none {primary.agent.state} && exec "$@"', "sh"]
            primary.start()
        wait_for(lambda: primary.value("SELECT (pg_stat_file('standby.signal', true)).size"), "the server sees its signal")
        assert list(primary.agent.state.glob("**/hidden_from_server")), "a later agent must know it too"
    finally:
        primary.prefix = []
        primary.stop()
        group.heal()
        group.apply()
    wait_moved_out(group.primary())


def test_a_folder_without_a_database_is_not_cleaned(group, tmp_path):
    (tmp_path / "standby.signal").touch()
    ran = group.ctl("replication", "clean", str(tmp_path), "--yes")
    assert ran.code == 1 and "PG_VERSION" in ran.err and (tmp_path / "standby.signal").exists()


def test_a_new_host_is_built_from_a_backup_and_leaves_that_whole(group):
    primary, host = group.primary(), group.standbys()[0]
    backup, wal = host.dir / "backup", host.dir / "backup-wal"
    as_owner(PG_BIN / "pg_basebackup", "-D", backup, "--waldir", wal, "-N", "-c", "fast", "-h", primary.address, "-p", primary.port, "-U", "copier")
    with open(backup / "postgresql.conf", "a") as conf:
        conf.write(f"unix_socket_directories = '{host.dir}'\n")  # both servers share this machine
        conf.write(f"restore_command = '{group.restore_command}'\n")
    segments, config = sorted(wal.iterdir()), host.agent.config.read_text()
    host.kill_host()
    for folder in (host.data, host.agent.state):
        shutil.rmtree(folder)
    host.agent.config.write_text(config.replace("guard:", f"rebuild: {{command: 'cp -a {backup}/. \"$PGDATA\"'}}, guard:"))
    host.start_host()
    wait_for(lambda: host.role() == "standby", "the new member runs", WHOLE_S, every_s=0.2)
    group.wait_whole()
    host.agent.config.write_text(config)
    assert host.value("SHOW listen_addresses") == host.address and "the primary is copied next" not in host.agent.log_text()
    assert sorted(wal.iterdir()) == segments


@long
def test_a_group_that_has_left_needs_nothing_of_the_agents(group):
    primary, text = group.wait_whole(), group.intent(MANUAL)
    without = group.world.files / "without.yaml"
    without.write_text(text[:text.index(NAMES)])
    assert group.ctl("apply", "-f", str(without), "--yes", "--allow-mass-delete").code == 0
    for host in group.hosts:
        wait_for(lambda h=host: not (h.data / "global/pgsql_tmp/settings").exists(), f"{host} has left")
        host.agent.stop()
        shutil.rmtree(host.agent.state)
        host.stop()
        host.start()
        assert host.value("SHOW restore_command") == group.restore_command and not list(host.dir.glob(".*.gtm"))
    assert primary.role() == "primary"
    wait_for(lambda: primary.value("SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'quorum' AND replay_lsn > '0/0'") == 2,
             "both standbys stream")
    group.found(failover=MANUAL)
    for host in group.hosts:
        wait_moved_out(host)
