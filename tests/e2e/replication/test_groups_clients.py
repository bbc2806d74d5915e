# SPDX-License-Identifier: Apache-2.0
"""Clients through a switchover: who came back, and whom the former primary sends away."""
import contextlib
import json
import threading

import psycopg2
import pymysql
import pytest

import mysql_harness
import redis_harness
from group_harness import GROUP, MANUAL, Group, group_cluster
from group_world import long, problems
from harness import lasts, wait_for
from lengths import LONG
from openapi import check

STALE_NAME_S = 75
ERRORS = (psycopg2.Error, pymysql.Error, redis_harness.Refused, OSError)
ODD_NAME = "<b>'%s\"; --"


def run(con, text):
    with con.cursor() as cursor:
        cursor.execute(text)
    return con


def postgresql(host, name, first="SELECT 1", user="app", **more):
    con = psycopg2.connect(host=host.address, port=host.port, user=user, dbname="postgres", application_name=name, **more)
    con.autocommit = True
    return run(con, first) if first else con


def redis(host, name):
    client = redis_harness.Client(host.address)
    client("CLIENT", "SETNAME", name)
    return client


def works(con):
    with contextlib.suppress(*ERRORS):
        con("GET", "key") if callable(con) else run(con, "SELECT 1")
        return True
    return False


def document(group, host):
    return json.loads(group.etcd.get(f"group/{GROUP}/member/{host.name}/clients") or "{}")


def switch_over(group, clients):
    """Returns the old primary and the new one."""
    old, new = group.primary(), group.standbys()[0]
    wait_for(lambda: len(document(group, old).get("list", ())) >= clients, "the agent has seen the clients")
    assert 0 < document(group, old)["sessions"] < document(group, old)["max_connections"]
    group.run_until_done("switchover", "--to", new.name)
    group.wait_whole()
    return old, new


def wait_report(group, expected):
    def shown():
        item = check(group.world.nodes[0].get(f"/operations/{GROUP}"), "Operation")
        found = {c["application"]: (c["was"], c["back"]) for c in item.get("clients", {}).get("items", ())}
        print(found)
        return found == expected
    wait_for(shown, f"the report is {expected}", every_s=0.5)


def wait_ended(host, why):
    wait_for(lambda: why in host.agent.log_text(), f"a session is ended, since {why}", STALE_NAME_S, 0.5)


@contextlib.contextmanager
def requests(group):
    """A client that logs in for each request."""
    def serve():
        while not ended.wait(0.1):
            with contextlib.suppress(*ERRORS):
                con = psycopg2.connect(host=",".join(h.address for h in group.hosts), port=group.hosts[0].port, user="app", dbname="postgres",
                                       application_name="per request", target_session_attrs="read-write")
                run(con, "SELECT pg_sleep(0.2)").close()
    ended, thread = threading.Event(), threading.Thread(target=serve)
    thread.start()
    try:
        yield
    finally:
        ended.set()
        thread.join()


