# SPDX-License-Identifier: Apache-2.0
"""What keeps new sessions out of MariaDB and MySQL, while the open ones notice nothing."""
import concurrent.futures
import contextlib
import json
import secrets

import pymysql
import pytest

from group_harness import GROUP, MANUAL, WHOLE_S
from group_servers import OWNER
from group_world import fixture_group, fixture_writer, long, problem, said, wait_trouble  # noqa: F401
from harness import wait_for
from mysql_harness import FLAVOURS, connect, mysql_group, rebuild


@pytest.fixture(scope="module", name="shared", params=FLAVOURS[:2])
def fixture_shared(request):
    mariadb = "plugin_load_add = password_reuse_check\nold_passwords = ON\nthread_handling = pool-of-threads\nthread_pool_size = 1"
    settings = mariadb if request.param == "mariadb" else "password_history = 5"
    with mysql_group(request.param, settings=settings, found=False) as group:
        group.found(failover=MANUAL)
        yield group


def wait_switchover(group, target, refusal=""):
    words = "switchover", "run", GROUP, "--to", target.name, "--dry-run"
    wait_for(lambda: bool(group.ctl(*words).code) == bool(refusal) and refusal in said(group, *words), refusal or "it may begin",
             every_s=0.3, shown=lambda: said(group, *words))


@long
def test_a_member_that_would_refuse_logins_is_no_target(group):
    primary, target = group.primary(), group.standbys()[0]
    primary.sql(f"ALTER USER {OWNER.pw_name}@localhost ACCOUNT LOCK")
    wait_switchover(group, target, "sessions of its agent")
    assert problem(group, "GroupUnprotected")
    primary.sql(f"ALTER USER {OWNER.pw_name}@localhost ACCOUNT UNLOCK")
    for name, value in [("init_connect", "DELETE FROM app.orders LIMIT 0")] + [("offline_mode", "ON")] * (not primary.mariadb):
        target.sql(f"SET GLOBAL {name} = '{value}'")
        wait_switchover(group, target, name)
        target.sql(f"SET GLOBAL {name} = DEFAULT")
    target.sql("SET GLOBAL init_connect = 'SET NAMES latin1'")
    wait_switchover(group, target)


@long
def test_a_rebuild_works_although_passwords_must_not_be_used_twice(group, writer):
    rebuild(group, group.standbys()[0])


@long
@pytest.mark.parametrize("ended_by", ["continue", "a standby"])
def test_a_change_of_accounts_does_not_wait_for_ever(group, writer, ended_by):
    primary, standbys = group.primary(), group.standbys()
    pid = primary.pid()
    with primary.admin(read_timeout=WHOLE_S) as admin, concurrent.futures.ThreadPoolExecutor(1) as pool:
        for host in standbys:
            host.kill_host()
        done = pool.submit(admin.cursor().execute, f"CREATE USER '{ended_by}' IDENTIFIED BY 'secret'")
        wait_trouble(group, primary, "a change of accounts waits")
        if ended_by == "continue":
            group.world.apply(group.intent(MANUAL, "    sync: {when_no_voter: continue}\n"))
        else:
            standbys[0].start_host()
        writer.wait(primary.address)
        needs_restart = ended_by == "continue" or not primary.mariadb
        assert (primary.pid() != pid, bool(done.exception())) == (needs_restart, needs_restart)
    group.apply(MANUAL)


def is_full_after_a_write(host):
    """As a client that gives up on its commit."""
    try:
        session = connect(host.address)
    except pymysql.Error as error:
        return error.args[0] == 1040
    with contextlib.closing(session):
        session._execute_command(pymysql.constants.COMMAND.COM_QUERY, f"INSERT INTO app.orders VALUES ('{secrets.token_hex(8)}', 0)")
    return False


@pytest.mark.parametrize("agent_is_in", [True, pytest.param(False, marks=long)])
def test_a_standby_gets_in_although_waiting_commits_hold_all_connections(group, writer, agent_is_in):
    primary, standbys = group.primary(), group.standbys()
    pid, limit = primary.pid(), primary.value("SELECT @@max_connections")
    for host in standbys:
        host.kill_host()
    with primary.admin() as admin:
        if not agent_is_in:
            primary.agent.kill()
        wait_for(lambda: is_full_after_a_write(primary), "the server is full", every_s=0)
        admin.cursor().execute("SET GLOBAL max_connections = %s", limit - 10)  # or the standby would take the place of a session that ends
    if not agent_is_in:
        primary.agent.start()
    standbys[0].start_host()
    wait_for(lambda: primary.value("SELECT @@max_connections") == limit - 10 * agent_is_in, "the owner's limit is back", WHOLE_S, every_s=0.2)
    writer.wait(primary.address)
    assert (primary.pid() == pid) == agent_is_in
    primary.sql("SET GLOBAL max_connections = %s", limit)


@long
def test_a_new_voter_releases_the_commits_that_stall_a_thread_pool(group, writer):
    """It has fetched them before it became a voter, so its stream does not acknowledge them."""
    group.only_on("mariadb", "MySQL has no thread pool")
    primary, (first, second) = group.primary(), group.standbys()
    first.kill_host()
    wait_for(lambda: json.loads(group.etcd.get(f"group/{GROUP}/sync"))["database"]["voters"] == [second.name], "the other one votes", WHOLE_S)
    second.kill_host()
    wait_for(lambda: is_full_after_a_write(primary), "the server is full", every_s=0)
    first.start_host()
    streams = "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE COMMAND = 'Binlog Dump' AND USER = %s"
    wait_for(lambda: primary.value(streams, f"gtm_voter_{first.name}"), "it is the voter", WHOLE_S, every_s=1)
    writer.wait(primary.address, 20)


@long
def test_commits_go_on_without_standbys_although_they_stall_a_thread_pool(group, writer):
    primary, pid = group.primary(), group.primary().pid()
    for host in group.standbys():
        host.kill_host()
    assert not any(is_full_after_a_write(primary) for _ in range(8))
    group.world.apply(group.intent(MANUAL, "    sync: {when_no_voter: continue}\n"))
    writer.wait(primary.address)
    assert primary.pid() == pid
    group.apply(MANUAL)
