# SPDX-License-Identifier: Apache-2.0
"""A shop on the WAN bed: in each region HAProxy, a web application and a database proxy; near each region, users with a caching resolver.

wan_shop_gtm.py and wan_shop_patroni.py add what manages the database and the name. The users have places of their own, so they
outlive their region.
"""
import collections
import contextlib
import dataclasses
import itertools
import os
import pathlib
import signal
import subprocess

import psycopg2

from wan_bed import ALL, NAMES, PATIENCE_S, UNBOUND, Bed, address, others
from wan_stacks import inside
from group_servers import proc
from harness import BUILD, wait_for

PLACES = (3, 4, 5)  # of the users of a, b and c
LAST_MILE_MS = 10
TICK_US = 2000      # of the network
LIMITS = ("prlimit", "--nofile=16384")
Load = collections.namedtuple("Load", "rate workers")  # of requests in each place; of the application in each region
Request = collections.namedtuple("Request", "id due ms ok tries")
Part = collections.namedtuple("Part", "words ports")  # one of the words is in its command line
PARTS = {"proxy": Part(("web.cfg",), (80, 8080)), "application": Part(("shop.js",), ()), "primary": Part(("postgres: ", "bin/postgres"), (5432,)),
         "etcd member": Part(("bin/etcd", "etcd\0--name"), (2379, 2380))}

# It knows nothing of gtm. It forwards to the other regions while its own application is dead or frozen.
HAPROXY = """\
global
    nbthread 1
    maxconn 7000
    hard-stop-after 10s
defaults
    mode http
    option abortonclose
    timeout connect 2s
    timeout check 2s
    timeout client 1m
    timeout server 1m
frontend users
    bind {at}:80
    monitor-uri /
    monitor fail if {{ nbsrv(app) eq 0 }}
    use_backend elsewhere if {{ nbsrv(app) eq 0 }}
    default_backend app
frontend proxies
    bind {at}:8080
    monitor-uri /healthz
    monitor fail if {{ nbsrv(app) eq 0 }}
    default_backend app
backend app
    option httpchk GET /
    http-reuse always
    server app 127.0.0.1:8000 check inter 500ms fall 2
backend elsewhere
    option httpchk GET /healthz
{elsewhere}"""


