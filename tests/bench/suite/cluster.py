# SPDX-License-Identifier: Apache-2.0
"""Six gtmd and three etcd members on loopback: from an event to the new answer on every node.

verdict   the leader's decision (the time in its verdict) → the new answer, on each node
killed    a web server stops (connections refused) → the first clean answer on each node; hung: it accepts and is silent
region    a region is lost with the gtmd that leads and the etcd member that leads
leader    the leading gtmd is killed → the next one has written a view
rest      memory and processor time of a node, etcd's writes, when nothing happens

The health checks have an interval of 500 ms, a time-out of 500 ms and fall: 2. A verdict waits until a majority of etcd's members
has it on disk, so the part prints etcd's fsync times too. The manual's figure for a shared disk had a loop of `dd conv=fsync`
beside it, once with etcd on that disk and once with etcd in memory.
"""
import base64
import collections
import http.client
import json
import os
import random
import re
import selectors
import signal
import socket
import sys
import time

import common
from common import BUILD, ROOT

os.environ["GTM_BUILD"] = str(BUILD)
sys.path.insert(0, str(ROOT / "tests" / "e2e" / "harness"))

NAME = "first.example.com"
ORDER = ("us-east", "eu-west", "ap-south")
BARS = {"killed": (0.15, 0.8), "hung": (0.9, 1.6)}
LITERATURE = ("Measured elsewhere on this kind of machine, one server each (median / max): killed: PowerDNS at its fastest, "
              "undamped, 0.40 / 0.76 s; gdnsd at its fastest 1.50 / 2.86 s. Hung: PowerDNS 1.54 / 1.84 s; gdnsd "
              "2.14 / 3.42 s.")


class Watcher:
    """Asks nodes all the time, each from a socket of its own."""

    def __init__(self, nodes, name=NAME):
        import dns.message  # pylint: disable=import-outside-toplevel
        from harness import DNS_PORT  # pylint: disable=import-outside-toplevel
        self.query = dns.message.make_query(name, "A").to_wire()
        self.nodes, self.port = list(nodes), DNS_PORT

    def until(self, address, deadline_s=20.0):
        """{node: Unix time of its first answer that is just this address}."""
        wanted = socket.inet_aton(address)
        seen, poll = {}, selectors.DefaultSelector()
        try:
            for node in self.nodes:
                sock = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
                sock.connect((node.address, self.port))
                sock.setblocking(False)
                poll.register(sock, selectors.EVENT_READ, node)
                self.send(sock)
            end = time.monotonic() + deadline_s
            while len(seen) < len(self.nodes):
                if time.monotonic() > end:
                    missing = [n.name for n in self.nodes if n.name not in seen]
                    raise common.Unable(f"no answer with {address} from {', '.join(missing)} within {deadline_s:.0f} s")
                ready = poll.select(0.2)
                for key, _ in ready:
                    self.take(key.fileobj, key.data, wanted, seen)
                if not ready:  # lost, or a node that is away: ask again
                    for key in poll.get_map().values():
                        if key.data.name not in seen:
                            self.send(key.fileobj)
            return seen
        finally:
            for key in list(poll.get_map().values()):
                key.fileobj.close()
            poll.close()

    def send(self, sock):
        try:
            sock.send(self.query)
        except OSError:
            pass

    def take(self, sock, node, wanted, seen):
        try:
            reply = sock.recv(512)
        except OSError:
            return
        if node.name in seen:
            return
        # one question, one answer: its address is before the OPT record (11 octets) or at the end
        if reply[6:8] == b"\x00\x01" and wanted in reply[12:]:
            seen[node.name] = time.time()
        else:
            self.send(sock)


def world(options):  # pylint: disable=unused-argument
    """The cluster of the end-to-end tests with the checks of the bars."""
    import cluster_harness  # pylint: disable=import-outside-toplevel
    import harness  # pylint: disable=import-outside-toplevel
    text = harness.cluster().replace("interval: 200ms, fall: 2, rise: 2",
                                     "interval: 500ms, timeout: 500ms, fall: 2, rise: 2")
    if "interval: 500ms" not in text:
        raise common.Unable("the harness's monitor is another")
    return cluster_harness, text


def back(c):
    c.webs["us-east"].set("ok")
    Watcher(c.running()).until(c.place.web("us-east"))


