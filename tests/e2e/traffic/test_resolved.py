# SPDX-License-Identifier: Apache-2.0
"""Endpoints whose addresses are looked up in DNS, on a standalone node."""
import itertools
import json
import os
import re
import shutil
import urllib.request

import dns.flags
import dns.rcode
import dns.rdatatype
import pytest
import yaml

from deadline import lasts
from dnssec_check import Checker, keys_at
from docs_pages import DOCS, blocks, matches
from gtmctl import both_streams, printed
from handovers import replace
from harness import DNS_PORT, NO_RULES, TOOLS, WEB_PORT, ZONE, address, problem_names, settle, wait_for
from lengths import long
from node_steps import program
from openapi import check
from resolved_world import ALLOWED, EU, US, Names, at, balancers, intent, is_ready, node_with, resolved, states, transferred_types, trouble_of
from resolver import UNBOUND, config
from signed_net import ask, try_ask
from signer_world import sign

APEX = "example.com"
SERVICE = "_web._tcp.service.consul"
SIGNED = "    dnssec: {sign: true}\n"
BOTH = "resolve: true, families: [ipv4, ipv6]"


def answers(node, *numbers):
    """Also waits for the first check of each address, which may change the answer once more."""
    def settled():
        endpoints = node.get("/pools/www/endpoints").items
        return all(a["state"] != "new" for e in endpoints for a in e["resolved"]["addresses"]) and node.addresses(APEX) == at(*numbers)
    wait_for(settled, f"the apex is answered with {numbers}", every_s=0.1)


def reload(node, text):
    node.write("cluster.yaml", text)
    printed(node, "reload")


def test_each_address_is_checked_and_the_set_follows_the_name():
    with balancers() as names, node_with(names, intent(names="      - {name: www, types: [CNAME], policy: first}\n")) as node:
        answers(node, 11, 12)
        assert node.addresses("a.any.example.com") == at(11, 12)
        names.webs[12].set("stopped")
        answers(node, 11)
        wait_for(lambda: check(node.get("/pools/www/endpoints/us"), "Endpoint")["health"] == "up", "the endpoint is up")
        assert f"{US} has 2 addresses, 1 down" in " ".join(printed(node, "explain", APEX, "--client", "192.0.2.1").split())
        assert re.search(rf"www +us +{address(12)} +down +no +\d+\w+ +test-1", printed(node, "endpoint", "list"))
        assert node.metrics()['gtm_resolved_addresses{state="down"}'] == 1
        names.webs[11].set("stopped")
        answers(node, 15)
        assert str(node.ask("www.example.com").answer[0][0]) == EU + ".", "a CNAME follows the checks too"
        names.set(US, "A", *at(13))
        answers(node, 13)
        assert list(states(node)) == at(13)


def test_a_new_address_waits_for_its_first_good_check_unless_it_is_the_only_one():
    with balancers() as names, node_with(names, intent().replace("200ms, timeout: 1s", "12s, timeout: 60s")) as node:
        wait_for(lambda: set(states(node).values()) == {"up"}, "both addresses are up")
        names.webs[13].set("hang")
        names.set(US, "A", *at(11, 13))
        wait_for(lambda: states(node) == {address(11): "up", address(13): "new"}, "the address is known")
        assert node.addresses(APEX) == at(11)
        names.set(US, "A", *at(13))
        wait_for(lambda: node.addresses(APEX) == at(13), "the only address is answered")
        assert states(node) == {address(13): "new"}


@pytest.mark.parametrize("trouble, text", [
    ("NXDOMAIN", "does not exist"), ("empty", "has no A record"), pytest.param("SERVFAIL", "SERVFAIL", marks=long),
    pytest.param("garbage", "cannot be read", marks=long), pytest.param("silent", "no reply", marks=long)])
