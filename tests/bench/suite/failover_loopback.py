# SPDX-License-Identifier: Apache-2.0
"""A PostgreSQL group under gtm and under Patroni: for how long nothing can be written, and what is lost.

An event has one world of gtm and several of Patroni, which mostly waits; they live side by side and take turns
(failover_loopback_rounds.py). Here they are started, and what they find is reported.
"""
import json
import math
import os
import selectors
import shutil
import statistics
import subprocess
import sys
import time

import common

GTM, DEFAULTS, FASTEST = "gtm", "Patroni, defaults", "Patroni, fastest"
PEERS = {DEFAULTS: {"ttl": 30, "loop_wait": 10, "retry_timeout": 10},
         FASTEST: {"ttl": 20, "loop_wait": 1, "retry_timeout": 3, "primary_start_timeout": 0, "primary_stop_timeout": 1}}
ETCD_AWAY_S, LONGEST_S = 60, 90
EVENTS = {  # title, the bar of the outage in seconds, how many worlds of each of PEERS
    "switchover": ("Planned switchover", 0.3, (2, 1)),
    "hanging": ("Planned switchover while a fourth, asynchronous standby hangs 8 MB behind", 0.3, (5, 1)),
    "pooled": ("Planned switchover, the client behind pgbouncer (transaction pooling)", 1.0, (0, 0)),
    "postgres": ("PostgreSQL killed, its host alive", 1.5, (2, 1)),
    "host": ("The primary's host lost (killed: connections are reset)", 4.0, (5, 4)),
    "region": ("Its region lost with both leaders (killed: connections are reset)", 4.0, (5, 4)),
    "host-strict": ("The primary's host lost, with failover.strict and guards", 10.0, (0, 0)),
    "region-strict": ("Its region lost with both leaders, with failover.strict and guards", 10.0, (0, 0)),
    "cut": ("Its region cut off with both leaders, clients on both sides (silent: packets vanish)", None, (5, 4)),
    "region-storm": ("Its region lost with both leaders (killed) while 100,000 endpoints go down, as 3 played vantages tell", None, (0, 0)),
    "etcd": (f"etcd away for {ETCD_AWAY_S} s (all members killed)", None, (1, 1)),
}
LOSSES = ("host", "region", "cut", "region-storm")  # Patroni waits for its lease to end
METHOD = """
Each world: three PostgreSQL (fsync on, WAL segments of 16 MB; a commit waits for one standby), three etcd members (heartbeat 50 ms, election 500 ms),
no delay between regions. The client writes a row every 10 ms. It tries all members in turn, gives each 1 s (so silence is measured
in steps of 1 s), and pauses 10 ms between tries, or 1 % of the outage so far. Outage: the longest gap between two acknowledgements.
"By name" asks a gtmd for every connection, without a cache. A failed round counts as an endless outage."""
METHOD_PEERS = """\
{version}: synchronous_mode, strict, pg_rewind, recovery by syncfs.
Defaults: {0}.
Fastest: {1}, PostgreSQL's timers at least as short as gtm's,
and failsafe_mode when etcd is away; the timers are the minimums of its later manuals, which 3.0 does not enforce.
Worlds run side by side, and no repair begins while one is measured; only Patroni's waits for its lease or (defaults) for the
hanging standby, with the promotion at their end, and the minute without etcd overlap with others' work."""


class Player:
    """A process of failover_loopback_rounds.py. Its log stays when a round went wrong."""

    def __init__(self, order):
        self.order, self.left, self.troubled = order, list(order["rounds"]), False
        self.log = common.BENCH / f"failover-{order['event']}-{order['system'].split()[-1]}-{self.left[0] + 1}.log"
        with open(self.log, "wb") as log:
            self.popen = subprocess.Popen(["setpriv", "--pdeathsig", "TERM", sys.executable,
                                           common.ROOT / "tests" / "bench" / "suite" / "failover_loopback_rounds.py", json.dumps(order)],
                                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log, bufsize=0, start_new_session=True)

    def fileno(self):
        return self.popen.stdout.fileno()

    def read(self):
        """The next round, or None at its end."""
        line = self.popen.stdout.readline()
        if not line and (self.troubled or not self.left):
            if self.popen.wait():
                common.say(f"a world did not end well: {self.log}")
            elif not self.troubled:
                self.log.unlink()
            return None
        found = json.loads(line) if line else {"failed": f"its world ended with {self.popen.wait()}"}
        self.troubled = bool(trouble(found))
        return {"system": self.order["system"], "round": self.left.pop(0) + 1, **found, **({"log": str(self.log)} if self.troubled else {})}


def trouble(found):
    return found.get("failed") or ("unrepaired" in found and "measured, but afterwards: " + found["unrepaired"])


def play(event, worlds, count, scratch):
    """Every round of every system, as they end."""
    with selectors.DefaultSelector() as players:
        try:
            for system, copies in worlds.items():
                for first in range(min(copies, count)):
                    players.register(Player({"event": event, "system": system, "rounds": list(range(first, count, copies)),
                                             "of": count, "scratch": str(scratch)}), selectors.EVENT_READ)
            while players.get_map():
                player = players.select()[0][0].fileobj
                if found := player.read():
                    yield found
                    continue
                players.unregister(player)
                if player.left:
                    players.register(Player({**player.order, "rounds": player.left}), selectors.EVENT_READ)
        finally:
            running = [key.fileobj.popen for key in players.get_map().values()]
            for popen in running:
                popen.terminate()
            for popen in running:
                popen.wait()


