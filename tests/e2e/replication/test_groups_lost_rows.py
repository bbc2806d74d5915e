# SPDX-License-Identifier: Apache-2.0
"""The rows that only a former PostgreSQL primary had: they are kept, replay as SQL, read as CSV, and go only when dismissed."""
import concurrent.futures
import contextlib
import csv
import io
import pathlib
import subprocess

import pytest

from group_harness import GROUP, MANUAL, gtm_group
from group_lost_rows import dismiss, dismiss_all, export, hinted, lost_problem
from group_servers import PG_BIN
from group_world import fixture_group, frozen, shared_world, wait_allowed  # noqa: F401
from harness import wait_for
from lengths import long

fixture_shared = shared_world(gtm_group, failover=MANUAL, settings="max_prepared_transactions = 5")

ODD_DATABASE = "it's = a \\ \"shop\""
SCHEMA = r'''
CREATE TYPE mood AS ENUM ('sad', 'fine');
CREATE TABLE items (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, note text, big text, twice int GENERATED ALWAYS AS (id * 2) STORED,
                    gone int, doc json, at timestamptz, ratio float8, tags text[], raw bytea, mood mood, spot point, ok bool);
ALTER TABLE items DROP gone;
CREATE TABLE parts (id int, region text, PRIMARY KEY (id, region)) PARTITION BY LIST (region);
CREATE TABLE parts_eu PARTITION OF parts FOR VALUES IN ('eu');
CREATE TABLE parts_us PARTITION OF parts FOR VALUES IN ('us');
CREATE SCHEMA "odd schema";
CREATE TABLE "odd schema"."a ""table""
:x" ("select" text, "a,b" int);
CREATE TABLE audit (what text);
CREATE FUNCTION audit() RETURNS trigger AS $$BEGIN INSERT INTO public.audit VALUES (TG_OP); RETURN NULL; END$$ LANGUAGE plpgsql;
CREATE TRIGGER audit AFTER INSERT OR DELETE ON parts FOR EACH ROW EXECUTE FUNCTION audit();
INSERT INTO items (note, big, doc, at, ratio, spot, ok)
    SELECT 'old-' || n, (SELECT string_agg(md5(k::text), '') FROM generate_series(n, 400) k), '{"a":  1}', now(), 1 / 3.0, '(1,2)', true
    FROM generate_series(1, 5) n;
INSERT INTO parts VALUES (1, 'eu'), (2, 'eu');
'''
ODD_TABLE = '"odd schema"."a ""table""\n:x"'
TABLES = ("items", "parts", ODD_TABLE, "audit")
LOST = [
    r"""INSERT INTO items (note, big, doc, at, ratio, tags, raw, mood) VALUES
        (E'it''s \\N\t"é"\n\\. :x `id`\r', (SELECT string_agg(md5(k::text), '') FROM generate_series(1, 900) k), '[1]', '2027-01-31 12:00:00.5+03',
         0.1 + 0.2::float8, '{a,NULL,"b c"}', '\x00ff', 'sad')""",
    "INSERT INTO items (note) VALUES (''), (NULL), ('=1+1'), ('-5')",
    "INSERT INTO items (note) SELECT 'many-' || n FROM generate_series(1, 100) n",
    "UPDATE items SET note = 'first' WHERE id = 1",
    "UPDATE items SET note = 'second', big = NULL WHERE id = 1",
    "DELETE FROM items WHERE id IN (2, 20)",
    "BEGIN; SAVEPOINT a; UPDATE items SET note = 'undone' WHERE id = 3; ROLLBACK TO a; UPDATE items SET ok = false WHERE id = 4; RELEASE a; COMMIT",
    "BEGIN; INSERT INTO items (note) VALUES ('undone'); ROLLBACK",
    "UPDATE parts SET region = 'us' WHERE id = 1",
    "INSERT INTO parts VALUES (2, 'eu'), (3, 'eu') ON CONFLICT DO NOTHING",
    f"DELETE FROM {ODD_TABLE} WHERE ctid = '(0,1)'",
    "COPY parts FROM PROGRAM 'seq -f %g,us 10 600' CSV",
    "BEGIN; INSERT INTO items (note) VALUES ('prepared'); PREPARE TRANSACTION 'p'", "COMMIT PREPARED 'p'",
    "VACUUM items", "ANALYZE items",
]


