# SPDX-License-Identifier: Apache-2.0
"""Fresh Debian hosts with systemd in regions that are far apart, and a laptop that has only gtmctl."""
import contextlib
import http.server
import json
import os
import pty
import re
import shutil
import subprocess
import threading

from docs_pages import DOCS, blocks
from fresh import ENV, System, run
from harness import wait_for
from netns_harness import Wan

# The documentation's addresses. The last host is for a later invitation.
HOSTS = {"us-east": "192.0.2.5", "eu-west": "198.51.100.5", "ap-south": "203.0.113.5", "ca-central": "192.0.2.6"}
FIRST, *OTHERS, LATER = HOSTS
WRITER = "writer.orders.gtm.example.com"
PATIENCE_S = 300
ROUND_TRIPS_MS = (70, 80, 20, 150, 90, 100)  # of each pair, in the order above
WEBHOOK = "eu-west"  # where alerts arrive, on port 8080
SSH = """#!/bin/sh
host=$1
shift
exec nsenter --target "$(cat "$HOME/hosts/$host")" --all sh -c "cd /srv && $*"
"""


class HostsWan(Wan):
    """Joins the networks that the booted systems have."""

    def __init__(self, systems):
        super().__init__(systems)
        self.systems = systems

    def make_namespace(self, region):
        run("ip", "netns", "attach", self.names[region], self.systems[region].pid)


