# SPDX-License-Identifier: Apache-2.0
"""What many tests do with their nodes, and what they ask them."""
import contextlib
import functools
import os
import socket
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

import dns.message
import dns.rdatatype

from certs import API_PORT
from harness import DNS_PORT, repeated_query, wait_for

FIRST = "first.example.com"  # us-east, then eu-west, then ap-south


def listen(node, certs):
    """Gives a node that has not started yet an API port with mutual TLS, at which other nodes and people reach it."""
    cert, key = certs.node(node.region, node.name)
    api = f'socket: {node.socket}, listen: "{node.address}:{API_PORT}", tls: {{ca: {certs.ca}, cert: {cert}, key: {key}}}'
    node.write("node.yaml", (node.dir / "node.yaml").read_text().replace(f"socket: {node.socket}", api))


def restart(node):
    """Starts a stopped node of a cluster. Its API answers afterwards, but it may not serve yet."""
    wait_for(node.spawn_only().up, f"{node.name} is up")
    return node


def repaired(world):
    """Starts whatever an earlier test has stopped in a shared cluster, and waits until all is healthy."""
    for region in world.regions:
        world.start_region(region)
    world.wait_connected(60)
    world.wait_healthy()
    world.wait_leader()
    world.agreed("us-east")
    return world


def fail_over_and_back(world, **how):
    """The server of us-east dies and returns, and the answers follow. `how` is for Cluster.agreed()."""
    world.webs["us-east"].set("stopped")
    world.agreed("eu-west", **how)
    world.webs["us-east"].set("ok")
    world.agreed("us-east", **how)


def never_back(world, until, excused=lambda node: False, deadline_s=60):
    """No node sends users to the dead server of us-east, until the condition holds and all nodes follow etcd again."""
    def settled():
        sent = [n.name for n in world.running() if n.answers(FIRST) == [world.place.web("us-east")] and not excused(n)]
        assert not sent, f"{sent} send users back to the dead server"
        return all(n.mode() in ("follow", "lead") for n in world.running()) and until()
    wait_for(settled, "all follow the verdict", deadline_s, every_s=0.02)


@contextlib.contextmanager
def nobody_gets(world, region, nodes):
    """Asks these nodes all through the block. They answer, and never with the region's server."""
    seen, over = set(), threading.Event()

    def watch():
        while not over.wait(0.002):
            for node in nodes:
                with contextlib.suppress(OSError):  # it is being restarted
                    seen.update(sample(node, FIRST)[0])
    with ThreadPoolExecutor(1) as pool:
        watcher = pool.submit(watch)
        try:
            yield
        finally:
            over.set()
    watcher.result()
    assert seen and world.place.web(region) not in seen


@contextlib.contextmanager
def program(argv, **how):
    """A process beside the nodes, which is killed at the end of the block."""
    with subprocess.Popen(argv, stdin=subprocess.DEVNULL, **how) as process:
        try:
            yield process
        finally:
            process.kill()


def sees(node, endpoint):
    """What this node's own checks say."""
    return next(h["health"] for h in node.get("/health?pool=www").items if h["endpoint"] == endpoint)


def problems(node, *names):
    """The problems with these names, also those that the node has heard from others."""
    return [p for p in node.get("/problems").items if p["name"] in names]


@functools.cache
def addresses_in(reply):
    return sorted(str(rd) for rrset in dns.message.from_wire(bytes(2) + reply).answer if rrset.rdtype == dns.rdatatype.A for rd in rrset)


def sample(node, name, count=1, subnet=None):
    """Like so many calls of node.addresses(), but on one connected socket, which raises OSError at once if the node is down."""
    found = []
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as sock:
        sock.settimeout(5)
        sock.connect((node.address, DNS_PORT))
        for _ in range(count):
            number = os.urandom(2)
            sock.send(number + repeated_query(name, "A", subnet)[1][2:])
            while (reply := sock.recv(4096))[:2] != number:
                pass  # it answers a query that had this port before, and timed out
            found.append(addresses_in(reply[2:]))
    return found
