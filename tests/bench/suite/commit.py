# SPDX-License-Identifier: Apache-2.0
"""The time of a synchronous commit under gtm, beside the same without the commit library, and beside PostgreSQL without gtm."""
import argparse
import contextlib
import random
import re
import statistics

import cluster  # noqa: F401 (puts tests/e2e/harness on the path)
import common
import group_servers
from failover_loopback import use_segments
from group_harness import MANUAL, gtm_group
from group_servers import PG_BIN, Server, as_owner
from harness import address, wait_for

BAR, TRANSACTIONS, SLICES_PER_ROUND = 1.02, 500, 10
LOADS = {"one row": ("-f", "-"), "pgbench's TPC-B": ("-b", "tpcb-like")}
INSERT = "INSERT INTO pgbench_history VALUES (1, 1, 1, 1);\n"
NO_LIBRARY = "options=-csession_preload_libraries="
METHOD = (f"One client runs slices of {TRANSACTIONS} transactions, in random order, against a primary with two standbys of which one must "
          "confirm. All data is in memory and there is no delay, so nothing hides the cost. Ratios are the medians over the slices. "
          "Without gtm, replication has no TLS.")


def pgbench(server: Server, *args: object, options: str = "") -> str:
    return as_owner(PG_BIN / "pgbench", *args, f"host={server.dir} port={server.port} user=tester dbname=postgres {options}", stdin=INSERT)


def transaction_ms(server: Server, options: str, load: tuple[str, ...]) -> float:
    text = pgbench(server, "-n", "-M", "prepared", "-t", TRANSACTIONS, *load, options=options)
    return 1000 / float(re.findall(r"^tps = ([\d.]+)", text, re.M)[-1])


def start_without_gtm(stack: contextlib.ExitStack) -> Server:
    servers = [stack.enter_context(contextlib.closing(Server(address(41 + i), settings="synchronous_standby_names = 'ANY 1 (*)'")))
               for i in range(3)]
    primary = servers[0].create().start()
    for standby in servers[1:]:
        standby.create(primary).start()
    return primary


def run(options: argparse.Namespace, report: common.Report, _scratch: object, _net: object) -> None:
    rows = []
    with contextlib.ExitStack() as stack:
        stack.callback(use_segments, group_servers.WAL_SEGMENT_MB)
        use_segments(16)
        plain, managed = start_without_gtm(stack), stack.enter_context(gtm_group(failover=MANUAL)).primary()
        wait_for(lambda: "gtm_sync_commit" in managed.value("SHOW session_preload_libraries"), "new sessions load the commit library")
        for server in (plain, managed):
            pgbench(server, "-i", "-q")
        setups = {"gtm": (managed, ""), "no library": (managed, NO_LIBRARY), "no gtm": (plain, "")}
        for name, load in LOADS.items():
            slices = [{setup: transaction_ms(*setups[setup], load) for setup in random.sample(list(setups), len(setups))}
                      for _ in range(options.pairs * SLICES_PER_ROUND)]
            report.json(bench="commit", load=name, slices_ms=slices)
            rows.append((name, statistics.median(ms["gtm"] for ms in slices),
                         *(statistics.median(ms["gtm"] / ms[other] for ms in slices) for other in ("no library", "no gtm"))))
    report.table("A synchronous commit under gtm", ["transaction", "ms", "× without the commit library", "× without gtm"],
                 [[name, *(f"{figure:.3f}" for figure in figures)] for name, *figures in rows], [METHOD])
    for name, _, ratio, _ in rows:
        report.bar(f"commit: with the commit library beside without, {name}", f"{ratio:.3f} ×", ratio <= BAR, f"≤ {BAR} ×")
