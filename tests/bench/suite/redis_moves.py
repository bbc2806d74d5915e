# SPDX-License-Identifier: Apache-2.0
"""Redis under gtm, under Sentinel, and moved by its own FAILOVER: for how long nothing can be written, and what is lost."""
import contextlib
import json
import random
import shutil
import statistics
import threading
import time

import common
import far
from cluster_harness import REGIONS
from group_harness import WRITER
from netns_harness import in_netns
from redis_harness import APPENDS, Client, Refused, Sentinel, Server, Writer, redis_group

GTM, PLAIN, SENTINEL = "gtm", "plain FAILOVER", "Sentinel, 1 s"
EVENTS = {"redis-planned": "Redis, a planned move",
          "redis-killed": "Redis, the master's region lost (killed: connections are reset)",
          "redis-cut": "Redis, the master's region cut off, clients on both sides (silent: packets vanish)"}
PLANNED_BAR_S, LOST_BAR_S = 0.15, 2.0
PAUSE_S, GIVE_UP_S, AFTER_S = 0.002, 0.25, 0.3
METHOD = """Three Redis in each system, without persistence; where the master is killed, with appendfsync always, since nothing else
outlasts it to be counted. The regions have {trips}. gtm has three gtmd and three etcd members, on_store_loss:
promise, failover.after: 1s, and loses the region's with the master; Sentinel has three, down-after 1000 ms, and loses one. To shorten the rounds its
Sentinels ask for INFO every second, and its old master is sent to the new one afterwards. A client writes every 2 ms. It finds the
master by gtm's name, without a cache; by asking a Sentinel every 10 ms; after plain FAILOVER by trying all in turn. It stands beside
whichever server it asks, except in a cut: then it lives in the third region, and gives a write 0.25 s beyond the longest round trip.
Without writes: the longest time between two acknowledgements outside the lost region. Lost: acknowledged to
a client, and missing afterwards. Unanswered: sent without an answer, and missing. Stated: the system's own count. It agrees in a
round if it has all the lost writes, and beyond them none but unanswered ones."""


def living_in(wan, region, writer):
    """The benchmark's own links are never cut."""
    work = writer.run
    writer.run = lambda: in_netns(wan.names[region], work)
    return writer


class Gtm:
    def __init__(self, stack, place, settings):
        self.group = stack.enter_context(redis_group(place, settings))
        self.group.world.apply(self.group.intent("{mode: auto, cooldown: 0s, after: 1s}"))

    def master(self):
        return self.group.wait_whole()

    def writer(self, region, **kw):
        node = self.group.world.region(region)[0]
        return Writer(lambda: node.answers(WRITER) or [], PAUSE_S, **kw)

    def move(self, old, region=None):
        self.group.run("switchover", "--to", region or REGIONS[(REGIONS.index(old.region) + 1) % len(REGIONS)])

    def kill(self, old):
        self.group.kill_region(old.region)

    def revive(self, _master_at):
        self.group.revive()

    def stated(self):
        return self.group.wait(lambda g: g["loss"]["back"], "the loss is counted")["loss"]["transactions"]


class Plain:
    port = 16380

    def __init__(self, stack, hosts, settings):
        self.servers = [stack.enter_context(contextlib.closing(Server(h.address, self.port, h.prefix))) for h in hosts]
        for server, host in zip(self.servers, hosts):
            server.region = host.region
            server.create(None if host is hosts[0] else self.servers[0], f"replica-announce-ip {host.address}\n{settings}").start()

    def master(self):
        def whole():
            infos = [s.info() for s in self.servers]
            linked = sum(i.get("master_link_status") == "up" for i in infos) == 2
            return linked and next((s for s, i in zip(self.servers, infos) if i.get("role") == "master" and i["connected_slaves"] == "2"), None)
        return common.wait_for(whole, "both replicas follow one master", every_s=0.1)

    def writer(self, _region, **kw):
        return Writer(lambda: [s.address for s in self.servers], PAUSE_S, port=self.port, **kw)

    def move(self, old):
        new, third = (self.servers[(self.servers.index(old) + n) % 3] for n in (1, 2))
        old.ask("FAILOVER", "TO", new.address, new.port, "TIMEOUT", 5000)
        common.wait_for(lambda: new.info().get("role") == "master", "FAILOVER ends")
        self.follow(third, new.address)

    def follow(self, server, master_at):
        """A server refuses this while it loads its data."""
        def accepted():
            with contextlib.suppress(Refused):
                return server.ask("REPLICAOF", master_at, self.port)
        common.wait_for(accepted, f"{server.address} accepts REPLICAOF")

    def revive(self, master_at):
        """The old master comes back as a replica: as a master it could wipe the others."""
        for server in self.servers:
            if server.address != master_at:
                self.follow(server.start("--replicaof", master_at, str(self.port)), master_at)

    def stated(self):
        return None


