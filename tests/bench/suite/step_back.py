# SPDX-License-Identifier: Apache-2.0
"""From the death of gtmd, a second after it loaded something, to the first answer by what it had before.

The process gets SIGSEGV and is started again after the unit's RestartSec. The node of a cluster has a frozen etcd from before its
death until it has answered; it waits for verdicts as long as any start does. Asked every 20 ms.
"""
import os
import signal
import statistics
import sys
import time

import common
from common import BUILD, ROOT, wait_for

os.environ["GTM_BUILD"] = str(BUILD)
sys.path.insert(0, str(ROOT / "tests" / "e2e" / "harness"))

BAR_S, NAMES = 10.0, 10_000
WWW = "www.example.com"


def intent(n):
    names = "".join(f"      - {{name: n{i}, types: [A], policy: www}}\n" for i in range(NAMES))
    return f"""regions: [{{name: us-east, location: [38.9, -77.0]}}]
monitors: [{{name: web, kind: tcp, port: 8080}}]
pools: [{{name: www, monitors: [web], endpoints: [{{name: a, region: us-east, addresses: [127.0.0.{n}]}}]}}]
policies: [{{name: www, pool: www, steer: nearest}}]
health: {{vantages: [us-east]}}
zones:
  - name: example.com
    file: example.com.zone
    names:
      - {{name: www, types: [A], policy: www}}
{names}"""


def crash(restarter):
    """Seconds until it answers by the first intent."""
    time.sleep(1.0)
    restarter.process.send_signal(signal.SIGSEGV)
    return restarter.back_s(len(restarter.deaths) + 1, WWW, ["127.0.0.100"])


def alone(rounds):
    import harness  # pylint: disable=import-outside-toplevel
    from restarter import Restarter  # pylint: disable=import-outside-toplevel
    node = harness.Gtmd(intent(100), zones={"example.com.zone": harness.ZONE})
    try:
        with Restarter(node) as restarter:
            restarter.start().serving()
            for n in range(rounds):
                node.write("cluster.yaml", intent(101 + n % 100))
                if node.post("/reload").status != 200:
                    raise common.Unable("a reload failed")
                yield crash(restarter)
    finally:
        node.close()


def without_etcd(rounds):
    from bad_store import World  # pylint: disable=import-outside-toplevel
    from restarter import Restarter  # pylint: disable=import-outside-toplevel
    with World() as world:
        world.apply(intent(100))
        world.node.stop()
        with Restarter(world.node) as restarter:
            restarter.start().serving()
            for n in range(rounds):
                wait_for(lambda: world.node.mode() == "lead", "it has etcd")
                world.apply(intent(101 + n % 100), node=world.node)
                wait_for(lambda n=n: restarter.answer(WWW) == [f"127.0.0.{101 + n % 100}"], "the new revision is served")
                world.etcd.members[0].signal(signal.SIGSTOP)
                try:
                    yield crash(restarter)
                finally:
                    world.etcd.members[0].signal(signal.SIGCONT)


def run(options, report, _folder, _net):
    times = {"standalone": list(alone(options.failover_rounds)), "cluster, etcd frozen": list(without_etcd(options.failover_rounds))}
    report.json(bench="step-back", names=NAMES, seconds=times)
    report.table(f"From a crash to the first answer by the configuration before, {NAMES:,} names, {options.failover_rounds} rounds",
                 ("node", "median", "worst"), [(who, f"{statistics.median(s):.2f} s", f"{max(s):.2f} s") for who, s in times.items()],
                 ["With the 0.5 s that the service manager waits."])
    worst_s = max(max(s) for s in times.values())
    report.bar("step-back: crash to the first right answer", f"{worst_s:.2f} s", worst_s <= BAR_S, f"≤ {BAR_S:.0f} s")