def test_a_failed_lookup_keeps_the_last_addresses(trouble, text):
    with balancers() as names, node_with(names, intent()) as node:
        answers(node, 11, 12)
        names.trouble = trouble
        assert text in wait_for(lambda: trouble_of(node), "the problem is raised", every_s=0.1)
        assert node.addresses(APEX) == at(11, 12)
        names.webs[11].set("stopped")
        answers(node, 12)
        names.trouble = None
        wait_for(lambda: not trouble_of(node), "the problem has ended", every_s=0.1)


@long
@pytest.mark.parametrize("library", [None, "c-ares-1.34/lib/libcares.so.2"], ids=["installed", "1.34"])
def test_a_slow_name_is_resolved_among_quick_ones(library, monkeypatch):
    if library and not (TOOLS / library).exists():
        pytest.skip("c-ares 1.34 is missing: run deploy/install-deps --tools")
    if library:
        monkeypatch.setenv("LD_PRELOAD", str(TOOLS / library))
        monkeypatch.setenv("ASAN_OPTIONS", os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0")
    with balancers() as names, node_with(names, intent()) as node:
        wait_for(lambda: names.asked[EU, "A"] >= 3, "c-ares has measured the resolver")
        names.delays_s[US] = 4
        names.set(US, "A", *at(13))
        answers(node, 13)


def test_a_restart_without_a_resolver_answers_signed_from_the_first_query():
    with balancers() as names, node_with(names, intent(zone=SIGNED)) as node:
        sign(node)
        judge = Checker(keys_at(node.address, port=DNS_PORT))
        names.webs[12].set("stopped")
        saved = node.dir / "data" / "resolved.txt"
        wait_for(lambda: saved.exists() and saved.read_text().count('"up"') == 2 and '"down"' in saved.read_text(), "the addresses are saved")
        names.stop()
        for again in (lambda: (node.stop(), node.start()), lambda: replace(node)):
            again()
            assert [str(r) for r in judge.check(ask(node.address, APEX, port=DNS_PORT)).answer[0]] == at(11)
            assert node.metrics()["gtm_dnssec_unsigned_answers_total"] == 0
        assert "keeps the last ones" in wait_for(lambda: trouble_of(node), "the problem is raised", every_s=0.1)
        names.webs[11].set("stopped")
        answers(node, 15)


def test_a_name_that_never_resolved_does_not_blank_the_apex():
    with balancers(records=False) as names, node_with(names, intent(eu=f"host: {EU}, resolve: true, families: [ipv4, ipv6]")) as node:
        assert "is not answered" in wait_for(lambda: trouble_of(node), "the problem is raised", every_s=0.1)
        assert node.ask(APEX).rcode() == dns.rcode.SERVFAIL and node.ask(APEX, "NS").answer
        names.set(EU, "A", *at(15))
        answers(node, 15)
        reply = node.ask(APEX, "AAAA")  # the target has only one of the two families
        assert reply.rcode() == dns.rcode.NOERROR and not reply.answer and reply.authority[0].rdtype == dns.rdatatype.SOA
        wait_for(lambda: "has no AAAA record" in trouble_of(node, "eu"), "the missing family is a problem")
        names.webs[15].set("stopped")
        wait_for(lambda: node.get("/pools/www/endpoints/eu").item["health"] == "down", "the endpoint is down")
        assert node.addresses(APEX) == at(15), "fail_open takes the endpoint that has an address"


def with_families(denial, follow):
    """No monitor checks the addresses. The target of `us` has only IPv4, that of `eu` both families, and that of `six` only IPv6."""
    def endpoint(name, host, more=""):
        return f"{{name: {name}, region: {name}, host: {host}, {BOTH}{more}}}"
    us, eu, six = endpoint("us", US), endpoint("eu", EU), endpoint("us", "six.example.net")
    policies = {"open": "us", "closed": "us, all_down: fail_closed", "backup": "us, all_down: backup, backup: {pool: eu}", "standby": "standby",
                "both": "both", "six": "six"}
    return ("regions: [{name: us}, {name: eu}]\n"
            f"pools: [{{name: us, endpoints: [{us}]}}, {{name: eu, endpoints: [{eu}]}}, {{name: both, endpoints: [{us}, {eu}]}},\n"
            f"  {{name: six, endpoints: [{six}]}}, {{name: standby, endpoints: [{us}, {endpoint('eu', EU, ', weight: 0')}]}}]\n"
            "policies:\n  - {name: first, pool: both, steer: failover, order: [us, eu]}\n" +
            "".join(f"  - {{name: {name}, steer: multivalue, pool: {rest}}}\n" for name, rest in policies.items()) +
            f"zones:\n  - name: {APEX}\n    file: {APEX}.zone\n    dnssec: {{denial: {denial}}}\n    transfer: [{{networks: 127.0.0.0/8}}]\n"
            f"    secondaries_follow: {follow}\n"
            "    names:\n      - {name: '@', policy: first}\n      - {name: '*.any', policy: first}\n" +
            "".join(f"      - {{name: {name}, policy: {name}}}\n" for name in policies))


@pytest.mark.parametrize("denial, follow", [("nsec", "true"), pytest.param("nsec3", "false", marks=long)])
def test_a_family_that_the_target_lacks_is_empty_and_signed(denial, follow):
    with Names() as names:
        names.set(US, "A", "192.0.2.1")
        names.set(EU, "A", "192.0.2.2")
        names.set(EU, "AAAA", "2001:db8::2")
        names.set("six.example.net", "AAAA", "2001:db8::6")
        with node_with(names, with_families(denial, follow)) as node:
            wait_for(lambda: is_ready(node), "the node is ready")
            assert node.addresses(APEX) == ["192.0.2.1"], "a node is ready only when its first lookups have ended"
            sign(node)
            judge = Checker(keys_at(node.address, port=DNS_PORT))

            def signed(name, rtype):
                reply = judge.check(ask(node.address, name + APEX, rtype, port=DNS_PORT))
                assert reply.rcode() == dns.rcode.NOERROR
                return [str(r) for rrset in reply.answer if rrset.rdtype != dns.rdatatype.RRSIG for r in rrset]

            for name in ("", "x.any.", "open.", "closed.", "backup.", "standby."):
                assert (signed(name, "A"), signed(name, "AAAA"), signed(name, "TXT")) == (["192.0.2.1"], [], []), name
            assert signed("both.", "AAAA") == ["2001:db8::2"]
            assert (signed("six.", "A"), signed("six.", "AAAA")) == ([], ["2001:db8::6"])
            assert wait_for(lambda: transferred_types(node, judge), "the zone is transferred") == ["A"]
            names.set(US, "AAAA", "2001:db8::1")
            wait_for(lambda: signed("", "AAAA") == signed("backup.", "AAAA") == ["2001:db8::1"], "the new family is answered", 60, 0.1)
            wait_for(lambda: transferred_types(node, judge) == ["A", "AAAA"], "the new family is transferred", 60, 0.1)
            assert node.metrics()["gtm_dnssec_unsigned_answers_total"] == 0


def test_a_signed_transfer_does_not_deny_an_ipv6_name_that_only_fails():
    text = (NO_RULES + "regions: [{name: us}]\n"
            f"pools: [{{name: www, endpoints: [{{name: us, region: us, host: {US}, resolve: true, families: [ipv6]}}]}}]\n"
            "policies: [{name: six, pool: www, steer: multivalue, all_down: fail_closed}]\n"
            f"zones:\n  - name: {APEX}\n    file: {APEX}.zone\n{SIGNED}    transfer: [{{networks: 127.0.0.0/8}}]\n"
            "    names: [{name: '@', types: [AAAA], policy: six}]\n")
    with Names() as names:
        names.set(US, "AAAA", "2001:db8::1")
        with node_with(names, text) as node:
            sign(node)
            judge = Checker(keys_at(node.address, port=DNS_PORT))
            wait_for(lambda: transferred_types(node, judge) == ["AAAA"], "the zone is transferred")
            printed(node, "endpoint", "down", "www/us", "--yes")
            wait_for(lambda: ask(node.address, APEX, "AAAA", port=DNS_PORT).rcode() == dns.rcode.SERVFAIL, "the name fails")
            assert transferred_types(node, judge) is None


def test_a_dead_resolver_leaves_a_family_that_the_target_lacks_empty():
    with Names() as names:
        names.set(US, "AAAA", "2001:db8::1")
        with node_with(names, intent(us=f"host: {US}, {BOTH}").replace("    monitors: [web]\n", "")) as node:
            wait_for(lambda: "has no A record" in trouble_of(node) and states(node), "the target has only IPv6")
            names.trouble = "SERVFAIL"
            asked = names.asked[US, "A"]
            wait_for(lambda: names.asked[US, "A"] > asked and "SERVFAIL" in trouble_of(node), "the resolver's failure is reported")
            reply = ask(node.address, APEX, "A", port=DNS_PORT)
            assert (reply.rcode(), reply.answer) == (dns.rcode.NOERROR, [])
            assert "IPv6 addresses" in trouble_of(node)


def test_unbound_validates_every_answer(tmp_path):
    """Unbound is also gtm's resolver. It answers from cached proofs, so a type that the NSEC record lacks would be denied."""
    with balancers() as names:
        names.resolver = f'resolver: ["{address(54)}:{DNS_PORT}"]\n'
        with node_with(names, intent(us=f"host: {US}, {BOTH}", eu=f"host: {EU}, {BOTH}", zone=SIGNED)) as node:
            sign(node)
            keys = keys_at(node.address, port=DNS_PORT)
            anchors = "".join(f'  trust-anchor: "{APEX}. DNSKEY {key}"\n' for key in keys)
            text = config(address(54), "validator iterator", tmp_path).replace("server:\n", "server:\n  aggressive-nsec: yes\n" + anchors)
            text = text.replace("use-caps-for-id: yes", "use-caps-for-id: no").replace("qname-minimisation: yes", "qname-minimisation: no")
            text += "".join(f'stub-zone:\n  name: "{zone}"\n  stub-addr: {names.at}@{DNS_PORT}\n' for zone in ("example.net", "."))
            (tmp_path / "unbound.conf").write_text(text)
            with program([UNBOUND, "-d", "-c", tmp_path / "unbound.conf"]):
                wait_for(lambda: try_ask(address(54), US, port=DNS_PORT), "unbound answers")
                validate_changes(node, names, Checker(keys))


def validate_changes(node, names, judge):
    def secure(name, rtype="A"):
        reply = ask(address(54), name, rtype, port=DNS_PORT, timeout=20)
        assert reply.rcode() == dns.rcode.NOERROR and reply.flags & dns.flags.AD, reply
        return sorted(str(r) for rrset in reply.answer if rrset.rdtype != dns.rdatatype.RRSIG for r in rrset)

    def becomes(*numbers):
        def there():
            judge.check(ask(node.address, APEX, port=DNS_PORT))
            return secure(APEX) == secure("x.any.example.com") == at(*numbers)
        wait_for(there, f"unbound has {numbers}")

    answers(node, 11, 12)
    assert secure(APEX, "TXT") == secure(APEX, "AAAA") == secure("x.any.example.com", "AAAA") == []
    becomes(11, 12)
    names.set(US, "A", *at(13, 14))
    becomes(13, 14)
    names.webs[13].set("stopped")
    names.webs[14].set("stopped")
    becomes(15)
    assert node.metrics()["gtm_dnssec_unsigned_answers_total"] == 0


def test_a_missing_address_stays_for_three_ttls_only_under_a_body_check():
    with balancers() as names, node_with(names, intent(monitor=", expect: {body: ok}")) as node:
        parts = itertools.cycle([at(11), at(13)])
        names.set(US, "A", lambda: next(parts))
        answers(node, 11, 13)
        names.set(US, "A", *at(13))
        answers(node, 13)
        reload(node, intent())
        names.set(US, "A", *at(14))
        wait_for(lambda: node.addresses(APEX) != at(13), "the answer changes")
        assert node.addresses(APEX) == at(14) and list(states(node)) == at(14), "the old address has left at once"


def test_private_addresses_are_refused_unless_the_endpoint_allows_them():
    with balancers() as names, node_with(names, intent(allowed=f"allow_networks: [{address(12)}/32]")) as node:
        answers(node, 12)
        assert f"{address(11)} is refused" in wait_for(lambda: trouble_of(node, name="AddressesLeftOut"), "the note is there")
        assert f"{address(15)} is refused" in wait_for(lambda: trouble_of(node, "eu"), "the problem is raised", every_s=0.1)
        assert names.webs[11].requests == names.webs[15].requests == 0
        reload(node, intent(allowed=f"allow_networks: [{address(13)}/32]", names="      - {name: www, types: [CNAME], policy: first}\n")
               .replace("    monitors: [web]\n", "").replace("ttl: 1s", "ttl: 1s, all_down: fail_closed"))
        wait_for(lambda: not states(node), "an address that is no longer allowed leaves")
        assert str(node.ask("www.example.com").answer[0][0]) == US + "."


def test_targets_in_the_nodes_own_zones_do_not_go_through_the_resolver():
    zone = f"lb A {address(13)}\nout CNAME {EU}.\nsub NS ns.example.net.\n"
    with balancers() as names, node_with(names, intent(us="host: lb.example.com, resolve: true", eu="host: out.example.com, resolve: true"),
                                         zone) as node:
        answers(node, 13)
        wait_for(lambda: list(states(node, "eu")) == at(15), "a CNAME leads out of the zone")
        names.set("lb.sub.example.com", "A", *at(14))
        names.set(EU, "CNAME", "example.com.")
        reload(node, intent(us="host: lb.sub.example.com, resolve: true"))
        answers(node, 14)
        assert "steers itself" in wait_for(lambda: trouble_of(node, "eu"), "a loop through gtm's own answers is refused")
        assert {name for name, _ in names.asked} == {EU, "lb.sub.example.com"}


def test_fixed_addresses_stay_until_the_name_is_first_resolved():
    with balancers() as names, node_with(names, intent(us=f"addresses: [{address(14)}]")) as node:
        names.records.pop((US, "A"))
        reload(node, intent())
        assert node.addresses(APEX) == at(14)
        wait_for(lambda: trouble_of(node), "the problem is raised", every_s=0.1)
        names.set(US, "A", *at(11))
        answers(node, 11)


def test_a_headless_service_of_kubernetes():
    """The records are those of Kubernetes' DNS specification, 2.4.2. So many of them need TCP."""
    service, pods = "_http._tcp.web.shop.svc.cluster.local", [f"web-{n}.web.shop.svc.cluster.local" for n in range(40)]
    with balancers() as names, node_with(names, intent(us=f"discover: {{srv: {service}}}")) as node:
        for n, pod in enumerate(pods):
            names.set(pod, "A", address(11 + n % 2))
        names.set("spare.example.net", "A", address(14))
        names.set(service, "SRV", *(f"0 25 {WEB_PORT} {pod}." for pod in pods), f"1 25 {WEB_PORT} spare.example.net.")
        answers(node, 11, 12)
        assert not names.asked[pods[0], "A"], "the additional section has the addresses"
        names.additional = False
        names.set(pods[1], "A", address(13))
        names.set(service, "SRV", *(f"0 50 {WEB_PORT} {pod}." for pod in (*pods[:2], "gone.example.net")))
        answers(node, 11, 13)
        names.set(service, "SRV", "0 0 0 .")
        assert "has no SRV record" in wait_for(lambda: trouble_of(node), "the problem is raised", every_s=0.1)
        assert list(states(node)) == at(11, 13)


def test_an_endpoint_falls_and_rises_although_each_lookup_replaces_its_addresses():
    """No address stays long enough for its own checks to decide."""
    text = intent().replace("200ms, timeout: 1s, fall: 5, rise: 1", "2s, timeout: 2s, fall: 1, rise: 3")
    with balancers() as names, node_with(names, text) as node:
        parts = itertools.cycle([at(11, 12), at(13, 14)])
        names.set(US, "A", lambda: next(parts))
        for behaviour, health in (("ok", "up"), ("hang", "down"), ("ok", "up")):
            for n in range(11, 15):
                names.webs[n].set(behaviour)
            settle([node], lambda n: n.get("/pools/www/endpoints/us").item["health"], health, every_s=0.1)


def test_a_dead_address_of_a_deleted_name_returns_only_through_a_lookup():
    text = intent(us=f"host: {US}, {BOTH}", names="      - {name: www, types: [CNAME], policy: first}\n")
    with balancers() as names, node_with(names, text) as node:
        answers(node, 11, 12)
        del names.records[US, "A"]
        for n, left in ((11, at(12)), (12, [])):
            names.webs[n].set("stopped")
            settle([node], lambda n: list(states(n)), left, every_s=0.1)
            names.webs[n].set("ok")
        answers(node, 15)
        wait_for(lambda: "RegionDown" in problem_names(node), "the region still counts as down")
        assert str(node.ask("www.example.com").answer[0][0]) == EU + "."
        names.set(US, "A", *at(11))
        answers(node, 11)


@pytest.mark.parametrize("trouble, text", [
    ("referral", "a referral"), pytest.param("lame", "a referral", marks=long), ("FORMERR", "FORMERR"),
    pytest.param("NOTAUTH", "an error", marks=long), pytest.param("BADVERS", "an error", marks=long)])
def test_a_useless_reply_denies_nothing_and_the_next_resolver_is_asked(trouble, text):
    with balancers() as names, Names(address(56)) as first:
        first.trouble = trouble
        both = f"{first.at}:{DNS_PORT},{names.at}:{DNS_PORT}"
        names.resolver = f"resolver: {json.dumps(both.split(','))}\n"
        with node_with(names, intent()) as node:
            answers(node, 11, 12)
            names.trouble = trouble
            problem = wait_for(lambda: trouble_of(node), "the problem is raised", every_s=0.1)
            assert text in problem and both in problem
            names.webs[11].set("stopped")
            answers(node, 12)
            asked = names.asked[US, "A"]
            wait_for(lambda: names.asked[US, "A"] > asked, "a lookup fails while the address is down", every_s=0.1)
            names.webs[11].set("ok")
            answers(node, 11, 12)


def test_a_long_list_of_resolvers_is_cut_between_addresses():
    with balancers() as names:
        resolvers = [f"{address(n)}:{DNS_PORT}" for n in range(56, 62)]  # nothing listens there
        names.resolver = f"resolver: {json.dumps(resolvers)}\n"
        with node_with(names, intent()) as node:
            problem = wait_for(lambda: trouble_of(node), "the problem is raised", every_s=0.1)
    named = problem.split("resolvers: ")[1].split(",...")[0].split(",")
    assert named == resolvers[:len(named)], problem


def test_dead_addresses_stay_while_all_names_are_denied():
    with balancers() as names, node_with(names, intent()) as node:
        answers(node, 11, 12)
        names.trouble = "NXDOMAIN"
        wait_for(lambda: trouble_of(node) and trouble_of(node, "eu"), "both names are denied", every_s=0.1)
        for n in (11, 12, 15):
            names.webs[n].set("stopped")
        settle([node], lambda n: [*states(n).values(), *states(n, "eu").values()], ["down"] * 3, every_s=0.1)
        assert node.addresses(APEX)
        names.webs[15].set("ok")
        answers(node, 15)


def test_a_bad_srv_target_does_not_stop_the_others():
    with balancers() as names, node_with(names, intent(us=f"discover: {{srv: {SERVICE}}}")) as node:
        names.additional = False
        names.set("a.example.net", "CNAME", "a.example.net.")
        names.set(SERVICE, "SRV", "0 1 80 a.example.net.", f"0 1 80 {US}.")
        answers(node, 11, 12)
        assert "uses only the other targets: a.example.net" in trouble_of(node)
        names.set(US, "A", *at(13))
        answers(node, 13)


@long
def test_users_leave_a_service_without_instances_while_another_serves():
    text = intent(us=f"discover: {{srv: {SERVICE}}}").replace("ttl: 1s", "ttl: 1s, all_down: fail_closed")
    stays = text.replace("    monitors: [web]\n", "    monitors: [web]\n    partial_failover: false\n")
    with balancers() as names, node_with(names, stays) as node:
        names.set(SERVICE, "SRV", f"0 1 80 {US}.")
        answers(node, 11, 12)
        del names.records[SERVICE, "SRV"]
        lasts(14, lambda: node.addresses(APEX) == at(11, 12), "with the key off, the last addresses stay")
        reload(node, text)
        answers(node, 15)
        assert "gets no users while others serve" in trouble_of(node)
        names.webs[15].set("stopped")
        answers(node, 11, 12)
        names.webs[15].set("ok")
        answers(node, 15)
        names.set(SERVICE, "SRV", f"0 1 80 {US}.")
        answers(node, 11, 12)


@long
def test_consul(tmp_path):
    binary = shutil.which("consul") or pytest.skip("consul is missing: deploy/install-deps --tools")
    (tmp_path / "consul.json").write_text(json.dumps({
        "disable_update_check": True, "bind_addr": address(55), "client_addr": address(55), "node_name": "one", "ports": {"grpc": -1}}))

    def call(path, body=None):
        request = urllib.request.Request(f"http://{address(55)}:8500/v1/agent/service/{path}", json.dumps(body or {}).encode(), method="PUT")
        return urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=20).status == 200

    with balancers() as names, open(tmp_path / "log", "wb") as log:
        names.resolver = f'resolver: ["{address(55)}:8600"]\n'
        with program([binary, "agent", "-dev", "-config-file", tmp_path / "consul.json"], stdout=log, stderr=log,
                     env={"CHECKPOINT_DISABLE": "1"}) as consul:
            wait_for(lambda: (reply := try_ask(address(55), "consul.service.consul", port=8600)) and reply.answer, "Consul has a leader")
            for n in range(11, 16):
                call("register", {"ID": f"web-{n}", "Name": "web", "Address": address(n), "Port": WEB_PORT})
            with node_with(names, intent(us="discover: {srv: _web._tcp.service.consul}", eu="host: web.service.consul, resolve: true")) as node:
                answers(node, 11, 12, 13, 14, 15)
                wait_for(lambda: len(states(node, "eu")) == 5, "the service's A records work too")
                call("deregister/web-11")
                names.webs[12].set("stopped")
                answers(node, 13, 14, 15)
                consul.kill()
                wait_for(lambda: trouble_of(node), "the problem is raised", every_s=0.1)
                assert node.addresses(APEX) == at(13, 14, 15)


