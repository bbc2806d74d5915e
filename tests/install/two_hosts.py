# SPDX-License-Identifier: Apache-2.0
"""Two hosts with systemd and the packages, on one network: what test_units.py, test_mariadb.py and test_valkey.py share."""
import contextlib
import os
import pathlib
import re
import shutil

from docs_pages import DOCS, blocks
from fresh import ENV, System, run
from harness import SYSTEM_PG, wait_for
from queries import ask, client

PACKAGES = pathlib.Path(os.environ["GTM_PACKAGES"])
ADDRESSES = FIRST, SECOND = "192.0.2.5", "192.0.2.6"
PATIENCE_S = 300
INSTALL = "apt install --no-install-recommends ./gtm*.deb"
# As shipped, a forbidden system call only fails, which gtmd may never mention. Here it kills the process, so that a test sees it.
STRICT = "[Service]\nSystemCallErrorNumber=kill\n"
CLUSTER = f"""regions: [{{name: us-east}}]
monitors:
  - {{name: ping, kind: icmp, interval: 2s}}
  - {{name: solver, kind: exec, program: solve, interval: 30s, timeout: 25s, rise: 1}}
pools:
  - {{name: www, endpoints: [{{name: web, region: us-east, addresses: [192.0.2.80]}}]}}
  - {{name: pinged, monitors: [ping], endpoints: [{{name: second, region: us-east, addresses: [{SECOND}]}}]}}
  - {{name: solved, monitors: [solver], endpoints: [{{name: second, region: us-east, addresses: [{SECOND}]}}]}}
policies: [{{name: www, pool: www, steer: weighted}}]
zones:
  - name: example.com
    file: example.com.zone
    dnssec: {{sign: true}}
    names:
      - {{name: www, types: [A], policy: www}}
"""
GROUP = f"""  - name: NAME
    driver: DRIVER
    mode: asynchronous
    members: [{{name: MEMBER-1, region: us-east, addresses: [{FIRST}]}}, {{name: MEMBER-2, region: us-east, addresses: [{SECOND}]}}]
"""


class Host(System):
    def write(self, path, text, mode="w"):
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        with open(self.root / path, mode, encoding="utf-8") as file:
            file.write(text)

    def show(self, unit, what="MainPID"):
        return self.sh(f"systemctl show --value --property={what} {unit}").strip()

    def sql(self, statement):
        return self.sh(f'cd /; runuser -u postgres -- psql -XAtc "{statement}"', check=False).strip()

    def postmaster(self):
        return (self.root / f"var/lib/postgresql/{SYSTEM_PG}/main/postmaster.pid").read_text().split()[0]

    def has(self, pid):
        return pathlib.Path(f"/proc/{self.pid}/root/proc/{pid}").exists()

    def until(self, condition, what):
        return wait_for(condition, what, PATIENCE_S, 1, lambda: self.sh("gtmctl problems; journalctl -n 60 -u 'gtm*'", check=False))

    def hand_over(self):
        old = self.show("gtmd")
        self.sh("systemctl kill -s USR2 --kill-whom=main gtmd")
        self.until(lambda: not self.has(old), "the old gtmd has ended")


def make_template(folder, packages, backports=False):
    with contextlib.closing(System(folder)) as template:
        template.make("systemd-sysv")  # without /sbin/init, Debian does not start PostgreSQL
        if backports:
            run("chroot", template.root, "sh", "-ec", r"sed -En 's/^(deb \S+ [a-z]+) main$/\1-backports main/p' /etc/apt/sources.list"
                " >/etc/apt/sources.list.d/backports.list; apt-get update", env=ENV)
        template.install_without_starting(f"{packages} etcd-server etcd-client")
    return template


def connect(hosts):
    run("nsenter", "--net", "--target", hosts[1].pid, "ip", "link", "delete", "eth0", check=False)  # from before a reboot
    run("ip", "link", "add", "eth0", "netns", hosts[0].pid, "type", "veth", "peer", "name", "eth0", "netns", hosts[1].pid)
    for host, address in zip(hosts, ADDRESSES):
        run("nsenter", "--net", "--target", host.pid, "sh", "-ec", f"ip address add {address}/24 dev eth0; ip link set eth0 up")


