# SPDX-License-Identifier: Apache-2.0
"""gtm on the WAN bed, set up by start/three-regions.md on the hosts of setup_hosts.py, which have a stand-in for systemctl."""
import contextlib
import datetime
import json
import pathlib
import re
import shutil
import subprocess

from wan_bed import ALL, NAMES, PATIENCE_S, Bed, address, descendants
from wan_stacks import with_login
from group_servers import AS_OWNER, PG_BIN, give, proc
from harness import BUILD, TOOLS, wait_for
from setup_hosts import Host

REGIONS = ("us-east-1", "eu-west-1", "us-west-2")  # init knows their locations
ETC = f"/etc/postgresql/{PG_BIN.parent.name}/main"
AS_GTM = "setpriv --reuid=gtm --regid=$(id -g gtm) --clear-groups --inh-caps=+net_bind_service --ambient-caps=+net_bind_service"
HBA = """\
local all all peer map=bed
local replication all peer
hostssl orders all 10.77.0.0/16 scram-sha-256
"""


def replaced(text, *pairs):
    for old, new in pairs:
        assert old in text, f"gtmctl has not written {old}"
        text = text.replace(old, new)
    return text


class HostsBed(Bed):
    member = "pg"  # with which the members' names begin
    agent_unit, agent_user, agent_file = "gtm-agent", "postgres", "db"
    voters = 2
    hosts = ()

    def command(self, region, argv, user=AS_OWNER):
        return ["nsenter", f"--target={self.hosts[region].pid}", "--pid", "--mount", "--ipc", "--net", "env", "-i", "-C", self.dir,
                "PATH=/usr/local/sbin:/usr/sbin:/usr/bin:/sbin:/bin", f"HOME={self.dir}", "LANG=C.UTF-8", *user, *map(str, argv)]

    def pids(self, region, program=None):
        """Without the `sleep` of the host's first process, which that would start again."""
        named = ((pid, proc(pid, "comm").strip()) for pid in descendants(int(self.hosts[region].pid)))
        return [pid for pid, name in named if name != "sleep" and program in (None, name)]

    def start_init(self):
        super().start_init()
        give(self.dir / "data")
        self.dir.chmod(0o755)
        self.hosts = [self.stack.enter_context(contextlib.closing(Host(self.wan, r, self.dir / f"host-{n}"))) for r, n in enumerate(NAMES)]

    def put(self, region, name, text):
        path = self.hosts[region].root / name.lstrip("/")
        path.write_text(text)
        return path

    def resolver_zone(self):
        return 'stub-zone:\n  name: "gtm.example.com"\n' + "".join(f"  stub-addr: {address(r)}\n" for r in ALL)

    # --- setting up

    def found(self):
        self.must("init", "shop", "--zone", "gtm.example.com", *(f"--host={name}={address(r)}" for r, name in enumerate(REGIONS)))
        for r in ALL:
            self.install(r, pathlib.Path(self.setup.bins[0]))
            self.hosts[r].ctl("join", self.dir / "shop" / f"{REGIONS[r]}.join", "--timeout", "30s")
        for r in ALL:
            self.enroll(r)
        self.write("shop/cluster.yaml", self.edit_cluster_file((self.dir / "shop" / "cluster.yaml").read_text()))
        wait_for(lambda: self.ctl("node", "list").stdout.count("\ngtm-") == len(ALL), "the nodes have found each other", PATIENCE_S, every_s=0.5)
        self.must("replication", "adopt", "orders", "-f", "shop/cluster.yaml", "--yes")

    def install(self, region, folder):
        """In place of the package and its units."""
        n, host = NAMES[region], self.hosts[region]
        (self.dir / n / "gtmd").unlink(missing_ok=True)
        shutil.copy(folder / "gtmd", self.dir / n)
        as_agent = " ".join([*self.on_disk(region), f"setpriv --reuid={self.agent_user} --regid={self.agent_user} --init-groups"])
        for unit, user, file, log in (("gtmd", AS_GTM, "node", "node"), (self.agent_unit, as_agent, self.agent_file, "agent")):
            self.put(region, f"/run/units/{unit}.start", f"exec {user} {self.dir / n}/gtmd --config /etc/gtm/{file}.yaml\n")
            host.sh(f"ln -sf {self.dir}/{log}-{n}.log /run/units/{unit}.log")
        host.sh(f"install -d -o {self.agent_user} /var/lib/{self.agent_unit}; chown gtm /var/lib/gtm /run/gtm")
        host.sh(f"ln -sf {self.dir}/etcd-{n}.log /run/units/gtm-etcd.log")

    def on_disk(self, region):
        """The words before a program that uses the database's disk."""
        return []

    def enroll(self, region):
        """Debian's own cluster, with the bed's certificate and its application's rule."""
        n, host = NAMES[region], self.hosts[region]
        host.sh(f"pg_createcluster {PG_BIN.parent.name} main -l {self.dir}/postgres-{n}.log -- --no-sync")
        settings = {**self.server_settings(region), "unix_socket_directories": f"/var/run/postgresql, {self.dir / n}"}
        for name, text in (("conf.d/bed.conf", "".join(f"{name} = '{value}'\n" for name, value in settings.items())), ("pg_hba.conf", HBA),
                           ("pg_ident.conf", "bed postgres postgres\nbed root postgres\n")):
            give(self.put(region, f"{ETC}/{name}", text))
        host.sh(f"{' '.join(self.on_disk(region))} pg_ctlcluster {PG_BIN.parent.name} main start")
        if not region:
            self.make_tables()
        host.ctl("db", "enroll", "orders", "--standby" if region else "--listen", "--yes")

    def edit_cluster_file(self, text):
        """Uncomments the database and the drill."""
        if self.setup.bins[0] != str(BUILD / "bin"):  # the previous release, whose init writes no level
            text = replaced(text, ("level: next, ", ""))
        return re.sub(r"^# (?!yaml-language-server|capacity|alerts|  - to:)", "", text, flags=re.M)

    def add_proxy(self, region, *flags):
        host, pgbouncer = self.hosts[region], TOOLS / "pgbouncer-1.24" / "bin" / "pgbouncer"
        if pgbouncer.exists():
            host.sh(f"ln -sf {pgbouncer} /usr/local/sbin/")
        for unit in ("haproxy@orders", "pgbouncer@orders", "proxy-agent@orders.session", "proxy-agent@orders.transaction"):
            host.sh(f"ln -sf {self.dir}/{unit}-{NAMES[region]}.log /run/units/gtm-{unit}.log")
        with open(self.dir / "operator.log", "a", encoding="utf-8") as log:
            log.write(host.ctl("db", "proxy", "orders", *flags, "--yes"))

    def start_region(self, region):
        """As a boot does. The agent starts the database."""
        self.hosts[region].sh("cd /run/units; rm -f *.pid; for unit in *.enabled; do systemctl start ${unit%.enabled}; done")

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

    def connection_string(self, stack, via):
        def printed():
            items = json.loads(self.ctl("db", "connect", "orders", "-o", "json").stdout or "{}").get("items", [])
            return [item["string"] for item in items if (item["client"], item["via"]) == (stack.client, via)]
        return with_login(wait_for(printed, f"gtmctl db connect has a {via} string for {stack.client}", every_s=0.5)[0], stack)

    def agrees(self, primary):
        ran = self.ctl("replication", "show", "orders", "-o", "json")
        group = json.loads(ran.stdout or "{}").get("item", {})
        return (group.get("writer") == f"{self.member}-{REGIONS[primary]}" and group["settled"] and not group["operation"]
                and len(group["voters"]) == self.voters)

    def prepare_switch(self, source, target):
        """A member that has just rejoined may still be catching up."""
        wait_for(lambda: not self.ctl("switchover", "run", "orders", "--to", f"{self.member}-{REGIONS[target]}", "--dry-run").returncode,
                 "the switchover is allowed", PATIENCE_S, every_s=0.5)

    def switch(self, source, target):
        self.must("switchover", "run", "orders", "--to", f"{self.member}-{REGIONS[target]}", "--yes")
