# SPDX-License-Identifier: Apache-2.0
"""Two troubles of a PostgreSQL group that need the cluster of the end-to-end tests, and so run without delay: a fourth standby that
hangs during a switchover, and 100,000 endpoints that go down with the primary's region.

For other events without delay, run the part `failover` with --round-trips none --rate 0 --disk.
"""
import concurrent.futures
import contextlib
import random
import re
import signal
import time

import cluster  # noqa: F401 (puts tests/e2e/harness on the path)
import common
import storm
import group_servers
from cluster_harness import CLIENT_PORT, REGIONS, Cluster
from group_harness import NAMES, Group
from harness import wait_for

SETTINGS = "fsync = on\nwal_keep_size = 1GB"
EVENTS = {"hanging": "switchover while a fourth, asynchronous standby hangs 8 MB behind",
          "region": "region killed with the leaders of gtm and etcd",
          "region-storm": "the same while 100,000 endpoints go down, as 3 played vantages tell"}
HANGING_BAR_S, STORM_BAR = 0.3, 1.1
METHOD = """PostgreSQL with fsync and WAL segments of 16 MB; three etcd members (election 500 ms); no delay between regions. The client writes
a row every 10 ms, and tries all members in turn."""


class World:
    roles = None

    def __init__(self, stack, spare=False):
        self.cluster = stack.enter_context(Cluster(nodes=1, roles=self.roles))
        self.group = stack.enter_context(Group(self.cluster, spare, SETTINGS))
        self.found()

    def found(self):
        self.group.found()

    def prepare(self):
        """Returns the primary."""
        return self.group.gather_leaders()

    def strike(self, old):
        self.group.kill_region(old.region)

    def repair(self):
        self.group.revive()


class Hanging(World):
    def __init__(self, stack):
        super().__init__(stack, spare=True)
        self.hung = []
        stack.callback(self.repair)

    def prepare(self):
        """More WAL is on its way to the standby than the sockets hold."""
        old = self.group.wait_whole()
        self.hung = [self.group.hosts[-1].value("SELECT pid FROM pg_stat_wal_receiver")]
        group_servers.send(self.hung, signal.SIGSTOP)
        end = old.value("SELECT pg_logical_emit_message(true, 'filler', repeat('x', 8 << 20))")
        wait_for(lambda: old.value("SELECT count(DISTINCT application_name) = 2 FROM pg_stat_replication WHERE replay_lsn >= %s", end),
                 "the other standbys have caught up", every_s=0.1)
        return old

    def strike(self, old):
        self.group.run("switchover", "--to", self.group.hosts[(self.group.hosts.index(old) + 1) % len(REGIONS)].name)

    def repair(self):
        group_servers.send(self.hung, signal.SIGCONT)
        self.hung = []


class Storm(World):
    roles = dict.fromkeys(REGIONS, ["controller", "dns"])

    def __init__(self, stack):
        super().__init__(stack)
        self.thread, self.falling = stack.enter_context(concurrent.futures.ThreadPoolExecutor(1)), None
        self.vantages = stack.enter_context(storm.Vantages([m.address for m in self.group.etcd.members], CLIENT_PORT, self.cluster.files,
                                                           storm.REGIONS, storm.ENDPOINTS, REGIONS))

    def found(self):
        groups = self.group.intent().partition(NAMES)[2]
        # Only vantage regions confirm a primary's loss, so they must be those that have a gtmd.
        text = re.sub(r"vantages: \[.*\]", f"vantages: [{', '.join(REGIONS)}]", storm.intent().replace(storm.names()[-1], REGIONS[-1]))
        storm.apply(self.cluster, text + NAMES + groups)
        for host in self.group.hosts:
            host.start_host()

    def wait_all(self, health):
        def served(node):
            return node.status()["endpoints"][health] == storm.REGIONS * storm.ENDPOINTS
        wait_for(lambda: all(map(served, self.cluster.running())), f"all endpoints are {health}", storm.LONGEST_S, every_s=0.5)

    def prepare(self):
        self.group.wait_whole()
        self.vantages.phase("up", self.vantages.pools, 0.0)
        self.wait_all("up")
        return super().prepare()

    def strike(self, old):
        self.falling = self.thread.submit(self.vantages.phase, "down", self.vantages.pools, 0.0)
        super().strike(old)

    def repair(self):
        self.falling.result()
        self.wait_all("down")
        super().repair()
        self.cluster.wait_same_intent()


def one_round(world):
    old = world.prepare()
    with world.group.writer() as writer:
        writer.wait(old.address)
        time.sleep(0.3 + random.random())  # the event meets the timers at any phase
        began = time.monotonic()
        world.strike(old)
        wait_for(lambda: writer.acks[-1].address != old.address, "writes are acknowledged again", 90)
    world.repair()
    return {"gap_s": writer.outage_s(began), "lost": len(writer.lost(world.group.wait_whole()))}


def use_segments(megabytes):
    """Other parts of the same run may have made, or will make, a template with the tests' small segments."""
    group_servers.WAL_SEGMENT_MB = megabytes
    group_servers.shared_folder.cache_clear()
    group_servers.template.cache_clear()


def measure(event, count):
    with contextlib.ExitStack() as stack:
        stack.callback(use_segments, group_servers.WAL_SEGMENT_MB)
        use_segments(16)  # as everybody has them: each server writes a whole one when the timeline changes
        world = {"hanging": Hanging, "region": World, "region-storm": Storm}[event](stack)
        for n in range(count):
            found = one_round(world)
            common.say(f"{event}, round {n + 1}: {found}")
            yield found


def run(options, report, _scratch, _net):
    gaps, rows = {}, []
    for event in [e for e in EVENTS if e in (options.scenario or EVENTS)]:
        try:
            rounds = list(measure(event, options.failover_rounds))
        except (AssertionError, OSError) as e:
            raise common.Unable(f"{event}: {e}") from e
        report.json(bench="failover-loopback", event=event, rounds=rounds)
        gaps[event], lost = common.spread([r["gap_s"] for r in rounds]), sum(r["lost"] for r in rounds)
        rows.append([EVENTS[event], len(rounds), f"{gaps[event]['median']:.3f}", f"{gaps[event]['max']:.3f}", lost])
        report.bar(f"{event}: acknowledged rows lost", str(lost), not lost, "0")
    report.table("Seconds without an acknowledged write, without delay", ["", "rounds", "median", "worst", "lost"], rows, [METHOD])
    if "hanging" in gaps:
        report.bar("hanging: longest gap", f"{gaps['hanging']['max']:.3f} s", gaps["hanging"]["max"] <= HANGING_BAR_S, f"≤ {HANGING_BAR_S} s")
    if {"region", "region-storm"} <= gaps.keys():
        calm_s, storm_s = gaps["region"]["median"], gaps["region-storm"]["median"]
        report.bar("region-storm: median gap", f"{storm_s:.3f} s", storm_s <= STORM_BAR * calm_s, f"≤ {calm_s:.3f} s + 10 %")
