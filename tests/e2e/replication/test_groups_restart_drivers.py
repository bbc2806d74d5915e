# SPDX-License-Identifier: Apache-2.0
"""gtmctl db restart for MariaDB, MySQL and Redis, under writes and without systemd."""
import contextlib
import os
import signal

import pytest

from group_restarts import gap_is_short, restart
from harness import wait_for
from lengths import long
from mysql_harness import FLAVOURS, mysql_group
from redis_harness import redis_group


@long
@pytest.mark.parametrize("flavour", FLAVOURS)
def test_a_restart_of_mysql(flavour):
    with mysql_group(flavour) as group, group.writer(pause_s=0.01, retry_s=0.02) as writer:
        old, pids = group.primary(), {host.pid() for host in group.hosts}
        writer.wait()
        restart(group)
        assert group.wait_whole() is not old and not pids & {host.pid() for host in group.hosts}
        gap_is_short(writer, f"restart of {flavour}")
        assert not writer.lost(group.primary())


@long
def test_a_restart_of_redis():
    with redis_group() as group, contextlib.ExitStack() as servers:
        group.world.apply()
        wait_for(lambda: group.adopt("--yes").code == 0, "the group is adopted")
        old, runs = group.wait_whole(), {host.info()["run_id"] for host in group.hosts}
        for host in group.hosts:  # the agent starts them from now on
            servers.callback(lambda host=host: (info := host.info()) and os.kill(int(info["process_id"]), signal.SIGKILL))
        with group.writer() as writer:
            writer.wait()
            restart(group)
            assert group.wait_whole() is not old and not runs & {host.info()["run_id"] for host in group.hosts}
            gap_is_short(writer, "restart of Redis")
        assert not writer.lost(group.primary())
