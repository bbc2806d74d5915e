# SPDX-License-Identifier: Apache-2.0
"""A primary's unlogged tables survive what they survive without gtm, and nothing else."""
import contextlib
import os
import signal

import pytest

from group_harness import GROUP, MANUAL, gtm_group
from group_servers import PG_BIN, alive, as_owner, send
from group_world import fixture_group, frozen, operation, shared_world, stopped_checkpointer, wait_found  # noqa: F401
from harness import wait_for
from lengths import long
from other_pytest import run_with

ROWS = 3000
FILL = f"""INSERT INTO carts (place, note) SELECT point(n % 50, n / 50), CASE n WHEN 1 THEN
    (SELECT string_agg(md5(i::text), '') FROM generate_series(1, 3000) i) END FROM generate_series(1, {ROWS}) n"""
# Through the table and its TOAST table, the B-tree index, the GiST index, and the sequence.
CONTENTS = """SET enable_seqscan = off; SELECT count(*), md5(max(note)), (SELECT count(*) FROM carts WHERE id > 0),
    (SELECT count(*) FROM carts WHERE place <@ box '(0,0),(99,99)'), (SELECT last_value FROM carts_id_seq) FROM carts"""

fixture_shared = shared_world(gtm_group, failover=MANUAL)


@pytest.fixture(name="primary")
def fixture_primary(group):
    primary = group.primary()
    primary.sql("DROP TABLE IF EXISTS carts; CREATE UNLOGGED TABLE carts (id serial PRIMARY KEY, place point, note text);"
                "CREATE INDEX ON carts USING gist (place)")
    primary.sql(FILL)
    wait_for(lambda: "keep_unlogged" in (primary.data / "global" / "pgsql_tmp" / "settings").read_text(), "the agent has prepared it")
    return primary


def leftovers(host):
    return [*host.data.glob("base/*/pgsql_tmp.gtm"), *host.data.glob("pg_tblspc/*/*/*/pgsql_tmp.gtm")]


def first_count(host):
    """What the first session sees that could write."""
    return wait_for(lambda: host.role() == "primary" and host.sql("SELECT count(*) FROM carts"), "it is the primary", every_s=0.01)[0][0]


def gist_counter(host):
    return next(line for line in as_owner(PG_BIN / "pg_controldata", host.data).splitlines() if "unlogged rels" in line)


@contextlib.contextmanager
def rebooted(host, stop):
    """The server comes up before its agent, and is a standby in the block."""
    host.agent.stop()
    stop()
    assert host.start().role() == "standby"
    yield
    host.agent.start()


def test_a_restart_by_pg_ctl_keeps_them(group, primary):
    before = primary.sql(CONTENTS)
    with frozen(primary.agent):
        as_owner(PG_BIN / "pg_ctl", "-D", primary.data, "-l", primary.dir / "pg_ctl.log", "restart")
        counter = gist_counter(primary)
    assert first_count(primary) == ROWS and group.wait_whole() is primary
    assert primary.sql(CONTENTS) == before and gist_counter(primary) == counter
    wait_for(lambda: not leftovers(primary), "the links are gone")


@long
def test_a_restart_right_after_alter_system_keeps_them(group, primary):
    wait_found(group, primary, "unlogged")
    wait_for(lambda: "while_running" not in (primary.data / "global" / "pgsql_tmp" / "settings").read_text(), "the agent has reacted")
    primary.sql("SELECT pg_reload_conf()")
    with rebooted(primary, lambda: primary.sql("ALTER SYSTEM SET work_mem = 200") or primary.stop()):
        pass
    assert first_count(primary) == ROWS
    assert "pending_restart" not in wait_found(group, primary, "unlogged")


@long
def test_a_switchover_that_is_aborted_after_the_stop_keeps_them_or_says_so(group, primary):
    """The old primary is promoted again if the target may have been."""
    target = group.standbys()[0]
    wait_found(group, primary, "unlogged")
    with stopped_checkpointer(primary):
        group.order("switchover", "run", GROUP, "--to", target.name, "--yes", "--no-wait")
        wait_for(lambda: primary.value("SELECT count(*) FROM pg_stat_activity WHERE query = 'CHECKPOINT'"), "it prepares", every_s=0.05)
        target.agent.signal(signal.SIGSTOP)
    wait_for(lambda: operation(group)["state"] == "ABORTED", "the switchover ends", 60, every_s=0.2)
    assert first_count(primary) == ROWS or "carts" in operation(group)["loses"]


