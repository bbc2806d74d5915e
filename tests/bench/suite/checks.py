# SPDX-License-Identifier: Apache-2.0
"""The cost of HTTP health checks: gtm's engine (bench_health), HAProxy and gdnsd, one after the other.

Each checks the same addresses of the same server once a second, on one thread. The peers open a connection for every check,
so the kernel's count of accepted connections is the number of their checks.

The checks have no TLS. They run on loopback, so the times include the kernel's work for the server's side of each packet. gtm's
figure is that of its health checking alone. Checks with TLS or HTTP/2 use libcurl, and are not measured here.
"""
import contextlib
import ipaddress
import shutil
import time

import common
import plots
from programs import lines

PORT = 18080
WARM_S = 4
BARS = {"kept": 0.45, "fresh": 0.95}  # of a core


def haproxy(folder, addresses):
    servers = "".join(f"  server s{i} {a}:{PORT} check inter 1s\n" for i, a in enumerate(addresses))
    (folder / "haproxy.cfg").write_text(f"""\
global
  nbthread 1
  maxconn 100
  stats socket {folder}/haproxy.sock
defaults
  mode http
  timeout connect 1s
  timeout server 1s
backend web
  option httpchk GET /healthz
{servers}""")
    return ["-db", "-f", folder / "haproxy.cfg"]


def gdnsd(folder, addresses):
    (folder / "zones").mkdir()
    # The time-out must be shorter than the interval, and both are whole seconds. So two monitors share the work.
    monitor = f"{{ plugin => http_status, port => {PORT}, url_path => /healthz, interval => 2, timeout => 1 }}"
    resources = "".join(f"  r{i} => [{', '.join(addresses[i:i + 50])}]\n" for i in range(0, len(addresses), 50))
    (folder / "config").write_text(f"""\
options => {{ listen => ["127.0.0.1:{PORT + 1}"], udp_threads => 1, tcp_threads => 1, run_dir => {folder}/run, state_dir => {folder}/state }}
service_types => {{ one => {monitor}, two => {monitor} }}
plugins => {{ multifo => {{
  service_types => [one, two]
{resources}}} }}
""")
    return ["-c", folder, "start"]


def accepted():
    with open("/proc/net/snmp", encoding="ascii") as f:
        names, values = (line.split() for line in f if line.startswith("Tcp:"))
    return int(values[names.index("PassiveOpens")])


def peer(configure, scratch, targets, seconds):
    name = configure.__name__
    program = shutil.which(name) or shutil.which(name, path="/usr/sbin")
    if not program:
        raise common.Unable(f"{name} is not installed: run deploy/install-deps --bench, or use --no-peers")
    folder = scratch / f"checks-{name}"
    folder.mkdir()
    addresses = [str(ipaddress.ip_address("127.64.0.1") + i) for i in range(targets)]
    with contextlib.ExitStack() as stack:
        stack.callback(common.Process("server", [common.BENCH / "health", "serve", PORT], folder).stop)
        start = accepted()
        process = common.Process(name, [program, *configure(folder, addresses)], folder)
        stack.callback(process.stop)
        common.wait_for(lambda: not process.alive() or accepted() - start > targets * WARM_S, f"{name} checks")
        if not process.alive():
            raise common.Unable(f"{name} has ended: {process.log_tail()}")
        before = accepted(), common.cpu_ns([process.pid]), time.monotonic()
        time.sleep(seconds)
        after = accepted(), common.cpu_ns([process.pid]), time.monotonic()
        count, cpu_ns, wall_s = (z - a for a, z in zip(before, after))
        return {"bench": "health", "program": name, "case": "fresh", "targets": targets, "checks_per_s": count / wall_s,
                "core_share": cpu_ns / 1e9 / wall_s, "resident_mib": common.status_kb(process.pid, "VmRSS") // 1024}


def plot(report, found, targets):
    groups = {heading: [plots.Bar(x.get("program", "gtm"), x["core_share"], ours="program" not in x) for x in found if x["case"] == case]
              for case, heading in (("kept", "connections are kept between checks"), ("fresh", "a new connection for each check"))}
    report.plot("health", f"Share of a core for {targets:,} HTTP checks a second (less is better)", groups, "{:.0%}",
                "One run on loopback, without TLS. It includes the kernel's work for the server's side.")


def run(options, report, scratch, _net):
    size = (2000, 3) if options.quick else (10000, 10)
    found = lines("health", 600, size)
    own = [x for x in found if "core_share" in x]
    peers = [] if options.no_peers else [peer(configure, scratch, *size) for configure in (haproxy, gdnsd)]
    for line in found + peers:
        report.json(**line)
    report.table(f"Health: HTTP checks of {size[0]:,} targets",
                 ["program", "connections", "checks/s", "of a core", "µs a check", "MiB", "start jitter p99 ≤ s", "failed"],
                 [[x.get("program", "gtm"), x["case"], f"{x['checks_per_s']:.0f}", f"{x['core_share']:.1%}",
                   f"{1e6 * x['core_share'] / x['checks_per_s']:.0f}", x["resident_mib"], x.get("start_jitter_p99_le_s", ""), x.get("failed", "")]
                  for x in own + peers])
    report.table("Health: the engine's detection (interval 500 ms, time-out 500 ms, fall 2)", ["server", "times", "median ms", "max ms"],
                 [[x["case"], x["count"], f"{x['median_ms']:.0f}", f"{x['max_ms']:.0f}"] for x in found if "median_ms" in x])
    plot(report, own + peers, size[0])
    for x in own:
        bar, jitter = BARS[x["case"]], x["start_jitter_p99_le_s"]
        if not options.quick:
            report.bar(f"10,000 checks/s, {x['case']}", f"{x['core_share']:.1%} of a core",
                       x["core_share"] <= bar and x["checks_per_s"] >= 9900, f"≤ {bar:.0%}")
        report.bar(f"start jitter, {x['case']}", f"p99 ≤ {jitter} s", jitter != "more" and float(jitter) <= 0.05, "p99 ≤ 0.05 s")
