# SPDX-License-Identifier: Apache-2.0
"""What a signed answer costs, beside other servers: with DO and without, for missing names, and under a fixed load.

The method is dnsbench.py's, in slices a third as long. Each figure is set against the same server's other slice of that round.

Before a server is timed, the signatures and proofs in a sample of its answers are verified. Knot uses geoip for the geo names,
which signs when it is loaded, and onlinesign for the static ones. PowerDNS uses LUA records and narrow NSEC3, with its caches on.
It is asked for the existing names beforehand, and never twice for the same missing name. NSD serves a zone that dnssec-signzone
has signed, with minimal responses.

In the scenario load, 100 % is the highest rate that each server answers, so the servers get different rates. The sender does not
wait for answers, and counts latency from the moment when a query was due. An answer after 100 ms counts as lost. Queries that are
due together are sent in one call, so that one core can overload the other. An overload therefore arrives in bursts of up to 64
queries.
"""
import json
import random
import statistics

import dns.message

import common
import dnsbench
import geography
import servers
import signed_servers as signed
from common import REGIONS
from geography import DO, GEO, NAMES, STATIC
from signed_servers import HASHED, MADE, UNSIGNED

SCENARIOS = ["do-one", "do-many-ecs", "missing-nsec", "missing-nsec3", "load"]
SAMPLE = 100
LOADS = (0.5, 0.9, 1, 3)
HALF_LOAD_ROUNDS = 8  # for each round of the other loads


def flood(server, file, seconds, rate, *more):
    """What bench_flood.c says."""
    return json.loads(common.run_lines([common.BENCH / "flood", server.address, server.port, file, seconds, int(rate), *more],
                                       seconds + 30, core=common.LOAD_CORE))


def write_queries(folder, data):
    """{file: the region of each of its queries}"""
    draw = random.Random(geography.SEED + 2)
    clients = geography.draw_clients(data)
    many = [(f"n{draw.randrange(NAMES)}.{GEO}", *draw.choice(clients)) for _ in range(geography.QUERIES)]
    asked = {"one": [("www." + GEO, None, REGIONS[0][0])], "many": many, "load": [q for q in many if len(q[0]) == len("n10000." + GEO)]}
    for zone in (STATIC, HASHED):
        asked["there-" + zone] = [(f"s{draw.randrange(NAMES)}.{zone}", None, None) for _ in range(geography.QUERIES)]
    for name, queries in asked.items():
        geography.write_file(folder, name, (geography.query(q, subnet, edns=DO) for q, subnet, _ in queries))
    for name in ("one", "many"):
        geography.write_file(folder, name + "-plain", (geography.query(q, subnet, edns=0) for q, subnet, _ in asked[name]))
    return {name: [region for _, _, region in queries[:SAMPLE]] for name, queries in asked.items()}


