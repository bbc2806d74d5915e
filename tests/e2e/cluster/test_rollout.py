# SPDX-License-Identifier: Apache-2.0
"""A revision is in force on one node, then one region, then all; a bad one is taken back, and says why.

Four name servers in two regions and one etcd member. Applies go through the first node, which is never poisoned.
"""
import contextlib
import hashlib
import json
import pathlib
import signal
import socket
import threading

import dns.message
import dns.opcode
import dns.query
import dns.rcode
import dns.xfr
import pytest

from bad_store import problem
from cluster_harness import Loopback
from gtmctl import expect
from harness import DNS_PORT, WEB_PORT, ZONE, UnixConnection, address, settle, wait_for
from lengths import long
from rollout_world import NEW, NEW_ZONE, OLD, REGIONS, SLOWLY, apply, begin, rollout, text, world

PATIENCE_S = 40


class Apart(Loopback):
    """Beside the world that tests share."""

    def __init__(self):
        super().__init__(first=111)

    def node(self, region, index, per_region):
        return address(21 + REGIONS.index(region) * per_region + index)

    def web(self, region):
        return address(31 + REGIONS.index(region))


@pytest.fixture(name="c")
def own_world():
    with world(Apart()) as c:
        yield c


@pytest.fixture(name="shared_world", scope="module")
def one_world():
    with world() as c:
        yield c


@pytest.fixture(name="s")
def calm_world(shared_world):
    shared_world.apply(text(shared_world))
    shared_world.wait_healthy()
    return shared_world


def ended(node):
    return wait_for(lambda: (r := rollout(node))["state"] in ("passed", "taken_back") and r, "the roll-out ends", PATIENCE_S)


def in_force(c):
    return json.loads(c.etcd.get("intent/cur"))["rev"]


def all_answer(c, addresses):
    settle(c.running(), lambda n: n.answers("plain.example.com"), addresses)


@contextlib.contextmanager
def users(nodes, name="plain.example.com"):
    """Some hundred queries a second for each of the nodes, from before the block on."""
    stop, query = threading.Event(), dns.message.make_query(name, "A").to_wire()

    def ask():
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as sock:
            while not stop.wait(0.005):
                for node in nodes:
                    sock.sendto(query, (node.address, DNS_PORT))

    def asked(node):
        return sum(n for key, n in node.metrics().items() if key.startswith("gtm_dns_requests_total"))

    before = asked(nodes[-1])
    thread = threading.Thread(target=ask)
    thread.start()
    try:
        wait_for(lambda: asked(nodes[-1]) > before + 50, "users have come")
        yield
    finally:
        stop.set()
        thread.join()


def test_without_users_it_goes_on_and_says_that_it_proved_nothing(s):
    files = [{"name": "cluster.yaml", "text": text(s, "rollout: {steps: [node]}\n")}, {"name": "example.com.zone", "text": NEW_ZONE}]
    reply = s.nodes[0].post("/intent", {"files": files}, timeout=PATIENCE_S)
    assert reply.status == 200 and reply.item["rev"] == in_force(s), "the answer waits until it is in force"
    told = reply.item["rollout"]
    assert (told["state"], told["proved"]) == ("passed", False)
    assert [step["step"] for step in told["steps"]] == ["node", "region"], "the revision in force asks for both"
    assert all("proved nothing" in step["found"] for step in told["steps"])
    assert told["steps"][0]["nodes"] != [s.wait_leader().name]
    all_answer(s, NEW)
    wait_for(lambda: not s.etcd.keys("rollout/"), "the reports are gone")
    assert "rollout pass" in s.nodes[1].ctl("audit", "list").out


def test_one_on_its_way_changes_one_nodes_answers_and_nothing_else(s):
    base, dead = in_force(s), address(19)
    broken = text(s, SLOWLY).replace(f"port: {WEB_PORT}", "port: 9").replace(
        "policies:", f'      - {{name: www-new, region: us-east, addresses: ["{dead}"]}}\npolicies:')
    rev, canary = begin(s, broken)
    assert {n.name: n.answers("plain.example.com") for n in s.nodes} == {n.name: NEW if n is canary else OLD for n in s.nodes}
    assert in_force(s) == base and canary.status()["cluster"]["intent"] == base
    assert all(canary.answers("first.example.com") == [s.place.web("us-east")] for _ in range(20)), "nobody has checked the new one"

    s.webs["us-east"].set("stopped")
    try:
        wait_for(lambda: s.place.web("us-east") not in canary.answers("first.example.com"), "the canary follows verdicts")
        assert canary.answers("first.example.com") == [s.place.web("eu-west")]
    finally:
        s.webs["us-east"].set("ok")
    s.wait_healthy()  # by the monitor in force, and without the new endpoint
    assert "www-new" not in s.etcd.get("verdict/www") and "www-new" not in s.etcd.get(f"obs/{canary.name}/www")

    second = apply(s, text(s), zone=ZONE, node=s.nodes[3])
    assert second.code == 6 and f"revision {rev} by" in second.err and "is being rolled out" in second.err
    assert f"revision {rev}" in s.nodes[2].ctl("rollout", "status").out
    assert s.nodes[2].ctl("rollout", "abort", "--dry-run").code == 0 and rollout(s.nodes[2])["state"] == "node"
    assert s.nodes[2].ctl("rollout", "abort", "--reason", "second thoughts").code == 0
    all_answer(s, OLD)
    assert s.nodes[2].ctl("rollout", "abort").code == 4 and problem(s.nodes[2], "RevisionTakenBack") is None
    assert "second thoughts" in s.nodes[2].ctl("history").out
    assert f"revision {rev + 1} (was {base})" in apply(s, text(s), "--now").out, "its number is not given again"


