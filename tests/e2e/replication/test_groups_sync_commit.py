# SPDX-License-Identifier: Apache-2.0
"""The commit library: no client hears of a commit that a failover would lose unannounced, and the library locks nobody out."""
import concurrent.futures
import contextlib
import json
import shutil
import signal

import psycopg2
import psycopg2.errors
import pytest

from group_harness import GROUP, MANUAL, Group, group_cluster, gtm_group
from group_servers import PG_BIN, Server, as_owner, send
from group_world import frozen
from harness import address, lasts, wait_for
from lengths import long
from other_pytest import run_with

LIBRARY = "global/pgsql_tmp/gtm_sync_commit.so"
INSERT = "INSERT INTO orders VALUES (%s, 1)"
WAITS = "SELECT wait_event = 'SyncRep' FROM pg_stat_activity WHERE pid = %s"
HELD_S = 0.5  # a cancel that ends the wait does so in a millisecond


@pytest.fixture(scope="module")
def shared():
    with gtm_group(failover=MANUAL, settings="max_prepared_transactions = 4\nwal_level = logical\nmax_logical_replication_workers = 2") as made:
        yield made


@pytest.fixture
def group(shared):
    shared.mend()
    wait_loss(shared, None)
    return shared


def planned_loss(group):
    ran = group.ctl("failover", "run", GROUP, "--force", "--dry-run", "-o", "json")
    return json.loads(ran.out)["item"]["forecast"]["loses"]


def wait_loss(group, text):
    """Until the plan of a failover has that text, or with None loses nothing."""
    def matches():
        loss = planned_loss(group)
        return text in (loss or "") if text else loss is None
    wait_for(matches, f"a failover would lose: {text}", every_s=0.3)


@contextlib.contextmanager
def client(server, **kw):
    with contextlib.closing(psycopg2.connect(host=server.address, port=server.port, user="app", dbname="postgres", **kw)) as con:
        con.autocommit = True
        yield con


def run(con, text, *args):
    with con.cursor() as cursor:
        cursor.execute(text, args or None)
        return cursor.fetchone()[0] if cursor.description else None


@contextlib.contextmanager
def stalled_standbys(primary):
    """Yields a pool of threads for statements that will wait."""
    senders = [pid for pid, in primary.sql("SELECT pid FROM pg_stat_replication")]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        send(senders, signal.SIGSTOP)
        try:
            yield pool
        finally:
            send(senders, signal.SIGCONT)


def count(server, writer):
    return server.value("SELECT count(*) FROM orders WHERE writer = %s", writer)


def preloads(server):
    return server.value("SHOW session_preload_libraries")


@long
def test_from_adoption_to_removal():
    """First, because it needs the addresses of the shared cluster."""
    with group_cluster() as world, Group(world) as group:
        primary, fixed = group.hosts[:2]
        for host in group.hosts:
            host.agent.start()
        assert "commit library" in group.adopt("--dry-run", failover=MANUAL).out and preloads(primary) == ""
        fixed.stop()
        as_owner(PG_BIN / "pg_ctl", "-D", fixed.data, "-l", fixed.dir / "by-hand.log", "-o", "-c session_preload_libraries=", "start")
        with client(primary) as con:
            group.found(failover=MANUAL)
            wait_loss(group, f"older than the commit library, such as process {con.get_backend_pid()}")
        wait_loss(group, None)
        group.run_until_done("switchover", "--to", fixed.name)
        wait_loss(group, "session_preload_libraries is on the server's command line")
        assert "MoveAtRisk" in group.ctl("problems").out
        group.run_until_done("switchover", "--to", primary.name)
        group.wait_whole()
        world.apply(group.intent().split("      - {name: writer.orders")[0], args=["--allow-mass-delete"])
        for host in group.hosts:
            wait_for(lambda: preloads(host) == "", f"{host} does without the library")
            wait_for(lambda: "gtm_sync_commit" not in (host.data / "postgresql.auto.conf").read_text(), "nothing names it")


@pytest.mark.parametrize("name, before, statement", [
    ("alone", None, "INSERT INTO orders VALUES ('alone', 1)"),
    ("block", "BEGIN; INSERT INTO orders VALUES ('block', 1)", "COMMIT"),
    ("prepared", "BEGIN; INSERT INTO orders VALUES ('prepared', 1); PREPARE TRANSACTION 'p'", "COMMIT PREPARED 'p'"),
    ("preparing", "BEGIN; INSERT INTO orders VALUES ('preparing', 1)", "PREPARE TRANSACTION 'q'")])