def test_a_crash_empties_them(group, primary):
    with rebooted(primary, primary.kill):
        pass
    assert first_count(primary) == 0


@long
def test_two_reboots_keep_what_was_made_without_the_agent(group, primary):
    for host in group.hosts:
        host.sql("ALTER SYSTEM SET allow_in_place_tablespaces = on")
        host.sql("SELECT pg_reload_conf()")
    wait_for(lambda: primary.value("SHOW allow_in_place_tablespaces") == "on", "it has reloaded")
    wait_for(lambda: "gtm.begin" not in (primary.data / "postgresql.auto.conf").read_text(), "gtm's settings are in their own file")
    group.wait_same_rows()
    primary.sql("CREATE TABLESPACE other LOCATION ''")
    kept = []

    def change_and_stop():
        primary.sql(f"TRUNCATE carts; {FILL}; ALTER TABLE carts SET TABLESPACE other")
        primary.sql("VACUUM carts")
        kept.extend((primary.sql(CONTENTS), primary.data / primary.value("SELECT pg_relation_filepath('carts')")))
        primary.stop()
        as_owner("touch", f"{kept[1]}.1", f"{kept[1]}.2")  # as a table has them that once had over 2 GB
    with rebooted(primary, change_and_stop):
        primary.kill()
        primary.start()
    assert first_count(primary) == ROWS and primary.sql(CONTENTS) == kept[0]
    assert all(os.path.exists(f"{kept[1]}{end}") for end in (".1", ".2", "_fsm", "_vm"))
    wait_for(lambda: not leftovers(primary), "the links are gone")
    primary.sql("DROP TABLE carts")
    primary.sql("DROP TABLESPACE other")


@long
def test_the_agents_own_restart_keeps_them(group, primary):
    send([pid := primary.pid()], signal.SIGINT)
    wait_for(lambda: not alive(pid), "it has stopped")
    assert first_count(primary) == ROWS


@long
def test_they_are_kept_when_the_write_lease_ends_and_somebody_starts_the_server(group, primary):
    with frozen(*group.etcd.members, *group.standbys()):
        wait_for(lambda: not primary.pid(), "the primary stops itself", every_s=0.1)
        assert primary.start().role() == "standby"
    assert first_count(primary) == ROWS


@long
def test_old_files_do_not_come_back_after_a_later_crash(group, primary):
    with rebooted(primary, primary.stop):
        primary.stop()
        (signal_file := primary.data / "standby.signal").unlink()
        primary.start().sql("INSERT INTO carts (id) VALUES (-1)")
        primary.kill()
        as_owner("touch", signal_file)
        primary.start()
        assert leftovers(primary)
    assert first_count(primary) == 0


@long
def test_old_files_do_not_come_back_after_another_primary(group, primary):
    with rebooted(primary, primary.stop):
        assert leftovers(primary)
        primary.stop()
        group.run("failover", "--force")
    assert group.wait_whole() is not primary
    wait_for(lambda: not leftovers(primary), "the links are gone")
    group.run("switchover", "--to", primary.name)
    assert first_count(primary) == 0


@long
def test_a_start_that_cannot_keep_them_fails(group, primary):
    primary.agent.stop()
    primary.stop()
    as_owner("touch", obstacle := primary.data / "global" / "pgsql_tmp" / "unlogged")
    with pytest.raises(AssertionError, match="cannot keep the unlogged tables"):
        primary.start()
    obstacle.unlink()
    primary.agent.start()
    assert first_count(primary) == ROWS


@long
def test_a_new_agent_does_not_say_that_nothing_is_lost(group, primary):
    """Not even before it has logged in to every database."""
    plan = ("failover", "run", GROUP, "--force", "--dry-run")
    wait_for(lambda: "carts" in group.ctl(*plan).out, "the agent has found the table", every_s=0.2)
    primary.agent.stop()
    primary.sql("ALTER SYSTEM SET pre_auth_delay = 1")
    primary.sql("SELECT pg_reload_conf()")
    primary.agent.start()
    wait_for(lambda: "if there are any" in " ".join(group.ctl(*plan).out.split()), "the plan says that nothing is known", every_s=0.05)
    primary.sql("ALTER SYSTEM RESET pre_auth_delay")
    primary.sql("SELECT pg_reload_conf()")


@long
@pytest.mark.parametrize("version", ["postgresql-13", "postgresql-18"])
def test_other_versions(version):
    run_with(version, "replication/test_groups_unlogged.py", "pg_ctl or alter_system or reboots or crash or another")
