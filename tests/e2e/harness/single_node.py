# SPDX-License-Identifier: Apache-2.0
"""A standalone gtmd for tests that change its files before they start it."""
import contextlib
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


@contextlib.contextmanager
def managed(node):
    """After the block the node must stop cleanly, because sanitizers report leaks then. A failure shows its log."""
    with contextlib.closing(node):
        try:
            yield node
            assert node.stop() in (None, 0)
        except BaseException:
            print(node.log_text()[-8000:])
            raise


def listens(host, port):
    with socket.socket() as probe:
        return probe.connect_ex((host, port)) == 0
