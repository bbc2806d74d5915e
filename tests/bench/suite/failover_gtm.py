# SPDX-License-Identifier: Apache-2.0
"""The group of the end-to-end tests, as failover_loopback_rounds.py uses it; and the same among 100,000 endpoints."""
import concurrent.futures
import datetime
import re

import storm
from cluster_harness import CLIENT_PORT, REGIONS, Cluster, OverWan
from group_harness import AUTO, NAMES, STRICT, Group
from group_poolers import Pgbouncer
from harness import wait_for


class World:
    period_s = 1.0  # of its slowest timer: events are spread over it
    roles = None

    def __init__(self, stack, wan, spare, settings, strict=False):
        self.pooler, self.failover = None, STRICT if strict else AUTO
        self.cluster = stack.enter_context(Cluster(nodes=1, place=wan and OverWan(wan), roles=self.roles))
        self.group = stack.enter_context(Group(self.cluster, spare, settings, guards=strict))
        self.wan, self.hosts, self.etcd = wan, self.group.hosts, self.group.etcd
        self.found()

    def found(self):
        self.group.found(failover=self.failover)

    def add_pooler(self, stack):
        self.pooler = stack.enter_context(Pgbouncer(self.group))
        return self

    def wait_whole(self):
        if self.failover == STRICT:
            self.group.wait_guarded()
        return self.group.wait_whole()

    def gather_leaders(self):
        return self.group.gather_leaders()

    def switchover(self, old):
        self.group.run("switchover", "--to", self.hosts[(self.hosts.index(old) + 1) % len(REGIONS)].name)

    def kill_region(self, old):
        self.group.kill_region(old.region)

    def revive(self):
        self.group.revive()

    def named_writers(self, region):
        return [self.group.writer(by_name=True, region=region)]

    def steps(self, region, since):
        """Seconds of each step of the operations that began after that Unix time, by a node of the region."""
        node, steps = self.cluster.region(region)[0], {}
        self.group.primary(node=node)
        for listed in reversed(self.group.operations(node)):
            after_s = datetime.datetime.fromisoformat(listed["began"]).timestamp() - since
            if after_s >= 0:
                steps.setdefault("until it begins", after_s)
                for step in node.get("/operations/" + listed["id"]).item["steps"]:
                    steps[step["name"]] = steps.get(step["name"], 0.0) + step["seconds"]
        return steps

    def logs(self):
        return [*(n.log for n in self.cluster.nodes), *(log for h in self.hosts for log in (h.agent.log, h.log, *h.agent.state.rglob("*.log")))]


class StormWorld(World):
    """All endpoints go down in the moment in which a region is killed."""
    roles = dict.fromkeys(REGIONS, ["controller", "dns"])

    def __init__(self, stack, settings):
        super().__init__(stack, None, False, settings)
        self.thread, self.falling = stack.enter_context(concurrent.futures.ThreadPoolExecutor(1)), None
        self.vantages = stack.enter_context(storm.Vantages([m.address for m in self.etcd.members], CLIENT_PORT, self.cluster.files,
                                                           storm.REGIONS, storm.ENDPOINTS, REGIONS))

    def found(self):
        groups = self.group.intent().partition(NAMES)[2]
        # Only vantage regions confirm a primary's loss, so they must be those that have a gtmd.
        text = re.sub(r"vantages: \[.*\]", f"vantages: [{', '.join(REGIONS)}]", storm.intent().replace(storm.names()[-1], REGIONS[-1]))
        storm.apply(self.cluster, text + NAMES + groups)
        for host in self.hosts:
            host.start_host()

    def wait_all(self, health):
        def served(node):
            return node.status()["endpoints"][health] == storm.REGIONS * storm.ENDPOINTS
        wait_for(lambda: all(map(served, self.cluster.running())), f"all endpoints are {health}", storm.LONGEST_S, every_s=0.5)

    def gather_leaders(self):
        self.vantages.phase("up", self.vantages.pools, 0.0)
        self.wait_all("up")
        return super().gather_leaders()

    def kill_region(self, old):
        self.falling = self.thread.submit(self.vantages.phase, "down", self.vantages.pools, 0.0)
        super().kill_region(old)

    def revive(self):
        self.falling.result()
        self.wait_all("down")
        super().revive()
        self.cluster.wait_same_intent()