def test_a_cancel_does_not_end_the_wait(group, name, before, statement):
    primary = group.primary()
    with client(primary) as con:
        pid = con.get_backend_pid()
        if before:
            run(con, before)
        with stalled_standbys(primary) as pool:
            commit = pool.submit(run, con, statement)
            wait_for(lambda: primary.value(WAITS, pid), "the commit waits")
            con.cancel()
            assert primary.value("SELECT pg_cancel_backend(%s)", pid)
            lasts(HELD_S, lambda: not commit.done() and count(primary, name) == 0, "the commit is neither acknowledged nor visible")
        commit.result()
        assert not con.notices
        if name == "preparing":
            run(con, "COMMIT PREPARED 'q'")
        assert run(con, "SELECT count(*) FROM orders WHERE writer = %s", name) == 1


@pytest.mark.parametrize("change", ["RESET ALL", "RESET synchronous_standby_names", "SET synchronous_standby_names = ''",
                                    "SET restore_command = ''; RESET ALL"])
def test_alter_system_does_not_end_the_wait(group, change):
    primary = group.primary()
    with client(primary) as con:
        pid, loaded = con.get_backend_pid(), primary.value("SELECT pg_conf_load_time()")
        with frozen(primary.agent), stalled_standbys(primary) as pool:
            commit = pool.submit(run, con, INSERT, change[:9])
            wait_for(lambda: primary.value(WAITS, pid), "the commit waits")
            for statement in change.split("; "):
                primary.sql(f"ALTER SYSTEM {statement}")
            primary.sql("SELECT pg_reload_conf()")
            wait_for(lambda: primary.value("SELECT pg_conf_load_time()") > loaded, "the server has reloaded")
            lasts(HELD_S, lambda: not commit.done() and preloads(primary) == LIBRARY, "the commit still waits")
        commit.result()


def test_without_an_agent_the_owner_can_end_the_wait(group):
    primary = group.primary()
    primary.agent.stop()
    try:
        wait_for(lambda: not primary.value("SELECT count(*) FROM pg_stat_activity WHERE application_name = 'gtm agent'"), "the agent has gone")
        primary.sql("ALTER SYSTEM SET synchronous_standby_names = ''")
        primary.sql("SELECT pg_reload_conf()")
        wait_for(lambda: primary.value("SHOW synchronous_standby_names") == "", "the owner's value is in force")
    finally:
        primary.agent.start()
    wait_for(lambda: primary.value("SHOW synchronous_standby_names"), "the agent has restored the quorum")
    group.wait_whole()


def test_a_procedure_is_cancelled_after_its_commit(group):
    primary = group.primary()
    with client(primary, options="-c statement_timeout=300") as con:
        with stalled_standbys(primary) as pool:
            call = pool.submit(run, con, "DO $$BEGIN FOR n IN 1..100 LOOP INSERT INTO orders VALUES ('loop', n); COMMIT; END LOOP; END$$")
            wait_for(lambda: primary.value(WAITS, con.get_backend_pid()), "the first commit waits")
            lasts(HELD_S, lambda: not call.done() and count(primary, "loop") == 0, "the time-out ends no wait")
        assert isinstance(call.exception(), psycopg2.errors.QueryCanceled) and count(primary, "loop") == 1
        with pytest.raises(psycopg2.errors.QueryCanceled):
            run(con, "SELECT pg_sleep(60)")


def test_a_terminated_session_gets_no_success(group):
    primary = group.primary()
    with client(primary) as con, stalled_standbys(primary) as pool:
        pid = con.get_backend_pid()
        commit = pool.submit(run, con, INSERT, "terminated")
        wait_for(lambda: primary.value(WAITS, pid), "the commit waits")
        primary.sql("SELECT pg_terminate_backend(%s)", pid)
        assert isinstance(commit.exception(), psycopg2.OperationalError)


@pytest.mark.parametrize("level", ["local", pytest.param("off", marks=long), pytest.param("remote_write", marks=long)])
def test_a_session_skips_the_wait_only_while_the_plan_counts_it(group, level):
    primary = group.primary()
    with client(primary, options=f"-c synchronous_commit={level}") as con:
        if level != "remote_write":
            primary.agent.signal(signal.SIGSTOP)
            with stalled_standbys(primary) as pool:
                commit = pool.submit(run, con, INSERT, f"first {level}")
                lasts(HELD_S, lambda: not commit.done(), "nobody knows of the session, so its commit waits")
                primary.agent.signal(signal.SIGCONT)
                commit.result(timeout=30)
                assert "sessions of role app in database postgres" in planned_loss(group)
                pool.submit(run, con, INSERT, f"second {level}").result(timeout=30)
        else:
            run(con, INSERT, level)
            wait_loss(group, "sessions of role app")
    wait_loss(group, None)
    assert not (primary.data / "global/pgsql_tmp/unconfirmed.allowed").exists()


