# SPDX-License-Identifier: Apache-2.0
"""Nodes that sign example.com, and whose clocks can be set."""
import contextlib
import secrets

from clocks import own_clock, settle
from cluster_harness import Cluster, Etcd
from gtmctl import run_at as ctl
from harness import ZONE, Gtmd, address, cluster, managed, wait_for, webs


def intent(dnssec="{sign: true}", **kw):
    text = cluster(**kw).replace("policies:\n", "policies:\n  - {name: all, pool: www, steer: multivalue, answers: 8}\n")
    return text.replace("    names:\n", (f"    dnssec: {dnssec}\n" if dnssec else "") + "    names:\n      - {name: all, types: [A], policy: all}\n")


def saved(node):
    return node.dir / "data" / "signatures" / "example.com.sigs"


def sign(*nodes):
    ran = ctl(nodes[0], "zone", "sign", "example.com")
    assert ran.code == 0, ran.err
    for node in nodes:
        wait_for(lambda n=node: saved(n).exists(), "its signatures are saved")


@contextlib.contextmanager
def signed():
    with managed(own_clock(Gtmd(intent(), zones={"example.com.zone": ZONE}))) as node:
        with webs(*(address(11 + i) for i in range(3))) as node.webs:
            sign(node.start())
            yield node


@contextlib.contextmanager
def signed_cluster(tmp_path, certs=None):
    """With certs the nodes ask each other, and their clocks can be set."""
    (tmp_path / "secret").write_text(secrets.token_hex(32) + "\n")
    (tmp_path / "secret").chmod(0o600)
    with Etcd(1) as etcd:
        c = Cluster(nodes=1, etcd=etcd, node=f"secret_key: {{file: {tmp_path}/secret}}\n")
        for node in c.nodes if certs else ():
            settle(node, certs)
        with c:
            c.apply(intent(None))
            c.apply(intent())
            c.wait_leader()
            sign(*c.nodes)
            yield c
