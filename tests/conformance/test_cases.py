# SPDX-License-Identifier: Apache-2.0
"""The cases that RFC 4035 B, 5155 B, 4592 2.2.1 and 6672 2.2 work through, in a zone of our own: the answer, and exactly the proofs
that it needs. Which record proves what is worked out here from the list of names."""
import collections

import dns.dnssec
import dns.flags
import dns.name
import dns.rcode
import dns.rdatatype
import pytest

import dnssec_world as world
from harness import NO_RULES
from lengths import long
from signed_net import Internet, ask

LONG_NAME = ".".join(["l" * 60] * 3)
ZONE = f"""$TTL 300
@ SOA ns1 hostmaster 1 14400 3600 1209600 300
@ NS ns1
ns1 A 12.0.1.53
mail MX 1 ns1
safe NS ns.safe
safe DS 1 13 2 {"ab" * 32}
ns.safe A 192.0.2.1
open NS ns.open
ns.open A 192.0.2.2
*.w MX 1 ns1
x.w MX 2 ns1
x.y.w MX 3 ns1
*.s TXT "star"
sub.*.s TXT "no wildcard"
host.s A 192.0.2.3
_ssh._tcp.host.s SRV 0 0 22 ns1
_ssh._tcp.bare.s SRV 0 0 22 ns1
cut.s NS ns1
*.e.*.deep TXT "two stars"
d DNAME w
d TXT "beside it"
out DNAME example.net.
self DNAME self
grow DNAME {LONG_NAME}.example.net.
"""
OWNERS = [line.split()[0] for line in ZONE.splitlines()[1:] if not line.startswith("ns.")]
INTENT = NO_RULES + "regions: [{name: us-east}]\nzones: [{name: example.com, file: example.com.zone, dnssec: {denial: %s}}]\n"
ORIGIN = dns.name.from_text("example.com")

# answer: the types in it, in order. exist, absent: names that must be shown so; encloser: one that only NSEC3 must show.
Case = collections.namedtuple("Case", "name type rcode answer exist absent encloser", defaults=("NOERROR", "", "", "", ""))
CASES = {
    "4035 B.1 answer": Case("x.w", "MX", answer="MX"),
    "4035 B.2, 5155 B.1 name error": Case("a.c.x.w", "A", "NXDOMAIN", absent="c.x.w *.x.w", encloser="x.w"),
    "4035 B.2 name error at the top": Case("ml", "A", "NXDOMAIN", absent="ml *", encloser="@"),
    "4035 B.3, 5155 B.2 no data": Case("ns1", "MX", exist="ns1"),
    "5155 B.2.1 empty non-terminal": Case("y.w", "A", exist="y.w"),
    "4035 B.4 referral to a signed zone": Case("mc.safe", "MX"),
    "4035 B.5, 5155 B.3 referral to an unsigned zone": Case("mc.open", "MX", exist="open"),
    "4035 B.6, 5155 B.4 wildcard": Case("a.z.w", "MX", answer="MX", absent="z.w"),
    "4035 B.7, 5155 B.5 wildcard without data": Case("a.z.w", "AAAA", exist="*.w", absent="z.w", encloser="w"),
    "4035 B.8, 5155 B.6 DS asked of the child": Case("@", "DS", exist="@"),
    "4035 3.1.4.1 DS at a cut": Case("safe", "DS", answer="DS"),
    "4035 3.1.4.1 no DS at a cut": Case("open", "DS", exist="open"),
    "4035 glue is referred": Case("ns.open", "A", exist="open"),
    "4592 a wildcard answers": Case("other.s", "TXT", answer="TXT", absent="other.s"),
    "4592 without the type": Case("other.s", "A", exist="*.s", absent="other.s", encloser="s"),
    "4592 for several labels": Case("foo.bar.s", "TXT", answer="TXT", absent="bar.s"),
    "4592 not for a name that exists": Case("host.s", "TXT", exist="host.s"),
    "4592 not for a name below it": Case("sub.*.s", "MX", exist="sub.*.s"),
    "4592 not below an empty non-terminal": Case("_telnet._tcp.host.s", "SRV", "NXDOMAIN", absent="_telnet._tcp.host.s *._tcp.host.s",
                                                 encloser="_tcp.host.s"),
    "4592 not for an empty non-terminal": Case("bare.s", "TXT", exist="bare.s"),
    "4592 not below a cut": Case("host.cut.s", "TXT", exist="cut.s"),
    "4592 not below itself": Case("ghost.*.s", "TXT", "NXDOMAIN", absent="ghost.*.s *.*.s", encloser="*.s"),
    "4592 asked by its own name": Case("*.s", "TXT", answer="TXT"),
    "4592 2.2.2 a wildcard that is empty": Case("x.deep", "TXT", exist="*.deep", absent="x.deep", encloser="deep"),
    "4592 2.1.3 a wildcard below a star": Case("x.e.*.deep", "TXT", answer="TXT", absent="x.e.*.deep"),
    "6672 the owner is not redirected": Case("d", "MX", exist="d"),
    "6672 data beside it": Case("d", "TXT", answer="TXT"),
    "6672 asked for": Case("d", "DNAME", answer="DNAME"),
    "6672 one label": Case("x.d", "MX", answer="DNAME CNAME MX"),
    "6672 two labels": Case("x.y.d", "MX", answer="DNAME CNAME MX"),
    "6672 to a wildcard": Case("q.d", "MX", answer="DNAME CNAME MX", absent="q.w"),
    "6672 to no data": Case("x.d", "A", answer="DNAME CNAME", exist="x.w"),
    "6672 to no name": Case("a.x.d", "A", "NXDOMAIN", "DNAME CNAME", absent="a.x.w *.x.w", encloser="x.w"),
    "6672 whole labels only": Case("ad", "MX", "NXDOMAIN", absent="ad *", encloser="@"),
    "6672 out of the zone": Case("a.out", "A", answer="DNAME CNAME"),
    "6672 to itself": Case("a.self", "A", answer="DNAME CNAME"),
    "6672 too long": Case("m" * 63 + ".grow", "A", "YXDOMAIN", "DNAME"),
}


