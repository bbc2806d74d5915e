# SPDX-License-Identifier: Apache-2.0
"""The proxy that keeps sessions whole."""
import concurrent.futures
import contextlib
import json
import signal
import socket

import psycopg2
import pytest

from group_harness import GROUP, Group, Writer, check_writers, group_cluster
from group_proxy import READER_PORT, SessionProxy
from group_servers import PG_PORT
from group_world import configured, fixture_group, long, problem, problems  # noqa: F401
from harness import lasts, wait_for

REPORTS = f"group/{GROUP}/pooler/"


@pytest.fixture(scope="module", name="shared")
def fixture_shared():
    with group_cluster() as world, Group(world) as group:
        group.found()
        yield group


def ask(con, sql):
    con.autocommit = True
    with con.cursor() as cursor:
        cursor.execute(sql)
        return cursor.fetchone()[0]


def has_ended(con):
    try:
        return not ask(con, "SELECT true")
    except psycopg2.Error:
        return True


def holds(proxy):
    return proxy.agent.log_text().count("holds its writers")


def test_a_connection_that_comes_during_a_switchover_waits_for_the_new_primary(group):
    new = group.standbys()[0]
    with SessionProxy(group, new.region) as proxy, proxy.connect() as before, concurrent.futures.ThreadPoolExecutor() as threads:
        wait_for(lambda: proxy.server(READER_PORT) == new.address, "readers get the standby of their region")
        with proxy.connect(READER_PORT) as reader:
            moved = threads.submit(group.run, "switchover", "--to", new.name)
            wait_for(lambda: holds(proxy), "the proxy holds its writers", every_s=0.005)
            assert proxy.server() == new.address
            assert [one["result"] for one in moved.result()["proxies"]] == ["writable"]
            assert has_ended(before) and not has_ended(reader)
        assert f"{proxy.address}:" in group.ctl("replication", "show", GROUP).out
        assert not proxy.shown()["advice"]


def test_a_reader_can_cancel_its_query(group):
    with SessionProxy(group, "elsewhere") as proxy, concurrent.futures.ThreadPoolExecutor() as threads:
        wait_for(lambda: proxy.server(READER_PORT) in [host.address for host in group.standbys()], "readers get a standby")
        with proxy.connect(READER_PORT) as reader:
            query = threads.submit(ask, reader, "SELECT pg_sleep(20)")
            wait_for(lambda: any(h.value("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'") for h in group.hosts), "it runs")
            reader.cancel()
            assert isinstance(query.exception(), psycopg2.errors.QueryCanceled)


@long
def test_readers_avoid_a_standby_that_refuses_them(group):
    strict, other = group.standbys()
    hba = strict.data / "pg_hba.conf"
    rules = hba.read_text()
    with SessionProxy(group, strict.region) as proxy:
        for text, host in (("".join(line for line in rules.splitlines(True) if " app " not in line), other), (rules, strict)):
            hba.write_text(text)
            strict.sql("SELECT pg_reload_conf()")
            wait_for(lambda host=host: proxy.server(READER_PORT) == host.address, f"readers get {host}", 90, 0.5)


def test_a_failover_ends_the_sessions_that_hang(group):
    old = group.primary()
    with SessionProxy(group) as proxy, Writer([proxy.address], timeout_s=600, pause_s=0.05) as writer:
        writer.wait(old.address)
        old.signal_host(signal.SIGSTOP)
        try:
            new = group.primary(but=old)
            writer.wait(new.address)
        finally:
            group.heal()
    assert len(writer.unknown) == 1
    check_writers(new, writer)


def test_a_failover_empties_the_queue_of_an_application(group):
    """Its pool has one connection, and its requests wait in turn."""
    def request():
        with proxy.connect() as con:
            return ask(con, "SELECT host(inet_server_addr())")
    old = group.primary()
    with SessionProxy(group) as proxy, concurrent.futures.ThreadPoolExecutor(1) as pool, proxy.connect() as session:
        old.signal_host(signal.SIGSTOP)
        try:
            queue = [pool.submit(ask, session, "SELECT 1"), *(pool.submit(request) for _ in range(3))]
            assert all(isinstance(waiting.exception(), psycopg2.Error) for waiting in queue)
            new = group.primary(but=old)
            wait_for(lambda: proxy.server() == new.address, "new requests are served")
        finally:
            group.heal()


