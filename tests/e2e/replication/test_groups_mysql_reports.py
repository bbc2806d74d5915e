# SPDX-License-Identifier: Apache-2.0
"""Fifteen public bug reports of orchestrator, MHA, Vitess and MaxScale. Each test brings a report's fault upon a group of gtm's.

They run on MariaDB, but for the last two, whose faults only MySQL has.
"""
import concurrent.futures
import contextlib
import itertools
import secrets
import signal

import pymysql
import pytest

from group_harness import GROUP, READER, WHOLE_S
from group_world import fixture_group, fixture_writer  # noqa: F401
from group_world import frozen, long, no_operation, operation, says, wait_named, wait_trouble, wait_voters
from harness import lasts, wait_for
from mysql_harness import connect, mysql_group, rebuild, rows, wait_finding

pytestmark = long
on_mysql = pytest.mark.parametrize("shared", ["mysql-8.4"], indirect=True)
INSERT = "INSERT INTO app.orders VALUES (%s, %s)"
TOO_MANY_CONNECTIONS, READ_ONLY = 1040, 1290
LONGER_THAN_A_FAILOVER_S = 8


@pytest.fixture(scope="module", name="shared")
def fixture_shared(request):
    with mysql_group(getattr(request, "param", "mariadb")) as group:
        yield group


@pytest.fixture(name="name")
def fixture_name():
    """For the rows that a test writes by itself."""
    return secrets.token_hex(4)


def run(con, text, *args):
    with con.cursor() as cursor:
        cursor.execute(text, args or None)


def session(host, **kw):
    return contextlib.closing(connect(host.address, timeout_s=WHOLE_S, **kw))


def write(host, name, numbers):
    with session(host) as con:
        for n in numbers:
            run(con, INSERT, name, n)


def unlogged(host, text, *args):
    with contextlib.closing(host.admin()) as con:
        host.force("SET sql_log_bin = 0; " + con.cursor().mogrify(text, args))


def background(function, *args):
    pool = concurrent.futures.ThreadPoolExecutor(1)
    result = pool.submit(function, *args)
    pool.shutdown(wait=False)
    return result


def wait_running(host, pattern):
    wait_for(lambda: host.value("SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO LIKE %s", pattern), f"{host} runs {pattern}")


def member(group, host):
    return group.wait(bool, "the group is shown")["members"][host.name]


def no_target(group, host, cause):
    ran = group.ctl("switchover", "run", GROUP, "--to", host.name, "--yes")
    assert ran.code != 0 and cause in " ".join((ran.out + ran.err).split()), ran.out + ran.err


def fail_over(group, old, new, writer):
    """To the only voter. No failover would begin by itself if that one then had to wait for a voter of its own."""
    wait_voters(group, [new])
    group.apply(more="    sync: {when_no_voter: continue}\n")
    try:
        writer.wait()
        old.kill_host()
        writer.wait(new.address)
        assert group.primary() is new and operation(group)["state"] == "DONE" and not writer.lost(new)
    finally:
        old.start_host()
        group.apply()


def pids(group):
    return [host.pid() for host in group.hosts]


# --- standbys that must not take over

def test_an_errant_transaction_is_named_and_holds_up_no_failover(group, writer, name):
    """MHA#72: somebody had written on a replica, and the failover hung for ever without a report."""
    old, (errant, clean) = group.primary(), group.standbys()
    errant.force(INSERT % (repr(name), 0))
    try:
        assert "replication rebuild" in wait_trouble(group, errant, "1 errant transaction")["trouble"]
        no_target(group, errant, "errant")
        wait_named(group, [clean], READER)
        fail_over(group, old, clean, writer)
        assert not member(group, errant)["sound"]
        wait_voters(group, [old])
    finally:
        rebuild(group, errant)
    group.wait_whole()
    assert rows(errant, name) == 0 and member(group, errant)["tail"]["transactions"] == 1


