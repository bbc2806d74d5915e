# SPDX-License-Identifier: Apache-2.0
"""Endpoints whose addresses are looked up in DNS: all nodes of a cluster check, answer and sign the same set."""
import contextlib

import pytest

from cluster_harness import Cluster, Etcd, Loopback
from dnssec_check import Checker, keys_at
from harness import DNS_PORT, WEB_PORT, Web, address, settle, wait_for
from keyless_world import world
from lengths import long
from node_steps import restart
from resolved_world import EU, US, Names, at, balancers, intent, is_ready, resolved, states, transferred_types, trouble_of
from signed_net import ask

APEX = "example.com"
SIGNED = "    dnssec: {sign: true}\n"


class Apart(Loopback):
    """The harness's own web servers make way for the load balancers."""

    def make_web(self, region):
        return Web(self.web(region), behaviour="stopped")


@contextlib.contextmanager
def cluster_with(names, text=None, nodes=1, resolvers=None, **kw):
    with Etcd(1) as etcd:
        c = Cluster(nodes=nodes, etcd=etcd, place=Apart(), **kw)
        for node in c.nodes:
            node.write("node.yaml", node.node_text + (resolvers or {}).get(node.name, names).resolver)
        with c:
            wait_for(lambda: len(etcd.keys("known/")) == len(c.nodes), "all nodes are known")
            c.apply(text or intent())
            yield c
            for node in c.running():
                assert node.stop() == 0


def all_answer(nodes, *numbers):
    wait_for(lambda: all(node.answers(APEX) == at(*numbers) for node in nodes), f"every node answers with {numbers}")


def test_one_node_of_the_region_resolves_and_all_answer_the_same():
    with balancers() as names, Names(address(56)) as far:
        far.set(US, "A", *at(14))  # what the name means in another region
        with cluster_with(names, resolvers={"ap-south-1": far}, roles={"ap-south": ["dns"]}) as c:
            all_answer(c.nodes, 11, 12)
            settle([c["ap-south-1"]], lambda n: [resolved(n, e)["by"] for e in ("us", "eu")], ["us-east-1", "eu-west-1"])
            wait_for(lambda: set(states(c.nodes[0]).values()) == {"up"} and not c.etcd.keys("checked/"), "no votes are left while all is well")
            names.webs[12].set("stopped")
            all_answer(c.nodes, 11)  # also the node that runs no checks
            names.set(US, "A", *at(13))
            all_answer(c.nodes, 13)
            c["us-east-1"].stop()
            assert "no node of region us-east" in wait_for(lambda: trouble_of(c["eu-west-1"]), "the problem is raised")
            all_answer(c.running(), 13)
            assert not far.asked


@long
def test_all_nodes_forget_the_dead_addresses_of_a_deleted_name():
    with balancers() as names, cluster_with(names) as c:
        c.wait_healthy()
        del names.records[US, "A"]
        names.webs[11].set("stopped")
        names.webs[12].set("stopped")
        settle(c.nodes, lambda n: (states(n), c.health(n).get("us"), n.answers(APEX)), ({}, "down", at(15)))
        names.set(US, "A", *at(13))
        all_answer(c.nodes, 13)


@long
def test_another_node_takes_over_from_one_whose_resolver_fails_or_that_is_gone():
    with balancers() as names, Names(address(56)) as other:
        other.records = names.records
        text = intent(us=f"host: {US}, resolve: true, families: [ipv4, ipv6]")  # the name has no IPv6 address
        with cluster_with(names, text.replace(", {name: ap-south, location: [1.3, 103.8]}", ""), nodes=2,
                          regions=("us-east", "eu-west"), resolvers={"us-east-2": other}) as c:
            all_answer(c.nodes, 11, 12)
            first = resolved(c.nodes[0])["by"]
            broken, second = (names, "us-east-2") if first == "us-east-1" else (other, "us-east-1")
            broken.trouble = "SERVFAIL"
            names.set(US, "A", *at(13))
            all_answer(c.nodes, 13)
            assert resolved(c.nodes[0])["by"] == second
            wait_for(lambda: "has no AAAA record" in trouble_of(c.nodes[0]), "only the missing family is a problem")
            broken.trouble = None
            c[second].kill()
            names.set(US, "A", *at(14))
            all_answer(c.running(), 14)


@long
def test_one_regions_checks_alone_remove_no_address(tmp_path):
    """A program decides, and fails for one address on the nodes that have a file of its name."""
    text = intent().replace(f"kind: http, port: {WEB_PORT}", 'kind: exec, program: check, args: ["{address}"]')
    with balancers() as names, Etcd(1) as etcd:
        c = Cluster(nodes=1, etcd=etcd, place=Apart(), node=names.resolver + "exec_dir: exec\n")
        for node in c.nodes:
            (node.dir / "exec").mkdir(0o755)
            (node.dir / "exec" / "check").write_text(f'#!/bin/sh\ntest ! -e "{node.dir}/$1"\n')
            (node.dir / "exec" / "check").chmod(0o755)
        with c:
            c.apply(text)
            wait_for(lambda: all(list(states(n).values()) == ["up", "up"] for n in c.nodes) and not etcd.keys("checked/"), "all is well")
            (c.nodes[0].dir / address(12)).touch()
            wait_for(lambda: etcd.keys("checked/"), "one node has voted")
            assert [node.answers(APEX) for node in c.nodes] == [at(11, 12)] * 3
            (c.nodes[1].dir / address(12)).touch()
            all_answer(c.nodes, 11)


