# SPDX-License-Identifier: Apache-2.0
"""A PostgreSQL group on the WAN bed (tests/wan), under gtm and under Patroni: for how long nothing can be written, and what is lost.

Each scenario has a bed of its own for each system, in a child process, since namespaces go by the process. A round that goes wrong
ends its bed and keeps its logs; the remaining rounds get a new bed.

Patroni runs in strict synchronous mode. Its fastest timers are ttl 20, loop_wait 1, retry_timeout 3 and no wait for a restart. Do
not judge it by the network cuts alone: some of its rounds do not finish, and without delay some have lacked rows after the cut
had healed. The cause is not known. It may be that each Patroni has only the etcd member of its own region. A bed of gtm and one
of Patroni can overload two slow cores, which lengthens the times of both.

The time by name includes a new login, which takes about seven round trips, and after a loss the client's time-outs of 2 s at the
dead address. A switchover's dry run forecasts the time until the name has moved, and not the gap. A rejoin copies every block
that has changed since the last common checkpoint, so it takes longer under more load.

A failover's gap has four parts. It begins after failover.after and up to 0.5 s for the next probe, or after etcd's election and
the regions' votes if those take longer. The claim and the fence take two round trips. Then come the promotion, and 1.5 to 3 round
trips until the WAL keeper acknowledges the first commits. The election is slower when the old leader can send but not receive, so
cut-in-soon cannot reach its bar. Each split vote adds one to two seconds, and a run of few rounds may have none. A strict
failover also waits for the write lease to expire.
"""
import collections
import contextlib
import dataclasses
import datetime
import math
import multiprocessing
import multiprocessing.connection
import pathlib
import random
import shutil
import signal
import statistics
import sys
import traceback

import pytest

import common
import far
import plots

sys.path.insert(0, str(common.ROOT / "tests" / "wan"))

import wan_bed  # noqa: E402
import wan_gtm  # noqa: E402
import wan_log_voter  # noqa: E402
import wan_patroni  # noqa: E402
import wan_rounds  # noqa: E402

GTM, PATRONI = "gtm", "Patroni"
TIMERS = {"fastest": wan_patroni.FASTEST, "defaults": wan_patroni.DEFAULTS}
SOON = {"failover": {"after": "1.2s"}}
STRICT = {"guards": True, "failover": {"strict": True}}
RPO_S = 10
ASYNC = {"guards": True, "group": {"mode": "asynchronous", "on_store_loss": "fence", "targets": {"rpo": f"{RPO_S}s"}}}
POOLED = {"pooler": True}
ONE_SITE = {"member_regions": "bbc", "round_trips_ms": (1, 80, 80)}
PREFER = {**ONE_SITE, "failover": {"prefer": "same_region"}}
LOCAL = {**ONE_SITE, "group": {"sync": {"standbys": "same_region"}}}
LOG_VOTER = {"log_voter": True, "round_trips_ms": (80, 8, 80)}
PLACE_LOST_S, COMMIT_MS, BLOCKED_S = (5, 5), 12, 1  # bars with a log voter
PLANNED_S, REGION_S, LOST_S, SOON_S, REJOIN_S = (0.5, 1.5), (3.5, 4), (4.5, 6), (3, 4.5), (10, 20)  # bars: median and worst
THERE_AND_BACK = ("switchover", "switchback")

