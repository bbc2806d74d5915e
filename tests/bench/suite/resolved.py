# SPDX-License-Identifier: Apache-2.0
"""Endpoints whose addresses are looked up in DNS, on the WAN bed: three nodes, a signed zone, and 10,000 further names (--quick: 200),
whose addresses are checked by ICMP. Each region has a name server that caches nothing, so a change waits for a whole TTL at worst.

changed   the name gets another address: until every node answers with it, signed
address   one of a load balancer's two addresses dies: until no node answers with it
balancer  both die: until every node answers with the other region
outage    no resolver answers for --minutes, and each node is restarted meanwhile: wrong answers

The web servers are threads of this program, and slow on an overloaded machine. When they take longer than a health check waits, gtm
is right to remove them. So a client of its own asks them too, and the outage counts the answers after its timeouts apart.

The further names have a TTL of 60 s and two addresses each, which are checked once a minute. The measured name has a TTL of 5 s.
"""
import contextlib
import random
import secrets
import socket
import threading
import time

import common
import far

TTL_S, FILLER_TTL_S = 5, 60
APEX, US, EU = "example.com", "lb-us.example.net", "lb-eu.example.net"
BARS_S = {"changed": TTL_S + 2, "address": 1, "balancer": 1}
TIMEOUT_S = 0.8  # of a health check
STALL_S, RECOVERY_S = 1.5, 10  # the longest stall that changes no answer; for the addresses to return after a longer one


def configuration(count):
    from resolved_world import intent  # pylint: disable=import-outside-toplevel
    allowed = "allow_networks: [10.77.0.0/16]"
    text = intent(zone="    dnssec: {sign: true}\n", allowed=allowed, names="".join(f"      - {{name: n{n}, policy: p{n}}}\n" for n in range(count)))
    text = text.replace(", interval: 200ms, timeout: 1s, fall: 5, rise: 1}]", "}, {name: ping, kind: icmp, interval: 60s}]")
    pools = "".join(f"  - {{name: p{n}, monitors: [ping], endpoints: [{{name: e, region: {far.REGIONS[n % 3]}, host: lb{n}.example.net, "
                    f"resolve: true, {allowed}}}]}}\n" for n in range(count))
    policies = "".join(f",\n  {{name: p{n}, pool: p{n}, steer: multivalue}}" for n in range(count))
    return text.replace("policies: [", pools + "policies: [").replace("ttl: 1s}]", "ttl: 1s}" + policies + "]")


def answer(node, timeout_s=0.5):
    """The addresses, if the answer has a signature."""
    from harness import DNS_PORT  # pylint: disable=import-outside-toplevel
    from signed_net import try_ask  # pylint: disable=import-outside-toplevel
    reply = try_ask(node.address, APEX, port=DNS_PORT, timeout=timeout_s)
    return sorted(map(str, reply.answer[0])) if reply and len(reply.answer) == 2 else None


def until(c, *addresses):
    began = time.monotonic()
    common.wait_for(lambda: all(answer(node) == sorted(addresses) for node in c.nodes), f"every node answers with {addresses}", 120, 0.01)
    return time.monotonic() - began


def until_recovered(c, *addresses):
    """The answer alone would not do: an endpoint can be up, and have both addresses in its answer, before either has a quorum."""
    from resolved_world import states  # pylint: disable=import-outside-toplevel
    common.wait_for(lambda: all(states(node) == dict.fromkeys(addresses, "up") for node in c.nodes), f"{addresses} are up", 120, 0.05)
    until(c, *addresses)


class Stalls(threading.Thread):
    """Notices when a web server has answered no new connection in time for STALL_S. It runs in the server's namespace."""

    def __init__(self, server):
        super().__init__(daemon=True)
        self.server, self.stop = server, threading.Event()
        self.in_time, self.stalled = time.monotonic(), float("-inf")

    def run(self):
        while not self.stop.wait(0.1):
            began = time.monotonic()
            with contextlib.suppress(OSError), socket.create_connection((self.server.addr, self.server.port), 60) as con:
                con.sendall(b"GET / HTTP/1.1\r\n\r\n")
                con.recv(100)
            now = time.monotonic()
            self.stalled = now if now - self.in_time > STALL_S else self.stalled
            self.in_time = now if now - began < TIMEOUT_S else self.in_time

    def recent(self):
        return time.monotonic() - self.in_time > STALL_S or time.monotonic() - self.stalled < RECOVERY_S


def one_round(c, records, servers, spare, chance):
    first, second, third = servers
    times = {}
    time.sleep(chance.uniform(0, TTL_S))
    records[US, "A"] = (third.addr,)
    times["changed"] = until(c, third.addr)
    records[US, "A"] = (first.addr, second.addr)
    for event, dying, left in (("address", [second], first), ("balancer", [first, second], spare)):
        until_recovered(c, first.addr, second.addr)
        time.sleep(2 + chance.random())  # every node has its connections again
        for server in dying:
            server.set("stopped")
        times[event] = until(c, left.addr)
        for server in dying:
            server.set("ok")
    until_recovered(c, first.addr, second.addr)
    return times


