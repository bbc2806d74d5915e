# SPDX-License-Identifier: Apache-2.0
"""A cluster in network namespaces, in which the route from one region to a web server can break."""
import contextlib
import json

import pytest

import mmdb
from cluster_harness import REGIONS, Cluster, Etcd, OverWan
from drill_world import drill
from harness import cluster
from netns_harness import Wan, run

USERS = {"us-east": "20.1.0.0/24", "eu-west": "30.1.0.0/24", "ap-south": "40.1.0.0/24"}
PLACES = {"20.0.0.0/8": {"country": {"iso_code": "US"}}, "30.0.0.0/8": {"country": {"iso_code": "IE"}},
          "40.0.0.0/8": {"country": {"iso_code": "SG"}}}
FIRST = "first.example.com"  # failover: us-east, then eu-west, then ap-south


def intent(world, on=True):
    extra = f"health: {{local_verdicts: {str(on).lower()}}}\ndrills: [{json.dumps(drill())}]\n"
    text = cluster(addresses=[world.place.web(r) for r in REGIONS], extra=extra)
    return text.replace("interval: 200ms", "interval: 500ms, timeout: 450ms")


@pytest.fixture(scope="module", name="world")
def fixture_world(tmp_path_factory):
    places = tmp_path_factory.mktemp("geo") / "places.mmdb"
    mmdb.write(str(places), PLACES, type="GeoIP2-Country")
    with Wan(REGIONS) as wan, Etcd(1, place=OverWan(wan)) as etcd:
        world = Cluster(nodes=1, etcd=etcd, place=OverWan(wan))
        world.wan = wan
        for node in world.nodes:
            node.write("node.yaml", node.node_text.replace("databases: []", f"databases: [{places}]"))
        with world:
            world.apply(intent(world))
            world.wait_healthy()
            yield world


@contextlib.contextmanager
def broken(world):
    route = ["unreachable", world.place.web("us-east") + "/32"]
    run("ip", "-n", world.wan.names["eu-west"], "route", "add", *route)
    try:
        yield
    finally:
        run("ip", "-n", world.wan.names["eu-west"], "route", "del", *route)
