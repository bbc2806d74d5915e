# SPDX-License-Identifier: Apache-2.0
"""Signed zones that are large, or change: flips, new sets of several, the first signing, a restart and an edit at full size.

The full size is 100,000 dynamic names (A and AAAA, 10,000 pools of three) and 1,000,000 static ones in one zone. Knot has only
the static names, from a signed file. The peak memory of an edit includes the child process that validates it.
"""
import concurrent.futures
import contextlib
import http.client
import json
import os
import re
import shutil
import statistics
import time

import common
import dnsbench
import flip
import geography
import servers
import signed_servers as signed
from common import REGIONS
from geography import GEO, STATIC
from signed_servers import MADE, PRESENT, UNSIGNED

PORT = 5353
POOLS, STATIC_NAMES = 10_000, 1_000_000
SEVERAL_NAMES, SEVERAL_ENDPOINTS = 1_000, 8
FIRST_NAMES = 20_000
SAMPLE = 50


class Node(signed.Gtmd):
    """One zone. head: what the intent has before its zones; names: [(name, types, policy)]."""

    zones = (GEO,)

    def __init__(self, scratch, net, head="", names=(), static=0, geo=True):
        super().__init__(scratch, None, net.address, PORT)
        regions = "".join(f"  - {{name: {n}, location: [{lat}, {lon}]}}\n" for n, lat, lon, _ in REGIONS)
        dynamic = "".join(f"      - {{name: {n}, types: [{types}], policy: {policy}}}\n" for n, types, policy in names)
        self.write("node.yaml", self.node() if geo else self.node().replace(common.DATABASE, ""))
        self.write("cluster.yaml", f"regions:\n{regions}{head}zones:\n  - name: {GEO}\n    file: geo.zone\n    dnssec: {{sign: true}}\n"
                   + (dynamic and "    names:\n" + dynamic))
        self.write("geo.zone", signed.records(static))

    def configure(self):
        """Done at once, so that a start is only that."""

    def begin(self, deadline_s=120):
        self.start()
        self.sign()
        signed.wait_signed(self, "ns1." + GEO, deadline_s)
        return signed.checker(self, GEO)

    def order(self, path, state):
        """Sends it; the connection's reply is the caller's."""
        con = http.client.HTTPConnection("localhost")
        con.sock = common.unix_socket(self.dir / "api.sock", 10)
        con.request("PUT", "/api/v1" + path, json.dumps({"state": state, "reason": "benchmark"}), {"Content-Type": "application/json"})
        return con


def nearest(pools, both=False):
    """Pools p0 … with an endpoint in each region, and a policy of the same name for each."""
    endpoints = ", ".join(f"{{name: {n}, region: {n}, addresses: [{a}" + (f", '2001:db8::{i + 1}']}}" if both else "]}")
                          for i, (n, _, _, a) in enumerate(REGIONS))
    return ("pools:\n" + "".join(f"  - {{name: p{i}, flap: {{half_life: 0s}}, endpoints: [{endpoints}]}}\n" for i in range(pools))
            + "policies:\n" + "".join(f"  - {{name: p{i}, pool: p{i}, steer: nearest, ttl: 60s}}\n" for i in range(pools)))


def cell(values, digits=2):
    s = common.spread(values)
    return f"{s['median']:,.{digits}f} ({s['min']:,.{digits}f}–{s['max']:,.{digits}f})"


