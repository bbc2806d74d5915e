# SPDX-License-Identifier: Apache-2.0
"""Restarts of MariaDB, MySQL and Redis, and the shutdown of a pair, under writes and without systemd. Each test has its own cluster."""
import contextlib
import os
import signal

import pytest

from cluster_harness import REGIONS
from group_harness import Group, group_cluster
from group_restarts import HANDS_OVER, SystemdHost, gap_is_short, restart
from group_servers import give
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
@pytest.mark.parametrize("flavour", FLAVOURS)
def test_a_mysql_primary_hands_over_and_follows_after_its_upgrade(flavour):
    with mysql_group(flavour, found=False) as group:
        old = group.hosts[0]
        request = old.dir / "gtm-agent-mysql.service"
        old.env = {"GTM_HANDOVER_FILE": str(request)}
        group.found(failover=HANDS_OVER)
        with group.writer(pause_s=0.01, retry_s=0.02) as writer:
            writer.wait()
            request.touch()
            give(request).write_text("stop\n")
            wait_for(lambda: request.read_text() == "go\n", "its agent lets the stop go on")
            assert old.role() == "standby"
            old.stop()
            pid = old.start().pid()
            wait_for(lambda: old.replica().get("Slave_IO_Running") == "Yes", "it follows")
            request.unlink()
            assert group.wait_whole() is not old and old.pid() == pid
            gap_is_short(writer, f"upgrade of {flavour}")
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


@long
@pytest.mark.parametrize("rule", ["continue", "block"])
def test_a_pair_hands_over_too(rule):
    places = [("pg-us", REGIONS[0]), ("pg-eu", REGIONS[1])]
    with group_cluster() as world, Group(world, host_class=SystemdHost, places=places) as pair:
        old, new = pair.hosts
        for host in pair.hosts:
            host.agent.start()
        pair.apply(HANDS_OVER, f"    sync: {{when_no_voter: {rule}}}\n")
        pair.voters = 1
        pair.wait_whole()
        with pair.writer(pause_s=0.01, retry_s=0.02) as writer:
            writer.wait()
            old.ask("stop")
            assert old.answer() == "go" and pair.primary() is new
            writer.wait()
            if rule == "continue":
                old.power_off()
            gap_is_short(writer, f"shutdown in a pair with {rule}")
        assert not writer.lost(new)
