# SPDX-License-Identifier: Apache-2.0
"""What open pages cost: processor time of gtmd's control thread without a stream, and with 200 over TLS, each with a connection and
a handshake of its own. The sender's time includes that of the kernel's loopback, which also does the receiver's part."""
import contextlib
import http.client
import json
import selectors
import socket
import ssl
import time

import common
import servers
from common import BUILD, ROOT

PAGES = 200
BAR_MS = 5
READINGS = 100
API_PORT = 7443
REGIONS = ("us-east", "eu-west", "ap-south", "sa-east", "us-west")
# endpoints, seconds between changes (None: a calm day), is it held to the bar
CASES = [(15, None, True), (15, 3, True), (10_000, None, True), (10_000, 3, True), (100_000, None, False), (100_000, 3, False),
         (15, 1, True), (15, 0.02, True)]


def intent(endpoints):
    """Pools of five endpoints, one in each region, each with a policy and a name. Nothing is checked: that is another thread's."""
    pools = range(endpoints // len(REGIONS))
    lines = ["rules: [{name: none, kind: answers_left, min: 0}]", "regions:"]
    lines += [f"  - {{name: {region}, location: [{10 * r}, {30 * r}]}}" for r, region in enumerate(REGIONS)] + ["pools:"]
    for p in pools:
        each = (f"{{name: e{r}, region: {region}, addresses: [10.{r}.{p >> 8}.{p & 255}]}}" for r, region in enumerate(REGIONS))
        lines.append(f"  - {{name: p{p}, endpoints: [{', '.join(each)}]}}")
    lines += ["policies:"] + [f"  - {{name: p{p}, pool: p{p}, steer: failover, order: [{', '.join(REGIONS)}]}}" for p in pools]
    lines += ["zones:", "  - name: page.example", "    file: page.zone", "    names:"]
    return "\n".join(lines + [f"      - {{name: n{p}, types: [A], policy: p{p}}}" for p in pools]) + "\n"


class Node:
    def __init__(self, folder, certs, address, endpoints):
        folder.mkdir()
        self.socket, self.address, self.endpoints, self.drained = folder / "api.sock", address, endpoints, False
        (folder / "cluster.yaml").write_text(intent(endpoints))
        (folder / "page.zone").write_text(servers.SOA)
        (folder / "node.yaml").write_text(
            f"node: {{name: bench, region: us-east}}\ndata_dir: {folder}/data\ncluster_file: cluster.yaml\ngeo: {{databases: []}}\n"
            f"dns: {{listen: [{{address: {address}, port: 5353}}], threads: 1}}\n"
            f"api: {{socket: {self.socket}, listen: \"{address}:{API_PORT}\", "
            f"tls: {{ca: {certs}/ca.pem, cert: {certs}/bench.pem, key: {certs}/bench.key}}}}\n")
        self.process = common.Process("gtmd", [BUILD / "bin" / "gtmd", "--config", "node.yaml"], folder, core=0)

    def ask(self, method, path, body=None):
        with contextlib.closing(http.client.HTTPConnection("localhost")) as con:
            con.sock = common.unix_socket(self.socket, 30)
            con.request(method, "/api/v1" + path, json.dumps(body) if body else None)
            reply = con.getresponse()
            text = reply.read()
        if reply.status != 200:
            raise common.Unable(f"{method} {path}: {text[:300]}")
        return json.loads(text)["item"]

    def serves(self):
        if not self.process.alive():
            raise common.Unable(f"gtmd has ended: {self.process.log_tail()}")
        return self.socket.exists() and self.ask("GET", "/status")["state"] == "serving"

    def change(self):
        self.drained = not self.drained
        self.ask("PUT", "/pools/p0/endpoints/e0/admin", {"state": "drain" if self.drained else "auto", "reason": "bench"})

    def control_ms(self):
        """The control thread is the first of the process."""
        with open(f"/proc/{self.process.pid}/task/{self.process.pid}/schedstat", encoding="ascii") as f:
            return int(f.read().split()[0]) / 1e6


def context_of(certs):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.load_verify_locations(certs / "ca.pem")
    context.load_cert_chain(certs / "page.pem", certs / "page.key")
    return context


class Pages(contextlib.ExitStack):
    def __init__(self):
        super().__init__()
        self.selector = self.enter_context(selectors.DefaultSelector())
        self.overviews = self.octets = 0

    def open(self, node, certs):
        context = context_of(certs)
        for _ in range(PAGES):
            page = self.enter_context(context.wrap_socket(socket.create_connection((node.address, API_PORT), 30)))
            page.sendall(b"GET /api/v1/events HTTP/1.1\r\nHost: gtm\r\nAccept: text/event-stream\r\n\r\n")
            if not page.recv(1 << 16).startswith(b"HTTP/1.1 200"):
                raise common.Unable("a stream was refused")
            page.setblocking(False)
            self.selector.register(page, selectors.EVENT_READ)

    def read(self, until):
        """Returns when the last overview came, or None."""
        last = None
        while (left := until - time.monotonic()) > 0:
            for key, _ in self.selector.select(left):
                with contextlib.suppress(ssl.SSLWantReadError):
                    while data := key.fileobj.recv(1 << 16):
                        self.octets += len(data)
                        self.overviews += data.count(b"event: overview")
                        last = time.monotonic() if b"AdminChanged" in data else last
                    raise common.Unable("a stream has ended")
        return last


def health_view_ms(node, certs):
    """What it costs the control thread when one page reads its Health view again."""
    with contextlib.closing(http.client.HTTPSConnection(node.address, API_PORT, context=context_of(certs))) as con:
        con.connect()
        before = node.control_ms()
        for path in ("/health/votes?limit=100" + ("&only=unwell" if node.endpoints > 50 else ""), "/pools?limit=100") * READINGS:
            con.request("GET", "/api/v1" + path)
            reply = con.getresponse()
            if reply.read() and reply.status != 200:
                raise common.Unable(f"GET {path}: {reply.status}")
        return (node.control_ms() - before) / READINGS


def measure(node, pages, every_s, seconds):
    """ms of the control thread a second; and from each order until the last page had its event, in ms."""
    end = time.monotonic() + (seconds / 3 if pages.selector.get_map() else 1)
    while (now := time.monotonic()) < end:  # what gtmd has saved up for a burst is not the steady state
        if every_s:
            node.change()
        pages.read(now + (every_s or 1))
    pages.overviews = pages.octets = 0
    began, before, delays = time.monotonic(), node.control_ms(), []
    while (now := time.monotonic()) < began + seconds:
        if every_s:
            node.change()
        last = pages.read(now + (every_s or seconds))
        delays += [(last - now) * 1000] if last and every_s >= 3 else []
    return (node.control_ms() - before) / (time.monotonic() - began), delays


def run(options, report, scratch, net):
    seconds = round(options.seconds * 20)
    for words in (["ca"], ["node", "us-east", "bench"], ["user", "viewer", "page"]):
        common.run_lines([ROOT / "deploy" / "make-certs", *words, "-d", scratch], 60)
    rows = []
    for n, (endpoints, every_s, held) in enumerate(CASES):
        what = f"{endpoints:,} endpoints, " + (f"a change every {every_s} s" if every_s else "calm")
        common.say(f"page: {what}")
        node = Node(scratch / str(n), scratch, net.address, endpoints)
        try:
            common.wait_for(node.serves, "gtmd serves", 120, 0.2)
            with Pages() as pages:
                alone, _ = measure(node, pages, every_s, seconds)
                pages.open(node, scratch)
                watched, delays = measure(node, pages, every_s, seconds)
            view_ms = health_view_ms(node, scratch)
        finally:
            node.process.stop()
        each = {"overviews_per_s": pages.overviews / PAGES / seconds, "bytes_per_s": pages.octets / PAGES / seconds}
        report.json(bench="page", endpoints=endpoints, change_every_s=every_s, pages=PAGES, alone_ms_per_s=alone, watched_ms_per_s=watched,
                    slowest_ms=max(delays, default=None), health_view_ms=view_ms, **each)
        rows.append([what, f"{alone:.2f}", f"{watched:.2f}", f"{watched - alone:.2f}", f"{each['overviews_per_s']:.2f}",
                     f"{each['bytes_per_s']:,.0f}", f"{max(delays):.0f}" if delays else "-", f"{view_ms:.2f}"])
        if held:
            report.bar(f"{PAGES} pages, {what}", f"{watched - alone:.2f} ms/s", watched - alone < BAR_MS, f"< {BAR_MS} ms/s")
    report.table(f"The control thread with {PAGES} open pages over TLS, ms of processor time a second",
                 ["", "no page", f"{PAGES} pages", "their cost", "overviews/s", "bytes/s a page", "order → last page, max ms",
                  "one reading of Health, ms"], rows,
                 [f"{seconds} s each, on a standalone node. A change is an order. The cost is that of the stream, which is all that the "
                  "Overview needs. Other views also read their own routes, when their subject changes and once a minute."])
