# SPDX-License-Identifier: Apache-2.0
"""Groups of real MariaDB and MySQL servers: adoption, moves, rejoins and rebuilds."""
import contextlib
import shutil
import re
import signal

import pymysql
import pytest

from group_harness import READER
from group_world import fixture_group, fixture_writer, long, operation, wait_named  # noqa: F401
from harness import wait_for
from mysql_harness import FLAVOURS, connect, mysql_group, rebuild


@pytest.fixture(scope="module", name="shared", params=FLAVOURS)
def fixture_shared(request):
    with mysql_group(request.param, found=False) as group:
        group.world.apply()
        for host in group.hosts:
            host.agent.start()
        group.pids = [h.pid() for h in group.hosts]
        group.dry_run = wait_for(lambda: (ran := group.adopt("--dry-run")).code == 0 and ran, "the dry run passes",
                                 shown=lambda: group.adopt("--dry-run").err).out
        group.touched = [h for h in group.hosts if h.option_file.read_text() or h.sql("SELECT User FROM mysql.user WHERE User LIKE 'gtm%'")]
        ran = group.adopt("--yes")
        assert ran.code == 0, ran.out + ran.err
        group.found()
        yield group


def test_adoption_lists_its_changes_and_restarts_nothing(group):
    said = " ".join(group.dry_run.split())
    assert "sync_relay_log from 10000 to 1" in said and "creates the database gtm" in said and "gtm.cnf" in said, said
    assert ("revokes READ_ONLY ADMIN from" in said and "tester@localhost" in said) == group.hosts[0].mariadb, said
    assert not group.touched and [h.pid() for h in group.hosts] == group.pids
    assert [h.role() for h in group.hosts] == ["primary", "standby", "standby"]
    assert not [h for h in group.hosts if re.search("move (it|its data) away", h.agent.log_text())]
    wait_named(group, group.standbys(), READER)


def test_a_switchover_keeps_the_process_and_ends_its_sessions(group, writer):
    writer.pause_s = 0.01
    old, target = group.primary(), group.standbys()[0]
    pids = [h.pid() for h in group.hosts]
    with contextlib.closing(connect(old.address)) as glued:
        group.run("switchover", "--to", target.name)
        writer.wait(target.address)
        wait_named(group, [target])
        with pytest.raises(pymysql.OperationalError):
            glued.ping(reconnect=False)
    assert group.wait_whole() is target
    group.run("switchover", "--to", old.name)
    assert group.wait_whole() is old and [h.pid() for h in group.hosts] == pids


def test_a_killed_primary_is_started_again_or_replaced(group, writer):
    old = group.primary()
    if not old.mariadb:  # as if the server's process id were given out again at once
        (old.dir / "socket.lock").write_text(f"{old.agent.process.pid}\n")
    old.kill()
    writer.wait()
    assert group.wait_whole().role() == "primary"


@long
def test_a_restarted_agent_finds_a_server_that_has_given_a_copy(group):
    """It would start a second server on the same files."""
    primary = group.primary()
    group.only_on("mysql", "MariaDB's copies are made by another process")
    primary.sql(f"CLONE LOCAL DATA DIRECTORY = '{primary.dir}/copy'")
    primary.agent.stop()
    before = len(primary.agent.log_text())
    primary.agent.start()
    role = wait_for(lambda: re.search(r'"msg":"the database".*"is":"(?!unknown)(\w+)"', primary.agent.log_text()[before:]), "it has looked")[1]
    assert role == "primary"


def test_a_lost_host_fails_over_and_rejoins(group, writer):
    old = group.primary()
    old.kill_host()
    new = group.primary(but=old)
    writer.wait(new.address)
    done = operation(group)
    assert (done["kind"], done["state"]) == ("failover", "DONE") and ("killed" in (done.get("loses") or "")) == old.mariadb, done
    assert group.heal() is new


def test_a_frozen_primary_is_killed_and_rejoins(group, writer):
    old = group.primary()
    pid = old.pid()
    old.signal(signal.SIGSTOP)
    writer.wait(group.primary(but=old).address)
    wait_for(lambda: old.pid() != pid, "its agent has killed it")


def test_a_stall_is_no_failover_and_the_voters_come_back(group, writer):
    primary, standbys = group.primary(), group.standbys()
    group.apply("{mode: auto, cooldown: 0s, after: 60s}")
    group.wait_whole()
    primary.signal_host(signal.SIGSTOP)
    wait_for(lambda: {h.replica().get("Master_Host") for h in standbys} & {h.address for h in standbys}, "one attaches to the other")
    primary.signal_host(signal.SIGCONT)
    writer.wait(primary.address)
    assert group.wait_whole() is primary
    group.apply()


def test_an_empty_folder_and_an_operator_get_a_copy(group, writer):
    first, second = group.standbys()
    group.heal_without_data(first)
    pid = second.pid()
    rebuild(group, second)
    wait_for(lambda: second.pid() not in (pid, None), "it runs on its copy", 120)
    group.wait_whole()
    group.run("switchover", "--to", second.name)


@long
def test_a_first_copy_that_breaks_off_is_made_again(group):
    first, second = group.standbys()
    config = first.agent.config.read_text()
    second.kill_host()  # so gtm deletes no copy that may be of use
    first.kill_host()
    shutil.rmtree(first.data)
    first.configure_agent("rebuild: {command: 'mkdir $DATADIR/mysql; false'}")
    group.apply(more="    sync: {when_no_voter: continue}\n")
    first.start_host()
    wait_for(lambda: first.replica().get("Slave_IO_Running") == "Yes", "it has copied the primary instead", 120)
    first.agent.config.write_text(config)
    group.apply()