# events: methods of wan_rounds.Round, played in turn in each round. setup: fields of wan_bed.Setup. peer: Patroni plays it, too.
Scenario = collections.namedtuple("Scenario", "title events bar_s setup peer", defaults=(None, {}, False))
SCENARIOS = {
    "switchover": Scenario("switchover", THERE_AND_BACK, PLANNED_S, peer=True),
    "postgres": Scenario("PostgreSQL killed, its host alive", ("postgres",), (1.5, 2.5), peer=True),
    "region": Scenario("region lost with etcd's leader", ("region",), REGION_S, peer=True),
    "cut": Scenario("region cut off", ("cut",), LOST_S, peer=True),
    "cut-out": Scenario("region cannot send", ("cut_out",), LOST_S, peer=True),
    "cut-in": Scenario("region cannot receive", ("cut_in",), LOST_S, peer=True),
    "region-soon": Scenario("region lost, after: 1.2s", ("region",), SOON_S, SOON),
    "cut-soon": Scenario("region cut off, after: 1.2s", ("cut",), SOON_S, SOON),
    "cut-out-soon": Scenario("region cannot send, after: 1.2s", ("cut_out",), SOON_S, SOON),
    "cut-in-soon": Scenario("region cannot receive, after: 1.2s", ("cut_in",), SOON_S, SOON),
    "region-follower": Scenario("region lost, etcd's leader elsewhere", ("region_of_follower",), REGION_S),
    "behind": Scenario("region lost, one standby 256 MB behind in replay", ("behind",), LOST_S),
    "host": Scenario("host lost, prefer: same_region", ("host",), None, PREFER),
    "host-local": Scenario("host lost, synchronous standby in its region", ("host",), None, LOCAL),
    "log-commit": Scenario("log voter 8 ms away, standby 80 ms: nothing fails", ("watch_commits",), None, LOG_VOTER),
    "log-primary": Scenario("log voter: the primary's region is lost", ("beside_log_voter",), PLACE_LOST_S, LOG_VOTER),
    "log-standby": Scenario("log voter: the standby's region is lost", ("standby_lost",), PLACE_LOST_S, LOG_VOTER),
    "log-voter": Scenario("log voter: its own region is lost", ("log_voter_lost",), PLACE_LOST_S, LOG_VOTER),
    "twice-switchover": Scenario("new primary's region lost within 2 s of a switchover", ("after_switchover",)),
    "twice-failover": Scenario("new primary's region lost within 2 s of a failover", ("after_failover",)),
    "async-switchover": Scenario("asynchronous: switchover", THERE_AND_BACK, None, ASYNC),
    "async-cut": Scenario("asynchronous: region cut off", ("cut",), None, ASYNC),
    "strict-region": Scenario("strict: region lost", ("region",), None, STRICT),
    "strict-cut": Scenario("strict: region cut off", ("cut",), None, STRICT),
    "pooled-switchover": Scenario("pgbouncer: switchover", THERE_AND_BACK, None, POOLED),
    "pooled-region": Scenario("pgbouncer: region lost", ("region",), None, POOLED),
    "etcd": Scenario(f"etcd away for {wan_rounds.ETCD_AWAY_S} s (one round)", ("etcd",), peer=True),
}
WAYS = {"switchover": " a → b", "switchback": " b → a"}
BED = """
Three regions with round trips of {trips} ms (a-b, a-c, b-c), {setup.loss_percent:g} % loss and {setup.mbit} Mbit/s; data {place}; pgbench at up to
{setup.rate} transactions/s. tests/wan/README.md has the method."""
METHOD = """The primary and etcd's leader are in a. The gap is the longest time between two acknowledged writes of a client beside the primary,
from the event until the group is whole again. A failed round counts as an endless gap."""


def setup_of(options, **more):
    more.setdefault("round_trips_ms", options.round_trips)
    return wan_bed.Setup(loss_percent=options.loss, mbit=options.mbit, rate=options.rate, scale=options.scale,
                         disk=options.disk, etcd_flags=options.etcd_flags, bins=tuple(options.bin or [str(common.BUILD / "bin")]), **more)


def describe(setup):
    far.require_root()
    return BED.format(setup=setup, trips="/".join(f"{ms:g}" for ms in setup.round_trips_ms), place="on the disk" if setup.disk else "in memory")


def leave(*_):
    for signum in (signal.SIGTERM, signal.SIGINT):
        signal.signal(signum, signal.SIG_IGN)  # the clean-up is to end
    sys.exit(143)


@dataclasses.dataclass
class Job:
    scenario: str
    system: str
    left: list  # of (round, event)

    def name(self):
        return f"failover-{self.scenario}-{self.system}"

    def bed(self, options, logs):
        setup = setup_of(options, logs=str(logs), patroni=TIMERS[options.patroni], **SCENARIOS[self.scenario].setup)
        return (wan_log_voter.LogVoterBed if setup.log_voter else wan_gtm.GtmBed if self.system == GTM else wan_patroni.PatroniBed)(setup)

    def round(self, bed, chance, found):
        return wan_rounds.Round(bed, chance, found)

    def review(self, options, bed, found, number, event):
        """After each event. Returns whether the bed's logs are to be kept."""
        return unsafe(self.scenario, found)

    def play(self, options, pipe):
        """In the child. Sends what each event has found."""
        for signum in (signal.SIGTERM, signal.SIGINT):
            signal.signal(signum, leave)
        logs = pathlib.Path(options.keep_logs or common.BENCH) / f"{self.name()}-{self.left[0][0]}"
        found, keep = {}, bool(options.keep_logs)
        try:
            with self.bed(options, logs) as bed:
                for number, event in self.left:
                    self.round(bed, random.Random(f"{number} {event}"), found).play(event)
                    keep = self.review(options, bed, found, number, event) or keep
                    pipe.send({**({"logs": str(logs)} if keep else {}), **found})
                    found = {}
        except (Exception, pytest.skip.Exception) as e:
            keep = True
            logs.mkdir(parents=True, exist_ok=True)
            (logs / "failure.log").write_text(traceback.format_exc())
            pipe.send({**found, "failed": " ".join((str(e) or repr(e)).split())[:300], "logs": str(logs)})
        finally:
            if not keep:
                shutil.rmtree(logs, ignore_errors=True)