@long
def test_a_proxy_that_is_lost_with_its_region_fails_no_failover(group):
    old = group.primary()
    with SessionProxy(group, old.region) as proxy:
        proxy.agent.kill()
        old.signal_host(signal.SIGSTOP)
        try:
            group.primary(but=old)
            shown = group.ctl("operation", "watch", GROUP)
            assert shown.code == 0 and "as is its region" in " ".join(shown.err.split())
            wait_for(lambda: "PoolerTrouble" in problems(group), "it is missed", 60, 0.5)
            assert problem(group, "PoolerTrouble")["severity"] == "warning"
        finally:
            old.signal_host(signal.SIGCONT)
        wait_for(lambda: problem(group, "PoolerTrouble")["severity"] == "critical", "it pages once the region is back without it", 90, 1)


def test_it_serves_without_its_agent_and_catches_up(group):
    old, new = group.primary(), group.standbys()[0]
    with SessionProxy(group) as proxy:
        with proxy.connect() as session:
            proxy.agent.kill()
            proxy.agent.start()
            proxy.wait_at(old)
            proxy.agent.stop()
            assert not has_ended(session)
        proxy.stop()
        proxy.start_haproxy()
        wait_for(lambda: proxy.server() == old.address, "HAProxy starts with the last primary")
        moved = group.ctl("switchover", "run", GROUP, "--to", new.name, "--yes")
        assert moved.code == 1 and f"cannot write through proxy {proxy}" in " ".join(moved.err.split())
        wait_for(lambda: problem(group, "PoolerTrouble")["severity"] == "critical", "it pages", 60, 0.5)
        group.wait_whole()
        with proxy.connect() as misled:
            assert ask(misled, "SELECT pg_is_in_recovery()")
            proxy.agent.start()
            proxy.wait_at(new)
            assert has_ended(misled) and proxy.server() == new.address
        wait_for(lambda: "PoolerTrouble" not in problems(group), "the problem ends", every_s=0.2)
        proxy.stop()
        wait_for(lambda: "gtm-proxy-agent@orders.session" in group.ctl("problems").out, "a stopped HAProxy is a problem")


def test_the_next_agent_ends_a_hold_without_etcd(group):
    with SessionProxy(group) as proxy, socket.socket(socket.AF_UNIX) as console:
        proxy.agent.kill()
        console.connect(str(proxy.dir / "socket"))
        console.sendall(b"set server held/open state maint\n")
        assert console.recv(100) == b"\n"
        with proxy.agent.without_etcd():
            assert proxy.server() == group.primary().address
        wait_for(lambda: proxy.agent.log_text().count("forwards its writers") > 1, "the agent has etcd again")


@contextlib.contextmanager
def dropping_connections(host):
    """Like a firewall, through a listener whose queue is full. gtm itself would leave out a member that refuses connections."""
    try:
        with configured(host, "listen_addresses = ''"):
            host.stop()
            with socket.create_server((host.address, PG_PORT), backlog=0), socket.socket() as waiting:
                waiting.setblocking(False)
                waiting.connect_ex((host.address, PG_PORT))
                yield
    finally:
        host.stop()


@long
def test_readers_avoid_a_standby_that_they_cannot_reach(group):
    primary, dead = group.primary(), group.standbys()[0]
    with SessionProxy(group, dead.region) as proxy, dropping_connections(dead):
        wait_for(lambda: proxy.server(READER_PORT) and f"readers to {dead.address}" in str(proxy.shown()), "there is advice", every_s=0.3)
        assert all(proxy.server(READER_PORT) for _ in range(6)) and proxy.server() == primary.address