@long
def test_the_next_resolver_answers_and_a_reload_changes_them():
    with balancers() as names, Names(address(56)) as other:
        names.resolver = f'resolver: ["{address(57)}:{DNS_PORT}", "{names.at}:{DNS_PORT}"]\n'
        with node_with(names, intent()) as node:
            answers(node, 11, 12)
            other.set(US, "A", *at(13))
            node.write("node.yaml", node.node_text.replace(names.resolver, other.resolver))
            printed(node, "reload")
            answers(node, 13)


@long
def test_ten_thousand_names():
    pools = "".join(f"  - {{name: p{n}, endpoints: [{{name: e, region: r, host: lb{n}.example.net, resolve: true}}]}}\n" for n in range(10000))
    policies = "".join(f"  - {{name: p{n}, pool: p{n}, steer: multivalue}}\n" for n in range(10000))
    steered = "".join(f"      - {{name: n{n}, policy: p{n}}}\n" for n in range(10000))
    text = f"regions: [{{name: r}}]\npools:\n{pools}policies:\n{policies}zones:\n  - name: {APEX}\n    file: {APEX}.zone\n    names:\n{steered}"
    with Names(ttl=300) as names:
        for n in range(10000):
            names.set(f"lb{n}.example.net", "A", f"192.0.2.{n % 250 + 1}")
        with node_with(names, text) as node:
            saved = node.dir / "data" / "resolved.txt"
            wait_for(lambda: saved.exists() and saved.read_text().count("192.0.2.") == 10000, "all names are resolved and saved", 300)
            names.stop()
            node.stop()
            node.start()
            assert all(node.addresses(f"n{n}.{APEX}") == [f"192.0.2.{n % 250 + 1}"] for n in range(0, 10000, 37))


