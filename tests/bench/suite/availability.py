# SPDX-License-Identifier: Apache-2.0
"""Requests that fail while a shop on the WAN bed has one fault a minute, under gtm and under Patroni. tests/wan/README.md has the method.

A request can fail although the proxies forward writes again in time: the application first serves the requests that have waited,
also those whose users have given up. Without spare processor time, retries therefore keep an outage going. Read the idle time in
the summary before you compare two runs.
"""
import bisect
import collections
import contextlib
import itertools
import os
import re
import threading
import time

import applications
import common
import failover
import wan_faults
from wan_bed import NAMES
from wan_shop import PLACES, Load
from wan_shop_gtm import GtmShop
from wan_shop_patroni import PatroniShop

FAILED_SHARE = 1e-5
TIMES = ("p50_ms", "p99_ms", "p99.9_ms", "p99.99_ms", "p100_ms")


def usual_tries(requests):
    """What most of the failed requests have met, without repeats."""
    ways = collections.Counter(",".join(what for what, _ in itertools.groupby(re.sub(r"@\d+", "", r.tries).split(","))) for r in requests if not r.ok)
    return ways.most_common(1)[0][0][:70] if ways else ""


@contextlib.contextmanager
def processor_time():
    """Yields a list that grows by (when, stolen, idle) each second, in percent. A virtual machine's host has withheld what is stolen."""
    seconds, done = [], threading.Event()

    def ticks():
        with open("/proc/stat", encoding="ascii") as stat:
            return [int(word) for word in stat.readline().split()[1:9]]

    def sample():
        before = ticks()
        while not done.wait(1):
            now = ticks()
            seconds.append((time.time(), *(round(100 * (now[n] - before[n]) / max(1, sum(now) - sum(before))) for n in (7, 3))))
            before = now
    threading.Thread(target=sample, daemon=True).start()
    try:
        yield seconds
    finally:
        done.set()


def tell_minutes(report, system, minutes, requests, seconds):
    starts, parts, rows = [minute.began for minute in minutes], collections.defaultdict(list), []
    for request in requests:
        parts[bisect.bisect(starts, request.due)].append(request)
    for number, minute in enumerate(minutes, 1):
        found = wan_faults.tally(parts[number])
        found["stolen_percent"] = max((percent for at, percent, _ in seconds if bisect.bisect(starts, at) == number), default=0)
        report.json(bench="availability-minute", system=system, minute=number, fault=minute.fault.kind, refusal=minute.refusal, **found)
        rows.append([number, minute.fault.kind, NAMES[minute.region], NAMES[minute.primary], found["failed"], found["slow_s"], found["p100_ms"],
                     found["stolen_percent"], usual_tries(parts[number])])
    report.table(f"{system}, by minute",
                 ["", "fault", "in", "primary", "failed", "s above 1 s", "slowest, ms", "most CPU steal, %", "tries of the failed"], rows,
                 [f"Minute {number}: {minute.refusal}" for number, minute in enumerate(minutes, 1) if minute.refusal] +
                 [f"{sum(not minute.whole for minute in minutes)} faults came while a member was not back, and hit its region."])


def measure(options, report, system, shop_class, faults):
    setup = failover.setup_of(options, logs=f"{options.keep_logs or common.BENCH}/availability-{system}-{options.seed}",
                              patroni=failover.TIMERS[options.patroni])
    common.say(f"{system}: the logs go to {setup.logs}")
    users = Load(max(1, round(options.request_rate / len(PLACES))), options.workers)
    with shop_class(setup, users) as shop, processor_time() as seconds:
        shop.wan.late_ms()
        minutes = wan_faults.play(shop, faults, common.say)
        everything, late_ms, load = shop.requests(), shop.wan.late_ms(), os.getloadavg()[1]
        requests = [request for request in everything if request.due >= minutes[0].began]
        tell_minutes(report, system, minutes, requests, seconds)
        found = {**wan_faults.tally(requests), **wan_faults.safety(everything, shop.orders()), "late_ms": late_ms, "load": round(load, 1),
                 "refused": sum(bool(minute.refusal) for minute in minutes), "idle_percent": sum(idle for *_, idle in seconds) // len(seconds)}
        found["succeeded_percent"] = f"{100 - 100 * found['failed'] / found['requests']:.4f}"
        found["first_try_percent"] = f"{100 * found['first_try'] / found['requests']:.2f}"
    report.json(bench="availability", system=system, seed=options.seed, minutes=len(minutes), **found)
    return found


def run(options, report, _scratch, _net):
    applications.prepare(options)
    shops = {failover.GTM: GtmShop} | ({} if options.no_peers else {failover.PATRONI: PatroniShop})
    kinds = [kind for kind in (*wan_faults.KINDS, wan_faults.LOSSES) if kind in (options.scenario or ())]
    faults = wan_faults.plan(options.seed, options.availability_minutes, kinds or wan_faults.KINDS, upgrade=bool(options.bin))
    results = {}
    try:
        for system, shop_class in shops.items():  # one after the other, since each needs the whole machine
            results[system] = measure(options, report, system, shop_class, faults)
    except AssertionError as e:
        raise common.Unable(str(e)) from e
    finally:
        keys = ("requests", "failed", "succeeded_percent", "first_try_percent", "twice", "lost", "slow_s", *TIMES, "late_ms", "idle_percent")
        report.table(f"{len(faults)} minutes with seed {options.seed}, {options.request_rate} requests a second; times in ms",
                     ["", "requests", "failed", "succeeded, %", "at the first try, %", "applied twice", "lost", "s above 1 s", "p50", "p99", "p99.9",
                      "p99.99", "slowest", "wire late", "CPU idle, %"],
                     [[system, *(found[key] for key in keys)] for system, found in results.items()])
        if ours := results.get(failover.GTM):
            report.bar("failed requests", f"{ours['failed']} of {ours['requests']}", ours["failed"] <= FAILED_SHARE * ours["requests"],
                       "≤ 10 of 1,000,000")
            report.bar("requests applied twice; acknowledged and lost", f"{ours['twice']}; {ours['lost']}", not ours["twice"] + ours["lost"], "0")
            report.bar("operator's commands that were refused or have failed", str(ours["refused"]), not ours["refused"], "0")
