# SPDX-License-Identifier: Apache-2.0
"""What tests of `gtmctl store recover` share: nodes that ask each other, and an etcd that is lost and made anew."""
import contextlib
import json
import secrets
import shutil
import tempfile

from certs import Certs
from cluster_harness import Cluster
from gtmctl import expect
from harness import problem_names, settle, wait_for
from node_steps import listen, restart  # noqa: F401


@contextlib.contextmanager
def listening_cluster(**kw):
    with tempfile.TemporaryDirectory(prefix="gtm-e2e-certs-") as folder:
        world = Cluster(nodes=1, **kw)
        world.certs = certs = Certs(folder)
        for node in world.nodes:
            listen(node, certs)
        with world:
            settle(world.nodes, lambda n: len(n.get("/peers").items), len(world.nodes) - 1)
            yield world


def lose(etcd):
    for member in etcd.members:
        member.kill()


def start(etcd, members=None):
    for member in members or etcd.members:
        member.start()
    wait_for(lambda: all(m.healthy() for m in members or etcd.members), "etcd has a leader")


def start_empty(etcd, same_token=False):
    """The old folders stay beside the new ones. With the same token it has the same cluster id."""
    token = secrets.token_hex(4)
    for member in etcd.members:
        member.kill()
        shutil.rmtree(member.dir.with_suffix(".old"), ignore_errors=True)
        member.dir.rename(member.dir.with_suffix(".old"))
        if not same_token:
            member.args[member.args.index("--initial-cluster-token") + 1] = token
    start(etcd)


def bring_back_old(etcd):
    """The members of before run in place of the present ones, and the other way round."""
    for member in etcd.members:
        member.kill()
        aside = member.dir.rename(member.dir.with_suffix(".aside"))
        member.dir.with_suffix(".old").rename(member.dir)
        aside.rename(member.dir.with_suffix(".old"))
    start(etcd)


def store_of(node):
    return node.get("/peer/copy").item


def wait_following(world):
    """All that run follow what etcd has."""
    meant = json.loads(world.etcd.get("store/id"))["id"]
    for node in world.running():
        wait_for(lambda n=node: (s := store_of(n))["id"] == meant and s["follows"] and n.mode() in ("follow", "lead") and
                 not {"StoreAway", "StoreRefused"} & set(problem_names(n)), f"{node.name} follows")


def look(node, *args):
    """Exit code and report of a dry run, with the copies by node."""
    ran = node.ctl("store", "recover", "--dry-run", "-o", "json", *args)
    assert ran.out, ran.err
    item = json.loads(ran.out)["item"]
    return ran.code, {**item, "standings": {c["node"]: c["standing"] for c in item["copies"]}}


def try_recover(node, *args):
    return node.ctl("store", "recover", "--reason", "disks lost", "--yes", *args)


def recover(world, node, *args):
    ran = try_recover(node, "-o", "json", *args)
    assert ran.code == 0, ran.out + ran.err
    wait_following(world)
    expect(node, "audit", "verify")
    return json.loads(ran.out)["item"]
