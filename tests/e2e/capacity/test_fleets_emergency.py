# SPDX-License-Identifier: Apache-2.0
"""Replicas are there in an emergency, and none are taken away in doubt. The numbers: fleet_world.py."""
import pytest

from cost_world import fleet
from fleet_world import AP, DEMAND, EU, US, cluster_world, fixture_clusters, standalone  # noqa: F401
from kube import HPAS
from lengths import long


def aim_hpa(w, region, **target):
    w.kubes[region].patch(HPAS, w.space, "www", {"spec": {"scaleTargetRef": target}})


def pilot_lights(w):
    for region in EU, AP:
        w.delete_hpa(region)
        w.kubes[region].patch("deployments", w.space, "www", {"spec": {"replicas": 0}})
        w.webs[region].report = lambda: {"rps": 0}
        w.webs[region].set("stopped")


@pytest.mark.parametrize("event", ["lost", pytest.param("drained", marks=long), pytest.param("refused", marks=long)])
def test_the_next_standby_at_zero_starts_when_the_primary_is_gone(clusters, event):
    with standalone(clusters, before=pilot_lights, capacity={"survive": "none"}) as w:
        w.until(lambda: (w.column("floor"), w.column("ready"), w.holds(US)), ([24, None, None], [20, 0, 0], []))
        w.say("start")
        w.looks(2, EU)
        assert w.count(EU) == 0
        if event == "drained":
            w.ctl("region", "drain", EU, "--yes", "--reason", "work")
        if event == "refused":
            clusters[EU].fail(500, 1000, "PATCH")
        w.webs[US].set("stopped")
        starts, stays = (EU, AP) if event == "lost" else (AP, EU)
        w.until(lambda: w.regions()[starts]["ready"], 24)
        w.looks(3, stays)
        assert w.count(stays) == 0
        w.webs[starts].set("ok")
        w.until(lambda: w.webs[starts].at in w.ctl("explain", "first.example.com", "--client", "192.0.2.0/24").split("answer ")[-1], True)


QUICK = {"near": False, "types": [{"name": "pod", "units": 600}]}  # five replicas carry the load, so the way down is short


def one_primary(w):
    pilot_lights(w)
    w.kubes[US].wish(w.space, "www", 5)


@pytest.mark.parametrize("survive", ["none", pytest.param("any_region", marks=long)])
def test_a_standby_goes_back_to_zero_when_its_last_users_have_left(clusters, survive):
    with standalone(clusters, before=one_primary, capacity={"survive": survive}, **QUICK) as w:
        w.start_at([5, 0, 0])
        w.webs[US].set("stopped")
        w.until(lambda: w.count(EU), 5)
        w.webs[EU].report = lambda: {"rps": 200}
        for region in EU, US:
            w.webs[region].set("ok")
        assert "still gets requests" in w.problem("FleetStandbyUp")["detail"] and w.count(EU) >= 3
        w.ctl("region", "drain", EU, "--yes", "--reason", "its clients do not follow DNS")
        w.until(lambda: ["its load is unknown" in p["detail"] for p in w.problems("FleetStandbyUp")], [True])
        assert w.count(EU) >= 3
        w.webs[EU].report = lambda: {"rps": 1}
        w.ctl("region", "undrain", EU, "--yes")
        w.until(lambda: (w.count(EU), w.problems("FleetStandbyUp")), (0, []))
        w.webs[EU].set("stopped")
        w.until(lambda: w.column("floor"), [5, None, None])
        w.webs[US].set("stopped")
        w.until(lambda: w.count(EU), 5)


@long
def test_a_standby_that_never_served_goes_back_after_a_drain(clusters):
    with standalone(clusters, before=one_primary, capacity={"survive": "none"}, **QUICK) as w:
        w.start_at([5, 0, 0])
        w.ctl("region", "drain", US, "--yes", "--reason", "drill")
        w.until(lambda: w.count(EU), 5)
        w.looks(4, EU)
        assert w.count(EU) == 5
        w.ctl("region", "undrain", US, "--yes")
        w.until(lambda: (w.count(EU), w.column("floor"), w.holds(US)), (0, [5, None, None], []))


@long
def test_a_primary_that_is_scaled_to_zero_is_lost(clusters):
    with standalone(clusters, before=one_primary, capacity={"survive": "none"}, **QUICK) as w:
        w.until(lambda: w.column("floor"), [5, None, None])
        clusters[US].patch("deployments", w.space, "www", {"spec": {"replicas": 0}})
        w.until(lambda: w.column("ready"), [0] * 3)
        w.webs[US].set("stopped")
        w.until(lambda: "loss" in w.holds(EU), True)


@long
def test_a_standby_whose_count_was_reset_still_counts_as_able_to_start(clusters):
    with standalone(clusters, before=one_primary, capacity={"survive": "none"}, **QUICK) as w:
        w.start_at([5, 0, 0])
        w.webs[US].set("stopped")
        for _ in range(2):
            w.until(lambda: (w.count(EU), w.column("floor_there")[1]), (5, 5))
            clusters[EU].patch("deployments", w.space, "www", {"spec": {"replicas": 0}})
        w.problem("FleetFloorPutBack")
        w.looks(4, AP)
        assert (w.count(EU), w.count(AP)) == (5, 0)