class Watched(Plain):
    port = 16381

    def __init__(self, stack, hosts, settings):
        super().__init__(stack, hosts, settings)
        first = super().master()
        self.sentinels = {h.region: stack.enter_context(contextlib.closing(Sentinel(h.address, 26379, h.prefix))).watch(first, 2, 1000)
                          for h in hosts}
        self.revive(first.address)

    def master(self):
        def agreed():
            master = Plain.master(self)
            for sentinel in self.sentinels.values():
                lists = [sentinel.ask("SENTINEL", "MASTER", "it"), *sentinel.ask("SENTINEL", "REPLICAS", "it"),
                         *sentinel.ask("SENTINEL", "SENTINELS", "it")]
                seen = [dict(zip(words[::2], words[1::2])) for words in lists]
                if seen[0]["ip"] != master.address or sorted(s["flags"] for s in seen) != ["master", "sentinel", "sentinel", "slave", "slave"] or \
                        any(s.get("master-link-status", "ok") != "ok" for s in seen):
                    return None
            return master
        return common.wait_for(agreed, "the Sentinels agree", every_s=0.2)

    def writer(self, region, **kw):
        sentinel, found = self.sentinels[region], [None]
        writer = Writer(lambda: found if found[0] else [], PAUSE_S, port=self.port, stays=lambda at: at == found[0], **kw)

        def follow():
            with contextlib.suppress(OSError, Refused), contextlib.closing(Client(sentinel.address, sentinel.port)) as client:
                while not writer.ending:
                    found[0] = client("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "it")[0]
                    time.sleep(0.01)
        threading.Thread(target=follow, daemon=True).start()
        return writer

    def move(self, old):
        next(s for region, s in self.sentinels.items() if region != old.region).ask("SENTINEL", "FAILOVER", "it")

    def kill(self, old):
        old.kill()
        self.sentinels[old.region].kill()

    def revive(self, master_at):
        super().revive(master_at)
        for sentinel in self.sentinels.values():
            sentinel.start("--sentinel").ask("SENTINEL", "DEBUG", "INFO-PERIOD", 1000)


def elsewhere(old):
    return REGIONS[(REGIONS.index(old.region) + 2) % len(REGIONS)]


def await_move(writer, old):
    common.wait_for(lambda: writer.acks[-1][2] != old.address, "another master acknowledges a write")


def finding(system, writers, counts):
    master, times = system.master(), [when for _, when, _ in writers[0].acks]
    return {"gap_s": max(b - a for a, b in zip(times, times[1:])), "lost": sum(len(w.lost(master)) for w in writers),
            "unanswered": sum(len(w.perhaps_lost(master)) for w in writers), "stated": system.stated() if counts else None}


def at_any_moment():
    """Of Redis's second."""
    time.sleep(random.uniform(0.1, 1.1))


def alone(system, kills):
    """Returns the writers."""
    old = system.master()
    with system.writer(elsewhere(old), timeout_s=5.0) as writer:
        writer.wait()
        at_any_moment()
        (system.kill if kills else system.move)(old)
        await_move(writer, old)
        time.sleep(AFTER_S)
    system.revive(writer.acks[-1][2])
    return [writer]


def refuses(server):
    return server.info().get("min_slaves_good_slaves") == "0"


def cut(wan, systems, give_up_s):
    """Both in the same moment. Returns their writers."""
    olds = {SENTINEL: systems[SENTINEL].master()}
    region = olds[SENTINEL].region
    if systems[GTM].master().region != region:
        systems[GTM].move(None, region)
    olds[GTM] = systems[GTM].master()
    with contextlib.ExitStack() as stack:
        third = elsewhere(olds[GTM])
        outside = {name: living_in(wan, third, s.writer(third, timeout_s=give_up_s)) for name, s in systems.items()}
        inside = {name: living_in(wan, region, Writer(lambda at=old.address: [at], PAUSE_S, 5.0, old.port)) for name, old in olds.items()}
        for writer in (*outside.values(), *inside.values()):
            stack.enter_context(writer).wait()
        at_any_moment()
        wan.cut(region)
        for name, old in olds.items():
            await_move(outside[name], old)
        common.wait_for(lambda: refuses(olds[GTM]), "the tether holds", every_s=0.1)
    wan.heal()
    for name, system in systems.items():
        system.revive(outside[name].acks[-1][2])
    return {name: [outside[name], inside[name]] for name in systems}


def measure(event, options):
    planned, kills = event == "redis-planned", event == "redis-killed"
    with contextlib.ExitStack() as stack:
        place, settings = far.place(stack, options), APPENDS if kills else ""
        systems = {GTM: Gtm(stack, place, settings)}
        hosts = systems[GTM].group.hosts
        systems[SENTINEL] = Watched(stack, hosts, settings)
        if planned:
            systems[PLAIN] = Plain(stack, hosts, settings)
        for n in range(options.failover_rounds):
            if event == "redis-cut":
                writers = cut(place.wan, systems, GIVE_UP_S + max(options.round_trips) / 1000)
            else:
                writers = {name: alone(systems[name], kills) for name in list(systems)[::-1 if n % 2 else 1]}
            found = {name: finding(system, writers[name], not planned) for name, system in systems.items()}
            common.say(f"{event} {n + 1}: {json.dumps(found)}")
            yield found


def agrees(found):
    return found["stated"] is not None and found["lost"] <= found["stated"] <= found["lost"] + found["unanswered"]


def tell(report, event, rounds, options):
    rows = []
    for name in rounds[0]:
        found = [r[name] for r in rounds]
        stated = [f["stated"] for f in found if f["stated"] is not None]
        rows.append([name, *(f"{1000 * s:.0f}" for s in common.spread([f["gap_s"] for f in found]).values()),
                     sum(f["lost"] for f in found), sum(f["unanswered"] for f in found),
                     *((sum(stated), f"{sum(map(agrees, found))} of {len(found)}") if stated else ("-", "-"))])
        report.json(bench="redis", event=event, system=name, rounds=found)
    report.table(EVENTS[event], ["", "without writes, median ms", "least", "most", "lost", "unanswered", "stated", "agrees"], rows,
                 [METHOD.format(trips=far.trips(options))])
    ours = [r[GTM] for r in rounds]
    median_s, lost, exact = statistics.median(f["gap_s"] for f in ours), sum(f["lost"] for f in ours), sum(map(agrees, ours))
    if event == "redis-planned":
        report.bar(EVENTS[event], f"{1000 * median_s:.0f} ms, {lost} lost", median_s <= PLANNED_BAR_S and not lost,
                   "median ≤ 150 ms (set without delay), 0 lost")
    else:
        worst_s = max(f["gap_s"] for f in ours)
        report.bar(EVENTS[event], f"{worst_s:.2f} s", worst_s <= LOST_BAR_S, "≤ 2 s (set without delay)")
        report.bar(EVENTS[event] + ": loss counted exactly", f"{exact} of {len(rounds)}", exact == len(rounds), "always")


def run(options, report, _scratch, _net):
    if not shutil.which("redis-server"):
        raise common.Unable("redis-server is not installed: run deploy/install-deps --bench")
    far.require_root()
    for event in [e for e in EVENTS if e in (options.scenario or EVENTS)]:
        try:
            rounds = list(measure(event, options))
        except (AssertionError, OSError, Refused) as e:
            raise common.Unable(f"{event}: {e}") from e
        tell(report, event, rounds, options)
