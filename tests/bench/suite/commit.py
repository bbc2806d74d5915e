# SPDX-License-Identifier: Apache-2.0
"""The time of a synchronous commit under gtm, beside the same without the commit library, and beside PostgreSQL without gtm."""
import argparse
import concurrent.futures
import contextlib
import statistics

import cluster  # noqa: F401 (puts tests/e2e/harness on the path)
import common
import group_servers
from failover_loopback import use_segments
from group_harness import MANUAL, gtm_group
from group_servers import PG_BIN, Server, as_owner
from harness import address, wait_for

BAR, RATE, ROUND_S = 1.02, 200, 2
LOADS = {"one row": ("-f", "-"), "pgbench's TPC-B": ("-b", "tpcb-like")}
INSERT = "INSERT INTO pgbench_history VALUES (1, 1, 1, 1);\n"
NO_LIBRARY = "options=-csession_preload_libraries="
METHOD = (f"Three pgbench clients run at the same time, each at {RATE} transactions a second, against primaries with two standbys of which "
          "one must confirm. All data is in memory and there is no delay, so nothing hides the cost. Each figure is the median of the "
          "rounds' medians. Without gtm, replication has no TLS.")


def pgbench(server: Server, *args: object, options: str = "") -> str:
    return as_owner(PG_BIN / "pgbench", *args, f"host={server.dir} port={server.port} user=tester dbname=postgres {options}", stdin=INSERT)


def transaction_ms(server: Server, options: str, load: tuple[str, ...]) -> float:
    """In pgbench's log, a transaction's time includes its wait for the schedule, which is the last field."""
    name = f"pgbench{len(options)}"
    pgbench(server, "-n", "-M", "prepared", "-R", RATE, "-T", ROUND_S, "-l", "--log-prefix", server.dir / name, *load, options=options)
    log, = server.dir.glob(f"{name}.*")
    lines = [line.split() for line in log.read_text().splitlines()]
    log.unlink()
    return statistics.median(int(fields[2]) - int(fields[-1]) for fields in lines) / 1000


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
        servers, libraries = (managed, managed, plain), ("", NO_LIBRARY, "")
        pool = stack.enter_context(concurrent.futures.ThreadPoolExecutor(len(servers)))
        for name, load in LOADS.items():
            rounds = [list(pool.map(transaction_ms, servers, libraries, [load] * len(servers))) for _ in range(options.pairs)]
            report.json(bench="commit", load=name, gtm_no_library_no_gtm_ms=rounds)
            rows.append((name, statistics.median(ms[0] for ms in rounds), *(statistics.median(ms[0] / ms[i] for ms in rounds) for i in (1, 2))))
    report.table("A synchronous commit under gtm", ["transaction", "ms", "× without the commit library", "× without gtm"],
                 [[name, *(f"{figure:.3f}" for figure in figures)] for name, *figures in rows], [METHOD])
    for name, _, ratio, _ in rows:
        report.bar(f"commit: with the commit library beside without, {name}", f"{ratio:.3f} ×", ratio <= BAR, f"≤ {BAR} ×")