class Bench(dnsbench.Bench):
    def start(self):
        self.geography, self.data = self.data, self.scratch
        self.seconds = self.options.seconds / 3
        self.draw = random.Random(geography.SEED + 3)
        self.regions = write_queries(self.data, self.geography)
        for n, kind in enumerate((signed.Gtmd, signed.Knot, signed.KnotOnline, signed.Pdns, signed.Nsd)):
            if kind.missing():
                common.say(f"left out: {kind.label}: {kind.missing()} is not installed (deploy/install-deps --bench)")
                continue
            self.servers.append(kind(self.scratch, self.geography, self.net.address, dnsbench.FIRST_PORT + n))
            self.servers[-1].start()
        self.gtmd = self.servers[0]
        self.gtmd.sign()
        for s in self.servers:
            for zone in s.zones:
                signed.wait_signed(s, ("www." if zone == GEO else "s0.") + zone, 600)
            common.say(f"started {s.label} {s.version()}")

    def verify(self, server, zone, name):
        """Signatures and proofs of a file's first answers, and that they are the right ones. The median size."""
        check = signed.checker(server, zone)
        place = {None: servers.STATIC_ADDRESS, **{n: REGIONS[0][3] if isinstance(server, signed.Nsd) else a for n, _, _, a in REGIONS}}
        sizes = []
        for i, query in enumerate(geography.read_queries(self.data, name, SAMPLE)):
            wire = dnsbench.ask(server, self.source, query, 10)
            reply = check(dns.message.from_wire(wire))
            if dnsbench.addresses(wire) not in ([[place[self.regions[name][i]]]] if name in self.regions else [[], "NXDOMAIN"]):
                raise common.Unable(f"{server.label} answers wrongly: {reply}")
            sizes.append(len(wire))
        return statistics.median_low(sizes)

    def write_missing(self, zone, count):
        """Names all over the chain, and never the same again: a server that signs live would remember them."""
        geography.write_file(self.data, "missing", (geography.query(f"s{self.draw.randrange(NAMES)}x{self.draw.getrandbits(32):08x}.{zone}", edns=DO)
                                                    for _ in range(count)))

    def cost(self, server, name, zone=None):
        """(processor microseconds per answer, answers per second, lost or neither NOERROR nor NXDOMAIN)"""
        if name == "missing" and isinstance(server, signed.Pdns):
            self.write_missing(zone, int(50_000 * self.seconds))
        return self.slice(server, name.replace("missing", "missing" if isinstance(server, signed.Pdns) else "missing-all"), self.seconds,
                          "NOERROR|NXDOMAIN" if name == "missing" else "NOERROR")

    def compare(self, scenario, title, zone, base, other, heads, bar):
        taking = [s for s in self.servers if zone in s.zones]
        sizes = {s: self.verify(s, zone, other) for s in taking}
        for s in taking:
            if base in self.regions:
                self.verify(s, zone, base)
            if isinstance(s, signed.Pdns):  # it has then signed all that exists once
                self.slice(s, base if base in self.regions else other, 1 if self.options.quick or scenario == "do-one" else 12)
        made = self.gtmd.metric(MADE)
        rounds = common.interleaved({(s, name): lambda s=s, name=name: self.cost(s, name, zone) for s in taking for name in (base, other)},
                                    self.options.pairs, scenario)
        made, unsigned = self.gtmd.metric(MADE) - made, self.gtmd.metric(UNSIGNED)
        rows, ratios = [], {}
        for s in taking:
            cpu = {name: common.spread([c for c, _, _ in rounds[s, name]]) for name in (base, other)}
            ratio = ratios[s] = common.spread([b[0] / a[0] for a, b in zip(rounds[s, base], rounds[s, other])])
            rate, bad = statistics.median(q for _, q, _ in rounds[s, other]), sum(b for _, _, b in rounds[s, base] + rounds[s, other])
            rows.append([s.label, f"{cpu[base]['median']:.3f}", f"{cpu[other]['median']:.3f}", f"{ratio['median']:.3f}",
                         f"{ratio['min']:.3f}–{ratio['max']:.3f}", f"{rate:,.0f}", sizes[s], bad])
            self.report.json(bench="dnssec", scenario=scenario, server=s.name, version=s.version(), base_us=cpu[base], cpu_us=cpu[other],
                             ratio=ratio, answers_per_s=rate, octets=sizes[s], failed=bad)
        self.report.table(f"DNSSEC: {title}, CPU µs/answer", ["server", *heads, "×", "min–max", "answers/s", "octets", "bad or lost"], rows,
                          [f"gtmd made {made} signatures meanwhile; {unsigned} answers lacked one."])
        judge(self.report, title, ratios[self.gtmd]["median"], bar, made + unsigned)

    def load(self):
        """100 % is what each server answers at most when it is never left waiting."""
        taking = [s for s in self.servers if GEO in s.zones and not isinstance(s, signed.Pdns)]
        file = self.data / "load.queries"
        for s in taking:
            self.verify(s, GEO, "load")
        full = common.interleaved({s: lambda s=s: flood(s, file, self.seconds, 0)["good_per_s"] for s in taking}, 3, "full load")
        full = {s: statistics.median(rates) for s, rates in full.items()}
        rounds = common.interleaved({(s, x): lambda s=s, x=x: flood(s, file, self.seconds, full[s] * x) for x in LOADS for s in taking},
                                    self.options.pairs, "load")
        rows, medians = [], {}
        for s in taking:
            for x in LOADS:
                m = medians[s, x] = {key: statistics.median(r[key] for r in rounds[s, x]) for key in rounds[s, x][0]}
                lost = statistics.median(100 - 100 * r["good"] / r["sent"] for r in rounds[s, x])
                rows.append([s.label, f"{x:.0%}", f"{m['offered_per_s']:,.0f}", f"{m['offered_per_s'] / full[s]:.0%}", f"{m['good_per_s']:,.0f}",
                             f"{lost:.2f}", f"{m['p50_us']:.0f}", f"{m['p99_us']:.0f}"])
                self.report.json(bench="dnssec-load", server=s.name, load=x, full_per_s=full[s], lost_percent=lost, **m)
        self.report.table("DNSSEC: a fixed rate of queries with DO and client subnets; 100 % is each server's own highest rate",
                          ["server", "load", "offered/s", "which is", "answered/s", "lost %", "p50 µs", "p99 µs"], rows)
        judge_overload(self.report, medians[self.gtmd, 3]["offered_per_s"] / full[self.gtmd],
                       medians[self.gtmd, 3]["good_per_s"] / medians[self.gtmd, 1]["good_per_s"])
        if knot := next((s for s in taking if type(s) is signed.Knot), None):
            self.half_load(file, knot, full)

    def half_load(self, file, knot, full):
        """One pause of the machine decides a slice's p99, which so varies tenfold. A steady median needs many slices."""
        cases = [(self.gtmd, full[self.gtmd] / 2), (knot, full[knot] / 2), (self.gtmd, full[knot] / 2)]
        rounds = common.interleaved({case: lambda case=case: flood(case[0], file, self.seconds, case[1])["p99_us"] for case in cases},
                                    HALF_LOAD_ROUNDS * self.options.pairs, "half load")
        quartiles = [statistics.quantiles(rounds[case]) for case in cases]
        for (s, rate), us in zip(cases, quartiles):
            self.report.json(bench="dnssec-half-load", server=s.name, offered_per_s=rate, p99_us_quartiles=us)
        self.report.table(f"DNSSEC: p99 in µs at half load, over {len(rounds[cases[0]])} slices", ["server", "offered/s", "25 %", "median", "75 %"],
                          [[s.label, f"{rate:,.0f}", *(f"{q:.0f}" for q in us)] for (s, rate), us in zip(cases, quartiles)])
        for what, own in ("half of each server's own rate", quartiles[0]), ("half of Knot's rate", quartiles[2]):
            self.report.bar(f"p99 ÷ Knot's at {what}", f"{own[1] / quartiles[1][1]:.2f}", own[1] <= quartiles[1][1], "≤ 1")

    def run(self):
        only = self.options.scenario or SCENARIOS
        for scenario, name, title in (("do-one", "one", "one geo name"), ("do-many-ecs", "many", "100,000 geo names, random client subnet")):
            if scenario in only:
                self.compare(scenario, title, GEO, name + "-plain", name, ["without DO", "with DO"], 1.2)
        for scenario, zone, denial in (("missing-nsec", STATIC, "NSEC"), ("missing-nsec3", HASHED, "NSEC3")):
            if scenario in only:
                self.write_missing(zone, geography.QUERIES)
                (self.data / "missing.queries").rename(self.data / "missing-all.queries")
                self.write_missing(zone, SAMPLE)
                self.compare(scenario, f"random missing names, {denial}", zone, "there-" + zone, "missing", ["existing", "missing"], 1.5)
        if "load" in only:
            self.load()


def judge(report, title, ratio, bar, signatures):
    report.bar(f"CPU per answer with DO, {title}", f"{ratio:.2f} ×, {signatures} signatures", ratio <= bar and signatures == 0,
               f"≤ {bar} ×, 0 signatures")


def judge_overload(report, offered, kept):
    """An overload that was not reached proves nothing."""
    report.bar("answers at 3 × overload", f"{kept:.0%} of those at 1 ×, with {offered:.1f} × offered", kept >= 0.9 and offered >= 2.9, "≥ 90 %")


def run(options, report, scratch, net):
    bench = Bench(options, report, scratch, net)
    try:
        bench.start()
        bench.run()
    finally:
        bench.stop()
