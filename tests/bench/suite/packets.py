# SPDX-License-Identifier: Apache-2.0
"""The way of a packet to a worker: what connection tracking costs, and whether the worker should be chosen by the packet's CPU.

Rules are loaded only into network namespaces that were made here for one gtmd each, and that end with it.

For connection tracking, gtmd listens on port 53 behind a veth pair. Each query comes from another address, and so adds an entry
to the table. The time is that of server and client together, because the kernel receives a packet on the sender's core.

The choice by CPU is a classic BPF program that is preloaded into gtmd. On loopback it also keeps the client on its worker's core,
so its gain there (a fifth of the time) says little about a network card with several queues. gtmd will adopt it only if it gains
5 % on such a card.
"""
import concurrent.futures
import ipaddress
import os
import re
import statistics

import common
import dnsbench
import dnssec_answers
import geography
import servers
from geography import STATIC

FIREWALL = "table inet bench {\n chain input {\n  type filter hook input priority 0\n  ct state established,related accept\n }\n}\n"
CLIENTS = ipaddress.ip_network("10.64.0.0/10")
# Each query is a new entry of the table, as on the internet. A slice must not fill it.
TRACKED_S = 0.25


class Node(servers.Gtmd):
    def __init__(self, scratch, address, port, threads=1, before=()):
        super().__init__(scratch, None, address, port)
        self.threads, self.before = threads, before

    def configure(self):
        self.write("node.yaml", self.node().replace(common.DATABASE, "").replace("threads: 1", f"threads: {self.threads}"))
        self.write("cluster.yaml", self.cluster(["www"]))
        self.write("static.zone", f"{servers.SOA}s0 A {servers.STATIC_ADDRESS}\n")
        self.write("geo.zone", servers.SOA)

    def argv(self):
        return [*self.before, *super().argv()]

    def wait(self):
        def answers():
            try:
                return dnsbench.addresses(dnsbench.ask(self, "0.0.0.0", geography.query("s0." + STATIC), 0.2)) == [servers.STATIC_ADDRESS]
            except OSError:
                return False
        common.wait_for(answers, "gtmd answers")


class Host(Node):
    """gtmd on port 53 behind a veth pair: notrack.nft leaves loopback alone."""

    def __init__(self, scratch, n):
        super().__init__(scratch / str(n), f"10.0.{n}.2", 53, before=["unshare", "-n"])
        self.n = n

    def inside(self, *argv):
        return common.run_lines(["nsenter", "-t", self.process.pid, "-n", *argv], 30)

    def begin(self, rules):
        self.start()
        common.wait_for(lambda: os.readlink(f"/proc/{self.process.pid}/ns/net") != os.readlink("/proc/self/ns/net"), "a namespace for gtmd")
        near = f"bench{self.n}"
        for words in (f"link add {near} type veth peer name eth0 netns {self.process.pid}", f"address add 10.0.{self.n}.1/24 dev {near}",
                      f"link set {near} up"):
            common.run_lines(["ip", *words.split()], 10)
        for words in ("link set lo up", f"address add {self.address}/24 dev eth0", "link set eth0 up", f"route add default via 10.0.{self.n}.1"):
            self.inside("ip", *words.split())
        for file in rules:
            self.inside("nft", "-f", file)
        if rules:
            self.inside("sh", "-c", "echo 1 > /proc/sys/net/netfilter/nf_conntrack_udp_timeout")
        self.wait()

    def entries(self):
        return int(self.inside("cat", "/proc/sys/net/netfilter/nf_conntrack_count"))


