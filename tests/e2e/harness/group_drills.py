# SPDX-License-Identifier: Apache-2.0
"""Reads, exports and verifies the reports of a group's drills."""
import json

import gtmctl
from group_harness import GROUP


def moves(group, run):
    """The oldest first."""
    return [(o["from"], o["to"], o["state"]) for o in reversed(group.operations()) if o["parent"] == run]


def measures(done):
    return {m["what"].removeprefix(f"{GROUP}: "): m for m in done["measures"]}


def verify(text, *more, code=0):
    """Without gtmd. Returns the words of the claims, by name."""
    ran = gtmctl.run("operation", "verify", "-", "-o", "json", *more, stdin=text)
    assert ran.code == code, ran.out + ran.err
    return {c["name"]: c["word"] for c in json.loads(ran.out)["item"]["claims"]}


def export(group, which):
    return group.order("operation", "export", which)