class Webhook(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.server.alerts += json.loads(self.rfile.read(int(self.headers["Content-Length"])))["alerts"]
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


class Regions(contextlib.ExitStack):
    places, round_trips_ms = tuple(HOSTS), ROUND_TRIPS_MS

    def __init__(self, folder):
        super().__init__()
        self.folder, self.home = folder, folder / "laptop"
        self.systems, self.wan, self.alerts = {}, None, []

    def start(self, packages, sshd=False):
        template = self.system("template")
        template.make("systemd-sysv sudo")  # without /sbin/init, Debian does not start PostgreSQL
        # The web servers start when the hosts boot, and not here, on this machine's network.
        template.install_without_starting("nginx openssh-server" if sshd else "nginx")
        for name in ("gtm-node", "gtmd", "gtmctl"):
            shutil.copy(next(packages.glob(f"{name}_*.deb")), template.root / "srv")
        template.fetch("./gtm*.deb postgresql haproxy")
        (template.root / "etc/resolv.conf").unlink(missing_ok=True)
        (template.root / "etc/resolv.conf").write_text("nameserver 127.0.0.53\n")  # nothing listens there: these hosts have no internet
        template.close()
        for region in self.places:
            self.systems[region] = self.system(region)
            self.systems[region].copy(template)
            self.systems[region].boot()
        self.wan = self.enter_context(HostsWan(self.systems))
        self.wan.spread(self.round_trips_ms)
        server = self.systems[WEBHOOK].on_its_network(lambda: http.server.ThreadingHTTPServer((self.web_address(WEBHOOK), 8080), Webhook))
        server.alerts = self.alerts
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.callback(server.server_close)
        self.callback(server.shutdown)
        self.make_laptop(packages)
        if sshd:
            self.use_real_ssh()

    def system(self, name):
        (self.folder / name).mkdir()
        return self.enter_context(contextlib.closing(System(self.folder / name)))

    def make_laptop(self, packages):
        (self.home / "hosts").mkdir(parents=True)
        run("dpkg-deb", "--extract", next(packages.glob("gtmctl_*.deb")), self.home)
        (self.home / "usr/bin/ssh").write_text(SSH)
        (self.home / "usr/bin/ssh").chmod(0o755)
        for region, system in self.systems.items():
            (self.home / "hosts" / self.address(region)).write_text(system.pid)

    def use_real_ssh(self):
        """The laptop logs in with a key, as a user who may use sudo. ssh ignores $HOME, so options name its files."""
        run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", self.home / "id")
        (self.home / "usr/bin/ssh").write_text('#!/bin/sh\nexec /usr/bin/ssh -F none -l owner -i "$HOME/id" -o IdentityAgent=none '
                                               '-o UserKnownHostsFile="$HOME/known_hosts" -o StrictHostKeyChecking=accept-new "$@"\n')
        for system in self.systems.values():
            system.sh("useradd --home-dir /srv owner; echo 'owner ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/owner; mkdir .ssh\n"
                      "echo 127.0.1.1 $(hostname) >>/etc/hosts")
            shutil.copy(self.home / "id.pub", system.root / "srv/.ssh/authorized_keys")

    def address(self, region):
        return self.wan.address(region, 1)

    def web_address(self, region):
        return self.wan.address(region, 101)

    def type(self, line, **env):
        """Types a line on the laptop's terminal, and answers a question with yes. Returns the exit status and what was printed."""
        for region, documented in HOSTS.items():
            line = line.replace(documented, self.address(region))
        ours, theirs = pty.openpty()
        os.write(ours, b"y\n")
        remote = line.startswith("ssh ")  # which gives its command no terminal
        with subprocess.Popen(["timeout", "--foreground", "1500", "bash", "-c", line], cwd=self.home, stdout=theirs, stderr=theirs,
                              stdin=subprocess.DEVNULL if remote else theirs,
                              env={**ENV, "HOME": str(self.home), "PATH": f"{self.home}/usr/bin:{ENV['PATH']}", **env}) as shell:
            os.close(theirs)
            said = b""
            with contextlib.suppress(OSError):  # the terminal has closed
                while chunk := os.read(ours, 65536):
                    said += chunk
        os.close(ours)
        return shell.returncode, said.decode().replace("\r", "").removeprefix("y\n")

    def must(self, line, code=0, **env):
        status, said = self.type(line, **env)
        assert status == code, f"{line}: exit {status}\n{said[-6000:]}"
        return said

    def reboot(self, region):
        system = self.systems[region]
        system.shut_down()
        system.boot(f"/run/netns/{self.wan.names[region]}")
        (self.home / "hosts" / self.address(region)).write_text(system.pid)

    def lose(self, region):
        """It is cut off first, so that nobody sees a connection end."""
        self.wan.cut(region)
        run("ip", "-n", self.wan.names[region], "link", "set", "mgmt", "down")
        units = "gtm-agent gtmd gtm-etcd nginx 'postgresql*'"
        self.systems[region].sh(f"systemctl kill --signal KILL {units} || true; systemctl stop {units}")

    def bring_back(self, region):
        """Starts what a boot would start."""
        self.wan.heal()
        run("ip", "-n", self.wan.names[region], "link", "set", "mgmt", "up")
        self.systems[region].sh("systemctl start --no-block multi-user.target")


def typed(page):
    return [line for block in blocks(DOCS / page) if block.kind == "sh" for line in block.text.splitlines()]


def edit(bed):
    """What the page says to do in the editor."""
    path = bed.home / "shop/cluster.yaml"
    text = re.sub(r"^# (?!yaml-language-server|capacity)", "", path.read_text(), flags=re.M)
    for region in HOSTS:
        text = re.sub(rf"(name: www-{region},.*){re.escape(bed.address(region))}", rf"\g<1>{bed.web_address(region)}", text)
    path.write_text(text.replace("https://alerts.example.com/gtm", f"http://{bed.web_address(WEBHOOK)}:8080/"))


def until(condition, what, shown=None):
    return wait_for(condition, what, PATIENCE_S, 1, shown=shown)


def sql(bed, region, statement, database="postgres"):
    return bed.systems[region].sh(f'cd /; runuser -u postgres -- psql -XAtc "{statement}" {database}', check=False)


def problems(bed):
    status, said = bed.type("gtmctl problems -o json 2>/dev/null")
    return json.loads(said)["items"] if status == 0 else None
