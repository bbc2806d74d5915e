# SPDX-License-Identifier: Apache-2.0
"""A shop on the WAN bed: in each region HAProxy, a web application and pgbouncer; near each region, users with a caching resolver.

wan_shop_gtm.py and wan_shop_patroni.py add what manages the database and the name. The users have places of their own, so they
outlive their region.
"""
import collections
import contextlib
import dataclasses
import itertools
import shutil
import signal
import subprocess

import psycopg2

from wan_bed import ALL, NAMES, PATIENCE_S, Bed, address, others
from group_servers import proc
from harness import BUILD, wait_for

PLACES = (3, 4, 5)  # of the users of a, b and c
LAST_MILE_MS = 10
POOL_SIZE = 100     # of the application and of pgbouncer
LIMITS = ("prlimit", "--nofile=16384")
Request = collections.namedtuple("Request", "id due ms ok tries")
Part = collections.namedtuple("Part", "words ports")  # one of the words is in its command line
PARTS = {"proxy": Part(("web.cfg",), (80, 8080)), "application": Part(("shop_app",), ()), "primary": Part(("postgres: ", "bin/postgres"), (5432,)),
         "etcd member": Part(("bin/etcd", "etcd\0--name"), (2379, 2380))}

# As guides/haproxy.md, without TLS. A region also forwards while its own application is down.
HAPROXY = """\
global
    nbthread 1
    maxconn 4000
defaults
    mode http
    option abortonclose
    timeout connect 2s
    timeout check 2s
    timeout client 1m
    timeout server 1m
    default-server weight 100 agent-addr {at} agent-port 8054 agent-inter 250ms
frontend users
    bind {at}:80
    monitor-uri /healthz
    monitor fail if {{ nbsrv(app) eq 0 }}
    use_backend elsewhere if {{ nbsrv(gtm) eq 0 }} {{ nbsrv(elsewhere) gt 0 }} || {{ nbsrv(app) eq 0 }}
    default_backend app
frontend proxies
    bind {at}:8080
    monitor-uri /healthz
    monitor fail if {{ nbsrv(app) eq 0 }}
    default_backend app
backend app
    option httpchk GET /
    server app 127.0.0.1:8000 check inter 500ms
backend gtm
    server own 127.0.0.1:1 {own}
backend elsewhere
    option httpchk GET /healthz
{elsewhere}"""
# As guides/clients.md.
PGBOUNCER = f"""\
[databases]
%include {{folder}}/orders.ini
[pgbouncer]
pool_mode = transaction
server_login_retry = 1
default_pool_size = {POOL_SIZE}
max_client_conn = {2 * POOL_SIZE}
unix_socket_dir = {{folder}}
auth_type = md5
auth_file = {{folder}}/users
server_tls_sslmode = require
log_connections = 0
log_disconnections = 0
"""
UNBOUND = """\
server:
  chroot: ""
  username: ""
  pidfile: ""
  use-syslog: no
  do-ip6: no
  module-config: iterator
{zone}
remote-control:
  control-enable: no
"""


class Shop(Bed):
    """A subclass has the part "agent" and perhaps "node", and resolver_zone(), database_address(), agent_check(region),
    start_part(region, part), drill(), misconfigure(chance), restore_configuration() and upgrade()."""
    sites = ALL + PLACES
    parts = PARTS

    def __init__(self, setup, rate):
        """rate: of requests, in each place."""
        super().__init__(dataclasses.replace(setup, rate=0))
        self.rate, self.users = rate, []

    def spread(self):
        def between(one, other):
            regions = one % len(ALL), other % len(ALL)
            last_miles = LAST_MILE_MS * sum(site in PLACES for site in (one, other))
            return last_miles + (self.setup.round_trips_ms[sum(regions) - 1] if regions[0] != regions[1] else 0)
        self.wan.spread([between(*pair) for pair in itertools.combinations(self.sites, 2)], self.setup.loss_percent, self.setup.mbit)

    def pids_of(self, region, part):
        return [pid for pid in self.pids(region) if part == "region" or any(word in proc(pid, "cmdline") for word in self.parts[part].words)]

    def stop(self, region, part):
        self.signal(self.pids_of(region, part), signal.SIGTERM)
        wait_for(lambda: not self.pids_of(region, part), f"the {part} has ended", PATIENCE_S, every_s=0.05)

    # --- the database

    def server_settings(self, region):
        return {**super().server_settings(region), "max_connections": len(ALL) * POOL_SIZE + 20}

    def make_tables(self):
        self.sql(0, "CREATE ROLE app LOGIN PASSWORD 'trial'; CREATE TABLE requests (id bigint PRIMARY KEY, repeats int DEFAULT 0);"
                    "CREATE TABLE orders (request bigint); GRANT ALL ON requests, orders TO app")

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
        return collections.Counter(request for request, in self.sql(self.primary()[0], "SELECT request FROM orders"))

    # --- the web servers

    def configure_shop(self):
        shutil.copy(BUILD / "tests" / "shop_app", self.dir)
        for r, n in enumerate(NAMES):
            elsewhere = "".join(f"    server {NAMES[o]} {address(o)}:8080 check {self.agent_check(o)}\n" for o in others(r))
            self.write(f"{n}/web.cfg", HAPROXY.format(at=address(r), own=self.agent_check(r), elsewhere=elsewhere))
            self.write(f"{n}/orders.ini", f"orders = dbname=postgres {self.database_address()}\n")
            self.write(f"{n}/users", '"app" "trial"\n')
            self.write(f"{n}/pgbouncer.ini", PGBOUNCER.format(folder=self.dir / n))

    def start_part(self, region, part):
        folder = self.dir / NAMES[region]
        if part == "proxy":
            self.spawn(region, "haproxy", *LIMITS, "haproxy", "-db", "-f", folder / "web.cfg", user=())
        elif part == "application":
            self.spawn(region, "app", *LIMITS, "./shop_app", f"host={folder} port=6432 dbname=orders user=app password=trial connect_timeout=5")

    def start_shop(self, region):
        self.spawn(region, "pgbouncer", "pgbouncer", self.dir / NAMES[region] / "pgbouncer.ini")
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
        wait_for(lambda: all(quick(self.requests([r])) for r in ALL), "the pools are warm, and every request is quick", PATIENCE_S, every_s=1)

    def stop_users(self):
        for users in self.users:
            users.stdin.close()
        assert not any([users.wait(PATIENCE_S) for users in self.users]), "the users have failed"

    def requests(self, regions=ALL):
        """Those that have ended."""
        lines = (line.split() for r in regions for line in (self.dir / f"users-{NAMES[r]}.log").read_text().split("\n")[:-1])
        return [Request(int(number), float(due), int(ms), ok == "1", tries) for number, due, ms, ok, tries in lines]
