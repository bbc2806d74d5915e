# SPDX-License-Identifier: Apache-2.0
"""At the defaults, nobody in a region that is cut off reads from its deposed primary. Network namespaces."""
import concurrent.futures
import contextlib
import http.client
import signal
import threading
import time

import psycopg2
import pytest

from cluster_harness import REGIONS, OverWan
from group_harness import READER, WRITER, Group, group_cluster
from group_poolers import CHECK_PORT, let_proxies_ask
from group_proxy import READER_PORT, SessionProxy
from group_servers import PG_PORT, alive
from group_transaction_proxy import TransactionProxy
from group_world import fixture_group, frozen, long  # noqa: F401
from harness import lasts, wait_for
from netns_harness import Wan

HOME = REGIONS[0]


@pytest.fixture(scope="module", name="shared")
def fixture_shared():
    """The spare standby is in the primary's region, and so goes on following it."""
    places = [*(("pg-" + r[:2], r) for r in REGIONS), ("pg-spare", HOME)]
    with Wan(REGIONS, seed=6, delay_ms=20) as wan, group_cluster(place=OverWan(wan)) as world, Group(world, guards=True, places=places) as group:
        for host in group.hosts:
            let_proxies_ask(host)
            host.guard.stop()
            host.guard.start(["nsenter", f"--net=/var/run/netns/{wan.names[host.region]}"])  # ip netns exec would hide the control groups
            with open(host.data / "pg_hba.conf", "a") as hba:
                hba.write("host all shop all scram-sha-256\n")
            host.sql("SELECT pg_reload_conf()")
        group.found().sql("CREATE ROLE shop LOGIN PASSWORD 'secret' IN ROLE app")
        yield group


@pytest.fixture(name="old")
def fixture_old(group):
    if group.primary().region != HOME:
        group.run_until_done("switchover", "--to", "pg-us")
    return group.wait_whole()


def at_home(proxy, number):
    """Moves a proxy that has not started into the primary's region."""
    address, proxy.prefix = proxy.group.wan.address(HOME, number), proxy.group.wan.prefix(HOME)
    text = proxy.agent.config.read_text().replace(proxy.address, address)
    proxy.agent.config.write_text(text.replace("proxy: {", "proxy: {allow: [10.78.0.0/16], "))  # where the test lives
    proxy.address = address
    return proxy


def reads(con):
    with contextlib.suppress(psycopg2.Error), con.cursor() as cursor:
        cursor.execute("SELECT count(*) FROM orders")
        return True
    return False


def passes(host, path):
    with contextlib.suppress(OSError), contextlib.closing(http.client.HTTPConnection(host.address, CHECK_PORT, timeout=1)) as check:
        check.request("GET", path)
        return check.getresponse().status == 200
    return False


@pytest.fixture(name="ways")
def fixture_ways(group, old):
    """Every way to the home region's servers, as a function that says whether it leads there."""
    node, spare = group.world.region(HOME)[0], group["pg-spare"]
    with contextlib.ExitStack() as stack:
        whole = stack.enter_context(at_home(SessionProxy(group), 12))
        sessions = [stack.enter_context(whole.connect(port)) for port in (PG_PORT, READER_PORT)]
        for con in sessions:
            con.autocommit = True
        ways = {"writer's name": lambda: old.address in node.answers(WRITER),
                "reader's name": lambda: bool({old.address, spare.address} & set(node.answers(READER))),
                "writer's session": lambda: reads(sessions[0]), "reader's session": lambda: reads(sessions[1]),
                "new reader": lambda: whole.server(READER_PORT),
                "/primary": lambda: passes(old, "/primary"), "/replica": lambda: passes(spare, "/replica")}
        with contextlib.suppress(pytest.skip.Exception):
            pooled = stack.enter_context(at_home(TransactionProxy(group), 13))
            wait_for(lambda: pooled.answer() == old.address, "it serves")  # The report may be that of an earlier proxy.
            for name in ("postgres", "postgres_ro"):
                con = stack.enter_context(pooled.connect(dbname=name))
                ways[f"transaction on {name}"] = lambda con=con: reads(con)
                con.cursor().execute("BEGIN")
        wait_for(lambda: all(way() for way in ways.values()), "every way leads to the home region")
        yield ways


def first_write_s(hosts):
    """Returns when one of them has acknowledged a write."""
    def writes(host):
        with contextlib.suppress(psycopg2.Error):
            host.sql("INSERT INTO orders VALUES ('news', (random() * 1e18)::bigint)")
            return time.monotonic()
        return None
    return wait_for(lambda: next(filter(None, map(writes, hosts)), None), "a new primary writes", every_s=0.02)


@pytest.mark.parametrize("agent", ["hung", pytest.param("alive", marks=long)])
def test_no_way_leads_to_the_deposed_primary_once_its_successor_writes(group, old, ways, agent):
    def last_success_s(way):
        last_s = 0
        while not ended.wait(0.05):
            began_s = time.monotonic()
            last_s = began_s if way() else last_s
        return last_s
    ended, pid, others = threading.Event(), old.pid(), group.standbys()
    with concurrent.futures.ThreadPoolExecutor(len(ways)) as threads:
        try:
            last = {name: threads.submit(last_success_s, way) for name, way in ways.items()}
            if agent == "hung":
                old.agent.signal(signal.SIGSTOP)
            group.wan.cut(HOME)
            written_s = first_write_s(others)
            wait_for(lambda: not alive(pid), "the old primary is stopped", 8)
            lasts(1, lambda: not ways["reader's name"](), "its standby gets no readers afterwards")
        finally:
            ended.set()
    stale_s = {name: round(result.result() - written_s, 2) for name, result in last.items()}
    assert max(stale_s.values()) < 0, stale_s
    new = group.heal()
    wait_for(lambda: group.world.region(HOME)[0].answers(WRITER) == [new.address] and ways["new reader"](), "the region follows")


@long
def test_a_short_stall_ends_no_session(group, old, ways):
    group.wan.cut(HOME)
    lasts(1.5, lambda: all(way() for way in ways.values()), "all is as before")
    group.wan.heal()
    lasts(4, lambda: all(way() for way in ways.values()), "all stays so")


@long
@pytest.mark.parametrize("agent", ["alive", "hung"])
def test_the_loss_of_etcd_stops_nothing(group, old, ways, agent):
    del ways["/primary"]
    with frozen(*group.etcd.members, *([old.agent] if agent == "hung" else [])):
        lasts(8, lambda: all(way() for way in ways.values()), "every way stays open")


@long
def test_an_agent_that_is_stopped_releases_the_watchdog(group, old):
    pid = old.pid()
    old.agent.stop()
    group.wan.cut(HOME)
    lasts(7, lambda: alive(pid), "the watchdog leaves it alone")