def absolute(name):
    return dns.name.from_text(name, ORIGIN)


def proofs_of(case, nsec3):
    """The owners of the records that must come."""
    names = {absolute(n) for n in OWNERS}
    if nsec3:
        names = {n.split(labels)[1] for n in names for labels in range(len(ORIGIN), len(n) + 1)}

    def key(name):
        return absolute(dns.dnssec.nsec3_hash(name, None, 0, 1)) if nsec3 else name
    chain = sorted(map(key, names))
    wanted = f"{case.exist} {case.absent} {case.encloser * nsec3}".split()
    return {max((link for link in chain if link <= key(absolute(n))), default=chain[-1]) for n in wanted}


def faults(net, node, nsec3):
    checker, found = world.checker(net, node), []
    for title, case in CASES.items():
        reply = checker.check(ask(node.place[0], absolute(case.name), case.type))
        got = (dns.rcode.to_text(reply.rcode()), " ".join(dns.rdatatype.to_text(s.rdtype) for s in reply.answer if s.rdtype != dns.rdatatype.RRSIG),
               {s.name for s in reply.authority if s.rdtype in (dns.rdatatype.NSEC, dns.rdatatype.NSEC3)})
        referred = any(s.rdtype == dns.rdatatype.NS for s in reply.authority)
        unsigned = {s.covers for s in reply.authority + reply.additional} & {dns.rdatatype.NS, dns.rdatatype.A} if referred else ()
        if got != (case.rcode, case.answer, proofs_of(case, nsec3)) or unsigned or referred == bool(reply.flags & dns.flags.AA):
            found.append(f"{title}:\n{reply}")
    return found


@pytest.fixture(scope="module", name="own")
def fixture_own():
    with Internet() as net:
        yield net


@pytest.mark.parametrize("denial", ["nsec", "nsec3"])
def test_cases(own, denial):
    with world.running(own, INTENT % denial, {"example.com.zone": ZONE}) as node:
        world.sign(own, [node])
        found = faults(own, node, denial == "nsec3")
        assert not found, "\n\n".join(found)
        if denial == "nsec3":  # RFC 5155 7.2.8
            hashed = absolute(dns.dnssec.nsec3_hash(ORIGIN, None, 0, 1))
            assert world.checker(own, node).check(ask(node.place[0], hashed, "NSEC3")).rcode() == dns.rcode.NXDOMAIN


@long
def test_control_another_neighbour(own):
    with world.running(own, INTENT % "nsec", {"example.com.zone": ZONE + "mk A 192.0.2.9\n"}) as node:
        world.sign(own, [node])
        assert [text.split(":")[0] for text in faults(own, node, False)] == ["4035 B.2 name error at the top"]
