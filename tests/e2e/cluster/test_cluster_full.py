# SPDX-License-Identifier: Apache-2.0
"""etcd's space quota is used up: nothing can be written, so nobody knows what others see, but no user is left at a dead
server."""
from cluster_harness import Etcd, gtm_cluster
from etcd_data import fill, make_room
from harness import problem_names, wait_for
from node_steps import FIRST


def test_a_server_that_dies_while_etcd_is_full():
    with Etcd(3, extra=("--quota-backend-bytes", str(8 << 20))) as etcd, gtm_cluster(nodes=1, etcd=etcd) as world:
        fill(etcd)
        world.webs["us-east"].set("stopped")
        for node in world.nodes:
            wait_for(lambda n=node: n.answers(FIRST) == [world.place.web("eu-west")], f"{node.name} leaves it",
                     deadline_s=10)
            wait_for(lambda n=node: n.mode() == "isolated" and "StoreFull" in problem_names(n), f"{node.name} says why")
        order = world.nodes[0].ctl("endpoint", "drain", "www/www-eu-west", "--yes")
        assert order.code != 0 and "space" in order.err, order.err
        assert all(n.answers("www.example.com") for n in world.nodes), "never empty"
        make_room(etcd)
        for node in world.nodes:
            wait_for(lambda n=node: n.mode() in ("follow", "lead"), f"{node.name} is one of them again")
            wait_for(lambda n=node: "StoreFull" not in problem_names(n), f"{node.name} has written again")
            wait_for(lambda n=node: world.health(n)["www-us-east"] == "down", "all know it")
        world.webs["us-east"].set("ok")
        world.agreed("us-east")
