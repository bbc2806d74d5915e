# SPDX-License-Identifier: Apache-2.0
"""gtm under the shop, set up by start/three-regions.md on the hosts of setup_hosts.py, which have a stand-in for systemctl.

Setup.bins is the version to begin with. upgrade() leads from there to the one that is built.
"""
import contextlib
import datetime
import json
import pathlib
import re
import secrets
import shutil
import subprocess
import sys

from wan_bed import ALL, NAMES, PATIENCE_S, address, descendants
from wan_gtm import HBA, LOCATIONS
from wan_shop import ASK_THE_AGENT, LIMITS, PARTS, PLACES, Part, Shop
from group_servers import AS_OWNER, PG_BIN, give, proc
from harness import BUILD, ROOT, wait_for
from setup_hosts import Host

sys.path.insert(0, str(ROOT / "tests" / "support"))

import mmdb  # noqa: E402

REGIONS = ("us-east-1", "eu-west-1", "us-west-2")  # init knows their locations
UNITS = {"node": "gtmd", "agent": "gtm-agent", "etcd member": "gtm-etcd"}
ETC = f"/etc/postgresql/{PG_BIN.parent.name}/main"
AS_GTM = "setpriv --reuid=gtm --regid=$(id -g gtm) --clear-groups --inh-caps=+net_bind_service --ambient-caps=+net_bind_service"
NEWER_KEYS = re.compile(r", etcd_members: \d+|^  (parent_check|move_leader): .*\n", re.M)  # which 4bed80c1 refuses


