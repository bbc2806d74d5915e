# SPDX-License-Identifier: Apache-2.0
"""A node of a cluster that starts again and cannot use its certificates for etcd: it answers from what it has saved, says why
it is alone, and connects by itself once the files are right."""
import contextlib
import shutil
import tempfile

import pytest

from certs import Certs
from cluster_harness import Etcd
from harness import address, wait_for
from lengths import one_in
from saved_world import NOW, Saved, Shared


class TlsEtcd(Etcd):
    """One member that wants certificates."""

    def __init__(self, certs):
        certs.make("etcd", "e1", address(101))
        cert, key = certs.pair("e1")
        super().__init__(1, tls={"cert": cert, "key": key, "ca": certs.ca})
        self.flags = ["--cacert", certs.ca, "--cert", cert, "--key", key]

    def ctl(self, *args, **kw):
        return super().ctl(*self.flags, *args, **kw)


@contextlib.contextmanager
def make():
    """A world with world.good: the right files, and world.now: those that the node file names."""
    with contextlib.ExitStack() as stack:
        folder = tempfile.mkdtemp(prefix="gtm-e2e-certs-")
        stack.callback(shutil.rmtree, folder)
        certs, other = Certs(folder + "/a"), Certs(folder + "/b")
        world = Saved(etcd=TlsEtcd(certs))
        world.good = dict(zip(("cert", "key"), certs.node("us-east", "us-east-1")), ca=certs.ca)
        world.other = dict(zip(("cert", "key"), other.node("us-east", "us-east-1")), ca=other.ca)
        world.expired = dict(zip(("cert", "key"), certs.odd("old", "URI:gtm:node/us-east/us-east-1",
                                                            days=("20200101000000Z", "20200201000000Z"))))
        world.now = {what: world.node.dir / f"etcd-{what}.pem" for what in ("cert", "key", "ca")}
        put_right(world)
        world.node.write("node.yaml", world.node.node_text.replace(
            "]}\ndns:", f"], tls: {{{', '.join(f'{what}: {path}' for what, path in world.now.items())}}}}}\ndns:"))
        stack.enter_context(world)
        wait_for(lambda: world.node.mode() in ("follow", "lead"), "it follows")
        world.apply_both()
        yield world


@pytest.fixture(name="worlds", scope="module")
def fixture_worlds():
    with contextlib.ExitStack() as stack:
        yield Shared(stack, make)


@pytest.fixture(name="world")
def fixture_world(worlds):
    return worlds.get()


def put_right(world):
    for what, path in world.now.items():
        shutil.copy(world.good[what], path)


WRONG = {  # what is done, the file that is named, and why
    "cert-gone": (lambda w: w.now["cert"].unlink(), "etcd-cert.pem: No such file"),
    "key-gone": (lambda w: w.now["key"].unlink(), "etcd-key.pem: No such file"),
    "ca-gone": (lambda w: w.now["ca"].unlink(), "etcd-ca.pem: No such file"),
    "cert-garbage": (lambda w: w.now["cert"].write_text("garbage"), "etcd-cert.pem: no start line"),
    "ca-garbage": (lambda w: w.now["ca"].write_text("garbage"), "etcd-ca.pem: no start line"),
    "key-of-another": (lambda w: shutil.copy(w.other["key"], w.now["key"]), "etcd-key.pem: key values mismatch"),
    "ca-of-another": (lambda w: shutil.copy(w.other["ca"], w.now["ca"]), "(trusted is "),
    "expired": (lambda w: [shutil.copy(w.expired[what], w.now[what]) for what in ("cert", "key")],
                "etcd-cert.pem: the certificate has ended on 2020-02-01"),
}


@pytest.mark.parametrize("name", one_in(2, WRONG))
def test_files_for_etcd_are_wrong(world, name):
    wrong, why = WRONG[name]
    world.damage(lambda _: wrong(world))
    world.works_alone(why)
    put_right(world)
    world.whole_again()


def test_a_new_node_needs_the_files_for_etcd(world):
    """It has nothing to serve without: the start ends, and says why."""
    data, aside = world.node.dir / "data", world.node.dir / "aside"
    world.damage(lambda _: data.rename(aside))
    world.now["cert"].unlink()
    code, text = world.node.run("--config", "node.yaml")
    assert code == 1 and "etcd-cert.pem: No such file" in text, text
    put_right(world)
    shutil.rmtree(data, ignore_errors=True)
    aside.rename(data)
    world.starts([NOW])
    world.whole_again()
