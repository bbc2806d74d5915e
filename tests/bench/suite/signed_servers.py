# SPDX-License-Identifier: Apache-2.0
"""The servers of servers.py with signed zones, each with one ECDSA P-256 key a zone, and how their answers are checked.

geo.example has the 100,001 names that lead to the nearest region; static.example (NSEC) and hashed.example (NSEC3) have
100,000 address records each.
"""
import os
import shutil
import sys
import tempfile

import dns.exception
import dns.message
import dns.rdatatype

import common
import dnsbench
import geography
import servers
from common import BUILD, REGIONS
from geography import GEO, STATIC

sys.path.insert(0, str(common.ROOT / "tests" / "e2e" / "harness"))

import dnssec_check  # noqa: E402

HASHED = "hashed.example"
LONG_S = 10 * 365 * 86400  # of the signatures in files that are kept
MADE = "gtm_dnssec_signatures_made_total"
PRESENT = 'gtm_dnssec_signatures{state="present"}'
UNSIGNED = "gtm_dnssec_unsigned_answers_total"


def records(count):
    return "$TTL 60\n" + servers.SOA + "".join(f"s{i} A {servers.STATIC_ADDRESS}\n" for i in range(count))


def bind_key(folder, zone):
    """The path of a new key's files, without their endings."""
    return folder / common.run_lines(["dnssec-keygen", "-q", "-K", folder, "-a", "ECDSAP256SHA256", "-f", "KSK", zone], 30).strip()


def signzone(folder, zone, source, target, *more):
    """The command line that signs a file with the one key in a folder, without checking the result."""
    return ["dnssec-signzone", "-q", "-P", "-S", "-z", "-K", folder, "-d", folder, "-e", f"+{LONG_S}", "-o", zone, "-f", target, *more, source]


def signed_file(zone, text, *more):
    """For servers that are given their zones signed. Made once, under build/bench/."""
    path = common.BENCH / f"signed-{zone}-{len(text)}.zone"
    if not path.exists():
        common.say(f"signing {zone} for the peers (once)")
        with tempfile.TemporaryDirectory(dir=common.BENCH) as name:
            folder = common.BENCH / name
            (folder / "plain").write_text(text, encoding="ascii")
            bind_key(folder, zone)
            common.run_lines(signzone(folder, zone, folder / "plain", folder / "signed", *more), 1800)
            os.rename(folder / "signed", path)
    return path


def ask(server, wire, source="0.0.0.0", timeout_s=2.0):
    """The reply, or None."""
    try:
        return dns.message.from_wire(dnsbench.ask(server, source, wire, timeout_s))
    except (OSError, dns.exception.DNSException):
        return None


def question(name, rtype="A", subnet=None):
    return geography.query(name, subnet, edns=geography.DO, rtype=dns.rdatatype.from_text(rtype))


def is_signed(reply):
    return reply is not None and any(s.rdtype == dns.rdatatype.RRSIG for s in reply.answer)


def wait_signed(server, name, deadline_s, every_s=0.2):
    """The first signed answer."""
    def answer():
        if not server.process.alive():
            raise common.Unable(f"{server.label} ended: {server.process.log_tail()}")
        reply = ask(server, question(name), timeout_s=every_s)
        return is_signed(reply) and reply
    return common.wait_for(answer, f"a signed answer of {server.label} for {name}", deadline_s, every_s)


def checker(server, zone):
    """What verifies signatures and proofs, by the keys that the server itself shows; raises Unable for an answer that is bogus."""
    reply = ask(server, question(zone, "DNSKEY"))
    if not is_signed(reply):
        raise common.Unable(f"{server.label} has no signed keys for {zone}")
    judge = dnssec_check.Checker(next(s for s in reply.answer if s.rdtype == dns.rdatatype.DNSKEY))

    def check(reply):
        if reply is None:
            raise common.Unable(f"{server.label} does not answer")
        try:
            return judge.check(reply)
        except dnssec_check.Bogus as e:
            raise common.Unable(f"{server.label}: {e}") from None
    return check


