# SPDX-License-Identifier: Apache-2.0
"""Keys and values between regions that are far apart, beside a plain client of the same etcd and beside etcdctl make-mirror.

Each region has a gtmd, a member of gtm's own etcd, and a member of the group's etcd, with the timings that reference/distance.md advises.
Two writers a region write one key after the other; a plain one gives up after 3 s. A lost region is cut off and
its member of the group's etcd is killed, so that nobody is told; its writers do not count.
The election is timed beside them, from the cut until a member that is left names a new leader; these are asked every 20 ms.
"""
import base64
import contextlib
import http.client
import itertools
import json
import os
import statistics
import subprocess
import threading
import time

import common
import far
import cluster_harness as h
import kv_world
from common import wait_for

PLAIN_S = 3.0
NEAR_MS, NEAR_TIMERS = 60, ("--heartbeat-interval=60", "--election-timeout=600")
MOVED_BAR_S, LOST_BAR_S = 0.5, 2.0
NUMBERS = itertools.count()


class Writer(threading.Thread):
    """writes: (began, ended, key or None when it is not acknowledged)."""

    def __init__(self, write):
        super().__init__(daemon=True)
        self.write, self.writes, self.over = write, [], False
        self.start()

    def run(self):
        while not self.over:
            key, began = f"load/{next(NUMBERS)}", time.monotonic()
            try:
                done = self.write(key)
            except (OSError, http.client.HTTPException):
                done = False
            self.writes.append((began, time.monotonic(), key if done else None))
            if not done:
                time.sleep(0.02)

    def has_written_since(self, moment):
        return sum(began > moment and key is not None for began, _, key in self.writes) >= 3


class Beside(h.OverWan):
    """For a further etcd, on other addresses of the same regions."""

    def __init__(self, wan, host, etcd_flags=()):
        super().__init__(wan, etcd_flags)
        self.host = host

    def etcd(self, index):
        return self.wan.address(self.wan.regions[index], self.host)


class Node(kv_world.Kv, h.Node):
    pass


class Bench:
    def __init__(self, stack, options):
        place = far.place(stack, options)
        self.wan, self.regions, self.b64, self.acknowledged = place.wan, h.REGIONS, kv_world.b64, set()
        timers = NEAR_TIMERS if max(options.round_trips) <= NEAR_MS else place.etcd_flags
        own, self.source, self.copy, self.mirror = (stack.enter_context(h.Etcd(members, place=at)) for members, at in (
            (3, place), (3, Beside(self.wan, 12, timers)), (1, Beside(self.wan, 13)), (1, Beside(self.wan, 14))))
        self.members = self.source.members
        self.nodes = [Node(place.node(region, 0, 1), f"n{i}", region, own.urls[i:] + own.urls[:i], prefix=place.prefix(region))
                      for i, region in enumerate(h.REGIONS)]
        for node in self.nodes:
            stack.callback(node.close)
        self.start_nodes()
        files = [{"name": "cluster.yaml", "text": kv_world.config(self.source.urls, self.copy.urls)}]
        wait_for(lambda: self.nodes[0].post("/intent", {"files": files, "reason": "bench"}).status == 200, "the intent is applied")

    def start_nodes(self):
        for node in self.nodes:
            node.spawn_only()
        wait_for(lambda: all(node.up() for node in self.nodes), "all gtmd answer")

    def leader(self):
        """When all is well."""
        wait_for(lambda: all((r := n.get("/groups/app")).status == 200 and r.item["health"] == "up" for n in self.nodes), "the group is up", 90, 0.2)
        return wait_for(self.source.leader, "a leader")

    def writers(self, who, indexes):
        def by_gtm(i):
            return lambda key: self.nodes[i].kv("PUT", key, "x").status == 200

        def plain(i):
            return lambda key: "header" in self.members[i].post("/v3/kv/put", {"key": self.b64(key), "value": "eA=="}, timeout=PLAIN_S)
        return [Writer((by_gtm if who == "gtm" else plain)(i)) for i in indexes for _ in range(2)]

    def around(self, writers, event):
        wait_for(lambda: all(w.has_written_since(0) for w in writers), "all write")
        time.sleep(next(NUMBERS) * 0.037 % 0.5)  # at any phase of looks and beats
        began = time.monotonic()
        event()
        moment = time.monotonic()
        wait_for(lambda: all(w.has_written_since(moment) for w in writers), "all write again")
        for writer in writers:
            writer.over = True
        for writer in writers:
            writer.join()
            self.acknowledged.update(key for _, _, key in writer.writes if key)
        return began

    def move(self, who):
        """The slowest write, how many got no acknowledgement, and the usual one before."""
        old = self.leader()
        path = f"/regions/{self.regions[old.index]}/admin"

        def event():
            if who == "gtm":
                self.nodes[0].put(path, {"state": "drain", "reason": "bench"})
            else:
                to = next(m for m in self.members if m is not old)
                old.post("/v3/maintenance/transfer-leadership", {"targetID": to.status()["header"]["member_id"]})
            wait_for(lambda: self.source.leader() not in (None, old), "the leader has moved", every_s=0.1)
        writers = self.writers(who, range(3))
        began = self.around(writers, event)
        if who == "gtm":
            self.nodes[0].put(path, {"state": "auto"})
        writes = [write for w in writers for write in w.writes]
        return (max(b - a for a, b, _ in writes if b > began), sum(key is None for _, _, key in writes),
                statistics.median(b - a for a, b, _ in writes if b < began))

    def lose(self):
        """For each of the two: the longest time between two acknowledgements of a writer. And etcd's own election."""
        old, own = self.leader(), {}
        before, left = old.status(), [m for m in self.members if m is not old]
        writers = {who: self.writers(who, [i for i in range(3) if i != old.index]) for who in ("gtm", "plain")}

        def event():
            self.wan.cut(self.regions[old.index])
            began = time.monotonic()
            old.kill()
            wait_for(lambda: any(m.status().get("leader") not in (None, before["leader"]) for m in left), "a new leader", every_s=0.02)
            own["election"] = time.monotonic() - began
        self.around(writers["gtm"] + writers["plain"], event)
        own["votes"] = int(wait_for(left[0].status, "its status")["raftTerm"]) - int(before["raftTerm"])
        old.start()
        self.wan.heal()
        return own | {who: max(b - a for w in some for a, b in itertools.pairwise(end for _, end, key in w.writes if key))
                      for who, some in writers.items()}

    def has(self, etcd, key):
        return "kvs" in etcd.members[0].post("/v3/kv/range", {"key": self.b64(key)})

    def absence(self, number):
        """Who copies is stopped, a key is deleted, they begin again: who still has it?"""
        copies = {"gtm": self.copy, "make-mirror": self.mirror}

        def copied(key):
            self.leader().post("/v3/kv/put", {"key": self.b64(key), "value": "eA=="})
            with subprocess.Popen(["etcdctl", "--endpoints", self.members[0].url, "make-mirror", "--prefix", "flags/", self.mirror.urls[0]],
                                  stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, env={**os.environ, "ETCDCTL_API": "3"}) as mirror:
                try:
                    wait_for(lambda: all(self.has(etcd, key) for etcd in copies.values()), "both have copied", every_s=0.1)
                finally:
                    mirror.kill()
        copied(f"flags/gone-{number}")
        for node in self.nodes:
            node.stop()
        self.members[0].post("/v3/kv/deleterange", {"key": self.b64(f"flags/gone-{number}")})
        self.start_nodes()
        copied(f"flags/later-{number}")
        return {who: self.has(etcd, f"flags/gone-{number}") for who, etcd in copies.items()}

    def missing(self):
        kvs = self.leader().post("/v3/kv/range", {"key": self.b64("load/"), "range_end": self.b64("load0"), "keys_only": True})["kvs"]
        return len(self.acknowledged - {base64.b64decode(kv["key"]).decode() for kv in kvs})