@contextlib.contextmanager
def booted_hosts(tmp_path_factory, packages, data, backports=False):
    """data: the database's folder below /var/lib. backports: a package that the release lacks may come from there."""
    template = make_template(tmp_path_factory.mktemp("template"), packages, backports)
    with contextlib.ExitStack() as stack:
        hosts = [stack.enter_context(contextlib.closing(Host(tmp_path_factory.mktemp("host")))) for _ in ADDRESSES]
        for host in hosts:
            host.copy(template)
            for path in PACKAGES.glob("gtm*.deb"):
                shutil.copy(path, host.root / "srv")
            host.fetch("--no-install-recommends ./gtm*.deb")
            (host.root / "etc/resolv.conf").unlink(missing_ok=True)  # these hosts have no resolver
            # db enroll renames the data folder. An overlay permits that only once the folder is copied, which mv does.
            run("sh", "-ec", f"mv {data} copy; mv copy {data}", cwd=host.root / "var/lib")
            host.write("etc/systemd/system/gtmd.service.d/strict.conf", STRICT)
            host.boot()
        connect(hosts)
        yield hosts


def answers(host, address, name, expected):
    with client(host, address) as sock:
        host.until(lambda: ask(sock, f"{name}.example.com") == expected, f"{name} resolves to {expected}")


def adopt(host, name, driver, member):
    path = host.root / "srv/shop/cluster.yaml"
    zones, _, groups = path.read_text().partition("groups:\n")
    path.write_text(f"{zones}      - {{name: {name}, types: [A], group: {name}, role: writer}}\ngroups:\n{groups}"
                    + GROUP.replace("NAME", name).replace("DRIVER", driver).replace("MEMBER", member))
    host.sh(f"gtmctl db adopt {name} -f shop/cluster.yaml --yes --timeout {PATIENCE_S}s")


def join_both(hosts):
    first, second = hosts
    first.sh(f"HOME=/srv gtmctl init shop --zone example.com --host us-east={FIRST} --host us-east={SECOND}")
    shutil.copy(first.root / "srv/shop/us-east-2.join", second.root / "srv")
    first.sh("gtmctl join shop/us-east.join")
    second.sh("gtmctl join us-east-2.join")
    first.write("srv/shop/cluster.yaml", re.sub(r"^monitors:\n(  .*\n)*|.*monitors: \[.*\n", "", CLUSTER, flags=re.M))
    first.sh("gtmctl apply -f shop/cluster.yaml --yes --wait")


def start_redis_agents(hosts, server):
    """As the guide does it. server: "redis" or "valkey"."""
    first, page = hosts[0], list(blocks(DOCS / "guides/redis.md"))
    node_file = next(block.text for block in page if block.kind == "yaml")
    make_certs, start, *_ = (block.text for block in page if block.kind == "sh")
    node_file = node_file.replace("/var/lib/redis", f"/var/lib/{server}").replace("/redis/redis.conf", f"/{server}/{server}.conf")
    start = start.replace("-o redis", f"-o {server}").replace("gtm-agent-redis", f"gtm-agent-{server}")
    for number, (host, address) in enumerate(zip(hosts, ADDRESSES), 1):
        def own(text, number=number):
            return text.replace("redis-us-1", f"agent-{number}").replace("redis-us", f"redis-{number}")
        first.sh(f"cd shop/secrets && {own(make_certs)}")
        shutil.copytree(first.root / "srv/shop/secrets", host.root / "srv/keys")
        host.write("etc/gtm/redis-db.yaml", re.sub(r'(:2379"), .*\]', r"\1]", own(node_file)))
        host.write(f"etc/{server}/{server}.conf", f"bind 127.0.0.1 {address}\nprotected-mode no\n", "a")
        host.sh(f"systemctl restart {server}-server; cd keys\n{own(start)}")