def test_an_abort_that_meets_a_step_still_takes_it_back(s):
    rev, _ = begin(s, text(s, SLOWLY))
    node = s.nodes[0]
    with contextlib.closing(UnixConnection(node.socket, PATIENCE_S)) as con:
        con.request("GET", "/api/v1/intent/rollout")
        con.getresponse().read()
        node.signal(signal.SIGSTOP)
        try:  # it reads the request before it hears that the record was written again
            wait_for(lambda: pathlib.Path(f"/proc/{node.process.pid}/stat").read_text().split()[2] == "T", "it stands still")
            con.request("POST", "/api/v1/intent/rollout/abort", "{}", {"Content-Type": "application/json"})
            s.etcd.ctl("put", "/gtm/v1/intent/next", s.etcd.get("intent/next"))
        finally:
            node.signal(signal.SIGCONT)
        reply = con.getresponse()
        status, item = reply.status, json.loads(reply.read()).get("item")
    assert status == 200 and (item["rev"], item["state"]) == (rev, "taken_back")
    all_answer(s, OLD)


def test_now_and_a_rollback_overtake(s):
    base = in_force(s)
    rev, _ = begin(s, text(s, SLOWLY))
    assert apply(s, text(s), "--now", zone=ZONE).code == 0, "also with the files that are in force"
    all_answer(s, OLD)
    assert in_force(s) == rev + 1 and "overtook it" in s.nodes[0].get(f"/intent/revisions/{rev}").item["taken_back"]
    again = s.nodes[0].ctl("rollback", "--to", str(rev), "--yes", "--no-wait", steps=True)
    assert "rolling out" in again.out, "that one has never proved itself"
    assert s.nodes[0].ctl("rollback", "--to", str(base), "--yes", steps=True).code == 0
    assert in_force(s) == rev + 3
    all_answer(s, OLD)


def test_a_restored_store_does_not_bring_back_what_was_aborted(s):
    rev, _ = begin(s, text(s, SLOWLY))
    saved = {key: s.etcd.get(key) for key in (f"intent/rev/{rev:010}", "intent/next")}
    assert s.nodes[0].ctl("rollout", "abort").code == 0
    all_answer(s, OLD)
    for key, value in saved.items():
        s.etcd.ctl("put", "/gtm/v1/" + key, value)
    wait_for(lambda: "restored" in (rollout(s.nodes[0])["why"] or ""), "it is taken back again")
    all_answer(s, OLD)


def test_a_revision_that_comes_while_the_one_before_is_loaded_is_not_missed(s):
    large = ZONE + "".join(f"r{i} A 192.0.2.1\n" for i in range(20000))
    curs = []
    for zone in (large, NEW_ZONE):
        s.apply(text(s), zones={"example.com.zone": zone}, args=["--allow-mass-delete"])
        curs.append(json.loads(s.etcd.get("intent/cur")))
    for ahead, cur in enumerate(curs):  # both once more, faster than gtmctl can
        manifest = json.dumps({**json.loads(s.etcd.get(f"intent/rev/{cur['rev']:010}")), "rev": cur["rev"] + 2})
        curs[ahead] = {**cur, "rev": cur["rev"] + 2, "sha256": hashlib.sha256(manifest.encode()).hexdigest()}
        s.etcd.ctl("put", f"/gtm/v1/intent/rev/{cur['rev'] + 2:010}", manifest)
    for cur in curs:
        s.etcd.ctl("put", "/gtm/v1/intent/cur", json.dumps(cur))
    s.wait_same_intent()


