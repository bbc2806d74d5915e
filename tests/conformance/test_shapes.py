# SPDX-License-Identifier: Apache-2.0
"""Every shape of answer is right, at the node and through four validators."""
import itertools

import dns.message
import dns.rdatatype
import pytest

import dnssec_shapes as shapes
import dnssec_world as world
import validators
from dnssec_check import Bogus, Checker, keys_at
from lengths import LONG, long, one_in
from signed_net import ask, place

SOME = shapes.FIXED + one_in(5, shapes.DYNAMIC)


@pytest.mark.parametrize("family, tcp", [(0, False), (1, True), pytest.param(0, True, marks=long), pytest.param(1, False, marks=long)],
                         ids=["udp4", "tcp6", "tcp4", "udp6"])
def test_straight(net, signed, family, tcp):
    shapes.straight(world.checker(net, signed), signed.place[family], SOME, clients=3, tcp=tcp)


def test_through_validators(node, resolvers):
    wrong = shapes.through(resolvers, SOME, signed=bool(node.denial))
    assert not wrong, "\n\n".join(wrong[:5])


@long
def test_every_variant(net, signed):
    """Chance and place reach every endpoint, and every pair."""
    seen = shapes.straight(world.checker(net, signed), signed.place[0], [s for s in shapes.DYNAMIC if s.name.split(".")[-1] in
                                                                         ("geo", "weighted", "sticky", "two", "sticky-two")], clients=60)
    assert all(len(sets) == 3 for sets in seen.values()), {shape: sets for shape, sets in seen.items() if len(sets) != 3}


@long
def test_whoever_is_down(net, signed, resolvers):
    """All eight states of three regions, and one in which a region has lost IPv6 only."""
    checker = world.checker(net, signed)
    before = signed.metrics()

    def look():
        shapes.straight(checker, signed.place[0], shapes.DYNAMIC + [s for s in shapes.FIXED if s.name in ("@", "x.shop", "chain")], clients=4)
        wrong = shapes.through(validators.restart(resolvers), shapes.DYNAMIC)
        assert not wrong, "\n\n".join(wrong[:5])

    try:
        for down in (c for n in (1, 2, 3) for c in itertools.combinations(shapes.REGIONS, n)):
            for region, servers in signed.webs.items():
                for server in servers:
                    server.set("stopped" if region in down else "ok")
            world.wait_health([signed], down)
            look()
    finally:
        for server in sum(signed.webs.values(), []):
            server.set("ok")
    world.wait_health([signed])
    try:
        signed.webs["us-east"][1].set("stopped")
        world.wait_for(lambda: shapes.ENDPOINTS6[0] not in signed.addresses(shapes.full("all"), "AAAA"), "its IPv6 address is out")
        look()
    finally:
        signed.webs["us-east"][1].set("ok")
    world.wait_health([signed])
    assert all(value == before[name] for name, value in signed.metrics().items() if "unsigned" in name)


def test_without_do_nothing_of_it(node):
    for shape in one_in(4, shapes.SHAPES):
        reply = ask(node.place[0], shapes.full(shape.name), shape.type, do=False)
        types = {dns.rdatatype.to_text(s.rdtype) for section in reply.sections[1:] for s in section}
        assert not types & ({"RRSIG", "NSEC", "NSEC3", "DS"} - {shape.type}), reply


@long
def test_control_expired_is_bogus_for_all(expired):
    for resolver in validators.start(expired):
        assert validators.bogus(resolver.ask("www.example.com")), resolver.name
    with pytest.raises(Bogus, match="out of date"):
        shapes.straight(Checker(keys_at(place(1)[0])), place(1)[0])


@pytest.mark.parametrize("nsec3", [False, True] if LONG else [True])
def test_control_the_checker_misses_each_record(control, nsec3):
    """NSD's answers pass; without any one signature, or any one proof, none does."""
    control(lambda key, text: key.sign(text, nsec3))
    checker = Checker(keys_at(place(1)[0]))
    for shape in one_in(4, [s for s in shapes.FIXED if s in shapes.OF_NSD]):
        wire = checker.check(ask(place(1)[0], shapes.full(shape.name), shape.type)).to_wire(max_size=65535)
        for section in (1, 2):
            for i, rrset in enumerate(dns.message.from_wire(wire).sections[section]):
                if rrset.rdtype in (dns.rdatatype.RRSIG, dns.rdatatype.NSEC, dns.rdatatype.NSEC3):
                    less = dns.message.from_wire(wire)
                    del less.sections[section][i]
                    with pytest.raises(Bogus):
                        checker.check(less)
                        pytest.fail(f"{shape} passes without {rrset}")
