# SPDX-License-Identifier: Apache-2.0
"""A pretended loss of the region in which a real PostgreSQL writes, with automatic failover."""
import json

from cluster_harness import Cluster
from drill_world import NEVER, begin, end, reach, report
from group_harness import AUTO, Group, check_writers
from harness import wait_for
from lengths import long

DRILL = {"name": "weekly", "level": "fault", "with": {"region": "us-east"}, "schedule": NEVER, "duration": "10s"}


@long
def test_it_moves_no_database_and_hinders_no_real_failover():
    with Cluster(nodes=1) as world, Group(world) as group:
        for host in group.hosts:
            host.agent.start()
        text = group.intent(AUTO, f"drills: [{json.dumps(DRILL)}]\n").replace("ttl: 30s", "ttl: 1s").replace("ttl: 5s", "ttl: 1s")
        world.apply(text.replace("interval: 1s, timeout: 900ms", "interval: 3s, timeout: 2s"))
        home, node = group.wait_whole(), world.nodes[-1]
        assert home.region == "us-east"
        with group.writer(by_name=True) as writer:
            writer.wait()
            before = group.operations(), home.pid()
            done = end(node, begin(node), "PASS", "us-east was taken for lost")
            assert (group.operations(), home.pid()) == before and group.primary() is home
            assert any(text.startswith("databases") for text in done["not_exercised"])

            run = begin(node, duration_s=100)
            reach(node, run, "soak")
            home.kill_host()
            group.primary(but=home)
            wait_for(lambda: report(node, run)["ended"], "the drill has given way", 60, 0.2)
            end(node, run, "ABORTED", "the failover of group/orders")
            assert node.answers("first.example.com") == [world.place.web("us-east")]
            writer.wait()
        check_writers(group.primary(), writer)
