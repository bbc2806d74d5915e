# SPDX-License-Identifier: Apache-2.0
"""Patroni under the shop, for comparison. In each region, a second HAProxy leads pgbouncer to the primary.

Patroni steers no users, so the name has the addresses of all regions, and a user tries one after the other.
"""
import json

from wan_bed import ALL, NAMES, PATIENCE_S, address
from wan_patroni import PatroniBed
from wan_shop import LIMITS, PARTS, Part, Shop
from harness import wait_for

# As guides/clients.md, with the same quick checks.
HAPROXY = """\
global
    nbthread 1
    maxconn 1000
defaults
    mode tcp
    timeout connect 1s
    timeout check 5s
    timeout client 1h
    timeout server 1h
    default-server check port 8008 inter 500ms fall 3 rise 1 on-marked-down shutdown-sessions
listen primary
    bind 127.0.0.1:5000
    option httpchk /primary
""" + "".join(f"    server {n} {address(r)}:5432\n" for r, n in enumerate(NAMES))


class PatroniShop(Shop, PatroniBed):
    parts = {**PARTS, "agent": Part(("patroni-",), ())}

    def found(self):
        self.configure_shop()
        self.write("database.cfg", HAPROXY)
        super().found()
        for r in ALL:
            self.start_shop(r)

    def configure(self, region, nosync=False):
        """Patroni takes max_connections only from etcd. With failsafe_mode, its primary outlasts a loss of etcd as gtm's does."""
        parameters = {**self.setup.patroni.get("parameters", {}), "max_connections": self.server_settings(region)["max_connections"]}
        self.setup.patroni = {**self.setup.patroni, "parameters": parameters, "failsafe_mode": True}
        super().configure(region, nosync)

    def resolver_zone(self):
        return "".join(f'  local-data: "www.gtm.example.com. 30 A {address(r)}"\n' for r in ALL)

    def database_address(self):
        return "host=127.0.0.1 port=5000"

    def agent_check(self, region):
        return ""

    def start_part(self, region, part):
        """Patroni starts PostgreSQL."""
        if part == "agent":
            self.start_agent(region)
        elif part == "etcd member":
            self.start_etcd(region)
        super().start_part(region, part)

    def start_shop(self, region):
        self.spawn(region, "haproxy", *LIMITS, "haproxy", "-db", "-f", "database.cfg")
        super().start_shop(region)

    def start_region(self, region):
        super().start_region(region)
        self.start_shop(region)

    def switch(self, source, target):
        self.prepare_switch(source, target)
        super().switch(source, target)

    def drill(self):
        """It has none."""

    def change(self, keys):
        assert self.rest(0, "/config", "-XPATCH", "-d", json.dumps(keys)).startswith("{"), "Patroni has refused the configuration"

    def misconfigure(self, chance):
        self.change({"postgresql": {"parameters": {"work_mem": "much"}}})

    def restore_configuration(self):
        self.change({"postgresql": {"parameters": {"work_mem": None}}})

    def upgrade(self):
        """As its manual says: in a pause, during which it leaves PostgreSQL running. Debian has only one version."""
        self.change({"pause": True})
        for r in ALL:
            wait_for(lambda r=r: '"pause": true' in self.rest(r, "/patroni"), "Patroni has paused", PATIENCE_S, every_s=0.5)
            self.stop(r, "agent")
            self.start_agent(r)
            wait_for(lambda r=r: '"running"' in self.rest(r, "/patroni"), "Patroni is back", PATIENCE_S, every_s=0.5)
        self.change({"pause": None})
