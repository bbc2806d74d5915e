# SPDX-License-Identifier: Apache-2.0
"""A signed cluster, as a validating resolver sees it. Every shape by every judge is in tests/conformance; rolls, lost regions
and passing time are in test_dnssec_long.py."""
import json

import dnssec_shapes as shapes
import dnssec_world as world
import validators
from harness import wait_for
from lengths import one_in
from played_groups import AT, members_of, reign
from signed_net import Internet

NAMES = ["{name: writer, types: [A], group: db, role: writer}", "{name: reader, types: [A], group: db, role: reader}"]
GROUP = "groups: [{name: db, driver: postgresql, mode: synchronous, members: [" + ", ".join(
    f"{{name: {m}, region: us-east, addresses: {AT[m]}, dsn: port=15432}}" for m in "abc") + "]}]\n"
OF_THE_GROUP = [shapes.Shape("writer", "TXT", "nodata"), shapes.Shape("writer", "AAAA", "nodata"), shapes.Shape("writer", "A"),
                shapes.Shape("reader", "A")]


def test_a_cluster_answers_signed_while_servers_die_and_writers_move():
    """There are no databases: the test plays their keys."""
    with Internet() as net, world.cluster(net, names=NAMES, more=GROUP) as c:
        resolvers = validators.start(net, one_in(4, validators.ALL))
        checker = world.checker(net, c.nodes[0])
        wait_for(lambda: members_of(c, "db") == "abc", "the group's spec")
        for epoch, (writer, down) in enumerate((("a", ()), ("b", ("us-east",))), 7):
            reign(c, "db", epoch, writer, "abc".replace(writer, ""))
            for region in down:
                c.webs[region].set("stopped")
                c.webs6[region].set("stopped")
            wait_for(lambda w=writer: all(n.answers("writer.example.com") == [AT[w]] for n in c.nodes), f"{writer} writes")
            world.wait_health(c.nodes, down)
            for node in c.nodes:
                shapes.straight(checker, node.place[0], one_in(7, shapes.SHAPES) + OF_THE_GROUP)
            wrong = shapes.through(resolvers, one_in(7, shapes.SHAPES) + OF_THE_GROUP)
            assert not wrong, "\n\n".join(wrong[:5])
        assert len({json.dumps([k["dnskey"] for k in world.keys_of(n)["keys"]]) for n in c.nodes}) == 1
