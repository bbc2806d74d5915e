# SPDX-License-Identifier: Apache-2.0
"""Old never beats new. A node is frozen while a commit of its own is on the way to etcd. The world goes on through another node,
then the commit arrives, the clocks move ten minutes, and the node goes on: store and answers stay what they were."""
import contextlib
import json
import signal
from concurrent.futures import ThreadPoolExecutor

import pytest

from clocks import MINUTE_MS, move_clocks, stepped
from cluster_harness import Cluster, Etcd
from etcd_data import blobs, named
from etcd_gateway import PREFIX, Slow
from fleet_world import US, kubes, standalone
from harness import ZONE, Web, address, cluster, settle, wait_for
from lengths import long

EXTRA = "signals: [{name: queue, max_age: 1h}]\nhealth: {vantages: [us-east]}\n"


class World:
    """`late` reaches etcd through the gateway; `other` is what is left while it is frozen."""

    def __init__(self, nodes, slow):
        self.cluster, self.etcd, self.slow = nodes, nodes.etcd, slow
        self.late, self.other = nodes.nodes
        self.ahead_ms = 0
        self.move_clocks(0)
        for node in nodes.nodes:
            text = node.node_text.replace("]}\ndns:", "], session_ttl: 2s}\ndns:")
            node.write("node.yaml", text.replace(self.etcd.urls[0], slow.url) if node is self.late else text)
            node.prefix = ["env", *(f"{name}={value}" for name, value in stepped(nodes.files).items())]

    def move_clocks(self, by_ms):
        self.ahead_ms += by_ms
        move_clocks(self.cluster.files, self.ahead_ms)

    def intent(self, extra=""):
        text = cluster(addresses=[address(11), address(12)], regions=("us-east", "eu-west"), extra=EXTRA + extra)
        return text.replace("interval: 200ms", "interval: 1s, timeout: 900ms")

    def let_lead(self, node):
        def leads():
            if self.cluster.leader() not in (node, None):
                node.post("/leader/resign", {})
            return self.cluster.leader() is node

        wait_for(leads, f"{node.name} leads", 60, 0.5)

    @contextlib.contextmanager
    def frozen(self, prefix, deed, freeze=None):
        """In the block `late` is frozen, with the first commit under that prefix on its way which follows the deed."""
        self.slow.catch(prefix, freeze or (lambda: self.late.signal(signal.SIGSTOP)))
        with ThreadPoolExecutor(1) as pool:
            try:
                pool.submit(deed)  # whoever asked waits meanwhile
                wait_for(lambda: self.slow.caught, f"a commit under {prefix}")
                yield
                before = self.state(prefix)
                assert "header" in self.etcd.members[0].post("/v3/kv/txn", json.loads(self.slow.caught))
                assert self.state(prefix) == before, "the late commit changed nothing"
                self.move_clocks(10 * MINUTE_MS)
            finally:
                self.slow.let_go()
                self.late.signal(signal.SIGCONT)
        wait_for(lambda: self.late.mode() in ("lead", "follow"), "it is back")
        self.cluster.wait_same_intent()
        wait_for(lambda: self.late.answers("first.example.com") == self.other.answers("first.example.com") == before[1], "the same answers")

    def state(self, prefix):
        return self.etcd.ctl("get", "--prefix", PREFIX + prefix), self.other.answers("first.example.com")

    def wait_other_leads(self):
        wait_for(lambda: self.other.mode() == "lead", "the other node leads")


@pytest.fixture(scope="module", name="shared")
def fixture_shared():
    with Etcd(1) as etcd, Slow(etcd.members[0].address) as slow:
        nodes = Cluster(nodes=2, regions=("us-east",), etcd=etcd)
        world = World(nodes, slow)
        nodes.regions = ("us-east", "eu-west")  # a web server in each
        with nodes:
            yield world


@pytest.fixture(name="world")
def fixture_world(shared):
    shared.cluster.apply(shared.intent(), args=["--allow-mass-delete"])
    shared.cluster.wait_healthy()
    return shared


