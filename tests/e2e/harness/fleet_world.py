# SPDX-License-Identifier: Apache-2.0
"""Three regions with a fleet: a Kubernetes stand-in and a web server that reports its load in each.

With 1,790 requests a second in each and 100 a replica, the load fills 18 replicas, two more are 20, the buffer makes 24, and any
lost region fits with 27; after a loss each survivor gets 29 at once, 35 with the buffer in the leader's next round, and
room for a second loss after `lower.after`. That is with `margin: 0`, which keeps these reasons apart. With capacity=DEFAULTS, the
buffer is also kept after a loss, which takes 35.
"""
import contextlib
import itertools
import json
import pathlib
import tempfile

import pytest

from bad_store import Front
from cluster_harness import REGIONS, Cluster, Etcd, Loopback, Node
from gtmctl import both_streams
from harness import ZONE, address, cluster, gtmd, wait_for
from kube import HPAS, Kube
from room_world import Loaded

US, EU, AP = REGIONS
DEMAND, PER_REPLICA = 1790, 100
DEFAULTS = {"survive": None, "margin": None}
numbers = itertools.count(1)


class Server(Loaded):
    """Its report is a function."""

    def __init__(self, at):
        super().__init__(at, lambda: {"rps": DEMAND})
        self.at = at


@contextlib.contextmanager
def kubes(**kw):
    with tempfile.TemporaryDirectory(prefix="gtm-kube-") as folder, contextlib.ExitStack() as stack:
        for region in REGIONS:
            (pathlib.Path(folder) / region).mkdir()
        yield {r: stack.enter_context(Kube(pathlib.Path(folder) / r, address(201 + i), **kw)) for i, r in enumerate(REGIONS)}


@pytest.fixture(scope="module", name="clusters")
def fixture_clusters():
    with kubes() as made:
        yield made


