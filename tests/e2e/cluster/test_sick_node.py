# SPDX-License-Identifier: Apache-2.0
"""One of three nodes has a fault of its host. Applies, key rolls, zone transfers and drills go on as if it had not."""
import contextlib
import json
import shutil
import signal
import threading

import dns.query
import dns.zone
import pytest

from bad_store import complains, problem
from cluster_harness import Cluster, Etcd
from drill_world import NEVER, begin, end
from gtmctl import expect
from handovers import replace
from harness import DNS_PORT, cluster, settle, wait_for
from keyring_world import NAME, ZONE, keys, signers, wait_state
from lengths import long
from node_steps import FIRST, restart
from rollout_world import apply, rollout
from sickness import FAULTS, MILD, full_disk, pick, small_disks, wait_another_leads, wait_clocks_compared

DRILL = {"name": "weekly", "with": {"region": "us-east"}, "schedule": NEVER, "duration": "4s", "target": "60s", "max_remaining": "100%"}
PLAIN = "plain." + NAME
CELLS = [(fault, role) for fault in FAULTS for role in ("leader", "follower")]


def intent():
    text = cluster(extra=f"rollout: {{wait: 1s}}\ndrills: [{json.dumps(DRILL)}]\n")
    keys_of_zone = "    dnssec: {sign: true}\n    transfer: [{networks: [127.0.0.0/8]}]\n    secondaries_follow: true\n"
    text = text.replace("    names:\n", keys_of_zone + "    names:\n")
    text = text.replace("    flap:", "    failback: {hold: 0s, ramp: 0s}\n    flap:")
    return text.replace("ttl: 30s", "ttl: 1s").replace("ttl: 5s", "ttl: 1s")


def zone(n):
    return ZONE.replace("hostmaster 1 3600 600", f"hostmaster {n} 1 1").replace("192.0.2.99", f"192.0.2.{n}")


@pytest.fixture(name="c")
def fixture_cluster(tmp_path):
    (tmp_path / "secret").write_text("a" * 64)
    (tmp_path / "secret").chmod(0o600)
    with Etcd(1) as etcd:
        c = Cluster(nodes=1, etcd=etcd, node=f"secret_key: {{file: {tmp_path}/secret}}\n")
        with small_disks(c, tmp_path), c:
            wait_for(lambda: len(etcd.keys("signed/")) == len(c.nodes), "all name servers are known")
            wait_clocks_compared(c)
            expect(c.nodes[0], "zone", "sign", NAME, "--split")
            c.apply(intent(), {"example.com.zone": zone(1)})
            c.wait_healthy()
            yield c


@contextlib.contextmanager
def users(node):
    """Only this node gets queries, which makes it the first choice for a canary."""
    over, count = threading.Event(), []

    def ask():
        while not over.wait(0.02):
            with contextlib.suppress(Exception):
                count.append(node.ask(PLAIN, timeout=0.2))
    thread = threading.Thread(target=ask)
    thread.start()
    try:
        wait_for(lambda: len(count) > 30, f"{node.name} has users")
        yield
    finally:
        over.set()
        thread.join()


def change(c, n, through, served_by):
    ran = apply(c, intent(), zone=zone(n), node=through)
    assert ran.code == 0, ran.err
    settle(served_by, lambda node: node.answers(PLAIN), [f"192.0.2.{n}"])
    settle(served_by, lambda node: bool(signers(node)))


def canary(node):
    return rollout(node)["steps"][0]["nodes"][0]


def transferred(node):
    """The serial, and the address of the name that fails over."""
    with contextlib.suppress(dns.exception.DNSException):
        copy = dns.zone.from_xfr(dns.query.xfr(node.address, NAME, port=DNS_PORT, lifetime=5))
        return copy.get_soa().serial, str(copy.find_rdataset(FIRST + ".", "A")[0])
    return None, None