@pytest.fixture(autouse=True)
def no_earlier_rows(group):
    dismiss_all(group)


def session(host, database, wait="local"):
    link = host.connect(database, options=f"-c synchronous_commit={wait}")
    link.autocommit = True
    return contextlib.closing(link)


def run(host, database, *statements, wait="local"):
    """Returns the rows of the last statement."""
    with session(host, database, wait) as link:
        cursor = link.cursor()
        for statement in statements:
            cursor.execute(statement)
        return cursor.fetchall() if cursor.description else None


@contextlib.contextmanager
def unreplicated(group):
    """What the primary commits meanwhile reaches nobody. It then dies, and is replaced as group.plan says."""
    old = group.primary()
    old.sql("CHECKPOINT")
    flushed = old.value("SELECT pg_current_wal_flush_lsn()")
    wait_for(lambda: all(h.value("SELECT pg_last_wal_replay_lsn() >= %s", flushed) for h in group.standbys()), "the standbys have all")
    with frozen(*(part for host in group.standbys() for part in (host.agent, host))):
        old.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
        wait_for(lambda: not old.sql("SELECT 1 FROM pg_stat_replication"), "its streams have ended")
        yield old
        old.kill_host()
    wait_allowed(group, "failover")
    group.plan = group.order("failover", "run", GROUP, "--dry-run")
    group.run("failover")
    group.primary(but=old)


def psql(host, script, *options):
    return subprocess.run([PG_BIN / "psql", "-Xq", "-h", host.dir, "-p", str(host.port), "-U", "tester", "-d", "postgres", *options, "-f", "-"],
                          input=script, text=True, capture_output=True, check=False)


def contents(host):
    return [run(host, "shop", f"SELECT t::text FROM {table} t ORDER BY 1") for table in TABLES] + [run(host, ODD_DATABASE, "TABLE notes")]


def test_lost_rows_replay_exactly_and_stay_until_they_are_dismissed(group):
    first = group.primary()
    run(first, "postgres", "CREATE DATABASE shop", 'CREATE DATABASE "%s"' % ODD_DATABASE.replace('"', '""'),
        "ALTER DATABASE shop SET DateStyle = 'SQL, DMY'")
    run(first, "shop", SCHEMA, f"INSERT INTO {ODD_TABLE} VALUES ('twin', 1), ('twin', 1)")
    run(first, ODD_DATABASE, "CREATE TABLE notes (note text)")
    with session(first, "shop") as early, session(first, "shop") as unfinished:
        early.cursor().execute("BEGIN; INSERT INTO items (note) VALUES ('begun before the fork')")
        with unreplicated(group) as old:
            early.cursor().execute("COMMIT")
            unfinished.cursor().execute("BEGIN; INSERT INTO items (note) VALUES ('undone')")
            run(old, "shop", *LOST)
            run(old, ODD_DATABASE, "INSERT INTO notes VALUES ('secret-note')")
            had = contents(old)
    new = group.heal()
    assert contents(new) != had

    script = export(group, old)
    problem = lost_problem(group, old)
    assert problem["severity"] == ("critical" if "loss: none" in group.plan else "warning"), group.plan
    assert "items" in problem["detail"] and script.err == "", (problem, script.err)
    assert "undone" not in script.out and "gtm" not in script.out
    ran = psql(new, script.out)
    assert ran.returncode == 0 and not ran.stderr, ran.stderr
    assert contents(new) == had
    run(new, "shop", "INSERT INTO items (note) VALUES ('its key is free')")

    text = export(group, old, "--csv", "--only", "shop.public.items").out
    rows = list(csv.DictReader(io.StringIO(text)))
    changes = [(r["change"], r["note"]) for r in rows if r["id"] in ("1", "2")]
    assert changes == [("delete", "old-2"), ("before-update", "old-1"), ("update", "second")]
    assert {"'=1+1", "-5", "begun before the fork", "prepared"} <= {r["note"] for r in rows}
    assert '"9","",,' in text and '"10",,,' in text

    folder = pathlib.Path(hinted(group, old, "lost-rows")[-1])
    assert str(folder) in group.order("db", "lost-rows", GROUP) and (folder / "lost-rows").stat().st_mode & 0o777 == 0o600
    assert "secret-note" not in old.agent.log_text() + str(group.show()) + str(problem)
    assert group.world.running()[0].metrics()[f'gtm_group_lost_row_sets{{group="{GROUP}",member="{old.name}",region="{old.region}"}}'] == 1
    command = hinted(group, old, "dismiss-rows")
    assert "for good" in group.order(*command, "--dry-run") and group.ctl(*command).code == 2
    assert group.ctl("db", "dismiss-rows", GROUP, old.name, "/another", "--yes").code == 5 and folder.exists()
    dismiss(group, old)
    assert not folder.exists() and not lost_problem(group, old)
    assert "dismiss-rows" in group.order("audit", "list")