class World:
    """A namespace in each stand-in, with 20 replicas under an HPA from 2 to `most`. `node` is whom it asks."""

    def __init__(self, clusters, most=None):
        self.kubes, self.space, self.node, self.webs = clusters, f"team-{next(numbers)}", None, {}
        for region, kube in clusters.items():
            kube.faults.clear()
            kube.requests.clear()
            kube.store = type(kube.store)()
            kube.deployment(self.space, "www", 20)
            kube.hpa(self.space, "www", 2, (most or {}).get(region, 100))

    def intent(self, addresses=None, capacity=None, provider=None, more="", near=True, **fleet):
        """Without `near` all users go to us-east, and the other regions are standbys."""
        fleet = {"name": "www", "pool": "www", "types": [{"name": "replica", "units": PER_REPLICA}], "lower": {"after": "2s", "every": "1s"},
                 "provider": {"kind": "kubernetes", "namespace": self.space, "object": "deployments/www", **(provider or {})}, **fleet}
        if fleet["provider"]["kind"] != "kubernetes":
            fleet["provider"] = provider
        capacity = {k: v for k, v in {"survive": "any_region", "margin": 0, **(capacity or {})}.items() if v is not None}
        extra = f"capacity: {json.dumps(capacity)}\n" if capacity else ""
        extra += f"fleets: {json.dumps([{k: v for k, v in fleet.items() if v is not None}])}\n{more}"
        text = cluster(extra=extra, addresses=addresses, monitor=", load: {requests_per_s: /rps, load: /load, latency_ms: /ms}")
        text = text if near else "".join(line for line in text.splitlines(True) if " near" not in line)
        return text.replace("interval: 200ms", "interval: 1s, timeout: 900ms").replace("30s}", "1s}").replace("5s}", "1s}")

    def report(self, **figures):
        for web in self.webs.values():
            web.report = lambda: figures

    def ctl(self, *args, code=0):
        return both_streams(self.node, *args, code=code)

    def say(self, verb, *args, code=0):
        return self.ctl("fleet", verb, "www", "--yes", *args, code=code)

    def regions(self):
        return {r["region"]: r for r in self.node.get("/fleets/www").item["regions"]}

    def column(self, key):
        return [r[key] for r in self.regions().values()]

    def floors(self):
        """As Kubernetes has them."""
        return [kube.floor(self.space, "www") for kube in self.kubes.values()]

    def orders(self, region):
        """Every floor that gtm has written there."""
        specs = [json.loads(w.body or "{}").get("spec", {}) for w in self.kubes[region].writes() if "gtm" in w.manager]
        return [spec["minReplicas"] for spec in specs if "minReplicas" in spec]

    def count(self, region):
        return self.kubes[region].get("deployments", self.space, "www")["spec"]["replicas"]

    def delete_hpa(self, region):
        with self.kubes[region].settled() as store:
            store.delete((HPAS, self.space, "www"))

    def holds(self, region):
        return [r["word"] for r in self.regions()[region]["reasons"] if r["kind"] == "hold"]

    def problems(self, name):
        return [p for p in self.node.get("/problems").items if p["name"] == name]

    def until(self, look, wanted, deadline_s=40):
        wait_for(lambda: look() == wanted, f"{wanted}", deadline_s, 0.1,
                 shown=lambda: f"it is {look()}:\n{self.ctl('fleet', 'why', 'www')}{self.ctl('fleet', 'list')}")

    def problem(self, name):
        return wait_for(lambda: self.problems(name), name, 45, 0.2)[0]

    def looks(self, count, region=US):
        """Lets the time pass in which the acting node looks so often: for what must not happen."""
        kube = self.kubes[region]
        for _ in range(count):
            with kube.lock:
                last = kube.requests[-1]
            wait_for(lambda last=last: any(r.method == "GET" and "deployments" in r.path for r in
                                           itertools.takewhile(lambda r: r is not last, reversed(list(kube.requests)))), "a look", every_s=0.1)

    def start_at(self, ready):
        self.until(lambda: (self.column("ready"), self.column("demand")[0]), (ready, DEMAND))
        self.say("start")

    def start(self, floors=(27, 27, 27)):
        self.until(lambda: self.column("floor"), list(floors))
        self.say("start")
        self.until(lambda: (self.floors(), self.column("floor_there")), (list(floors),) * 2)


@contextlib.contextmanager
def standalone(clusters, most=None, provider=None, before=lambda world: None, node="", **kw):
    world = World(clusters, most)
    ways = {"in": {region: kube.provider() for region, kube in clusters.items()}}
    with contextlib.ExitStack() as stack:
        world.webs = {r: stack.enter_context(contextlib.closing(Server(address(11 + i)))) for i, r in enumerate(REGIONS)}
        before(world)
        world.node = stack.enter_context(gtmd(world.intent(provider=provider or ways, **kw), zones={"example.com.zone": ZONE}, node=node))
        yield world


class Place(Loopback):
    def make_web(self, region):
        return Server(self.web(region))


@contextlib.contextmanager
def cluster_world(clusters, before=lambda world: None, starts=True, node=None, **fleet):
    """A fleet that acts. us-east has two nodes, whose way to etcd is `front`."""
    with Etcd(members=1) as etcd, contextlib.closing(Front(etcd.members[0].address)) as front:
        c = Cluster(nodes=0, etcd=etcd, place=Place())
        for i, (name, region) in enumerate(((f"{EU}-1", EU), (f"{AP}-1", AP), (f"{US}-1", US), (f"{US}-2", US))):
            c.nodes.append(Node(address(1 + i), name, region, [front.url] if region == US else etcd.urls,
                                node=node or f"kubernetes: {json.dumps(clusters[region].section())}\n"))
        with c:
            w = World(clusters)
            w.cluster, w.front, w.webs, w.node = c, front, c.webs, c.nodes[0]
            before(w)
            c.apply(w.intent(addresses=[c.place.web(r) for r in c.regions], **fleet))
            if starts:
                w.start()
            yield w