def test_a_delayed_standby_neither_holds_up_a_failover_nor_loses_its_delay(group, writer, name):
    """orchestrator#1408: a failover did not end, because it was busy with a replica that is delayed on purpose."""
    def delay(seconds):
        with frozen(delayed.agent):
            for text in ("STOP REPLICA", f"CHANGE MASTER TO MASTER_DELAY = {seconds}", "START REPLICA"):
                delayed.sql(text)
    old, (delayed, prompt) = group.primary(), group.standbys()
    pid = delayed.pid()
    delay(3600)
    try:
        write(old, name, [0])
        wait_finding(group, delayed, "delayed")
        no_target(group, delayed, "late on purpose")
        fail_over(group, old, prompt, writer)
        wait_for(lambda: (r := delayed.replica())["Master_Host"] == prompt.address and r["Slave_IO_Running"] == "Yes", "it follows the new primary")
        assert delayed.replica()["SQL_Delay"] == 3600 and rows(delayed, name) == 0
    finally:
        delay(0)
    group.wait_whole()
    assert delayed.pid() == pid


def test_a_standby_that_was_stopped_long_ago_is_passed_over_and_gets_a_copy(group, writer, name):
    """orchestrator#1050: a replica that had not replicated for two days was promoted. Here the logs of those days have expired too."""
    def purged(host):
        host.sql(f"PURGE BINARY LOGS TO '{host.sql('SHOW BINARY LOGS')[-1][0]}'")
        return len(host.sql("SHOW BINARY LOGS")) == 1
    old, (stale, fresh) = group.primary(), group.standbys()
    pid = stale.pid()
    stale.sql("STOP REPLICA")
    write(old, name, range(10))
    wait_finding(group, stale, "replica_stopped")
    wait_voters(group, [fresh])
    wait_named(group, [fresh], READER)
    for host in (old, fresh):
        host.sql("FLUSH LOCAL BINARY LOGS")
        wait_for(lambda h=host: purged(h), f"{host} has only its newest log", every_s=0.1)
    fail_over(group, old, fresh, writer)
    group.wait_whole()
    assert rows(stale, name) == 10 and stale.pid() != pid


def test_a_voter_whose_applier_has_failed_is_replaced_and_holds_up_no_failover(group, name):
    old, (broken, other) = group.primary(), group.standbys()
    unlogged(broken, INSERT, name, 0)
    write(old, name, range(20))
    try:
        wait_finding(group, broken, "applier_error")
        wait_voters(group, [other])
        old.kill_host()
        wait_for(lambda: other.role() == "primary", "the other standby takes over", every_s=0.1)
    finally:
        unlogged(broken, "DELETE FROM app.orders WHERE writer = %s", name)
    assert rows(group.heal(), name) == 20
    group.wait_same_rows()


def test_standbys_whose_appliers_have_all_failed_are_rebuilt_in_turn(group, name):
    """The first to fail is no voter any more, so its stream ends, and commits depend on the other."""
    first, second = group.standbys()
    for n, host in enumerate((first, second)):
        unlogged(host, INSERT, name, n)
        write(group.primary(), name, [n])
        wait_finding(group, host, "applier_error")
        group.wait(lambda g: g["members"][first.name]["stream"] != "streaming", "its stream has ended")
    assert f"rebuild {first.name} first" in group.ctl("replication", "rebuild", GROUP, second.name, "--dry-run").err
    for host in (first, second):
        rebuild(group, host)
    group.wait_same_rows()


def test_appliers_that_an_error_has_stopped_are_named_and_nobody_is_promoted_without_their_rows(group, name):
    """vitess#21092: every applier had stopped at a bad row, the receivers still acknowledged, and a repair threw that away."""
    old, standbys = group.primary(), group.standbys()
    for host in standbys:
        unlogged(host, INSERT, name, 0)
    write(old, name, range(20))
    old.kill_host()
    try:
        for host in standbys:
            wait_trouble(group, host, "Duplicate entry")
        says(group, "its applier has stopped", "operation", "show", GROUP)
        lasts(3, lambda: [host.role() for host in standbys] == ["standby"] * 2, "nobody is promoted")
    finally:
        with frozen(*(host.agent for host in standbys)):
            for host in standbys:  # what the message advises
                unlogged(host, "DELETE FROM app.orders WHERE writer = %s", name)
                host.sql("START REPLICA")
    assert rows(group.primary(but=old), name) == 20
    group.heal()
    group.wait_same_rows()


