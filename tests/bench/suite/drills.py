# SPDX-License-Identifier: Apache-2.0
"""Drills on clusters of three gtmd in regions that are far apart, and one etcd, with the demo's web servers and its client.

drill-drain   requests that fail while a region is emptied and filled again: the scouts', and the client's
drill-hang    the neighbour's server is stopped for a known time: what the report says, and what one request after the other sees
drill-abort   at each level and step: an operator's word → the region is in the answers of every node, and stays there
drill-killed  at each level and step: the drill's owner, which is the leader, and all of etcd are killed → nothing obeys the drill

After each round the world must be as before. Clusters run side by side, each in a process: ten for the kills, which mostly wait,
and two for the other events, because more would overload two cores.

An abort needs etcd. On a machine so overloaded that etcd's requests time out, some aborts miss their bar.
"""
import collections
import contextlib
import multiprocessing
import queue
import random
import statistics
import time

import cluster  # noqa: F401  it finds the harness
import common
import far

EVENTS = DRAIN, HANG, ABORT, KILLED = "drill-drain", "drill-hang", "drill-abort", "drill-killed"
STEPS = ("precheck", "announce", "baseline", "leave", "soak", "return", "verify", "report")
LEVELS = {"drain": STEPS, "fault": STEPS, "plan": STEPS, "switchover": STEPS, "isolated": ("precheck", "leave", "return", "verify", "report")}
OF_DATA = ("switchover", "isolated")
LONG_S = 110  # from this duration on, a drill's order stands for the longest time
INTERVAL_MS = 250
WORLDS = {False: 6, True: 4}  # without and with databases
TRIES = 3  # to meet a step

# late: not at the step's first moment, but when it has acted.
Job = collections.namedtuple("Job", "event level step late duration_s", defaults=("drain", None, True, None))


