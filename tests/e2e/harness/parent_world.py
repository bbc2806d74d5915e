# SPDX-License-Identifier: Apache-2.0
"""The parent of a zone, served by NSD, and a node that watches it."""
import contextlib

from dns_peers import Nsd
from harness import ZONE, Gtmd, address, cluster

PORT = 5354
A, B, RESOLVER = address(41), address(42), address(43)
VIA = f"{RESOLVER}:{PORT}"
NS = "NS ns1.example.net."
HEAD = "$TTL 600\n@ SOA a.nic.com. x.nic.com. 1 60 60 60 90\n@ NS a.nic.com.\n@ NS b.nic.com.\n"


def com(*ds, more=""):
    return {"com.": HEAD + f"a.nic A {A}\nb.nic A {B}\nexample 700 {NS}\n" + "".join(f"example 800 DS {one}\n" for one in ds) + more}


@contextlib.contextmanager
def nsd(at, zones):
    server = Nsd(at, PORT, zones)
    try:
        yield server.start()
    finally:
        server.stop()


@contextlib.contextmanager
def watching(intent=None, via=VIA, zones=None, node=""):
    node = Gtmd(intent or cluster(), zones=zones or {"example.com.zone": ZONE}, node=node)
    node.plain_text = node.node_text
    node.node_text = node.node_text.replace("dns: {", f'dns: {{parent_check: "{via}", ') if via else node.node_text
    node.write("node.yaml", node.node_text)
    try:
        yield node.start()
        assert node.stop() == 0
    finally:
        node.close()