def test_receivers_that_an_error_has_stopped_are_started_again(group, writer):
    """vitess#19921: all receivers had stopped, so commits waited; and since commits waited, nobody restarted the receivers.
    Here they stop because they have the primary's server_id."""
    primary, standbys = group.primary(), group.standbys()
    before = pids(group)
    with no_operation(group):
        try:
            for host in standbys:
                host.sql("STOP REPLICA IO_THREAD")
                host.sql(f"SET GLOBAL server_id = {primary.server_id}")
                host.sql("START REPLICA IO_THREAD")
            for host in standbys:
                wait_trouble(group, host, "server ids")
            group.wait(lambda g: g["health"] == "down", "it is said that writes wait")
        finally:
            for host in standbys:
                host.sql(f"SET GLOBAL server_id = {host.server_id}")
        writer.wait(primary.address)
        assert group.wait_whole() is primary and pids(group) == before


@pytest.mark.parametrize("shared", ["mariadb", "mysql-8.4"], indirect=True)
def test_commits_end_when_a_standby_that_already_has_them_becomes_the_voter(group, name):
    """vitess#19921 again: commits wait for a repair that in turn waits for them. MariaDB asks for no acknowledgement of what a
    replica has before it connects, and logs nothing new behind two commits that wait."""
    primary, (late, voter) = group.primary(), group.standbys()
    late.sql("STOP REPLICA")
    wait_voters(group, [voter])
    voter.kill_host()
    commits = []
    for n in range(3):
        commits.append(background(write, primary, name, [n]))
        wait_running(primary, f"INSERT%{name}', {n})")
    late.sql("START REPLICA")
    group.wait(lambda g: g["voters"] == [late.name], f"{late} is the voter")
    wait_for(lambda: all(commit.done() for commit in commits), "the commits end")
    assert not any(commit.exception() for commit in commits)
    wait_for(lambda: rows(late, name) == 3, "the voter has them")


# --- second writers

def test_a_primary_that_wakes_after_its_failover_acknowledges_nothing_to_its_old_sessions(group, writer, name):
    """orchestrator#1480: a primary that was taken for dead stayed writable for the clients that were still connected to it."""
    old = group.primary()
    with session(old) as glued:
        old.signal_host(signal.SIGSTOP)
        new = group.primary(but=old)
        writer.wait(new.address)
        old.signal(signal.SIGCONT)  # its agent sleeps on
        commit = background(run, glued, INSERT, name, 0)
        wait_running(old, f"INSERT%{name}%")
        lasts(2, lambda: not commit.done(), "the commit waits")
        wait_named(group, [new])
        old.signal_host(signal.SIGCONT)
        assert isinstance(commit.exception(WHOLE_S), pymysql.OperationalError)
    assert group.wait_whole() is new and rows(old, name) == rows(new, name) == 0


def test_a_standby_that_was_made_writable_is_closed_and_blocks_no_later_failover(group, name):
    """vitess#20078: a server that was not the primary stayed writable, and every later failover ended at the split brain."""
    old, (opened, promoted) = group.primary(), group.standbys()
    opened.force("SET GLOBAL read_only = OFF")
    wait_for(lambda: opened.role() == "standby", "its agent closes it")
    with frozen(promoted.agent):
        for text in ("STOP REPLICA", "RESET REPLICA ALL", "SET GLOBAL read_only = OFF"):
            promoted.force(text)
        write(promoted, name, range(3))
        pid = promoted.pid()
        wait_named(group, [old])
    wait_for(lambda: promoted.pid() != pid, "its agent ends the second primary")
    assert group.wait_whole() is old and rows(promoted, name) == 0 and member(group, promoted)["tail"]
    with group.writer() as writer:
        writer.wait(old.address)
        old.kill_host()
        writer.wait(group.primary(but=old).address)
    assert not writer.lost(group.heal())
    group.wait_same_rows()


