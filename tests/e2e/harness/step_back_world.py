# SPDX-License-Identifier: Apache-2.0
"""Intents that make gtmd crash, and a cluster in which one node runs under a restarter."""
import contextlib

from bad_store import World
from harness import wait_for
from restarter import Restarter

WWW, PLAIN = "www.example.com", "plain.example.com"
CRASH, SOON = "# poison: crash\n", "# poison: after 1500\n"


def intent(n, poison="", more=""):
    return poison + f"""rules: [{{name: none, kind: answers_left, min: 0}}]
regions: [{{name: us-east, location: [38.9, -77.0]}}]
pools: [{{name: www, endpoints: [{{name: a, region: us-east, addresses: [192.0.2.{n}]}}]}}]
policies: [{{name: www, pool: www, steer: nearest}}]
zones:
  - {{name: example.com, file: example.com.zone, names: [{{name: www, types: [A], policy: www}}]}}
""" + more


def www(n):
    return [f"192.0.2.{n}"]


def states(run):
    return [i["state"] for i in run.status()["kept"]["intents"]]


@contextlib.contextmanager
def world_of(nodes):
    """Revision 1 is served; the last node is under a restarter, and has the bug."""
    with World(nodes=nodes) as world:
        world.apply(intent(1))
        node = world.nodes[-1]
        assert node.stop() == 0
        with Restarter(node, restart_s=0.05) as run:
            yield world, run.start().serving()


def apply(world, run, n, poison="", node=None):
    world.apply(intent(n, poison), node=node or run.node)
    if not poison:
        wait_for(lambda: run.answer(WWW) == www(n) and current(run) == run.status()["cluster"]["intent"], f"it answers {n}")


def current(run):
    return int((run.node.dir / "data" / "intent" / "current").readlink().name[4:])
