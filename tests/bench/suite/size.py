# SPDX-License-Identifier: Apache-2.0
"""The parts `failover` and `mysql` with a database that grows, on a disk and under load. tests/wan/README.md has the method.

No copy has a rate limit. The rates of two engines compare only if the machine was equally busy in both runs.
"""
import contextlib
import dataclasses
import itertools
import shutil
import statistics
import time

import pytest

import common
import failover
import mysql_harness
import size_beds
import wan_rounds
from harness import wait_for

ENGINES = ("postgresql", "mariadb", "mysql-8.4")
MOVES = {"switchover": failover.THERE_AND_BACK, "lost region": ("region",)}
DOWNTIME_BAR, MEMORY_BAR = 1.5, 1.1  # the largest size beside the smallest
FAILURES_MAX = 2  # after each, a new bed has to be filled
# title, events, key, decimals
ROWS = [*((f"{move}: write downtime, s", events, "gap_s", 2) for move, events in MOVES.items()),
        ("lost region: the same, until the region returns, s", ("region",), "first_gap_s", 2), ("rejoin, s", ("region",), "rejoin_s", 1),
        ("rebuild, s", ("rebuild",), "rebuild_s", 1), ("rebuild: longest wait for a write, s", ("rebuild",), "gap_s", 2),
        ("rebuild: longest time without new progress, s", ("rebuild",), "standstill_s", 1),
        ("load before the event, transactions/s", None, "tps", 0), ("agents' peak memory, MB", None, "agent_mb", 1)]


class Round(wan_rounds.Round):
    def play(self, event):
        bed, (size_mb, name) = self.bed, event
        if bed.size_mb != size_mb:
            bed.grow(size_mb)
        bed.rate = self.found["rate"] = bed.rate or bed.find_rate()
        bed.loading.set()
        bed.agent_kb, bed.load_paused, acks = 0, False, len(bed.load_acks)
        super().play(name)
        del self.found["stale_reads"]  # no client reads
        bed.note_memory()
        self.found["rows"] += len(bed.load_acks) - acks
        self.found.update(progress([c for c in bed.copies if c[0] > self.began]), agent_mb=bed.agent_kb / 1024, load_paused=bed.load_paused,
                          tps=sum(0 < self.began - a.ended < bed.warm_up_s for a in bed.load_acks[acks:]) / bed.warm_up_s)

    def measure(self):
        super().measure()
        self.found.setdefault("first_gap_s", self.found["gap_s"])

    def rebuild(self):
        def member():
            return next((m for m in self.bed.group(wan_rounds.C).get("members", ()) if m["name"] == "pg-b"), {})
        self.bed.insist(wan_rounds.A, "replication", "rebuild", "orders", "pg-b", "--yes", "--no-wait", done=lambda: member().get("rebuilding"))
        wait_for(lambda: member().get("rebuilding"), "the rebuild begins", every_s=0.1)
        self.bed.wait_whole()
        assert member()["rebuilt"], "the rebuild was called off: see agent-b.log"
        self.found["rebuild_s"] = time.time() - self.began


@dataclasses.dataclass
class Job(failover.Job):
    rate: int  # of the load; 0 until the first round has found it

    def name(self):
        return f"size-{self.scenario}"

    def bed(self, options, logs):
        setup = dataclasses.replace(failover.setup_of(options, logs=str(logs)), disk=True, rate=0)
        bed = size_beds.PostgresBed(setup) if self.scenario == "postgresql" else size_beds.MysqlBed(setup, self.scenario)
        bed.rate, bed.warm_up_s = self.rate, 3 if options.quick else bed.warm_up_s
        return bed

    def round(self, bed, chance, found):
        return Round(bed, chance, found)

    def review(self, options, bed, found, number, event):
        return failover.unsafe(self.scenario, found) or is_troubled(found, event[1])


def is_troubled(found, event):
    """Did it take other operations than the one that was due, or a pause of the load?"""
    return found["load_paused"] or [o["state"] for o in found["operations"]] != ["DONE"] * (event != "rebuild")


def progress(copies):
    """What gtmctl has shown, from samples of (time, kind, percent)."""
    if not copies:
        return {}
    changes = [next(same) for _, same in itertools.groupby(copies, key=lambda c: c[1:])]
    percents = [percent for _, _, percent in changes if percent]
    return {"copy": " and ".join(dict.fromkeys(c[1] for c in changes)), "copy_s": copies[-1][0] - copies[0][0], "percents": percents,
            "rising": len(percents) > 1 and percents == sorted(set(percents)),
            "standstill_s": max(b[0] - a[0] for a, b in itertools.pairwise([*changes, copies[-1]]))}


