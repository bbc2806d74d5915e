# SPDX-License-Identifier: Apache-2.0
"""A zone whose records are changed through the API."""
import contextlib

import gtmctl
from certs import Certs
from cluster_harness import REGIONS
from harness import ZONE
from single_node import gtmd_at

NAME = "example.com"
SETS = f"/zones/{NAME}/sets"
FILES = {"example.com.zone": ZONE}
INTENT = ("regions:\n" + "".join(f"  - {{name: {r}, location: [{10 * i}, 0]}}\n" for i, r in enumerate(REGIONS)) +
          "pools: [{name: www, endpoints: [{name: one, region: us-east, addresses: [192.0.2.1]}]}]\n"
          "policies: [{name: first, pool: www, steer: failover, order: [us-east]}]\n"
          "zones:\n  - name: example.com\n    file: example.com.zone\n"
          "    names: [{name: www, types: [A], policy: first}, {name: '@', alias: plain}]\n")


def ctl(node, *args, code=0):
    ran = gtmctl.run("--socket", str(node.socket), *map(str, args))
    assert ran.code == code, ran.out + ran.err
    return " ".join((ran.out + ran.err).split())


def step(op, name, rtype=None, *data):
    return {"op": op, "name": name, **({"type": rtype} if rtype else {}), **({"data": list(data)} if data else {})}


def change(node, *steps, status=200, **more):
    reply = node.post(SETS, {"changes": list(steps), **more}, timeout=60)
    assert reply.status == status, reply.body
    return reply


def serial(node):
    return node.ask(NAME, "SOA").answer[0][0].serial


def at(node, name):
    return node.addresses(f"{name}.{NAME}")


@contextlib.contextmanager
def with_certificates(folder, intent, files):
    """A standalone node that listens with TLS, beside the usual one."""
    certs = Certs(folder)
    certs.node("us-east", "test-1")
    with contextlib.closing(certs.listen(gtmd_at(2, intent, files))) as node:
        yield node.start(), certs