def spread_over(count):
    return range(0, count, max(1, count // SAMPLE))


def flips(options, report, scratch, net):
    region, _, _, address = REGIONS[1]
    subnet = flip.subnet_near(region)
    path = f"/pools/p0/endpoints/{region}/admin"
    node = Node(scratch, net, nearest(1), [(name, "A", "p0") for name in servers.geo_names()])
    try:
        check = node.begin()
        query = signed.question("www." + GEO, subnet=subnet)
        flip.Node.flip(node, "first", query, address, 60_000)
        made = node.metric(MADE)
        for state in ("down", "auto"):
            node.order(path, state).getresponse().read()
            for i in spread_over(geography.NAMES):
                reply = check(signed.ask(node, signed.question(f"n{i}.{GEO}", subnet=subnet)))
                if (dnsbench.addresses(reply.to_wire()) == [address]) != (state == "auto"):
                    raise common.Unable(f"after the order {state}: {reply}")
        ms = [x["down_ms"] for x in flip.Node.flip(node, "api", query, address, node.dir / "api.sock", path, 20 if options.quick else 200)]
        time.sleep(1.5)  # whatever a flip might have set off is counted by then
        made, unsigned = node.metric(MADE) - made, node.metric(UNSIGNED)
    finally:
        node.stop()
    p50, p99 = common.percentile(ms, 50), common.percentile(ms, 99)
    report.table("A flip of 100,000 signed names: from the order to the new signed answer",
                 ["times", "p50 ms", "p99 ms", "max ms", "signatures made", "unsigned answers"],
                 [[len(ms), f"{p50:.2f}", f"{p99:.2f}", f"{max(ms):.2f}", made, unsigned]])
    report.json(bench="dnssec-flip", count=len(ms), p50_ms=p50, p99_ms=p99, max_ms=max(ms), made=made, unsigned=unsigned)
    report.bar("flip of 100,000 signed names", f"p99 {p99:.1f} ms, {made} signatures", p99 <= 100 and made == unsigned == 0, "≤ 100 ms, 0 signatures")


def new_set(node, check, down, before):
    """Orders the last of `down` down, and the others as they must be. (ms to the first answer without it, ms to the whole set)"""
    for e in [*before - set(down[:-1]), *set(down[:-1]) - before]:
        node.order(f"/pools/all/endpoints/e{e}/admin", "auto" if e in before else "down").getresponse().read()
    query = signed.question(f"n{SEVERAL_NAMES - 1}.{GEO}")

    def answered():
        return set(dnsbench.addresses(dnsbench.ask(node, "0.0.0.0", query)))

    def live(gone):
        return {f"192.0.2.{e + 1}" for e in range(SEVERAL_ENDPOINTS) if e not in gone}

    common.wait_for(lambda: answered() == live(down[:-1]), "the set before", 30)
    time.sleep(0.3)  # at rest again
    start, first_s = time.monotonic(), None
    con = node.order(f"/pools/all/endpoints/e{down[-1]}/admin", "down")
    while True:
        got, now = answered(), time.monotonic() - start
        if first_s is None and got and got <= live(down):
            first_s = now
        if got == live(down):
            break
        if now > 30:
            raise common.Unable(f"the set without {down} is not answered after 30 s: {got}")
    con.getresponse().read()
    for i in spread_over(SEVERAL_NAMES):
        if set(dnsbench.addresses(check(signed.ask(node, signed.question(f"n{i}.{GEO}"))).to_wire())) != live(down):
            raise common.Unable(f"n{i} lacks the set that the last name has")
    return first_s * 1000, now * 1000


def several(options, report, scratch, net):
    """Each round's set is one that was never answered before: a former one would still be signed."""
    endpoints = ", ".join(f"{{name: e{e}, region: {REGIONS[e % 3][0]}, addresses: [192.0.2.{e + 1}]}}" for e in range(SEVERAL_ENDPOINTS))
    head = (f"pools:\n  - {{name: all, flap: {{half_life: 0s}}, endpoints: [{endpoints}]}}\n"
            f"policies:\n  - {{name: all, pool: all, steer: multivalue, answers: {SEVERAL_ENDPOINTS}, ttl: 60s}}\n")
    node = Node(scratch, net, head, [(f"n{i}", "A", "all") for i in range(SEVERAL_NAMES)], geo=False)
    pairs = [(a, b) for a in range(SEVERAL_ENDPOINTS) for b in range(a + 1, SEVERAL_ENDPOINTS)][:options.pairs]
    try:
        check = node.begin()
        found = [new_set(node, check, down, set(before)) for down, before in zip(pairs, [(), *pairs])]
        unsigned = node.metric(UNSIGNED)
    finally:
        node.stop()
    first, whole = zip(*found)
    report.table("A new set of several for 1,000 signed names: from the order on, median (min–max)",
                 ["times", "first live answer, ms", "the full set, ms", "unsigned answers"], [[len(found), cell(first), cell(whole), unsigned]])
    report.json(bench="dnssec-several", first_ms=common.spread(first), whole_ms=common.spread(whole), unsigned=unsigned)
    report.bar("a new set of several, 1,000 names", f"{statistics.median(first):.1f} ms / {statistics.median(whole):.0f} ms",
               statistics.median(first) <= 10 and statistics.median(whole) <= 500 and not unsigned, "at once (10 ms) / ≤ 500 ms")


def signatures_in(path):
    return len(re.findall(r"\sRRSIG\s+[A-Z]+ 13 ", path.read_text(encoding="ascii")))


def tool_signs(argv, result):
    """(signatures, seconds, processor seconds) of a program that signs a file."""
    before, start = os.times(), time.monotonic()
    common.run_lines(argv, 300, core=common.SERVER_CORE)
    took_s, after = time.monotonic() - start, os.times()
    cpu_s = after.children_user + after.children_system - before.children_user - before.children_system
    return signatures_in(result), took_s, cpu_s


def first_signing(options, report, scratch, net):
    """From a zone file and a key to a signed zone, on one core. gtmd's is served by then; the tools' is written."""
    node = Node(scratch, net, static=FIRST_NAMES, geo=False)
    plain = node.dir / "geo.zone"
    signed.bind_key(scratch, GEO)
    (scratch / "out").mkdir()
    conf = node.write("knot.conf", f'database:\n    storage: "{scratch}"\npolicy:\n  - id: one\n    single-type-signing: on\n'
                      f'zone:\n  - domain: {GEO}\n    file: "{plain}"\n    dnssec-signing: on\n    dnssec-policy: one\n')

    def gtmd():
        shutil.rmtree(node.dir / "data" / "signatures", ignore_errors=True)
        start = time.monotonic()
        node.start()
        reply = signed.wait_signed(node, "s0." + GEO, 60, 0.005)
        took_s, cpu_s = time.monotonic() - start, common.cpu_ns(node.pids()) / 1e9
        check(reply)
        made = node.metric(MADE)
        node.stop()
        return made, took_s, cpu_s

    ways = {"gtmd": gtmd,
            "dnssec-signzone": lambda: tool_signs(signed.signzone(scratch, GEO, plain, scratch / "bind", "-n", 1), scratch / "bind"),
            "kzonesign": lambda: tool_signs(["kzonesign", "-c", conf, "-o", scratch / "out", GEO], scratch / "out" / plain.name)}
    try:
        check = node.begin()
        node.stop()
        for way, result in (("dnssec-signzone", scratch / "bind"), ("kzonesign", scratch / "out" / plain.name)):
            ways[way]()
            common.run_lines(["dnssec-verify", "-q", "-z", "-o", GEO, result], 300)
        rounds = common.interleaved(ways, options.pairs, "first signing")
    finally:
        node.stop()
    rates = {way: [n / cpu_s for n, _, cpu_s in found] for way, found in rounds.items()}
    report.table(f"First signing of {FIRST_NAMES:,} names on one core, from the start of the program", ["", "signatures", "s", "a second of CPU"],
                 [[way, f"{found[0][0]:,}", cell([s for _, s, _ in found]), cell(rates[way], 0)] for way, found in rounds.items()])
    report.json(bench="dnssec-first", per_cpu_s={way: common.spread(rate) for way, rate in rates.items()})
    ours = statistics.median(rates["gtmd"])
    report.bar("first signing", f"{ours:,.0f} signatures/s", ours >= 30_000, "≥ 30,000 a core")


class Knot(servers.Knot):
    """Only loads what was signed before, and checks nothing."""

    label = "Knot, the static part"

    def __init__(self, scratch, net, file):
        super().__init__(scratch, None, net.address, PORT + 1)
        self.write("knot.conf", f'server:\n    rundir: "{self.dir}"\n    listen: {self.address}@{self.port}\n    udp-workers: 1\n'
                   f'database:\n    storage: "{self.dir}"\nlog:\n  - target: stderr\n    any: warning\nzone:\n  - domain: {STATIC}\n'
                   f'    file: "{file}"\n    semantic-checks: off\n    journal-content: none\n    zonefile-sync: -1\n')

    def configure(self):
        pass


def memory_mb(server, key):
    return sum(common.status_kb(pid, key) for pid in server.pids()) / 1024


def restart(server, zone, count):
    """{ready_s, cpu_s, rest_mb, peak_mb}; it goes on running."""
    start = time.monotonic()
    server.start()
    signed.wait_signed(server, f"s{count - 1}.{zone}", 300, 0.01)
    found = {"ready_s": time.monotonic() - start, "cpu_s": common.cpu_ns(server.pids()) / 1e9}
    check = signed.checker(server, zone)
    for i in spread_over(count):
        check(signed.ask(server, signed.question(f"s{i}.{zone}")))
    time.sleep(1.5)  # what was needed only to start is given back
    return {**found, "rest_mb": memory_mb(server, "VmRSS"), "peak_mb": memory_mb(server, "VmHWM")}


def with_validation_mb(node):
    """gtmd, and its child that validates a change. Until that has executed its own program, it shows its parent's memory."""
    parent, *children = node.pids()
    kb = common.status_kb(parent, "VmRSS")
    for child in children:
        with contextlib.suppress(OSError, common.Unable), open(f"/proc/{child}/cmdline", "rb") as words:  # it may have ended
            kb += common.status_kb(child, "VmRSS") if b"--trial" in words.read() else 0
    return kb / 1024


def edit(node, check, text, n, reload=False):
    """One record more: from the new file to its signed answer. gtmd waits 0.2 s for a file to be quiet."""
    made = node.metric(MADE)
    new = node.write("geo.new", f"{text}edit{n} A 198.51.100.2\n".replace(" hostmaster 1 ", f" hostmaster {n + 2} ", 1))

    def work():
        start = time.monotonic()
        new.rename(node.dir / "geo.zone")
        if reload:
            node.ctl("reload", "--timeout", "2m")
        check(signed.wait_signed(node, f"edit{n}.{GEO}", 120, 0.01))
        return time.monotonic() - start
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        took_s, most_mb = pool.submit(work), 0
        while concurrent.futures.wait([took_s], 0.02).not_done:
            most_mb = max(most_mb, with_validation_mb(node))
    most_mb = max(most_mb, common.status_kb(node.process.pid, "VmHWM") / 1024)
    return {"edit_s": took_s.result(), "edit_made": node.metric(MADE) - made, "edit_peak_mb": most_mb}


def size(options, report, scratch, net):
    """Both servers have all cores here, and one runs at a time."""
    part = 10 if options.quick else 1
    static, dynamic, pools = STATIC_NAMES // part, geography.NAMES // part, POOLS // part
    node = Node(scratch, net, nearest(pools, both=True), [(f"n{i}", "A, AAAA", f"p{i % pools}") for i in range(dynamic)], static)
    text = signed.records(static)
    knot = None if options.no_peers or Knot.missing() else Knot(scratch, net, signed.signed_file(STATIC, text))

    def gtmd():
        found = restart(node, GEO, static)
        for i in spread_over(dynamic):
            check(signed.ask(node, signed.question(f"n{i}.{GEO}", ("A", "AAAA")[i % 3 % 2])))
        found.update(made=node.metric(MADE))
        node.stop()
        return found

    def peer():
        found = restart(knot, STATIC, static)
        knot.process.popen.kill()  # it has nothing to save, and would free record by record
        knot.stop()
        return found

    try:
        for server in filter(None, (node, knot)):
            server.core = None
        start = time.monotonic()
        check = node.begin(1800)
        first = {"seconds": time.monotonic() - start, "signatures": node.metric(PRESENT)}
        common.wait_for(lambda: list(node.dir.glob("data/signatures/*.sigs")), "the signatures are saved", 120, 0.2)
        first.update(peak_mb=memory_mb(node, "VmHWM"), saved_mb=sum(f.stat().st_size for f in node.dir.glob("data/signatures/*.sigs")) / 2**20)
        common.say(f"  first signing: {first}")
        node.stop()
        rounds = common.interleaved({"gtmd": gtmd, **({knot.label: peer} if knot else {})}, options.pairs, "restart")
        node.start()  # edits come last: a start after one would also load the text before it, to compare
        signed.wait_signed(node, "s0." + GEO, 300)
        for n, found in enumerate(rounds["gtmd"]):
            found.update(edit(node, check, text, n))
        for n, found in enumerate(rounds["gtmd"], options.pairs):
            found["reload_peak_mb"] = edit(node, check, text, n, reload=True)["edit_peak_mb"]
    finally:
        for server in filter(None, (node, knot)):
            server.stop()
    show_size(report, f"{dynamic:,} dynamic + {static:,} static names", first, rounds)


def show_size(report, what, first, rounds):
    rows = [("ready_s", "restart → first signed answer, s", 2), ("cpu_s", "CPU until then, without children, s", 2), ("made", "signatures made", 0),
            ("rest_mb", "memory at rest, MB", 0), ("peak_mb", "highest while starting, MB", 0),
            ("edit_s", "one record edited → its signed answer, s", 2), ("edit_made", "signatures made for it", 0),
            ("edit_peak_mb", "highest with edits and their validation, MB", 0), ("reload_peak_mb", "… and with a reload during each, MB", 0)]
    figures = {name: {key: [r[key] for r in found] for key in found[0]} for name, found in rounds.items()}
    report.table(f"{what}, signed and saved: median (min–max)", ["", *figures],
                 [[title, *(cell(f[key], digits) if key in f else "" for f in figures.values())] for key, title, digits in rows],
                 [f"The first start and signing: {first['signatures']:,} signatures in {first['seconds']:.0f} s, {first['peak_mb']:.0f} MB at most; "
                  f"{first['saved_mb']:.0f} MB on disk."])
    report.json(bench="dnssec-size", first=first, **{name: {key: common.spread(v) for key, v in f.items()} for name, f in figures.items()})
    ours = figures["gtmd"]
    ready_s, made = statistics.median(ours["ready_s"]), max(ours["made"])
    report.bar(f"{what}: ready", f"{ready_s:.1f} s, {made} signatures", ready_s <= 5 and made == 0, "≤ 5 s, 0 signatures")
    most_mb = max(first["peak_mb"], *ours["edit_peak_mb"], *ours["reload_peak_mb"])
    report.bar(f"{what}: memory", f"{statistics.median(ours['rest_mb']):.0f} MB, {most_mb:.0f} MB at most", most_mb <= 900, "≤ 900 MB")


SCENARIOS = {"signed-flip": flips, "signed-several": several, "signed-first": first_signing, "signed-size": size}


def run(options, report, scratch, net):
    for name, scenario in SCENARIOS.items():
        if not options.scenario or name in options.scenario:
            (scratch / name).mkdir()
            scenario(options, report, scratch / name, net)