def secondaries_follow_health(c, nodes):
    def wait(region):
        return [wait_for(lambda n=node: (got := transferred(n))[1] == c.place.web(region) and got[0], f"{node.name} transfers {region}", every_s=0.1)
                for node in nodes]
    before = wait("us-east")
    c.webs["us-east"].set("stopped")
    assert min(wait("eu-west")) > max(before)
    c.webs["us-east"].set("ok")
    wait("us-east")


def wait_rolled(nodes, before):
    for node in nodes:
        wait_for(lambda n=node: signers(n) not in (None, [], before), f"{node.name} signs with the new key", 60, 0.1)
    wait_state(nodes[0], "signed")


@pytest.mark.parametrize("fault, role", [cell if cell == ("full", "leader") else pytest.param(*cell, marks=long) for cell in CELLS])
def test_apply(c, fault, role):
    node, others = pick(c, role)
    with users(node), FAULTS[fault](node):
        change(c, 2, others[0], c.nodes if fault in MILD else others)
        wait_another_leads(node, others)
        wait_for(lambda: '"fault"' in (c.etcd.get(f"node/{node.name}") or '"fault"'), "its entry says so, or is gone", every_s=0.1)
        if fault in MILD:
            change(c, 3, node, c.nodes)
            assert node.status()["not_ready"] is None
        else:
            change(c, 3, others[1], others)
        assert fault not in MILD or canary(others[0]) == node.name, "no other has users"
    settle(c.nodes, lambda n: n.answers(PLAIN), ["192.0.2.3"], deadline_s=60)


@long
@pytest.mark.parametrize("fault, role", CELLS)
def test_transfers_keys_and_a_drill(c, fault, role):
    node, others = pick(c, role)
    before = signers(node)
    with FAULTS[fault](node):
        secondaries_follow_health(c, c.nodes if fault in MILD else others)
        wait_another_leads(node, others)
        end(others[0], begin(node if fault in MILD else others[0]), "PASS")
        expect(node if fault in MILD else others[0], "zone", "roll", NAME, "zsk")
        if fault in MILD:
            wait_rolled(c.nodes, before)
        elif fault == "stopped":  # it may still answer with the old keys, so the roll must wait
            assert node.name in wait_state(others[0], "publishing", "away")["waits_for"]
    wait_rolled(c.nodes, before)
    assert len(keys(node)["keys"]) == 2


@long
@pytest.mark.parametrize("fault", FAULTS)
def test_a_drill_whose_leader_falls_sick(c, fault):
    node, others = pick(c, "leader")
    run = begin(others[0], duration_s=8)
    wait_for(lambda: others[0].get(f"/drill-reports/{run}").item.get("step") == "soak", "the users are away", 60, 0.1)
    with FAULTS[fault](node):
        end(others[0], run, "PASS" if fault in MILD else "INCONCLUSIVE")  # its probes are missing
        c.agreed("us-east", nodes=others)


@long
def test_a_revision_that_did_not_fit_is_saved_later(c):
    node, others = pick(c, "follower")
    with full_disk(node):
        change(c, 2, others[0], c.nodes)
        complains(node, "CopiesNotKept", "revision 2 is served", "No space", log=False)
        expect(node, "reload")
        assert node.answers(PLAIN) == ["192.0.2.2"]
        node.kill()
        settle([restart(node)], lambda n: n.answers(PLAIN), ["192.0.2.2"])
    wait_for(lambda: not problem(node, "CopiesNotKept"), "it is saved", 60, 0.1)
    assert not list(node.dir.glob("*.spare/intent/rev-*"))
    node.kill()
    shutil.rmtree(f"{node.socket}.spare")
    c.etcd.members[0].kill()
    (node.disk / "intent" / "current" / "example.com.zone").unlink()  # its chunks were saved, too
    wait_for(lambda: restart(node).answers(PLAIN) if node.process is None else node.answers(PLAIN), "it answers")
    assert node.answers(PLAIN) == ["192.0.2.2"]


