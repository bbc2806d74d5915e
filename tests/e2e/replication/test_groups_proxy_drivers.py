# SPDX-License-Identifier: Apache-2.0
"""A session proxy in front of MariaDB, MySQL and Redis, whose answers its agent must understand."""
import contextlib

import pytest

import mysql_harness
import redis_harness
from group_harness import GROUP
from group_proxy import SessionProxy
from group_servers import PG_PORT
from group_world import long, problem, problems
from harness import lasts, wait_for

pytestmark = long


class AnyProxy(SessionProxy):
    def server(self, port=PG_PORT):
        return True


def move(group, new):
    moved = group.ctl("switchover", "run", GROUP, "--to", new.name, "--yes")
    return moved.code, " ".join((moved.out + moved.err).split())


@pytest.mark.parametrize("flavour", mysql_harness.FLAVOURS[:2])
def test_no_mysql_member_blocks_the_proxy(flavour):
    with mysql_harness.mysql_group(flavour) as group, AnyProxy(group) as proxy:
        wait_for(lambda: all(host.value("SELECT @@max_connect_errors") == 2**32 - 1 for host in group.hosts), "the limit is lifted", every_s=0.2)
        new = group.standbys()[0]
        new.sql("SET GLOBAL max_connect_errors = 10")
        lasts(3, lambda: new.value("SELECT @@max_connect_errors") == 10, "the owner's value stays")
        code, said = move(group, new)
        assert code == 0 and f"proxy {proxy} of {GROUP}: writable" in said, said
        with contextlib.closing(mysql_harness.connect(proxy.address, PG_PORT, database="app")) as con:
            assert con.cursor().execute("INSERT INTO orders VALUES ('proxied', 1)") == 1


def test_a_full_redis_blocks_the_proxy():
    with redis_harness.redis_group() as group:
        group.world.apply()
        wait_for(lambda: group.adopt("--yes").code == 0, "the group is adopted")
        group.wait_whole()
        with AnyProxy(group) as proxy:
            code, said = move(group, new := group.standbys()[0])
            assert code == 0 and "writable" in said, said
            group.wait_whole()
            with contextlib.closing(redis_harness.Client(new.address)) as admin:
                admin("CONFIG", "SET", "maxclients", 1)
                proxy.agent.stop()
                proxy.agent.start()
                found = problem(group, "PoolerTrouble")
                assert found["severity"] == "critical" and "max number of clients" in str(found)
                assert group.ctl("operation", "watch", GROUP).code == 1
                admin("CONFIG", "SET", "maxclients", 1000)
            wait_for(lambda: "PoolerTrouble" not in problems(group), "the problem ends", every_s=0.2)
