# SPDX-License-Identifier: Apache-2.0
"""Every record type that ldns knows, and every trick of zone files, read by gtm and by dnspython: the
wire form must be the same. Types that dnspython cannot read are compared with octets worked out from
their RFCs."""
import os
import random
import subprocess

import dns.exception
import dns.name
import dns.rdata
import dns.rdataclass
import dns.rdatatype
import dns.zone
import pytest

BUILD = os.environ.get("GTM_BUILD", "build")
DUMP = os.path.join(BUILD, "tests", "test_dns_zone_zonefile")
ORIGIN = dns.name.from_text("example.com.")
DIGEST = "d2abde240d7cd3ee6b4b28c54df034b97983a1d16e8a410e4561cb106618e971"
KEY = "AQNRU3mG7TVTO2BkR47usntb102uFJtugbo6BSGvgqt4AQ=="
HASH = "2t7b4g4vsa5smi47k61mv5bv1a22bojr"

RECORDS = [
    "A 192.0.2.1", "NS ns", "CNAME a.b.c", "CNAME @", "CNAME .", "PTR Host.Example.ORG.",
    "SOA ns host\\.master.x 4294967295 2h 3m30s 4w 5", "MX 65535 a", "HINFO \"PC Intel\" Linux", "RP mbox txt",
    "TXT \"hello\" world \"\\\"q\\\" \\\\ \\200\" \"\" \"; ( )\"", "SPF \"v=spf1 -all\"", "AVC \"app-name:x\"",
    "AFSDB 1 a", "X25 311061700956", "ISDN 150862028003217 004", "ISDN 150862028003217", "RT 2 relay",
    "NSAP 0x47.0005.80.005a00.0000.0001.e133.ffffff000161.00", "NSAP-PTR foo", "PX 10 map822 mapx400",
    "GPOS -22.6882 116.8652 250.0", "AAAA 2001:db8::1", "AAAA ::ffff:192.0.2.1", "AAAA ::",
    "LOC 42 21 54.123 N 71 6 18 W -24.5m 30m 5000m 10m", "LOC 60 9 N 24 39 E 10m 20m 2000m 20m",
    "LOC 60 N 24 E 10", "LOC 90 S 180 W -100000.00m 90000000m 0m 0.05m", "LOC 0 0 0.001 S 0 0 0.999 W 42849672.95",
    "SRV 1 2 53 ns", "NAPTR 100 10 \"u\" \"E2U+sip\" \"!^.*$!sip:info@example.com!\" .", "KX 10 kx",
    "CERT PKIX 1 PRIVATEOID MxFcby9k/yvedMfQgKzhH5er0Mu/ vILz", "CERT 65000 2 8 MxFcby9k/yvedMfQgKzhH5er0Mu/vILz",
    "DNAME a.b", "APL 1:192.168.32.0/21 !1:192.168.38.0/28 2:ff00::/8 1:0.0.0.0/0 !2:::/0",
    "DS 12345 8 2 " + DIGEST[:32] + " " + DIGEST[32:].upper(), "DLV 12345 RSASHA256 2 " + DIGEST,
    "SSHFP 2 1 123456789abcdef67890123456789abcdef67890", "IPSECKEY 10 1 2 192.0.2.38 " + KEY,
    "IPSECKEY 10 0 2 . " + KEY, "IPSECKEY 10 3 2 mygateway " + KEY, "IPSECKEY 10 2 2 2001:db8::2000 " + KEY,
    "RRSIG A RSASHA256 2 3600 20300101000000 1700000000 2143 @ AQID BA==",
    "RRSIG TYPE1234 13 2 3600 20380119031408 19700101000000 1 @ AQ==",
    "NSEC b A MX RRSIG NSEC TYPE1234 CAA TYPE65280", "NSEC b", "DNSKEY 257 3 ECDSAP256SHA256 " + KEY,
    "DHCID AAIBY2/AuCccgoJbsaxcQc9TUapptP69lOjxfNuVAA2kjEA=", "NSEC3 1 1 12 aabbccdd " + HASH + " MX DNSKEY NS",
    "NSEC3 1 0 0 - " + HASH, "NSEC3PARAM 1 0 12 AABBCCDD", "NSEC3PARAM 1 0 0 -", "TLSA 3 1 1 " + DIGEST,
    "SMIMEA 3 0 0 308202c5", "HIP 2 200100107B1A74DF365639CC39F1D578 " + KEY + " rvs1 rvs2.example.net.",
    "HIP 2 200100107B1A74DF365639CC39F1D578 " + KEY, "CDS 12345 8 2 " + DIGEST, "CDS 0 0 0 00", "CDNSKEY 0 3 0 AA==",
    "OPENPGPKEY mQINBFit2jsBEADrbl5vjVxYeAE0g0IDYCBpHirv1Sjlqxx5gjtPhb2YhvyDMXjq", "CSYNC 66 3 A NS AAAA",
    "ZONEMD 2018031500 1 1 FEBE3D4CE2EC2FFA4BA99D46CD69D6D29711E55217057BEE7EB1A7B641A47BA7FED2DD5B97AE499FAFA4F22C6BD647DE",
    "SVCB 16 foo.example.org. alpn=\"h2,h3-19\" mandatory=ipv4hint,alpn ipv4hint=192.0.2.1,192.0.2.2",
    "SVCB 1 foo key667=\"hello\\210qoo\"", "SVCB 1 foo ipv6hint=\"2001:db8::1,2001:db8::53:1\" ech=AAAA port=53",
    "SVCB 16 foo.example.org. alpn=\"f\\\\\\\\oo\\\\,bar,h2\"", "SVCB 16 foo alpn=f\\\\\\092oo\\092,bar,h2",
    "SVCB 1 foo key667", "HTTPS 0 svc", "HTTPS 1 . no-default-alpn alpn=h3", "HTTPS 1 .", "NID 10 0014:4fff:ff20:ee64",
    "L32 10 10.1.2.0", "L64 10 2001:0DB8:1140:1000", "LP 10 l64", "EUI48 00-00-5e-00-53-2A",
    "EUI64 00-00-5e-ef-10-00-00-2a", "URI 10 1 \"ftp://ftp1.example.com/public\"",
    "CAA 0 issue \"ca.example.net; account=230123\"", "CAA 128 tbs Unknown", "AMTRELAY 10 0 3 relay",
    "AMTRELAY 128 1 1 203.0.113.15", "AMTRELAY 0 0 0 .", "AMTRELAY 10 1 2 2001:db8::15",
    "WKS 192.0.2.1 TCP 25 80 65535", "WKS 192.0.2.1 17 53", "NULL \\# 3 010203",
    "TYPE65280 \\# 4 0a 00 0001", "TYPE65280 \\# 0", "TYPE1 \\# 4 0a000001", "A \\# 4 0a000001", "TYPE28 ::1",
]

