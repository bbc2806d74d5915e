# SPDX-License-Identifier: Apache-2.0
"""What the trial in a child process adds to a change: its time by gtmd's own counter, beside that of the whole change."""
import contextlib
import os
import statistics
import time

import common
import pauses

LIBLOC = "/usr/share/libloc-location/location.db"
WAIT_S = 600


def records(count):
    from harness import ZONE
    return ZONE + "".join(f"r{i} A 10.{i >> 16}.{i >> 8 & 255}.{i & 255}\n" for i in range(count))


def reload(node, text, n):
    node.write("cluster.yaml", f"{text}# {n}\n")
    reply = node.post("/reload", timeout=WAIT_S)
    if reply.status != 200 or reply.item["trial"]["outcome"] != "passed":
        raise common.Unable(f"reload: {reply.body[:400]}")


def change_zone(name, text):
    """From the write, so with the 200 ms for which a file must be quiet."""
    def change(node, _, n):
        node.write(f"{name}.zone", f"{text}turn{n} A 192.0.2.1\n")
        end = time.monotonic() + WAIT_S
        while not node.addresses(f"turn{n}.{name}"):
            if time.monotonic() > end:
                raise common.Unable(f"{name} was not loaded: {node.log_text()[-400:]}")
            time.sleep(0.005)
    return change


def measure(text, zones, geo, changes, rounds):
    """{what: (seconds of the change, of its trials)}, medians."""
    from harness import Gtmd
    found = {}
    with contextlib.closing(Gtmd(text, zones, geo=geo)) as node:
        node.process = node.spawn("--config", "node.yaml")
        common.wait_for(node.ready, "gtmd is ready", every_s=0.2)
        for what, change in changes.items():
            common.say(what)
            whole, tried = [], []
            for n in range(rounds):
                before, began = node.metrics()["gtm_trial_seconds_total"], time.monotonic()
                change(node, text, n)
                whole.append(time.monotonic() - began)
                tried.append(node.metrics()["gtm_trial_seconds_total"] - before)
            found[what] = statistics.median(whole), statistics.median(tried)
    return found


def run(options, report, scratch, net):
    from harness import ZONE, cluster
    rounds, count = (3, 100_000) if options.quick else (9, 1_000_000)
    small, big = {"example.com.zone": ZONE}, records(count)
    found = measure(cluster(), small, "[]", {"reload, 3 endpoints": reload}, rounds)
    if os.path.exists(LIBLOC):
        found |= measure(cluster(), small, f"[{LIBLOC}]", {"the same with the country database": reload}, rounds)
    found |= measure(cluster(extra="  - {name: big.example, file: big.example.zone}\n"), {**small, "big.example.zone": big}, "[]",
                     {f"a zone of {count:,} records changes": change_zone("big.example", big),
                      "a small zone beside it changes": change_zone("example.com", ZONE), "reload beside it": reload}, rounds)
    if not options.quick:
        found |= measure(pauses.unheard(scratch, pauses.SHAPES[1]), small, "[]", {"reload, 100,000 endpoints": reload}, 3)
    for what, (whole_s, trial_s) in found.items():
        report.json(bench="trial", change=what, whole_s=whole_s, trial_s=trial_s)
    report.table("What a trial adds, in ms", ["", "the whole change", "its trial"],
                 [[what, f"{whole_s * 1000:.0f}", f"{trial_s * 1000:.0f}"] for what, (whole_s, trial_s) in found.items()])
