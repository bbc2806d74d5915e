# SPDX-License-Identifier: Apache-2.0
"""Ordinary applications in region c while the primary leaves region a. Each stack runs once for each way to connect."""
import concurrent.futures
import contextlib
import re
import time

import psycopg2

from wan_bed import PATIENCE_S, UNBOUND, NAMES, Bed, others
from wan_hosts import HostsBed
from wan_patroni import PatroniBed
from wan_stacks import PASSWORD, STACKS, USER_PATIENCE_S, Application, through_patronis_haproxy
from harness import wait_for

HOME, TARGET, CLIENTS = 0, 1, 2
TRANSACTION, SESSION, DIRECT, PATRONI = "transaction pooling", "whole sessions", "no proxy", "Patroni, HAProxy"
WATCH_S = 75  # after which an application counts as stuck
DIRECT_WATCH_S = 40  # the same without a proxy after a fault, where some hang for many minutes
STEADY_S = 4


def until(condition, seconds):
    """Unlike wait_for, it is no error if that does not happen."""
    end = time.time() + seconds
    wait_for(lambda: condition() or time.time() > end, "the time has passed", seconds + PATIENCE_S, every_s=0.2)


class Applications(Bed):
    """A subclass has `ways`, open_ways() and string_for(way, stack)."""
    engine = "postgresql"

    def __init__(self, setup):
        super().__init__(setup)
        self.applications, self.stuck, self.missing = [], set(), set()

    def make_tables(self):
        self.sql(HOME, "CREATE DATABASE orders")
        self.sql(HOME, "CREATE TABLE history (id bigint PRIMARY KEY); GRANT ALL ON history TO PUBLIC;"
                 + "".join(f"CREATE ROLE {stack.role} LOGIN PASSWORD '{PASSWORD}';" for stack in STACKS[self.engine]), "orders")

    def rows(self, region):
        return {number for number, in self.sql(region, "SELECT id FROM history", "orders")}

    @contextlib.contextmanager
    def watch(self, region):
        """Yields a function that tells whether this member is a primary. A login for each look would load what is being timed."""
        kept = []

        def is_primary():
            try:
                kept[:] = kept or [psycopg2.connect(host=self.dir / NAMES[region], user="postgres")]
                with kept[0] as connection, connection.cursor() as cursor:
                    cursor.execute("SELECT NOT pg_is_in_recovery()")
                    return cursor.fetchone()[0]
            except psycopg2.Error:
                return kept.clear()
        yield is_primary
        kept.clear()

    def start_clients(self):
        self.open_ways()
        for way in self.ways:
            for stack in STACKS[self.engine]:
                self.applications.append(self.stack.enter_context(Application(self, CLIENTS, way, stack, self.string_for(way, stack))))


class GtmApplications(Applications, HostsBed):
    ways = (TRANSACTION, SESSION, DIRECT)

    def server_settings(self, region):
        """Eighteen applications share the server."""
        return {**super().server_settings(region), "max_connections": 400}

    def edit_cluster_file(self, text):
        """There are no web servers to check."""
        return re.sub(r"^monitors:\n.*\n|.*monitors: \[web]\n|^drills:\n.*\n", "", super().edit_cluster_file(text), flags=re.M)

    def open_ways(self):
        self.write("unbound.conf", UNBOUND.format(zone=self.resolver_zone()))
        self.put(CLIENTS, "/etc/resolv.conf", "nameserver 127.0.0.1\n")
        self.spawn(CLIENTS, "unbound", "unbound", "-d", "-c", self.dir / "unbound.conf", user=())
        self.add_proxy(CLIENTS)
        if TRANSACTION in self.ways:
            self.add_proxy(CLIENTS, "--pooling", "transaction", *(f"--role={stack.role}" for stack in STACKS[self.engine]))

    def string_for(self, way, stack):
        return self.connection_string(stack, {TRANSACTION: "transaction", SESSION: "session", DIRECT: "direct"}[way])


class PatroniApplications(Applications, PatroniBed):
    ways = (PATRONI,)

    def open_ways(self):
        self.start_haproxy(CLIENTS)

    def string_for(self, way, stack):
        return through_patronis_haproxy(stack)