NAME_A = "0161076578616d706c6503636f6d00"
# Types that dnspython does not read: record → rdata by their RFC.
BY_HAND = {
    "MINFO a a": NAME_A + NAME_A,                                      # RFC 1035 3.3.7
    "MB a": NAME_A, "MG a": NAME_A, "MR a": NAME_A, "MD a": NAME_A, "MF a": NAME_A,
    "EID 12 34 ab": "1234ab", "NIMLOC 1234": "1234",
    "ATMA 47.0005.80": "004700" + "0580", "ATMA +31.20": "01" + "33313230",
    "TALINK a a": NAME_A + NAME_A,
    "SINK \\# 1 40": "40",
    "SIG MX 1 3 3600 20300101000000 20290101000000 2143 a AQIDBA==":  # as RRSIG, RFC 2535 4.1
        "000f010300000e10" + "70dbd880" + "6efaa500" + "085f" + NAME_A + "01020304",
    "KEY 256 3 5 AQIDBA==": "0100030501020304", "RKEY 256 3 5 AQIDBA==": "0100030501020304",
    "NINFO hello \"a b\"": "0568656c6c6f03612062",
    "NXT \\# 17 " + NAME_A + "0000": NAME_A + "0000",
    "NSAP-PTR a": NAME_A,                                              # RFC 1706 6
    "RESINFO qnamemin exterr=15": "08716e616d656d696e" + "09" + b"exterr=15".hex(),   # RFC 9606
}
# What ldns 1.8 describes with fields of its own.
LDNS_TYPES = """A NS MD MF CNAME SOA MB MG MR WKS PTR HINFO MINFO MX TXT RP AFSDB X25 ISDN RT NSAP NSAP-PTR SIG KEY PX
GPOS AAAA LOC EID NIMLOC SRV ATMA NAPTR KX CERT DNAME SINK APL DS SSHFP IPSECKEY RRSIG NSEC DNSKEY DHCID NSEC3
NSEC3PARAM TLSA SMIMEA HIP TALINK CDS CDNSKEY OPENPGPKEY CSYNC ZONEMD SVCB HTTPS SPF NID L32 L64 LP EUI48 EUI64 URI CAA
DLV""".split()


