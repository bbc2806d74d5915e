# SPDX-License-Identifier: Apache-2.0
"""Patroni under the shop, for comparison. HAProxy asks each Patroni whether it has the primary.

Patroni steers no users, so the name has the addresses of all regions, and a user tries one after the other.
"""
import json

from wan_bed import ALL, NAMES, PATIENCE_S, address
from wan_patroni import PatroniBed
from wan_shop import PARTS, Part, Shop
from wan_stacks import SHOP, through_patronis_haproxy
from group_servers import AS_OWNER
from harness import wait_for


class PatroniShop(Shop, PatroniBed):
    parts = {**PARTS, "agent": Part(("patroni-",), ())}
    database_url = through_patronis_haproxy(SHOP)

    def found(self):
        self.configure_shop()
        super().found()
        for r in ALL:
            self.start_shop(r)

    def configure(self, region, nosync=False):
        """With failsafe_mode, its primary outlasts a loss of etcd as gtm's does."""
        self.setup.patroni = {**self.setup.patroni, "failsafe_mode": True}
        super().configure(region, nosync)

    def resolver_zone(self):
        return "".join(f'  local-data: "www.gtm.example.com. 30 A {address(r)}"\n' for r in ALL)

    def start_agent(self, region):
        self.spawn(region, "patroni", "patroni", f"patroni-{NAMES[region]}.yaml", user=(*self.on_disk(region), *AS_OWNER))

    def start_shop(self, region):
        self.start_haproxy(region)
        super().start_shop(region)

    def start_part(self, region, part):
        """Patroni starts PostgreSQL."""
        if part == "agent":
            self.start_agent(region)
        elif part == "etcd member":
            self.start_etcd(region)
        super().start_part(region, part)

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
