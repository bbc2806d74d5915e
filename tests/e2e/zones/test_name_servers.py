# SPDX-License-Identifier: Apache-2.0
"""A zone's delegation and its other name servers. NSD is the parent and stands in for the resolver, on the port of the nodes."""
import contextlib

from gtmctl import both_streams as ctl
from harness import DNS_PORT, address, managed, wait_for
from keyring_world import NAME, SIGNED, UNSIGNED, imports, keys, nsd, problem, signers, tags, wait_state
from lengths import long
from signed_net import Internet, place
from single_node import gtmd_at

PARENT = address(41)


def zone(*addresses, serial=1):
    return (f"$TTL 1\n@ SOA ns1 hostmaster {serial} 1 1 86400 1\nplain A 192.0.2.99\n" +
            "".join(f"@ NS ns{n}\nns{n} A {at}\n" for n, at in enumerate(addresses, 1)))


def parent(*glue, more=""):
    return nsd(PARENT, {"com.": f"$TTL 1\n@ SOA a.nic x.nic 1 60 60 60 1\n@ NS a.nic\na.nic A {PARENT}\n{more}\n" +
                        "".join(f"example NS ns{n}.example\nns{n}.example A {at}\n" for n, at in enumerate(glue, 1))})


@contextlib.contextmanager
def node_at(n, intent=SIGNED, net=None):
    """Name server n of two. In a net it answers on port 53, and has no dns.parent_check."""
    text = zone(place(1)[0], place(2)[0]) if net else zone(address(1), address(2))
    with managed(gtmd_at(n, intent, {"example.com.zone": text})) as node:
        if net:
            net.attach(node, n)
        else:
            node.write("node.yaml", node.node_text.replace("dns: {", f'dns: {{parent_check: "{PARENT}:{DNS_PORT}", '))
        yield node.start()


def told(node, name, words):
    ctl(node, "reload")
    return wait_for(lambda: (p := problem(node, name)) and words in p["detail"] and p, f"{name}: {words}", every_s=0.2)["severity"]


def waits_for(node, words):
    return wait_for(lambda: words in ((item := keys(node))["waits_for"] or "") and item, f"the keys wait for {words}", every_s=0.1)


def roll_both(one, two):
    before = signers(one)
    assert "cannot ask" not in ctl(one, "zone", "roll", NAME, "zsk")
    held = wait_for(lambda: "ns2.example.com." in (item := waits_for(one, "does not publish key"))["waits_for"] and item, "ns2 holds it back")
    assert held["state"] == "publishing" and signers(one) == before
    ctl(two, "zone", "roll", NAME, *imports(one, but=tags(two)))
    for node in (one, two):
        wait_state(node, "signed")
    wait_for(lambda: signers(one) == signers(two) not in (before, None), "both sign with the new key")


def test_the_first_ds_and_a_roll_wait_for_another_standalone_node():
    with parent(address(1), address(2)), node_at(2) as two, node_at(1) as one:
        ctl(one, "zone", "sign", NAME, "--split")
        assert not waits_for(one, "name server ns2.example.com.")["ds_ready"]
        ctl(two, "zone", "sign", NAME, *imports(one))
        for node in (one, two):
            wait_state(node, "signed")
        roll_both(one, two)
        assert not any(problem(one, name) for name in ("NameServerWrong", "DelegationWrong", "ParentNotChecked"))


@long
def test_a_roll_without_a_resolver_and_past_a_silent_server():
    with Internet() as net, node_at(1, net=net) as one, node_at(2, net=net) as two:
        ctl(one, "zone", "sign", NAME, "--split")
        ctl(two, "zone", "sign", NAME, *imports(one))
        for node in (one, two):
            wait_state(node, "signed")
        roll_both(one, two)
        two.stop()
        for _ in range(2):  # the word holds for one roll
            ctl(one, "zone", "roll", NAME, "zsk")
            assert waits_for(one, "ns2.example.com., which does not answer")["next"].endswith("gtmctl zone vouch example.com --name-servers")
            ctl(one, "zone", "vouch", NAME, "--name-servers", "--yes")
            wait_state(one, "signed")
        one.write("example.com.zone", zone(place(1)[0], place(2)[0]) + "@ NS ns.example.net.\n")
        ctl(one, "reload")
        assert "cannot ask" in ctl(one, "zone", "roll", NAME, "--dry-run")


def test_the_delegation_of_an_unsigned_zone():
    with node_at(1, UNSIGNED) as node:
        for glue, more, words, severity in (
                ((), "", "does not delegate it", "note"),
                ((), "example NS ns.old.net.", "not in the zone's NS records: ns.old.net. ", "warning"),
                ((1,), "", "ns2.example.com. when the other name servers fail", "note"),
                ((1, 9), "", f"the glue {address(9)} for ns2.example.com.", "warning"),
                ((), "example NS ns1.example\nexample NS ns2.example", "has no glue", "warning"),
                ((), "", "does not delegate it", "critical")):
            with parent(*map(address, glue), more=more):
                assert told(node, "DelegationWrong", words) == severity
        with parent(address(1), address(2)):
            ctl(node, "reload")
            wait_for(lambda: not problem(node, "DelegationWrong"), "it fits")


@long
def test_a_secondary_that_is_silent_lame_or_ahead():
    intent = UNSIGNED + f"    secondaries: [{{address: {address(2)}, port: {DNS_PORT}}}]\n"
    with parent(address(1), address(2)), node_at(1, intent) as node:
        assert told(node, "NameServerWrong", "ns2.example.com. does not answer this node") == "note"
        with nsd(address(2), {"example.org.": zone(address(2))}):
            assert told(node, "NameServerWrong", "it answers REFUSED") == "warning"
        with nsd(address(2), {"example.com.": zone(address(1), address(2), serial=40)}):
            assert told(node, "NameServerWrong", "its serial 40 is above gtm's") == "warning"
            node.write("example.com.zone", zone(address(1), address(2), serial=41))
            ctl(node, "reload")
            wait_for(lambda: not problem(node, "NameServerWrong"), "the advice has helped")


@long
def test_two_nodes_that_each_made_a_key():
    with node_at(1) as one, node_at(2) as two:
        for node in (one, two):
            ctl(node, "zone", "sign", NAME)
        with parent(address(1), address(2), more=wait_state(one, "signed")["ds"][0]["record"]):
            assert told(one, "NameServerWrong", "has other keys than this node") == "critical"