def tracking(options, report, scratch):
    """A packet is taken in on its sender's core, so the time of both sides is added up."""
    firewall = scratch / "firewall.nft"
    firewall.write_text(FIREWALL, encoding="ascii")
    rules = {"no firewall": [], "tracked": [firewall], "tracked, with notrack.nft": [firewall, common.ROOT / "deploy/examples/dns/notrack.nft"]}
    hosts = {name: Host(scratch, n) for n, name in enumerate(rules)}
    geography.write_file(scratch, "one", [geography.query("s0." + STATIC, edns=0)])
    common.run_lines(["ip", "route", "replace", "local", CLIENTS, "dev", "lo"], 10)
    used = dict.fromkeys(hosts.values(), 1)

    def cost(host):
        before = common.cpu_ns(host.pids())
        seen = dnssec_answers.flood(host, scratch / "one.queries", TRACKED_S, 0, CLIENTS[used[host] % (CLIENTS.num_addresses // 2)])
        used[host] += seen["sent"]
        if not seen["good"]:
            raise common.Unable("gtmd answered nothing")
        return ((common.cpu_ns(host.pids()) - before) / 1000 + seen["cpu_s"] * 1e6) / seen["good"], seen["sent"] - seen["good"]

    try:
        for name, host in hosts.items():
            host.begin(rules[name])
        rounds = common.interleaved({name: lambda host=host: cost(host) for name, host in hosts.items()}, options.pairs, "tracking")
        entries = {name: host.entries() if rules[name] else 0 for name, host in hosts.items()}
    finally:
        for host in hosts.values():
            host.stop()
    rows = []
    for name, found in rounds.items():
        more = common.spread([us - base for (us, _), (base, _) in zip(found, rounds["no firewall"])])
        us, lost = statistics.median(us for us, _ in found), sum(lost for _, lost in found)
        rows.append([name, f"{us:.2f}", f"{more['median']:+.2f}", f"{more['min']:+.2f} to {more['max']:+.2f}", f"{entries[name]:,}", lost])
        report.json(bench="tracking", rules=name, cpu_us=us, more_us=more, entries=entries[name], lost=lost)
    report.table("Connection tracking: each query from another address, over veth; CPU µs/answer of server and client",
                 ["", "µs", "more", "min–max", "entries at the end", "lost"], rows)


def by_cpu(options, report, scratch, net):
    """A client on each core stands in for a queue of the network card: on loopback a packet arrives on the CPU that sent it."""
    cores = os.cpu_count()
    nodes = {"by the client's address and port": Node(scratch / "hash", net.address, 5353, cores),
             "by the packet's CPU": Node(scratch / "cpu", net.address, 5354, cores, ["env", f"LD_PRELOAD={common.BENCH}/preload_by_cpu.so"])}
    seconds = options.seconds / 3

    def cost(node):
        argv = ["dnsperf", "-s", node.address, "-p", node.port, "-B", "-d", scratch / "one.queries", "-q", 250, "-c", 32, "-l", seconds, "-t", 2]
        before = common.cpu_ns(node.pids())
        with concurrent.futures.ThreadPoolExecutor(cores) as pool:
            texts = list(pool.map(lambda core: common.run_lines(argv, seconds + 30, core=core), range(cores)))
        done = sum(int(re.search(r"Queries completed:\s+(\d+)", text).group(1)) for text in texts)
        if not done:
            raise common.Unable("gtmd answered nothing")
        return (common.cpu_ns(node.pids()) - before) / 1000 / done, done / seconds

    try:
        for node in nodes.values():
            node.core = None
            node.start()
            node.wait()
        rounds = common.interleaved({name: lambda node=node: cost(node) for name, node in nodes.items()}, options.pairs, "workers")
    finally:
        for node in nodes.values():
            node.stop()
    rows = []
    for name, found in rounds.items():
        ratio = common.spread([us / base for (us, _), (base, _) in zip(found, next(iter(rounds.values())))])
        us, rate = (statistics.median(column) for column in zip(*found))
        rows.append([name, f"{us:.3f}", f"{ratio['median']:.3f}", f"{ratio['min']:.3f}–{ratio['max']:.3f}", f"{rate:,.0f}"])
        report.json(bench="workers", chosen=name, cores=cores, cpu_us=us, ratio=ratio, answers_per_s=rate)
    report.table(f"Which of {cores} workers gets a packet", ["", "CPU µs/answer", "×", "min–max", "answers/s"], rows,
                 ["The clients share the workers' cores, and by CPU they get their answers there, too: that is no network card's gain."])


def run(options, report, scratch, net):
    if not net.own:
        raise common.Unable("it needs network namespaces: run it as root")
    tracking(options, report, scratch)
    by_cpu(options, report, scratch, net)