@long
def test_no_hand_over_until_the_revision_is_saved(c):
    node, others = pick(c, "follower")
    with full_disk(node):
        change(c, 2, others[0], c.nodes)
        complains(node, "CopiesNotKept", "revision 2 is served", log=False)
        successor = node.spawn("--config", "node.yaml", "--replace")
        try:
            wait_for(lambda: successor.poll() is not None or node.process.poll() is not None, "one of the two has ended")
            assert successor.poll() == 1 and "the running gtmd refuses: revision 2 is not saved" in node.log_text()
        finally:
            successor.kill()
            successor.wait()
        assert node.answers(PLAIN) == ["192.0.2.2"]
    wait_for(lambda: not problem(node, "CopiesNotKept"), "it is saved", 60, 0.1)
    replace(node)
    assert node.answers(PLAIN) == ["192.0.2.2"]


@long
def test_a_faulty_node_leads_and_is_ready_while_the_others_stop(c):
    node, others = pick(c, "leader")
    node.write(f"{node.socket.name}.spare", "a file in the folder's place")
    for other in others:
        other.write("node.yaml", (other.dir / "node.yaml").read_text() + "stop_delay: 10m\n")
        expect(other, "reload")
    with full_disk(node):
        apply(c, intent(), "--now", "--no-wait", zone=zone(2), node=others[0])
        wait_for(lambda: node.status()["not_ready"], "it is not ready", 60, 0.1)
        wait_another_leads(node, others)
        try:
            for other in others:
                other.signal(signal.SIGTERM)
            wait_for(lambda: node.mode() == "lead", "it leads", every_s=0.1)
            wait_for(lambda: not node.status()["not_ready"], "it is ready", every_s=0.1)
        finally:
            assert [other.stop(signal.SIGINT) for other in others] == [0, 0]


@long
def test_a_node_that_cannot_store_a_revision_anywhere(c):
    node, others = pick(c, "leader")
    node.write(f"{node.socket.name}.spare", "a file in the folder's place")
    with users(node):
        ran = apply(c, intent(), zone=zone(2) + "".join(f"n{i} TXT {i:0200}\n" for i in range(1000)), node=others[0])
        assert ran.code == 0 and canary(others[0]) == node.name, ran.err
        c.wait_same_intent()
        with open(node.disk / "filler", "wb") as filler:  # too little for a revision, and enough for all else
            filler.write(bytes(shutil.disk_usage(node.disk).free - 150_000))
        large = zone(3) + "".join(f"n{i} TXT {i:0200}\n" for i in range(1000))
        ran = apply(c, intent(), zone=large, node=others[0])
        assert ran.code == 0 and canary(others[0]) != node.name, ran.err
    assert "gives the revision up" in node.log_text()
    assert "cannot load the revision" in wait_for(lambda: node.status()["not_ready"], "it is not ready", every_s=0.1)
    assert "repair this node" in complains(node, "IntentNotServed", "No space", log=False)["hint"]
    wait_another_leads(node, others)
    ran = apply(c, intent(), zone=large + "more A 192.0.2.1\n", node=node)
    assert ran.code != 0 and "No space" in ran.err and "ask another" in " ".join(ran.err.split()), ran.err
    (node.disk / "filler").unlink()
    wait_for(lambda: node.answers(PLAIN) == ["192.0.2.3"] and not node.status()["not_ready"], "it has caught up", 60, 0.1)


@long
def test_neither_a_drained_node_nor_the_last_one_that_failed_is_the_canary(c):
    drained, others = pick(c, "follower")
    expect(drained, "node", "drain", drained.name, "--yes", "--reason", "x")
    wait_for(lambda: "draining" in c.etcd.get(f"node/{drained.name}"), "its entry says so")
    with users(drained):
        change(c, 2, others[0], c.nodes)
    first = c[canary(drained)]
    assert first is not drained
    assert apply(c, intent().replace("wait: 1s", "wait: 10m"), "--no-wait", zone=zone(3), node=others[0]).code == 0
    wait_for(lambda: first.metrics()["gtm_rollout_canary"], "the same node is the canary")
    first.kill()
    restart(first)
    wait_for(lambda: rollout(drained)["state"] == "taken_back", "it is reverted")
    c.wait_connected()
    change(c, 3, others[0], c.nodes)
    assert canary(drained) not in (first.name, drained.name)