class Shop(Bed):
    """A subclass has the part "agent" and perhaps "node", and resolver_zone(), database_url,
    start_part(region, part), drill(), misconfigure(chance), restore_configuration() and upgrade()."""
    sites = ALL + PLACES
    parts = PARTS

    def __init__(self, setup, load):
        super().__init__(dataclasses.replace(setup, rate=0))
        self.load, self.rate, self.users = load, load.rate, []

    def spread(self):
        def between(one, other):
            regions = one % len(ALL), other % len(ALL)
            last_miles = LAST_MILE_MS * sum(site in PLACES for site in (one, other))
            return last_miles + (self.setup.round_trips_ms[sum(regions) - 1] if regions[0] != regions[1] else 0)
        self.wan.spread([between(*pair) for pair in itertools.combinations(self.sites, 2)], self.setup.loss_percent, self.setup.mbit)
        self.wan.say(f"tick {TICK_US}")

    def pids_of(self, region, part):
        return [pid for pid in self.pids(region) if proc(pid, "comm") != "slow_disk\n"
                and (part == "region" or any(word in proc(pid, "cmdline") for word in self.parts[part].words))]

    def stop(self, region, part):
        self.signal(self.pids_of(region, part), signal.SIGTERM)
        wait_for(lambda: not self.pids_of(region, part), f"the {part} has ended", PATIENCE_S, every_s=0.05)

    @contextlib.contextmanager
    def aside(self, region, part):
        """These processes get only spare processor time, as on hosts of their own they would take none from the other regions."""
        self.set_nice(self.pids_of(region, part), 19)
        yield
        self.set_nice(self.pids(region), 0)

    def set_nice(self, pids, nice):
        """Linux shares the processors among sessions, and each server has its own."""
        for pid in pids:
            with contextlib.suppress(OSError):
                if os.getsid(pid) != os.getsid(0):
                    pathlib.Path(f"/proc/{pid}/autogroup").write_text(str(nice))

    # --- the database

    def server_settings(self, region):
        """The applications' pools must fit."""
        return {**super().server_settings(region), "max_connections": max(100, 40 + len(ALL) * 10 * self.load.workers)}

    def on_disk(self, region):
        return [str(BUILD / "tests" / "slow_disk"), f"{self.dir}/disk-{region}.ms"]

    def slow_down_disk(self, region, ms):
        self.write(f"disk-{region}.ms", str(ms))

    def make_tables(self):
        self.sql(0, "CREATE DATABASE orders")
        self.sql(0, "CREATE ROLE app LOGIN PASSWORD 'trial'; CREATE TABLE requests (id bigint PRIMARY KEY, repeats int DEFAULT 0);"
                    "CREATE TABLE orders (request bigint); GRANT ALL ON requests, orders TO app", "orders")

    def primary(self):
        """The region of the primary with the newest timeline, and those of the standbys that stream from it."""
        def primaries():
            found = []
            for r in ALL:
                with contextlib.suppress(psycopg2.Error):  # also on a standby
                    found.append((self.sql(r, "SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)")[0][0], r, self.sql(
                        r, "SELECT host(client_addr) FROM pg_stat_replication WHERE state = 'streaming' AND replay_lsn IS NOT NULL")))
            return found
        _, primary, streams = max(wait_for(primaries, "there is a primary", PATIENCE_S, every_s=0.2))
        return primary, [r for r in others(primary) if (address(r),) in streams]

    def orders(self):
        """How often each request was applied."""
        return collections.Counter(request for request, in self.sql(self.primary()[0], "SELECT request FROM orders", "orders"))

    # --- the web servers

    def configure_shop(self):
        for r in ALL:
            elsewhere = "".join(f"    server {NAMES[other]} {address(other)}:8080 check\n" for other in others(r))
            self.write(f"{NAMES[r]}/web.cfg", HAPROXY.format(at=address(r), elsewhere=elsewhere))

    def start_part(self, region, part):
        folder = self.dir / NAMES[region]
        if part == "proxy":
            self.spawn(region, "haproxy", *LIMITS, "haproxy", "-db", "-f", folder / "web.cfg", user=())
        elif part == "application":
            self.spawn(region, "app", *LIMITS, "env", f"FAULT=/dev/shm/fault-{region}", f"WEB_CONCURRENCY={self.load.workers}",
                       f"DATABASE_URL={self.database_url}", *inside("node", "--require", "./gray_failure.js", "shop.js"), user=())

    def impair(self, region, how):
        """See stacks/gray_failure.js."""
        self.run(region, "sh", "-c", f"printf '{how}' >/dev/shm/fault-{region}")

    def start_shop(self, region):
        self.start_part(region, "application")
        self.start_part(region, "proxy")

    # --- the users

    def start_clients(self):
        self.write("unbound.conf", UNBOUND.format(zone=self.resolver_zone()))
        for place in PLACES:
            with open(self.dir / f"unbound-{NAMES[place % len(ALL)]}.log", "ab") as log:
                subprocess.run(Bed.command(self, place, ["setsid", "--fork", "unbound", "-d", "-c", self.dir / "unbound.conf"], user=()),
                               stdin=subprocess.DEVNULL, stdout=log, stderr=log, check=True)
        for r, place in enumerate(PLACES):
            with open(self.dir / f"users-{NAMES[r]}.log", "wb") as log:
                self.users.append(self.stack.enter_context(subprocess.Popen(
                    ["nsenter", f"--net={self.netns(place)}", *LIMITS, BUILD / "tests" / "shop_users", str(r), str(self.rate)],
                    stdin=subprocess.PIPE, stdout=log, start_new_session=True)))

        def quick(requests):
            last = requests[-3 * self.rate:]
            return len(last) == 3 * self.rate and all(request.ok and request.ms < 1000 for request in last)
        wait_for(lambda: all(quick(self.requests([r])) for r in ALL), "every request is quick", PATIENCE_S, every_s=1)

    def stop_users(self):
        for users in self.users:
            users.stdin.close()
        assert not any([users.wait(PATIENCE_S) for users in self.users]), "the users have failed"

    def requests(self, regions=ALL):
        """Those that have ended."""
        lines = (line.split() for r in regions for line in (self.dir / f"users-{NAMES[r]}.log").read_text().split("\n")[:-1])
        return [Request(int(number), float(due), int(ms), ok == "1", tries) for number, due, ms, ok, tries in lines]