@long
def test_a_standby_that_has_served_goes_back_to_zero_and_starts_again(clusters):
    with standalone(clusters, before=pilot_lights, capacity={"survive": "none"}) as w:
        w.webs[EU].report = lambda: {"rps": 50}
        for _ in range(2):
            w.until(lambda: (w.column("floor")[1:], w.column("ready")[1:], w.holds(US)), ([None, None], [0, 0], []), 90)
            w.say("start")
            w.webs[US].set("stopped")
            w.until(lambda: w.count(EU) >= 20, True)
            for region in US, EU:
                w.webs[region].set("ok")
            w.until(lambda: "loss" in w.holds(US), False, 90)
            assert "a policy sends users there" in w.problem("FleetStandbyUp")["detail"]
            w.say("stop")
            w.until(lambda: w.count(EU), 0)
            w.webs[EU].set("stopped")


@long
def test_a_size_that_was_learned_at_a_low_load_holds_and_orders_nothing(clusters):
    with standalone(clusters, before=lambda w: w.report(rps=120, load=0.21)) as w:
        w.until(lambda: ("capacity" in w.holds(US), w.column("floor")), (True, [4] * 3))


def test_reports_beat_the_configured_size_and_full_servers_stay(clusters):
    with standalone(clusters, before=lambda w: w.report(rps=DEMAND, load=0.95), types=[{"name": "pod", "units": 400}]) as w:
        w.until(lambda: (w.column("floor"), "saturated" in w.holds(US)), ([29] * 3, True))  # 20 pods at 95 % carry 94 each, not 400
        assert "configured for 400" in w.problem("CapacityDiffers")["detail"]
        w.until(lambda: w.ctl("capacity").startswith("No"), True)


def test_a_count_is_not_written_past_its_owner(clusters):
    with standalone(clusters) as w:
        aim_hpa(w, US, kind="deployment")
        aim_hpa(w, EU, kind="Rollout", apiVersion="argoproj.io/v1alpha1")
        assert "eu-west: nothing is written to Deployment" in w.say("start", code=5)
        aim_hpa(w, EU, kind="Deployment", apiVersion="apps/v1")
        w.until(lambda: w.column("floor"), [27] * 3)
        w.say("start")
        w.until(w.floors, [27] * 3)


@long
def test_a_deleted_autoscaler_hands_the_count_over_only_with_a_start(clusters):
    with standalone(clusters) as w:
        w.start()
        clusters[EU].wish(w.space, "www", 40)
        w.until(lambda: w.count(EU), 40)
        w.delete_hpa(EU)
        assert "no longer controls the replica count" in w.problem("FleetNotKept")["detail"]
        w.looks(6, EU)
        assert w.count(EU) == 40
        w.say("start")
        w.until(lambda: (w.count(EU), w.problems("FleetNotKept")), (27, []))


@long
def test_a_loss_passes_a_rival_and_a_region_that_is_down_is_scaled(clusters):
    with cluster_world(clusters) as w:
        for _ in range(2):
            w.until(w.floors, [27] * 3)
            clusters[EU].patch(HPAS, w.space, "www", {"spec": {"minReplicas": 2}})
        w.problem("FleetFloorPutBack")
        w.webs[US].set("stopped")
        w.until(lambda: w.floors()[1] >= 29, True)
        w.say("scale", "--min", "50", "--region", US)
        assert w.floors()[0] == 50
        clusters[US].fail(500, 1000, "PATCH")
        said = w.say("scale", "--min", "60", "--region", US, code=5)
        assert "NOT reached" in said and "500" in said


@long
def test_an_operator_has_a_quota_read_again(clusters):
    def quota(w):
        clusters[EU].add(w.space, {"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "q"}, "spec": {"hard": {"pods": "30"}}})
    with standalone(clusters, before=quota) as w:
        w.start()
        w.looks(2, EU)
        assert w.column("ceiling")[1] == 30
        clusters[EU].patch("resourcequotas", w.space, "q", {"spec": {"hard": {"pods": "80"}}})
        w.say("scale", "--min", "45", "--region", EU)
        w.until(lambda: w.floors()[1], 45)


@long
@pytest.mark.parametrize("mix", [None, {"spot_max": 0.4}])
def test_a_dry_run_names_the_mix_that_will_be_written(mix):
    with fleet(mix=mix) as w:
        w.until(lambda: "mix" in [r["word"] for r in w.regions()[US]["reasons"]], True)
        assert ("In us-east, the mix replaces your instance types and spot share: " in w.say("start", "--dry-run")) == bool(mix)


@long
def test_a_stop_that_gives_nothing_back_says_so_and_goes_on_trying(clusters):
    with standalone(clusters) as w:
        w.start()
        clusters[EU].fail(500, 1000, "PATCH")
        said = w.say("stop", code=5)
        assert "In eu-west: " in said and "500" in said and US not in said and w.floors() == [2, 27, 2]
        clusters[EU].faults.clear()
        w.until(w.floors, [2] * 3, 90)


@long
def test_a_standby_at_zero_starts_when_the_primary_is_lost_with_its_nodes(clusters):
    with cluster_world(clusters, before=pilot_lights, starts=False, capacity={"survive": "none"}) as w:
        w.until(lambda: (w.column("floor"), w.column("ready")), ([24, None, None], [20, 0, 0]))
        w.say("start")
        w.webs[US].set("stopped")
        for node in w.cluster.nodes[2:]:
            node.kill()
        w.until(lambda: (w.count(EU) >= 20, w.count(AP)), (True, 0), 60)
