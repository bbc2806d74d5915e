# SPDX-License-Identifier: Apache-2.0
"""Short stalls of a PostgreSQL primary at the default settings: how many end in a failover?"""
import os
import random
import statistics
import sys
import time

import common

os.environ["GTM_BUILD"] = str(common.BUILD)
sys.path.insert(0, str(common.ROOT / "tests" / "e2e" / "harness"))

from cluster_harness import REGIONS, OverWan  # noqa: E402
from group_harness import gtm_group  # noqa: E402
from group_stalls import KINDS, settle, stall  # noqa: E402
from netns_harness import Wan  # noqa: E402

SHORTEST_S, LONGEST_S, DELAY_MS = 1.5, 2.5, 10
METHOD = f"""Three regions with round trips of {2 * DELAY_MS} ms, each with PostgreSQL, an agent, a gtmd and an etcd member; failover.mode auto, no
cooldown. Stalls of {SHORTEST_S} to {LONGEST_S} s take turns: the server, its host or its whole region is frozen, or the network drops every
packet to and from the region. A failover that was begun counts, also when it was called off."""


def measure(count):
    chance = random.Random(1)
    with Wan(REGIONS, seed=4, delay_ms=DELAY_MS) as wan, gtm_group(place=OverWan(wan)) as group, group.writer(timeout_s=10) as writer:
        primary = settle(group, writer)
        for n in range(count):
            kind, before, began = KINDS[n % len(KINDS)], len(group.operations()), time.monotonic()
            took_s = stall(group, primary, kind, LONGEST_S if n < len(KINDS) else chance.uniform(SHORTEST_S, LONGEST_S))
            primary = settle(group, writer)
            found = {"kind": kind, "stall_s": took_s, "gap_s": writer.outage_s(began), "failovers": len(group.operations()) - before}
            common.say(f"stall {n + 1}: {found}")
            yield found
        assert not writer.lost(primary), "acknowledged rows are lost"


def run(options, report, _scratch, _net):
    if os.geteuid() != 0:
        raise common.Unable("stalls needs root, for network namespaces")
    try:
        rounds = list(measure(12 if options.quick else 100))
    except (AssertionError, OSError) as e:
        raise common.Unable(f"stalls: {e}") from e
    rows = []
    for kind in KINDS:
        found = [r for r in rounds if r["kind"] == kind]
        gaps = [r["gap_s"] for r in found]
        rows.append([kind, len(found), f"{max(r['stall_s'] for r in found):.2f}", sum(r["failovers"] for r in found),
                     f"{statistics.median(gaps):.2f}", f"{max(gaps):.2f}"])
    report.json(bench="stalls", rounds=rounds)
    report.table("Short stalls of a primary", ["what stalls", "stalls", "longest, s", "failovers", "without writes, median s", "most"],
                 rows, [METHOD])
    failovers = sum(r["failovers"] for r in rounds)
    report.bar(f"failovers in {len(rounds)} stalls of up to {LONGEST_S} s", str(failovers), not failovers, "0")