def breakages(c, options, report):
    rows = []
    rounds = 5 if options.quick else 30
    draw = random.Random(1)
    for how, behaviour in (("killed", "stopped"), ("hung", "hang")):
        first, last = [], []
        for _ in range(rounds):
            back(c)
            time.sleep(0.3 + draw.random() * 0.5)  # any moment between two checks
            began = time.time()
            c.webs["us-east"].set(behaviour)
            seen = Watcher(c.nodes).until(c.place.web("eu-west"))
            first.append(min(seen.values()) - began)
            last.append(max(seen.values()) - began)
        back(c)
        s = common.spread(last)
        rows.append([f"web server {how}", rounds, f"{common.spread(first)['median']:.2f}", f"{s['median']:.2f}",
                     f"{s['max']:.2f}"])
        report.json(bench="cluster", event=how, rounds=rounds, first_median_s=common.spread(first)["median"],
                    median_s=s["median"], max_s=s["max"])
        median, most = BARS[how]
        report.bar(f"web server {how}, all six nodes", f"{s['median']:.2f} / {s['max']:.2f} s",
                   s["median"] <= median and s["max"] <= most, f"≤ {median} / {most} s")
    return rows


def revision(c):
    return int(c.etcd.members[0].status()["header"]["revision"])


def verdicts(c, start):
    """(Unix time, health of www-us-east) of every verdict on www since the revision, from etcd's own history."""
    member, end = c.etcd.members[0], revision(c)
    key = base64.b64encode(b"/gtm/v1/verdict/www").decode()
    con = http.client.HTTPConnection(member.address, 2379, timeout=10)
    found = []
    try:
        con.request("POST", "/v3/watch", json.dumps({"create_request": {"key": key, "start_revision": start}}))
        reply = con.getresponse()
        con.sock.settimeout(1.0)
        while True:
            events = json.loads(reply.readline())["result"]
            for event in events.get("events", []):
                doc = json.loads(base64.b64decode(event["kv"]["value"]))
                found.append((doc["at"] / 1000.0, doc["e"]["www-us-east"]["4"]["h"]))
                if int(event["kv"]["mod_revision"]) >= end:
                    return found
    except TimeoutError:
        return found
    finally:
        con.close()


def metrics_of(member):
    con = http.client.HTTPConnection(member.address, 2379, timeout=10)
    try:
        con.request("GET", "/metrics")
        return con.getresponse().read().decode()
    finally:
        con.close()


def fsyncs(c):
    """How many of the members' writes to their logs took at most so many ms: a verdict waits for those of a majority."""
    counts = collections.Counter()
    for member in c.etcd.members:
        for bound, count in re.findall(r'wal_fsync_duration_seconds_bucket{le="(.*)"} (.*)', metrics_of(member)):
            counts[float(bound) * 1000] += float(count)
    return counts


def decisions(c, options, report):
    synced = fsyncs(c)
    start = revision(c) + 1
    flips = []
    for _ in range(10 if options.quick else 100):
        for behaviour, region in (("stopped", "eu-west"), ("ok", "us-east")):
            began = time.time()
            c.webs["us-east"].set(behaviour)
            flips.append((began, "down" if behaviour == "stopped" else "up",
                          Watcher(c.nodes).until(c.place.web(region))))
    synced = fsyncs(c) - synced
    disk = [min(bound for bound, count in synced.items() if count >= part * max(synced.values())) for part in (0.5, 0.99, 1)]
    made = verdicts(c, start)
    ms = []
    for began, health, seen in flips:
        at = next((t for t, h in made if t >= began - 0.001 and h == health), None)
        if at is not None:
            ms += [(t - at) * 1000 for t in seen.values()]
    if len(ms) < len(flips):
        raise common.Unable("the verdicts of most flips were not found")
    p50, p99 = common.percentile(ms, 50), common.percentile(ms, 99)
    report.json(bench="cluster", event="verdict", flips=len(flips), answers=len(ms), p50_ms=p50, p99_ms=p99, max_ms=max(ms),
                fsync_p99_ms=disk[1])
    report.bar("verdict in the leader → new answer on each node, through etcd", f"p99 {p99:.1f} ms", p99 <= 50, "≤ 50 ms")
    report.table("From the leader's verdict to the new answer, over all nodes", ["", "answers", "p50 ms", "p99 ms", "max ms"],
                 [["verdict → answer", len(ms), f"{p50:.1f}", f"{p99:.1f}", f"{max(ms):.1f}"],
                  ["of that: etcd's fsync", "", *(f"≤ {bound:.0f}" for bound in disk)]])


