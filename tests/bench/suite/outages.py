# SPDX-License-Identifier: Apache-2.0
"""Outages that are not clean, on the WAN bed: users' failed requests under gtm, when left at home, and under an ideal router.
tests/wan/OUTAGES.md has the method. Each cluster runs in a child process, since namespaces go by the process."""
import concurrent.futures
import dataclasses
import datetime
import itertools
import math
import multiprocessing
import multiprocessing.connection
import pathlib
import pickle
import re
import signal
import statistics
import subprocess
import traceback

import pytest

import common
import failover
import far
from wan_bed import ALL, NAMES
from wan_outage_bed import AUTOSHIFT, SIGNAL_ERRORS, OutageBed, Template
from wan_outage_run import STEADY_S, Run, requests_of
from wan_outage_shapes import CLUSTERS, IMPAIRED, SHAPES
from wan_outage_users import GTM, HOME, ROUTERS

HARM_POINTS, STALLED_S, SIMULATED_SEEDS = 1, 2, 3
STEP_S, STEPS_IN_LINE = 5, 40


def play_cluster(bed, pipe):
    """In the child."""
    for signum in (signal.SIGTERM, signal.SIGINT):
        signal.signal(signum, failover.leave)
    try:
        with bed, concurrent.futures.ThreadPoolExecutor(1) as sender:
            Run(bed, lambda *result: sender.submit(pipe.send_bytes, pickle.dumps(result))).play()
    except (Exception, pytest.skip.Exception):
        common.say(f"{traceback.format_exc()}The logs are in {bed.setup.logs}.")


def play(beds, at_once):
    """Yields each shape's name and record as it ends."""
    running = {}
    try:
        while beds or running:
            while beds and len(running) < at_once:
                ours, theirs = multiprocessing.Pipe(duplex=False)
                running[ours] = multiprocessing.get_context("fork").Process(target=play_cluster, args=(beds.pop(0), theirs))
                running[ours].start()
                theirs.close()
            pipe = multiprocessing.connection.wait(list(running))[0]
            try:
                name, record = pickle.loads(pipe.recv_bytes())
                yield name, {**record, "requests": requests_of(record)}
            except EOFError:
                running.pop(pipe).join()
    finally:
        for child in running.values():
            child.terminate()
            child.join()


def between(requests, begin_s, end_s):
    return [r for r in requests if begin_s <= r.began < end_s]


def percent(requests, counts=lambda r: not r.good):
    return 100 * sum(map(counts, requests)) / len(requests) if requests else math.nan


def writes_resumed_s(writes, begin_s, end_s):
    """Until the first acknowledgement of a write from which on none fails for some seconds."""
    for first in sorted(between(writes, begin_s, end_s - STEADY_S), key=lambda w: w.began):
        if all(w.good for w in between(writes, first.began, first.began + STEADY_S)):
            return first.ended - begin_s
    return None


def count_shifts(requests):
    """How often a region's users began to go elsewhere, for whatever reason."""
    away = [sorted(r.began for r in requests if r.home == home and r.region not in (home, None)) for home in ALL]
    return sum(later - earlier > STEADY_S for times in away for earlier, later in itertools.pairwise([-math.inf, *times]))


def figures_of(shape, record):
    requests = record["requests"]
    failed, whole = ({router: percent(between(log, *span)) for router, log in requests.items()} for span in (shape.judged_s, (0, record["end_s"])))
    pages = [a for a in record["alerts"] if a["severity"] == "critical" and shape.page and a["name"] == shape.page[0]]
    critical = (f"{p['name']}, {p['from_s']:.0f} s" for p in record["problems"] if p["severity"] == "critical")
    found = {"failed": failed, "page_s": pages[0]["at_s"] if pages else None, "critical": next(critical, ""),
             **{key: record[key] for key in ("home_s", "leader", "stalled_s", "load")}}
    if shape.writes:
        return {**found, "writes_s": writes_resumed_s(requests[GTM], *shape.judged_s)}
    return {**found, "harm": max(span[GTM] - span[HOME] for span in (failed, whole)),
            "shifts": count_shifts(between(requests[GTM], *shape.judged_s)), "impaired": sum(p["name"] == IMPAIRED for p in record["problems"])}


def print_timeline(name, record):
    began = datetime.datetime.fromtimestamp(record["began"], datetime.timezone.utc)
    print(f"\n{name}, in per cent of the requests. Second 0 is {began:%T} UTC, when gtm's leader was in {record['leader']}.")
    step_s = STEP_S * math.ceil(record["end_s"] / 600)
    seconds = range(-step_s, int(record["end_s"]), step_s)
    steps = [between(record["requests"][GTM], second, second + step_s) for second in seconds]
    lines = {"second": seconds, "failed": [percent(step) for step in steps],
             **{f"to {NAMES[region]}": [percent(step, lambda r, region=region: r.region == region) for step in steps] for region in ALL}}
    for first in range(0, len(steps), STEPS_IN_LINE):
        for label, values in lines.items():
            print(f"  {label:6}", *(f"{value:{max(3, len(str(seconds[-1])))}.0f}" for value in values[first:first + STEPS_IN_LINE]))
    problems = {}
    for p in record["problems"]:
        problems.setdefault(f"{p['severity']} {p['name']} {p['subject']}", []).append(p)
    for title, times in problems.items():
        spans = ", ".join(f"{p['from_s']:.0f} to {p['until_s']:.0f}" for p in times)
        print(f"  {title}, {spans} s: {times[0]['detail']}")
    print("  alerts:", "; ".join(f"{a['at_s']:.0f} s {a['name']} {a['subject']}" for a in record["alerts"]) or "none", flush=True)


