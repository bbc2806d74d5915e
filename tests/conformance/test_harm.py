# SPDX-License-Identifier: Apache-2.0
"""Proofs harm nobody. A resolver that has cached the proof that one thing is absent uses it for all that it covers (RFC 8198):
a chain that leaves out a type or a name makes the name vanish. Each order has a name of its own, so no cache knows it yet."""
import random

import dnssec_shapes as shapes
import validators
from harm_names import KINDS, ORDERS
from lengths import long


def order(i, rng):
    """What is absent at, beside, below and above the i-th name, in a random order; then the name."""
    _, _, name, types = KINDS[i % len(KINDS)]
    name = name.format(i)
    absent = [shapes.Shape(name, rtype, "nodata") for rtype in ("TXT", "MX", "A", "AAAA", "HTTPS") if rtype not in types]
    absent += [shapes.Shape(f"h{i}-", "A", "nxdomain"), shapes.Shape(f"h{max(i - 1, 0)}zz", "A", "nxdomain")]
    absent += [shapes.Shape(f"y.h{i}", "TXT", "nodata") if name.startswith("x.") else shapes.Shape(f"y.{name}", "A", "nxdomain")]
    absent += [shapes.Shape(f"h{i}", "A", "nodata")] * ("." in name)
    return rng.sample(absent, rng.randint(1, 4)) + [shapes.Shape(name, rtype) for rtype in rng.sample(types, len(types))]


def test_proofs_harm_nobody(signed, resolvers):
    for seed, resolver in enumerate(resolvers):
        rng = random.Random(seed)
        wrong = shapes.through([resolver], [shape for i in rng.sample(range(ORDERS), ORDERS) for shape in order(i, rng)])
        assert not wrong, "\n\n".join(wrong[:5])


@long
def test_control_a_chain_without_the_type_makes_the_name_vanish(control):
    """For each of the four: so they do use their proofs again."""
    def lying(key, text):
        whole = key.sign(text + 'h0 TXT "x"\nh0 A 192.0.2.1\n').splitlines()
        return key.sign(text + 'h0 TXT "x"\n') + "".join(f"{line}\n" for line in whole if line.startswith("h0.") and "A" in line.split()[3:5] and
                                                         "NSEC" not in line)

    resolvers = validators.start(control(lying))
    assert not shapes.through(resolvers, [shapes.Shape("h0", "A")]), "who asks for it first gets it"
    for resolver in validators.restart(resolvers):
        assert not shapes.through([resolver], [shapes.Shape("h0", "MX", "nodata"), shapes.Shape("h0", "A", "nodata")]), resolver.name