def plan_jobs(rounds, quick, draw):
    """What waits longest comes first."""
    cells = [(level, step) for level, steps in LEVELS.items() for step in steps]
    waits = [] if quick else [Job(KILLED, level, "soak", duration_s=LONG_S) for level, steps in LEVELS.items() if "soak" in steps]
    kills = [Job(KILLED, *cell, n % 2 == 0) for cell in cells for n in range(-(-rounds // 5))]  # a level has five steps or more
    rest = [Job(ABORT, *cell, n % 2 == 0) for cell in cells for n in range(1 if quick else rounds)]
    draw.shuffle(rest)
    kills.sort(key=lambda job: (job[1:3] != ("isolated", "leave"), draw.random()))
    return waits + [Job(DRAIN), Job(HANG)] * rounds + kills + rest


# --- in each process

def play(world, job, draw):
    """The rounds that it took to meet the job's step; each counts for the step that it met."""
    import drills_rounds  # pylint: disable=import-outside-toplevel
    for _ in range(TRIES):
        found = {**job._asdict(), **drills_rounds.EVENTS[job.event](world, job, draw)}
        found["differences"] = world.differences()
        yield found
        if found["differences"] or found["step"] == job.step:
            return


def work(databases, jobs, results, start, scratch, options):
    """A world in which a round went wrong is made anew."""
    import drills_cluster  # pylint: disable=import-outside-toplevel
    draw, world, (building, built) = random.Random(), None, start
    with contextlib.ExitStack() as stack:
        try:
            with building:
                world = drills_cluster.World(stack, scratch, databases, options)
        finally:
            built.wait()
        for job in iter(jobs.get, None):
            try:
                world = world or drills_cluster.World(stack, scratch, databases, options)
                for found in play(world, job, draw):
                    results.put(found)
                spoilt = found["differences"]
            except Exception as e:  # pylint: disable=broad-except
                results.put({**job._asdict(), "trouble": (spoilt := f"{type(e).__name__}: {e}")})
            if spoilt:
                world = None
                stack.close()


def side_by_side(jobs, worlds, scratch, options):
    """The rounds, as they end."""
    import group_harness  # pylint: disable=import-outside-toplevel
    import group_servers  # pylint: disable=import-outside-toplevel
    context = multiprocessing.get_context("fork")
    results, workers = context.Queue(), []
    shares = {databases: [job for job in jobs if (job.level in OF_DATA) == databases] for databases in worlds}
    counts = {databases: min(worlds[databases], len(share)) for databases, share in shares.items()}
    start = context.Semaphore(2), context.Barrier(sum(counts.values()))
    if shares[True]:  # their files are this process's to remove
        group_servers.template()
        group_harness.agent_program()
    for databases, share in shares.items():
        todo = context.SimpleQueue()
        workers += [context.Process(target=work, args=(databases, todo, results, start, scratch, options)) for _ in range(counts[databases])]
        for job in share + [None] * counts[databases]:
            todo.put(job)
    try:
        for worker in workers:
            worker.start()
        while any(worker.is_alive() for worker in workers) or not results.empty():
            with contextlib.suppress(queue.Empty):
                yield results.get(timeout=1)
    finally:
        for worker in filter(context.Process.is_alive, workers):
            worker.terminate()
        for worker in filter(context.Process.is_alive, workers):
            worker.join()


# --- tables

def tell_drains(report, drains):
    total = collections.Counter()
    for found in drains:
        total.update({key: n for key, n in found.items() if key.endswith(("_requests", "_failed"))})
    report.table(f"Requests in {len(drains)} drains", ("who", "requests", "failed"),
                 [(name, total[f"{who}_requests"], total[f"{who}_failed"]) for who, name in (("scouts", "scouts"), ("client", "the demo's client"))])
    others = sum(found["outcome"] != "PASS" for found in drains)
    report.bar("drain: failed requests of the demo's client; of the scouts; runs without a PASS",
               f"{total['client_failed']}; {total['scouts_failed']}; {others}", total["client_failed"] == total["scouts_failed"] == others == 0, "0")


def tell_hangs(report, hangs):
    true_ms, from_ms, to_ms = (statistics.median(found[key] for found in hangs) for key in ("true_ms", "from_ms", "to_ms"))
    more = common.spread([found["to_ms"] - found["true_ms"] for found in hangs])
    report.table(f"A server hangs for {true_ms:.0f} ms, {len(hangs)} times", ("who", "sees"),
                 [("the report, median", f"{from_ms:.0f} to {to_ms:.0f} ms"),
                  ("one request after the other", f"{sum(found['peer_failed'] for found in hangs)} failures")])
    report.bar("reported outage less the true one: least, median, most", f"{more['min']:.0f}, {more['median']:.0f}, {more['max']:.0f} ms",
               0 <= more["min"] and more["max"] <= INTERVAL_MS, f"0 to {INTERVAL_MS} ms")


def slowest(rounds):
    """None: there is none. Infinite: in one of them it never happened."""
    return max((float("inf") if found["took_s"] is None else found["took_s"] for found in rounds), default=None)


def grid(report, title, rounds, digits, notes):
    """The slowest round of each level and step. Returns how many of these no round has met."""
    def cell(some):
        return f"{slowest(some):.{digits}f}" if some else "not met"
    short = {level: [found for found in rounds if found["level"] == level and not found["duration_s"]] for level in LEVELS}
    rows = [[step, *(cell([found for found in short[level] if found["step"] == step]) if step in steps else "" for level, steps in LEVELS.items())]
            for step in STEPS]
    if long := [found for found in rounds if found["duration_s"]]:
        rows.append([f"soak of {LONG_S} s", *(cell([found for found in long if found["level"] == level]) if "soak" in steps else ""
                                              for level, steps in LEVELS.items())])
    rows.append(["rounds", *(sum(found["level"] == level for found in rounds) for level in LEVELS)])
    report.table(title, ["step", *("own plan" if level == "plan" else level for level in LEVELS)], rows, notes)
    return sum(row.count("not met") for row in rows)


def tell_aborts(report, aborts):
    ends = common.spread([found["end_s"] for found in aborts])
    unmet = grid(report, "From an abort until every node answers with the region again; slowest, in seconds", aborts, 2,
                 [f"0: no user was away. The run had ended after {ends['median']:.1f} s in the median, {ends['max']:.1f} s at most."])
    # At its last step a run may have ended before the word is stored.
    wrong = sum(found["outcome"] != "ABORTED" and found["step"] not in ("report", None) for found in aborts)
    report.bar("abort → users on their way back; runs that are not ABORTED; steps not met", f"{slowest(aborts):.2f} s; {wrong}; {unmet}",
               slowest(aborts) <= 2 and wrong == unmet == 0, "≤ 2 s; 0; 0")


def tell_kills(report, kills):
    unmet = grid(report, "From the death of owner and etcd until no order, copy or ledger is left; slowest, in seconds", kills, 0,
                 ["0: there was none. Only the long soak waits for the ledger; etcd and the owner are then started again."])
    # An order that had to end by itself has spoilt the measurement of its run, unless that was over.
    wrong = sum(found["outcome"] == "PASS" and found["step"] == "soak" for found in kills)
    report.bar("owner and etcd killed → orders gone; passes although killed in soak; steps not met", f"{slowest(kills):.1f} s; {wrong}; {unmet}",
               slowest(kills) <= 120 and wrong == unmet == 0, "≤ 120 s; 0; 0")


def tell(report, rounds):
    for event, teller in zip(EVENTS, (tell_drains, tell_hangs, tell_aborts, tell_kills)):
        if some := [found for found in rounds if found["event"] == event]:
            teller(report, some)
    changed = sum(bool(found["differences"]) for found in rounds)
    report.bar("rounds after which the world was not as before", f"{changed} of {len(rounds)}", not changed, "0")


def run(options, report, scratch, _net):
    far.require_root()
    print(f"\nDrills, with {far.trips(options)}", flush=True)
    began, rounds, troubles = time.monotonic(), [], []
    jobs = [job for job in plan_jobs(options.failover_rounds, options.quick, random.Random(6)) if job.event in (options.scenario or EVENTS)]
    for kills, worlds in ((True, dict.fromkeys(WORLDS, 2) if options.quick else WORLDS), (False, dict.fromkeys(WORLDS, 1))):
        share = [job for job in jobs if (job.event == KILLED) == kills]
        for found in side_by_side(share, worlds, scratch, options) if share else ():
            (troubles if "trouble" in found else rounds).append(found)
            report.json(bench="drills", **found)
            common.say(f"drills: {time.monotonic() - began:.0f} s: {found}")
    tell(report, rounds)
    if troubles or len(rounds) < len(jobs):
        raise common.Unable(f"{len(rounds)} rounds of {len(jobs)} were measured" + "".join(f"\n{found}" for found in troubles))
