# SPDX-License-Identifier: Apache-2.0
"""Endpoints whose addresses are looked up: a name server whose records a test changes, and a configuration that uses it."""
import collections
import contextlib
import http.client
import socketserver
import threading

import dns.flags
import dns.message
import dns.query
import dns.rcode
import dns.rdatatype
import dns.rrset
import dns.zone

from dnssec_check import types_of
from harness import DNS_PORT, METRICS_PORT, NO_RULES, WEB_PORT, ZONE, address, gtmd, problems_of, webs

ALLOWED = "allow_networks: [127.0.0.0/8]"
US, EU = "lb-us.example.net", "lb-eu.example.net"
SOA = "ns.example.net. hostmaster.example.net. 1 60 60 60 0"


class Names:
    """Answers from `records` over UDP and TCP, as a resolver or as the server of example.net. With `trouble` it answers nothing
    ("silent"), without records ("empty"), with an RCODE ("SERVFAIL"), with half a reply ("garbage"), or as a server that does not
    recurse: with the root's name server ("referral") or with nothing at all ("lame")."""

    def __init__(self, at=None, port=DNS_PORT, ttl=1):
        self.at, self.port, self.ttl = at or address(53), port, ttl
        self.records, self.trouble, self.asked = {}, None, collections.Counter()
        self.additional = True  # the addresses of SRV targets come along
        self.delays_s = {}      # by name, of each reply over UDP
        self.servers = []
        self.resolver = f'resolver: ["{self.at}:{port}"]\n'

    def set(self, name, rtype, *values):
        """A value may be a function, which returns the values of one answer."""
        self.records[name.lower(), rtype] = values

    def rrsets(self, name, rtype):
        values = self.records.get((name, rtype), ())
        values = values[0]() if values and callable(values[0]) else values
        return [dns.rrset.from_text_list(name + ".", self.ttl, "IN", rtype, values)] if values else []

    def reply(self, wire, most):
        query = dns.message.from_wire(wire)
        name, rtype = query.question[0].name.to_text(True).lower(), dns.rdatatype.to_text(query.question[0].rdtype)
        reply, trouble = dns.message.make_response(query, recursion_available=True), self.trouble
        reply.flags |= dns.flags.AA
        if trouble in (None, "garbage"):
            reply.answer = self.rrsets(name, "CNAME") or self.rrsets(name, rtype)
            reply.set_rcode(dns.rcode.NOERROR if reply.answer or any(n == name for n, _ in self.records) else dns.rcode.NXDOMAIN)
            for srv in reply.answer[0] if reply.answer and reply.answer[0].rdtype == dns.rdatatype.SRV and self.additional else ():
                reply.additional += self.rrsets(srv.target.to_text(True), "A")
        elif trouble.isupper():
            reply.set_rcode(dns.rcode.from_text(trouble))
        if trouble in ("referral", "lame"):
            reply.flags &= ~dns.flags.AA & ~(dns.flags.RA if trouble == "lame" else 0)
            reply.authority = [dns.rrset.from_text(".", 60, "IN", "NS", "root.example.net.")] if trouble == "referral" else []
        elif not reply.answer:
            reply.authority = [dns.rrset.from_text("example.net.", 0, "IN", "SOA", SOA)]
        self.asked[name, rtype] += 1
        if len(wire := reply.to_wire(max_size=65535)) > most:
            reply.answer, reply.additional, reply.flags = [], [], reply.flags | dns.flags.TC
            return reply.to_wire()
        return None if trouble == "silent" else wire[:-3] if trouble == "garbage" else wire

    def start(self):
        names = self

        class Udp(socketserver.BaseRequestHandler):
            def handle(self):
                wire = names.reply(self.request[0], 1232)
                delay_s = names.delays_s and names.delays_s.get(dns.message.from_wire(self.request[0]).question[0].name.to_text(True))
                if wire and delay_s:
                    threading.Timer(delay_s, self.send, [wire]).start()
                elif wire:
                    self.send(wire)

            def send(self, wire):
                with contextlib.suppress(OSError):  # the server may have stopped
                    self.request[1].sendto(wire, self.client_address)

        class Tcp(socketserver.StreamRequestHandler):
            def handle(self):
                while (head := self.rfile.read(2)) and (wire := names.reply(self.rfile.read(int.from_bytes(head)), 65535)):
                    self.wfile.write(len(wire).to_bytes(2) + wire)

        class Streams(socketserver.ThreadingTCPServer):
            allow_reuse_address = daemon_threads = True

        self.servers = [socketserver.UDPServer((self.at, self.port), Udp), Streams((self.at, self.port), Tcp)]
        for server in self.servers:
            threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def stop(self):
        for server in self.servers:
            server.shutdown()
            server.server_close()
        self.servers = []

    __enter__ = start

    def __exit__(self, *exc):
        self.stop()


