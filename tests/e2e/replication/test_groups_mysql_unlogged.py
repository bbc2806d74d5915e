# SPDX-License-Identifier: Apache-2.0
"""What MariaDB and MySQL do not replicate by themselves: changes outside the binary log, the states of events, and read_only."""
import concurrent.futures
import contextlib
import re
import signal
import threading
import uuid

import pymysql
import pytest

from group_harness import GROUP, MANUAL, WHOLE_S
from group_world import findings, fixture_group, fixture_writer, frozen, long, no_restart, problems, said, says  # noqa: F401
from harness import wait_for
from lengths import LONG
from mysql_harness import FLAVOURS, MARK, connect, mysql_group, unlogged, wait_beats

READ_ONLY_SERVER = 1290
SCHEMA = ("CREATE TABLE app.stock (n INT PRIMARY KEY, amount INT, `odd``name` JSON, place POINT, at TIMESTAMP NULL)",
          "INSERT INTO app.stock (n, amount, place, at) VALUES (1, 0, POINT(1, 2), NOW()), (2, 0, NULL, NULL), (3, 0, NULL, NULL)")


@pytest.fixture(scope="module", name="shared", params=FLAVOURS)
def fixture_shared(request):
    with mysql_group(request.param, found=False) as group:
        group.found(failover=MANUAL)
        for text in SCHEMA:
            group.primary().sql(text)
        yield group


def switchover_plan(group):
    return "switchover", "run", GROUP, "--to", group.standbys()[0].name, "--dry-run"


def wait_compared(group):
    """A switchover is the only thing that waits for a comparison."""
    group.run_until_done("switchover", "--to", group.standbys()[0].name)
    return group.wait_whole()


def wait_copied(group, query, value):
    def copied():
        copying = [host for host in group.hosts if (host.data / ".gtm-old").exists() and not host.value("SELECT 1")]
        assert len(copying) < 2, "one standby keeps its data and confirms commits"
        return all(host.value(MARK) == primary.value(MARK) and host.value(query) == value for host in group.hosts)
    primary = group.primary()
    wait_for(lambda: ignoring_missing_tables(copied), "the standbys get copies by themselves", 4 * WHOLE_S, every_s=0.5)
    group.wait_whole()


def ignoring_missing_tables(test):
    with contextlib.suppress(pymysql.ProgrammingError):
        return test()
    return False


def test_an_ordinary_workload_with_rollbacks_raises_no_alarm(group, writer):
    def work():
        with primary.admin() as session:
            cursor = session.cursor()
            cursor.execute("CREATE TEMPORARY TABLE app.scratch (n INT) ENGINE = MEMORY")
            while not over.wait(0.005):
                for text in ("UPDATE app.stock SET amount = 1 - amount WHERE n = 1", "BEGIN", "DELETE FROM app.stock", "ROLLBACK",
                             "INSERT IGNORE INTO app.stock (n) VALUES (1)", "INSERT INTO app.scratch VALUES (1)"):
                    cursor.execute(text)
    primary, over = group.primary(), threading.Event()
    mark = primary.value(MARK)
    with no_restart(group):
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            done = pool.submit(work)
            try:
                wait_beats(primary, 15 if LONG else 5)
                says(group, "loss: none", *switchover_plan(group))
            finally:
                over.set()
            done.result()
        wait_compared(group)
    assert primary.value(MARK) == mark and not {"incomplete", "engines"} & set(findings(group))


@long
def test_a_temporary_table_causes_no_copy_of_standbys_that_are_paused(group):
    primary, standbys = group.primary(), group.standbys()
    mark = primary.value(MARK)
    for host in standbys:
        host.sql("STOP REPLICA SQL_THREAD")
    wait_for(lambda: "replica_stopped" in findings(group), "the pause is found", shown=lambda: findings(group))
    wait_beats(primary, 3)
    with primary.admin() as session:
        for text in ("CREATE TEMPORARY TABLE app.scratch (n INT) ENGINE = MEMORY", "INSERT INTO app.scratch VALUES (1)"):
            wait_beats(primary, 3)
            session.cursor().execute(text)
        wait_for(lambda: "unlogged_writes" in findings(group), "it is a suspicion")
        wait_beats(primary, 8)
    assert primary.value(MARK) == mark and "unlogged_writes" in findings(group)
    for host in standbys:
        host.sql("START REPLICA SQL_THREAD")
    wait_for(lambda: "unlogged_writes" not in findings(group), "a comparison clears it", WHOLE_S)
    assert primary.value(MARK) == mark


@long
def test_flush_status_does_not_hide_an_unlogged_write(group):
    primary, standbys = group.primary(), group.standbys()
    primary.sql("UPDATE app.stock SET amount = 5 WHERE n = 2")
    for host in standbys:
        host.sql("STOP REPLICA SQL_THREAD")  # so that no comparison finds it
    wait_beats(primary, 8)
    with frozen(primary.agent):
        unlogged(primary, "UPDATE app.stock SET amount = 6 WHERE n = 2")
        primary.sql("FLUSH LOCAL STATUS")
    wait_for(lambda: "unlogged_writes" in findings(group), "it is a suspicion")
    unlogged(primary, "UPDATE app.stock SET amount = 5 WHERE n = 2")
    for host in standbys:
        host.sql("START REPLICA SQL_THREAD")
    wait_for(lambda: "unlogged_writes" not in findings(group), "a comparison clears it", WHOLE_S)


