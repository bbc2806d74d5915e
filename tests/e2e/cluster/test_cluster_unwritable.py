# SPDX-License-Identifier: Apache-2.0
"""etcd is heard, but takes nothing: whatever the reason, a server that dies leaves the answers by what the node itself sees,
the node says so with the next step, and when etcd takes changes again nobody is sent back to the dead."""
import contextlib
import shutil
import time

import pytest

from bad_store import FIRST, World, complains, world_with_users
from cluster_harness import Cluster, Etcd
from etcd_gateway import GRANTS, WRITES, Gateway, error
from harness import cluster, problem_names, wait_for
from lengths import long, one_in
from node_steps import never_back, restart

OUT_S = 12.0  # detection, three seconds without a verdict, and a busy machine


def dies(world, what):
    """us-east's server is killed: users are sent to eu-west, and the node says why, with the next step."""
    start = time.monotonic()
    world.webs["us-east"].set("stopped")
    world.agreed("eu-west", deadline_s=OUT_S)
    print(f"{what}: out of the answers after {time.monotonic() - start:.1f} s")
    node = world.running()[0]
    wait_for(lambda: node.mode() == "isolated", "its mode says that it goes by its own checks")
    complains(node, "StoreNotWritable", "refuses writes", log=False)
    told = complains(node, "NoVerdict", "www/www-us-east", "own checks", log=False)
    assert told["severity"] == "critical"
    shown = node.ctl("status").out
    assert "mode is isolated" in shown and "own checks" in shown and told["hint"][:20] in shown, shown


def recovers(world):
    """While etcd takes changes again: no user is sent to the dead server, until the verdict says so and is followed."""
    never_back(world, world.verdict_is_followed)
    for node in world.running():
        assert not {"NoVerdict", "StoreNotWritable", "StoreFull"} & set(problem_names(node))
    world.webs["us-east"].set("ok")
    world.agreed("us-east")


def corrupt(etcd, action):
    member = etcd.members[0].status()["header"]["member_id"]
    etcd.members[0].post("/v3/maintenance/alarm", {"action": action, "memberID": member, "alarm": "CORRUPT"})


def test_an_alarm_is_the_clusters():
    """Every member refuses: none of them is to be left out for it, and the log is not full of that."""
    with World(etcd=Etcd(3)) as world:
        world.apply_all()
        corrupt(world.etcd, "ACTIVATE")
        dies(world, "a CORRUPT alarm")
        complains(world.node, "StoreNotWritable", "alarm")
        assert "endpoint left out" not in world.node.log_text()
        assert world.node.status()["cluster"]["store"]["link"] == "fresh"
        corrupt(world.etcd, "DEACTIVATE")
        recovers(world)


def test_what_a_node_said_before_it_fell_silent_does_not_stand():
    """Two of three regions can write nothing: the third would believe for ever that they see the dead server well."""
    with Etcd(1) as etcd, Gateway(etcd.members[0].address) as gateway, Cluster(nodes=1, etcd=etcd) as world:
        for node in world.nodes[1:]:
            node.stop()
            node.write("node.yaml", node.node_text.replace(etcd.members[0].url, gateway.url))
            restart(node)
        world.apply(cluster(addresses=[world.place.web(r) for r in world.regions]))
        world.wait_healthy()
        gateway.set(WRITES, error(403, "writes are not allowed here", 7))
        start = time.monotonic()
        world.webs["us-east"].set("stopped")
        for node in (*world.nodes[1:], world.nodes[0]):
            wait_for(lambda n=node: n.answers(FIRST) == [world.place.web("eu-west")], f"{node.name} leaves it", 40, 0.1)
            print(f"{node.name}: out of its answers after {time.monotonic() - start:.1f} s")
        gateway.set()

        def settled():
            assert all(n.answers(FIRST) == [world.place.web("eu-west")] for n in world.nodes), "nobody goes back"
            return all(n.mode() in ("follow", "lead") for n in world.nodes) and \
                all(world.health(n).get("www-us-east") == "down" for n in world.nodes)
        wait_for(settled, "all follow the verdict", deadline_s=60, every_s=0.02)


@long
def test_a_user_without_the_right_to_write():
    """It is taken away while the node runs, and is still missing when it starts again."""
    with world_with_users() as world:
        node, etcd = world.node, world.etcd
        etcd.ctl("role", "revoke-permission", "gtm", "--prefix=true", "/gtm/")
        etcd.ctl("role", "grant-permission", "gtm", "--prefix=true", "read", "/gtm/")
        dies(world, "no right to write")
        node.stop()
        world.webs["us-east"].set("ok")
        restart(node)
        wait_for(lambda: node.answers(FIRST) == [world.place.web("us-east")], "the verdict has never said otherwise")
        dies(world, "started without the right to write")
        etcd.ctl("role", "grant-permission", "gtm", "--prefix=true", "readwrite", "/gtm/")
        recovers(world)


@long
def test_an_etcd_that_was_made_anew():
    """It is refused, nothing is written into it; that is no reason to send users to a dead server either."""
    with World() as world:
        world.apply_all()
        member = world.etcd.members[0]
        member.kill()
        shutil.rmtree(member.dir)
        member.start()
        complains(world.node, "StoreRefused", "etcd", log=False)
        world.webs["us-east"].set("stopped")
        world.agreed("eu-west")
        assert world.node.mode() == "held"


REPLIES = {
    "forbidden by a proxy": error(403, "writes are not allowed here", 7),
    "an error of etcd's": error(503, "etcdserver: request timed out", 14),
    "an unknown error": error(400, "etcdserver: something new", 9),
    "no etcd at all": b"HTTP/1.1 502 Bad Gateway\r\nContent-Length: 3\r\nConnection: close\r\n\r\nno\n",
    "never answered": None,
}


@pytest.fixture(scope="module", name="gated")
def fixture_gated():
    """One node, which reaches etcd through a gateway."""
    etcd = Etcd(1)
    with Gateway(etcd.members[0].address) as gateway, contextlib.ExitStack() as stack:
        world = World(etcd=etcd)
        node = world.node
        node.write("node.yaml", node.node_text.replace(etcd.members[0].url, gateway.url))
        stack.enter_context(world)
        world.gateway = gateway
        world.apply_all()
        yield world


@pytest.mark.parametrize("what", one_in(4, REPLIES))
def test_a_gateway_that_lets_reads_pass(gated, what):
    gated.gateway.set(WRITES, REPLIES[what])
    dies(gated, what)
    gated.gateway.set()
    recovers(gated)


@long
@pytest.mark.parametrize("paths", [WRITES, GRANTS], ids=["writes", "leases"])
def test_a_start_while_nothing_can_be_written(gated, paths):
    """It has no session, or cannot say that it is there, and has never had a verdict in this run."""
    node = gated.node
    node.stop()
    gated.gateway.set(paths, error(503, "etcdserver: too busy", 14))
    restart(node)
    wait_for(lambda: node.answers(FIRST) == [gated.place.web("us-east")], "it answers with what it has saved")
    dies(gated, f"started without {paths[0]}")
    gated.gateway.set()
    recovers(gated)
