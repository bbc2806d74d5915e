# SPDX-License-Identifier: Apache-2.0
"""A group with wal_level = logical: publications and readers beside gtm, and what a move would lose or break."""
import contextlib
import shutil
import signal
import subprocess

import psycopg2
import psycopg2.extras
import pytest

from group_harness import GROUP, Group, group_cluster
from group_readers import Consumer, plan, wait_nothing_found
from group_servers import ENV, PG_BIN, as_owner, give
from group_world import configured, findings, fixture_group, long, operation, problem, wait_found  # noqa: F401
from harness import wait_for
from lengths import LONG

IN_ORDER = True  # the first test drops the slot of the fixture; see lengths.py
# As release 4bed80c1 has made them.
PLAIN_TABLES = """
CREATE TEMP TABLE epochs AS TABLE gtm.epoch;
DROP VIEW gtm.epoch, gtm.heartbeat, gtm.archive_hole, gtm.archive_listed; DROP TABLE gtm.pulse, gtm.pending; DROP SEQUENCE gtm.beat;
CREATE TABLE gtm.epoch (epoch bigint PRIMARY KEY, timeline bigint NOT NULL, member text NOT NULL, at timestamptz NOT NULL);
CREATE TABLE gtm.heartbeat (one boolean PRIMARY KEY, at timestamptz NOT NULL);
INSERT INTO gtm.epoch TABLE epochs;
"""


@pytest.fixture(scope="module", name="shared")
def fixture_shared():
    with group_cluster() as world, Group(world, settings="wal_level = logical") as group:
        group.hosts[0].sql("CREATE PUBLICATION everything FOR ALL TABLES")
        group.hosts[0].sql("SELECT pg_create_logical_replication_slot('before', 'test_decoding')")
        group.found()
        yield group


def published(host):
    return {row[0] for row in host.sql("SELECT schemaname || '.' || tablename FROM pg_publication_tables")}


def wait_heartbeats(group, count=3):
    """They reach a standby."""
    standby, seen = group.standbys()[0], set()
    wait_for(lambda: seen.add(standby.value("SELECT last_value FROM gtm.beat")) or len(seen) > count, "heartbeats arrive", every_s=0.1)


def drop_slots(host):
    wait_for(lambda: not host.sql("SELECT pg_terminate_backend(active_pid) FROM pg_replication_slots WHERE active AND database IS NOT NULL"),
             "nobody reads")
    host.sql("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_type = 'logical'")


def test_readers_hear_nothing_of_gtm(group):
    primary = group.primary()
    changes = "SELECT data FROM pg_logical_slot_get_changes('before', NULL, NULL)"
    assert published(primary) == {"public.orders"}
    wait_heartbeats(group)
    assert not [row for row in primary.sql(changes) if not row[0].startswith(("BEGIN", "COMMIT"))]
    wait_heartbeats(group)
    assert not primary.sql(changes), "a heartbeat is not even an empty transaction"
    drop_slots(primary)
    wait_nothing_found(group)
    assert "loss: none" in plan(group, "switchover", group.standbys()[0])


def test_hidden_tables_take_the_statements_of_plain_ones(group):
    primary, standby = group.primary(), group.standbys()[0]
    primary.sql("INSERT INTO gtm.archive_hole SELECT n FROM generate_series(1, 10000) n ON CONFLICT DO NOTHING")
    primary.sql("UPDATE gtm.archive_hole SET why = 'it''s \"gone\"' WHERE file = '7'")
    primary.sql("INSERT INTO gtm.archive_hole VALUES ('7') ON CONFLICT DO NOTHING")
    primary.sql("DELETE FROM gtm.archive_hole WHERE why IS NULL")
    wait_for(lambda: standby.sql("TABLE gtm.archive_hole") == [("7", None, "it's \"gone\"")], "the standby has that row")
    primary.sql("DELETE FROM gtm.archive_hole")
    primary.sql("UPDATE gtm.heartbeat SET unarchived = '00000001.history'")
    assert primary.value("SELECT unarchived FROM gtm.heartbeat") == "00000001.history"


