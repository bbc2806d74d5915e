# SPDX-License-Identifier: Apache-2.0
"""Nodes that reach each other without etcd, and the emergency orders that they hold."""
import contextlib
import json
import tempfile

from certs import Certs
from clocks import settle
from cluster_harness import REGIONS, Cluster, Etcd
from harness import cluster, wait_for

US, EU, AP = REGIONS
RULES = ("rules: [{name: none, kind: answers_left, min: 0}, {name: never-empty, kind: answers_left, min: 1}, "
         "{name: two-out, kind: regions_out, max: 2}]\n")


@contextlib.contextmanager
def nodes_that_know_each_other(etcd=None, rules=RULES, prepare=None, place=None, text=None, wait=True):
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="gtm-e2e-certs-"))
        world = Cluster(nodes=1, etcd=stack.enter_context(etcd or Etcd(1)), place=place)
        world.certs = Certs(folder)
        for node in world.nodes:
            settle(node, world.certs)
        if prepare:
            prepare(world, stack)
        stack.enter_context(world)
        world.apply(text or cluster(extra=rules, addresses=[world.place.web(r) for r in REGIONS]))
        world.wait_healthy()
        for node in world.nodes if wait else ():
            wait_for(lambda n=node: [bool(o["address"]) for o in saved(n).get("nodes", [])] == [True, True], "the others are on its disk")
            wait_for(lambda n=node: has_copy(n), "and its copy of the store")
        yield world


def saved(node):
    path = node.dir / "data" / "emergency.json"
    return json.loads(path.read_text()) if path.exists() else {}


def has_copy(node):
    path = node.dir / "data" / "cluster.jsonl"
    return path.exists() and "verdict/www" in path.read_text()


def give(node, verb, region, *args, code=0):
    """The report."""
    ran = node.ctl("region", verb, region, "--emergency", "--yes", "-o", "json", *args)
    assert ran.code == code, ran.err + ran.out
    return json.loads(ran.out)["item"]["emergency"]


def states(report):
    return {n["region"]: n["state"] for n in report["nodes"]}


def etcd_dies(world):
    world.etcd.members[0].kill()


def all_audited(world):
    for node in world.running():
        wait_for(lambda n=node: all(w["audited"] for w in n.get("/emergency").items), f"{node.name} sees all audited", deadline_s=40)


def order(world, region):
    return json.loads(world.etcd.get(f"override/region/{region}") or "null")