# First: its node and servers have addresses of the cluster that the others share.
@long
def test_a_node_that_wakes_looks_before_it_sets_a_floor(tmp_path, monkeypatch):
    """It was about to raise 27 to 30. Meanwhile somebody has raised it to 60."""
    move_clocks(tmp_path, 0)
    for name, value in stepped(tmp_path).items():
        monkeypatch.setenv(name, value)
    with kubes() as clusters, standalone(clusters, lower={"after": "1h", "every": "1m"}) as w:
        kube, seen = clusters[US], []
        w.until(lambda: w.column("floor"), [27] * 3)
        w.start()
        kube.fail(500, 1000, "PATCH")
        w.ctl("fleet", "scale", "www", "--min", "30", "--for", "1h", "--yes", code=5)
        wait_for(lambda: kube.faults[-1].times <= 997, "its order fails again and again")
        wait_for(lambda: seen.append(len(kube.requests)) or len(seen) > 3 and seen[-1] == seen[-4], "no call is under way", every_s=0.1)
        w.node.process.send_signal(signal.SIGSTOP)
        try:
            kube.faults.clear()
            kube.hpa(w.space, "www", 60, 100)
            kube.requests.clear()
            move_clocks(tmp_path, 10 * MINUTE_MS)
        finally:
            w.node.process.send_signal(signal.SIGCONT)
        w.until(lambda: w.regions()[US]["floor_there"], 60)
        assert set(w.orders(US)) <= {60}


def test_a_late_order_does_not_undo_a_newer_one(world):
    path = "/pools/www/endpoints/www-us-east/admin"
    with world.frozen("override/", lambda: world.late.put(path, {"state": "down"})):
        assert world.other.put(path, {"state": "up"}).status == 200
    assert world.late.get("/pools/www/endpoints/www-us-east").item["admin"]["state"] == "up"
    assert world.other.put(path, {"state": "auto"}).status == 200


def test_a_late_number_does_not_replace_a_newer_one(world):
    with world.frozen("signal/", lambda: world.late.post("/signals/queue", {"value": 1})):
        assert world.other.post("/signals/queue", {"value": 2}).status < 300
    assert json.loads(world.etcd.get("signal/queue"))["value"] == 2


def test_numbers_that_are_pushed_at_once_are_all_taken(world):
    world.etcd.ctl("put", PREFIX + "signal/queue/us-east", "no JSON")
    with ThreadPoolExecutor(6) as pool:
        replies = list(pool.map(lambda i: world.cluster.nodes[i % 2].post("/signals/queue", {"value": i, "region": "us-east"}), range(12)))
    assert [r.body for r in replies if r.status >= 300] == []
    for i in range(10):
        assert world.cluster.nodes[i % 2].post("/signals/queue", {"value": i}).status < 300
        assert json.loads(world.etcd.get("signal/queue"))["value"] == i


def files(world, record):
    text = (world.cluster.files / "cluster.yaml").read_text()
    return {"files": [{"name": "cluster.yaml", "text": text}, {"name": "example.com.zone", "text": ZONE + record}]}


@long
def test_a_late_apply_does_not_replace_a_newer_one(world):
    with world.frozen("intent/", lambda: world.late.post("/intent", files(world, "which A 192.0.2.1\n"))):
        assert world.other.post("/intent", files(world, "which A 192.0.2.2\n")).status < 300
    settle(world.cluster.nodes, lambda n: n.answers("which.example.com"), ["192.0.2.2"])


def test_a_late_verdict_does_not_replace_a_newer_one(world):
    web = world.cluster.webs["us-east"]
    world.let_lead(world.late)
    with world.frozen("verdict/", lambda: web.set("503")):
        web.set("ok")
        world.wait_other_leads()
        world.cluster.webs["eu-west"].set("503")
        wait_for(lambda: world.cluster.health(world.other) == {"www-us-east": "up", "www-eu-west": "down"}, "the new leader's verdict", 60)
    world.cluster.webs["eu-west"].set("ok")


@long
def test_a_late_collector_deletes_nothing_that_came_into_force(world):
    """A chunk that nobody named when the leader looked is part of the configuration by the time that it is deleted."""
    body = files(world, "kept A 192.0.2.3\n")
    before = blobs(world.etcd)
    world.let_lead(world.late)
    assert world.other.post("/intent/blobs", {"texts": [body["files"][1]["text"]]}).status < 300
    chunk, = blobs(world.etcd) - before

    def age():
        wait_for(lambda: world.slow.caught or world.move_clocks(20 * MINUTE_MS), "the chunk is old", 60, 1.5)

    with world.frozen(chunk, age):
        assert world.other.post("/intent", body).status < 300
        assert chunk in named(world.etcd)
    assert named(world.etcd) <= blobs(world.etcd)
    wait_for(lambda: world.late.answers("kept.example.com") == ["192.0.2.3"], "it is served")