def line(found):
    words = {"tps": "{:.0f} transactions/s", "agent_mb": "agents {:.1f} MB", "rebuild_s": "rebuilt in {:.1f} s", "copy": "by {}",
             "copy_s": "shown for {:.1f} s", "percents": "at {} %"}
    more = [form.format(found[key]) for key, form in words.items() if key in found] + ["THE LOAD WAS PAUSED"] * found.get("load_paused", 0)
    return f"{found['size_mb']} MB, {found['event']}, {failover.line(found)}\n    {', '.join(more)}".rstrip()


def tell(report, engine, sizes, results):
    def values(size_mb, events, key):
        return [r[key] for r in results if r["size_mb"] == size_mb and (not events or r["event"] in events) and key in r]

    def cell(found, decimals):
        return "{1:.{0}f} ({2:.{0}f} to {3:.{0}f})".format(decimals, *common.spread(found).values()) if found else ""

    def bar(what, events, key, summary, most):
        small, large = values(sizes[0], events, key), values(sizes[-1], events, key)
        ratio = small and large and not any(values(size_mb, events, "failed") for size_mb in sizes) and summary(large) / summary(small)
        report.bar(f"{engine}: {what}, {sizes[-1]} MB beside {sizes[0]} MB", f"{ratio:.2f} ×" if ratio else "not measured",
                   bool(ratio) and ratio <= most, f"≤ {most} ×")
    if len(sizes) > 1:
        for move, events in MOVES.items():
            bar(f"median downtime of a {move}", events, "gap_s", statistics.median, DOWNTIME_BAR)
        bar("agents' peak memory", None, "agent_mb", max, MEMORY_BAR)
    rising = any(values(sizes[-1], ("rebuild",), "rising"))
    report.bar(f"{engine}: the rebuild of {sizes[-1]} MB shows rising progress", "yes" if rising else "no", rising, "yes")
    failover.bar_of_safety(report, results)
    rows = [[title, *(cell(values(size_mb, events, key), decimals) for size_mb in sizes)] for title, events, key, decimals in ROWS]
    rows += [[title, *(sum(values(size_mb, None, key)) for size_mb in sizes)] for title, key in (("acknowledged rows", "rows"), ("lost", "lost"))]
    report.table(f"{engine} on a disk, under load: median (range)", ["", *(f"{size_mb} MB" for size_mb in sizes)], rows,
                 [f"✗ {line(r)}" for r in results if "failed" in r or failover.unsafe(engine, r) or is_troubled(r, r["event"])])


def measure(options, report, engine):
    """Returns whether every round went through."""
    events = [*failover.THERE_AND_BACK * options.size_rounds, "rebuild", *["region"] * (options.region_rounds or options.size_rounds)]
    job, results = Job(engine, failover.GTM, list(enumerate(itertools.product(options.sizes, events), 1)), options.size_rate), []
    try:
        with contextlib.closing(failover.play([job], options)) as played:
            for found in played:
                found["size_mb"], found["event"] = found["event"]
                job.rate = found.get("rate", job.rate)  # for the next bed, if this one fails
                results.append(found)
                report.json(bench="size", **found)
                common.say(line(found))
                if sum("failed" in r for r in results) == FAILURES_MAX:
                    break
    finally:  # a run that is interrupted still shows what it has
        tell(report, engine, options.sizes, results)
    return not any("failed" in r for r in results)


def run(options, report, _scratch, _net):
    failover.far.require_root()
    # Three members, a copy beside one of them with the margin that its agent wants, and the logs that pile up during that copy.
    need_mb, free_mb = 4.5 * options.sizes[-1] + min(10000, 4000 + 3 * options.sizes[-1]), shutil.disk_usage("/var/tmp").free / 10**6
    if free_mb < need_mb:
        raise common.Unable(f"/var/tmp has {free_mb / 1000:.1f} GB free, and needs {need_mb / 1000:.1f} GB: free some, or give smaller --sizes")
    if common.run_lines(["stat", "-fc", "%T", "/var/tmp"], 10).strip() == "tmpfs":
        raise common.Unable("/var/tmp is in memory: mount a disk there")
    engines = [name for name in options.scenario or ENGINES if name in ENGINES]
    for flavour in set(engines) - {"postgresql"}:
        try:
            mysql_harness.template(flavour)  # here, since only this process removes it again
        except pytest.skip.Exception as e:
            raise common.Unable(e.msg) from e
    print(f"Three regions with {failover.far.trips(options)} and {options.mbit} Mbit/s. Each transaction of the load updates "
          f"{size_beds.UPDATED_ROWS} random rows, and inserts one.", flush=True)
    if not all([measure(options, report, engine) for engine in engines]):
        raise common.Unable("not every round went through")
