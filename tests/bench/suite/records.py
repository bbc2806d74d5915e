# SPDX-License-Identifier: Apache-2.0
"""One change of a record, from the request until the node answers by it, by the number of sets that the zone has.

The node is standalone, and the time ends when the record is stored and served.
"""
import contextlib
import statistics
import time

import common

BATCH = 5000
INTENT = "regions: [{name: us-east, location: [39, -77]}]\nzones:\n  - name: example.com\n    file: example.com.zone\n"


def change(node, names, last=1):
    steps = [{"op": "set", "name": f"h{i}", "type": "A", "data": [f"10.0.0.{last}"]} for i in names]
    began = time.monotonic()
    reply = node.post("/zones/example.com/sets", {"changes": steps}, timeout=60)
    if reply.status != 200:
        raise common.Unable(f"a change: {reply.body[:400]}")
    return time.monotonic() - began


def start(node):
    began = time.monotonic()
    node.process = node.spawn("--config", "node.yaml")
    common.wait_for(node.ready, "gtmd is ready", every_s=0.01)
    return time.monotonic() - began


def measure(signed, sizes, rounds):
    import gtmctl
    from harness import ZONE, Gtmd
    with contextlib.closing(Gtmd(INTENT + "    dnssec: {sign: true}\n" * signed, {"example.com.zone": ZONE})) as node:
        start(node)
        if signed and gtmctl.run("--socket", str(node.socket), "zone", "sign", "example.com").code != 0:
            raise common.Unable("gtmctl zone sign failed")
        have = 0
        for size in sizes:
            common.say(f"{size:,} sets" + ", signed" * signed)
            for at in range(have, size, BATCH):
                change(node, range(at, min(at + BATCH, size)))
            have = size
            one_s = statistics.median(change(node, [n], 2 + sizes.index(size)) for n in range(rounds))
            node.stop()
            yield size, one_s, start(node)


def run(options, report, scratch, net):
    sizes = [10, 10_000] if options.quick else [10, 10_000, 100_000]
    rows = []
    for signed in (False, True):
        for size, one_s, start_s in measure(signed, sizes, 9):
            report.json(bench="records", sets=size, signed=signed, change_s=one_s, start_s=start_s)
            rows.append([f"{size:,}" + ", signed" * signed, f"{one_s * 1000:.0f}", f"{start_s * 1000:.0f}"])
    report.table("Records on a standalone node, in ms", ["sets in the zone", "one change, stored and answered", "a start"], rows)
