# SPDX-License-Identifier: Apache-2.0
"""The outages of `tests/bench/run outages`, and their bars. A shape that the simulator plays too has the same name there."""
import dataclasses

from wan_bed import ALL
from wan_outage_users import CAPACITY

A, B, C = ALL

# What happens to a whole cluster, and so to all its shapes: (second, method of OutageBed, arguments...). The longest come first.
CLUSTERS = {
    "noise": [(0, "lose_packets", ALL, 3)],
    "errors": [],  # a shape whose page is timed is alone, because gtm combines the alerts of many pools
    "loss": [(0, "lose_region", A), (180, "restore_region", A)],
    "servers": [],
    "prometheus": [],
    "slow-primary": [(0, "slow_down", "postgres", A, 1500)],
    "slow-primary-stays": [(0, "slow_down", "postgres", A, 700)],
    "slow-etcd": [(0, "slow_down", "etcd", B, 900), (40, "lose_database_host", A)],
    "lossy": [(0, "lose_packets", [A], 25)],
    "two-lost": [(9, "lose_region", A), (9, "lose_region", C)],
}


@dataclasses.dataclass
class Shape:
    title: str
    cluster: str
    judged_s: tuple              # requests that begin between these seconds count
    faults: list = ()            # of its own servers: (second, regions, fields of Server)
    utilisation: float = 0.4
    retries: int = 0
    checks_bypass: bool = False
    reports: bool = False        # the monitor reads the servers' load reports
    prometheus: bool = False
    failback: dict = None        # instead of what gtmctl init writes
    writes: bool = False         # its users write to a database, and its web servers are idle
    slow_commit: bool = True     # gtm moves a slow primary, which ends the problem before it pages
    most_percent: float = None   # the bar for failed requests
    page: tuple = None           # the bar for a critical alert: its name, and by which second
    home_s: float = None         # the bar for the users' return, from the end of judged_s
    writes_s: float = None       # the bar for steady writes, from the start of judged_s


ERRORS = [(0, [A], {"errors": 0.3}), (180, [A], {"errors": 0})]
COLD = {"faults": [(0, [A], {"dead": True}), (10, [A], {"dead": False, "warmth": 0})], "utilisation": 0.45, "checks_bypass": True}
HANG = [(0, ALL, {"slow": 1, "check_slow": 1}), *((10 + n, [r], {"slow": 0, "check_slow": 0}) for n, r in enumerate((B, A, C)))]
IMPAIRED = "RegionImpaired"

SHAPES = {
    "clean-loss": Shape("a region is lost at 40 %", "loss", (0, 80)),
    "loss-at-60-with-retries": Shape("loss at 60 %, two retries", "loss", (0, 180), utilisation=0.6, retries=2, reports=True, most_percent=1),
    "loss-at-75": Shape("loss at 75 %, once settled", "loss", (30, 70), utilisation=0.75, reports=True, most_percent=14),
    "after-loss-at-72": Shape("from 10 s after a lost region's return", "loss", (190, 260), utilisation=0.72, reports=True, most_percent=1),
    "after-shared-outage": Shape("from 10 s after all regions hung", "servers", (22, 40), HANG, utilisation=0.55, checks_bypass=True, reports=True,
                                 failback={"hold": "30s", "ramp": "5m"}, most_percent=1),
    "last-region-recovers": Shape("two lost, from 10 s after the third recovers", "two-lost", (22, 45),
                                  [(0, [B], {"dead": True}), (12, [B], {"dead": False})], utilisation=0.25, most_percent=0),
    "cold-return": Shape("cold return, ramp of 5 minutes", "servers", (20, 120), **COLD, failback={"hold": "5s", "ramp": "5m"}, most_percent=0.5),
    "cold-return-init": Shape("cold return, as gtmctl init sets it", "servers", (20, 160), **COLD, most_percent=0.5),
    "errors": Shape("30 % errors in a region", "errors", (0, 180), ERRORS, reports=True, most_percent=2, page=(IMPAIRED, 45), home_s=300),
    "errors-prometheus": Shape("30 % errors, measured by Prometheus", "prometheus", (0, 180), ERRORS, prometheus=True, most_percent=2,
                               page=(IMPAIRED, 45)),
    "flapping": Shape("flapping every 20 s", "servers", (0, 180), [(s, [A], {"dead": s % 40 == 0}) for s in range(0, 181, 20)], most_percent=1),
    "slow-with-checks": Shape("30 % slow, checks too", "servers", (0, 180), [(0, [A], {"slow": 0.3, "check_slow": 0.3})]),
    "errors-with-checks": Shape("30 % errors, checks too", "servers", (0, 180), [(0, [A], {"errors": 0.3, "check_errors": 0.3})]),
    "checks-fail-everywhere": Shape("30 % of checks fail everywhere", "servers", (0, 180), [(0, ALL, {"check_errors": 0.3})]),
    "capacity-lost": Shape("a region loses 60 % of its capacity", "servers", (0, 120), [(0, [A], {"capacity": 0.4 * CAPACITY})], utilisation=0.6,
                           checks_bypass=True, reports=True),
    "users-cut": Shape("peers reach a region, users do not", "servers", (0, 120), [(0, [A], {"unreached": True})], reports=True),
    "peer-loss": Shape("25 % packet loss between a region and its peers", "lossy", (0, 90), reports=True),
    "peer-loss-writes": Shape("writes: 25 % packet loss around the primary", "lossy", (0, 90), writes=True),
    "slow-primary": Shape("writes: the primary's flushes take 1.5 s", "slow-primary", (0, 70), writes=True, writes_s=45),
    "slow-primary-stays": Shape("writes: flushes take 0.7 s, without slow_commit", "slow-primary-stays", (0, 45), writes=True, slow_commit=False,
                                page=("PrimarySlow", 30)),
    "slow-etcd-leader": Shape("writes: failover under a slow etcd leader", "slow-etcd", (40, 70), writes=True, writes_s=8),
    "noise": Shape("1 % errors and 3 % packet loss everywhere", "noise", (0, 3600), [(0, ALL, {"errors": 0.01, "check_errors": 0.01})], reports=True),
}
