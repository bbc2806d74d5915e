# SPDX-License-Identifier: Apache-2.0
"""Users and the service manager are sent to a node when its first configuration answers, and told before what it waits
for."""
import contextlib
import http.client
import socket

from cluster_harness import Etcd, Node
from harness import DNS_PORT, METRICS_PORT, ZONE, Gtmd, address, cluster, problem_names, wait_for
from manager import Manager


def readyz(node):
    """(status, body) of the probe; (0, "") while nobody answers."""
    con = http.client.HTTPConnection(node.address, METRICS_PORT, timeout=10)
    with contextlib.closing(con):
        try:
            con.request("GET", "/readyz")
            reply = con.getresponse()
            return reply.status, reply.read().decode()
        except OSError:
            return 0, ""


def test_a_node_of_its_own():
    with contextlib.closing(Gtmd(cluster(), zones={"example.com.zone": ZONE})) as node, Manager(node.dir) as manager:
        node.start()
        wait_for(manager.ready, "the manager has read that it is ready")
        assert manager.status() == "serving"
        assert readyz(node) == (200, "ok\n")
        node.write("cluster.yaml", "zones: nothing\n")
        assert node.post("/reload").status == 422
        manager.wait_status("good last")
        status, body = readyz(node)
        assert status == 200 and body.startswith("ok\n") and "good last" in body
        node.write("cluster.yaml", cluster())
        assert node.post("/reload").status == 200
        wait_for(lambda: manager.status() == "serving", "all is well again")


def test_first_copies_of_zones():
    """Until a primary has answered, or not, the zone answers SERVFAIL: nobody is to be sent there."""
    text = cluster() + f"  - name: example.org\n    primaries: [{{address: {address(2)}, port: {DNS_PORT}}}]\n"
    with contextlib.closing(Gtmd(text, zones={"example.com.zone": ZONE})) as node, Manager(node.dir) as manager:
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as silent, socket.create_server((address(2), DNS_PORT)):
            silent.bind((address(2), DNS_PORT))
            node.start()
            manager.wait_status("first copies of zones")
            assert not manager.ready() and readyz(node)[0] == 503
        wait_for(manager.ready, "it has been tried")
        assert readyz(node) == (200, "ok\n") and "ZoneNotTransferred" in problem_names(node)


def test_a_cluster_from_the_first_apply_to_an_etcd_that_is_away():
    with Etcd(1) as etcd, contextlib.closing(Node(address(1), "one", "us-east", etcd.urls)) as node:
        with Manager(node.dir) as manager:
            node.spawn_only()
            manager.wait_status("gtmctl apply")
            assert not manager.ready() and "EXTEND_TIMEOUT_USEC" in manager.told[-1].words
            status, body = readyz(node)
            assert status == 503 and "gtmctl apply" in body
            assert node.metrics()["gtm_ready"] == 0
            node.write("cluster.yaml", cluster())
            node.write("example.com.zone", ZONE)
            done = node.ctl("apply", "-f", str(node.dir / "cluster.yaml"), "--yes")
            assert done.code == 0, done.err
            wait_for(manager.ready, "it is ready")
            assert node.addresses("plain.example.com") == ["192.0.2.99"]
            assert readyz(node) == (200, "ok\n")
            manager.wait_status("serving revision 1")
            assert node.stop() == 0
        # With what it saved it is ready without etcd, and says what it goes by.
        etcd.members[0].kill()
        with Manager(node.dir) as manager:
            node.spawn_only()
            wait_for(manager.ready, "it is ready")
            assert node.addresses("plain.example.com") == ["192.0.2.99"]
            manager.wait_status("etcd does not answer")
            status, body = readyz(node)
            assert status == 200 and "revision 1" in body and "good last" in body
            assert node.stop() == 0


def test_a_node_that_lost_its_data_waits_for_etcd():
    with socket.create_server((address(101), 2379)) as deaf, \
            contextlib.closing(Node(address(1), "one", "us-east", [f"http://{address(101)}:2379"])) as node, \
            Manager(node.dir) as manager:
        assert deaf
        node.spawn_only()
        manager.wait_status("waiting for etcd")
        assert not manager.ready() and readyz(node)[0] == 503
        assert node.stop() == 0
