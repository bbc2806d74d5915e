# SPDX-License-Identifier: Apache-2.0
"""The rows that a MySQL or MariaDB member had to discard: they replay exactly, and never over a newer row."""
import contextlib
import csv
import io
import os
import pathlib
import shutil
import subprocess

import pytest

from group_lost_rows import dismiss, dismiss_all, export, lost_problem
from group_servers import give
from group_world import fixture_group, long, wait_trouble  # noqa: F401
from harness import wait_for
from mysql_harness import FLAVOURS, mysql_group, program_of, rebuild

pytestmark = long
TABLE = "app.`odd ``t``.x`"
SCHEMA = f"""CREATE TABLE {TABLE} (id INT AUTO_INCREMENT PRIMARY KEY, note TEXT CHARSET utf8mb4, latin VARCHAR(300) CHARSET latin1,
    big BIGINT UNSIGNED, small MEDIUMINT, price DECIMAL(30, 11), part DECIMAL(3, 3), f FLOAT, d DOUBLE, stamp TIMESTAMP(3) NULL, day DATE,
    at DATETIME(6), span TIME(2), y YEAR, mood ENUM('sad', 'it''s'), tags SET('a', 'b', 'c', 'd', 'e', 'f', 'g', 'h', 'i'), bits BIT(10),
    raw BINARY(4), `blob` MEDIUMBLOB, doc JSON, spot POINT, wide CHAR(100) CHARSET utf8mb4, twice BIGINT AS (small * 2) /*M! , u UUID, ip INET6 */)"""
FULL = rf"""INSERT INTO {TABLE} VALUES (NULL, 'it''s \\x0a \n é 🙂 \0 \\', 'é', 18446744073709551615, -8388608, -1000000000000.00000000105, 0.05,
    1.2345678, 0.1e0 + 0.2e0, '2027-01-31 12:00:00.5', '2027-02-28', '1999-12-31 23:59:58.000007', '-101:02:03.5', 2027, 'it''s', 'a,i',
    b'1000000001', 'a', X'00FF27', '{{"a": [1, -70000, 2.5, 1.0, null, true, "q\\"é"], "b": {{"c": 18446744073709551615}}}}',
    POINT(1, 2), 'w', DEFAULT /*M! , '123e4567-e89b-12d3-a456-426655440000', '1::' */)"""


@pytest.fixture(scope="module", name="shared", params=FLAVOURS)
def fixture_shared(request):
    with mysql_group(request.param, found=False) as group:
        group.found(failover="{mode: manual}", mode="asynchronous")
        yield group


@contextlib.contextmanager
def unreplicated(group):
    """What the primary commits meanwhile reaches nobody. It then dies, and is replaced."""
    dismiss_all(group)
    old = group.primary()
    old.sql("INSERT INTO app.orders VALUES ('mark', RAND() * 1e18)")
    group.wait_same_rows()
    for host in group.standbys():
        host.agent.stop()
        host.sql("STOP REPLICA IO_THREAD")
    yield old
    old.kill_host()
    for host in group.hosts:
        if host is not old:
            host.agent.start()
    group.run_until_done("failover", "--force", "--accept-loss")
    group.primary(but=old)


def replay(host, script, *options):
    program = shutil.which("mysql", path=f"{os.path.dirname(program_of(host.flavour))}:/usr/bin")
    return subprocess.run([program, "--no-defaults", f"--socket={host.socket}", "-utester", *options], input=script, text=True,
                          capture_output=True, check=False)


def contents(host):
    return host.sql(f"SELECT *, f + 0e0 FROM {TABLE} ORDER BY id")


