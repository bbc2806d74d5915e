# SPDX-License-Identifier: Apache-2.0
"""The campaign's act `undo`: a migration makes a mistake, and the administrator takes it back as the guide says."""
import json
import random
import re
import subprocess
from collections.abc import Callable

import campaign_judge as judge
from campaign_engine import COLUMNS
from campaign_operator import heal, wait_whole
from campaign_plan import Plan
from campaign_site import Site, engine_of
from group_harness import GROUP, WHOLE_S, Host
from group_servers import ENV, PG_BIN
from gtmctl import Ran
from harness import BUILD, wait_for

REFUSED = 5
MISTAKES = {"delete": "DELETE FROM {table}", "update": "UPDATE {table} SET note = 'wrong'", "truncate": "TRUNCATE {table}",
            "drop_table": "DROP TABLE {table}", "drop_column": "ALTER TABLE {table} DROP note",
            "change_type": "ALTER TABLE {table} ALTER note TYPE char(2) USING left(note, 2)", "drop_database": "DROP DATABASE {table}"}
# What the migration does before its mistake, and how it commits.
MIGRATIONS = {"alone": ("", "COMMIT"),
              "slow": ("CREATE TABLE new{n} (id int); SELECT pg_sleep(1.5)", "COMMIT"),
              "savepoints": ("SAVEPOINT s; UPDATE plain SET note = note WHERE id = -3; RELEASE s; " * 100 + "CHECKPOINT", "COMMIT"),
              "two_phase": ("", "PREPARE TRANSACTION 'migration{n}'; COMMIT PREPARED 'migration{n}'")}


def draw_args(chance: random.Random, plan: Plan) -> tuple[str, ...]:
    tables = [table for table in plan.table if engine_of(plan.server).tables[table].crash_safe]
    return tuple(chance.choice(list(choice)) for choice in (("look", "look", "run", "look_and_run"), MISTAKES, tables, MIGRATIONS))


def state(site: Site) -> str | None:
    shown = site.show()
    return shown and (shown["members"]["late"]["delay"] or {}).get("state")


def set_delay(site: Site, delay: str) -> None:
    site.delay = delay
    site.world.apply(site.configuration())
    if delay == "1h":
        wait_for(lambda: state(site) == "delaying" and site.group["late"].value("SHOW recovery_min_apply_delay") == delay, "the delay", every_s=0.2)


def rows_in(site: Site, host: Host, database: str, tables: list[str]) -> set[tuple]:
    rows = set()
    for table in tables:
        with site.attempt(), site.engine.admin(host, database=database) as session:
            rows.update(session.query(f"SELECT id, md5(note) FROM {table}"))
    return rows


def migrate(site: Site, mistake: str, table: str, migration: str) -> tuple[int, set[tuple], set[tuple]]:
    """Returns the transaction, and the table's rows when the migration began and when it made its mistake."""
    before, commit = (script.format(n=next(site.load.numbers)) for script in MIGRATIONS[migration])
    at_first = rows_in(site, site.primary, "app", [table])
    with site.engine.admin(site.primary) as session:
        session.run(f"BEGIN ISOLATION LEVEL READ COMMITTED; {before}")
        with site.load.paused():
            del site.load.rows[table]  # the application does without this table from now on
            at_last = rows_in(site, site.primary, "app", [table])
        session.run(MISTAKES[mistake].format(table=table))
        (xid,), = session.query("SELECT txid_current()")
        session.run(commit)
    return xid, at_first, at_last


def drop_database(site: Site, database: str, table: str) -> tuple[int, set[tuple], set[tuple]]:
    """Like migrate(), for a database that is made for the purpose, and is older than the delay."""
    with site.engine.admin(site.primary) as session:
        session.run(f"CREATE DATABASE {database} OWNER postgres")
        with site.engine.admin(site.primary, database=database) as inside:
            inside.run(f"SET ROLE postgres; CREATE TABLE {table} ({COLUMNS}); " + site.engine.fill.format(table=table, repeats=1))
        rows = rows_in(site, site.primary, database, [table])
        set_delay(site, "1s")
        wait_whole(site)
        set_delay(site, "1h")
        with site.engine.admin(site.primary) as witness:  # its snapshot still has the row, with the transaction that deletes it
            witness.run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
            session.run(MISTAKES["drop_database"].format(table=database))
            (xid,), = witness.query(f"SELECT xmax::text::bigint FROM pg_database WHERE datname = '{database}'")
    return xid, rows, rows


def command(site: Site, verb: str, *args: object) -> Ran:
    """Repeats an undo command until it works or is refused for good. On a busy machine, it may time out or find an agent silent."""
    def answer() -> Ran | None:
        ran = site.ctl("undo", verb, GROUP, *args)
        return ran if ran.code in (0, REFUSED) and "silent" not in ran.err else None
    return wait_for(answer, f"undo {verb} works, or is refused", WHOLE_S, every_s=2)


