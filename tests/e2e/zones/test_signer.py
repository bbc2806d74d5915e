# SPDX-License-Identifier: Apache-2.0
"""A node keeps its zones signed: through changes, restarts, hand-overs, wrong clocks and roll-outs."""
import contextlib
import threading
import time

import dns.rdatatype

from bad_store import problem
from certs import Certs
from clocks import own_clock, set_clock
from dnssec_check import Checker, keys_at
from gtmctl import run_at as ctl
from handovers import replace
from harness import DNS_PORT, ZONE, Gtmd, address, gtmd, problem_names, wait_for
from lengths import long
from signed_net import ask, try_ask
from signer_world import intent, saved, sign, signed, signed_cluster

DAY_S = 86400
MORE = ZONE + "more A 192.0.2.100\n"


def valid(node, name="plain", ahead_s=0):
    """The addresses of an answer whose signature is right, for a resolver whose clock is so far ahead."""
    checker = Checker(keys_at(node.address, port=DNS_PORT), lambda: time.time() + ahead_s)
    reply = checker.check(ask(node.address, f"{name}.example.com.", port=DNS_PORT))
    return sorted(str(rd) for rrset in reply.answer if rrset.rdtype == dns.rdatatype.A for rd in rrset)


def made(node):
    return node.metrics()["gtm_dnssec_signatures_made_total"]


def test_changes_are_signed_and_a_restart_signs_nothing():
    with signed() as node:
        node.write("example.com.zone", MORE)
        wait_for(lambda: valid(node, "more"), "the changed file is served, and every answer on the way is valid")
        node.webs[0].set("stopped")
        wait_for(lambda: valid(node, "all") == [address(12), address(13)], "the new set is answered")
        why = node.get("/explain?name=all.example.com&type=A&client=198.51.100.0/24").item["dnssec"]
        assert [s["type"] for s in why["signatures"]] == ["A"] and not why["missing"]
        assert "signed  all.example.com. A by key" in ctl(node, "explain", "all.example.com", "--client", "198.51.100.0/24").out
        assert "DNSSEC" in ctl(node, "zone", "list").out and node.get("/zones/example.com").item["dnssec"] == "signed"
        assert [e["to"] for e in node.get("/events").items if e["type"] == "SigningChanged"][0].startswith("step ")
        assert node.stop() == 0
        node.start()
        assert valid(node, "all") == [address(12), address(13)] and valid(node, "more") and made(node) == 0


def test_dnssec_is_not_dropped_while_keys_are_in_use():
    with signed() as node:
        node.write("cluster.yaml", intent(None))
        for dry in (["--dry-run"], []):
            ran = ctl(node, "reload", *dry)
            assert ran.code != 0 and "first gtmctl zone unsign example.com" in ran.err + ran.out
        assert node.stop() == 0
        node.start()
        assert valid(node) and valid(node, "all") and "ZoneStaysSigned" in problem_names(node)
        node.write("cluster.yaml", intent("{denial: nsec3}"))
        assert "nsec3" in ctl(node, "reload", "--dry-run").out
        assert ctl(node, "reload").code == 0
        assert valid(node, "nothing") == [] and "ZoneStaysSigned" not in problem_names(node)
        node.write("cluster.yaml", intent(None))
        assert node.stop() == 0
        node.start()
        assert dns.rdatatype.NSEC3 in [s.rdtype for s in ask(node.address, "nothing.example.com.", port=DNS_PORT).authority]


@long
def test_a_zone_that_was_taken_out_comes_back_only_with_dnssec():
    with signed() as node:
        node.write("cluster.yaml", intent(None).replace("name: example.com", "name: example.org"))
        assert ctl(node, "reload", "--allow-mass-delete").code == 0
        for source in ("file: example.com.zone", f"primaries: [{{address: {address(21)}}}]"):
            node.write("cluster.yaml", intent(None).replace("file: example.com.zone", source))
            ran = ctl(node, "reload", "--allow-mass-delete")
            assert ran.code != 0 and "first gtmctl zone unsign example.com" in ran.err + ran.out
        node.write("cluster.yaml", intent())
        assert ctl(node, "reload", "--allow-mass-delete").code == 0 and valid(node)


@long
def test_a_zone_below_a_signed_one_needs_its_delegation():
    with signed() as node:
        node.write("below.zone", ZONE.replace("example.com", "lb.eu.example.com"))
        node.write("cluster.yaml", intent().replace("zones:\n", "zones:\n  - {name: lb.eu.example.com, file: below.zone}\n"))
        for more in ("", "lb.eu NS ns1.example.com.\n"):
            node.write("example.com.zone", ZONE + more)
            ran = ctl(node, "reload", "--dry-run")
            assert ran.code == 0 and ("add its NS records there" in ran.err + ran.out) == (not more)


@long
def test_dnssec_without_keys_says_the_next_step():
    with gtmd(intent(), zones={"example.com.zone": ZONE}) as node:
        assert node.addresses("plain.example.com") and "gtmctl zone sign example.com" in problem(node, "ZoneHasNoKeys")["hint"]
        assert "`" not in str(problem(node, "ZoneHasNoKeys"))
        node.write("cluster.yaml", intent(None))
        assert ctl(node, "reload").code == 0 and not problem(node, "ZoneHasNoKeys")