def test_lost_rows_of_every_type_replay_exactly(group):
    for statement in (SCHEMA, FULL, FULL, FULL):
        group.primary().sql(statement)
    with unreplicated(group) as old:
        for statement in (FULL, f"INSERT INTO {TABLE} (note, price) VALUES ('', 0), (NULL, 7), ('=1+1', 0.5)", f"DELETE FROM {TABLE} WHERE id = 2",
                          f"UPDATE {TABLE} SET note = 'first' WHERE id = 1", f"UPDATE {TABLE} SET note = 'second', doc = NULL WHERE id = 1"):
            old.sql(statement)
        had = contents(old)
    new = group.heal()
    script = export(group, old)
    assert contents(new) != had and script.err == "" and lost_problem(group, old)["severity"] == "warning", script.err
    ran = replay(new, script.out)
    assert ran.returncode == 0, ran.stderr + script.out
    assert contents(new) == had
    rows = list(csv.DictReader(io.StringIO(export(group, old, "--csv").out.replace("\0", ""))))
    assert [r["change"] for r in rows] == ["insert"] * 4 + ["delete"] + ["before-update", "update"] * 2
    assert (rows[0]["mood"], rows[0]["latin"], rows[0]["price"], rows[3]["note"]) == ("it's", "é", "-1000000000000.00000000105", "'=1+1")
    dismiss(group, old)
    assert not lost_problem(group, old)


def test_newer_rows_are_not_overwritten_and_statements_are_named(group):
    group.primary().sql("CREATE TABLE app.stock (id INT PRIMARY KEY, note VARCHAR(9))")
    group.primary().sql("INSERT INTO app.stock VALUES (1, 'old'), (2, 'old')")
    with unreplicated(group) as old:
        for statement in ("INSERT INTO app.stock VALUES (3, 'lost')", "UPDATE app.stock SET note = 'lost' WHERE id < 3",
                          "CREATE TABLE app.fresh (n INT)", "INSERT INTO app.fresh VALUES (1)"):
            old.sql(statement)
    group.primary().sql("UPDATE app.stock SET note = 'OLD' WHERE id = 1")
    new = group.heal()
    script = export(group, old)
    assert all(named in " ".join(script.err.split()) for named in ("ran: CREATE TABLE app.fresh", "rows of app.fresh")), script.err
    ran = replay(new, script.out)
    assert ran.returncode and "conflict" in ran.stderr and new.sql("SELECT note FROM app.stock ORDER BY id") == [("OLD",), ("old",)]
    replay(new, script.out, "--force")
    assert new.sql("SELECT note FROM app.stock ORDER BY id") == [("OLD",), ("lost",), ("lost",)]


def test_errant_rows_are_kept_at_a_rebuild(group):
    dismiss_all(group)
    errant = group.standbys()[0]
    errant.force("SET GLOBAL read_only = OFF; INSERT INTO app.orders VALUES ('errant', 1)")
    wait_trouble(group, errant, "errant")
    rebuild(group, errant)
    group.wait_whole()
    script = export(group, errant).out
    assert script.count("INSERT") == 1 and "('errant', 1)" in script, script
    wait_for(lambda: lost_problem(group, errant)["severity"] == "warning", "no plan had promised them")


def interrupt_reading(host):
    """Leaves the newest tail as an agent does that is stopped while it reads."""
    host.agent.stop()
    folder = max(pathlib.Path(host.agent.state).glob("**/tails/*"))
    for path in folder.iterdir():
        if not path.suffix[1:].isdigit():
            path.unlink()
    (folder / "unread").write_text("0")
    give(folder / "unread")
    host.agent.start()
    return folder


def test_a_tail_that_was_left_unread_is_read_while_the_member_streams(group):
    with unreplicated(group) as old:
        old.sql("INSERT INTO app.orders VALUES ('unread', 1)")
    group.heal()
    export(group, old)
    folder = interrupt_reading(old)
    wait_for(lambda: not (folder / "unread").exists(), "its agent reads the tail")
    group.wait_whole()
    assert "('unread', 1)" in export(group, old).out


def test_an_unread_tail_is_reported_when_a_later_one_is_kept(group):
    with unreplicated(group) as old:
        old.sql("INSERT INTO app.orders VALUES ('earlier', 1)")
    group.heal()
    group.run_until_done("switchover", "--to", old.name)
    folder = interrupt_reading(old)  # a primary reads none
    wait_for(lambda: not group.show()["members"][old.name]["lost_rows"], "nothing is reported")
    group.wait_whole()
    with unreplicated(group):
        old.sql("INSERT INTO app.orders VALUES ('later', 1)")
    group.heal()
    assert any(b"lost further writes" in path.read_bytes() for path in folder.iterdir()) and not (folder / "unread").exists()
    assert max(folder.parent.iterdir()) != folder and lost_problem(group, old)