def test_the_owners_libraries_stay_and_no_backup_names_gtms(group):
    primary = group.primary()
    primary.sql("ALTER SYSTEM SET session_preload_libraries = auto_explain")
    primary.sql("SELECT pg_reload_conf()")
    wait_for(lambda: preloads(primary) == f"auto_explain, {LIBRARY}", "sessions load both")
    primary.agent.stop()
    primary.sql("ALTER SYSTEM SET work_mem = '5MB'")
    with contextlib.closing(Server(address(40), settings=primary.settings)) as copy:
        assert preloads(copy.create(primary).start()) == "auto_explain"
    primary.agent.start()
    primary.sql("ALTER SYSTEM RESET session_preload_libraries")
    primary.sql("SELECT pg_reload_conf()")
    wait_for(lambda: preloads(primary) == LIBRARY, "sessions load gtm's alone")


@pytest.mark.parametrize("damage", ["garbage", pytest.param("file", marks=long), pytest.param("folder", marks=long)])
def test_a_damaged_library_is_replaced(group, damage):
    host = group.standbys()[0]
    wait_for(lambda: preloads(host) == LIBRARY, "the standby has the library")
    if damage == "folder":
        shutil.rmtree((host.data / LIBRARY).parent)
    else:
        (host.data / LIBRARY).unlink()
    if damage == "garbage":
        (host.data / LIBRARY).write_text("no library")
    wait_for(lambda: preloads(host) == LIBRARY, "logins work again, with the library")


@long
def test_a_mistake_in_the_owners_list_waits_for_a_reload_and_can_be_corrected(group):
    host = group.standbys()[0]
    wait_for(lambda: preloads(host) == LIBRARY, "the standby has the library")
    conf = host.data / "postgresql.conf"
    good = conf.read_text()
    conf.write_text(good + "session_preload_libraries = 'not_installed'\n")
    wait_for(lambda: "not_installed" in (host.data / LIBRARY).with_suffix(".conf").read_text(), "the agent has seen the line")
    lasts(HELD_S, lambda: preloads(host) == LIBRARY, "the agent does not activate it")
    host.agent.stop()
    send([host.pid()], signal.SIGHUP)
    wait_for(lambda: preloads(host) is None, "the owner's reload does")
    conf.write_text(good)
    host.agent.start()
    wait_for(lambda: preloads(host) == LIBRARY, "logins work again")


def test_a_role_with_libraries_of_its_own_is_named(group):
    primary = group.primary()
    primary.sql("ALTER ROLE app SET session_preload_libraries = auto_explain")
    wait_loss(group, "session_preload_libraries is set for role app")
    with client(primary) as con:
        primary.sql("ALTER ROLE app RESET session_preload_libraries")
        wait_loss(group, f"such as process {con.get_backend_pid()} of role app")
    wait_loss(group, None)


def test_a_subscription_is_made_to_wait(group):
    primary = group.primary()
    primary.sql("CREATE SUBSCRIPTION \"a feed\" CONNECTION 'host=/nonexistent' PUBLICATION p WITH (connect = false, slot_name = NONE)")
    wait_for(lambda: primary.value("SELECT subsynccommit FROM pg_subscription") == "on", "its commits wait")
    primary.sql('DROP SUBSCRIPTION "a feed"')


@long
def test_an_upgrade_takes_no_library_along(group):
    host = group.standbys()[0]
    wait_for(lambda: preloads(host) == LIBRARY, "the standby has the library")
    host.agent.stop()
    host.sql("ALTER SYSTEM SET work_mem = '6MB'")
    with contextlib.closing(Server(address(40)).create(foreign=True)) as new:
        as_owner("cp", host.data / "postgresql.auto.conf", new.data)  # as pg_upgradecluster does
        assert preloads(new.start()) == "" and new.value("SHOW work_mem") == "6MB"


@long
@pytest.mark.parametrize("version", [13, 14, 16, 17, 18, 19])
def test_on_version(version):
    run_with(f"postgresql-{version}", "replication/test_groups_sync_commit.py", "cancel or terminated or local or owners_libraries or subscription")