@long
@pytest.mark.parametrize("acknowledged, severity", [(False, "note"), (True, "critical")])
def test_a_commit_in_flight_is_kept_and_only_an_acknowledged_one_is_critical(group, acknowledged, severity):
    run(group.primary(), "postgres", "DELETE FROM orders WHERE writer = 'in flight'", "INSERT INTO orders VALUES (now(), 1)", wait="on")
    wait_for(lambda: "loss: none" in group.ctl("failover", "run", GROUP, "--dry-run", "--force").out, "every commit waits", every_s=0.5)
    with concurrent.futures.ThreadPoolExecutor(1) as client, unreplicated(group) as old:
        if acknowledged:
            old.sql("INSERT INTO orders VALUES ('acknowledged', 1)")
        client.submit(run, old, "postgres", "INSERT INTO orders VALUES ('in flight', 1)", wait="on")
        wait_for(lambda: old.sql("SELECT 1 FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND query LIKE 'INSERT%'"), "its commit waits")
    group.heal()
    assert "('in flight', '1')" in export(group, old).out
    kept = group.show()["members"][old.name]["lost_rows"]
    assert kept["unexpected"] and lost_problem(group, old)["severity"] == severity, group.plan


def test_a_standby_that_is_promoted_by_hand_has_lost_only_its_own_rows(group):
    group.run_until_done("switchover", "--to", group.standbys()[0].name)
    primary, twin = group.wait_whole(), group.standbys()[0]
    primary.sql("INSERT INTO orders VALUES ('replicated', 1)")
    wait_for(lambda: twin.value("SELECT count(*) FROM orders WHERE writer = 'replicated'"), "it has the row")
    with frozen(twin.agent):
        twin.sql("SELECT pg_promote()")
        run(twin, "postgres", "SET gtm.accept_loss = on", "INSERT INTO orders VALUES ('stray', 1)")
    script = export(group, twin).out
    assert "stray" in script and "replicated" not in script


@long
def test_a_replay_leaves_no_row_without_its_parent(group):
    run(group.primary(), "postgres", "CREATE TABLE parent (a int, b int, PRIMARY KEY (a, b)) PARTITION BY HASH (a)",
        *(f"CREATE TABLE parent{n} PARTITION OF parent FOR VALUES WITH (MODULUS 2, REMAINDER {n})" for n in range(2)),
        "CREATE TABLE child (x int, y int, CONSTRAINT belongs FOREIGN KEY (x, y) REFERENCES parent)", "INSERT INTO parent VALUES (1, 2), (3, 4)",
        "CREATE TABLE heir () INHERITS (child); INSERT INTO heir VALUES (7, 7)",  # no key covers its rows
        "CREATE EXTENSION citext; CREATE TABLE name (n citext PRIMARY KEY); CREATE TABLE alias (n citext REFERENCES name)")
    with unreplicated(group) as old:
        run(old, "postgres", "INSERT INTO child VALUES (1, 2), (3, 4), (9, NULL)", "INSERT INTO name VALUES ('Ab'); INSERT INTO alias VALUES ('aB')")
    new = group.heal()
    new.sql("DELETE FROM parent WHERE a = 1")
    script = export(group, old).out
    ran = psql(new, script)
    assert ran.returncode == 3 and "foreign key belongs of public.child" in ran.stderr and not new.sql("TABLE ONLY child"), ran.stderr
    new.sql("INSERT INTO parent VALUES (1, 2)")
    assert psql(new, script).returncode == 0 and len(new.sql("TABLE ONLY child")) == 3


