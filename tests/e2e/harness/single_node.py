# SPDX-License-Identifier: Apache-2.0
"""A standalone gtmd for tests that change its files before they start it."""
import socket

from harness import ZONE, Gtmd, address, cluster

ZONES = {"example.com.zone": ZONE}
UNWATCHED = cluster().replace("    monitors: [web]\n", "")  # without health checks, only the test changes answers


def edit(node, old, new):
    """Changes the node file."""
    assert old in node.node_text
    node.node_text = node.node_text.replace(old, new)
    node.write("node.yaml", node.node_text)


def gtmd_at(n, intent=cluster(), zones=ZONES, **kw):
    """A node on the n-th address, so that it can run beside a shared one."""
    node = Gtmd(intent, zones=zones, **kw)
    edit(node, node.address, address(n))
    node.address = address(n)
    return node


def listens(host, port):
    with socket.socket() as probe:
        return probe.connect_ex((host, port)) == 0