class Gtmd(servers.Gtmd):
    zones = (GEO, STATIC, HASHED)

    def configure(self):
        text = self.cluster(servers.geo_names())
        for file in ("static.zone", "geo.zone"):
            text = text.replace(f"    file: {file}\n", f"    file: {file}\n    dnssec: {{sign: true}}\n")
        self.write("node.yaml", self.node())
        self.write("cluster.yaml", text + f"  - {{name: {HASHED}, file: static.zone, dnssec: {{sign: true, denial: nsec3}}}}\n")
        self.write("static.zone", servers.static_zone())
        self.write("geo.zone", servers.SOA)

    def ctl(self, *words, timeout_s=120):
        return common.run_lines([BUILD / "bin" / "gtmctl", "--socket", self.dir / "api.sock", *words], timeout_s)

    def sign(self):
        """Once it has started for the first time."""
        for zone in self.zones:
            common.wait_for(lambda: getattr(ask(self, question(zone, "SOA")), "answer", None), f"gtmd answers for {zone}", 120, 0.2)
            self.ctl("zone", "sign", zone)

    def metric(self, name):
        with common.unix_socket(self.dir / "api.sock", 30) as sock:
            sock.sendall(b"GET /api/v1/metrics HTTP/1.0\r\nHost: localhost\r\n\r\n")
            lines = sock.makefile(encoding="utf-8").read().splitlines()
        for line in lines:
            if line.startswith(name + " "):
                return int(float(line.split()[1]))
        raise common.Unable(f"gtmd has no metric {name}")


class Knot(servers.Knot):
    """geoip signs its variants when it is loaded; onlinesign signs each answer."""

    label = "Knot (geoip, signed)"
    zones = (GEO,)

    def configure(self):
        super().configure()
        head = (self.dir / "knot.conf").read_text(encoding="utf-8").split("\nzone:\n")[0]
        policy = "policy:\n  - id: one\n    manual: on\n    single-type-signing: on\n"
        path = self.write("knot.conf", f"{head}\n{policy}zone:\n  - domain: {self.zones[0]}\n{self.zone_lines()}")
        self.make_key(path)

    def zone_lines(self):
        return "    file: geo.zone\n    dnssec-signing: on\n    dnssec-policy: one\n    module: mod-geoip/nearest\n"

    def make_key(self, path):
        common.run_lines(["keymgr", "-c", path, self.zones[0], "generate", "algorithm=13", "ksk=yes", "zsk=yes"], 30)


class KnotOnline(Knot):
    name, label = "knot-online", "Knot (onlinesign)"
    zones = (STATIC,)

    def configure(self):
        super().configure()
        # in a denial it would lower the SOA's TTL, and not that of its signature
        self.write("zones/static.zone", servers.static_zone().replace("3600 SOA", "60 SOA"))
        text = (self.dir / "knot.conf").read_text(encoding="utf-8")
        self.write("knot.conf", text.split("mod-geoip:\n")[0] + "template:\n" + text.split("template:\n")[1])

    def zone_lines(self):
        return "    file: static.zone\n    module: mod-onlinesign\n"

    def make_key(self, path):
        """The module makes its own."""


class Nsd(servers.Nsd):
    label = "NSD (static)"
    zones = (GEO, STATIC, HASHED)

    def configure(self):
        super().configure()
        for file, zone, more in (("geo", GEO, ()), ("static", STATIC, ()), ("static", HASHED, ("-3", "-", "-H", "0"))):
            shutil.copy(signed_file(zone, (self.dir / f"{file}.zone").read_text(encoding="ascii"), *more), self.dir / zone)
        head = (self.dir / "nsd.conf").read_text(encoding="utf-8").split("\nzone:\n")[0]
        self.write("nsd.conf", head.replace("server:\n", "server:\n    minimal-responses: yes\n") + "\n"
                   + "".join(f"zone:\n    name: {zone}\n    zonefile: {zone}\n" for zone in self.zones))


class Pdns(servers.Pdns):
    """Signs live and keeps what it has signed. Its LUA records go by the continent's code, which here is the region."""

    name, label = "pdns", "PowerDNS (LUA, live; narrow)"
    modules = servers.PdnsBind.modules + servers.PdnsGeo.modules
    zones = (GEO, HASHED)

    def backend_lines(self):
        choice = "".join(f"if continent('{n}') then return '{a}' end " for n, _, _, a in REGIONS[1:]) + f"return '{REGIONS[0][3]}'"
        self.write(GEO, "$TTL 60\n" + servers.SOA + "".join(f'{n} LUA A ";{choice}"\n' for n in servers.geo_names()))
        self.write(HASHED, servers.static_zone())
        self.write("named.conf", "".join(f'zone "{zone}" {{ type master; file "{self.dir}/{zone}"; }};\n' for zone in self.zones))
        return (f"launch=bind,geoip\nbind-config={self.dir}/named.conf\nbind-dnssec-db={self.dir}/keys.db\n"
                f"geoip-database-files=mmdb:{self.data}/country.mmdb\nenable-lua-records=shared\nsigning-threads=1\n")

    def configure(self):
        super().configure()
        for words in (["create-bind-db", self.dir / "keys.db"], ["secure-zone", *self.zones], ["set-nsec3", HASHED, "1 0 0 -", "narrow"]):
            common.run_lines(["pdnsutil", f"--config-dir={self.dir}", *words], 120)
