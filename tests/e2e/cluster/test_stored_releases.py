# SPDX-License-Identifier: Apache-2.0
"""What any release has stored opens whole, and opening it starts nothing. The fixtures are in tests/support/releases."""
import json

import dns.dnssec
import dns.message
import dns.name
import dns.query
import dns.rrset
import pytest

from access import stored
from certs import API_PORT
from harness import DNS_PORT, lasts, problem_names, wait_for
from stored_data import DATABASE_PORTS, EU, NETWORK, US, Opened, answer, api, audit_chain, ctl, exported, narrowed, releases

KINDS = ("standalone", "cluster")
FIRST, SECOND = "0091a22", "4bed80c1"
# What a release accepted in its configuration without acting on it, by the subjects of the problem WaitsToBegin.
WAITING = {FIRST: {"alerts", "capacity", "drills", "plans", "groups", "kv", "monitors"}, SECOND: {"monitors"}}
ALERT_WAIT_S = 10  # the default, which the first release cannot change


def waiting(node):
    return {problem["subject"] for problem in node.get("/problems").items if problem["name"] == "WaitsToBegin"}


def wait_equal(look, expected, what):
    """A node that has just started may need a moment to know everything."""
    wait_for(lambda: narrowed(look(), expected) == expected, what, shown=lambda: f"found    {narrowed(look(), expected)}\nexpected {expected}")


def check_answers(fixture):
    node = fixture.node
    for question, expected in fixture.expected["dns"].items():
        wait_equal(lambda: answer(node, question), expected, question)
    assert answer(node, "mail.example.com A") == ["NOERROR", "300 192.0.2.25"]
    assert answer(node, "www.example.com A") == ["NOERROR", f"1 {US}", f"1 {EU}"]
    assert answer(node, "api.example.com A") == ["NOERROR", "1 192.0.2.2"], "one endpoint is down, one drained, and one in a shifted region"
    # The pushed latency table prefers eu-west, and only data_dir has it.
    assert answer(node, "measured.example.com A 198.51.100.0/24") == ["NOERROR", f"1 {US if fixture.empty else EU}"]


def check_signatures(fixture):
    """With the keys that the release served, which resolvers may still hold."""
    zone = dns.name.from_text("signed.example")
    _, *served = fixture.expected["dns"]["signed.example DNSKEY"]
    keys = dns.rrset.from_text_list(zone, 1, "IN", "DNSKEY", [line.partition(" ")[2] for line in served])
    for name, rtype in (("signed.example", "DNSKEY"), ("plain.signed.example", "A"), ("shop.signed.example", "AAAA")):
        reply = dns.query.tcp(dns.message.make_query(name, rtype, want_dnssec=True), fixture.node.address, timeout=5, port=DNS_PORT)
        records, signatures = reply.answer
        dns.dnssec.validate(records, signatures, {zone: keys}, now=fixture.now())


def check_access(node):
    alice, vera = (stored(node.dir / "tls", name).request(node.address, API_PORT, "/api/v1/status") for name in ("alice", "vera"))
    assert alice[0] == 200 and vera[0] == 403 and "revoked" in vera[1], (alice, vera)


def check_revisions(fixture):
    for revision in ("1", "2", "3") if fixture.clustered else ():
        assert exported(fixture.node, revision) == fixture.expected["revisions"][revision]


def check_audit_chain(fixture):
    recorded = fixture.expected["audit"]
    assert recorded and audit_chain(fixture.node)[:len(recorded)] == recorded
    checked = json.loads(ctl(fixture.node, "audit", "verify", "-o", "json"))["item"]
    assert checked["sound"] and checked["first"] == 1 and checked["last"] >= len(recorded)


def start(fixture):
    node = fixture.node.start()
    if fixture.clustered:
        wait_for(lambda: node.mode() == "lead", "the node accepts the store, and leads")
    return node


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("release", releases())
def test_stored_data_opens_whole(release, kind):
    with Opened(release, kind) as fixture:
        node, expected = start(fixture), fixture.expected
        check_answers(fixture)
        for path, item in expected["api"].items():
            wait_equal(lambda: api(node, path), item, path)
        check_revisions(fixture)
        check_audit_chain(fixture)
        assert waiting(node) == WAITING.get(release, set())
        if release not in WAITING:
            wait_for(lambda: fixture.outside.connections.keys() == DATABASE_PORTS.keys(), "the monitors of databases go on")
        if "/people" in expected["api"]:
            check_access(node)

        # What the release began can be taken further.
        if release != FIRST:
            check_signatures(fixture)
            assert not fixture.outside.posted["/plan"] and not fixture.outside.posted["/alerts"]
            ctl(node, "plan", "approve", "asks", "--yes")
            wait_for(lambda: fixture.outside.posted["/plan"], "the plan goes on to its next step")
            message = wait_for(lambda: fixture.outside.posted["/alerts"], "the receiver hears of the alert's end")[0]
            assert [(alert["name"], alert["state"]) for alert in message["alerts"]] == [("PlanWaitsForApproval", "resolved")]
        ctl(node, "endpoint", "auto", "api/api-us", "--yes")
        wait_equal(lambda: answer(node, "api.example.com A"), ["NOERROR", "1 192.0.2.1", "1 192.0.2.2"], "the override is gone")
        check_audit_chain(fixture)