@pytest.mark.parametrize("endpoint, text", [
    ("resolve: true", "needs the 'host'"), ("host: a.example, resolve: true, addresses: [192.0.2.1]", "only one of"),
    ("host: a.example, resolve: true, discover: {srv: b.example}", "only one of"), ("host: 192.0.2.1, resolve: true", "is an address"),
    ("host: a.example, families: [ipv6]", "need 'resolve: true'")])
def test_keys_that_do_not_fit_together(tmp_path, endpoint, text):
    (tmp_path / "c.yaml").write_text(f"regions: [{{name: r}}]\npools: [{{name: p, endpoints: [{{name: e, region: r, {endpoint}}}]}}]\n")
    assert text in both_streams(None, "validate", "-f", tmp_path / "c.yaml", code=1)


def test_a_cdn_is_better_answered_as_a_cname(tmp_path):
    (tmp_path / "example.com.zone").write_text(ZONE)
    www = "      - {name: www, types: [CNAME], policy: first}\n"
    (tmp_path / "c.yaml").write_text(intent(us="host: d1.cloudfront.net, resolve: true", names=www))
    said = " ".join(both_streams(None, "validate", "-f", tmp_path / "c.yaml").split())
    assert re.findall(r"name '(\S+)' in zone 'example.com' sends all users to the CDN site", said) == ["@", "*.any"]
    assert "redirect users from the apex" in said and "give the name 'types: [CNAME]'" in said


