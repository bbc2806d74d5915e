# SPDX-License-Identifier: Apache-2.0
"""gtm as the name servers of example.com in a signed_net.Internet: one node, or a cluster, with the zone of dnssec_shapes."""
import contextlib
import secrets

import dnssec_shapes as shapes
from cluster_harness import REGIONS, Cluster, Etcd
from dnssec_check import Checker, ds_of, keys_at
from gtmctl import printed as ctl
from harness import Gtmd, health_of, managed, wait_for, webs
from signed_net import ENDPOINTS6, ask


def sign(net, nodes, *args, zone=shapes.ORIGIN):
    """Makes keys, waits until all nodes answer with them, and gives the parent their DS."""
    ctl(nodes[0], "zone", "sign", zone.rstrip("."), *args)
    for node in nodes:
        keys = wait_for(lambda n=node: keys_at(n.place[0], zone), f"{node.place[0]} answers signed", deadline_s=120)
    net.delegate(zone, ds=ds_of(keys))


def checker(net, node, zone=shapes.ORIGIN):
    """With the keys that a node publishes now."""
    return Checker(keys_at(node.place[0], zone), net.now)


def wait_health(nodes, down=()):
    want = {f"www-{region}": "down" if region in down else "up" for region in REGIONS}
    for node in nodes:
        wait_for(lambda n=node: health_of(n) == want, f"down are just {down}")


@contextlib.contextmanager
def running(net, intent, zones, node_text=""):
    """A node without etcd at the places 1 and 2."""
    with managed(net.attach(Gtmd(intent, zones=zones, node=node_text), 1, 2)) as node:
        yield node.start()


@contextlib.contextmanager
def standalone(net, denial="nsec", sign_with=(), node_text="", **intent):
    """Signed, with its DS at the parent, unless denial is None. node.webs: {region: its two web servers}."""
    text = shapes.intent(denial and f"{{denial: {denial}}}", **intent)
    with webs(*shapes.ENDPOINTS4, *ENDPOINTS6) as servers, running(net, text, {"example.com.zone": shapes.zone_text(net)}, node_text) as node:
        node.webs = {region: servers[i::3] for i, region in enumerate(REGIONS)}
        net.delegate(servers=(1, 2), ds=())
        if denial:
            sign(net, [node], *sign_with)
        wait_health([node])
        yield node


@contextlib.contextmanager
def cluster(net, denial="nsec", sign_with=(), members=1, node_text="", zones=None, parent_check=None, **intent):
    """A node in each region, at the places 1 to 3; signed, with its DS at the parent. members: of etcd. c.webs6: {region: server}."""
    secret = net.dir / "secret.key"
    secret.write_text(secrets.token_hex(32) + "\n")
    secret.chmod(0o600)
    with Etcd(members) as etcd, webs(*ENDPOINTS6) as servers:
        c = Cluster(nodes=1, etcd=etcd, node=f"secret_key: {{file: {secret}}}\n{node_text}")
        for n, node in enumerate(c.nodes, 1):
            net.attach(node, n, parent_check=parent_check)
        with c:
            c.webs6 = dict(zip(REGIONS, servers))
            c.apply(shapes.intent(f"{{denial: {denial}}}", **intent), {"example.com.zone": shapes.zone_text(net, (1, 2, 3)), **(zones or {})})
            net.delegate(servers=(1, 2, 3), ds=())
            c.wait_leader()
            sign(net, c.nodes, *sign_with)
            wait_health(c.nodes)
            yield c


def keys_of(node):
    return node.get("/zones/example.com/keys").item


def follow_cds(net, nodes):
    """What a parent does that reads CDS (RFC 7344): it takes the set on which all name servers agree."""
    sets = {frozenset(str(rd) for s in ask(node.place[0], shapes.ORIGIN, "CDS", do=False).answer for rd in s) for node in nodes}
    ds = sets.pop()
    if not sets and ds and ds != set(net.delegations[shapes.ORIGIN][1]):
        net.delegate(ds=ds)