def plan(step):
    return f"plans: [{{name: leave, steps: [{{name: {step}, shift: {{from: eu-west}}}}]}}]\n"


def apply_through_other(world, text):
    (world.cluster.files / "cluster.yaml").write_text(text)
    assert world.other.post("/intent", {**files(world, ""), "allow_mass_delete": True}).status < 300


@long
def test_a_late_evaluation_does_not_replace_a_newer_one(world):
    world.let_lead(world.late)
    with world.frozen("plan/seen/", lambda: apply_through_other(world, world.intent(plan("old")))):
        world.wait_other_leads()
        apply_through_other(world, world.intent(plan("new")))
        wait_for(lambda: world.etcd.get("plan/seen/leave"), "the new leader's evaluation")


@long
def test_a_word_that_waited_its_turn_is_not_said_ten_minutes_later(world):
    """`endpoint resume` is meant for this recovery, not for the next."""
    path, web = "/pools/www/endpoints/www-us-east", world.cluster.webs["us-east"]
    apply_through_other(world, world.intent().replace("    endpoints:", "    failback: {mode: manual}\n    endpoints:"))
    world.cluster.wait_same_intent()
    for behaviour, health in (("503", "down"), ("ok", "up")):
        web.set(behaviour)
        wait_for(lambda h=health: {world.cluster.health(n)["www-us-east"] for n in world.cluster.nodes} == {h}, health)
    world.let_lead(world.other)

    def freeze():
        assert world.late.post(path + "/resume").status < 300
        world.late.signal(signal.SIGSTOP)

    with world.frozen("override/", lambda: world.late.put("/automation", {"state": "paused"}), freeze):
        assert world.other.put("/pools/www/endpoints/www-eu-west/admin", {"state": "up"}).status == 200
    wait_for(lambda: world.late.put("/pools/www/endpoints/www-eu-west/admin", {"state": "auto"}).status == 200, "a word behind it")
    assert "endpoint resume" not in [entry["verb"] for entry in world.other.get("/audit?limit=1000").items]
    assert world.other.post(path + "/resume").status < 300


def group(port):
    members = ", ".join(f"{{name: pg-{i}, region: {region}, addresses: [{address(31 + i)}], dsn: port={port}}}"
                        for i, region in enumerate(("us-east", "eu-west")))
    return f"groups: [{{name: g{port}, driver: postgresql, mode: synchronous, failover: {{mode: manual}}, members: [{members}]}}]\n"


@long
def test_a_late_trial_does_not_replace_a_newer_one(world):
    def trial(node, acks):
        text = world.intent(group(25431).replace("failover:", f"sync: {{when_no_voter: {acks}}}, failover:"))
        return node.post("/groups/g25431/trial", {"files": [{"name": "cluster.yaml", "text": text}, {"name": "example.com.zone", "text": ZONE}]})

    with world.frozen("group/g25431/trial", lambda: trial(world.late, "continue")):
        assert trial(world.other, "block").status == 202


@long
def test_a_late_vote_does_not_call_a_primary_lost_that_is_back(world):
    key = "group/g25432/seen/us-east"
    own = {"v": 1, "epoch": 1, "state": "ACTIVE", "member": "pg-0", "named": "pg-0", "system_id": "7", "timeline": 1, "history_timeline": 1}
    with contextlib.closing(Web(address(31), 25432, "stopped")) as primary, contextlib.closing(Web(address(32), 25432)):
        world.cluster.apply(world.intent(group(25432)))
        wait_for(lambda: world.etcd.get("group/g25432/spec"), "the group is in the store")
        quorum = {"acks": 1, "voters": ["pg-1"]}
        world.etcd.ctl("put", PREFIX + "group/g25432/sync", json.dumps({"v": 1, "version": 1, "seal": quorum, "database": quorum}))
        with world.frozen(key, lambda: world.etcd.ctl("put", PREFIX + "group/g25432/own", json.dumps(own))):
            wait_for(lambda: json.loads(world.etcd.get(key) or "{}").get("down"), "the other node says that it is down")
            primary.set("ok")
            wait_for(lambda: not json.loads(world.etcd.get(key)).get("down"), "and takes that back")
        world.etcd.ctl("put", PREFIX + key, "no JSON")
        primary.set("stopped")
        wait_for(lambda: world.etcd.get(key) != "no JSON", "what is no vote is written over")
