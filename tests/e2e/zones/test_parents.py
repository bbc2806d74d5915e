# SPDX-License-Identifier: Apache-2.0
"""What the parent of a zone says, with NSD as its two servers on loopback. A third, which has the parent's zone too, stands in for the
resolver; a real one is asked in the small internet."""
import contextlib
import re
import socket
import threading

import dns.flags
import dns.message
import dns.rrset
import pytest

import dnssec_world as world
import validators
from harness import ZONE, cluster, problems_of, wait_for
from key_driver import drive, refused, tag_of
from lengths import long
from parent_world import A, B, HEAD, NS, PORT, RESOLVER, VIA, com, nsd, watching
from signed_net import Internet, Key, tool

QUICK = "$TTL 1\n@ SOA ns.example.net. x.example.net. 1 60 60 600 1\n@ NS ns.example.net.\n"
OURS = ("DomainWouldBreak", "ParentHasNoDs", "ParentSilent", "ParentsDisagree")


@pytest.fixture(scope="module", name="key", autouse=True)
def key_and_resolver(tmp_path_factory):
    with nsd(RESOLVER, com()):
        yield Key(tmp_path_factory.mktemp("keys"), "example.com.")


def look(zone="example.com", *key, try_ms=5000):
    return drive("look", zone, VIA, try_ms, *key).splitlines()


def ours(node):
    return {p["name"]: p for p in problems_of(node) if p["name"] in OURS}


def until(node, *names):
    """Its problems of parents, once they are just these."""
    return wait_for(lambda: (now := ours(node)).keys() == set(names) and [now], f"the problems are {names}")[0]


def test_what_each_server_says(key):
    tag, gone = tag_of(key.path), "1 13 2 " + "ab" * 32
    sha1 = tool("dnssec-dsfromkey", "-a", "SHA-1", f"{key.path}.key").stdout.split(" DS ")[-1].strip()
    more = f"x.deep {NS}\nalias CNAME example.net.\nrsa {NS}\nrsa DS 2 8 2 {'cd' * 32}\n"
    large = f"large {NS}\n" + "".join(f"large DS {i} 13 4 {'ef' * 48}\n" for i in range(20))  # over 1232 octets
    many = f"many {NS}\n" + "".join(f"many DS {i} 13 2 {'ef' * 32}\n" for i in range(21))
    with nsd(A, com(key.ds, more=more + large + many)):
        with nsd(B, com(sha1, gone, more=more + large + many)):
            assert look("example.com", key.path) == [
                "com. all differ ds_ttl=800 ns_ttl=700", f"a.nic.com. DS {tag} 13 2 and {NS}", f"b.nic.com. DS {tag} 13 1, DS 1 13 2 and {NS}",
                f"at b.nic.com., the parent com. has DS {tag} 13 1, DS 1 13 2, for no key that signs the DNSKEY set here, which is signed by "
                f"key {tag} (algorithm 13)"]
            assert look("X.deep.com") == ["com. all agree ds_ttl=90 ns_ttl=600", f"a.nic.com. no DS and {NS}", f"b.nic.com. no DS and {NS}", "fits"]
            for name in ("nowhere.com", "alias.com"):
                assert look(name)[1:] == ["a.nic.com. no DS and no NS", "b.nic.com. no DS and no NS", "fits"]
            assert look("rsa.com")[-1] == "the parent com. has DS 2 8 2, but the zone is answered unsigned here"
            other = Key(key.path.parent, "rsa.com.").path
            assert look("rsa.com", other)[-1] == (f"the parent com. has DS 2 8 2, for no algorithm that signs here: the DNSKEY set is signed by key "
                                                  f"{tag_of(other)} (algorithm 13)")
            assert look("large.com")[1].count("DS ") == 20
            assert refused("look", "many.com", VIA, 5000) == "no name server of com. answers; a.nic.com.: it gives more than 20 records of one kind"
        assert look("example.com", key.path) == ["com. some agree ds_ttl=800 ns_ttl=700", f"a.nic.com. DS {tag} 13 2 and {NS}",
                                                 f"b.nic.com. {B}:{PORT}: Connection refused", "fits"]