@long
def test_without_etcd_a_node_keeps_its_set_over_a_restart_and_resolves_for_itself():
    with balancers() as names, cluster_with(names) as c:
        node = c["us-east-1"]
        all_answer(c.nodes, 11, 12)
        copy = node.dir / "data" / "cluster.jsonl"
        wait_for(lambda: copy.exists() and address(12) in copy.read_text() and "verdict/www" in copy.read_text(), "the set is on disk")
        c.etcd.members[0].kill()
        names.trouble = "silent"
        node.stop()
        node.start()
        assert set(node.answers(APEX)) <= set(at(11, 12)) and node.answers(APEX)
        names.trouble = None
        names.set(US, "A", *at(13, 14))
        all_answer([node], 13, 14)
        names.webs[14].set("stopped")
        all_answer([node], 13)
        c.etcd.members[0].start()
        all_answer(c.nodes, 13)


@contextlib.contextmanager
def signed_cluster(tmp_path, monkeypatch, names, text):
    """us-east has the keys, and eu-west has none."""
    monkeypatch.setattr(Loopback, "make_web", lambda self, region: Web(address(21 + len(region) + (region < "f"))))
    monkeypatch.setattr(Cluster, "wait_healthy", lambda self: None)
    with world(tmp_path) as c:
        for node in c.nodes:
            node.write("node.yaml", (node.dir / "node.yaml").read_text() + names.resolver)
            assert node.ctl("reload").code == 0
        c.apply(text.replace(", {name: ap-south, location: [1.3, 103.8]}", ""), args=("--allow-mass-delete",))
        yield c


@long
def test_a_node_without_keys_answers_a_new_address_only_with_its_signature(tmp_path, monkeypatch):
    with balancers() as names, signed_cluster(tmp_path, monkeypatch, names, intent(zone=SIGNED)) as c:
        all_answer(c.nodes, 11, 12)
        judge = Checker(keys_at(c.nodes[0].address, port=DNS_PORT))

        def signed(*numbers):
            return all(sorted(map(str, judge.check(ask(n.address, APEX, port=DNS_PORT)).answer[0])) == at(*numbers) for n in c.nodes)

        names.set(US, "A", *at(13, 14))
        wait_for(lambda: signed(13, 14), "both nodes answer the new set")
        names.webs[13].set("stopped")
        names.webs[14].set("stopped")
        wait_for(lambda: signed(15), f"both nodes answer with {EU}")


@pytest.fixture
def cut_off(tmp_path, monkeypatch, request):
    """The node without keys answers with 11 and 12, and has lost its source. The name that it looks up has just moved to 13."""
    text = intent(zone=SIGNED, monitor=getattr(request, "param", "")).replace("order: [us-east, eu-west]", "order: [eu-west, us-east]")
    with balancers() as names:
        names.set(US, "A", *at(15))
        names.set(EU, "A", *at(11, 12))
        with signed_cluster(tmp_path, monkeypatch, names, text) as c:
            all_answer(c.nodes, 11, 12)
            assert c.nodes[0].stop() == 0
            names.set(EU, "A", *at(13))
            wait_for(lambda: address(13) in states(c.keyless, "eu"), "the new address is known")
            yield c, names


@long
@pytest.mark.parametrize("cut_off", [", expect: {body: ok}"], indirect=True, ids=["body"])
def test_an_address_that_is_kept_for_its_signature_leaves_when_it_dies(cut_off):
    c, names = cut_off
    wait_for(lambda: "keeps its old ones" in trouble_of(c.keyless, "eu"), "the signatures are overdue", 60)
    assert c.keyless.answers(APEX) == at(11, 12)
    names.webs[12].set("stopped")
    all_answer([c.keyless], 11)
    names.webs[11].set("stopped")
    all_answer([c.keyless], 13)


@long
def test_an_address_that_may_be_a_strangers_is_not_kept_for_its_signature(cut_off):
    c, _ = cut_off
    wait_for(lambda: c.keyless.answers(APEX) == at(13), "the old addresses leave although they pass their checks", 40)
    wait_for(lambda: "may reject" in trouble_of(c.keyless, "eu"), "the problem stays")


@long
def test_a_node_that_starts_without_the_signatures_of_its_addresses_is_not_ready(cut_off):
    c, _ = cut_off
    copy = c.keyless.dir / "data" / "cluster.jsonl"
    wait_for(lambda: address(13) in copy.read_text(), "the new set is on disk")
    assert c.keyless.stop() == 0
    restart(c.keyless)
    wait_for(lambda: c.keyless.answers(APEX) == at(13), "it has only the new address", 60)
    assert not is_ready(c.keyless)
    wait_for(lambda: "may reject" in trouble_of(c.keyless, "eu"), "the problem is raised")
    c.nodes[0].start()
    wait_for(lambda: is_ready(c.keyless) and not trouble_of(c.keyless, "eu"), "it has fetched the signatures", 60)
    assert c.judge.check(ask(c.keyless.address, APEX, port=DNS_PORT)).answer


@long
def test_without_etcd_a_signed_zone_is_still_transferred_when_a_name_gains_ipv4(tmp_path, monkeypatch):
    follow = SIGNED + "    transfer: [{networks: 127.0.0.0/8}]\n    secondaries_follow: true\n"
    both = f"host: {US}, resolve: true, families: [ipv4, ipv6]"
    with Names() as names:
        names.set(US, "AAAA", "2001:db8::1")
        with signed_cluster(tmp_path, monkeypatch, names, intent(us=both, eu=both, zone=follow).replace("    monitors: [web]\n", "")) as c:
            node = c.nodes[0]
            wait_for(lambda: transferred_types(node, c.judge) == ["AAAA"], "the zone is transferred", 60)
            c.etcd.members[0].kill()
            names.set(US, "A", "192.0.2.1")
            wait_for(lambda: node.answers(APEX) == ["192.0.2.1"], "the node answers with the new family", 60)
            assert transferred_types(node, c.judge) == ["AAAA"]
