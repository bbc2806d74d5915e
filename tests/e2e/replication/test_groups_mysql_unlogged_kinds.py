# SPDX-License-Identifier: Apache-2.0
"""Changes outside the binary log of MariaDB and MySQL: each kind is found, and those that a failover leaves behind are kept."""
import pytest

from group_harness import GROUP, MANUAL, WHOLE_S
from group_world import findings, long, says
from harness import wait_for
from mysql_harness import FLAVOURS, MARK, mysql_group, unlogged, wait_beats, wait_finding

SCHEMA = ("CREATE TABLE app.stock (n INT PRIMARY KEY, amount INT, `odd``name` JSON, place POINT, at TIMESTAMP NULL)",
          "INSERT INTO app.stock (n, amount, place, at) VALUES (1, 0, POINT(1, 2), NOW()), (2, 0, NULL, NULL), (3, 0, NULL, NULL)",
          "CREATE TABLE app.old (n INT)", "INSERT INTO app.old VALUES (1)", "CREATE USER leaver IDENTIFIED BY 'leaver'")
UNLOGGED = {
    "update": "UPDATE app.stock SET amount = amount + 7 WHERE n = 2",
    "delete": "DELETE FROM app.stock WHERE n = 3",
    "busy table": "INSERT INTO app.orders VALUES ('unlogged', 0)",
    "truncate": "TRUNCATE app.old",
    "column": "ALTER TABLE app.old ADD m INT",
    "drop": "DROP TABLE app.old",
    "database": "CREATE DATABASE unlogged",
    "routine": "CREATE PROCEDURE app.unlogged() DO 1",
    "trigger": "CREATE TRIGGER app.unlogged BEFORE DELETE ON app.stock FOR EACH ROW SET @gone = 1",
    "grant": "GRANT SELECT ON app.* TO leaver",
    "account": "DROP USER leaver",
}


@long
@pytest.mark.parametrize("compared, restored", [(True, False), (False, False), (False, True)])
def test_a_failover_names_unlogged_writes_and_the_former_primary_keeps_them(compared, restored):
    """A restored host has the row, but not the agent's note of it."""
    with mysql_group(found=False) as group:
        old = group.found(failover=MANUAL)
        standbys = group.standbys()
        for host in [] if compared else standbys:
            host.sql("STOP REPLICA SQL_THREAD")
        wait_beats(old, 3)
        saved = next(old.dir.rglob("mind.json"))
        before = saved.read_text()
        unlogged(old, "INSERT INTO app.orders VALUES ('only here', 0)")
        wait_finding(group, *((standbys[0], "incomplete") if compared else (old, "unlogged_writes")))
        old.kill_host()
        if restored:
            saved.write_text(before)
        for host in [] if compared else standbys:
            host.sql("START REPLICA SQL_THREAD")
        says(group, "bypassed the", "failover", "run", GROUP, "--dry-run")
        group.run_until_done("failover")
        old.start_host()
        wait_for(lambda: "kept_data" in findings(group, old), "it gets a copy by itself, and its data is kept", 2 * WHOLE_S, every_s=0.3)
        assert list(old.data.glob(".gtm-kept-*/app/orders.ibd"))
        group.wait_same_rows()


@long
@pytest.mark.parametrize("flavour", FLAVOURS[:2])
def test_each_kind_of_unlogged_change_is_found(flavour):
    """The session also logs a row, which hides it from the counters. The members accept it, so that each kind costs only one copy."""
    with mysql_group(flavour, found=False) as group:
        for host in group.hosts:
            host.configure_agent("accept: incomplete")
        primary = group.found(failover=MANUAL)
        for text in SCHEMA:
            primary.sql(text)
        with group.writer() as writer:
            writer.wait()
            for kind, statement in UNLOGGED.items():
                wait_for(lambda: "unlogged_writes" not in findings(group), "the last finding is over", WHOLE_S, every_s=0.3)
                mark = primary.value(MARK)
                unlogged(primary, statement, "SET sql_log_bin = 1", f"INSERT INTO app.orders VALUES ('{kind}', 0)")
                wait_for(lambda: primary.value(MARK) != mark, f"it is found: {kind}", 2 * WHOLE_S, every_s=0.3)
                assert "bypassed the primary's binary log" in wait_finding(group, group.standbys()[0], "incomplete")["found"]
                group.rebuild(group.standbys()[0], deadline_s=WHOLE_S)
                wait_for(lambda: group.standbys()[0].value(MARK) == primary.value(MARK), "it has a copy", 2 * WHOLE_S, every_s=0.3)
                group.wait_whole()
