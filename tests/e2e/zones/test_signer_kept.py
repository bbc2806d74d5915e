# SPDX-License-Identifier: Apache-2.0
"""Zones that come signed from a primary stay valid, whatever happens to `dnssec:`."""
import pytest

import dnssec_world as world
from bad_store import problem
from dnssec_check import Checker, keys_at
from harness import problem_names, wait_for
from lengths import long
from signed_net import Key, ask
from signed_peers import PRIMARY, ZONE, Bind, fixture_net, run, serial_at, small, small_zone  # noqa: F401

pytestmark = long
KEEP = "dnssec: {mode: keep}"


def all_valid(node, key):
    """From the DS of that key."""
    keys = keys_at(node.place[0])
    checker = Checker(keys)
    assert checker.check(ask(node.place[0], ZONE, "DNSKEY")).answer[1][0].key_tag == int(key.ds.split()[0])
    for name, rtype in (("www", "TXT"), ("www", "A"), ("plain", "A"), ("nothing", "A")):
        checker.check(ask(node.place[0], f"{name}.{ZONE}", rtype))


def refusal(node, intent):
    node.write("cluster.yaml", intent)
    ran = run(node, "reload", "--allow-mass-delete")
    assert ran.code != 0
    return ran.err + ran.out


@pytest.mark.parametrize("mode", ["keep", "sign"])
def test_a_start_without_dnssec_serves_the_zone_as_before(net, mode):
    theirs, ours = Key(net.dir, f"{ZONE}."), Key(net.dir, f"{ZONE}.")
    Bind(net, [5]).load(lambda serial: theirs.sign(small_zone((1, 2), serial, f"www A 192.0.2.1\n{ours.dnskey}"), nsec3=True))
    with world.running(net, small(PRIMARY, f"dnssec: {{mode: {mode}}}"), {}) as node:
        wait_for(lambda: "gtmctl zone sign" in node.log_text() if mode == "keep" else serial_at(node.place[0]), "the copy is there before the key")
        world.ctl(node, "zone", "sign", ZONE, "--import", f"{ours.path}.key")
        wait_for((node.dir / "data" / "signatures" / f"{ZONE}.sigs").exists, "it is signed")
        all_valid(node, theirs if mode == "keep" else ours)
        assert "first gtmctl zone unsign" in refusal(node, small(PRIMARY))
        for _ in range(2):
            assert node.stop() == 0
            node.start()
            all_valid(node, theirs if mode == "keep" else ours)
            assert "ZoneStaysSigned" in problem_names(node) and not problem(node, "ZoneSigned")


def test_a_kept_zone_does_not_lose_its_signatures_by_a_word(net):
    def static(*lines):
        return small(PRIMARY, *lines).replace("names: [{name: www, types: [A], policy: www}]", "names: []")
    theirs, primary = Key(net.dir, f"{ZONE}."), Bind(net, [5])
    primary.load(lambda serial: theirs.sign(small_zone((1, 2), serial)))
    with world.running(net, static(KEEP), {"theirs.key": theirs.dnskey}) as node:
        wait_for(lambda: serial_at(node.place[0]), "the copy has come")
        assert "comes signed" in refusal(node, static())
        assert "other_signers" in refusal(node, static("dnssec: {}"))
        assert "other_signers" in refusal(node, static("dnssec: {other_signers: [theirs.key]}")), "there is no key yet"
        world.ctl(node, "zone", "sign", ZONE)
        assert "other_signers" in refusal(node, static("dnssec: {}"))
        all_valid(node, theirs)
        node.write("cluster.yaml", static("dnssec: {other_signers: [theirs.key]}"))
        ran = run(node, "reload")
        assert ran.code == 0 and "its parent needs a DS" in ran.err + ran.out
        assert len(keys_at(node.place[0])) == 2