def test_the_guide():
    """Its configuration, with this test's resolver, plain HTTP and loopback addresses; its commands; and what it shows."""
    page = blocks(DOCS / "guides" / "load-balancers.md")
    sections = {}
    for block in page:
        sections = {**yaml.safe_load(block.text), **sections} if block.kind == "yaml" else sections
    assert sections.pop("resolver")
    sections["monitors"][0].update(kind="http", port=WEB_PORT)
    for endpoint in sections["pools"][0]["endpoints"]:
        endpoint.update(yaml.safe_load(ALLOWED))
    with balancers() as names, node_with(names, json.dumps(sections)) as node:
        names.webs[12].set("stopped")
        wait_for(lambda: list(states(node).values()) == ["up", "down"] and list(states(node, "eu").values()) == ["up"], "all is checked")
        wait_for(lambda: {e["health"] for e in node.get("/pools/www/endpoints").items} == {"up"}, "both endpoints are up")
        shown = [(before, block) for before, block in zip(page, page[1:]) if block.kind == "text"]
        for command, block in shown:
            out = printed(node, *command.text.split()[1:])
            for real, in_page in ((address(11), "192.0.2.11"), (address(12), "192.0.2.12"), (address(15), "198.51.100.15"), ("test-1", "us-east-1")):
                out = out.replace(real, in_page)
            assert matches(re.sub(r"\b\d+m\d+s\b|\d+ s ago|eu-west-1", "...", block.text).splitlines(), out), out
        assert len(shown) == 2 and resolved(node)["name"] == US
