# SPDX-License-Identifier: Apache-2.0
"""example.com with every shape of answer in it, as gtm's intent and as a static zone for other servers; and the questions."""
import collections

import dns.dnssec
import dns.edns
import dns.flags
import dns.rcode
import dns.rdatatype

from dnssec_check import types_of
from harness import NO_RULES, WEB_PORT, address
from signed_net import ENDPOINTS6, ask, place
from validators import secure

ORIGIN = "example.com."
REGIONS = {"us-east": "[38.9, -77.0]", "eu-west": "[53.3, -6.3]", "ap-south": "[1.35, 103.8]"}
ENDPOINTS4 = [address(11 + i) for i in range(3)]
NETWORKS = ["198.51.100.0", "203.0.113.0", "198.18.0.0"]  # the policy geo sends each to another region
POLICIES = {
    "nearest": "pool: www, steer: nearest",
    "geo": "pool: www, steer: geo, default: [us-east, eu-west, ap-south], routes: [" + ", ".join(
        f"{{match: {{networks: [{n}/24]}}, regions: [{r}]}}" for n, r in zip(NETWORKS, REGIONS)) + "]",
    "latency": "pool: www, steer: latency",
    "failover": "pool: www, steer: failover, order: [us-east, eu-west, ap-south]",
    "weighted": "pool: www, steer: weighted",
    "nested": "steer: weighted, to: [{policy: failover, weight: 1}, {policy: two, weight: 1}, {endpoint: www/www-ap-south, weight: 1}]",
    "sticky": "pool: www, steer: sticky",
    "sticky-two": "pool: www, steer: sticky, answers: 2",
    "two": "pool: www, steer: multivalue, answers: 2",
    "all": "pool: www, steer: multivalue, answers: 8",
    "least": "pool: www, steer: least_connections",
    "quick": "pool: www, steer: response_time",
    "ewma": "pool: www, steer: ewma",
    "last-good": "pool: www, steer: nearest, all_down: last_good",
    "backup": "pool: www, steer: nearest, all_down: backup, backup: {pool: sorry}",
}
# Each policy answers each type: (name before the policy's, types, what else the name needs).
FORMS = [("", "A, AAAA, HTTPS", ", alpn: [h2]"), ("cname.", "CNAME", ""), ("_sip._tcp.", "SRV", ", port: 5060"), ("_dns.", "SVCB", ", alpn: [dot]")]
OTHERS = ['{name: www, policy: nearest}', '{name: only4, types: [A], policy: weighted}', '{name: "*.shop", types: [A], policy: two}',
          '{name: deep.below.dynamic, types: [A], policy: failover}', '{name: "@", alias: www}', '{name: fixed, alias: plain}',
          '{name: mixed, types: [A], policy: weighted}']
STATIC = {"A": "192.0.2.1", "AAAA": "2001:db8::1", "HTTPS": "1 us-east.example.net. alpn=h2", "SVCB": "1 us-east.example.net. alpn=dot",
          "CNAME": "us-east.example.net.", "SRV": "1 100 5060 us-east.example.net."}
STATIC_OTHERS = "".join(f"{name} 5 {rtype} {STATIC[rtype]}\n" for name, types in (
    ("www", "A AAAA"), ("only4", "A"), ("*.shop", "A"), ("deep.below.dynamic", "A"), ("@", "A AAAA"), ("fixed", "A"), ("mixed", "A"))
    for rtype in types.split())


def zone_text(net, servers=(1, 2), serial=1):
    """The zone file. Its timers are what judges like."""
    return f"""$TTL 3600
@ SOA ns{servers[0]} hostmaster {serial} 14400 3600 1209600 300
@ MX 10 plain
{"".join(f"@ NS ns{n}{chr(10)}ns{n} A {place(n)[0]}{chr(10)}ns{n} AAAA {place(n)[1]}{chr(10)}" for n in servers)}\
plain A 192.0.2.99
MiXed TXT "beside a dynamic type"
text TXT "b" "second"
text TXT "a"
Upper MX 10 PLAIN.Example.COM.
*.wild TXT "any"
there.wild A 192.0.2.98
*.wildname CNAME www
a.b.empty A 192.0.2.97
chain CNAME link
link CNAME www
dangling CNAME nothing
abroad CNAME x.example.net.
into-child CNAME www.signed
old DNAME shop
moved DNAME empty
gone DNAME example.net.
signed NS child.nic.net.
signed DS {net.child_key.ds}
unsigned NS child.nic.net.
{"".join(f'big TXT "{i:02d} {"x" * 60}"{chr(10)}' for i in range(30))}"""