def test_no_answer_is_not_no_ds(key):
    child = {"example.com.": HEAD + key.dnskey + "\n", "plain.org.": HEAD}
    with nsd(A, child):  # it denies the DS, with authority
        assert refused("look", "example.com", VIA, 5000) == "no name server of com. answers; a.nic.com.: it does not answer for the parent zone"
        assert refused("look", "other.com", VIA, 5000) == f"no name server of com. answers; a.nic.com.: {A}:{PORT}: it answers REFUSED"
        assert drive("keys", "example.com", f"{A}:{PORT}") == drive("keys", "example.com", "a.nic.com", VIA) == f"{tag_of(key.path)}\n"
        assert drive("keys", "plain.org", f"{A}:{PORT}") == ""
    with nsd(A, {".": HEAD}):  # as a parked address, it has a zone for all names
        assert refused("look", "example.com", VIA, 5000) == "no name server of com. answers; a.nic.com.: it does not answer for the parent zone"
    assert refused("keys", "example.com", VIA) == f"no keys from {VIA}: it does not answer for the zone"
    assert refused("keys", "example.com", "c.nic.com", VIA) == "no keys from c.nic.com: the resolver gives no address for it"
    assert refused("keys", "example.com", "a.nic.com") == "no keys from a.nic.com: a name needs a resolver: set dns.parent_check, or give the address"
    assert refused("look", "example.org", VIA, 5000) == f"the resolver does not name the servers of org.: {VIA}: it answers REFUSED"
    assert refused("look", "a.example.com", VIA, 5000) == (f"the resolver does not name the servers of example.com.: {VIA}: it does not resolve for "
                                                           "this node")
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as deaf:
        deaf.bind((A, PORT))
        assert refused("look", "example.com", f"{A}:{PORT}", 20) == f"the resolver does not name the servers of com.: {A}:{PORT}: no answer in time"


def test_replies_to_other_questions_are_passed_over():
    def serve():
        for _ in range(2):
            wire, peer = server.recvfrom(512)
            query = dns.message.from_wire(wire)
            for name, shift, ds in (("example.com.", 1, None), ("example.net.", 0, None), ("example.com.", 0, "7 13 2 " + "ab" * 32)):
                reply = dns.message.make_response(dns.message.make_query(name, query.question[0].rdtype, id=query.id ^ shift))
                reply.flags |= dns.flags.AA
                reply.authority.append(dns.rrset.from_text("com.", 60, "IN", "SOA", "a. b. 1 1 1 1 1"))
                reply.answer += [dns.rrset.from_text(name, 60, "IN", "DS", ds)] if ds else []
                server.sendto(reply.to_wire(), peer)
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as server:
        server.bind((A, PORT))
        thread = threading.Thread(target=serve, daemon=True)
        thread.start()
        assert look()[1] == "a.nic.com. DS 7 13 2 and no NS"
        thread.join()


def test_a_ds_for_a_zone_that_is_unsigned_here(key):
    with nsd(A, com(key.ds)), nsd(B, com()), watching() as node:
        found = until(node, "DomainWouldBreak", "ParentsDisagree")
        assert [found["DomainWouldBreak"][x] for x in ("severity", "subject", "detail")] == [
            "critical", "zone/example.com", f"at a.nic.com., the parent com. has DS {tag_of(key.path)} 13 2, but the zone is answered unsigned here: "
            "validating resolvers reject all of gtm's answers for it"]
        assert "gtmctl zone sign example.com --import FILE" in found["DomainWouldBreak"]["hint"]
        assert found["ParentsDisagree"]["detail"] == (f"the servers of com. differ: a.nic.com. has DS {tag_of(key.path)} 13 2 and {NS}; "
                                                      f"b.nic.com. has no DS and {NS}")
        node.write("node.yaml", node.plain_text)
        assert node.post("/reload").status == 200 and not ours(node)


