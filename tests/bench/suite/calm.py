# SPDX-License-Identifier: Apache-2.0
"""A cluster on the WAN bed (tests/wan) in which nothing fails: how often does gtm think otherwise?"""
import collections
import contextlib
import datetime
import itertools
import json
import math
import os
import time

import common
import failover
from wan_bed import ALL, NAMES
from wan_gtm import GtmBed

SETTLE_S, LOOK_S, PROGRESS_S = 10, 1.0, 300
TERM_LOOKS = 10  # etcd's term only rises, so no election is missed when it is read in every tenth look
SEGMENT_BYTES = 1448
TRANSACTION_BYTES = 4000  # of WAL after a checkpoint: the compressed images of a table's page and an index page
PGBENCH_SHARE = 0.25      # of what TCP carries; the other clients and autovacuum's bursts need the rest
PROBLEMS, ETCD, LEADERS, MOVES, ANSWERS, EVENTS = "problems", "elections of etcd", "elections of gtm", "moves", "changed answers", "other events"
UNANSWERED = {"name": "no answer", "subject": "the API", "severity": "unknown", "detail": "its problems could not be read"}


class Observer:
    """Problems are polled, so one that lasts less than a second may be missed; those that stand at the start count, too.
    Events and answers are all seen."""

    def __init__(self, bed, stack):
        self.bed, self.counts = bed, collections.Counter()
        self.logs = [stack.enter_context(open(bed.dir / f"node-{n}.log", encoding="utf-8")) for n in NAMES]
        self.unread = dict.fromkeys(self.logs, "")
        for log in self.logs:
            log.read()
        self.answers, self.term, self.operations, self.problems = len(bed.history.answers), self.etcd_term(), set(), {}

    def note(self, kind, text):
        self.counts[kind] += 1
        common.say(f"{datetime.datetime.now(datetime.timezone.utc):%T} {kind} {self.counts[kind]}: {text} (load {os.getloadavg()[0]:.0f})")

    def etcd_term(self):
        return max(int(self.bed.etcd(r).get("raftTerm", 0)) for r in ALL)

    def present_problems(self):
        return {(p["name"], p["subject"]): f"{p['severity']} {p['name']} of {p['subject']}, at {NAMES[r]}: {p['detail']}"
                for r in ALL for p in self.bed.get(r, "/problems").get("items", [UNANSWERED])}

    def new_events(self):
        for log in self.logs:
            *lines, self.unread[log] = (self.unread[log] + log.read()).split("\n")
            yield from (json.loads(line) for line in lines if '"subsystem":"event"' in line)

    def look_at_etcd(self):
        for self.term in range(self.term + 1, self.etcd_term() + 1):
            self.note(ETCD, f"term {self.term}")

    def look(self):
        before, self.problems = self.problems, self.present_problems()
        for key in self.problems.keys() - before.keys():
            self.note(PROBLEMS, self.problems[key])
        for event in self.new_events():
            text = f"{event['node']}: {event['msg']} of {event['subject']}, {event['from']} → {event['to']}: {event['cause']}"
            if event["msg"] == "OperationChanged" and event["subject"] not in self.operations:
                self.operations.add(event["subject"])
                self.note(MOVES, text)
            else:
                # A leader that has only lost sight of etcd for a moment returns from "isolated" without an election.
                self.note(LEADERS if (event["msg"], event["from"], event["to"]) == ("ModeChanged", "follow", "lead") else EVENTS, text)
        for answer in self.bed.history.answers[self.answers:]:
            self.answers += 1
            self.note(ANSWERS, f"{NAMES[answer.region]} answers {answer.name} with {answer.regions}")


def soak(bed, seconds, report):
    time.sleep(SETTLE_S)
    with contextlib.ExitStack() as stack:
        observer, began, told = Observer(bed, stack), time.time(), time.time()
        bed.wan.late_ms()
        for n in itertools.takewhile(lambda _: time.time() < began + seconds, itertools.count()):
            time.sleep(LOOK_S)
            observer.look()
            if n % TERM_LOOKS == 0:
                observer.look_at_etcd()
            if time.time() > told + PROGRESS_S:
                told = time.time()
                common.say(f"after {told - began:.0f} s: {dict(observer.counts) or 'nothing'}")
        observer.look_at_etcd()
    gap_s = failover.wan_rounds.longest_gap([a for a in bed.history.since(began - SETTLE_S) if a.kind == "local"], began, time.time())
    counts, late_ms = {kind: observer.counts[kind] for kind in (PROBLEMS, ETCD, LEADERS, MOVES, ANSWERS, EVENTS)}, bed.wan.late_ms()
    counts.update({"rows lost": len(bed.lost(bed.wait_whole())), "rows by a second primary": len(bed.history.second_primary())})
    report.json(bench="calm", seconds=seconds, counts=counts, gap_s=gap_s, late_ms=late_ms)
    report.table(f"{seconds:g} s without a fault", ["", "count"], counts.items(),
                 [f"The longest gap between acknowledged writes was {gap_s:.2f} s. The wire was at most {late_ms:.0f} ms late."])
    for kind, count in counts.items():
        if kind != EVENTS:
            report.bar(f"calm: {kind}", str(count), not count, "0")


def carried_rate(setup):
    """pgbench's rate, lowered so that its WAL fits through one TCP connection to the farther standby (the formula of Mathis et al.).
    Commits wait only for the faster standby, so at a higher rate the other one really falls behind, and gtm is right to say so."""
    seconds = max(setup.round_trips_ms[:2]) / 1000
    if not setup.loss_percent or not seconds:
        return setup.rate
    bytes_per_s = SEGMENT_BYTES / seconds * math.sqrt(1.5 / (setup.loss_percent / 100))
    return min(setup.rate, math.ceil(PGBENCH_SHARE * bytes_per_s / TRANSACTION_BYTES))


def run(options, report, _scratch, _net):
    setup = failover.setup_of(options, logs=f"{options.keep_logs or common.BENCH}/calm")
    setup.rate = carried_rate(setup)
    print(f"{failover.describe(setup)} The logs go to {setup.logs}.", flush=True)
    try:
        with GtmBed(setup) as bed:
            soak(bed, options.minutes * 60, report)
    except AssertionError as e:
        raise common.Unable(str(e)) from e