def test_worse_answers_take_it_back(s):
    base = in_force(s)
    with users(s.region("eu-west")):
        ran = apply(s, text(s), zone=ZONE.replace("plain", "plian"))
    assert ran.code == 1 and "was reverted: node eu-west-" in ran.err and "NXDOMAIN" in ran.err and not ran.out, ran.err
    assert in_force(s) == base and "NXDOMAIN" in problem(s.nodes[0], "RevisionTakenBack")["detail"]
    assert [e["to"] for e in s.nodes[0].get("/events").items if e["type"] == "RolloutChanged"][-2:] == ["node", "taken_back"]
    all_answer(s, OLD)


@long
def test_a_name_that_is_removed_on_purpose_passes(s):
    with users(s.nodes):
        ran = apply(s, text(s), zone=ZONE.replace("plain IN A 192.0.2.99\n", ""))
    assert ran.code == 0 and "  node " in ran.err and "  region " in ran.err and "% errors or empty (before" in ran.err, ran.err
    assert rollout(s.nodes[0])["proved"]


@long
def test_a_canary_transfers_no_zone_that_is_on_its_way(s):
    def serial(node, zone):
        try:
            return next(dns.query.xfr(node.address, zone, port=DNS_PORT, timeout=5)).answer[0][0].serial
        except dns.xfr.TransferError:
            return None

    transfer = '    transfer: [{networks: [127.0.0.0/8]}]\n'
    intent = text(s, "  - name: example.org\n    file: other.zone\n" + transfer).replace("    names:\n", transfer + "    names:\n")
    s.apply(intent, zones={"example.com.zone": ZONE, "other.zone": ZONE})
    _, canary = begin(s, intent + SLOWLY)
    assert [serial(n, "example.com") for n in s.nodes] == [None if n is canary else 2026112001 for n in s.nodes]
    assert serial(canary, "example.org") == 2026112001


def test_a_canary_heeds_notify_and_does_not_fail_for_a_copy_that_is_to_come(s):
    def rcode(node, query):
        return dns.query.udp(query, node.address, port=DNS_PORT, source=address(19), timeout=5).rcode()

    def copied(zone):
        return f"  - name: {zone}\n    primaries: [{{address: {address(19)}, port: {DNS_PORT}}}]\n"

    steered = copied("example.net") + "    names: [{name: www, types: [A], policy: near}]\n"
    s.apply(text(s, steered + "  - {name: example.org, file: other.zone}\n"), zones={"example.com.zone": ZONE, "other.zone": ZONE})
    _, canary = begin(s, text(s, steered + copied("example.org") + copied("example.edu") + SLOWLY))
    notify = dns.message.make_query("example.net", "SOA")
    notify.set_opcode(dns.opcode.NOTIFY)
    found = [rcode(canary, q) for q in (notify, *(dns.message.make_query(f"plain.example.{tld}", "A") for tld in ("org", "edu")))]
    assert s.nodes[0].ctl("rollout", "abort").code == 0
    s.apply(text(s), args=["--allow-mass-delete"])
    assert found == [dns.rcode.NOERROR, dns.rcode.NOERROR, dns.rcode.REFUSED]


def test_a_shift_holds_on_a_canary_for_pools_that_are_unchecked_or_new(s):
    def with_pools(*pools, extra=""):
        intent = text(s, extra)
        for name, monitors in pools:
            endpoints = ", ".join(f'{{name: {r}, region: {r}, addresses: ["{s.place.web(r)}"]}}' for r in REGIONS)
            intent = intent.replace("policies:\n", f"  - {{name: {name}, {monitors}endpoints: [{endpoints}]}}\npolicies:\n"
                                    f"  - {{name: {name}, pool: {name}, steer: weighted}}\n")
            intent = intent.replace("    names:\n", f"    names:\n      - {{name: {name}, types: [A], policy: {name}}}\n")
        return intent

    def given(name):
        return {a for _ in range(40) for a in canary.answers(f"{name}.example.com")}

    s.apply(with_pools(("bare", "")))
    _, canary = begin(s, with_pools(("bare", ""), ("fresh", ""), ("twin", "monitors: [web], "), extra=SLOWLY))
    told = canary.ctl("explain", "fresh.example.com", "--client", "192.0.2.0/24").out
    expect(s.nodes[0], "traffic", "shift", "--from", "us-east", "--steps", "100", "--yes")
    wait_for(lambda: given("first") == {s.place.web("eu-west")}, "the canary has the order")
    found = {name: given(name) for name in ("bare", "fresh", "twin")}
    assert s.nodes[0].ctl("traffic", "undo", "us-east").code == 0
    assert s.nodes[0].ctl("rollout", "abort").code == 0
    s.apply(text(s), args=["--allow-mass-delete"])
    assert found == {name: {s.place.web("eu-west")} for name in found}
    assert "is a canary" in told, "it explains by the revision in force, and says so"


