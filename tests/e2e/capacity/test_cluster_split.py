# SPDX-License-Identifier: Apache-2.0
"""The split in a cluster: loads reach nodes that check nothing, one verdict has loss and split, a new leader keeps it,
and a node without etcd works out the same."""
import json

import pytest

from cluster_harness import Cluster, Etcd, Node
from harness import settle, wait_for
from room_world import Place, fill, intent, shares, without


def test_the_split_reaches_everybody():
    with Etcd(1) as etcd, Cluster(nodes=1, etcd=etcd, place=Place(), roles=dict.fromkeys(("us-east", "eu-west", "ap-south"), ["dns", "health"])) as c:
        us, eu, ap = addresses = [c.place.web(r) for r in c.regions]
        for n in (1, 2):  # only these can lead, and they hear no report
            c.nodes.append(Node(c.place.node("ap-south", n, 1), f"chief-{n}", "eu-west", etcd.urls, roles=["controller"]).spawn_only())
        fill(c.webs.values(), 65, 65, 65)
        c.apply(intent(addresses))
        settle(c.nodes, lambda n: without(n, "us-east"), pytest.approx(0.975, abs=0.005), every_s=0.3)
        leader = c.wait_leader()

        def verdict():
            doc = json.loads(etcd.get("verdict/www"))
            down = doc["e"]["us"]["4"]["h"] == "down"
            assert doc.get("shed", {}) == ({"eu-west": pytest.approx(250, abs=3)} if down else {}), "never one without the other"
            return doc if down else None

        def split_at(node):
            wait_for(lambda: us not in shares(node, "us-east", 1), f"{node.name} answers without us-east")
            assert shares(node, "us-east") == {eu: pytest.approx(0.75, abs=0.1), ap: pytest.approx(0.25, abs=0.1)}

        c.webs["us-east"].set("stopped")
        wait_for(verdict, "the verdict", every_s=0.02)
        split_at(c["ap-south-1"])
        leader.stop()
        successor = c.wait_leader()
        assert successor.ctl("endpoint", "drain", "sorry/sorry", "--reason", "a verdict of its own", "--yes").code == 0
        assert verdict()
        split_at(c["eu-west-1"])
        c.webs["us-east"].set("ok")
        wait_for(lambda: not verdict(), "us-east is back")
        wait_for(lambda: us in shares(c["ap-south-1"], "us-east", 1), "and in the answers")

        etcd.members[0].kill()
        c.webs["us-east"].set("stopped")
        split_at(c["ap-south-1"])
        split_at(c["eu-west-1"])
