# SPDX-License-Identifier: Apache-2.0
"""One world of failover.py and its rounds. A program of its own, since addresses and namespaces go by the process.

    failover_loopback_rounds.py ORDER     JSON: {"event":E,"system":S,"rounds":[N],"of":N,"scratch":FOLDER}

A line of JSON for each round. After one with "failed" or "unrepaired" it ends: the next needs a new world.
"""
import contextlib
import fcntl
import json
import os
import pathlib
import signal
import sys
import time
import traceback

import pytest

import cluster  # noqa: F401 (puts tests/e2e on the path)
import failover_loopback as failover
import failover_gtm
import failover_patroni
import group_servers
from cluster_harness import REGIONS
from group_servers import send
from group_writer import Writer
from harness import wait_for
from netns_harness import Wan

group_servers.WAL_SEGMENT_MB = 16  # as everybody has them: each server writes a whole one when the timeline changes
SETTINGS = "fsync = on\nwal_keep_size = 1GB"
# At least what gtm's agent sets. A strict primary acknowledges nothing until a standby has found it: by default that tries every 5 s.
EAGER = "\nwal_retrieve_retry_interval = 100ms\nwal_receiver_status_interval = 1s\nwal_receiver_timeout = 10s\nwal_sender_timeout = 10s"
REPAIR_S = 4.0     # a repair that takes longer is waiting for a timer, and needs no turn for that
MARGIN_S = 0.3     # of writing, before an event and after it
IN_FLIGHT_S = 0.5  # an acknowledgement that was on its way at a cut has arrived by then
# Events that are waited out, without a turn. By default PostgreSQL's stop waits a minute for a hanging standby.
IDLE = {failover.GTM: ("etcd",), failover.FASTEST: ("etcd", *failover.LOSSES), failover.DEFAULTS: ("etcd", "hanging", *failover.LOSSES)}
FAILURES = (Exception, pytest.skip.Exception)


@contextlib.contextmanager
def turn(scratch, alone):
    """Measurements want the machine alone, repairs share it. Who waits holds the door, so that nobody passes."""
    with open(scratch / "room", "ab") as room:
        with open(scratch / "door", "ab") as door:
            fcntl.flock(door, fcntl.LOCK_EX)
            fcntl.flock(room, fcntl.LOCK_EX if alone else fcntl.LOCK_SH)
        yield


def make_world(stack, event, system):
    wan = stack.enter_context(Wan(REGIONS)) if event == "cut" else None
    if event == "region-storm":
        return failover_gtm.StormWorld(stack, SETTINGS)
    if system == failover.GTM:
        world = failover_gtm.World(stack, wan, event == "hanging", SETTINGS, event.endswith("-strict"))
        return world.add_pooler(stack) if event == "pooled" else world
    tuning = {**failover.PEERS[system], "failsafe_mode": system == failover.FASTEST and event == "etcd"}
    eager = EAGER if system == failover.FASTEST else ""
    return failover_patroni.World(stack, wan, event == "hanging", SETTINGS + eager, tuning)