@long
def test_a_standby_whose_applier_misses_a_row_gets_a_copy(group):
    primary, standby = group.primary(), group.standbys()[0]
    with connect(primary.address) as application:  # no comparison follows the writes of its account
        application.cursor().execute("INSERT INTO app.stock (n) VALUES (50)")
    wait_for(lambda: standby.value("SELECT COUNT(*) FROM app.stock WHERE n = 50"), "it has the row")
    mark = primary.value(MARK)
    with frozen(standby.agent):
        standby.force("SET sql_log_bin = 0; " + ("DELETE FROM app.stock WHERE n = 50" if standby.mariadb else
                      "SET GLOBAL super_read_only = OFF; DELETE FROM app.stock WHERE n = 50; SET GLOBAL super_read_only = ON"))
    with connect(primary.address) as application:
        application.cursor().execute("UPDATE app.stock SET amount = 1 WHERE n = 50")
    wait_copied(group, "SELECT amount FROM app.stock WHERE n = 50", 1)
    assert primary.value(MARK) == mark


@long
def test_a_switchover_gives_up_for_an_unlogged_write_in_its_last_moment(group):
    """The agent has checked, and the write comes before it closes the primary."""
    primary, target = wait_compared(group), group.standbys()[0]
    wait_beats(primary, 6)  # the comparison that follows a promotion has ended
    with primary.admin() as loader:
        loader.cursor().execute("SET sql_log_bin = 0")
        with contextlib.ExitStack() as nodes:  # they and the agent take turns, so the handover begins while the agent is stopped
            with frozen(primary.agent):
                group.order("switchover", "run", GROUP, "--to", target.name, "--yes", "--no-wait")
                operation = group.operations()[0]["id"]
                wait_for(lambda: operation in str(group.etcd.get(f"group/{GROUP}/own")), "the agent is asked")
                nodes.enter_context(frozen(*group.world.running()))
            wait_for(lambda: operation in str(group.etcd.get(f"group/{GROUP}/member/{primary.name}")), "it is prepared")
            primary.agent.signal(signal.SIGSTOP)
        try:
            group.wait(lambda g: g["state"] == "HANDING", "the handover has begun")
            loader.cursor().execute("INSERT INTO app.stock (n) VALUES (99)")
        finally:
            primary.agent.signal(signal.SIGCONT)
    assert group.primary() is primary and "bypassed the binary log" in str(group.operations()[0])
    wait_copied(group, "SELECT COUNT(*) FROM app.stock WHERE n = 99", 1)


def test_a_switchover_just_after_an_unlogged_write_is_refused_and_the_standbys_get_the_row(group, writer):
    primary, target = group.primary(), group.standbys()[0]
    unlogged(primary, "INSERT INTO app.stock (n) VALUES (100)")
    assert group.ctl("switchover", "run", GROUP, "--to", target.name, "--yes").code and group.primary() is primary
    assert "loss: none" not in said(group, *switchover_plan(group))
    wait_copied(group, "SELECT COUNT(*) FROM app.stock WHERE n = 100", 1)
    says(group, "loss: none", *switchover_plan(group))


@long
def test_a_dump_with_gtids_reaches_the_standbys(group, writer):
    group.only_on("mysql", "MariaDB's dumps are logged")
    unlogged(group.primary(), f"SET GLOBAL gtid_purged = '+{uuid.uuid4()}:1-100000'", "CREATE TABLE app.imported (n INT)",
             "INSERT INTO app.imported VALUES (1), (2)")
    wait_copied(group, "SELECT COUNT(*) FROM app.imported", 2)
    assert wait_compared(group).value("SELECT COUNT(*) FROM app.imported") == 2


def test_no_account_writes_on_a_standby_or_a_former_primary(group):
    def refuses(login):
        try:
            with login() as session:
                session.cursor().execute("DELETE FROM app.stock WHERE n < 0")
        except pymysql.Error as error:
            return error.args[0] == READ_ONLY_SERVER
        return False

    def logins(host):
        return [host.admin, lambda: connect(host.address, user="mighty"), lambda: connect(host.address, user="actor", init_command="SET ROLE boss"),
                lambda: connect(host.address, user="mighty", init_command="CALL app.change()")]
    old, target = group.primary(), group.standbys()[0]
    for text in ("CREATE USER mighty IDENTIFIED BY 'mighty'", "CREATE USER actor IDENTIFIED BY 'actor'", "CREATE ROLE boss", "GRANT boss TO actor",
                 "CREATE PROCEDURE app.change() DELETE FROM app.stock WHERE n < 0", "GRANT ALL ON *.* TO mighty, boss",
                 *(["GRANT READ_ONLY ADMIN ON *.* TO PUBLIC"] if old.mariadb else [])):
        old.sql(text)
    grants = old.sql("SHOW GRANTS FOR mighty")
    wait_beats(target, 2)
    wait_for(lambda: all(map(refuses, [*logins(target), lambda: connect(target.address)])), "the standby refuses them all")
    group.run_until_done("switchover", "--to", target.name)
    assert all(map(refuses, logins(old))) and not any(map(refuses, logins(target)))
    assert target.sql("SHOW GRANTS FOR mighty") == grants
    for text in ("DROP USER mighty, actor", "DROP ROLE boss", "DROP PROCEDURE app.change",
                 *(["REVOKE ALL ON *.* FROM PUBLIC"] if old.mariadb else [])):
        target.sql(text)


