# SPDX-License-Identifier: Apache-2.0
"""A joined cluster (setup_hosts.py) with spare machines, for the commands that change its hosts. A script stands in for ssh and sudo."""
import contextlib
import json
import os
import subprocess
import threading

import dns.exception
import dns.message
import dns.query

from gtmctl import GTMCTL
from harness import wait_for
from netns_harness import Wan
from setup_hosts import REGIONS, World, join

SPARES = ("spare-1", "spare-2", "spare-3")
# A file ADDRESS.fails makes the next command there fail if it has the word in that file.
SSH = """pid=$(cat "$1.pid") || exit 255
if [ -e "$1.fails" ] && echo "$*" | grep -q "$(cat "$1.fails")"; then rm "$1.fails"; exit 255; fi
shift 2
PATH=/usr/local/sbin:$PATH exec nsenter --target "$pid" --mount --ipc --net --pid "$@"
"""


class Fleet(World):
    def __init__(self, folder):
        contextlib.ExitStack.__init__(self)
        self.folder = folder
        self.wan = self.enter_context(Wan(REGIONS[:3] + SPARES))
        (folder / "ssh").write_text(SSH)

    def host(self, region):
        host = super().host(region)
        host.sh(f"ln -s {GTMCTL} /usr/local/sbin/")
        self.reach(host, host.address)
        return host

    def reach(self, host, address):
        (self.folder / f"{address}.pid").write_text(host.pid)

    def found(self, regions=REGIONS[:3]):
        """Returns the hosts of a cluster that has its configuration."""
        self.init(regions=regions)
        hosts = [self.host(region) for region in regions]
        for host, region in zip(hosts, regions):
            join(host, self.file(region))
        self.await_hosts(dict.fromkeys(regions, "up"))
        self.apply()
        return hosts

    def apply(self):
        self.ctl("apply", "-f", "shop/cluster.yaml", "--yes")

    def change(self, *args, code=0):
        """Returns both streams as one line."""
        ssh = () if args[1] in ("remove", "retire") else ("--ssh", "sh ssh")
        done = subprocess.run([GTMCTL, *args, "-d", "shop", *ssh], env={**os.environ, "HOME": str(self.folder), "XDG_CONFIG_HOME": ""},
                              cwd=self.folder, text=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              timeout=400, check=False)
        assert done.returncode == code, done.stdout
        return " ".join(done.stdout.split())

    def items(self, *args):
        return json.loads(self.ctl(*args, "-o", "json", code=None) or "{}").get("items", [])

    def hosts(self):
        return {row["name"]: row for row in self.items("host", "list")}

    def await_hosts(self, states, etcd=None):
        """etcd: the names of the hosts that have a healthy member; by default all that are up."""
        etcd = {name for name, state in states.items() if state == "up"} if etcd is None else set(etcd)

        def right():
            rows = self.hosts()
            return ({name: row["state"] for name, row in rows.items()} == states and
                    {name for name, row in rows.items() if row["etcd"] and row["etcd"]["healthy"]} == etcd)

        wait_for(right, f"the hosts are {states}, and {etcd} have a healthy member", 60, 1, shown=self.hosts)

    def problems(self):
        return {problem["name"] for problem in self.items("problems")}

    def cut_off(self, region, cut=True):
        for other in self.wan.regions:
            if other != region:
                self.wan.set(region, other, cut=cut)
                self.wan.set(other, region, cut=cut)


def answers(address):
    try:
        return bool(dns.query.udp(dns.message.make_query("gtm.example.com", "SOA"), address, timeout=2).answer)
    except (OSError, dns.exception.Timeout):
        return False


@contextlib.contextmanager
def no_query_lost(address):
    results, done = [], threading.Event()

    def ask():
        while not done.wait(0.1):
            results.append(answers(address))

    thread = threading.Thread(target=ask)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()
    assert results and all(results), f"{results.count(False)} of {len(results)} queries were lost"
