# SPDX-License-Identifier: Apache-2.0
"""libetcdc beside the other clients of etcd that Debian has.

Each client is a program of tests/bench/etcd_clients: PROGRAM measure|follow URL... It watches the key `watched`. With `follow` it
prints each value of that. With `measure` it reads lines "WHAT COUNT", and answers each with a line of nanoseconds: get and put of
100 bytes; watch, a put until its answer and its event have come; many, reads of which 32 are under way, with an empty line.

The Go client uses the shortest keep-alives that gRPC allows. The two Python clients accept only one endpoint, so they have no
figure for a lost member.
"""
import base64
import contextlib
import http.client
import importlib.util
import itertools
import os
import re
import select
import shutil
import signal
import statistics
import subprocess
import sys
import time
import urllib.request

import common
from common import BENCH, BUILD, ROOT

os.environ["GTM_BUILD"] = str(BUILD)
sys.path.insert(0, str(ROOT / "tests" / "e2e" / "harness"))

HERE = ROOT / "tests" / "bench" / "etcd_clients"
GOPATH = "/usr/share/gocode"
COUNTS = {"get": 500, "put": 300, "watch": 300, "many": 1000}
FAULTS = {"killed": signal.SIGKILL, "hangs": signal.SIGSTOP}
SILENCE_S = 25


def programs():
    """{name: argv}, and the names of those that cannot be had."""
    found, lacking = {"etcdc (C, gateway)": [BENCH / "etcdc_client"]}, []
    if shutil.which("go", path="/usr/bin") and os.path.isdir(f"{GOPATH}/src/go.etcd.io/etcd/clientv3"):
        common.run_lines(["env", "GO111MODULE=off", f"GOPATH={GOPATH}", f"GOCACHE={BENCH}/go-cache", "/usr/bin/go", "build", "-o",
                          BENCH / "clientv3_client", HERE / "client.go"], 1800)
        found["clientv3 (Go, gRPC)"] = [BENCH / "clientv3_client"]
    else:
        lacking.append("clientv3")
    for module, way in (("etcd3", "gRPC"), ("etcd3gw", "gateway")):
        if importlib.util.find_spec(module):
            found[f"{module} (Python, {way})"] = [sys.executable, HERE / "client.py", module]
        else:
            lacking.append(module)
    return found, lacking


@contextlib.contextmanager
def started(argv):
    with subprocess.Popen(list(map(str, argv)), stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as process:
        try:
            yield process
        finally:
            process.kill()


def write(member, value):
    key, value = (base64.b64encode(text.encode()).decode() for text in ("watched", value))
    with contextlib.suppress(OSError, http.client.HTTPException):  # in an election; the next one counts
        member.post("/v3/kv/put", {"key": key, "value": value}, timeout=0.3)


def order(process, what, count):
    process.stdin.write(f"{what} {count}\n".encode())
    line = b""
    while not line.endswith(b"\n"):
        more = select.select([process.stdout], [], [], 120)[0] and process.stdout.read(1 << 16)
        if not more:
            raise common.Unable(f"{process.args[:3]} did not do {what}")
        line += more
    return list(map(int, line.split()))


def one_round(argv, member):
    pids, found = [member.process.pid], {}
    with started([*argv, "measure", member.url]) as process:
        for what, count in COUNTS.items():
            order(process, what, 32)  # connections, greetings
            began, own, servers = time.monotonic(), common.cpu_ns([process.pid]), common.cpu_ns(pids)
            times = order(process, what, count)
            found[f"{what}_per_s"] = count / (time.monotonic() - began)
            found[f"{what}_cpu_us"] = (common.cpu_ns([process.pid]) - own) / count / 1e3
            found[f"{what}_etcd_cpu_us"] = (common.cpu_ns(pids) - servers) / count / 1e3
            found[f"{what}_ms"] = statistics.median(times or [0]) / 1e6
        found["peak_mib"] = common.status_kb(process.pid, "VmHWM") / 1024
    return found


def watchers(member):
    with urllib.request.urlopen(f"{member.url}/metrics", timeout=10) as reply:
        return float(re.search(rb"^etcd_debugging_mvcc_watcher_total (\S+)", reply.read(), re.M)[1])


def silence_s(argv, etcd, fault):
    """From a fault of the member that has the watch until the client hears of a later write; None: not within SILENCE_S."""
    write(etcd.members[0], "before")
    with started([*argv, "follow", *etcd.urls]) as process:
        victim = common.wait_for(lambda: next((m for m in etcd.members if watchers(m)), None), "the client watches")
        other = next(m for m in etcd.members if m is not victim)
        if etcd.leader() is victim:  # an election is not the client's time
            etcd.ctl("move-leader", format(int(other.status()["header"]["member_id"]), "x"))
        victim.signal(fault)
        began = time.monotonic()
        while time.monotonic() - began < SILENCE_S:
            write(other, "after")
            if select.select([process.stdout], [], [], 0.05)[0] and b"after" in process.stdout.read(1 << 16):
                return time.monotonic() - began
    return None


def run(options, report, _scratch, _net):
    from cluster_harness import Etcd  # pylint: disable=import-outside-toplevel
    clients, lacking = programs()
    os.environ["ETCD_UNSAFE_NO_FSYNC"] = "true"  # the disk would hide the clients
    with Etcd(members=1) as etcd:
        member = etcd.members[0]
        write(member, "first")
        member.post("/v3/kv/put", {"key": base64.b64encode(b"plain").decode(), "value": base64.b64encode(b"x" * 100).decode()})
        rounds = common.interleaved({name: lambda argv=argv: one_round(argv, member) for name, argv in clients.items()},
                                    min(options.pairs, 5), "etcd's clients")
    del os.environ["ETCD_UNSAFE_NO_FSYNC"]
    figures = {name: {key: statistics.median(r[key] for r in found) for key in found[0]} for name, found in rounds.items()}
    for (name, argv), (word, fault) in itertools.product(clients.items(), FAULTS.items()):
        figures[name][word] = "one endpoint"
        if "Python" not in name:
            with Etcd() as etcd:
                took = silence_s(argv, etcd, fault)
            figures[name][word] = f"over {SILENCE_S} s" if took is None else f"{took:.1f} s"
    for name, found in figures.items():
        report.json(bench="etcdc", client=name, **found)
    report.table("Clients of etcd", ["client", "read", "write", "write to event", "CPU a read", "etcd's CPU a read", "reads/s, 32 at once",
                                     "memory", "watch's member killed", "it hangs"],
                 [[name, *(f"{f[what + '_ms']:.2f} ms" for what in ("get", "put", "watch")), f"{f['get_cpu_us']:.0f} µs",
                   f"{f['get_etcd_cpu_us']:.0f} µs", f"{f['many_per_s']:,.0f}", f"{f['peak_mib']:.0f} MiB", f["killed"], f["hangs"]]
                  for name, f in figures.items()],
                 ["Medians; one member on loopback that does not wait for its disk, values of 100 bytes. The last two: three members, "
                  "from the fault to the next event, once each."]
                 + [f"Not installed (deploy/install-deps --bench): {', '.join(lacking)}."] * bool(lacking))