def all_tables(site: Site) -> set[str]:
    with site.engine.admin(site.primary) as session:
        return {name for name, in session.query("SELECT oid::regclass::text FROM pg_class WHERE relkind IN ('r', 'p')")}


def copy_back(site: Site, printed: str, table: str) -> set[tuple]:
    """Runs the shell lines that a look has printed. Returns the rows that the primary then has in the table, or in new ones."""
    env = {**ENV, "PATH": f"{BUILD}/bin:{PG_BIN}:{ENV['PATH']}", "GTM_SOCKET": str(site.node().socket), "PGUSER": "tester"}
    with site.load.paused():
        before, tables = site.engine.checksums(site.primary), all_tables(site)
        for line in re.findall(r"^ +((?:PG\w+=|gtmctl undo script).*)", printed, re.M):
            line += "" if "psql" in line else f" | psql -Xq {site.engine.login(site.primary)} app"
            done = subprocess.run(line, shell=True, env=env, cwd=site.folder, capture_output=True, text=True, timeout=WHOLE_S, check=False)
            site.say(f"$ {line}\n{done.stderr[-1000:]}")
        judge.check_untouched(before, site.engine.checksums(site.primary), table)
    return rows_in(site, site.primary, "app", [table, *(all_tables(site) - tables)])


def look(site: Site, xid: int, read: Callable[[str], set[tuple]], at_first: set[tuple], at_last: set[tuple]) -> None:
    """Takes every step of a look. Rows that were written during the migration may be missing only if gtm says so."""
    found, said, step = set(), "", ()
    while (ran := command(site, "look", "--before", xid, *step, "--yes")).code != REFUSED:
        found |= read(ran.out)
        text = " ".join((ran.out + ran.err).split())
        said += "" if "None of them wrote" in text else text
        if not (more := re.search(r"Afterwards: .* (--step) (\d+)", text)):
            judge.check_restored(at_first if "look lacks" in said else at_last, found)
            return
        step = more.groups()
    site.notes.add("undo look refused")


def go_back(site: Site, xid: int) -> bool:
    """Returns whether gtm began the undo. It must then end with the delayed member as the primary."""
    words = ("--before", str(xid), "--yes", "--no-wait", "--reason", "a bad migration")
    wait_for(lambda: "silent" not in site.second_admin("undo", "run", GROUP, *words).err, "the agents report", WHOLE_S, every_s=2)
    if command(site, "run", *words).code == REFUSED:
        site.notes.add("undo run refused")
        return False
    site.primary_pid, site.crashed = None, True
    judge.check_soon("undo stuck", lambda: "" if (o := site.group.operations()[0])["kind"] == "undo" and o["state"] == "DONE" else
                     f"the {o['kind']} is {o['state']} in the step {o['step']}: {o['why']}", WHOLE_S)
    wait_whole(site)
    return True


def undo(site: Site, way: str, mistake: str, table: str, migration: str) -> None:
    heal(site)
    if table not in site.load.rows or state(site) != "delaying":
        site.notes.add("undo skipped")
        return
    database = f"shop{next(site.load.numbers)}" if mistake == "drop_database" else "app"
    earlier = {name: set(ids) for name, ids in site.load.rows.items()}
    xid, at_first, at_last = migrate(site, mistake, table, migration) if database == "app" else drop_database(site, database, table)
    command(site, "hold")
    listed = command(site, "list", "-o", "json")
    if way == "look" and database == "app":
        look(site, xid, lambda printed: copy_back(site, printed, table), at_first, at_last)
    elif way != "run":
        look(site, xid, lambda _: rows_in(site, site.group["late"], database, [table]), at_first, at_last)
    if "run" in way and go_back(site, xid):
        judge.check_restored(at_last, rows_in(site, site.primary, database, [table]))
        with site.load.paused():  # the undo discards later commits, and no earlier one
            missing = site.load.take_missing(site.primary)
            named = {"kind": "undo", "loses": site.group.operations()[0]["loses"]}
            judge.check_rows({name: ids & earlier[name] for name, ids in missing.items()}, [named], {}, site.exempt_tables())
        site.check_rows()
        site.primary_pid = None
        judge.check_soon("not healed", lambda: site.ctl("switchover", "run", GROUP, "--yes").code and "the switchover after the undo fails", WHOLE_S)
    else:
        command(site, "release", "--yes")
    if listed.code != REFUSED:
        judge.check_listed(json.loads(listed.out)["item"]["search"]["suspects"], xid, table if database == "app" else database)
    heal(site)