def dump(text, tmp_path, extra=None):
    """The records that gtm reads: a list of (owner, ttl, type, rdata in hex)."""
    for name, content in (extra or {}).items():
        (tmp_path / name).write_text(content)
    path = tmp_path / "zone"
    path.write_bytes(text if isinstance(text, bytes) else text.encode())
    done = subprocess.run([DUMP, "--dump", str(path), "example.com"], capture_output=True, text=True, timeout=60)
    assert done.returncode == 0, done.stderr + done.stdout
    assert done.stderr == ""
    rows = [line.split(" ") for line in done.stdout.splitlines()]
    return [(owner, int(ttl), int(kind), rdata) for owner, ttl, kind, rdata in rows]


def wire(record):
    kind, rdata = record.split(" ", 1) if " " in record else (record, "")
    value = dns.rdata.from_text(dns.rdataclass.IN, dns.rdatatype.from_text(kind), rdata, origin=ORIGIN, relativize=False)
    return value.to_wire(origin=ORIGIN).hex()


def test_each_type_as_dnspython_reads_it(tmp_path):
    text = "$TTL 5\n" + "".join(f"r{i} {record}\n" for i, record in enumerate(RECORDS))
    ours = dump(text, tmp_path)
    assert len(ours) == len(RECORDS)
    wrong = []
    for record, (_, _, kind, rdata) in zip(RECORDS, ours):
        if record.startswith("NSAP-PTR"):
            continue  # dnspython agrees, and the octets are in BY_HAND too
        want = wire(record)
        if rdata != want or kind != dns.rdatatype.from_text(record.split(" ")[0]):
            wrong.append((record, rdata, want))
    assert wrong == []


def test_types_that_dnspython_lacks(tmp_path):
    records = list(BY_HAND)
    ours = dump("$TTL 5\n" + "".join(f"r{i} {record}\n" for i, record in enumerate(records)), tmp_path)
    assert [row[3] for row in ours] == [BY_HAND[record] for record in records]


def test_no_type_is_left_out():
    seen = {record.split(" ")[0] for record in list(RECORDS) + list(BY_HAND)}
    assert set(LDNS_TYPES) - seen == set()


TRICKS = r"""$TTL 1h
@   IN SOA ns hostmaster ( 1 ; serial
        2h 3m   ; the rest
( 4w
 5 ) )
@ NS ns
ns A 192.0.2.1
   AAAA 2001:db8::1
$ORIGIN sub.example.com.
@ 7 IN A 192.0.2.2
x 8 IN A 192.0.2.3
y.example.com. TXT "a\"b" c\ d "e;f" ( g
  "h (i" ) ; j
$ORIGIN example.com.
$TTL 60
a\.b.c A 192.0.2.4
\097\\x TXT \097\\
*.w MX 10 @
UPPER.Case A 192.0.2.5
long TXT """ + " ".join('"' + "x" * 255 + '"' for _ in range(40)) + "\n$GENERATE 0-30/3 g$ A 10.0.0.$\n" \
    + "$GENERATE 1-20 h-${-1,3,d} 9 IN CNAME t${5,0,x}.example.org.\nlast A 192.0.2.6"