def test_a_late_reader_does_not_hold_up_a_switchover(group):
    old, new = group.primary(), group.standbys()[0]
    for slot in "late", "quick":
        old.sql("SELECT pg_create_logical_replication_slot(%s, 'test_decoding')", slot)
    (wal := old.dir / "wal").mkdir()
    with contextlib.closing(old.connect(connection_factory=psycopg2.extras.LogicalReplicationConnection)) as late, \
            subprocess.Popen([PG_BIN / "pg_receivewal", "-h", old.address, "-p", str(old.port), "-U", "copier", "-D", wal, "--no-loop"],
                             env=ENV, stderr=subprocess.DEVNULL) as stuck, Consumer(group, "quick") as quick:
        try:
            cursor = late.cursor()
            cursor.start_replication("late")  # it reads nothing, and confirms nothing
            wait_for(lambda: "pg_receivewal" in wait_found(group, old, "other_standbys", "logical_slots")["other_standbys"]["found"], "it is named")
            assert "loss: the logical slots" in plan(group, "switchover", new)
            stuck.send_signal(signal.SIGSTOP)
            with group.writer() as writer:
                writer.wait()
                quick.wait_all(old)
                group.run("switchover", "--to", new.name)
            done = operation(group)
        finally:
            stuck.kill()
        steps = {step["name"]: step["seconds"] for step in done["steps"]}
        assert "seal" not in steps, steps
        assert "late" in done["loses"] and "quick" in done["loses"]
        written = {(writer.name, ack.n) for ack in writer.acks if ack.address == old.address}
        assert written
        if LONG:  # a reader has 0.4 s for the last rows, which a busy machine may not give it
            wait_for(lambda: written <= quick.rows, "a reader that keeps up has all that the old primary wrote")
    assert group.wait_whole() is new
    drop_slots(old)
    assert old.value("SELECT member FROM gtm.epoch ORDER BY epoch DESC") == new.name


def test_a_plan_names_what_it_loses(group):
    primary, standby = group.primary(), group.standbys()[0]
    name = "host=x 'é"  # a database's name is no connection string
    primary.sql(f'CREATE DATABASE "{name}"')
    with contextlib.closing(primary.connect(name)) as con, con:
        con.cursor().execute("CREATE UNLOGGED TABLE cache (n int); CREATE UNLOGGED SEQUENCE tickets;"
                             "CREATE FUNCTION hurry() RETURNS void LANGUAGE plpgsql AS 'BEGIN SET LOCAL synchronous_commit TO OFF; END'")
    primary.sql("CREATE DATABASE closed")
    with contextlib.closing(primary.connect("closed")) as con, con:
        primary.sql("ALTER DATABASE closed ALLOW_CONNECTIONS false")  # or the agent would make the subscription wait
        con.cursor().execute("CREATE SUBSCRIPTION feed CONNECTION '' PUBLICATION feed WITH (connect = false, slot_name = NONE)")
    found = {kind: f["found"] for kind, f in wait_found(group, primary, "unlogged", "commit_override", "subscription_commit").items()}
    assert f"{name}.public.cache" in found["unlogged"] and "tickets" in found["unlogged"] and "hurry" in found["commit_override"]
    problem(group, "MoveAtRisk")
    assert "unlogged" not in findings(group, standby)
    planned, forced = (plan(group, kind, standby).partition("loss: ")[2] for kind in ("switchover", "failover"))
    assert "cache" in planned and "feed" not in planned and "Every other acknowledged write is kept" in planned
    assert all(word in forced for word in ("cache", "hurry", "subscriptions feed")), forced
    primary.sql("ALTER DATABASE closed ALLOW_CONNECTIONS true")
    primary.sql(f'DROP DATABASE "{name}"')
    wait_nothing_found(group)
    with contextlib.closing(primary.connect("closed")) as con, con:
        con.cursor().execute("DROP SUBSCRIPTION feed")
    primary.sql("DROP DATABASE closed")