@long
def test_a_finding_outlasts_silence(key):
    with watching() as node:
        silent = until(node, "ParentSilent")["ParentSilent"]
        assert silent["severity"] == "note", "nothing waits for the DS of an unsigned zone"
        assert silent["detail"] == (
            f"the delegation of example.com is not known: no name server of com. answers; a.nic.com.: {A}:{PORT}: Connection refused")
        with nsd(A, com(key.ds)):
            assert until(node, "DomainWouldBreak", "ParentSilent")["ParentSilent"]["severity"] == "note"
        assert node.post("/reload").status == 200
        wait_for(lambda: ours(node)["ParentSilent"]["severity"] == "warning", "nobody answers")
        assert "DomainWouldBreak" in ours(node)
        with nsd(A, com()), nsd(B, com()):
            assert node.post("/reload").status == 200
            until(node)


@long
def test_many_zones_and_a_deaf_resolver():
    """Few are looked at at one time, it is one problem, and the end does not wait for them."""
    text = "$TTL 60\n@ SOA ns.example.net. x.example.net. 1 60 60 600 60\n@ NS ns.example.net.\n"
    intent = cluster() + "".join(f"  - {{name: z{i}.t{i}, file: z.zone}}\n" for i in range(9999))
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as deaf:
        deaf.bind((A, PORT))
        with watching(intent, f"{A}:{PORT}", {"example.com.zone": ZONE, "z.zone": text}) as node:
            wait_for(lambda: "more) is not known" in ours(node).get("ParentSilent", {}).get("detail", ""), "several looks have failed", every_s=0.5)
            failed = int(ours(node)["ParentSilent"]["detail"].split("(and of ")[1].split()[0]) + 1
        deaf.setblocking(False)
        asked = set()
        with contextlib.suppress(BlockingIOError):
            while True:
                asked.add(dns.message.from_wire(deaf.recv(512)).question[0].name)
    assert failed <= len(asked) <= failed + 6


@long
def test_through_a_real_resolver():
    with Internet() as net:
        key = Key(net.dir, "example.com.")
        net.delegate(ds=[key.ds])
        via = validators.start(net, kinds=[validators.Unbound])[0].address
        assert drive("look", "example.com", via, 0, key.path).splitlines() == [
            "com. all agree ds_ttl=60 ns_ttl=60", f"tld.nic.net. DS {tag_of(key.path)} 13 2 and NS ns1.example.com., ns2.example.com.", "fits"]
        assert drive("look", "gtm.internal", via, 0).splitlines()[1:] == ["root.nic.net. no DS and no NS", "fits"]
        with watching(via=via) as node:
            until(node, "DomainWouldBreak")


@long
def test_a_signed_zone_against_its_ds(key):
    intent = cluster().replace("    file: example.com.zone\n", "    file: example.com.zone\n    dnssec: {sign: true}\n")
    intent = intent.replace("ttl: 30s", "ttl: 1s").replace("ttl: 5s", "ttl: 1s")  # the DS is wanted after the longest one
    other = Key(key.path.parent, "example.com.")
    with watching(intent, zones={"example.com.zone": QUICK}) as node:
        with nsd(A, com(key.ds)), nsd(B, com(key.ds)):
            assert "answered unsigned" in until(node, "DomainWouldBreak")["DomainWouldBreak"]["detail"]  # it has no key yet
            world.ctl(node, "zone", "sign", "example.com", "--import", f"{key.path}.private")
            until(node)
        with nsd(A, com(other.ds)), nsd(B, com(other.ds)):
            node.stop()
            assert f"signed by key {tag_of(key.path)}" in until(node.start(), "DomainWouldBreak")["DomainWouldBreak"]["detail"]
            assert re.search("gtmctl zone (ds|move) example.com ", ours(node)["DomainWouldBreak"]["hint"])
        with nsd(A, com()), nsd(B, com()):
            assert node.post("/reload").status == 200
            until(node, "ParentHasNoDs")