def static_text(net, **kw):
    """The same names and types for a server without policies."""
    return zone_text(net, **kw) + STATIC_OTHERS + "".join(
        f"{before}{policy} 5 {rtype} {STATIC[rtype]}\n" for policy in POLICIES for before, types, _ in FORMS for rtype in types.split(", "))


def intent(dnssec="{denial: nsec}", names=(), zone="", more=""):
    """cluster.yaml. names: more dynamic names; zone: more lines of the zone; more: other sections."""
    lines = [NO_RULES.rstrip(), "regions:", *(f"  - {{name: {r}, location: {at}}}" for r, at in REGIONS.items()),
             f"monitors: [{{name: web, kind: http, port: {WEB_PORT}, path: /healthz, interval: 500ms, timeout: 450ms, fall: 2, rise: 2}}]",
             "pools:", "  - name: sorry",
             "    endpoints: [{name: sorry, region: us-east, addresses: [192.0.2.80, '2001:db8::80'], host: sorry.example.net}]",
             "  - name: www", "    monitors: [web]", "    flap: {half_life: 0s}", "    endpoints:",
             *(f"      - {{name: www-{r}, region: {r}, addresses: [{a}, '{b}'], host: {r}.example.net}}"
               for r, a, b in zip(REGIONS, ENDPOINTS4, ENDPOINTS6)),
             "policies:", *(f"  - {{name: {name}, {text}, ttl: 5s}}" for name, text in POLICIES.items()),
             "zones:", "  - name: example.com", "    file: example.com.zone", *([f"    dnssec: {dnssec}"] if dnssec else []),
             *(f"    {line}" for line in zone.splitlines()), "    names:", *(f"      - {one}" for one in (*OTHERS, *names)),
             *(f"      - {{name: {before}{policy}, types: [{types}], policy: {policy}{rest}}}"
               for policy in POLICIES for before, types, rest in FORMS)]
    return "\n".join(lines) + "\n" + more


# gives: "data" of the type at the end of the chain, "nodata" or "nxdomain"; ad: a validator says that it is secure.
Shape = collections.namedtuple("Shape", "name type gives ad", defaults=("data", True))
DYNAMIC = [Shape(f"{before}{policy}", rtype) for policy in POLICIES for before, types, _ in FORMS for rtype in types.split(", ")]
FIXED = [
    *(Shape("@", rtype) for rtype in ("SOA", "NS", "MX", "DNSKEY", "A", "AAAA")), Shape("@", "TXT", "nodata"),
    Shape("plain", "A"), Shape("plain", "AAAA", "nodata"), Shape("text", "TXT"), Shape("upper", "MX"), Shape("big", "TXT"),
    Shape("www", "TXT", "nodata"), Shape("www", "A"), Shape("WwW", "AAAA"), Shape("only4", "AAAA", "nodata"), Shape("only4", "A"),
    Shape("mixed", "MX", "nodata"), Shape("mixed", "TXT"), Shape("mixed", "A"), Shape("fixed", "AAAA", "nodata"), Shape("fixed", "A"),
    Shape("0", "A", "nxdomain"), Shape("nothing", "A", "nxdomain"), Shape("zzz", "A", "nxdomain"), Shape("x.y.www", "A", "nxdomain"),
    Shape("x.there.wild", "TXT", "nxdomain"), Shape("x.empty", "A", "nxdomain"),
    Shape("empty", "A", "nodata"), Shape("b.empty", "TXT", "nodata"), Shape("a.b.empty", "A"), Shape("wild", "TXT", "nodata"),
    Shape("below.dynamic", "A", "nodata"), Shape("deep.below.dynamic", "A"), Shape("_tcp.two", "SRV", "nodata"),
    Shape("x.wild", "A", "nodata"), Shape("x.wild", "TXT"), Shape("z.y.wild", "TXT"), Shape("*.wild", "TXT"), Shape("there.wild", "TXT", "nodata"),
    Shape("x.shop", "AAAA", "nodata"), Shape("x.shop", "A"), Shape("z.y.shop", "A"), Shape("*.shop", "A"), Shape("shop", "A", "nodata"),
    Shape("x.wildname", "A"), Shape("y.wildname", "TXT", "nodata"),
    Shape("chain", "A"), Shape("chain", "TXT", "nodata"), Shape("dangling", "A", "nxdomain"), Shape("abroad", "A"), Shape("into-child", "A"),
    Shape("cname.weighted", "A"), Shape("cname.two", "TXT", "nodata"),
    Shape("old", "DNAME"), Shape("old", "A", "nodata"), Shape("x.old", "A"), Shape("y.old", "TXT", "nodata"), Shape("x.gone", "A"),
    Shape("a.b.moved", "A"), Shape("x.moved", "A", "nxdomain"),
    Shape("signed", "DS"), Shape("www.signed", "A"), Shape("unsigned", "DS", "nodata"), Shape("www.unsigned", "A", ad=False),
]
SHAPES = FIXED + DYNAMIC
OF_NSD = [s for s in SHAPES if not s.name.endswith(".old") and s.name != "x.moved"]  # NSD 4.6 gives wrong proofs behind a DNAME