class Round:
    """Each event is a context, which yields when it began and when a new primary was seen. At its end the fault is taken away."""

    def __init__(self, bed, chance, found):
        self.bed, self.chance, self.found, self.unwell = bed, chance, found, []

    def play(self, event):
        bed = self.bed
        self.prepare(event)
        time.sleep(self.chance.random())  # the phase of the timers
        bed.wan.late_ms()
        with getattr(self, event)() as (began, promoted):
            self.found.update(promotion_s=promoted and promoted - began, stacks=self.observe(event, began, promoted), late_ms=bed.wan.late_ms())
        primary = bed.wait_whole()
        acknowledged = {number for application in bed.applications for number in application.acknowledged()}
        lost = acknowledged - bed.rows(primary) - bed.missing
        bed.missing |= lost
        self.found["lost"] = len(lost)

    def prepare(self, event):
        bed = self.bed
        if (primary := bed.wait_whole()) != HOME:
            bed.prepare_switch(primary, HOME)
            bed.switch(primary, HOME)
            wait_for(lambda: bed.wait_whole() == HOME, "the primary is back", PATIENCE_S, every_s=0.5)
        if event == "switchover":
            bed.prepare_switch(HOME, TARGET)
        until(lambda: all(a.steady(STEADY_S) for a in bed.applications if a.way != DIRECT), PATIENCE_S)
        for application in bed.applications:
            if application.way == DIRECT and not application.steady(STEADY_S):
                application.restart()
        until(lambda: not self.failing(), PATIENCE_S)
        assert not self.unwell, f"these fail without a fault: {self.unwell}"

    def failing(self):
        self.unwell = [a.log.name for a in self.bed.applications if not a.steady(STEADY_S)]
        return self.unwell

    def observe(self, event, began, promoted):
        """Without a proxy, an application that this event has left stuck is not awaited in later rounds."""
        bed = self.bed
        awaited = [a for a in bed.applications if (event, a) not in bed.stuck]

        def recovered(application):
            again_s = application.outcome(began, promoted, time.time())["again_s"]
            return again_s is not None and time.time() > (end := began + again_s + STEADY_S) and not application.waiting(end)
        for seconds, which in ((DIRECT_WATCH_S, awaited), (WATCH_S, [a for a in awaited if a.way != DIRECT or event == "switchover"])):
            until(lambda which=which: all(map(recovered, which)), began + seconds + STEADY_S - time.time())
        ended, well = time.time(), list(filter(recovered, bed.applications))
        until(lambda: not any(a.waiting(ended) for a in well), USER_PATIENCE_S)
        bed.stuck |= {(event, a) for a in awaited if a not in well and a.way == DIRECT}
        stuck = {"again_s": None, "downtime_s": None}
        return [{"way": a.way, "stack": a.stack.name, **a.outcome(began, promoted, ended), **({} if a in well else stuck)}
                for a in bed.applications]

    def promotion(self, act):
        with contextlib.ExitStack() as stack:
            looks = [stack.enter_context(self.bed.watch(r)) for r in others(HOME)]
            began, acting = time.time(), stack.enter_context(concurrent.futures.ThreadPoolExecutor(1)).submit(act)
            wait_for(lambda: any(look() for look in looks) or (acting.done() and acting.exception()), "a promotion", PATIENCE_S, every_s=0.03)
            promoted = time.time()
            acting.result()
        return began, promoted

    @contextlib.contextmanager
    def switchover(self):
        yield self.promotion(lambda: self.bed.switch(HOME, TARGET))

    @contextlib.contextmanager
    def region(self):
        yield self.promotion(lambda: self.bed.lose_region(HOME))
        self.bed.reconnect(HOME)
        self.bed.start_region(HOME)

    @contextlib.contextmanager
    def cut(self):
        yield self.promotion(lambda: self.bed.wan.cut(HOME))
        self.bed.reconnect(HOME)

    @contextlib.contextmanager
    def crash(self):
        pids, began = self.bed.pids(HOME, "postgres"), time.time()
        assert pids, "no PostgreSQL runs"
        self.bed.kill(pids)
        yield began, None
