# SPDX-License-Identifier: Apache-2.0
"""The longest pause of a control loop with 100,000 endpoints, whatever is asked or happens.

As few large pools and as many small ones: in a cluster before played vantages (storm.py), on a leader that is the only
vantage itself, and on a standalone node. Own checks are of kind push: nobody sends a heartbeat, so all of them fall within
moments, and probes cost nothing. etcd and played vantages stand for other machines and run with a lower priority; part
storm has the pauses when they do not.
"""
import contextlib
import os
import re
import subprocess
import sys
import time

import common
import storm
from common import ROOT

BAR_S = 0.25
SHAPES = ((100, 1000), (10000, 10))  # pools, endpoints of each
READS = ("/status", "/problems", "/events", "/metrics", "/pools", "/pools/pool-07", "/regions", "/regions/eu-west", "/traffic",
         "/health", "/nodes", "/overrides", "/rules", "/zones", "/zones/example.com", "/zones/example.com/records", "/policies",
         "/policies/near-07", "/explain?name=s07.example.com", "/config", "/intent", "/audit")


class Pauses:
    """The longest pause of any of the nodes during each event."""

    def __init__(self, nodes):
        from harness import METRICS_PORT
        self.nodes, self.found = nodes, {}
        self.pulse = subprocess.Popen([sys.executable, str(ROOT / "tests" / "bench" / "suite" / "pulse.py"), str(METRICS_PORT),
                                       *(n.address for n in nodes)], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def close(self):
        self.pulse.communicate()

    def longest_s(self):
        print(file=self.pulse.stdin, flush=True)
        return float(self.pulse.stdout.readline())

    def calm(self):
        """No node has much to do any more."""
        pids = [n.process.pid for n in self.nodes if n.process]
        before = common.cpu_ns(pids)
        time.sleep(1.2)  # what is saved is saved a second later
        return common.cpu_ns(pids) - before < 0.25e9

    @contextlib.contextmanager
    def during(self, event):
        self.longest_s()
        yield
        common.wait_for(self.calm, f"the nodes are done with: {event}", storm.LONGEST_S)
        self.found[event] = self.longest_s()
        common.say(f"  {event}: {self.found[event] * 1000:.0f} ms")


def read_all(node):
    for path in READS:
        reply = node.get(path, timeout=storm.LONGEST_S)
        if reply.status >= 500:
            raise common.Unable(f"{path}: {reply.status} {reply.body[:200]}")


def ctl(node, *args):
    import gtmctl
    ran = gtmctl.run("--socket", str(node.socket), *args)
    if ran.code != 0:
        raise common.Unable(f"gtmctl {' '.join(args)}: {ran.err}")


def give_orders(node):
    for order in (("region", "drain", "eu-west"), ("region", "undrain", "eu-west"), ("traffic", "shift", "eu-west"),
                  ("traffic", "undo", "eu-west"), ("pool", "drain", "pool-07"), ("pool", "auto", "pool-07")):
        ctl(node, *order, "--yes")


def wait_for_regions(nodes, health):
    for node in nodes:
        common.wait_for(lambda n=node: {r["health"] for r in n.get("/regions").items} == {health},
                        f"all regions are {health}", storm.LONGEST_S, 0.5)


def another(text):
    """Each pool has an endpoint that no vantage knows: it serves, so the others come back by hold and ramp."""
    return text.replace("endpoint-000", "spare")


def step_back(pids):
    for pid in pids:
        for thread in os.listdir(f"/proc/{pid}/task"):
            os.setpriority(os.PRIO_PROCESS, int(thread), 10)


def in_cluster(options, scratch, shape):
    text = storm.intent(*shape).replace("    flap:", "    failback: {mode: auto, hold: 1s, ramp: 3s}\n    flap:")
    with storm.world(options, scratch, *shape) as (c, vantages), contextlib.closing(Pauses(c.nodes)) as pauses:
        def see(health, **how):
            vantages.phase(health, vantages.pools, 0.0, **how)

        step_back([vantages.popen.pid, *(m.process.pid for m in c.etcd.members)])
        with pauses.during("first intent, first verdicts"):
            storm.apply(c, text)
            see("up")
            wait_for_regions(c.nodes, "up")
        with pauses.during("drains and shifts"):
            give_orders(c.nodes[0])
        with pauses.during("all go down"):
            see("down")
            wait_for_regions(c.nodes, "down")
        with pauses.during("everything is read"):
            read_all(c.nodes[0])
        with pauses.during("every pool changes"):
            storm.apply(c, another(text))
        with pauses.during("another node leads"):
            leader = c.wait_leader()
            ctl(leader, "leader", "resign", "--yes")
            common.wait_for(lambda: c.leader() not in (None, leader), "the other one leads", every_s=0.2)
        with pauses.during("all come back"):
            see("up")
            wait_for_regions(c.nodes, "up")
        with pauses.during("the leader dies, all fail by content"):
            c.wait_leader().kill()
            see("down", content=True)
            common.wait_for(c.leader, "the other one leads", every_s=0.2)
        return pauses.found


def cut_off(options, scratch, shape):
    """One vantage does not reach a third of the endpoints."""
    text = storm.intent(*shape).replace("health: {", "health: {local_verdicts: true, ").replace("port: 80", "port: 80, interval: 1s")
    third = -(-shape[0] * shape[1] // 3)
    with storm.world(options, scratch, *shape) as (c, vantages), contextlib.closing(Pauses(c.nodes)) as pauses:
        def wait_for_local(count):
            for node in c.nodes:
                common.wait_for(lambda n=node: sum(int(p["detail"].split()[4]) for p in n.get("/problems").items
                                                   if p["name"] == "OutOfReach") == count,
                                f"{count} local verdicts", storm.LONGEST_S, 0.5)

        def mib():
            return max(common.status_kb(n.process.pid, "VmRSS") for n in c.nodes) / 1024

        step_back([vantages.popen.pid, *(m.process.pid for m in c.etcd.members)])
        storm.apply(c, text)
        vantages.phase("up", vantages.pools, 0.0)
        wait_for_regions(c.nodes, "up")
        common.wait_for(pauses.calm, "the nodes are calm", storm.LONGEST_S)
        before = mib()
        with pauses.during("a third is out of reach"):
            began = vantages.phase("down", vantages.pools, 0.0, lost=3)["began"]
            wait_for_local(third)
            common.say(f"  {third:,} local verdicts everywhere after {time.monotonic() - began:.1f} s; {before:.0f} → {mib():.0f} MiB")
        with pauses.during("everything is read"):
            read_all(c.nodes[0])
        with pauses.during("drains and shifts"):
            give_orders(c.nodes[0])
        with pauses.during("every pool changes"):
            storm.apply(c, text.replace("flap: {half_life: 0s}", "flap: {half_life: 1s}"))
        with pauses.during("another node leads"):
            leader = c.wait_leader()
            ctl(leader, "leader", "resign", "--yes")
            common.wait_for(lambda: c.leader() not in (None, leader), "the other one leads", every_s=0.2)
            wait_for_local(third)
        with pauses.during("all come back"):
            vantages.phase("up", vantages.pools, 0.0, lost=3)
            wait_for_local(0)
        return pauses.found


def unheard(scratch, shape):
    """An intent whose endpoints are to send heartbeats."""
    token = scratch / "token"
    token.write_text(os.urandom(16).hex())
    token.chmod(0o600)
    return storm.intent(*shape).replace("kind: tcp, port: 80", f"kind: push, token: {{file: {token}}}, interval: 5s, fall: 1")


def checking(options, scratch, shape):
    from cluster_harness import REGIONS, Cluster
    text = re.sub(r"vantages: \[.*\]", "vantages: [us-east]", unheard(scratch, shape))
    with Cluster(nodes=1, regions=REGIONS[:1]) as c, contextlib.closing(Pauses(c.nodes)) as pauses:
        step_back([c.etcd.members[0].process.pid])
        with pauses.during("all go down"):
            storm.apply(c, text)
            wait_for_regions(c.nodes, "down")
        with pauses.during("every pool changes"):
            storm.apply(c, another(text))
        with pauses.during("etcd is lost, and comes back"):
            c.etcd.members[0].kill()
            common.wait_for(lambda: c.nodes[0].mode() == "isolated", "the node is isolated", every_s=0.5)
            c.etcd.members[0].start()
            common.wait_for(c.leader, "it leads again", every_s=0.5)
        return pauses.found


def standalone(options, scratch, shape):
    from harness import ZONE, Gtmd
    text = unheard(scratch, shape)
    node = Gtmd(text, {"example.com.zone": ZONE})
    with contextlib.closing(node), contextlib.closing(Pauses([node.start()])) as pauses:
        with pauses.during("all go down"):
            wait_for_regions([node], "down")
        with pauses.during("drains and shifts"):
            give_orders(node)
        with pauses.during("everything is read"):
            read_all(node)
        with pauses.during("every pool changes"):
            node.write("cluster.yaml", another(text))
            ctl(node, "reload")
        return pauses.found


def run(options, report, scratch, net):
    columns = {}
    for shape in SHAPES[:1] if options.quick else SHAPES:
        for kind, measure in (("cluster", in_cluster), ("cut-off", cut_off), ("checking leader", checking), ("standalone", standalone)):
            if "cut-off" in (options.scenario or ()) and kind != "cut-off":
                continue
            title = f"{kind}, {shape[0]:,} × {shape[1]:,}"
            common.say(title)
            columns[title] = measure(options, scratch, shape)
            for event, seconds in columns[title].items():
                report.json(bench="pauses", kind=kind, pools=shape[0], endpoints=shape[1], event=event, longest_s=seconds)
    events = dict.fromkeys(event for found in columns.values() for event in found)
    report.table("The longest pause of a control loop in ms, pools × endpoints", ["", *columns],
                 [[event, *(f"{found[event] * 1000:.0f}" if event in found else "" for found in columns.values())] for event in events])
    longest_s = max(max(found.values()) for found in columns.values())
    report.bar("longest pause of a control loop, 100,000 endpoints", f"{longest_s * 1000:.0f} ms", longest_s <= BAR_S, "≤ 250 ms")
