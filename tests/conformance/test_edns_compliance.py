# SPDX-License-Identifier: Apache-2.0
"""The questions by which RFC 8906 8 tells whether a server speaks DNS and EDNS, each by UDP and TCP, IPv4 and IPv6."""
import collections

import dns.edns
import dns.message
import dns.opcode
from dns.flags import AA, AD, CD, DO, QR, RD, TC
from dns.rcode import BADVERS, NOERROR, NOTIMP
from dns.rdatatype import RRSIG

from signed_net import exchange

Z, UNKNOWN_FLAG = 0x40, 0x40
UNKNOWN = [dns.edns.GenericOption(100, b"")]
KNOWN = [dns.edns.GenericOption(3, b""), dns.edns.GenericOption(10, b"8 octets"), dns.edns.ECSOption("0.0.0.0", 0), dns.edns.GenericOption(9, b"")]
Question = collections.namedtuple("Question", "type flags version eflags options payload", defaults=("SOA", 0, -1, 0, (), 1232))
QUESTIONS = {
    "plain": Question(), "unknown type": Question("TYPE1000"), "CD": Question(flags=CD), "AD": Question(flags=AD), "Z": Question(flags=Z),
    "RD": Question(flags=RD), "unknown opcode": Question(flags=dns.opcode.to_flags(15)),
    "EDNS": Question(version=0), "version 1": Question(version=1), "unknown option": Question(version=0, options=UNKNOWN),
    "unknown flag": Question(version=0, eflags=UNKNOWN_FLAG), "version 1, unknown flag": Question(version=1, eflags=UNKNOWN_FLAG),
    "version 1, unknown option": Question(version=1, options=UNKNOWN), "512 octets": Question("DNSKEY", version=0, eflags=DO, payload=512),
    "512 octets, cut": Question("TXT", version=0, eflags=DO, payload=512), "DO": Question(version=0, eflags=DO),
    "DO and CD": Question(flags=CD, version=0, eflags=DO), "version 1, DO": Question(version=1, eflags=DO),
    "known options": Question(version=0, options=KNOWN), "known options, DO": Question(version=0, eflags=DO, options=KNOWN),
}


def wire_of(q):
    query = dns.message.make_query("big.example.com" if q.type == "TXT" else "example.com", q.type, flags=q.flags)
    query.use_edns(q.version, q.eflags, q.payload, options=list(q.options))
    return query.to_wire(max_size=65535)


def fault(q, wire, tcp, signed):
    """The first thing that is wrong with a reply, or None."""
    reply = dns.message.from_wire(wire[:2] + bytes([wire[2] & ~0x78]) + wire[3:])  # dnspython knows no such opcode
    reply.flags |= (wire[2] & 0x78) << 8
    rcode = NOTIMP if q.flags >> 11 else BADVERS if q.version > 0 else NOERROR
    cut = q.type == "TXT" and not tcp
    data = rcode == NOERROR and q.type != "TYPE1000" and not cut and (signed or q.type != "DNSKEY")
    checks = {
        "rcode": reply.rcode() == rcode,
        "flags": reply.flags & ~15 == QR | q.flags & ~(AD | Z) | AA * (rcode == NOERROR) | TC * cut,
        "answer": bool(reply.answer) == data,
        "signature": any(s.rdtype == RRSIG for s in reply.answer) == bool(data and signed and q.eflags & DO),
        "version": reply.edns == min(q.version, 0),
        "EDNS flags": reply.ednsflags & 0xffff == q.eflags & DO,
        "options": all(o.otype != 100 for o in reply.options),
        "size": tcp or len(wire) <= (q.payload if q.version >= 0 else 512),
    }
    return next((what for what, good in checks.items() if not good), None)


def test_edns_compliance(node):
    found = {(title, where, tcp): what for title, q in QUESTIONS.items() for where in node.place[:2] for tcp in (False, True)
             if (what := fault(q, exchange(where, wire_of(q), tcp), tcp, bool(node.denial)))}
    assert not found


def test_control_a_server_that_sends_the_question_back():
    for q in QUESTIONS.values():
        wire = bytearray(wire_of(q))
        wire[2] |= 0x80
        assert fault(q, bytes(wire), False, True), q