def full(name):
    return ORIGIN if name == "@" else f"{name}.{ORIGIN}"


def gives(reply):
    if reply.rcode() != dns.rcode.NOERROR:
        return dns.rcode.to_text(reply.rcode()).lower()
    return "data" if any(s.rdtype == reply.question[0].rdtype for s in reply.answer) else "nodata"


def its_own_fault(validator, reply):
    """PowerDNS Recursor 4.8 denies names below a DNAME by a cached NSEC3 that lists the DNAME, against RFC 5155 8.3."""
    return validator.name == "pdns" and reply.rcode() == dns.rcode.NXDOMAIN and \
        any(s.rdtype == dns.rdatatype.NSEC3 and dns.rdatatype.DNAME in types_of(s[0]) and
            s.name[0].decode().upper() == dns.dnssec.nsec3_hash(reply.question[0].name.split(4)[1], None, 0, 1) for s in reply.authority)


def through(validators, shapes=SHAPES, signed=True, **kw):
    """Asks each validator for each shape. signed: None while the zone may be either. What was wrong, as texts."""
    wrong = []
    for validator in validators:
        for shape in shapes:
            if not signed and shape.type == "DNSKEY":
                continue
            reply = validator.ask(full(shape.name), shape.type, **kw)
            if its_own_fault(validator, reply):
                continue
            if gives(reply) != shape.gives or signed is not None and secure(reply) != (signed and shape.ad):
                wrong.append(f"{validator.name}: {shape}:\n{reply}")
    return wrong


def subnet(n):
    return [dns.edns.ECSOption(NETWORKS[n] if n < len(NETWORKS) else f"13.{n >> 8}.{n & 255}.0", 24)]


def straight(checker, where, shapes=SHAPES, clients=1, **kw):
    """Asks a server for each shape as each of some clients; raises Bogus. {shape: the distinct sets that it answered}"""
    seen = collections.defaultdict(set)
    for shape in shapes:
        for n in range(clients if shape in DYNAMIC else 1):
            reply = checker.check(ask(where, full(shape.name), shape.type, options=subnet(n), flags=0, **kw))
            leaves = not reply.flags & dns.flags.AA or any(s.rdtype == dns.rdatatype.NS for s in reply.authority) or \
                any(s.rdtype == dns.rdatatype.CNAME and not s[0].target.is_subdomain(checker.origin) for s in reply.answer)
            assert leaves or gives(reply) == shape.gives, f"{shape}:\n{reply}"
            seen[shape].add(frozenset(str(rd) for s in reply.answer if s.rdtype == reply.question[0].rdtype for rd in s))
    return seen