def view(c):
    for member in c.etcd.members:
        if member.process is not None and member.healthy():
            text = c.etcd.get("view/rev")
            return json.loads(text) if text else {}
    return {}


def lead_from(c, region):
    """etcd's leader into the region, too."""
    member = c.etcd.members[ORDER.index(region)]
    leader = common.wait_for(c.etcd.leader, "etcd has a leader")
    if leader is not member:
        c.etcd.ctl("move-leader", f"{int(member.status()['header']['member_id']):x}")
        common.wait_for(lambda: c.etcd.leader() is member, f"{member.name} leads etcd")


def lost_regions(c, options, report, text):
    rows, times = [], []
    for _ in range(2 if options.quick else 6):
        lost = common.wait_for(c.leader, "a node leads").region
        rest = [r for r in ORDER if r != lost]
        c.apply(text.replace("order: [us-east, eu-west, ap-south]", f"order: [{lost}, {rest[0]}, {rest[1]}]"))
        c.wait_healthy()
        lead_from(c, lost)
        others = [n for n in c.nodes if n.region != lost]
        Watcher(others).until(c.place.web(lost))
        began = time.time()
        c.webs[lost].set("stopped")
        for node in c.region(lost):
            node.signal(signal.SIGKILL)
        c.etcd.members[ORDER.index(lost)].signal(signal.SIGKILL)
        times.append(max(Watcher(others).until(c.place.web(rest[0])).values()) - began)
        for node in c.region(lost):
            node.kill()
        c.etcd.members[ORDER.index(lost)].kill()
        common.wait_for(lambda: any(n.mode() == "lead" for n in others), "another leads")
        c.start_region(lost)
        c.wait_healthy()
    s = common.spread(times)
    rows.append(["region with both leaders lost", len(times), "", f"{s['median']:.2f}", f"{s['max']:.2f}"])
    report.json(bench="cluster", event="region", rounds=len(times), median_s=s["median"], max_s=s["max"])
    report.bar("region with both leaders lost, median", f"{s['median']:.2f} s", s["median"] <= 2, "≤ 2 s")
    return rows


def next_leaders(c, options, report):
    times = []
    for _ in range(2 if options.quick else 6):
        leader = common.wait_for(c.leader, "a node leads")
        fence = view(c).get("fence", 0)
        began = time.time()
        leader.signal(signal.SIGKILL)
        common.wait_for(lambda f=fence: view(c).get("fence", 0) > f, "the next leader has written", every_s=0.01)
        times.append(time.time() - began)
        leader.kill()
        leader.spawn_only()
        common.wait_for(leader.up, "it is up again")
    s = common.spread(times)
    report.json(bench="cluster", event="leader", rounds=len(times), median_s=s["median"], max_s=s["max"])
    return [["leader killed → the next has written", len(times), "", f"{s['median']:.2f}", f"{s['max']:.2f}"]]


def at_rest(c, options, report):
    seconds = 5 if options.quick else 20
    time.sleep(2)
    first, began = revision(c), time.monotonic()
    cpu = [common.cpu_ns([n.process.pid]) for n in c.nodes]
    time.sleep(seconds)
    took = time.monotonic() - began
    share = [(common.cpu_ns([n.process.pid]) - before) / 1e7 / took for n, before in zip(c.nodes, cpu)]
    writes = (revision(c) - first) / took
    rss = [common.status_kb(n.process.pid, "VmRSS") / 1024 for n in c.nodes]
    report.json(bench="cluster", event="rest", writes_per_s=writes, cpu_percent=max(share), rss_mib=max(rss))
    report.table("A cluster at rest", ["", "figure"],
                 [["etcd's writes a second", f"{writes:.2f}"], ["processor time of the busiest node", f"{max(share):.2f} %"],
                  ["memory of the largest node (no country database)", f"{max(rss):.1f} MiB"]])


def run(options, report, scratch, net):  # pylint: disable=unused-argument
    harness, text = world(options)
    with harness.Cluster(nodes=2) as c:
        c.apply(text)
        c.wait_healthy()
        c.wait_leader()
        at_rest(c, options, report)
        decisions(c, options, report)
        rows = breakages(c, options, report)
        rows += next_leaders(c, options, report)
        rows += lost_regions(c, options, report, text)
        report.table("From an event to the first clean answer on every node, seconds",
                     ["event", "times", "first node, median", "every node, median", "max"], rows, [LITERATURE])