class Round:
    """Fills `found` as it goes, so that a failure keeps what was seen before it."""

    def __init__(self, world, order, found):
        self.world, self.event, self.found, self.scratch = world, order["event"].removesuffix("-strict"), found, pathlib.Path(order["scratch"])
        self.idles = self.event in IDLE[order["system"]]
        self.old = self.new = world.wait_whole()
        if self.event in ("region", "cut", "region-storm"):
            with contextlib.nullcontext() if self.idles else turn(self.scratch, alone=False):
                self.old = world.gather_leaders()
        self.away = REGIONS[REGIONS.index(self.old.region) - 1]
        self.writers = [self.writer(self.away), *world.named_writers(self.away)]
        self.cut_off = [self.writer(self.old.region, timeout_s=s) for s in (1.0, failover.LONGEST_S)] if world.wan else []
        self.hung, self.began, self.struck = [], 0.0, 0.0

    def writer(self, region, **kw):
        if self.event == "pooled":
            return Writer([self.world.pooler.address], timeout_s=failover.LONGEST_S)
        return Writer([h.address for h in self.world.hosts], netns=self.world.wan and self.world.wan.names[region], **kw)

    def hang_spare(self):
        """With more WAL on its way than the sockets hold."""
        self.hung = [self.world.hosts[-1].value("SELECT pid FROM pg_stat_wal_receiver")]
        send(self.hung, signal.SIGSTOP)
        end = self.old.value("SELECT pg_logical_emit_message(true, 'filler', repeat('x', 8 << 20))")
        wait_for(lambda: self.old.value("SELECT count(*) = 2 FROM pg_stat_replication WHERE replay_lsn >= %s", end),
                 "the other standbys have caught up", every_s=0.1)

    def strike(self):
        if self.event in ("switchover", "hanging", "pooled"):
            self.world.switchover(self.old)
        elif self.event == "postgres":
            self.old.kill()
        elif self.event == "host":
            self.old.kill_host()
        elif self.event == "cut":
            self.world.wan.cut(self.old.region)
        elif self.event == "etcd":
            for member in self.world.etcd.members:
                member.kill()
            end = time.monotonic() + failover.ETCD_AWAY_S
            self.watch(lambda _: time.monotonic() > end)
            self.world.revive()
            self.world.wait_whole()
        else:
            self.world.kill_region(self.old)

    def watch(self, good):
        """Until good(the last acknowledgement) of each writer. They slow down in an outage: every try costs a server a process."""
        def look():
            for writer in self.writers + self.cut_off:
                writer.retry_s = max(0.01, (time.monotonic() - writer.acks[-1].at) / 100)
            return all(good(w.acks[-1]) for w in self.writers)
        wait_for(look, "writes are acknowledged again", failover.LONGEST_S, every_s=0.05)

    def measure(self, stack):
        if self.event == "hanging":
            self.hang_spare()
        for writer in self.writers + self.cut_off:
            stack.enter_context(writer).wait(self.old.address)
        warm = time.monotonic() + MARGIN_S
        self.watch(lambda ack: ack.sent > warm)
        self.began, began_unix, unknown = time.monotonic(), time.time(), len(self.writers[0].unknown)
        self.strike()
        self.struck = time.monotonic()
        self.watch(lambda ack: ack.sent > self.struck and (ack.address != self.old.address or self.event in ("postgres", "etcd")))
        steady = time.monotonic() + MARGIN_S
        self.watch(lambda ack: ack.sent > steady)
        for writer in self.writers + self.cut_off:
            writer.over.set()  # a commit that hangs still waits for its answer, through the repair
        first, last = self.writers[0].acks[0], self.writers[0].acks[-1]
        self.new = next(h for h in self.world.hosts if h.address == last.address)
        self.found.update(zip(("outage_s", "named_s"), (w.outage_s(self.began) for w in self.writers)))
        self.found.update(promoted=last.timeline != first.timeline, failed_writes=len(self.writers[0].unknown) - unknown)
        self.count()
        self.found["steps"] = self.world.steps(self.away, began_unix)

    def count(self):
        writers = self.writers + self.cut_off
        self.found.update(rows=sum(len(w.acks) for w in writers), lost=sum(len(w.lost(self.new)) for w in writers),
                          cut_off=sum(a.address == self.old.address and (a.sent > self.struck or a.at > self.struck + IN_FLIGHT_S)
                                      for w in self.cut_off for a in w.acks))

    def repair(self):
        send(self.hung, signal.SIGCONT)
        self.world.revive()
        end = time.monotonic() + REPAIR_S
        wait_for(lambda: time.monotonic() > end or self.old.role(), "the old primary answers", every_s=0.2)

    def play(self):
        with contextlib.ExitStack() as writers:
            with contextlib.nullcontext() if self.idles else turn(self.scratch, alone=True):
                self.measure(writers)
                if self.event not in failover.LOSSES:
                    self.repair()  # it has begun by itself
            if self.event in failover.LOSSES:
                with turn(self.scratch, alone=False):
                    self.repair()
            self.new = self.world.wait_whole()
        self.count()


def tell_failure(world, found, error):
    traceback.print_exc()
    for log in world.logs() if world else []:
        with contextlib.suppress(OSError):
            print(f"--- {log}\n{log.read_text(errors='replace')[-20000:]}", file=sys.stderr)
    why = " ".join(f"{'' if world else 'no world: '}{str(error) or repr(error)}".split())[:300]
    print(json.dumps({**found, "unrepaired" if "lost" in found else "failed": why}), flush=True)


def leave(*_):
    signal.signal(signal.SIGTERM, signal.SIG_IGN)  # the clean-up is to end
    sys.exit(143)


def main(order):
    signal.signal(signal.SIGTERM, leave)
    world, found = None, {}
    with contextlib.ExitStack() as stack:
        try:
            with turn(pathlib.Path(order["scratch"]), alone=False):
                world = make_world(stack, order["event"], order["system"])
                wait_for(lambda: all(h.role() for h in world.hosts), "all servers answer", every_s=0.5)
                os.sync()  # else the first recovery pays for the copies
            for n in order["rounds"]:
                found = {}
                this = Round(world, order, found)
                if this.event in ("postgres", *failover.LOSSES):
                    time.sleep(world.period_s * (n + 0.5) / order["of"])  # faults meet its timers at every phase
                this.play()
                print(json.dumps(found), flush=True)
        except FAILURES as e:
            tell_failure(world, found, e)
            signal.signal(signal.SIGTERM, signal.SIG_IGN)
            stack.__exit__(*sys.exc_info())  # the harness then adds what it knows
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
        with turn(pathlib.Path(order["scratch"]), alone=False):
            stack.close()


if __name__ == "__main__":
    main(json.loads(sys.argv[1]))