def test_an_administrators_session_loses_no_row_in_a_switchover(group, name):
    """MHA#28: after a planned move, clients that were connected to the old primary went on writing there. These ignore read_only too."""
    def flood(con, first, acknowledged):
        with contextlib.closing(con), contextlib.suppress(pymysql.OperationalError, pymysql.InternalError):
            for n in itertools.count(first, 4):
                run(con, INSERT, name, n)
                acknowledged.add(n)
    old, target = group.primary(), group.standbys()[0]
    before, acknowledged = pids(group), set()
    floods = [background(flood, old.admin(), first, acknowledged) for first in range(4)]
    wait_for(lambda: len(acknowledged) > 20, "they write")
    group.run("switchover", "--to", target.name)
    for ended in floods:
        ended.result(WHOLE_S)
    assert acknowledged <= {n for n, in target.sql("SELECT n FROM app.orders WHERE writer = %s", name)}
    assert group.wait_whole() is target and pids(group) == before
    group.wait_same_rows()


@pytest.mark.parametrize("move", ["switchover", "failover"])
def test_a_scheduled_event_does_not_go_on_writing_on_the_old_primary(group, name, move):
    """orchestrator#524: events stay enabled on the server where they were created, also when it has become a replica."""
    old, target = group.primary(), group.standbys()[0]
    config = old.config.read_text()
    old.config.write_text(config.replace("[mysqld]\n", "[mysqld]\nevent_scheduler = ON\n"))
    old.sql("SET GLOBAL event_scheduler = ON")
    old.sql(f"CREATE EVENT app.tick ON SCHEDULE EVERY 1 SECOND DO INSERT INTO app.orders VALUES ('{name}', UUID_SHORT() % 1000000000)")
    try:
        wait_for(lambda: rows(target, name), "the event has run")
        group.wait_whole()
        if move == "switchover":
            group.run("switchover", "--to", target.name)
        else:
            old.kill_host()
            target = group.primary(but=old)
            old.start_host()
        wait_for(lambda: old.replica().get("Slave_IO_Running") == "Yes", "it follows", WHOLE_S)
        lasts(3, lambda: (rows(old, name) or 0) <= rows(target, name) and member(group, old)["sound"], "the old primary writes nothing of its own")
        assert group.wait_whole() is target
    finally:
        old.config.write_text(config)
        old.value("SET GLOBAL event_scheduler = OFF")
        if (rows(old, name) or 0) > rows(target, name):
            rebuild(group, old)
        group.wait_whole().sql("DROP EVENT app.tick")
    group.wait_same_rows()


# --- primaries that are busy, or set up unusually

def test_long_transactions_and_locks_do_not_hold_up_a_switchover(group, writer, name):
    """orchestrator#1380: a planned move did not look for running transactions, and read_only waits for them."""
    old, target = group.primary(), group.standbys()[0]
    before = pids(group)
    old.sql("CREATE TABLE app.locked (n INT PRIMARY KEY)")
    with session(old) as idle, session(old) as slow, session(old) as locker:
        run(idle, "BEGIN")
        run(idle, INSERT, name, 0)
        run(locker, "LOCK TABLES app.locked WRITE")
        statement = background(run, slow, "INSERT INTO app.orders VALUES (%s, 1 + SLEEP(600))", name)
        wait_running(old, f"INSERT%{name}%")
        group.run("switchover", "--to", target.name)
        writer.wait(target.address)
        assert isinstance(statement.exception(WHOLE_S), pymysql.Error)
        with pytest.raises(pymysql.Error):
            run(idle, "COMMIT")
    assert group.wait_whole() is target and pids(group) == before and rows(old, name) == rows(target, name) == 0
    target.sql("DROP TABLE app.locked")


def test_too_many_connections_are_no_failure_and_a_switchover_still_works(group, name):
    """orchestrator#1015: a primary whose connections were all in use was shown as down, and nothing could be done with it."""
    def is_full():
        try:
            while True:
                held.append(connect(old.address))
        except pymysql.OperationalError as e:
            return e.args[0] == TOO_MANY_CONNECTIONS
    old, target, held = group.primary(), group.standbys()[0], []
    before = pids(group)
    try:
        with no_operation(group):
            lasts(LONGER_THAN_A_FAILOVER_S, is_full, "it refuses new clients")
            run(held[0], INSERT, name, 0)
            wait_named(group, [old])
        run(held[1], "BEGIN")
        statement = background(run, held[1], "INSERT INTO app.orders VALUES (%s, 1 + SLEEP(600))", name)
        group.run("switchover", "--to", target.name)
        assert isinstance(statement.exception(WHOLE_S), pymysql.Error)
    finally:
        for con in held:
            con.close()
    assert group.wait_whole() is target and pids(group) == before and rows(target, name) == 1