@pytest.mark.parametrize("newline", ["\n", "\r\n"])
def test_tricks_as_dnspython_reads_them(tmp_path, newline):
    ours = {}
    for owner, ttl, kind, rdata in dump(TRICKS.replace("\n", newline), tmp_path):
        ours.setdefault((owner, kind), (ttl, set()))[1].add(rdata)
    theirs = {}
    zone = dns.zone.from_text(TRICKS, origin=ORIGIN, relativize=False)
    for name, node in zone.nodes.items():
        for rdataset in node:
            theirs[(name.to_text(), int(rdataset.rdtype))] = (
                rdataset.ttl, {rdata.to_wire(origin=ORIGIN).hex() for rdata in rdataset})
    assert ours == theirs


def random_rdata(rng):
    """Rdata of the types that matter most, with everything that may vary in them."""
    def name():
        labels = ["".join(rng.choice("abcXYZ019-_") for _ in range(rng.randint(1, 20))) for _ in range(rng.randint(1, 4))]
        return rng.choice([".".join(labels), ".".join(labels) + ".", "@", "\\" + "%03d" % rng.randint(0, 255) + labels[0]])

    def string(top=127):  # dnspython takes \200 for a character outside TXT
        octets = [rng.randint(0, top) for _ in range(rng.randint(0, 30))]
        return '"' + "".join(chr(o) if chr(o).isalnum() and o < 128 else "\\%03d" % o for o in octets) + '"'

    def number(bits):
        return rng.choice([0, 1, (1 << bits) - 1, rng.randint(0, (1 << bits) - 1)])

    return rng.choice([
        lambda: "A " + ".".join(str(number(8)) for _ in range(4)),
        lambda: "AAAA " + ":".join("%x" % number(16) for _ in range(8)),
        lambda: "MX %d %s" % (number(16), name()),
        lambda: "SRV %d %d %d %s" % (number(16), number(16), number(16), name()),
        lambda: "TXT " + " ".join(string(255) for _ in range(rng.randint(1, 5))),
        lambda: "CAA %d issue %s" % (number(8), string()),
        lambda: "SOA %s %s %d %d %d %d %d" % (name(), name(), *(number(31) for _ in range(5))),
        lambda: "NSEC %s %s" % (name(), " ".join({"TYPE%d" % rng.randint(256, 65279) for _ in range(rng.randint(1, 9))})),
        lambda: "NAPTR %d %d %s %s %s %s" % (number(16), number(16), string(), string(), string(), name()),
        lambda: "HTTPS %d %s port=%d alpn=h2,h3 ipv4hint=1.2.3.4" % (number(16), name(), number(16)),
        lambda: "TLSA %d %d %d %s" % (number(8), number(8), number(8), os.urandom(8).hex()),
        lambda: "LOC %d %d %d.%03d N %d %d %d.%03d W %d.%02dm" % (
            rng.randint(0, 89), rng.randint(0, 59), rng.randint(0, 59), rng.randint(0, 999),
            rng.randint(0, 179), rng.randint(0, 59), rng.randint(0, 59), rng.randint(0, 999),
            rng.randint(0, 40000), rng.choice([0, 25, 50, 75])),  # dnspython rounds others down
    ])()


def test_random_rdata_as_dnspython_reads_it(tmp_path):
    rng = random.Random(20)
    records = []
    while len(records) < 3000:
        record = random_rdata(rng)
        try:
            records.append((record, wire(record)))
        except (dns.exception.DNSException, ValueError):
            continue  # dnspython refuses it (a name too long): no judge
    ours = dump("$TTL 5\n" + "".join(f"r{i} {record}\n" for i, (record, _) in enumerate(records)), tmp_path)
    assert len(ours) == len(records)
    assert [(r, w, o[3]) for (r, w), o in zip(records, ours) if o[3] != w] == []
