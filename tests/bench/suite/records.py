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
            changes_s = [change(node, [n % size], 2 + n // size + 20 * sizes.index(size)) for n in range(rounds)]
            node.stop()
            yield size, changes_s, start(node)


def run(options, report, scratch, net):
    sizes = [10, 10_000] if options.quick else [10, 10_000, 100_000]
    rows = []
    for signed in (False, True):
        for size, changes_s, start_s in measure(signed, sizes, 99):
            figures = {"change_s": statistics.median(changes_s), "after_load_s": statistics.median(changes_s[:9]), "worst_s": max(changes_s),
                       "start_s": start_s}
            report.json(bench="records", sets=size, signed=signed, **figures)
            rows.append([f"{size:,}" + ", signed" * signed, *(f"{s * 1000:.1f}" for s in figures.values())])
    report.table("Records on a standalone node, in ms. A change is stored and answered; 99 follow the load of all sets at once",
                 ["sets in the zone", "one change, median", "of the first nine", "worst", "a start"], rows)