@pytest.mark.parametrize("release", releases())
def test_a_node_answers_from_its_data_dir_without_etcd(release):
    with Opened(release, "cluster") as fixture:
        fixture.etcds["etcd"].members[0].kill()
        fixture.node.start()
        check_answers(fixture)
        if release != FIRST:
            check_signatures(fixture)
            assert fixture.node.answers("writer.orders.example.com") == [f"{NETWORK}.33"]


@pytest.mark.parametrize("release", releases())
def test_a_snapshot_is_restored_into_an_empty_etcd(release):
    with Opened(release, "cluster", empty=True) as fixture:
        node = fixture.node.spawn_only()
        wait_for(lambda: node.up() and node.mode() == "lead", "the node leads")
        ctl(node, "snapshot", "restore", node.dir / "snapshot", "--yes", "--reason", "all was lost")
        wait_for(lambda: node.ready() and node.mode() == "lead", "the node serves")
        check_answers(fixture)
        check_revisions(fixture)
        check_audit_chain(fixture)
        assert waiting(node) == WAITING.get(release, set())
        if release != FIRST:
            check_signatures(fixture)


def acting(fixture):
    """Of the features that may wait, those that can be seen to act."""
    node, outside = fixture.node, fixture.outside
    signs = {"monitors": outside.connections,
             "alerts": outside.posted["/alerts"],
             "drills": api(node, "/operations?subject=drill/any"),
             "plans": node.get("/plans/tells").status == 200 and api(node, "/plans/tells")["evaluated"],
             "kv": node.get("/kv/app").status == 200,
             "groups": fixture.clustered and fixture.etcds["etcd"].keys("group/")}
    return {name for name, sign in signs.items() if sign}


def begin(fixture):
    """With the same files."""
    ctl(fixture.node, *(("apply", "-f", fixture.node.dir / "cluster.yaml", "--now", "--yes") if fixture.clustered else ("reload",)))
    wait_equal(lambda: waiting(fixture.node), set(), "nothing waits")


@pytest.mark.parametrize("kind", KINDS)
def test_what_the_first_release_ignored_waits_for_an_operator(kind):
    with Opened(FIRST, kind) as fixture:
        start(fixture).stop()
        node = start(fixture)  # what the first start has written must not begin anything either

        def still_waits():
            assert acting(fixture) == set()
            return waiting(node) == WAITING[FIRST]
        lasts(3, still_waits, "all of it waits", every_s=0.5)
        fixture.skip_to_next_minute()  # the drill's time
        lasts(ALERT_WAIT_S, still_waits, "all of it waits", every_s=0.5)
        if fixture.clustered:
            assert "GroupWaits" in problem_names(node)

        begin(fixture)
        others = {"monitors", "alerts", "plans", "kv"} | ({"groups"} if fixture.clustered else set())
        wait_equal(lambda: acting(fixture) - {"drills"}, others, "they act")
        fixture.skip_to_next_minute()
        wait_for(lambda: "drills" in acting(fixture), "the drill runs")
        node.stop()
        assert not waiting(start(fixture))


@pytest.mark.parametrize("kind", KINDS)
def test_the_monitors_that_the_second_release_ignored_wait_for_an_operator(kind):
    with Opened(SECOND, kind) as fixture:
        start(fixture).stop()
        node = start(fixture)
        lasts(3, lambda: not fixture.outside.connections and waiting(node) == {"monitors"}, "they wait", every_s=0.5)
        begin(fixture)
        wait_for(lambda: fixture.outside.connections.keys() == DATABASE_PORTS.keys(), "both monitors connect")
        node.stop()
        assert not waiting(start(fixture))
        if fixture.clustered:
            ctl(node, "rollback", "--to", "3", "--now", "--yes")
            wait_equal(lambda: waiting(node), {"monitors"}, "a rollback stops them again")
