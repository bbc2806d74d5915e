# SPDX-License-Identifier: Apache-2.0
"""Judges an authoritative answer without a resolver, so that each node and transport can be asked: signatures by dnspython, proofs
by RFC 4035 3.1.3 and RFC 5155 7.2. It remembers the signatures that were right."""
import base64
import time

import dns.dnssec
import dns.flags
import dns.name
import dns.rcode
import dns.rdatatype
from dns.rdatatype import ANY, CNAME, DNAME, DNSKEY, DS, NS, NSEC, NSEC3, RRSIG, SOA

from signed_net import ask


class Bogus(AssertionError):
    pass


def need(condition, what):
    if not condition:
        raise Bogus(what)


def types_of(proof):
    return {window * 256 + i * 8 + bit for window, octets in proof.windows for i, octet in enumerate(octets) for bit in range(8)
            if octet & 0x80 >> bit}


def keys_at(where, zone="example.com.", **kw):
    """The DNSKEY set that a server answers, or None."""
    return next((s for s in ask(where, zone, "DNSKEY", **kw).answer if s.rdtype == DNSKEY), None)


def ds_of(keys):
    """The DS of every key that may sign keys, as text."""
    return [str(dns.dnssec.make_ds(keys.name, key, "SHA256")) for key in keys if key.flags & 1]


def star(name):
    return dns.name.Name((b"*", *name.labels))


class Proofs:
    """The NSEC or NSEC3 records of an authority section."""

    def __init__(self, reply, origin):
        self.origin = origin
        self.hashed = any(s.rdtype == NSEC3 for s in reply.authority)
        self.links = []  # (from, to, types)
        for rrset in reply.authority:
            if rrset.rdtype == NSEC3:
                need((rrset[0].flags, rrset[0].iterations, rrset[0].salt) == (0, 0, b""), "NSEC3 is not as RFC 9276 asks")
                self.links.append((rrset.name[0].decode().upper(), base64.b32hexencode(rrset[0].next).decode(), types_of(rrset[0])))
            elif rrset.rdtype == NSEC:
                self.links.append((rrset.name, rrset[0].next, types_of(rrset[0])))

    def key(self, name):
        return dns.dnssec.nsec3_hash(name, None, 0, 1) if self.hashed else name

    def types_at(self, name):
        """None unless the name is shown to exist."""
        key = self.key(name)
        for start, end, types in self.links:
            if start == key:
                return types
            if not self.hashed and start < key < end and end.is_subdomain(key):
                return set()
        return None

    def absent(self, name):
        key = self.key(name)
        return self.types_at(name) is None and any(start < key < end or end <= start and (key > start or key < end) for start, end, _ in self.links)

    def encloser(self, name):
        """The closest encloser of a name that is shown not to exist."""
        closer = name
        while closer != self.origin:
            above = closer.parent()
            if self.types_at(above) is not None or not self.hashed and \
                    any(n.is_subdomain(above) for start, end, _ in self.links for n in (start, end)):
                need(self.absent(closer), f"nothing covers {closer}")
                return above
            closer = above
        raise Bogus(f"no closest encloser of {name}")


class Checker:
    """keys: the zone's DNSKEY set; now: a function."""

    def __init__(self, keys, now=time.time):
        self.origin, self.keys, self.now = keys.name, keys, now
        self.right = set()

    def signed(self, rrset, section):
        """The set's signatures, all of which are in date, and one of which is right."""
        sigs = next((s for s in section if s.rdtype == RRSIG and s.covers == rrset.rdtype and s.name == rrset.name), None)
        what = f"{rrset.name} {dns.rdatatype.to_text(rrset.rdtype)}"
        need(sigs, f"{what} has no signature")
        need(sigs.ttl == rrset.ttl <= min(s.original_ttl for s in sigs), f"{what} and its signature differ in their TTL")
        need(all(s.inception <= self.now() < s.expiration for s in sigs), f"a signature of {what} is out of date")
        known = (rrset.name if sigs[0].labels == len(rrset.name) - 1 else None, frozenset(rrset), frozenset(sigs))
        if known not in self.right:
            try:
                dns.dnssec.validate(rrset, sigs, {self.origin: self.keys}, now=self.now())
            except dns.dnssec.ValidationFailure as why:
                raise Bogus(f"{what}: {why}") from None
            self.right.add(known)
        return sigs

    def check(self, reply):
        """Raises Bogus, which shows the reply; else returns it."""
        try:
            self.judge(reply)
        except Bogus as why:
            raise Bogus(f"{why}\n{reply}") from None
        return reply

    def judge(self, reply):
        need(reply.rcode() in (dns.rcode.NOERROR, dns.rcode.NXDOMAIN, dns.rcode.YXDOMAIN) and not reply.flags & dns.flags.TC, "no whole answer")
        proofs = Proofs(reply, self.origin)
        for rrset in reply.authority:
            if rrset.rdtype not in (RRSIG, NS):
                self.signed(rrset, reply.authority)
        name, rtype = reply.question[0].name, reply.question[0].rdtype
        dnames = [s.name for s in reply.answer if s.rdtype == DNAME]
        found = False
        for rrset in reply.answer:
            made = rrset.rdtype == CNAME and any(rrset.name.is_subdomain(d) and rrset.name != d for d in dnames)
            if rrset.rdtype != RRSIG and not made and rrset.name.is_subdomain(self.origin):
                labels = self.signed(rrset, reply.answer)[0].labels
                if labels < len(rrset.name) - 1 - rrset.name.is_wild():
                    need(proofs.absent(rrset.name.split(labels + 2)[1]), f"{rrset.name} is a wildcard's, without proof")
            if rrset.name == name and rtype in (rrset.rdtype, ANY):
                found = True
            elif rrset.name == name and rrset.rdtype == CNAME:
                name = rrset[0].target
        if not found and name.is_subdomain(self.origin) and (reply.authority or not reply.answer):
            self.denied(reply, proofs, name, rtype)

    def denied(self, reply, proofs, name, rtype):
        cut = next((s.name for s in reply.authority if s.rdtype == NS and s.name != self.origin), None)
        if cut is not None:
            types = proofs.types_at(cut)
            need(any(s.rdtype == DS and s.name == cut for s in reply.authority) or types and NS in types and DS not in types,
                 "a referral with neither DS nor the proof that there is none")
            return
        need(any(s.rdtype == SOA for s in reply.authority), "a denial without SOA")
        if reply.rcode() == dns.rcode.NXDOMAIN:
            need(proofs.absent(star(proofs.encloser(name))), "nothing covers the wildcard")
            return
        types = proofs.types_at(name)
        if types is None:
            types = proofs.types_at(star(proofs.encloser(name)))
        need(types is not None and not {rtype, CNAME} & types, "no proof that the type is absent")
