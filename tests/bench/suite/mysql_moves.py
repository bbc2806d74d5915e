# SPDX-License-Identifier: Apache-2.0
"""A MariaDB or MySQL group on the WAN bed, beside MHA: the part `failover` with other servers.

The settings are the defaults, and the database has a few megabytes. After a lost region, MariaDB has three waits in a row: etcd's
election, one second in which a replica tries to log in to the lost primary (that time-out cannot be lower), and the replica's
attachment to the successor, which is 150 ms away. An old primary of MySQL rejoins by CLONE.
"""
import contextlib
import dataclasses
import datetime
import json
import math
import pathlib
import shutil

import pytest

import common
import failover
import mysql_beds
import mysql_harness
import mysql_mha
from failover import GTM, Scenario

MHA = "MHA"
FLAVOURS = ("mariadb", "mysql-8.4", "mysql-9")
BED_ROUNDS = 20   # then a new bed begins, since each round checks the whole history
PEER_ROUNDS = 10  # unless --peer-rounds says otherwise
SCENARIOS = {  # bar_s is for the worst round
    "region": Scenario("region lost", ("region",), 6),
    "switchover": Scenario("switchover", failover.THERE_AND_BACK, 1.5),
}
METHOD = """In pgbench's place, eight clients beside the primary update an account and insert a row, which is checked like every other. The first
write is the first that the new primary acknowledges to the client beside it, counted from the loss."""
UNSAID = {"time", "level", "node", "subsystem", "msg", "group", "member", "operation", "epoch", "primary"}  # of an agent's log line
AFTERMATH_S = 0.5  # of a timeline, behind the gap


def logged(log):
    """Yields the time and the words of an agent's lines, but for its notes to itself."""
    for line in log.read_text(errors="replace").splitlines():
        with contextlib.suppress(ValueError):
            said = json.loads(line)
            if said.get("action") != "remember":
                words = [said["msg"], *(f"{key}={value}" for key, value in said.items() if key not in UNSAID)]
                yield datetime.datetime.fromisoformat(said["time"]).timestamp(), " ".join(words)


def timeline(bed, found):
    """What happened from the event until the surviving clients write again, in ms from the event."""
    began, events = found["began"], []
    for operation in found["operations"]:
        at = began + operation["after_s"]
        for name, seconds in operation["steps"]:
            events.append((at, operation["kind"], f"step {name}, {seconds * 1000:.0f} ms"))
            at += seconds
    acks = bed.history.since(began - 1)
    old = [a for a in acks if a.ended <= began][-1].member
    for kind, region in sorted({(a.kind, a.region) for a in acks if a.kind != "load"}):
        own = [a for a in acks if (a.kind, a.region) == (kind, region)]
        client = f"{kind}-{mysql_beds.NAMES[region]}"
        events += [(a.ended, client, "last write on the old primary") for a in [a for a in own if a.member == old][-1:]]
        events += [(a.ended, client, f"first write on the new primary, sent {(a.ended - a.begun) * 1000:.0f} ms ago")
                   for a in [a for a in own if a.member != old][:1]]
    lost = "named-a" if "election_s" in found else None
    end = max((at for at, who, text in events if text.startswith("first write") and who != lost), default=math.inf) + AFTERMATH_S
    if "election_s" in found:
        events.append((began + found["election_s"], "etcd", "has a new leader"))
    for log in sorted(bed.dir.glob("agent-*.log")):
        events += [(at, log.stem, text) for at, text in logged(log)]
    events.sort(key=lambda event: event[0])
    return [f"{(at - began) * 1000:7.0f}  {who:10}  {text}" for at, who, text in events if began - AFTERMATH_S <= at <= end]