def next_job(jobs, running, options):
    """Beside Patroni only one bed is gtm's, whose times are short enough to suffer from a second."""
    taken = not options.no_peers and any(job.system == GTM for job, _ in running.values())
    return next((job for job in jobs if job.system != GTM or not taken), None) if len(running) < options.beds else None


def play(jobs, options):
    """Yields each result as it comes, from at most --beds beds at a time."""
    running = {}
    try:
        while jobs or running:
            while job := next_job(jobs, running, options):
                jobs.remove(job)
                ours, theirs = multiprocessing.Pipe(duplex=False)
                running[ours] = job, multiprocessing.get_context("fork").Process(target=job.play, args=(options, theirs))
                running[ours][1].start()
                theirs.close()
            pipe = multiprocessing.connection.wait(list(running))[0]
            (job, child), found = running[pipe], None
            with contextlib.suppress(EOFError):
                found = pipe.recv()
            if not found or "failed" in found:
                child.join()
                del running[pipe]
            if job.left:
                number, event = job.left.pop(0)
                yield {"scenario": job.scenario, "system": job.system, "round": number, "event": event,
                       **(found or {"failed": f"its process ended with {child.exitcode}"})}
            if job.left and pipe not in running:
                jobs.insert(0, job)
    finally:
        for _, child in running.values():
            child.terminate()
            child.join()


def unsafe(scenario, found):
    """An asynchronous failover may lose what its RPO allows."""
    lost = found.get("lost_s", 0) > RPO_S if scenario == "async-cut" else found.get("lost")
    return bool(lost or found.get("second_primary") or (found.get("stale_reads") and SCENARIOS[scenario].setup.get("guards")))


def line(found):
    words = {"gap_s": "gap {:.2f} s", "first_write_s": "first write {:.2f}",
             "named_s": "by name {:.2f}", "pooled_s": "pooled {:.2f}", "pooled_failed": "{} failed", "to": "to {}",
             "forecast_s": "forecast {:.2f}", "election_s": "election {:.2f}", "split_votes": "split votes {}",
             "far_ahead": "far standby ahead: {}",
             "commit_ms": "median commit {:.1f} ms", "later_gap_s": "longest gap afterwards {:.2f}",
             "rejoin_s": "rejoin {:.1f}", "after_first_write_s": "{:.2f} s after the first write", "waited_for_region": "waited for the region: {}",
             "lost": "lost {}", "second_primary": "by a second primary {}", "stale_reads": "stale reads {}", "late_ms": "wire late {:.0f} ms",
             "load": "load {:.1f}", "failed": "FAILED: {}", "logs": "logs in {}"}
    at = f" at {datetime.datetime.fromtimestamp(found['began'], datetime.timezone.utc):%T.%f}"[:-3] if "began" in found else ""
    text = f"{found['scenario']}{WAYS.get(found['event'], '')}, {found['system']}, round {found['round']}{at}: "
    text += ", ".join(form.format(found[key]) for key, form in words.items() if key in found) + " UNSAFE" * unsafe(found["scenario"], found)
    return text + "".join(f"\n    {o['kind']} {o['state']}, begun after {o['after_s']:.2f} s: " + ", ".join(f"{n} {s:.2f}" for n, s in o["steps"])
                          for o in found.get("operations", ()))


def times(rounds, key):
    """The median and the worst, or None."""
    values = [math.inf if "failed" in r else r[key] for r in rounds if key in r or "failed" in r]
    return (statistics.median(values), max(values)) if any(key in r for r in rounds) or key == "gap_s" else None


def cell(pair):
    return "{:.2f} / {:.2f}".format(*pair) if pair else ""


def total(rounds, key):
    return sum(r.get(key, 0) for r in rounds)


def bar_of_safety(report, ours):
    wrong, unchecked = sum(unsafe(r["scenario"], r) for r in ours), sum("failed" in r for r in ours)
    report.bar("rounds with lost rows or two primaries", f"{wrong} of {len(ours)}; {unchecked} not checked", not wrong and not unchecked, "0")