def test_a_primary_that_was_set_read_only_is_not_called_healthy_and_can_hand_over(group, writer, name):
    """orchestrator#1197: nobody could write on a primary that was read-only, and it was shown as healthy."""
    old, target = group.primary(), group.standbys()[0]
    old.sql("SET GLOBAL read_only = ON")
    try:
        with no_operation(group):
            with pytest.raises(pymysql.OperationalError, match=str(READ_ONLY)):
                write(old, name, [0])
            wait_finding(group, old, "server_read_only")
            says(group, "read_only", "problems")
            wait_trouble(group, old, "read_only")
            assert group.show()["health"] != "up"
    finally:
        group.run("switchover", "--to", target.name)
    writer.wait(target.address)


def test_the_owners_defaults_for_sessions_do_not_reach_the_agents(group, writer):
    """MaxScale MXS-3433: the monitor's own session was left with the server's setting of autocommit. Here more defaults are unusual."""
    unusual = {"autocommit": 0, "completion_type": "CHAIN", "sql_mode": "'ANSI,NO_BACKSLASH_ESCAPES'", "sql_safe_updates": 1,
               "max_statement_time": 0.9}
    target = group.standbys()[0]
    try:
        for domain, host in enumerate(group.hosts, 1):
            host.sql("SET " + ", ".join(f"GLOBAL {key} = {value}" for key, value in {**unusual, "gtid_domain_id": domain}.items()))
            host.agent.stop()
            host.agent.start()
        group.wait_whole()
        beat = target.value("SELECT beat FROM gtm.heartbeat")
        wait_for(lambda: target.value("SELECT beat FROM gtm.heartbeat") > beat + 1, "its heartbeats are committed")
        group.run("switchover", "--to", target.name)
        writer.wait(target.address)
        group.wait_whole().kill_host()
        writer.wait(group.primary(but=target).address)
        assert group.heal() is not target
    finally:
        for host in group.hosts:
            host.value("SET " + ", ".join(f"GLOBAL {key} = DEFAULT" for key in [*unusual, "gtid_domain_id"]))


# --- MySQL

@on_mysql
def test_a_standby_that_is_ahead_of_its_primary_is_not_errant(group, name):
    """vitess#17018: a replica had applied commits that still waited on the primary, and was taken for errant."""
    def is_ahead():
        return not primary.value("SELECT GTID_SUBSET(%s, @@gtid_executed)", ahead.value("SELECT @@gtid_executed"))
    primary, (ahead, voter) = group.primary(), group.standbys()
    before, port = pids(group), f'[{ahead.address}], dsn: "port={ahead.port}", async: '
    try:
        group.world.apply(group.intent().replace(port + "false", port + "true"))
        wait_voters(group, [voter])
        wait_for(lambda: (r := ahead.replica())["Master_User"] == "gtm_replication" and r["Slave_IO_Running"] == "Yes", "it does not acknowledge")
        voter.sql("STOP REPLICA IO_THREAD")
        commit = background(write, primary, name, [0])
        wait_for(is_ahead, "it has what the primary has not committed")
        lasts(4, lambda: (m := member(group, ahead))["sound"] and not m["trouble"], "it is not taken for errant")
        assert is_ahead() and not commit.done()
    finally:
        voter.sql("START REPLICA")
        group.apply()
    commit.result(WHOLE_S)
    group.wait_whole()
    group.run("switchover", "--to", ahead.name)
    assert group.wait_whole() is ahead and pids(group) == before and rows(ahead, name) == 1


@on_mysql
def test_a_standby_whose_relay_log_is_damaged_follows_again_by_itself(group, writer):
    """vitess#10955: after a crash a replica's relay log did not match its records, and START REPLICA failed until somebody reset it."""
    primary, damaged = group.primary(), group.standbys()[0]
    damaged.kill_host()
    files = list(damaged.data.glob("*relay*.0*"))
    assert files
    for file in files:
        file.unlink()
    with no_operation(group):
        assert group.heal() is primary
    group.run("switchover", "--to", damaged.name)
    writer.wait(damaged.address)