class GtmShop(Shop):
    parts = {**PARTS, "node": Part(("/etc/gtm/node.yaml",), (53, 8054, 8443)), "agent": Part(("/etc/gtm/db.yaml",), ())}

    def __init__(self, setup, rate):
        super().__init__(setup, rate)
        self.hosts, self.token = [], secrets.token_hex(16)
        self.old = pathlib.Path(setup.bins[0]) != BUILD / "bin"

    def command(self, region, argv, user=AS_OWNER):
        return ["nsenter", f"--target={self.hosts[region].pid}", "--pid", "--mount", "--ipc", "--net", "env", "-i", "-C", self.dir,
                "PATH=/usr/local/sbin:/usr/sbin:/usr/bin:/sbin:/bin", f"HOME={self.dir}", "LANG=C.UTF-8", *user, *map(str, argv)]

    def pids(self, region, program=None):
        """Without the `sleep` of the host's first process, which that would start again."""
        return [pid for pid in descendants(int(self.hosts[region].pid)) if proc(pid, "comm") != "sleep\n"]

    def start_init(self):
        super().start_init()
        give(self.dir / "data")
        self.dir.chmod(0o755)
        self.hosts = [self.stack.enter_context(contextlib.closing(Host(self.wan, r, self.dir / f"host-{n}"))) for r, n in enumerate(NAMES)]

    # --- setting up

    def found(self):
        self.configure_shop()
        mmdb.write(self.dir / "users.mmdb", {f"{address(place)}/32": {"location": {"latitude": at[0], "longitude": at[1]}}
                                             for place, at in zip(PLACES, LOCATIONS)}, type="Test-City")
        self.must("init", "shop", "--zone", "gtm.example.com", *(f"--host={name}={address(r)}" for r, name in enumerate(REGIONS)))
        for r in ALL:
            self.install(r, pathlib.Path(self.setup.bins[0]))
            self.hosts[r].ctl("join", self.dir / "shop" / f"{REGIONS[r]}.join", "--timeout", "30s")
        for r in ALL:
            self.enroll(r)
            self.start_shop(r)
            self.configure_node(r)
        self.edit_cluster_file()
        wait_for(lambda: self.ctl("node", "list").stdout.count("\ngtm-") == len(ALL), "the nodes have found each other", PATIENCE_S, every_s=0.5)
        self.must("replication", "adopt", "orders", "-f", "shop/cluster.yaml", "--yes")

    def install(self, region, folder):
        """In place of the package and its units."""
        n, host = NAMES[region], self.hosts[region]
        (self.dir / n / "gtmd").unlink(missing_ok=True)
        shutil.copy(folder / "gtmd", self.dir / n)
        for unit, user, file, log in (("gtmd", AS_GTM, "node", "node"), ("gtm-agent", " ".join(AS_OWNER), "db", "agent")):
            # Today's join writes this key and starts gtmd at once, before configure_node can remove it.
            older = "sed -i /move_leader:/d /etc/gtm/node.yaml\n" if self.old and unit == "gtmd" else ""
            (host.root / f"run/units/{unit}.start").write_text(f"{older}exec {user} {self.dir / n}/gtmd --config /etc/gtm/{file}.yaml\n")
            host.sh(f"ln -sf {self.dir}/{log}-{n}.log /run/units/{unit}.log")
        host.sh("install -d -o postgres /var/lib/gtm-agent; chown gtm /var/lib/gtm /run/gtm")
        host.sh(f"ln -sf {self.dir}/etcd-{n}.log /run/units/gtm-etcd.log")

    def enroll(self, region):
        """Debian's own cluster, with the bed's certificate and its application's rule."""
        n, host = NAMES[region], self.hosts[region]
        host.sh(f"pg_createcluster {PG_BIN.parent.name} main -l {self.dir}/postgres-{n}.log -- --no-sync")
        settings = {**self.server_settings(region), "unix_socket_directories": f"/var/run/postgresql, {self.dir / n}"}
        for name, text in (("conf.d/bed.conf", "".join(f"{name} = '{value}'\n" for name, value in settings.items())), ("pg_hba.conf", HBA),
                           ("pg_ident.conf", "bed postgres postgres\nbed root postgres\nbed postgres app\n")):
            give(self.put(region, f"{ETC}/{name}", text))
        host.sh(f"pg_ctlcluster {PG_BIN.parent.name} main start")
        if not region:
            self.make_tables()
        host.ctl("db", "enroll", "orders", "--standby" if region else "--listen", "--yes")
        if self.old:
            text = (host.root / "etc/gtm/db.yaml").read_text()
            self.put(region, "/etc/gtm/db.yaml", text.replace("\nagent:\n", f"\nagent:\n  listen: '{address(region)}:8008'\n"))
            self.restart(region, "agent")

    def configure_node(self, region):
        """A database says where the users are. A node that is new enough keeps join's move_leader, and gets the agent port of
        guides/haproxy.md."""
        text = re.sub(r"^(geo|status): .*\n", "", (self.hosts[region].root / "etc/gtm/node.yaml").read_text(), flags=re.M)
        text = NEWER_KEYS.sub("", text) + f"geo: {{databases: [{self.dir}/users.mmdb]}}\n"
        if not self.old:
            text = text.replace("\netcd:\n", "\netcd:\n  move_leader: true\n")
            self.put(region, "/etc/gtm/status.token", self.token).chmod(0o600)
            self.hosts[region].sh("chown gtm /etc/gtm/status.token")
            text += f"status: {{agent_listen: '{address(region)}:8054', token: {{file: status.token}}}}\n"
        self.put(region, "/etc/gtm/node.yaml", text)
        self.restart(region, "node")

    def edit_cluster_file(self):
        path = self.dir / "shop" / "cluster.yaml"
        text = re.sub(r"^# (?!yaml-language-server|capacity|alerts|  - to:)", "", path.read_text(), flags=re.M)
        for old, new in (("{mode: approve}", "{mode: auto, cooldown: 0s}"), ("path: /}", "path: /healthz}")):
            assert old in text, f"init has not written {old}"
            text = text.replace(old, new)
        path.write_text(NEWER_KEYS.sub("", text) if self.old else text)

    def put(self, region, name, text):
        path = self.hosts[region].root / name.lstrip("/")
        path.write_text(text)
        return path

    def resolver_zone(self):
        return 'stub-zone:\n  name: "gtm.example.com"\n' + "".join(f"  stub-addr: {address(r)}\n" for r in ALL)

    def primary_check(self, region):
        return ASK_THE_AGENT if self.old else self.agent_check(region, "writer/orders")

    def agent_check(self, region, subject="serves/www"):
        return f'agent-check agent-send "{self.token}/{subject}/{REGIONS[region]}\\n"'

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
        for part in UNITS:
            self.start_part(region, part)
        self.start_shop(region)

    # --- as an operator, on a laptop that reaches all regions

    def ctl(self, *words):
        ran = subprocess.run([BUILD / "bin" / "gtmctl", *words], cwd=self.dir, env={"HOME": str(self.dir)}, stdin=subprocess.DEVNULL,
                             capture_output=True, text=True, timeout=5 * PATIENCE_S, check=False)
        if "json" not in words:
            with open(self.dir / "operator.log", "a", encoding="utf-8") as log:
                log.write(f"{datetime.datetime.now(datetime.timezone.utc):%T.%f} {' '.join(words)}: exit {ran.returncode}\n{ran.stdout}{ran.stderr}")
        return ran

    def must(self, *words):
        ran = self.ctl(*words)
        assert not ran.returncode, f"gtmctl {' '.join(words)}: {ran.stderr or ran.stdout}"

    def agrees(self, primary):
        ran = self.ctl("replication", "show", "orders", "-o", "json")
        group = json.loads(ran.stdout or "{}").get("item", {})
        return group.get("writer") == f"pg-{REGIONS[primary]}" and group["settled"] and not group["operation"] and len(group["voters"]) == 2

    def switch(self, source, target):
        self.must("switchover", "run", "orders", "--to", f"pg-{REGIONS[target]}", "--yes")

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
        """As operations/upgrades.md says: the nodes by a handover, then the agents, the primary's last, then the configuration."""
        self.old = False
        for r in ALL:
            before = set(self.pids_of(r, "node"))
            self.install(r, BUILD / "bin")
            self.spawn(r, "node", "sh", "-c", f"exec {AS_GTM} {NAMES[r]}/gtmd --config /etc/gtm/node.yaml --replace", user=())
            wait_for(lambda r=r, before=before: not before & set(self.pids_of(r, "node")), "the old node has ended", PATIENCE_S, every_s=0.2)
        primary = self.wait_whole()
        for r in sorted(ALL, key=lambda r: r == primary):
            self.restart(r, "agent")
            self.wait_whole()
        for r in ALL:
            self.configure_node(r)
            self.wait_whole()
            self.configure_proxy(r)
            self.spawn(r, "haproxy", *LIMITS, "sh", "-c", f"exec haproxy -db -f {NAMES[r]}/web.cfg -sf $(pidof haproxy)", user=())
        self.restore_configuration()