@long
def test_saved_signatures_that_are_no_good_are_made_anew():
    with signed() as node:
        for harm in (lambda data: data[:len(data) // 2], lambda data: b"", lambda data: data[:-40] + bytes([data[-40] ^ 1]) + data[-39:]):
            assert node.stop() == 0
            saved(node).write_bytes(harm(saved(node).read_bytes()))
            node.start()
            assert valid(node) and made(node) > 0 and "example.com.sigs" in problem(node, "SavedSignaturesLost")["detail"]
        assert node.stop() == 0
        node.start()
        assert made(node) == 0 and not problem(node, "SavedSignaturesLost")


@long
def test_a_hand_over_signs_nothing_and_no_answer_is_unsigned():
    with signed() as node:
        checker, replies, over = Checker(keys_at(node.address, port=DNS_PORT)), [], threading.Event()

        def asking():
            while not over.wait(0.002):
                replies.append(try_ask(node.address, "all.example.com.", port=DNS_PORT))
        thread = threading.Thread(target=asking)
        thread.start()
        try:
            replace(node)
        finally:
            over.set()
            thread.join()
        assert replies and all(len(checker.check(reply).answer[0]) == 3 for reply in replies)
        assert made(node) == 0


@long
def test_clocks_of_a_node_alone():
    with signed() as node:
        first = made(node)
        set_clock(node, -3600)
        assert "60 minutes behind its newest signature" in wait_for(lambda: problem(node, "SigningStopped"), "it says so")["detail"]
        node.write("example.com.zone", MORE)
        assert "correct the clock" in wait_for(lambda: problem(node, "ZoneFileWrong"), "the change is held")["detail"]
        assert valid(node) and valid(node, "more") == [] and made(node) == first
        assert ctl(node, "region", "drain", "us-east", "--emergency", "--for", "4h", "--reason", "test", "--yes").code == 0
        wait_for(lambda: address(11) not in valid(node, "all"), "a drain waits for no clock")
        assert made(node) == first and ctl(node, "region", "undrain", "us-east", "--emergency", "--yes").code == 0
        set_clock(node, 0)
        wait_for(lambda: valid(node, "more"), "the change comes by itself")

        set_clock(node, 10 * DAY_S)
        wait_for(lambda: node.metrics()["gtm_dnssec_first_end_seconds"] > 13 * DAY_S and
                 node.metrics()["gtm_dnssec_last_renewal_timestamp_seconds"], "all is renewed")
        assert valid(node, "all", ahead_s=10 * DAY_S)
        set_clock(node, 0)  # it was wrong
        wait_for(lambda: node.metrics()["gtm_dnssec_first_end_seconds"] < 15 * DAY_S, "they are made anew")
        assert valid(node, "all")

        assert node.stop() == 0
        set_clock(node, 60 - time.time())
        node.start()
        assert "has not been set" in wait_for(lambda: problem(node, "SigningStopped"), "it says so")["detail"]
        assert valid(node, "more") and made(node) == 0
        set_clock(node, 0)
        wait_for(lambda: not problem(node, "SigningStopped"), "the clock is believed")
        assert valid(node, "all") and made(node) == 0


@long
def test_answers_without_signatures_are_counted_and_told():
    with signed() as node:
        assert node.stop() == 0
        saved(node).unlink()
        set_clock(node, 60 - time.time())
        node.start()
        assert len(ask(node.address, "plain.example.com.", port=DNS_PORT).answer) == 1
        wait_for(lambda: {"AnswersUnsigned", "SignaturesMissing"} <= set(problem_names(node)), "it says so")
        missing = problem(node, "SignaturesMissing")  # its first TTL is not over
        assert "so no DS is shown yet" in missing["detail"] and missing["hint"].startswith("correct the clock")
        assert node.metrics()["gtm_dnssec_unsigned_answers_total"] == 1 and node.get("/zones/example.com").item["dnssec"] == "incomplete"
        assert "MISSING plain.example.com. A" in ctl(node, "explain", "plain.example.com", "--client", "198.51.100.0/24").out
        set_clock(node, 0)
        wait_for(lambda: "SignaturesMissing" not in problem_names(node), "they are made")
        assert valid(node)


@long
def test_a_canary_answers_signed_and_its_work_is_kept(tmp_path):
    with signed_cluster(tmp_path) as c:
        first = c.nodes[0]
        (c.files / "cluster.yaml").write_text(intent(extra="rollout: {wait: 10m}\n"))
        (c.files / "example.com.zone").write_text(MORE)
        ran = first.ctl("apply", "-f", str(c.files / "cluster.yaml"), "--yes", "--no-wait", steps=True)
        assert ran.code == 0, ran.err
        canary = wait_for(lambda: next((n for n in c.nodes if n.metrics()["gtm_rollout_canary"]), None), "a canary answers")
        assert valid(canary, "more") and len(valid(canary, "all")) == 3
        assert first.ctl("rollout", "abort").code == 0
        wait_for(lambda: valid(canary, "more") == [], "it answers from the revision in force")
        before = [made(node) for node in c.nodes]
        (c.files / "cluster.yaml").write_text(intent(extra="rollout: {wait: 1s}\n"))
        ran = first.ctl("apply", "-f", str(c.files / "cluster.yaml"), "--yes", steps=True)
        assert ran.code == 0, ran.err
        c.wait_same_intent()
        assert all(valid(node, "more") for node in c.nodes)
        assert [made(node) - 3 for node in c.nodes] == before, "the set, its NSEC and the one before, once"


@long
def test_apply_and_rollback_do_not_drop_dnssec(tmp_path):
    with signed_cluster(tmp_path) as c:
        (c.files / "cluster.yaml").write_text(intent(None))
        ran = c.nodes[0].ctl("apply", "-f", str(c.files / "cluster.yaml"), "--yes")
        assert ran.code != 0 and "first gtmctl zone unsign example.com" in ran.err + ran.out
        ran = c.nodes[0].ctl("rollback", "--to", "1", "--yes")
        assert ran.code != 0 and "first gtmctl zone unsign example.com" in ran.err + ran.out
        (c.files / "cluster.yaml").write_text(intent("{denial: nsec3}"))
        assert "nsec3" in c.nodes[0].ctl("diff", "-f", str(c.files / "cluster.yaml")).out
        assert all(valid(node) for node in c.nodes)


@long
def test_clocks_of_one_node_and_of_most(tmp_path):
    with signed_cluster(tmp_path, Certs(str(tmp_path))) as c:
        one, two, three = c.nodes
        for node in c.nodes:
            wait_for(lambda n=node: sum(k.startswith("gtm_peer_clock_ahead_seconds") for k in n.metrics()) == 2, "it knows the others' clocks")
        before = [made(node) for node in c.nodes]
        set_clock(one, 10 * DAY_S)
        assert "10.0 days ahead of that of most nodes" in wait_for(lambda: problem(one, "SigningStopped"), "it says so")["detail"]
        set_clock(two, 10 * DAY_S)
        wait_for(lambda: problem(three, "SigningStopped") and not problem(one, "SigningStopped"), "the one that is right is outvoted")
        assert [made(node) for node in c.nodes] == before and all(valid(node, "all") for node in c.nodes)
        set_clock(three, 10 * DAY_S)
        for node in c.nodes:
            wait_for(lambda n=node: n.metrics()["gtm_dnssec_first_end_seconds"] > 13 * DAY_S, "once they agree, all is renewed")
            assert valid(node, "all", ahead_s=10 * DAY_S)


@long
def test_one_node_with_a_wrong_clock_serves_valid_signatures(tmp_path):
    with signed_cluster(tmp_path, Certs(str(tmp_path))) as c:
        node = c.nodes[0]
        wait_for(lambda: sum(k.startswith("gtm_peer_clock_ahead_seconds") for k in node.metrics()) == 2, "it knows the others' clocks")
        set_clock(node, 30 * DAY_S)
        assert valid(node)
        wait_for(lambda: problem(node, "SigningStopped"), "it distrusts its clock")
        assert valid(node) and not problem(node, "SignaturesEnd")

        assert node.stop() == 0
        node.start()
        assert valid(node)
        wait_for(lambda: problem(node, "SigningStopped"), "it distrusts its clock")
        assert valid(node) and made(node) == 0

        assert node.stop() == 0
        saved(node).unlink()
        node.start()
        wait_for(lambda: "signing by the time of most nodes" in node.log_text(), "it follows the others")
        wait_for(lambda: node.metrics()["gtm_dnssec_first_end_seconds"] < 15 * DAY_S, "it has signed by their time")
        assert valid(node)


@long
def test_a_change_that_waits_for_the_clock_waits_over_a_restart():
    with signed() as node:
        assert node.stop() == 0
        set_clock(node, -3600)
        node.write("example.com.zone", MORE)
        node.start()
        assert valid(node) and valid(node, "more") == []
        assert "correct the clock" in problem(node, "ZoneFileWrong")["detail"]
        set_clock(node, 0)
        wait_for(lambda: valid(node, "more"), "the change comes by itself")


@long
def test_a_start_in_1970_keeps_the_serial_that_is_signed():
    node = own_clock(Gtmd(intent().replace("    names:", "    transfer: [{networks: 127.0.0.0/8}]\n    names:"), zones={"example.com.zone": ZONE}))

    def serial():
        checker = Checker(keys_at(node.address, port=DNS_PORT), lambda: time.time() + 2 * DAY_S)
        return checker.check(ask(node.address, "example.com.", "SOA", port=DNS_PORT)).answer[0][0].serial
    with contextlib.closing(node):
        sign(node.start())
        first = serial()
        set_clock(node, 2 * DAY_S + 60)
        wait_for(lambda: serial() == first + 2, "the serial of the day")
        assert node.stop() == 0
        set_clock(node, DAY_S - time.time())
        node.start()
        assert serial() == first + 2
