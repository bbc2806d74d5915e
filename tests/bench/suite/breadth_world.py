# SPDX-License-Identifier: Apache-2.0
"""The cluster that the part `breadth` asks: one gtmd with etcd, and a configuration of a given size that is drawn from a seed.

The wide pool and those of scaling targets get heartbeats with a load. All others share a few TCP probes. Database agents are played, as
in played_groups.py. Scaling targets only publish a metric, and no drill is ever due. Every address is on loopback.
"""
import base64
import concurrent.futures
import contextlib
import json
import os
import random
import threading
import time

import cluster  # noqa: F401 (puts the e2e harness on the path)
import common
from cluster_harness import REGIONS, Cluster, Etcd
from harness import DEADLINE_S, WEB_PORT, UnixConnection, address, webs
from played_groups import MEMBERS, QUORUM, World, report

# The largest size. The first two lines are gtm's limits; filling the others to their limits would take most of the run.
LARGEST = {"regions": 500, "pools": 20_000, "endpoints": 100_000, "wide_pool": 1000, "names": 200_000, "zones": 10_000, "groups": 1000,
           "fleets": 1000, "drills": 1000, "plans": 1000, "signals": 1000, "rules": 1000,
           "signed_zones": 100, "agents": 50, "record_sets": 20_000, "keys": 10_000, "overrides": 100}
LONGEST_S = 900
ZONE = "$TTL 300\n@ SOA ns1 hostmaster 1 3600 600 86400 60\n@ NS ns1\nns1 A 127.0.0.1\n"
BIG_ZONE, SIGNED_ZONE = "z0.test", "z1.test"
STEERING = ("nearest", "weighted", "failover", "multivalue")


