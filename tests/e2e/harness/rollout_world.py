# SPDX-License-Identifier: Apache-2.0
"""A cluster of three regions in which a revision is rolled out step by step."""
import contextlib
import json
import os

from cluster_harness import Cluster, Etcd
from harness import BUILD, ZONE, cluster, wait_for

REGIONS = ("us-east", "eu-west")
SLOWLY = "rollout: {wait: 10m}\n"
OLD, NEW = ["192.0.2.99"], ["192.0.2.100"]
NEW_ZONE = ZONE.replace(OLD[0], NEW[0])


def text(c, extra="", **kw):
    return cluster(addresses=[c.place.web(r) for r in REGIONS], regions=REGIONS, extra=extra, **kw)


@contextlib.contextmanager
def world(place=None):
    with Etcd(1, place=place) as etcd:
        c = Cluster(regions=REGIONS, etcd=etcd, place=place)
        asan = os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"
        for node in c.nodes[1:]:
            node.prefix += ["env", f"LD_PRELOAD={BUILD / 'tests' / 'libpoison.so'}", f"ASAN_OPTIONS={asan}"]
        with c:
            c.apply(text(c))
            c.wait_healthy()
            c.wait_leader()
            yield c


def apply(c, intent, *args, zone=NEW_ZONE, node=None):
    (c.files / "cluster.yaml").write_text(intent)
    (c.files / "example.com.zone").write_text(zone)
    return (node or c.nodes[0]).ctl("apply", "-f", str(c.files / "cluster.yaml"), "--yes", *args, steps=True)


def rollout(node):
    return node.get("/intent/rollout").item


def begin(c, intent, **kw):
    """Returns its revision and its first canary, once that answers from it."""
    ran = apply(c, intent, "--no-wait", "-o", "json", **kw)
    assert ran.code == 0, ran.err
    canary = c[wait_for(lambda: rollout(c.nodes[0])["steps"], "a canary is chosen")[0]["nodes"][0]]
    wait_for(lambda: canary.metrics()["gtm_rollout_canary"] == 1, "it answers from the revision")
    return json.loads(ran.out)["item"]["rev"], canary
