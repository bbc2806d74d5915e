# SPDX-License-Identifier: Apache-2.0
"""What has broken other servers, where signatures make it a new case. The kinds that are the same without them are in
tests/e2e/dns/test_hostile.py and test_hostile_streams.py."""
import random

import dns.flags
import dns.message
import dns.rcode
import dns.rdatatype
import pytest

import dnssec_shapes as shapes
import dnssec_world as world
from harness import BUILD, Gtmd, wait_for
from lengths import LONG, long, one_in
from signed_net import Internet, ask, exchange

DNAMES = 16
COSTLY = "".join(f"huge A 10.0.{i >> 8}.{i & 255}\n" for i in range(3000)) + \
    "".join(f"d{i} DNAME d{i + 1}\n" for i in range(DNAMES)) + f"*.d{DNAMES} A 192.0.2.16\nloop DNAME in.loop\n" + \
    "".join(f"*.c{i} CNAME x.c{i + 1}\n" for i in range(DNAMES)) + f"*.c{DNAMES} A 192.0.2.17\n" + \
    "".join(".".join([c * 63] * 3) + f".{c * 48} TXT x\n" for c in "km")


def made(node):
    return {name: value for name, value in node.metrics().items() if "signatures" in name and "_total" in name and "answer" not in name}


def test_nobody_gets_what_another_asked_for(net, signed):
    """With and without DO, and every size, in turns: whole or cut, never a set without its signature."""
    checker = world.checker(net, signed)
    for shape in one_in(12, shapes.FIXED):
        for payload in (512, 600, 700, 1232):
            for do in (True, False):
                query = dns.message.make_query(shapes.full(shape.name), shape.type, use_edns=0, want_dnssec=do, payload=payload)
                wire = exchange(signed.place[0], query.to_wire(), False)
                reply = dns.message.from_wire(wire)
                assert len(wire) <= payload
                if not do:
                    assert not any(s.rdtype == dns.rdatatype.RRSIG for section in reply.sections for s in section)
                elif not reply.flags & dns.flags.TC:
                    checker.check(reply)


def test_random_names_cause_no_signature(net, signed):
    checker, rng, before = world.checker(net, signed), random.Random(1), made(signed)
    assert before, "no metric counts them"
    for _ in range(2000 if LONG else 60):
        labels = [f"r{rng.getrandbits(24):x}" for _ in range(rng.choice((1, 1, 2, 20)))]
        checker.check(ask(signed.place[0], shapes.full(".".join(labels + rng.choice(([], ["shop"], ["www"], ["old"], ["empty"]))))))
    assert made(signed) == before


def test_any_and_rrsig_are_no_lever(signed):
    for rtype in ("ANY", "RRSIG"):
        reply = ask(signed.place[0], shapes.ORIGIN, rtype, tcp=True)
        assert len({s.covers or s.rdtype for s in reply.answer}) == 1 and len(reply.to_wire()) < 400, reply


@long
@pytest.mark.parametrize("denial", ["nsec", "nsec3"])
def test_costly_names(denial):
    """Huge sets, long chains with a proof for each link, a loop, and proofs between the longest names."""
    with Internet() as net, world.running(net, shapes.intent(f"{{denial: {denial}}}"), {"example.com.zone": shapes.zone_text(net) + COSTLY}) as node:
        world.sign(net, [node])
        checker = world.checker(net, node)
        for name, last in (("huge", 3000), ("x.d0", 1), ("x.d8", 1), ("x.c0", 1), ("x.c8", 1)):
            reply = checker.check(ask(node.place[0], shapes.full(name)))
            assert [len(s) for s in reply.answer if s.rdtype == dns.rdatatype.A] == [last], reply
        assert len(ask(node.place[0], "q.loop.example.com").answer) <= 40
        for label in "klm":
            name = shapes.full(".".join(["z" * 63] * 3) + f".{label * 48}")
            assert checker.check(ask(node.place[0], name)).rcode() == dns.rcode.NXDOMAIN


@long
@pytest.mark.parametrize("denial", ["nsec", "nsec3"])
def test_no_answer_has_memory_that_nobody_wrote(denial):
    """Under valgrind, which looks at every octet that is sent."""
    if b"__asan_init" in (program := (BUILD / "bin" / "gtmd").read_bytes()) or b"__tsan_init" in program:
        pytest.skip("valgrind does not go with a sanitizer")
    with Internet() as net:
        node = net.attach(Gtmd(shapes.intent(f"{{denial: {denial}}}"), zones={"example.com.zone": shapes.zone_text(net)}), 1)
        try:
            world.sign(net, [node.start()])
            node.stop()
            node.prefix += ["valgrind", "-q", f"--log-file={node.dir}/valgrind"]
            node.process = node.spawn("--config", "node.yaml")
            wait_for(node.ready, "it serves", deadline_s=240)
            for tcp in (False, True):
                shapes.straight(world.checker(net, node), node.place[tcp], tcp=tcp, timeout=60)
            node.stop()
            said = (node.dir / "valgrind").read_text()
            assert "uninitialised" not in said and "Invalid" not in said, said[:6000]
        finally:
            node.close()
