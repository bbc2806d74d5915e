# SPDX-License-Identifier: Apache-2.0
"""pgBackRest and Barman from Debian, by the commands of operations/backups.md: a backup from before two moves restores with every row."""
import contextlib
import shutil

import pytest

from group_backups import commands, finish_archive, restored, shell, skip_a_timeline
from group_debian import DebianHost
from group_harness import GROUP, MANUAL, Group, Host, group_cluster
from group_servers import OWNER, PG_BIN, give, owned_folder
from harness import wait_for
from lengths import long


@contextlib.contextmanager
def archiving_group(archive_command, host_class=Host, mode="on"):
    """{0} in the command is a folder for the tool."""
    folder = owned_folder(in_memory=True)
    settings = f"archive_mode = {mode}\narchive_command = '{archive_command.format(folder)}'"
    try:
        with group_cluster() as world, Group(world, settings=settings, host_class=host_class) as group:
            yield group, folder
    finally:
        shutil.rmtree(folder)


def found(group):
    primary = group.found(failover=MANUAL)
    wait_for((primary.data / "standby.signal").exists, "the primary is protected")
    return primary


def move_twice(group):
    """A switchover that skips a timeline, and a failover. Returns the client."""
    with group.writer() as writer:
        writer.wait()
        old = skip_a_timeline(group)
        writer.wait()
        old.kill_host()
        group.run("failover", "--force")
        writer.wait()
    finish_archive(group.primary(but=old))
    return writer


def place_configuration(server, host):
    """Debian keeps it in /etc, which no backup of the data folder has."""
    if not (server.data / "postgresql.conf").exists():
        shell(f"cp {host.etc}/conf.d/small.conf {server.data}/postgresql.conf; cp {host.etc}/pg_hba.conf {server.data}")


@pytest.mark.parametrize("host_class, mode", [pytest.param(Host, "on", marks=long), pytest.param(DebianHost, "always", marks=long)])
def test_pgbackrest(host_class, mode):
    assert shutil.which("pgbackrest"), "pgbackrest is missing: run deploy/install-deps"
    take, restore = commands("pgBackRest")
    push = f"pgbackrest --config={{0}}/conf --stanza={GROUP} --pg1-path=$PWD archive-push %p"
    with archiving_group(push, host_class, mode) as (group, folder):
        primary, env = group.hosts[0], {"PGBACKREST_CONFIG": folder / "conf"}
        (folder / "conf").write_text(
            f"[global]\nrepo1-path={folder}/repo\nrepo1-retention-full=2\nrepo1-bundle=y\nlock-path={folder}/lock\nlog-level-file=off\n"
            f"start-fast=y\ncompress-type=lz4\narchive-mode-check=n\n"
            f"[{GROUP}]\npg1-path={primary.data}\npg1-socket-path={primary.dir}\npg1-port={primary.port}\npg1-user=tester\n")
        give(folder / "conf")
        shell(take.splitlines()[0], **env)
        found(group)
        assert shell(take, **env).stdout == "", "a nightly backup warns of nothing"
        writer = move_twice(group)
        fetch, start = restore.splitlines()
        for options in "", " --link-all":
            with restored() as server:
                server.follow(fetch + options, **env)
                place_configuration(server, primary)
                server.follow(start, **env)
                server.check(writer)


@pytest.mark.parametrize("host_class, method", [pytest.param(Host, "postgres", marks=long), pytest.param(DebianHost, "local-rsync", marks=long)])
def test_barman(host_class, method):
    assert shutil.which("barman"), "barman is missing: run deploy/install-deps"
    take, restore = commands("Barman")
    incoming = f"{{0}}/{GROUP}/incoming"
    with archiving_group(f"mkdir -p {incoming} && cp %p {incoming}/%f.tmp && mv {incoming}/%f.tmp {incoming}/%f", host_class) as (group, folder):
        primary, env = group.hosts[0], {"HOME": folder}
        where = f"port={primary.port} dbname=postgres"
        (folder / ".barman.conf").write_text(
            f"[barman]\nbarman_home = {folder}\nbarman_user = {OWNER.pw_name}\nlog_file = {folder}/log\npath_prefix = {PG_BIN}\n"
            f"[{GROUP}]\ndescription = test\nconninfo = {where} host={primary.dir} user=tester\n"
            f"streaming_conninfo = {where} host={primary.address} user=copier\n"
            f"backup_method = {method}\nbackup_options = concurrent_backup\narchiver = on\nimmediate_checkpoint = true\n")
        found(group)
        shell(f"barman switch-wal --force --archive {GROUP}", **env)
        assert "gtm.conf" not in shell(take, **env).stdout
        writer = move_twice(group)
        shell(f"barman archive-wal {GROUP}; barman show-backup {GROUP} latest", **env)
        assert not list((folder / GROUP / "errors").iterdir())
        fetch, start = restore.splitlines()
        with restored() as server:
            server.follow(fetch, **env)
            if host_class is DebianHost:  # Barman brings the main file along, which names the old places
                (server.data / "postgresql.conf").unlink()
            place_configuration(server, primary)
            server.follow(start, **env)
            server.check(writer)
