# SPDX-License-Identifier: Apache-2.0
"""One internet with its validators for all suites, and in it one gtmd after the other: NSEC, NSEC3, unsigned."""
import contextlib
import pathlib
import sys

import pytest

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parents[1] / folder) for folder in ("e2e/harness", "support")]

import dnssec_shapes as shapes  # noqa: E402
import dnssec_world as world  # noqa: E402
import validators  # noqa: E402
from harm_names import NAMES  # noqa: E402
from lengths import long  # noqa: E402
from signed_net import Internet, Key, place  # noqa: E402

pytest_plugins = ["pytest_hooks"]

TRANSFERS_TO = "127.0.0.1"


@pytest.fixture(scope="session", name="net")
def fixture_net():
    with Internet() as net:
        yield net


@pytest.fixture(scope="session", name="resolvers")
def fixture_resolvers(net):
    return validators.start(net)


@pytest.fixture(scope="session", name="node", params=["nsec", "nsec3", pytest.param(None, id="unsigned", marks=long)])
def fixture_node(request, net, resolvers):
    with world.standalone(net, request.param, names=NAMES, zone=f"transfer: [{{networks: [{TRANSFERS_TO}/32]}}]") as node:
        node.denial = request.param
        validators.restart(resolvers)
        yield node


@pytest.fixture(name="signed")
def fixture_signed(node):
    if not node.denial:
        pytest.skip("the zone is not signed")
    return node


@pytest.fixture(name="control")
def fixture_control():
    """control(make): another internet, in which NSD serves make(key, the static zone) as example.com; the key is its `key`."""
    with contextlib.ExitStack() as stack:
        def start(make):
            net = stack.enter_context(Internet())
            net.key = Key(net.dir, shapes.ORIGIN)
            net.serve("control", place(1) + place(2), {shapes.ORIGIN: make(net.key, shapes.static_text(net))})
            net.delegate(ds=[net.key.ds])
            return net
        yield start


@pytest.fixture(name="expired")
def fixture_expired(control):
    return control(lambda key, text: key.sign(text, valid=("now-864000", "now-172800")))