def tell(report, results):
    groups = {}
    for found in sorted(results, key=lambda r: list(SCENARIOS).index(r["scenario"])):
        groups.setdefault((found["scenario"], found["event"], found["system"]), []).append(found)
    rows, ours = [], [r for r in results if r["system"] == GTM]

    def bar(what, pair, most):
        report.bar(what, cell(pair) + " s", pair[0] <= most[0] and pair[1] <= most[1], "median ≤ {:g} s, worst ≤ {:g} s".format(*most))
    for (name, event, system), rounds in groups.items():
        title, whole = SCENARIOS[name].title + WAYS.get(event, ""), not any("failed" in r for r in rounds)
        rows.append([title, system, len(rounds), sum("failed" in r for r in rounds),
                     *(cell(times(rounds, key)) for key in ("gap_s", "election_s", "after_election_s", "named_s", "pooled_s", "rejoin_s")),
                     *(total(rounds, key) for key in ("rows", "lost", "second_primary"))])
        if system == GTM and SCENARIOS[name].bar_s:
            bar(title, times(rounds, "gap_s"), SCENARIOS[name].bar_s)
        if name == "pooled-switchover":
            report.bar(f"{title}: failed transactions", str(total(rounds, "pooled_failed")), whole and not total(rounds, "pooled_failed"), "0")
        if event == "host":
            stayed = sum(r.get("to") == "b" for r in rounds)
            report.bar(f"{title}: the writer stayed in its region",
                       f"{stayed} of {len(rounds)}; the far standby was ahead in {total(rounds, 'far_ahead')}", stayed == len(rounds), "all")
        if name == "log-commit" and (ms := times(rounds, "commit_ms")):
            report.bar(f"{title}: median commit", f"{cell(ms)} ms in the median / worst round", ms[0] <= COMMIT_MS, f"≤ {COMMIT_MS} ms")
        elif SCENARIOS[name].setup is LOG_VOTER and (later := times(rounds, "later_gap_s")):
            bar(f"{title}: longest wait of a commit afterwards", later, (BLOCKED_S, BLOCKED_S))
        if name == "etcd" and system == GTM:
            report.bar(f"{title}: promotions", str(total(rounds, "promotions")), whole and not total(rounds, "promotions"), "0")
    if rejoin := times([r for r in ours if SCENARIOS[r["scenario"]].bar_s in (REGION_S, LOST_S, SOON_S)], "rejoin_s"):
        bar("old primary back → two voters again", rejoin, REJOIN_S)
    bar_of_safety(report, ours)
    report.table("Seconds without an acknowledged write, median / worst",
                 ["", "", "rounds", "failed", "gap", "etcd's election", "after it", "by name", "by pgbouncer", "rejoin", "rows", "lost",
                  "by a second primary"], rows,
                 [f"✗ {line(r)}" for r in results if "failed" in r or unsafe(r["scenario"], r)])


def plot(report, results, options):
    groups = {}
    for name, scenario in SCENARIOS.items():
        for event in scenario.events:
            for system in (GTM, PATRONI):
                if rounds := [r for r in results if (r["scenario"], r["event"], r["system"]) == (name, event, system)]:
                    bar = plots.Bar(f"{system} (n = {len(rounds)})", *times(rounds, "gap_s"), ours=system == GTM)
                    groups.setdefault(scenario.title + WAYS.get(event, ""), []).append(bar)
    usual = [r for r in results if "round_trips_ms" not in SCENARIOS[r["scenario"]].setup]
    trips = "/".join(f"{ms:g}" for ms in options.round_trips)
    notes = [f"Data {'on the disk' if options.disk else 'in memory'}, and a client beside the primary."]
    if usual:
        notes.append(f"Round trips of {trips} ms" + ("." if usual == results else ", except with a lost host or a log voter."))
    if any(r["system"] == PATRONI for r in results):
        notes.append(f"Patroni's timers: {options.patroni}.")
    report.plot("failover", "PostgreSQL's write downtime: median / worst of n rounds (less is better)", groups, "{:.2f} s", " ".join(notes))


def run(options, report, _scratch, _net):
    print(describe(setup_of(options)), METHOD, sep="\n", flush=True)
    if not options.no_peers:
        if not shutil.which("patroni"):
            raise common.Unable("Patroni is not installed: run deploy/install-deps --bench, or leave it out with --no-peers")
        print(f"{common.run_lines(['patroni', '--version'], 60).strip()}, strict synchronous mode: {TIMERS[options.patroni]}", flush=True)
    jobs, results = [], []
    for name in [name for name in options.scenario or SCENARIOS if name in SCENARIOS]:
        counts = dict.fromkeys((GTM, PATRONI), options.failover_rounds)
        if SCENARIOS[name].bar_s in (REGION_S, LOST_S, SOON_S):
            counts[GTM] = options.region_rounds or counts[GTM]
            counts[PATRONI] = options.peer_rounds or counts[GTM]
        for system in [GTM] + [PATRONI] * (SCENARIOS[name].peer and not options.no_peers):
            numbers = range(1, 2 if name == "etcd" else counts[system] + 1)
            jobs.append(Job(name, system, [(number, event) for number in numbers for event in SCENARIOS[name].events]))
    try:
        for found in play(jobs, options):
            results.append(found)
            report.json(bench="failover", **found)
            common.say(line(found))
    finally:  # a run that is interrupted still shows what it has
        tell(report, results)
        plot(report, results, options)
    if any("failed" in r for r in results):
        raise common.Unable("not every round went through")