@long
def test_readers_leave_a_standby_that_falls_behind(group):
    late, other = group.standbys()
    with SessionProxy(group, late.region) as proxy, group.writer():
        wait_for(lambda: proxy.server(READER_PORT) == late.address, "readers get the standby of their region")
        with proxy.connect(READER_PORT) as idle, proxy.connect(READER_PORT) as report:
            ask(idle, "SELECT true"), ask(report, "BEGIN; SELECT true")
            late.sql("SELECT pg_wal_replay_pause()")
            try:
                wait_for(lambda: proxy.server(READER_PORT) == other.address, "new readers get the other standby")
                wait_for(lambda: has_ended(idle), "an idle session ends", every_s=0.1)
                assert ask(report, "SELECT true, pg_sleep(2)") and ask(report, "COMMIT; SELECT true")
                wait_for(lambda: has_ended(report), "the other ends once it is idle", every_s=0.1)
            finally:
                late.sql("SELECT pg_wal_replay_resume()")
        wait_for(lambda: proxy.server(READER_PORT) == late.address, "readers return")


@long
def test_sessions_outlast_the_removal_of_an_earlier_member(group):
    first, last = group.hosts[0], group.hosts[-1]
    if group.primary() is not last:
        group.run("switchover", "--to", last.name)
        group.wait_whole()
    whole = group.intent
    with SessionProxy(group, first.region) as proxy, proxy.connect() as session:
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(group, "intent", lambda *a, **kw: "".join(x for x in whole(*a, **kw).splitlines(True) if f"name: {first}," not in x))
            group.order("replication", "remove-member", GROUP, first.name, "--yes", "-f", group.intent_file())
        wait_for(lambda: proxy.server(READER_PORT) == group.hosts[1].address, "readers get the remaining standby")
        assert not has_ended(session)
        group.apply()
        wait_for(lambda: proxy.server(READER_PORT) == first.address, "readers get the member that was added")
        assert not has_ended(session)


def age_reports(group, report, names):
    """Stores that report as a very old one under each name, and has the nodes sweep, as they do at their start."""
    for some in (names[:100], names[100:200], names[200:]):
        texts = (json.dumps(json.dumps(report | {"name": name, "at_ms": 1} | ({"pooling": ""} if name == "own" else {}))) for name in some)
        group.etcd.ctl("txn", stdin="\n" + "".join(f"put /gtm/v1/{REPORTS}{name} {text}\n" for name, text in zip(some, texts)) + "\n\n")
    for node in group.world.nodes:
        node.kill()
    group.revive()


@long
def test_a_silent_proxy_stays_a_problem_until_it_is_said_to_be_gone(group):
    with SessionProxy(group) as proxy:
        gone, key = ("problems", "--acknowledge", f"PoolerTrouble:{GROUP}:{proxy}"), f"{REPORTS}{proxy}"
        proxy.stop()
        assert "acknowledge" not in problem(group, "PoolerTrouble")["hint"] and group.ctl(*gone).code == 4
        report = json.loads(group.etcd.get(key))
    age_reports(group, report, [proxy.name, "own"])
    wait_for(lambda: not group.etcd.get(f"{REPORTS}own"), "the owner's pgbouncer is forgotten", every_s=0.2)
    assert group.etcd.get(key)
    wait_for(lambda: " ".join(gone) in " ".join(group.ctl("problems").out.split()), "the hint has the command", 60, 1)
    for wrong in ("PoolerTrouble", f"PoolerTrouble:{GROUP}", f"PoolerTrouble:{GROUP}:", f"PoolerTrouble:other:{proxy}"):
        assert group.ctl("problems", "--acknowledge", wrong).code == 4
    assert group.order(*gone, "--dry-run") and group.etcd.get(key)
    group.order(*gone, "--reason", "the host is scrapped")
    wait_for(lambda: "PoolerTrouble" not in problems(group), "the problem ends", every_s=0.2)
    assert "the host is scrapped" in group.order("audit", "list")
    age_reports(group, report, [f"scaled-in-{n}" for n in range(227)])
    wait_for(lambda: len(group.etcd.keys(REPORTS)) == 224, "there is room for new proxies", every_s=0.2)
    lasts(3, lambda: len(group.etcd.keys(REPORTS)) == 224, "the others stay")
    group.etcd.ctl("del", "--prefix", f"/gtm/v1/{REPORTS}")
