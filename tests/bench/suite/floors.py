# SPDX-License-Identifier: Apache-2.0
"""From the verdict that a region is lost to the new floor in the provider of every survivor.

Four gtmd, a real etcd and three Kubernetes stand-ins on loopback. The verdict's time is the leader's own, in the verdict; the floor's
is when its PATCH arrives. The stand-ins answer at once, so a real API server's time comes on top.
"""
import os
import sys
import time

import cluster
import common
from common import BUILD, ROOT

os.environ["GTM_BUILD"] = str(BUILD)
sys.path.insert(0, str(ROOT / "tests" / "e2e" / "harness"))

BAR_S = 2.0


def one_loss(w):
    """Seconds until the last survivor has its floor."""
    lost, arrived, start = "us-east", {}, cluster.revision(w.cluster)
    for region, kube in w.kubes.items():
        kube.faults.clear()
        if region != lost:
            kube.fail(0, 1, "PATCH", before=lambda r=region: arrived.setdefault(r, time.time()))
    w.webs[lost].set("stopped")
    w.until(lambda: all(floor > 27 for region, floor in zip(w.kubes, w.floors()) if region != lost), True)
    decided = next(at for at, health in cluster.verdicts(w.cluster, start) if health == "down")
    w.webs[lost].set("ok")
    w.until(lambda: (w.floors(), w.column("floor"), w.column("binds")), ([27] * 3, [27] * 3, ["survive"] * 3), 300)
    return max(arrived.values()) - decided


def run(options, report, _scratch, _net):
    import fleet_world  # pylint: disable=import-outside-toplevel
    took = []
    with fleet_world.kubes() as clusters, fleet_world.cluster_world(clusters) as w:
        for n in range(options.floors_rounds):
            took.append(one_loss(w))
            common.say(f"floors: loss {n + 1}: {took[-1] * 1000:.0f} ms")
    median, p99 = common.percentile(took, 50), common.percentile(took, 99)
    report.json(bench="floors", losses=len(took), median_s=median, p99_s=p99, max_s=max(took))
    report.table("Verdict → new floor in every survivor's provider", ("losses", "median", "p99", "slowest"),
                 [(len(took), *(f"{s * 1000:.0f} ms" for s in (median, p99, max(took))))])
    report.bar("verdict → floor, p99", f"{p99:.2f} s", p99 <= BAR_S, f"≤ {BAR_S:.0f} s")