def intent(us=f"host: {US}, resolve: true", eu=f"host: {EU}, resolve: true", monitor="", zone="", names="", allowed=ALLOWED):
    """The apex and a wildcard prefer the endpoint `us`, and fail over to `eu`."""
    return NO_RULES + f"""\
regions: [{{name: us-east, location: [38.9, -77.0]}}, {{name: eu-west, location: [53.3, -6.3]}}, {{name: ap-south, location: [1.3, 103.8]}}]
monitors: [{{name: web, kind: http, port: {WEB_PORT}, interval: 200ms, timeout: 1s, fall: 5, rise: 1{monitor}}}]
pools:
  - name: www
    monitors: [web]
    flap: {{half_life: 0s}}
    failback: {{hold: 0s, ramp: 0s}}
    endpoints:
      - {{name: us, region: us-east, {us}{", " + allowed if "addresses" not in us else ""}}}
      - {{name: eu, region: eu-west, {eu}{", " + allowed if "addresses" not in eu else ""}}}
policies: [{{name: first, pool: www, steer: failover, order: [us-east, eu-west], ttl: 1s}}]
zones:
  - name: example.com
    file: example.com.zone
{zone}    names:
      - {{name: "@", types: [A, AAAA], policy: first}}
      - {{name: "*.any", types: [A, AAAA], policy: first}}
{names}"""


def at(*numbers):
    return sorted(address(n) for n in numbers)


@contextlib.contextmanager
def balancers(records=True):
    """The name server, and web servers by the last number of their address: 11 and 12 are `us`, 15 is `eu`."""
    with Names() as names, webs(*(address(n) for n in range(11, 16))) as servers:
        names.webs = dict(zip(range(11, 16), servers))
        if records:
            names.set(US, "A", *at(11, 12))
            names.set(EU, "A", *at(15))
        yield names


def node_with(names, text, zone=""):
    return gtmd(text, zones={"example.com.zone": ZONE + zone}, node=names.resolver)


def resolved(node, endpoint="us"):
    return node.get(f"/pools/www/endpoints/{endpoint}").item["resolved"]


def states(node, endpoint="us"):
    return {a["address"]: a["state"] for a in resolved(node, endpoint)["addresses"]}


def trouble_of(node, endpoint="us", name="NameNotResolved"):
    """The problem's text, or ""."""
    return next((p["detail"] for p in problems_of(node) if (p["name"], p["subject"]) == (name, f"endpoint/www/{endpoint}")), "")


def is_ready(node):
    with contextlib.closing(http.client.HTTPConnection(node.address, METRICS_PORT, timeout=10)) as con:
        con.request("GET", "/readyz")
        return con.getresponse().status == 200


def transferred_types(node, judge):
    """The types of the apex's addresses in a transfer, whose proof must list the same ones. None: the transfer was refused."""
    try:
        zone = dns.zone.from_xfr(dns.query.xfr(node.address, "example.com", port=DNS_PORT, relativize=False, lifetime=30), relativize=False)
    except dns.query.TransferError:
        return None
    rrsets = [zone.find_rrset(name, one.rdtype, one.covers) for name, one in zone.iterate_rdatasets()]
    for rrset in (r for r in rrsets if r.rdtype != dns.rdatatype.RRSIG):
        judge.signed(rrset, rrsets)
    proof, = [p for r in rrsets if r.rdtype in (dns.rdatatype.NSEC, dns.rdatatype.NSEC3) for p in r if dns.rdatatype.SOA in types_of(p)]
    found = [t for t in (dns.rdatatype.A, dns.rdatatype.AAAA) if zone.get_rdataset(zone.origin, t)]
    assert set(found) == set(types_of(proof)) & {dns.rdatatype.A, dns.rdatatype.AAAA}
    return [t.name for t in found]
