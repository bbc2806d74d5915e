# SPDX-License-Identifier: Apache-2.0
"""Drills and room: it is started before users leave, and looked for before they come home. The numbers: fleet_world.py."""
import contextlib
import datetime
import json
import time

import pytest

from disks import fill, free, mounted
from drill_world import begin, drill, end, ended, eu_is_home, intent, reach, report, soaking, standalone as plain
from fleet_world import AP, DEMAND, EU, PER_REPLICA, US, kubes, standalone
from harness import wait_for
from lengths import long

pytestmark = long


@contextlib.contextmanager
def fleet(ramp_s=0, **capacity):
    with kubes(buffers=True) as clusters, standalone(clusters, capacity=capacity) as w:
        text = (w.node.dir / "cluster.yaml").read_text().replace("timeout: 900ms", "timeout: 900ms, rise: 1").replace(", rise: 2", "")
        text = text.replace("kind: answers_left, min: 0", "kind: capacity_left, min: 1, when: planned").replace("fall: 2", "fall: 10")
        text += "drills: " + json.dumps([drill(**{"with": {"region": US}})])
        w.node.write("cluster.yaml", text.replace("    flap:", f"    failback: {{hold: 0s, ramp: {ramp_s}s}}\n    flap:"))
        assert w.node.post("/reload").status == 200
        w.until(lambda: w.column("ready"), [20] * 3)
        wait_for(lambda: w.problems("RegionLossNotCovered"), "the room is known", every_s=0.2)
        yield w


def test_it_waits_for_room_that_fleets_start():
    with fleet(hot_share=0.5) as w:
        end(w.node, begin(w.node), "CAPACITY_FAILED")  # a fleet in advice starts nothing
        w.say("start")
        w.until(lambda: (w.floors(), w.column("ready")), ([23] * 3, [23] * 3))
        for region in (EU, AP):
            w.kubes[region].store.room = 23
        run = begin(w.node)
        w.until(lambda: min(w.floors()[1:]) >= 27, True)
        assert report(w.node, run)["step"] == "precheck" and w.regions()[US]["serves"]
        for kube in w.kubes.values():
            kube.store.room = 1000
        end(w.node, run, "PASS")


def test_a_drill_at_the_default_minimums_passes_although_users_spread_unevenly():
    with fleet(margin=None) as w:
        w.say("start")
        wait_for(lambda: w.column("ready") == w.floors() == w.column("floor"), "the minimums run", every_s=0.2)
        ready = dict(zip(w.kubes, w.column("ready")))
        for region, kube in w.kubes.items():
            kube.store.room = ready[region]  # no further replica starts in time
        run = begin(w.node, duration_s=15)
        reach(w.node, run, "soak")
        loads = {US: 0, EU: 1.5 * DEMAND * 1.05, AP: 1.5 * DEMAND * 0.95}
        for region, web in w.webs.items():
            web.report = lambda r=region: {"rps": loads[r], "load": loads[r] / PER_REPLICA / ready[r]}
        w.until(lambda: w.node.get("/capacity").item["services"][0]["sites"][1]["load"], pytest.approx(loads[EU], abs=1))
        wait_for(lambda: report(w.node, run)["step"] != "soak", "the users return", 60, 0.1)
        w.report(rps=DEMAND)
        end(w.node, run, "PASS")
        assert list(ready.values()) == [35] * 3


def test_floors_rise_when_users_leave_as_for_any_drain():
    with fleet(hot_share=0.5) as w:
        text = (w.node.dir / "cluster.yaml").read_text()
        w.node.write("cluster.yaml", text.replace("capacity_left, min: 1,", "capacity_left, min: 0,"))  # so nothing is reserved before
        assert w.node.post("/reload").status == 200
        w.say("start")
        w.until(lambda: (w.floors(), w.column("ready")), ([23] * 3, [23] * 3))
        reach(w.node, begin(w.node, duration_s=60), "soak")
        w.until(lambda: min(w.floors()[1:]) >= 27, True)


def test_users_stay_away_from_a_region_that_has_shrunk():
    with fleet(ramp_s=10) as w:
        for kube in w.kubes.values():
            kube.wish(w.space, "www", 40)
        w.until(lambda: w.column("ready"), [40] * 3)
        wait_for(lambda: not w.node.post("/drills/weekly/run?dryRun=true", {}).item["outcome"], "the room is known", every_s=0.2)
        run = begin(w.node, duration_s=15)
        reach(w.node, run, "soak")
        w.kubes[US].wish(w.space, "www", 2)
        wait_for(lambda: "2 replicas of pool www in us-east are too few" in (report(w.node, run)["waits"] or ""), "it waits", 60, 0.2)
        since = time.time()
        assert "no synthetic probe" not in report(w.node, run)["waits"]  # to wait for them would put off the alarm by the drill's duration
        wait_for(lambda: w.problems("OperationParked") and time.time() > since + 90, "it is PARKED, for longer than its way home takes", 180, 0.5)
        since = time.time()
        w.kubes[US].wish(w.space, "www", 40)
        verify = end(w.node, run, "PASS")["timeline"][-2]
        assert datetime.datetime.fromisoformat(verify["began"]).timestamp() > since + 8  # the ramp was still waited for


def test_another_region_that_is_overfull_ends_it():
    with plain(intent(extra="capacity: {survive: any_region}")) as node:
        run = soaking(node)
        node.webs[US].report = {"load": 1.3, "rps": 1300}
        end(node, run, "CAPACITY_FAILED", "pool www is at 130 % in us-east")
        assert eu_is_home(node)


@pytest.mark.parametrize("aborted", [False, True])
def test_with_a_full_disk_users_come_home_first_and_the_report_later(aborted):
    with plain(intent()) as node:
        node.stop()
        with mounted(node.dir / "data", "-t", "tmpfs", "-o", "size=512k", "tmpfs"):
            try:
                run = soaking(node.start(), duration_s=100 if aborted else 6)
                fill(node.dir / "data")
                if aborted:
                    node.post("/drills/abort", {})
                wait_for(lambda: eu_is_home(node), "users are home")
                assert not report(node, run)["ended"]
                free(node.dir / "data")
                done = ended(node, run, 60)
                assert done["outcome"] in ("INCONCLUSIVE", "ABORTED") or not aborted
            finally:
                node.stop()