@dataclasses.dataclass
class Job(failover.Job):
    flavour: str = FLAVOURS[0]
    log_sizes: dict = dataclasses.field(default_factory=dict)  # after the last round

    def name(self):
        return f"{self.flavour}-{self.scenario}-{self.system}"

    def bed(self, options, logs):
        return (mysql_beds.GtmMysqlBed if self.system == GTM else mysql_mha.MhaBed)(failover.setup_of(options, logs=str(logs)), self.flavour)

    def round(self, bed, chance, found):
        return super().round(bed, chance, found) if self.system == GTM else mysql_mha.MhaRound(bed, chance, found)

    def review(self, options, bed, found, number, event):
        """The logs of a bad round are kept at once, and without those of the rounds before."""
        if event == "region":
            found["first_write_s"] = bed.wait_writes(found["began"], but=0, everybody=False).ended - found["began"]
        bad = failover.unsafe(self.scenario, found) or (self.system == GTM and found["gap_s"] > SCENARIOS[self.scenario].bar_s)
        lines = timeline(bed, found) if bad or options.timeline else []
        if options.timeline:
            found["timeline"] = lines
        starts, self.log_sizes = self.log_sizes, {log: log.stat().st_size for log in bed.dir.glob("*.log")}
        if bad:
            folder = pathlib.Path(options.keep_logs or common.BENCH) / f"{self.name()}-round-{number}-{event}"
            folder.mkdir(parents=True, exist_ok=True)
            (folder / "timeline.log").write_text("".join(line + "\n" for line in lines))
            for log in self.log_sizes:
                (folder / log.name).write_bytes(log.read_bytes()[starts.get(log, 0):])
            found["logs"] = str(folder)
        return False


def jobs_of(options):
    """Without a peer, the rounds of a scenario are shared among the beds."""
    jobs = []
    for name in [name for name in options.scenario or SCENARIOS if name in SCENARIOS]:
        counts = {GTM: name == "region" and options.region_rounds or options.failover_rounds}
        if not options.no_peers:
            counts[MHA] = options.peer_rounds or min(counts[GTM], PEER_ROUNDS)
        for system, count in counts.items():
            share = min(BED_ROUNDS, math.ceil(count / (options.beds if options.no_peers else 1)))
            for first in range(1, count + 1, share):
                left = [(number, event) for number in range(first, min(first + share, count + 1)) for event in SCENARIOS[name].events]
                jobs.append(Job(name, system, left, options.flavour if system == GTM else "mariadb"))
    return jobs


def tell(report, results, flavour):
    rows, ours = [], [r for r in results if r["system"] == GTM]
    for name, event, system in [(name, event, system) for name, s in SCENARIOS.items() for event in s.events for system in (GTM, MHA)]:
        rounds = [r for r in results if (r["event"], r["system"]) == (event, system)]
        if not rounds:
            continue
        title, most = SCENARIOS[name].title + failover.WAYS.get(event, ""), SCENARIOS[name].bar_s
        rows.append([title, f"{system}, {flavour if system == GTM else 'mariadb'}", len(rounds), sum("failed" in r for r in rounds),
                     *(failover.cell(failover.times(rounds, key)) for key in ("gap_s", "first_write_s", "election_s", "named_s", "rejoin_s")),
                     *(failover.total(rounds, key) for key in ("rows", "lost", "second_primary"))])
        if system == GTM:
            gaps = [math.inf if "failed" in r else r["gap_s"] for r in rounds]
            over = sum(gap > most for gap in gaps)
            report.bar(title, f"{failover.cell(failover.times(rounds, 'gap_s'))} s; {over} of {len(gaps)} above", not over, f"worst ≤ {most:g} s")
    failover.bar_of_safety(report, ours)
    report.table("Seconds without an acknowledged write, median / worst",
                 ["", "", "rounds", "failed", "gap", "first write", "etcd's election", "by name", "rejoin", "rows", "lost", "by a second primary"],
                 rows, [f"✗ {failover.line(r)}" for r in results if "failed" in r or failover.unsafe(r["scenario"], r)])


def run(options, report, _scratch, _net):
    print(failover.describe(failover.setup_of(options)), failover.METHOD, METHOD, sep="\n", flush=True)
    if not options.no_peers:
        if not shutil.which("masterha_manager"):
            raise common.Unable("MHA is not installed: run deploy/install-deps --bench, or leave it out with --no-peers")
        print(mysql_mha.METHOD, flush=True)
    jobs, results = jobs_of(options), []
    for flavour in sorted({job.flavour for job in jobs}):
        try:
            print(common.run_lines([mysql_harness.program_of(flavour), "--version"], 60).strip(), flush=True)
        except pytest.skip.Exception as e:
            raise common.Unable(e.msg) from e
        mysql_harness.template(flavour)  # once, for all beds
    try:
        for found in failover.play(jobs, options):
            lines = found.pop("timeline", ())
            results.append(found)
            report.json(bench="mysql", flavour=options.flavour if found["system"] == GTM else "mariadb", **found)
            common.say("\n".join([failover.line(found), *lines]))
    finally:  # a run that is interrupted still shows what it has
        tell(report, results, options.flavour)
    if any("failed" in r for r in results):
        raise common.Unable("not every round went through")
