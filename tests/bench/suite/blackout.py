# SPDX-License-Identifier: Apache-2.0
"""Everybody comes back at once: many small gtmd, three agents and three etcd members, all on this machine.

The world is that of tests/e2e/harness/blackout_world.py. All share the cores, so the times are those of a starved etcd.

The first health checks are not spread out between the nodes, so a server gets a burst of them.
"""
import os
import statistics
import sys

import common
from common import BUILD, ROOT

os.environ["GTM_BUILD"] = str(BUILD)
sys.path.insert(0, str(ROOT / "tests" / "e2e" / "harness"))

READY_BAR_S = 60
SERVERS, RECORDS = 20, 20000
CASES = [(etcd, warm) for etcd in ("before", "with", "late") for warm in (True, False)]
WORDS = {"before": "there before", "with": "starts with them", "late": "20 s later"}


def row(r):
    answers_s = r["answers_s"] or [float("nan")]
    return (WORDS[r["etcd"]], "kept" if r["warm"] else "empty", "yes" if r["password"] else "no", f"{statistics.median(answers_s):.1f} s",
            f"{answers_s[-1]:.1f} s", "never" if r["missing"] else f"{r['ready_s']:.1f} s",
            sum(r["calls"].values()), r["calls"].get("Authenticate", 0),
            f"{r['sent_bytes'] / 1e6:.1f} MB", r["proposals"], r["elections"], f"{r['etcd_peak_bytes'] / 1e6:.0f} MB",
            f"{r['checks_in_100_ms']}, then {r['later_checks_in_100_ms'] or '-'}")


def run(options, report, _scratch, _net):
    from blackout_world import blackout_world  # pylint: disable=import-outside-toplevel
    each, results = 4 if options.quick else 12, []
    try:
        with blackout_world(nodes=each, servers=SERVERS, records=RECORDS, agents=True) as world:
            for password, cases in ((False, CASES), (True, CASES[2:4])):
                if password:
                    world.ask_for_passwords()
                for etcd, warm in cases:
                    results.append({**world.blackout(etcd, warm), "password": password})
                    common.say(f"blackout: {row(results[-1])} {results[-1]['missing']}")
    except AssertionError as e:
        raise common.Unable(str(e)) from e
    report.json(bench="blackout", nodes=3 * each, results=results)
    report.table(f"{3 * each} nodes and 3 agents start in one moment; {RECORDS:,} records, {SERVERS} servers",
                 ("etcd", "data_dir", "password", "answers, median", "last", "all ready", "calls", "logins", "etcd sent", "proposals", "elections",
                  "its memory", "checks in 100 ms"), [row(r) for r in results],
                 ["Answers count from the start of the nodes, ready from that of etcd if it is later.",
                  "Ready: every node serves, follows the leader and has entered itself, and the group is up.",
                  "Checks: the most that one server got, at the start and from 2 s after it."])
    slowest_s = max(r["ready_s"] for r in results)
    report.bar("blackout: all are ready", f"{slowest_s:.1f} s", slowest_s <= READY_BAR_S and not any(r["missing"] for r in results),
               f"≤ {READY_BAR_S} s")
    late = next(r for r in results if r["etcd"] == "late" and r["warm"])
    report.bar("blackout: nodes that answer before etcd is there", str(late["before_etcd"]), late["before_etcd"] == 3 * each, "all")
