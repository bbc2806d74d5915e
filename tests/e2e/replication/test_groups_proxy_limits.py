# SPDX-License-Identifier: Apache-2.0
"""A transaction proxy leaves connections for other clients, whatever roles and databases its own use."""
import concurrent.futures
import contextlib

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
