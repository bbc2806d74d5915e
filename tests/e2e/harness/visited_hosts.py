# SPDX-License-Identifier: Apache-2.0
"""Hosts of setup_hosts.py for the commands that visit them over ssh and restart etcd, and the traffic that must go on meanwhile."""
import concurrent.futures
import contextlib
import itertools
import os
import re
import threading
import time

import dns.message
import dns.query

from gtmctl import GTMCTL
from harness import DEADLINE_S, wait_for
from setup_hosts import World, etcdctl

NUMBERS = itertools.count()
SYSTEMCTL = """#!/bin/sh
[ "$1" = restart ] || exec systemctl.plain "$@"
[ ! -e /run/units/gtm-etcd.broken ] || exit 1
pid=$(cat /run/units/gtm-etcd.pid) && kill "$pid"
while kill -0 "$pid" 2>/dev/null; do sleep 0.05; done
exec systemctl.plain start "$2"
"""


class VisitedWorld(World):
    """Commands reach its hosts with --ssh 'sh ssh'."""

    def __init__(self, folder):
        super().__init__(folder)
        self.secrets, self.env = folder / "shop/secrets", {**os.environ, "HOME": str(folder), "XDG_CONFIG_HOME": ""}
        (folder / "ssh").write_text('pid=$(cat "$1.pid") || exit 255\nshift 2\n'
                                    'PATH=/usr/local/sbin:$PATH exec nsenter --target "$pid" --mount --ipc --net --pid "$@"\n')

    def host(self, region):
        host = super().host(region)
        (self.folder / f"{host.address}.pid").write_text(host.pid)
        (host.root / "run/systemctl").write_text(SYSTEMCTL)
        host.sh(f"cd /usr/local/sbin; mv systemctl systemctl.plain; install /run/systemctl .; ln -s {GTMCTL} .")
        return host


def await_health(host):
    def healthy():
        with contextlib.suppress(AssertionError):
            return etcdctl(host, "endpoint health --cluster") is not None

    wait_for(healthy, "etcd is healthy", 90, 0.5)


@contextlib.contextmanager
def traffic(world, hosts):
    """Every query must be answered, and every write that gtm has confirmed must be kept."""
    query, stop = dns.message.make_query("gtm.example.com", "SOA"), threading.Event()
    answers, confirmed, failed = [], {}, []

    def ask():
        while not stop.wait(0.05):
            answers.extend(bool(dns.query.udp(query, host.address, DEADLINE_S).answer) for host in hosts)

    def write():
        while not stop.wait(0.2):
            number = next(NUMBERS)
            ran = hosts[number % 3].run(GTMCTL, "record", "set", "gtm.example.com", f"w{number}", "A", "192.0.2.1")
            if ran.code == 0:
                confirmed[f"w{number}"] = time.monotonic()
            else:
                failed.append(ran.err)

    wait_for(lambda: all(dns.query.udp(query, host.address, DEADLINE_S).answer for host in hosts), "all nodes answer")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        jobs = [pool.submit(ask), pool.submit(write)]
        try:
            wait_for(lambda: confirmed or failed, "writes have begun")
            assert not failed
            yield
        finally:
            stop.set()
    assert [job.result() for job in jobs] and all(answers)
    wait_for(lambda: set(confirmed) <= set(re.findall(r"\bw\d+", world.ctl("record", "list", "gtm.example.com", "-o", "json"))), "all are kept")
    times = [*confirmed.values(), time.monotonic()]
    gap_s = max(b - a for a, b in zip(times, times[1:]))
    print(f"{len(answers)} queries, {len(confirmed)} writes, longest gap {gap_s:.1f} s, failed writes: {failed}")
    assert gap_s < DEADLINE_S
