# SPDX-License-Identifier: Apache-2.0
"""gtm under the shop, as init, join, db enroll, db adopt and db proxy set it up: no flag is given, and no key is edited.

Setup.bins is the version to begin with. upgrade() leads from there to the one that is built.
"""
import re
import sys

from wan_bed import ALL, NAMES, PATIENCE_S, address
from wan_gtm import LOCATIONS
from wan_hosts import AS_GTM, HostsBed
from wan_shop import PARTS, PLACES, Part, Shop
from wan_stacks import SHOP, with_login
from harness import BUILD, ROOT, wait_for

sys.path.insert(0, str(ROOT / "tests" / "support"))

import mmdb  # noqa: E402

UNITS = {"node": "gtmd", "agent": "gtm-agent", "etcd member": "gtm-etcd"}


class GtmShop(Shop, HostsBed):
    parts = {**PARTS, "node": Part(("/etc/gtm/node.yaml",), (53, 8443)), "agent": Part(("/etc/gtm/db.yaml",), ())}
    database_url = with_login("postgresql://127.0.0.1:15432/orders", SHOP)

    # --- setting up

    def found(self):
        self.configure_shop()
        mmdb.write(self.dir / "users.mmdb", {f"{address(place)}/32": {"location": {"latitude": at[0], "longitude": at[1]}}
                                             for place, at in zip(PLACES, LOCATIONS)}, type="Test-City")
        for r in ALL:  # before the first health check, or the faults would begin during a failback
            self.start_shop(r)
        super().found()
        self.wait_whole()
        for r in ALL:
            self.add_proxy(r)
        assert self.connection_string(SHOP, "session") == self.database_url, "gtmctl db connect prints another string"

    def install(self, region, folder):
        """The host's GeoIP database knows where the bed's users are."""
        super().install(region, folder)
        self.hosts[region].sh(f"install -D -m 644 {self.dir}/users.mmdb /var/lib/location/database.db")

    # --- processes

    def start_part(self, region, part):
        """The agent starts PostgreSQL."""
        if part in UNITS:
            self.hosts[region].sh(f"systemctl start {UNITS[part]}")
        super().start_part(region, part)

    def restart(self, region, part):
        self.stop(region, part)
        self.start_part(region, part)

    def start_region(self, region):
        super().start_region(region)
        self.start_shop(region)

    # --- as an operator

    def drill(self):
        """It takes the regions in turn, and must outlast the TTL."""
        self.must("drill", "run", "weekly", "--duration", "40s", "--yes")

    def misconfigure(self, chance):
        """Every web server gets a wrong address, or the health check a wrong port."""
        wrong = chance.choice([(r'(name: www-.*)\.1"', r'\1.99"'), ("port: 80,", "port: 81,")])
        self.write("shop/wrong.yaml", re.sub(*wrong, (self.dir / "shop" / "cluster.yaml").read_text()))
        self.must("apply", "-f", "shop/wrong.yaml", "--yes")

    def restore_configuration(self):
        self.must("apply", "-f", "shop/cluster.yaml", "--yes")

    def upgrade(self):
        """As operations/upgrades.md says: the nodes by a handover, then the agents, the primary's last."""
        for r in ALL:
            before = set(self.pids_of(r, "node"))
            self.install(r, BUILD / "bin")
            self.spawn(r, "node", "sh", "-c", f"exec {AS_GTM} {NAMES[r]}/gtmd --config /etc/gtm/node.yaml --replace", user=())
            wait_for(lambda r=r, before=before: not before & set(self.pids_of(r, "node")), "the old node has ended", PATIENCE_S, every_s=0.2)
        primary = self.wait_whole()
        for r in sorted(ALL, key=lambda r: r == primary):
            self.restart(r, "agent")
            self.wait_whole()
