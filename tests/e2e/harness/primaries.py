# SPDX-License-Identifier: Apache-2.0
"""Primaries from which gtmd takes zones as a secondary: real ones, and one that lies."""
import base64
import contextlib
import signal
import socket
import struct
import threading

import dns.flags
import dns.message
import dns.name
import dns.query
import dns.rcode
import dns.rdatatype
import dns.rrset

import dns_peers
from dns_peers import BIND_PORT
from harness import DNS_PORT, ZONE, address, cluster, gtmd

KEY = "transfer.example"
SECRET = base64.b64encode(b"a secret of thirty-two octets...").decode()


def quoted(origin):
    return origin.replace("\\", "\\\\")


class Primary:
    """Mixed into a peer: whoever has the key may transfer; gtmd is told of changes."""

    def change(self, origin, text):
        at = list(self.zones).index(origin)
        (self.dir / f"{at}.zone.new").write_text(text)
        (self.dir / f"{at}.zone.new").replace(self.dir / f"{at}.zone")
        self.process.send_signal(signal.SIGHUP)


class Knot(Primary, dns_peers.Knot):
    def configure(self):
        (self.dir / "db").mkdir()
        lines = ["server:", f"  rundir: {self.dir}", f"  listen: {self.address}@{self.port}", "  udp-workers: 1",
                 "  tcp-workers: 1", "  background-workers: 2", "log:", "  - target: stderr", "    any: info", "database:",
                 f"  storage: {self.dir}/db", "key:", f"  - id: {KEY}", "    algorithm: hmac-sha256",
                 f"    secret: {SECRET}", "remote:", "  - id: gtm", f"    address: {address(1)}@{DNS_PORT}",
                 f"    via: {self.address}", f"    key: {KEY}", "acl:", "  - id: read", f"    key: {KEY}",
                 "    action: transfer", "template:", "  - id: default", f"    storage: {self.dir}", "    zonefile-sync: -1",
                 "    zonefile-load: difference", "    journal-content: changes", "    acl: read", "    notify: gtm", "zone:"]
        for i, origin in enumerate(self.zones):
            lines += [f"  - domain: \"{quoted(origin)}\"", f"    file: {i}.zone"]
        (self.dir / "knot.conf").write_text("\n".join(lines) + "\n")


def intent(origins, primaries, key=f", key: {KEY}", names=""):
    """cluster() with zones that come from primaries."""
    peers = ", ".join(f"{{address: {p}, port: {BIND_PORT if p == '127.0.0.1' else DNS_PORT}{key}}}" for p in primaries)
    text = cluster() + "".join(f"  - name: \"{quoted(o)}\"\n    primaries: [{peers}]\n"
                               f"    transfer: [{{networks: [127.0.0.0/8]}}]\n{names}" for o in origins)
    return text + f"keys:\n  - {{name: {KEY}, secret: {{file: transfer.key}}}}\n"


def secondary(text, secret=SECRET):
    return gtmd(text, zones={"example.com.zone": ZONE, "transfer.key": secret + "\n"})


@contextlib.contextmanager
def running(peer):
    try:
        yield peer.start()
    finally:
        peer.stop()


def serial(node, origin):
    item = node.get("/zones/" + origin).item
    return item["serial"] if item["role"] == "secondary" and item["state"] == "serving" else None


def small(number, more=""):
    return (f"$TTL 60\n@ SOA ns a.b {number} 2 1 6 60\n@ NS ns\nns A 192.0.2.53\nquote MX 1 a\\034b\n{more}"
            + "".join(f"n{i} A 192.0.2.{i}\n" for i in range(50)))


class Liar(threading.Thread):
    """A primary of a.test that answers the SOA by UDP and TCP, and transfers as `how` says."""

    def __init__(self, how, host=2):
        super().__init__(daemon=True)
        self.how = how
        self.address = address(host)
        self.asked = 0
        self.number = 5
        self.udp = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.udp.settimeout(0.05)
        self.udp.bind((self.address, DNS_PORT))
        self.answers = threading.Thread(target=self.answer_udp, daemon=True)
        self.tcp = socket.create_server((self.address, DNS_PORT))
        self.ended = False

    def soa(self, number=None):
        return dns.rrset.from_text("a.test.", 60, "IN", "SOA", f"ns.a.test. a.b. {number or self.number} 2 1 600 60")

    def run(self):
        self.answers.start()
        with contextlib.suppress(OSError):
            while not self.ended:
                con, _ = self.tcp.accept()
                threading.Thread(target=self.serve, args=(con,), daemon=True).start()

    def answer_udp(self):
        while not self.ended:
            with contextlib.suppress(TimeoutError):
                wire, peer = self.udp.recvfrom(4096)
                reply = dns.message.make_response(dns.message.from_wire(wire))
                reply.flags |= dns.flags.AA
                reply.answer = [self.soa()]
                self.udp.sendto(reply.to_wire(), peer)

    def serve(self, con):
        with contextlib.suppress(OSError), con:
            size = struct.unpack("!H", con.recv(2))[0]
            query = dns.message.from_wire(con.recv(size))
            self.asked += 1
            if self.how == "hangs up":
                return
            for records_of_one in self.messages(query.question[0].rdtype == dns.rdatatype.IXFR):
                reply = dns.message.make_response(query)
                reply.flags |= dns.flags.AA
                reply.answer = records_of_one
                if self.how == "another id":
                    reply.id ^= 1
                if self.how == "another question":
                    reply.question[0].name = dns.name.from_text("b.test.")
                wire = reply.to_wire(max_size=65535)
                if self.how == "octets too many":
                    wire = wire[:-3]
                con.sendall(struct.pack("!H", len(wire)) + wire)
            if self.how == "silent":
                con.settimeout(100)
                con.recv(1)

    def messages(self, differences):
        rr = dns.rrset.from_text
        ns = rr("a.test.", 60, "IN", "NS", "ns.a.test.")
        host = rr("ns.a.test.", 60, "IN", "A", "192.0.2.1")
        if self.how == "endless":
            yield [self.soa(), ns, host]
            for i in range(10 ** 9):
                yield [rr(f"n{i}-{k}.a.test.", 60, "IN", "TXT", "x" * 200) for k in range(200)]
        elif self.how == "cut off":
            yield [self.soa(), ns, host]
        elif self.how == "silent":
            yield [self.soa(), ns]
        elif self.how == "another end":
            yield [self.soa(), ns, host, self.soa(6)]
        elif self.how == "no SOA":
            yield [ns, host]
        elif differences and self.how == "differences of another version":
            yield [self.soa(), self.soa(3), self.soa(), self.soa()]
        elif differences and self.how == "differences that leave no zone":
            yield [self.soa(), self.soa(5), ns, self.soa(), self.soa()]
        elif self.how == "no zone":
            yield [self.soa(), host, self.soa()]
        else:
            yield [self.soa(), ns, host, self.soa()]

    def close(self):
        self.ended = True
        self.answers.join()
        self.udp.close()
        self.tcp.shutdown(socket.SHUT_RDWR)
        self.tcp.close()


@contextlib.contextmanager
def following(liar):
    """A gtmd that takes a.test from this primary."""
    liar.start()
    with contextlib.closing(liar), secondary(intent(["a.test."], [liar.address], key="")) as node:
        yield node