def simulate(program, name):
    """The simulator's mean, or None if it has no such scenario."""
    done = subprocess.run([program, "--scenario", name, "--seeds", str(SIMULATED_SEEDS), "--trace", "--list"],
                          capture_output=True, text=True, check=False)
    found = re.findall(r"^ *[\d.]+ +([\d.]+) % failed \(", done.stdout, re.M)
    return statistics.mean(map(float, found)) if found else None


def add_bars(report, name, shape, found):
    bars = [("failed requests", found["failed"][GTM], shape.most_percent, "{:.2f} %"),
            (shape.page and f"{shape.page[0]} pages", found["page_s"], shape.page and shape.page[1], "{:.1f} s"),
            ("users are home again", found["home_s"], shape.home_s, "{:.0f} s"), ("writes resume", found.get("writes_s"), shape.writes_s, "{:.1f} s")]
    if name == "noise":
        bars += [("shifts", found["shifts"], 0, "{}"), (IMPAIRED, found["impaired"], 0, "{}")]
    for what, figure, most, form in bars:
        if most is not None:
            report.bar(f"{name}: {what}", "never" if figure is None else form.format(figure), figure is not None and figure <= most,
                       "≤ " + form.format(most))


def report_all(report, shapes, results, simulator):
    rows = []
    for name in [name for name in shapes if name in results]:
        shape, found = shapes[name], results[name]
        simulated = simulate(simulator, name) if simulator and name != "noise" else None
        report.json(bench="outages", shape=name, simulated=simulated, **found)
        add_bars(report, name, shape, found)
        figures = [*map(found["failed"].get, ROUTERS), *([simulated] if simulator else []), shape.most_percent]
        rows.append([f"{name}: {shape.title}", "%g to %g" % shape.judged_s, *("" if f is None else f"{f:.1f}" for f in figures), found["critical"]])
    if harms := {name: found["harm"] for name, found in results.items() if "harm" in found}:
        for name in [name for name in harms if harms[name] > HARM_POINTS] or [max(harms, key=harms.get)]:
            report.bar(f"worse than users left at home: {name}", f"{harms[name]:+.1f} points", harms[name] <= HARM_POINTS, f"≤ {HARM_POINTS}")
    report.table("Failed requests of all users, in per cent",
                 ["", "seconds", "gtm", "left at home", "ideal", *(["simulated"] if simulator else []), "bar", "first critical problem"], rows)


def choose_shapes(options, template):
    named = [name for name in options.scenario or () if name in SHAPES]
    shapes = {name: shape for name, shape in SHAPES.items() if name in named or not (options.scenario or name == "noise")}
    if "noise" in shapes:
        shapes["noise"] = dataclasses.replace(shapes["noise"], judged_s=(0, 60 * options.availability_minutes))
    if SIGNAL_ERRORS in template.left_out and not named and shapes.pop("errors-prometheus", None):
        print(f"errors-prometheus is skipped, because it needs {SIGNAL_ERRORS}.")
    return shapes


def run(options, report, scratch, _net):
    far.require_root()
    setup = dataclasses.replace(failover.setup_of(options, move_leader=True), rate=0)
    try:
        template = Template(setup.bins[0], scratch)
    except (AssertionError, OSError) as e:
        raise common.Unable(str(e)) from e
    if options.no_autoshift:
        template.config["pools"][0].update(template.optional(AUTOSHIFT, False))
        template.left_out.add(AUTOSHIFT)
    shapes, logs, beds, results = choose_shapes(options, template), f"{options.keep_logs or common.BENCH}/outages", [], {}
    print(f"Three regions with {far.trips(options)}. The logs go to {logs}. Keys left out: {', '.join(sorted(template.left_out)) or 'none'}.",
          flush=True)
    for cluster, faults in CLUSTERS.items():
        if its_shapes := {name: shape for name, shape in shapes.items() if shape.cluster == cluster}:
            beds.append(OutageBed(dataclasses.replace(setup, logs=f"{logs}/{cluster}"), template, its_shapes, faults))
    for name, record in play(beds, options.outage_beds):
        if options.timeline:
            print_timeline(name, record)
        found = results[name] = figures_of(shapes[name], record)
        common.say(f"{name}: " + ", ".join(f"{router} {failed:.1f} %" for router, failed in found["failed"].items()) +
                   f"; the bed was at most {found['stalled_s']:.2f} s late, load {found['load']:.0f}")
    simulator = pathlib.Path(setup.bins[0]).parent / "tests" / "gtm_sim_outages"
    report_all(report, shapes, results, simulator if simulator.exists() and not options.no_autoshift else None)
    if unmeasured := [name for name in shapes if name not in results or results[name]["stalled_s"] > STALLED_S]:
        raise common.Unable(f"a cluster failed, or the machine stood still for over {STALLED_S} s: repeat --scenario {','.join(unmeasured)}")