def outage(c, resolvers, servers, seconds):
    """The answers that were asked for, the wrong ones, and those that differ after a stall of the servers. A node is not asked while it restarts."""
    from netns_harness import in_netns  # pylint: disable=import-outside-toplevel
    right, stalls = sorted(server.addr for server in servers), [Stalls(server) for server in servers]
    for each in stalls:
        in_netns(c.place.wan.names[each.server.region], each.start)
    for names in resolvers:
        names.trouble = "silent"
    began, waiting, asked, wrong, stalled = time.monotonic(), list(c.nodes), 0, 0, 0
    while (passed := time.monotonic() - began) < seconds or waiting:
        if waiting and passed > seconds * (4 - len(waiting)) / 4:
            node = waiting.pop()
            node.stop()
            node.start()
        for node in c.nodes:
            asked += 1
            got = answer(node, timeout_s=10)  # on a busy machine, a late answer is not a wrong one
            if got != right and any(each.recent() for each in stalls):
                stalled += 1
            elif got != right:
                wrong += 1
                down = node.metrics()['gtm_resolved_addresses{state="down"}']
                common.say(f"after {passed:.1f} s, the node in {node.region} answered {got}; {down:g} addresses fail their health checks")
        time.sleep(0.2)
    for each in stalls:
        each.stop.set()
    return asked, wrong, stalled


def begin(stack, options, scratch, count):
    # pylint: disable=import-outside-toplevel
    from cluster_harness import Cluster
    from harness import Web
    from netns_harness import in_netns
    from resolved_world import Names
    place, records, resolvers = far.place(stack, options), {}, []
    wan = place.wan

    class Balancer(Web):
        def __init__(self, region, host):
            self.region = region
            super().__init__(wan.address(region, host))
            stack.callback(self.close)

        def set(self, behaviour):
            in_netns(wan.names[self.region], lambda: super(Balancer, self).set(behaviour))

    class Regional(Names):
        def rrsets(self, name, rtype):
            self.ttl = TTL_S if name in (US, EU) else FILLER_TTL_S
            return super().rrsets(name, rtype)

    (scratch / "secret").write_text(secrets.token_hex(32) + "\n")
    (scratch / "secret").chmod(0o600)
    c = Cluster(nodes=1, place=place, node=f"secret_key: {{file: {scratch}/secret}}\n")
    for node in c.nodes:
        resolvers.append(names := Regional(wan.address(node.region, 19)))
        names.records = records
        stack.callback(in_netns(wan.names[node.region], names.start).stop)
        node.write("node.yaml", node.node_text + names.resolver)
    servers, spare = [Balancer("us-east", host) for host in (12, 13, 14)], Balancer("eu-west", 12)
    records.update({(US, "A"): (servers[0].addr, servers[1].addr), (EU, "A"): (spare.addr,)})
    records.update({(f"lb{n}.example.net", "A"): tuple(wan.address(far.REGIONS[n % 3], host) for host in (15, 16)) for n in range(count)})
    return stack.enter_context(c), resolvers, servers, spare


def run(options, report, scratch, net):  # pylint: disable=unused-argument
    far.require_root()
    count, chance = 200 if options.quick else 10000, random.Random(1)
    with contextlib.ExitStack() as stack:
        c, resolvers, servers, spare = begin(stack, options, scratch, count)
        c.apply(configuration(count))
        began = time.monotonic()
        common.wait_for(lambda: all(n.metrics()['gtm_resolved_addresses{state="up"}'] == 2 * count + 3 for n in c.nodes), "all is resolved", 900, 1)
        first_s = time.monotonic() - began
        if (ran := c.nodes[0].ctl("zone", "sign", APEX)).code:
            raise common.Unable(f"zone sign: {ran.err}")
        until(c, servers[0].addr, servers[1].addr)
        rounds = [one_round(c, resolvers[0].records, servers, spare, chance) for _ in range(options.failover_rounds)]
        memory_mb = max(common.status_kb(node.process.pid, "VmRSS") for node in c.nodes) / 1000
        asked, wrong, stalled = outage(c, resolvers, servers[:2], options.minutes * 60)
    rows = []
    for event, bar_s in BARS_S.items():
        spread = common.spread([times[event] for times in rounds])
        rows.append([event, len(rounds), f"{spread['median']:.2f}", f"{spread['max']:.2f}"])
        report.json(bench="resolved", event=event, names=count, rounds=len(rounds), seconds=spread)
        report.bar(f"resolved endpoint ({event})", f"{spread['max']:.2f} s", spread["max"] <= bar_s, f"≤ {bar_s} s")
    report.json(bench="resolved", event="outage", minutes=options.minutes, asked=asked, wrong=wrong, stalled=stalled,
                first_s=first_s, memory_mb=memory_mb)
    report.bar(f"no resolver for {options.minutes:g} minutes, with restarts",
               f"{wrong} of {asked} wrong; {stalled} differed after the servers stalled", wrong == 0, "0")
    report.table(f"Endpoints by name, with a TTL of {TTL_S} s and {far.trips(options)}; seconds", ["event", "rounds", "median", "max"], rows,
                 [f"{count} further names were resolved and checked on all nodes after {first_s:.0f} s. A node took {memory_mb:.0f} MB."])
