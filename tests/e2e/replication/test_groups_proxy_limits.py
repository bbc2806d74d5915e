# SPDX-License-Identifier: Apache-2.0
"""A transaction proxy leaves connections for other clients, whatever roles and databases its own use."""
import concurrent.futures
import contextlib
import re
import threading

import psycopg2

from group_servers import PG_PORT
from group_transaction_proxy import TransactionProxy, answers, fixture_shared, value  # noqa: F401
from group_world import fixture_group, long, problems  # noqa: F401
from harness import lasts, wait_for


def make_roles(group, prefix, count):
    """Returns them, and max_connections."""
    roles = [f"{prefix}{n}" for n in range(count)]
    group.primary().sql(";".join(f"CREATE ROLE {role} LOGIN PASSWORD 'secret' IN ROLE people" for role in roles))
    return roles, int(group.primary().value("SHOW max_connections"))


def used(group, prefix):
    return max(host.value("SELECT count(*) FROM pg_stat_activity WHERE usename LIKE %s", prefix + "%") for host in group.hosts)


@long
def test_many_roles_leave_connections_for_other_clients(group):
    primary, (roles, limit) = group.primary(), make_roles(group, "team", 6)
    with TransactionProxy(group, f"pool_size: {limit}, warm: {limit // 2}") as proxy, contextlib.ExitStack() as clients:
        for role in roles:
            answers(proxy, primary.address, user=role)
            clients.enter_context(proxy.connect(user=role))
        wait_for(lambda: "connections warm" in str(proxy.shown()) and used(group, "team") <= limit // 2, "the pools shrink", every_s=0.5)
        lasts(5, lambda: used(group, "team") <= limit // 2, "they stay small")
        with contextlib.suppress(psycopg2.OperationalError):
            for _ in range(limit):
                clients.callback(psycopg2.connect(host=primary.address, port=PG_PORT, user="app", dbname="postgres").close)
        wait_for(lambda: "ConnectionsNearLimit" in problems(group), "a full member is a problem", 60, 0.5)


@long
def test_roles_that_come_and_go_fill_no_member(group):
    primary = group.primary()
    roles, limit = make_roles(group, "job", int(primary.value("SHOW max_connections")) + 5)
    with TransactionProxy(group, "pool_size: 10, warm: 5") as proxy:
        answers(proxy, primary.address)
        for role in roles:
            assert proxy.answer(user=role) == primary.address
            assert used(group, "job") <= limit * 4 // 5
        wait_for(lambda: used(group, "job") <= limit // 2, "their connections close", 60, 0.5)


@long
def test_busy_databases_share_the_connections_and_an_only_one_gets_them_all(group):
    def hold(role, dbname):
        with proxy.connect(user=role, dbname=dbname) as con:
            return value(con, "SELECT 'done', pg_sleep(3)")
    roles, limit = make_roles(group, "busy", 4)
    names = [f"busy{n}" for n in range(4)]
    for name in names:
        group.primary().sql(f"CREATE DATABASE {name} STRATEGY file_copy")
    with TransactionProxy(group, f"pool_size: {limit // 2}, warm: 2") as proxy, concurrent.futures.ThreadPoolExecutor(2 * limit) as threads:
        answers(proxy, group.primary().address, dbname=names[-1])
        with contextlib.ExitStack() as clients:
            assert all(value(clients.enter_context(proxy.connect(user=roles[0], dbname=names[0]))) for _ in range(limit // 2))
        jobs = [threads.submit(hold, roles[n % 4], names[n // 4 % 4]) for n in range(2 * limit)]
        seen = []
        wait_for(lambda: seen.append(used(group, "busy")) or all(job.done() for job in jobs), "all have had their turn", 120, 0.2)
        assert {job.result() for job in jobs} == {"done"} and limit // 2 < max(seen) <= limit * 4 // 5


@long
def test_readers_on_a_standby_leave_room_for_the_writers_after_a_move(group):
    def read():
        with proxy.connect(dbname="postgres_ro") as con:
            readers.append(value(con))
            ended.wait()

    def readers_limit():
        return int(re.search(r"^postgres_ro = .* max_db_connections=(\d+)", proxy.file.read_text(), re.M)[1])

    def write_together(clients):
        return {value(clients.enter_context(proxy.connect())) for _ in range(limit // 2)}
    limit, readers, ended = int(group.primary().value("SHOW max_connections")), [], threading.Event()
    new, proxy = group.standbys()[0], TransactionProxy(group, f"pool_size: {limit * 3 // 5}, warm: 2")
    proxy.agent.config.write_text(proxy.agent.config.read_text().replace("us-east", new.region))
    with proxy, concurrent.futures.ThreadPoolExecutor(limit) as threads:
        answers(proxy, new.address, dbname="postgres_ro")
        try:
            with contextlib.ExitStack() as before:
                write_together(before)
                wait_for(lambda: readers_limit() <= limit * 4 // 5 - limit // 2, "the agent has seen the writers", every_s=0.2)
                for _ in range(limit // 2):
                    threads.submit(read)
                wait_for(lambda: len(readers) >= limit // 10, "readers get the rest", every_s=0.2)
                lasts(5, lambda: len(readers) <= limit * 4 // 5 - limit // 2, "further readers wait")
                group.run("switchover", "--to", new.name)
            with contextlib.ExitStack() as after:
                assert write_together(after) == {new.address}
        finally:
            ended.set()
    group.wait_whole()