@long
def test_what_the_revision_before_did_on_purpose_is_not_blamed_on_the_next(s):
    less = ZONE.replace("plain IN A 192.0.2.99\n", "")
    with users(s.region("eu-west")[:1]):
        wait_for(lambda: s.region("eu-west")[0].metrics()['gtm_dns_responses_total{rcode="noerror"}'] > 1500, "a long calm", PATIENCE_S)
        first = apply(s, text(s, "rollout: {wait: 1s}\n"), zone=less)
        second = apply(s, text(s), zone=less + "other IN A 192.0.2.7\n")
    assert second.code == 0, second.err
    assert first.code == 0 and "not judged by NXDOMAIN" in first.err, first.err


def test_a_revision_that_kills_its_canary_reaches_nobody_else(c):
    with users(c.region("eu-west")):
        rev, canary = begin(c, text(c, SLOWLY + "# poison: after 1500\n"))
    wait_for(lambda: canary.process.poll() is not None, "the canary dies")
    canary.spawn_only()
    ran = c.nodes[0].ctl("rollout", "status", "--follow")
    assert ran.code == 1 and f"revision {rev} was reverted: node {canary.name} " in ran.err, ran.err
    wait_for(canary.up, "the canary is back")
    all_answer(c, OLD)
    assert in_force(c) == 1 and all(n.process.poll() is None for n in c.nodes)


@long
def test_a_revision_that_makes_answers_slow_is_taken_back(c):
    with users(c.region("eu-west")):
        ran = apply(c, text(c, "# poison: slow 3000\n"))
    assert ran.code == 1 and "ms for its fastest answer" in ran.err, ran.err
    all_answer(c, OLD)


@long
def test_it_goes_on_when_the_leader_dies_who_took_the_apply(c):
    leader = c.wait_leader()
    ran = apply(c, text(c, "rollout: {wait: 6s}\n"), "--no-wait", node=leader)
    assert ran.code == 0, ran.err
    wait_for(lambda: rollout(leader)["state"] == "node", "the canaries are chosen, and the leader may be the second")
    leader.kill()
    assert (found := ended(c.running()[0]))["state"] == "passed", found
    all_answer(c, NEW)


@long
@pytest.mark.parametrize("signum", [signal.SIGKILL, signal.SIGSTOP])
def test_a_canary_that_vanishes_takes_it_back(c, signum):
    _, canary = begin(c, text(c, SLOWLY))
    canary.signal(signum)
    assert f"node {canary.name} " in ended(next(n for n in c.nodes if n is not canary))["why"]
    if signum == signal.SIGSTOP:
        canary.signal(signal.SIGCONT)
        all_answer(c, OLD)


@long
def test_a_canary_that_cannot_load_it_says_why(c):
    with users(c.region("eu-west")):
        (c.nodes[0].dir / "tsig").write_text("c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0c2U=\n")
        (c.nodes[0].dir / "tsig").chmod(0o600)
        ran = apply(c, text(c, "keys: [{name: k, algorithm: hmac-sha256, secret: {file: tsig}}]\n"))
    assert ran.code == 1 and "cannot load it" in ran.err and "tsig" in ran.err, ran.err


@long
def test_without_etcd_a_canary_goes_back_by_itself(c):
    _, canary = begin(c, text(c, SLOWLY))
    note = wait_for(lambda: problem(c.nodes[0], "RevisionOnItsWay"), "one that takes long is told of", PATIENCE_S)
    assert canary.name in note["detail"]
    c.etcd.members[0].kill()
    wait_for(lambda: canary.answers("plain.example.com") == OLD, "the canary goes back", PATIENCE_S)
    c.etcd.members[0].start()
    assert ended(canary)["state"] == "taken_back" and in_force(c) == 1


@long
def test_an_older_gtmd_that_applies_meanwhile_wins(c):
    """It knows no intent/next: it writes its manifest over that of the same number, and moves intent/cur."""
    rev, _ = begin(c, text(c, SLOWLY))
    manifest = json.dumps({**json.loads(c.etcd.get("intent/rev/0000000001")), "rev": rev, "parent": 1})
    cur = {**json.loads(c.etcd.get("intent/cur")), "rev": rev, "sha256": hashlib.sha256(manifest.encode()).hexdigest()}
    c.etcd.ctl("put", f"/gtm/v1/intent/rev/{rev:010}", manifest)
    c.etcd.ctl("put", "/gtm/v1/intent/cur", json.dumps(cur))
    assert ended(c.nodes[0])["state"] == "taken_back"
    c.wait_same_intent()
    all_answer(c, OLD)