def size_of(divisor):
    """LARGEST divided by that. The played database clusters need three regions."""
    return {what: max(count // divisor, 3 if what == "regions" else 1) for what, count in LARGEST.items()}


def rows(key, items):
    return f"{key}:\n" + "".join(f"  - {json.dumps(item)}\n" for item in items)


class Configuration:
    """Pool p0 is the wide one, and spans all regions. Scaling targets and databases are in the first three regions."""

    def __init__(self, size, seed):
        self.size, self.random = size, random.Random(seed)
        self.regions = [*REGIONS, *(f"r{r}" for r in range(3, size["regions"]))]
        self.pools = self.draw_pools()

    def draw_pools(self):
        """For each pool, the regions of its endpoints."""
        size = self.size
        wide = [self.regions[e % len(self.regions)] for e in range(size["wide_pool"])]
        pools = [wide, *(list(REGIONS) if p <= size["fleets"] else self.random.sample(self.regions, 2) for p in range(1, size["pools"]))]
        for _ in range(size["endpoints"] - sum(map(len, pools))):
            pools[self.random.randrange(size["fleets"] + 1, len(pools))].append(self.random.choice(self.regions))
        return pools

    def draw_address(self, p, e):
        """Nothing listens for one in fifty of the endpoints that are probed."""
        if p <= self.size["fleets"]:
            return f"127.220.{e // 250}.{e % 250 + 1}"
        return address((180 if self.random.random() < 0.02 else 120) + e)

    def traffic(self):
        regions = ({"name": name, "location": [self.random.randint(-60, 60), self.random.randint(-170, 170)], "fate": {"account": f"a{r // 5}"}}
                   for r, name in enumerate(self.regions))
        pools = ({"name": f"p{p}", "monitors": ["beat" if p <= self.size["fleets"] else "port"], "endpoints": [
            {"name": f"e{e}", "region": region, "addresses": [self.draw_address(p, e)], "capacity": {"requests_per_s": 1000}}
            for e, region in enumerate(pool)]} for p, pool in enumerate(self.pools))
        steering = ["nearest", *self.random.choices(STEERING, k=len(self.pools) - 1)]
        policies = ({"name": f"s{p}", "pool": f"p{p}", "steer": steer, **({"order": list(dict.fromkeys(pool))} if steer == "failover" else {})}
                    for p, (pool, steer) in enumerate(zip(self.pools, steering)))
        return (rows("regions", regions) + f"health: {{vantages: [{REGIONS[0]}]}}\n"
                "monitors:\n  - {name: beat, kind: push, token: {file: beat.token}, interval: 1h, rise: 1, fall: 1}\n"
                f"  - {{name: port, kind: tcp, port: {WEB_PORT}, interval: 1m, timeout: 30s, rise: 1, fall: 1}}\n"
                + rows("pools", pools) + rows("policies", policies))

    def zones(self, signed):
        text = f"zones:\n  - name: {BIG_ZONE}\n    file: z0.zone\n    names:\n"
        text += "".join(f"      - {{name: w{n}, types: [A], policy: s{n % len(self.pools)}}}\n" for n in range(self.size["names"]))
        for z in range(1, self.size["zones"]):
            dnssec = ", dnssec: {sign: true}" if signed and z <= self.size["signed_zones"] else ""
            text += f"  - {{name: z{z}.test, file: z{z}.zone{dnssec}}}\n"
        return text

    def recovery(self, kv_url):
        size = self.size
        groups = [{"name": f"g{g}", "driver": "postgresql", "mode": "synchronous", "failover": {"mode": "manual"}, "members": [
            {"name": m, "region": REGIONS[i], "addresses": [address(31 + i)], "dsn": f"port={26000 + g}"} for i, m in enumerate(MEMBERS)]}
            for g in range(size["groups"] - 1)]
        groups.append({"name": "app", "driver": "kv", "mode": "asynchronous", "members": [{"name": "m0", "region": REGIONS[0], "dsn": kv_url}]})
        fleets = ({"name": f"f{f}", "pool": f"p{f + 1}", "provider": {"kind": "metric"}, "types": [{"name": "replica", "units": 100}],
                   "prices": {"replica": 0.2}} for f in range(size["fleets"]))
        month = (time.gmtime().tm_mon + 5) % 12 + 1  # half a year ahead
        drills = ({"name": f"d{d}", "with": {"region": self.random.choice(self.regions[1:])}, "level": "evaluate",
                   "schedule": f"{d % 2 * 30} {d // 2 % 24} {1 + d // 48} {month} *"}
                  for d in range(size["drills"]))
        plans = ({"name": f"plan{p}", "steps": [{"name": "pause", "wait": "1ms"}, {
            "name": "users", "shift": {"from": self.random.choice(self.regions[1:]), "steps": [100]}, "after": ["pause"]}][:2 if p else 1]}
            for p in range(size["plans"]))
        rules = [{"name": "left", "kind": "answers_left", "min": 0},
                 *({"name": f"gate{r}", "kind": "gate", "switch": f"switch{r}", "allow": "off"} for r in range(1, size["rules"]))]
        return ("capacity: {survive: any_region}\n" + rows("groups", groups) + rows("fleets", fleets) + rows("drills", drills)
                + rows("plans", plans) + rows("rules", rules)
                + rows("signals", ({"name": f"signal{s}", "max_age": "1d"} for s in range(size["signals"]))))

    def write(self, folder, kv_url):
        """cluster.yaml, and unsigned.yaml for the time before the zones have keys."""
        rest = self.traffic() + self.recovery(kv_url)
        (folder / "unsigned.yaml").write_text(rest + self.zones(False))
        (folder / "cluster.yaml").write_text(rest + self.zones(True))
        for z in range(self.size["zones"]):
            (folder / f"z{z}.zone").write_text(ZONE + f"host{z} A 192.0.2.1\n")
        (folder / "load.csv").write_text("region,requests_per_s\n" + "".join(f"{region},500\n" for region in self.regions))


class Filled:
    """What `running` yields. `names` has a value for each placeholder of a command or a route, in lower case."""

    def __init__(self, c, kv, configuration):
        self.cluster, self.node, self.kv, self.configuration, self.size = c, c.nodes[0], kv, configuration, configuration.size
        self.connection = UnixConnection(self.node.socket, LONGEST_S)
        self.put = World(c.etcd, None, None).put
        self.names = {"pool": "p0", "endpoint": "e1", "region": REGIONS[1], "policy": "s0", "zone": BIG_ZONE, "group": "g0", "member": MEMBERS[1],
                      "fleet": "f0", "drill": "d0", "plan": "plan0", "node": self.node.name, "signal": "signal0", "switch": "switch1",
                      "override": "pool/p1", "address": "192.0.2.1", "key": "k0", "trend": "load", "rev": "1"}

    def ask(self, method, path, body=None):
        """Asks again while the node is busy with what the configuration has set off, or has closed the idle connection."""
        def answer():
            try:
                self.connection.request(method, "/api/v1" + path, body and json.dumps(body), {"Content-Type": "application/json"})
                reply = self.connection.getresponse()
                text = reply.read()
            except ConnectionError:
                self.connection.close()
                self.node.up()  # fails if gtmd has ended
                return None
            if reply.status >= 300 and reply.status != 503:
                raise common.Unable(f"{method} {path}: {reply.status} {text[:500]}")
            return reply.status != 503 and json.loads(text)
        return common.wait_for(answer, f"an answer to {method} {path}", LONGEST_S, 0.5)

    def apply(self, name):
        files = self.cluster.files
        common.run_lines([self.node.program("gtmctl"), "--socket", self.node.socket, "--timeout", f"{LONGEST_S}s", "apply", "-f", files / name,
                          "--yes", "--now"], LONGEST_S)
        wanted = json.loads(self.cluster.etcd.get("intent/cur"))["rev"]
        common.wait_for(lambda: (s := self.ask("GET", "/status")["item"])["cluster"]["intent"] == wanted and s["state"] == "serving",
                        "the configuration is served", LONGEST_S, 0.5)

    def fill_zones(self):
        self.apply("unsigned.yaml")
        for z in range(1, self.size["signed_zones"] + 1):
            self.ask("POST", f"/zones/z{z}.test/sign", {"reason": "bench"})
        self.apply("cluster.yaml")
        for first in range(0, self.size["record_sets"], 2000):
            self.ask("POST", f"/zones/{BIG_ZONE}/sets", {"changes": [{"op": "set", "name": f"set{n}", "type": "A", "data": ["192.0.2.7"]}
                                                                     for n in range(first, min(first + 2000, self.size["record_sets"]))]})

    def fill_health(self):
        draw = self.configuration.random
        for p, pool in enumerate(self.configuration.pools[:self.size["fleets"] + 1]):
            for e in range(len(pool)):
                self.ask("POST", "/health/push", {"pool": f"p{p}", "endpoint": f"e{e}", "requests_per_s": draw.randint(300, 600)})
        for s in range(self.size["signals"]):
            self.ask("POST", f"/signals/signal{s}", {"value": s})
        for p in range(1, self.size["overrides"] + 1):
            self.ask("PUT", f"/pools/p{p}/admin", {"state": "up", "reason": "bench"})

    def report_members(self, count):
        now_ms = int(time.time() * 1000)
        for first in range(0, count, 40):
            self.put({f"group/g{g}/member/{m}": report(m, at_ms=now_ms) for g in range(first, min(first + 40, count)) for m in MEMBERS})

    def fill_databases(self):
        count = self.size["groups"] - 1
        own = {"epoch": 1, "state": "ACTIVE", "member": "pg-us", "named": "pg-us", "system_id": "7", "timeline": 1, "history_timeline": 1}
        common.wait_for(lambda: sum(key.endswith("/spec") for key in self.cluster.etcd.keys("group/")) >= count, "the database clusters are in etcd",
                        LONGEST_S, 1)
        for g in range(self.size["agents"]):
            self.put({f"group/g{g}/own": own, f"group/g{g}/sync": {"version": 1, "seal": QUORUM, "database": QUORUM}})
        self.report_members(self.size["agents"])
        for first in range(0, self.size["keys"], 100):
            keys = (base64.b64encode(b"k%d" % k).decode() for k in range(first, first + 100))
            self.kv.members[0].post("/v3/kv/txn", {"success": [{"request_put": {"key": key, "value": key}} for key in keys]}, timeout=DEADLINE_S)

    def fill_history(self):
        """A drill and a runbook have run, so there are a report and an operation."""
        self.names["report"] = self.ask("POST", "/drills/d0/run", {"reason": "bench"})["item"]["operation"]
        common.wait_for(lambda: self.ask("GET", "/drills/d0/reports")["items"], "the drill has a report", LONGEST_S, 0.5)
        self.names["operation"] = self.names["id"] = self.ask("POST", "/plans/plan0/run", {"reason": "bench"})["item"]["operation"]
        self.names["sha256"] = self.ask("GET", "/intent/revisions/1")["item"]["files"][0]["blobs"][0]["sha256"]

    @contextlib.contextmanager
    def agents(self):
        """The agents of the first database clusters keep reporting. The others have never had one."""
        over = threading.Event()

        def repeat():
            while not over.wait(0.8):
                self.report_members(self.size["agents"])
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            repeating = pool.submit(repeat)
            try:
                yield
            finally:
                over.set()
            repeating.result()


@contextlib.contextmanager
def running(size, seed):
    configuration = Configuration(size, seed)
    widest = max(map(len, configuration.pools[1:]))
    with Etcd(1) as etcd, Etcd(1, first=111) as kv, webs(*(address(120 + e) for e in range(widest))):
        c = Cluster(nodes=1, regions=REGIONS[:1], etcd=etcd, node=f"secret_key: {{file: secret.key}}\nresolver: [{address(53)}]\n")
        for folder, name in (c.nodes[0].dir, "secret.key"), (c.nodes[0].dir, "beat.token"), (c.files, "beat.token"):
            (folder / name).touch(0o600)
            (folder / name).write_text(os.urandom(32).hex())
        configuration.write(c.files, kv.urls[0])
        with c:
            world = Filled(c, kv, configuration)
            for step in world.fill_zones, world.fill_health, world.fill_databases, world.fill_history:
                began = time.monotonic()
                step()
                common.say(f"  {step.__name__}: {time.monotonic() - began:.0f} s")
            with world.agents():
                yield world