@long
def test_newer_rows_are_not_overwritten_and_ddl_is_named(group):
    run(group.primary(), "postgres", "CREATE TABLE stock (id int PRIMARY KEY, n int); INSERT INTO stock SELECT generate_series(1, 4), 0",
        "CREATE TABLE emptied AS SELECT 1 AS n; CREATE TABLE dropped (n int)")
    with unreplicated(group) as old:
        run(old, "postgres", "UPDATE stock SET n = 1 WHERE id < 4", "DELETE FROM stock WHERE id = 4", "INSERT INTO stock VALUES (5, 1), (6, 1)",
            "TRUNCATE emptied", "INSERT INTO dropped VALUES (1)", "DROP TABLE dropped", "CREATE ROLE clerk PASSWORD 'pw'",
            "SELECT lo_from_bytea(0, 'x')")
    new = group.primary()
    run(new, "postgres", "UPDATE stock SET n = 2 WHERE id IN (1, 4)", "INSERT INTO stock VALUES (5, 2)")
    group.heal()
    run(new, "postgres", "UPDATE stock SET n = 2 WHERE id = 2")

    script = export(group, old)
    for named in ("truncated or rewrote emptied", "dropped dropped", "created clerk", "pg_largeobject", "whose table was then dropped",
                  "deleted a row of postgres.public.stock"):
        assert named in " ".join(script.err.split()) and named in script.out, script.err
    assert "SCRAM" not in script.out and "md5" not in script.out
    newer = new.sql("SELECT * FROM stock ORDER BY id")
    ran = psql(new, script.out)
    assert ran.returncode == 3 and "conflict" in ran.stderr and new.sql("SELECT * FROM stock ORDER BY id") == newer
    ran = psql(new, script.out, "-v", "skip_conflicts=on")
    assert ran.returncode == 0 and ran.stderr.count("ERROR") == 4, ran.stderr
    assert new.sql("SELECT * FROM stock ORDER BY id") == [(1, 2), (2, 2), (3, 1), (4, 2), (5, 2), (6, 1)]


@long
def test_a_member_that_cannot_read_its_rows_keeps_its_data_until_they_are_dismissed(group):
    run(group.primary(), "postgres", "CREATE TABLE locked (n int); CREATE TABLE readable (note text)")
    with session(group.primary(), "postgres") as migration, unreplicated(group) as old:
        run(old, "postgres", "INSERT INTO locked VALUES (1)")
        migration.cursor().execute("BEGIN; ALTER TABLE locked ADD more int")
        run(old, "postgres", "INSERT INTO readable VALUES ('can be read')")
    old.start_host()
    group.wait(lambda g: "cannot save its lost rows" in (g["members"][old.name]["trouble"] or ""), "the member says why it stays out")
    script = export(group, old)
    assert "can be read" in script.out and "lock timeout" in " ".join(script.err.split())
    assert "keeps its data" in lost_problem(group, old)["detail"] and old.sql("TABLE readable") == [("can be read",)]
    dismiss(group, old)
    group.heal()
    assert old.sql("TABLE readable") == [] and not lost_problem(group, old)


@long
def test_no_later_failover_deletes_earlier_rows(group):
    run(group.primary(), "postgres", "CREATE TABLE rounds (n int)")
    home = group.primary()
    for n in range(4):
        with unreplicated(group) as old:
            old.sql("INSERT INTO rounds VALUES (%s)", n)
        group.heal()
        group.run_until_done("switchover", "--to", home.name)
        group.wait_whole()
    assert "one of 4 sets" in lost_problem(group, home)["detail"]
    scripts = ""
    for _ in range(4):  # the most urgent comes first, which depends on what each plan has said
        scripts += export(group, home).out
        dismiss(group, home)
    assert [scripts.count(f"VALUES ('{n}');") for n in range(4)] == [1] * 4
    assert not lost_problem(group, home)