@pytest.mark.parametrize("move", ["switchover", pytest.param("failover", marks=long)])
def test_a_promotion_gives_back_no_privilege_that_the_owner_has_revoked(group, move):
    def holders(host):
        """Asks again when the agent has ended the session, as it does after each revocation."""
        query = ("SELECT CONCAT('holders: ', IFNULL(GROUP_CONCAT(GRANTEE), '')) FROM information_schema.USER_PRIVILEGES "
                 "WHERE PRIVILEGE_TYPE = 'READ_ONLY ADMIN'")
        return set(re.findall(r"job_\w+", wait_for(lambda: host.value(query), "the server answers")))
    group.only_on("mariadb", "MySQL has super_read_only")
    old, target = group.primary(), group.standbys()[0]
    old.sql("CREATE USER job_local, job_kept, job_changed, job_revoked, job_late")
    old.sql("GRANT SELECT, READ_ONLY ADMIN ON *.* TO job_kept, job_changed, job_revoked, job_late")
    wait_beats(target, 2)
    wait_for(lambda: not holders(target), "the standby has revoked it")
    wait_beats(target, 2)  # it ends the sessions next, also one that is logging in
    target.force("SET sql_log_bin = 0; GRANT READ_ONLY ADMIN ON *.* TO job_local")
    wait_for(lambda: not holders(target), "also where only the standby had it")
    old.sql("ALTER USER job_changed IDENTIFIED BY 'changed'")
    old.sql("REVOKE READ_ONLY ADMIN ON *.* FROM job_revoked")
    wait_beats(target, 4)
    with frozen(target.agent):
        old.sql("REVOKE READ_ONLY ADMIN ON *.* FROM job_late")
        if move == "failover":
            old.kill_host()
    group.run_until_done(move, "--to", target.name)
    wait_for(lambda: not target.value("SELECT COUNT(*) FROM mysql.global_priv WHERE Priv LIKE '%%gtm_revoked%%'"), "all is given back")
    assert holders(target) == {"job_local", "job_kept", "job_changed"}
    group.heal()
    target.sql("DROP USER job_local, job_kept, job_changed, job_revoked, job_late")


def test_a_new_table_that_is_not_crash_safe_is_named_at_once(group):
    primary = group.primary()
    primary.sql("CREATE TABLE app.legacy (n INT) ENGINE = MyISAM")
    wait_for(lambda: "MoveAtRisk" in problems(group) and "app.legacy" in said(group, *switchover_plan(group)), "it is named", 15, every_s=0.3)
    primary.sql("DROP TABLE app.legacy")
    says(group, "loss: none", *switchover_plan(group))


@pytest.mark.parametrize("move", ["switchover", pytest.param("failover", marks=long)])
def test_events_follow_the_primary(group, move):
    old, target = group.primary(), group.standbys()[0]
    events = "SELECT EVENT_NAME, STATUS, DEFINER, CHARACTER_SET_CLIENT, SQL_MODE, EVENT_DEFINITION FROM information_schema.EVENTS ORDER BY 1"
    ticks = "SELECT COUNT(*) FROM app.ticks WHERE server = %s"
    old.sql("CREATE TABLE app.ticks (id SERIAL, server INT)")
    old.sql("SET GLOBAL event_scheduler = ON")
    with connect(old.address, charset="latin1") as session:
        session.cursor().execute("CREATE EVENT app.`tü``ck` ON SCHEDULE EVERY 1 SECOND DO INSERT INTO app.ticks (server) VALUES (@@server_id)")
        session.cursor().execute("CREATE EVENT app.off ON SCHEDULE EVERY 1 SECOND DISABLE DO DELETE FROM app.ticks WHERE 'é' <> ''")
    before = old.sql(events)
    if move == "failover":
        wait_beats(target, 4)
        old.kill_host()
    group.run_until_done(move, "--to", target.name)
    wait_for(lambda: target.value(ticks, target.server_id) > 1, "the new primary runs the event")
    assert target.sql(events) == before
    group.heal()
    ran = target.value(ticks, old.server_id)
    wait_beats(old, 3)
    assert old.value(ticks, old.server_id) == ran
    for text in ("DROP EVENT app.`tü``ck`", "DROP EVENT app.off", "DROP TABLE app.ticks"):
        target.sql(text)