def ms(values):
    return f"{statistics.median(values) * 1000:.0f} ms", f"{max(values) * 1000:.0f} ms"


def run(options, report, _scratch, _net):
    far.require_root()
    moves, losses, kept = {"gtm": [], "plain": []}, [], []
    with contextlib.ExitStack() as stack:
        bench = Bench(stack, options)
        for n in range(options.failover_rounds):
            for who, results in moves.items():
                results.append(bench.move(who))
            losses.append(bench.lose())
            kept.append(bench.absence(n))
            common.say(f"kv: round {n + 1}: {json.dumps([moves['gtm'][-1], moves['plain'][-1], losses[-1], kept[-1]])}")
        missing = bench.missing()
    report.json(bench="kv", moves=moves, losses=losses, deleted_keys_kept=kept, acknowledged=len(bench.acknowledged), missing=missing)
    report.table(f"Keys and values, {far.trips(options)}, {len(losses)} rounds",
                 ("", "a write", "leader moved: slowest write, median", "worst", "unanswered", "its region lost: no write, median", "worst"),
                 [(who, ms([r[2] for r in results])[0], *ms([r[0] for r in results]), sum(r[1] for r in results), *ms([loss[who] for loss in losses]))
                  for who, results in moves.items()] +
                 [("etcd's election alone", *"----", *ms([loss["election"] for loss in losses])),
                  ("gtm beyond that election", *"----", *ms([loss["gtm"] - loss["election"] for loss in losses]))],
                 ["gtm's writes wait for every region (acks: all), a plain client's for a majority.",
                  f"Elections whose first vote was split: {sum(loss['votes'] > 1 for loss in losses)}.",
                  "Keys deleted in an absence that stayed in the copy: " + ", ".join(f"{who} {sum(k[who] for k in kept)}" for who in kept[0])])
    slowest_s, lost_s = max(r[0] for r in moves["gtm"]), max(loss["gtm"] for loss in losses)
    report.bar("kv: leader moved, slowest write", f"{slowest_s * 1000:.0f} ms", slowest_s <= MOVED_BAR_S,
               f"≤ {MOVED_BAR_S * 1000:.0f} ms (set for 60 ms)")
    report.bar("kv: its region lost, longest time without a write", f"{lost_s:.2f} s", lost_s <= LOST_BAR_S, f"≤ {LOST_BAR_S:.0f} s (set for 60 ms)")
    report.bar("kv: acknowledged writes lost", f"{missing} of {len(bench.acknowledged)}", missing == 0, "0")
    report.bar("kv: deleted keys that stay in a copy", str(sum(k["gtm"] for k in kept)), not any(k["gtm"] for k in kept), "0")