def outage(rounds, key="outage_s"):
    return common.spread([math.inf if "failed" in r else r[key] for r in rounds])


def total(rounds, key):
    return sum(r.get(key, 0) for r in rounds)


def table(report, event, rounds):
    counts = {"promoted": "promotions", "rows": "rows acknowledged", "lost": "lost",
              **{"cut": {"cut_off": "acknowledged behind the cut"},
                 **dict.fromkeys(("etcd", "pooled"), {"failed_writes": "failed writes"})}.get(event, {})}
    rows, steps = [], {}
    for system, its in rounds.items():
        for label, key in [(system, "outage_s")] + [("gtm, by name", "named_s")] * (system == GTM):
            seen = outage(its, key)
            rows.append([label, len(its), sum("failed" in r for r in its), f"{seen['median']:.3f}", f"{seen['max']:.3f}",
                         *(total(its, count) if label == system else "" for count in counts)])
    for found in rounds[GTM]:
        for name, seconds in found.get("steps", {}).items():
            steps.setdefault(name, []).append(seconds * 1000)
    notes = [f"gtm's steps, median ms of {max(map(len, steps.values()))} rounds: " +
             ", ".join(f"{name} {statistics.median(ms):.0f}" for name, ms in steps.items())] if steps else []
    notes += [f"✗ {r['system']}, round {r['round']}: {trouble(r)} ({r['log']})" for its in rounds.values() for r in its if trouble(r)]
    report.table(EVENTS[event][0], ["", "rounds", "failed", "outage p50 s", "max s", *counts.values()], rows, notes)


def bars(report, event, ours):
    """ours: gtm's rounds of all events so far."""
    rounds, most_s = ours[event], EVENTS[event][1]
    seen, troubled = outage(rounds), sum(bool(trouble(r)) for r in rounds)

    def none(what, *keys):
        figure = ", ".join(str(total(rounds, k)) for k in keys) + (f"; {troubled} of {len(rounds)} rounds went wrong" if troubled else "")
        report.bar(f"{event}: {what}", figure, not troubled and not any(total(rounds, k) for k in keys), "0")

    if most_s:
        for word, key in (("p50", "median"), ("max", "max")):
            report.bar(f"{event}: write outage, {word}", f"{seen[key]:.3f} s", seen[key] <= most_s, f"≤ {most_s:g} s")
    none("acknowledged rows lost", "lost")
    if event == "cut":
        none("acknowledged behind the cut, before the seal or after", "cut_off")
    elif event == "pooled":
        none("failed transactions", "failed_writes")
    elif event == "etcd":
        none("failed writes, promotions", "failed_writes", "promoted")
    elif event == "region-storm" and "region" in ours:
        calm_s = outage(ours["region"])["median"]
        report.bar(f"{event}: write outage, p50", f"{seen['median']:.3f} s", seen["median"] <= 1.1 * calm_s < math.inf, f"≤ {calm_s:.3f} s + 10 %")
    elif event == "region-storm":
        common.say("the bar of region-storm needs --scenario region in the same run")


def run(options, report, scratch, net):  # pylint: disable=unused-argument
    if not options.no_peers and not shutil.which("patroni"):
        raise common.Unable("Patroni is not installed: run deploy/install-deps --bench, or leave it out with --no-peers")
    print(METHOD, flush=True)
    if not options.no_peers:
        print(METHOD_PEERS.format(*(", ".join(f"{k} {v}" for k, v in tuning.items()) for tuning in PEERS.values()),
                                  version=common.run_lines(["patroni", "--version"], 60).strip()), flush=True)
    common.BENCH.mkdir(exist_ok=True)
    ours, missed = {}, []
    for event in [e for e in EVENTS if e in (options.scenario or EVENTS)]:
        if event.endswith(("cut", "strict")) and os.geteuid() != 0:
            missed.append(f"{event} (network namespaces and control groups need root)")
            continue
        worlds = {GTM: 1, **{peer: copies for peer, copies in zip(PEERS, EVENTS[event][2]) if copies and not options.no_peers}}
        rounds, began = {system: [] for system in worlds}, time.monotonic()
        for found in play(event, worlds, 1 if event == "etcd" else options.failover_rounds, scratch):
            rounds[found["system"]].append(found)
            report.json(bench="failover", event=event, **found)
            common.say(f"{event}, after {time.monotonic() - began:.0f} s: {found['system']}, round {found['round']}: " +
                       (trouble(found) or f"{found['outage_s']:.3f} s"))
        ours[event] = rounds[GTM]
        table(report, event, rounds)
        bars(report, event, ours)
        missed += [f"{event} ({system})" for system, its in rounds.items() if any(map(trouble, its))]
    if missed:
        raise common.Unable("not every round went through: " + "; ".join(missed))