@long
def test_tables_of_an_earlier_release_are_hidden_and_dropped_ones_come_back(group):
    primary = group.primary()
    epochs = primary.sql("TABLE gtm.epoch ORDER BY 1")
    primary.sql(PLAIN_TABLES + "CREATE VIEW public.lag AS TABLE gtm.heartbeat")
    assert "depend" in wait_found(group, primary, "published_tables")["published_tables"]["found"]
    primary.sql("DROP VIEW public.lag")
    wait_for(lambda: published(primary) == {"public.orders"}, "they are hidden", every_s=0.2)
    assert primary.sql("TABLE gtm.epoch ORDER BY 1") == epochs
    for damage in "DROP SEQUENCE gtm.beat", "DROP FUNCTION gtm.store CASCADE", "DROP SCHEMA gtm CASCADE":
        primary.sql(damage)
        wait_for(lambda: primary.value("SELECT count(to_regclass('gtm.beat')) = 9 FROM pg_trigger"), f"{damage} is repaired", every_s=0.2)
        wait_for(lambda: primary.value("SELECT max(epoch) FROM gtm.epoch") == epochs[-1][0], "the epoch is there")
        assert published(primary) == {"public.orders"}
    group.run("switchover", "--to", group.standbys()[0].name)
    wait_heartbeats(group)


@long
def test_a_standby_without_a_library_is_no_target(group):
    primary, (lacking, other) = group.primary(), group.standbys()
    folder = give(primary.dir)
    shutil.copy(as_owner(PG_BIN / "pg_config", "--pkglibdir").strip() + "/autoinc.so", folder / "special.so")
    path = f"dynamic_library_path = '$libdir:{folder}'"
    with configured(primary, path), configured(other, path):
        wait_for(lambda: str(folder) in primary.value("SHOW dynamic_library_path"), "it has read that")
        primary.sql("CREATE FUNCTION special() RETURNS trigger LANGUAGE c AS 'special', 'autoinc'")
        assert "special" in wait_found(group, lacking, "libraries")["libraries"]["found"]
        refused = group.ctl("switchover", "run", GROUP, "--to", lacking.name, "--yes")
        assert refused.code == 5 and "special" in refused.out + refused.err
        assert "can take over, but its host lacks" in plan(group, "failover", lacking)
        primary.kill_host()
        assert group.primary(but=primary) is other
        other.sql("DROP FUNCTION special")
    group.heal()


@long
def test_what_a_target_does_differently_is_in_the_plan(group):
    primary, standby = group.primary(), group.standbys()[0]
    primary.sql("CREATE COLLATION aged (provider = icu, locale = 'de', version = '1.0'); CREATE TABLE names (t text COLLATE aged)")
    assert "aged" in wait_found(group, standby, "collation")["collation"]["found"]
    wait_found(group, primary, "collation")
    assert "blocked" not in plan(group, "switchover", standby).lower(), "the primary is no better"
    primary.sql("DROP TABLE names; DROP COLLATION aged")
    wait_nothing_found(group)
    with configured(standby, "wal_level = replica\npromote_trigger_file = 'now'"):
        standby.stop()
        wait_found(group, standby, "settings_low", "recovery_target")
        group.wait_whole()
        said = plan(group, "switchover", standby)
        assert "wal_level=logical" in said and "promote_trigger_file" in said, said
    ends = "SELECT pg_terminate_backend(active_pid) FROM pg_replication_slots WHERE temporary"  # as a shutdown does
    wait_for(lambda: standby.sql(ends), "the agent's session for slots has ended")
    wait_found(group, standby, "slots_failed")
    standby.stop()
    with contextlib.closing(primary.connect(application_name="nightly")) as con:
        con.cursor().execute("SELECT pg_backup_start('x', true)")
        wait_for(lambda: "being made by nightly" in plan(group, "switchover", standby), "the plan names the backup", every_s=0.3)
    wait_nothing_found(group)


@long
@pytest.mark.parametrize("login_s, named", [(0, "basket"), (1, "unlogged tables, if there are any")])
def test_an_agent_that_starts_during_a_switchover_still_names_the_unlogged_tables(group, login_s, named):
    old, new = group.primary(), group.standbys()[0]
    old.sql("CREATE UNLOGGED TABLE basket (n int)")
    wait_for(lambda: "basket" in str(findings(group, old)), "the agent has found it", 90, every_s=0.3)
    old.agent.stop()
    with configured(old, f"pre_auth_delay = {login_s}"):  # the agent does not wait for a slow login to a database
        assert group.ctl("switchover", "run", GROUP, "--to", new.name, "--yes", "--no-wait").code == 0
        old.agent.start()
        wait_for(lambda: operation(group)["state"] == "DONE", "the switchover is done", every_s=0.2)
        group.wait_whole().sql("DROP TABLE basket")
    assert named in (operation(group)["loses"] or "")