def test_postgresql():
    with group_cluster() as world, Group(world) as group, requests(group):
        group.found(failover=MANUAL)
        old = group.primary()
        before = [postgresql(old, "pool"), postgresql(old, "psql"), postgresql(old, ODD_NAME, None)]
        old.sql("CREATE USER nightly SUPERUSER")
        for host in group.hosts:
            with open(host.value("SHOW hba_file"), "a") as rules:
                rules.write("host postgres nightly all trust\n")
            host.sql("SELECT pg_reload_conf()")
        early_reader = postgresql(group.standbys()[0], "pool")
        lasts(7, lambda: works(before[0]) and works(early_reader), "no session is ended while the standby is sampled")
        before.append(postgresql(old, "script", user="nightly"))
        old, new = switch_over(group, len(before) + 1)
        without_library = "-c session_preload_libraries=auto_explain"
        pool, writer = postgresql(old, "pool"), postgresql(old, "newcomer", user="nightly", options=without_library)
        spared = [postgresql(old, "reader"), postgresql(old, "pool", "BEGIN"), postgresql(old, "pool", None), postgresql(old, "psql")]
        locker, aborted = postgresql(old, "pool", "SELECT pg_advisory_lock(2)"), postgresql(old, "pool", "BEGIN")
        for statement in "INSERT INTO orders VALUES ('lost', 1)", "BEGIN READ WRITE":
            with pytest.raises(psycopg2.OperationalError):
                postgresql(old, "latecomer", statement)
        for con in spared[-1], locker, aborted, writer:
            with pytest.raises(psycopg2.errors.ReadOnlySqlTransaction):
                run(con, "INSERT INTO orders VALUES ('lost', 1)")
        spared += [postgresql(old, "pool", "SELECT pg_advisory_lock(1)"),
                   run(postgresql(old, "script", "SELECT pg_backup_start('nightly', true)", "nightly"), "SELECT 1")]
        before.append(postgresql(new, "script", user="nightly"))
        wait_ended(old, "it has tried to write")
        wait_for(lambda: not works(writer), "the writer must reconnect")
        assert works(pool) and works(locker) and run(aborted, "ROLLBACK")
        wait_report(group, {"pool": ("pooled", False), "psql": ("tool", False), ODD_NAME: ("idle", False), "per request": ("active", True),
                            "script": ("active", True)})
        print(text := group.ctl("operation", "show", GROUP).out)
        assert ODD_NAME in text
        if LONG:
            wait_ended(old, "may have cached its address")
            wait_for(lambda: not works(pool), "the idle pool must reconnect")
            with contextlib.closing(postgresql(new, ODD_NAME)):
                wait_for(lambda: "application pool" in group.ctl("problems").out, "the pool is missed", every_s=0.5)
            reader = postgresql(old, "pool")
            lasts(2, lambda: works(reader), "a reader that comes back stays")
            with postgresql(new, "pool"), postgresql(new, ODD_NAME):
                wait_for(lambda: "ClientsNotBack" not in problems(group), "the problem ends")
        assert [works(con) for con in spared] == [True] * len(spared)


@long
@pytest.mark.parametrize("flavour", ["mariadb", "mysql-8.4"])
def test_mysql(flavour):
    with mysql_harness.mysql_group(flavour) as group:
        group.primary().sql("CREATE USER nightly IDENTIFIED BY 'nightly'")
        group.primary().sql("GRANT RELOAD ON *.* TO nightly")
        before = [mysql_harness.connect(group.primary().address, user=user) for user in ("app", "nightly")]
        old, new = switch_over(group, len(before))
        dump = run(mysql_harness.connect(old.address), "START TRANSACTION WITH CONSISTENT SNAPSHOT")
        script = run(mysql_harness.connect(old.address, user="nightly"), "FLUSH TABLES WITH READ LOCK")
        pool = mysql_harness.connect(old.address)
        wait_report(group, {None: ("active", False)})
        wait_ended(old, "may have cached its address")
        lasts(2, lambda: not works(pool) and works(dump) and works(script), "only the pool is ended")
        script.close()
        with mysql_harness.connect(new.address), mysql_harness.connect(new.address, user="nightly"):
            wait_report(group, {None: ("active", True)})


@long
def test_redis_after_a_failover_and_a_rejoin():
    with redis_harness.redis_group() as group:
        group.world.apply()
        wait_for(lambda: group.adopt("--yes").code == 0, "the group is adopted")
        group.wait_whole()
        old = group.primary()
        with contextlib.closing(redis(old, "pool")):
            wait_for(lambda: document(group, old).get("list"), "the agent has seen the client")
            old.kill_host()
        group.wait(lambda g: g["writer"] not in (None, old.name), "it fails over", deadline_s=group.patience_s)
        old.start_host()
        group.wait_whole()
        early = redis_harness.Client(old.address)
        with contextlib.suppress(*ERRORS):  # the driver ends all sessions once, 2 s after the rejoin
            early("XREAD", "BLOCK", 5000, "STREAMS", "none", "$")
        pool, writer, reader = redis(old, "pool"), redis(old, "newcomer"), redis(old, "reader")
        with pytest.raises(redis_harness.Refused):
            writer("SET", "key", 1)
        wait_ended(old, "it has tried to write")
        assert works(pool) and not works(writer)
        wait_ended(old, "may have cached its address")
        assert works(reader) and not works(pool) and "ClientsNotBack" not in problems(group)
        with contextlib.closing(redis(group.primary(), "pool")):
            wait_report(group, {"pool": ("active", True)})
