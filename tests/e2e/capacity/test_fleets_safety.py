# SPDX-License-Identifier: Apache-2.0
"""What must not shrink a fleet, grow it without end, or write where nobody said so. The numbers: fleet_world.py."""
import datetime

from cost_world import FLEET, UNITS, fleet
from fleet_world import AP, DEMAND, EU, US, fixture_clusters, standalone  # noqa: F401
from lengths import long

TIERS = {"tiers": {"warm": "1s", "burst": "3s"}}


def reload(w, text):
    w.node.write("cluster.yaml", text)
    w.ctl("reload", "--allow-mass-delete")


def details(w, name):
    return [p["detail"] for p in w.problems(name)]


@long
def test_another_object_waits_for_another_start(clusters):
    with standalone(clusters) as w:
        w.start()
        clusters[EU].deployment(w.space, "db", 3)
        clusters[EU].hpa(w.space, "db", 3, 100)
        ways = {region: kube.provider() for region, kube in clusters.items()}
        ways[EU]["object"] = "deployments/db"
        reload(w, w.intent(provider={"in": ways}))
        w.until(lambda: w.column("ready")[1] != 27, True)
        w.say("scale", "--min", "30", code=5)
        w.until(w.floors, [30, 27, 30])
        w.looks(2, EU)
        assert clusters[EU].floor(w.space, "db") == 3
        assert "eu-west: gtm writes nothing, because scaling was not started" in w.problem("FleetNotKept")["detail"]
        assert "eu-west stays as it is" in w.say("stop", "--dry-run")
        w.say("start")
        w.until(lambda: (clusters[EU].floor(w.space, "db"), w.problems("FleetNotKept")), (30, []))


@long
def test_what_is_removed_while_it_acts_is_named(clusters):
    with standalone(clusters) as w:
        w.start()
        text = (w.node.dir / "cluster.yaml").read_text()
        reload(w, w.intent(provider={"in": {r: clusters[r].provider() for r in (US, EU)}}, regions=[US, EU]))
        assert ["ap-south" in detail for detail in details(w, "FleetNotKept")] == [True]
        reload(w, "".join(line for line in text.splitlines(True) if not line.startswith("fleets:")))
        left, = w.problems("FleetNotKept")
        assert left["subject"] == "fleet/www" and "was removed" in left["detail"] and "its last minimum stays" in w.node.log_text()
        reload(w, text)
        w.say("stop")
        w.until(lambda: (w.floors(), w.problems("FleetNotKept")), ([2] * 3, []))


@long
def test_an_absurd_load_is_unknown(clusters):
    with standalone(clusters) as w:
        w.start()
        w.webs[EU].report = lambda: {"rps": 60000}
        w.until(lambda: "unknown" in w.holds(EU), True)
        w.looks(4)
        assert w.floors() == [27] * 3 and "ten times" in w.ctl("fleet", "why", "www")
        assert "ten times" in w.problem("FleetDemandUnknown")["detail"]


@long
def test_a_late_region_still_follows_what_is_needed(clusters):
    """One replica never comes, which must not freeze the floor; nor must a number that was mistyped stay for ever."""
    with standalone(clusters, capacity=TIERS) as w:
        w.start()
        clusters[US].store.room = 27
        w.say("scale", "--min", "33", "--region", US)
        w.problem("FleetLate")
        w.say("scale", "--min", "36", "--region", US)
        w.until(w.floors, [36, 27, 27])
        w.say("scale", "--clear")
        w.until(lambda: (w.floors(), w.problems("FleetLate")), ([27] * 3, []))


@long
def test_a_quota_that_is_cut_stops_nothing():
    with fleet(types=[{"name": "pod", "units": 100}], mix=None, prices=None) as w:
        w.until(lambda: w.column("floor"), [27] * 3)
        w.say("start")
        w.until(lambda: w.column("ready"), [27] * 3)
        w.provider.sites[US]["ceilings"] = [{"what": "quota", "replicas": 10}]
        w.until(lambda: w.column("ceiling")[0], 10)
        w.say("scale", "--min", "36", "--region", AP)  # its way down is the time in which nothing must happen
        w.until(lambda: w.column("floor_there")[2] >= 36, True)
        w.say("scale", "--clear")
        w.until(lambda: w.column("floor_there"), [27] * 3)


@long
def test_the_provider_metric_needs_types(clusters):
    with standalone(clusters, provider={"kind": "metric"}, types=None) as w:
        w.report(rps=DEMAND, load=0.5)
        w.until(lambda: (w.column("demand"), w.holds(US)), ([DEMAND] * 3, ["unknown"]))
        w.say("start")
        w.until(lambda: "give `types` with `units`" in w.ctl("fleet", "why", "www"), True)
        assert not [name for name in w.node.metrics() if name.startswith("gtm_fleet_floor")]
        reload(w, w.intent(provider={"kind": "metric"}))
        w.until(lambda: w.node.metrics().get('gtm_fleet_floor{fleet="www",region="eu-west"}'), 27)


@long
def test_a_mix_with_scaling_and_an_event():
    """All rooms at once: what is ordered always adds up to the floor, carries any loss, and comes back to the plan."""
    scaling = {"min": 2, "max": 200, "target": {"load": 0.7}, "down": {"stabilize": "1s"}}
    sale = {"name": "sale", "at": f"{datetime.datetime.now(datetime.timezone.utc):%FT%TZ}", "for": "1h", "factor": 2}
    with fleet(scaling=scaling) as w:
        def units():
            sites = list(w.provider.sites.values())
            if any(site["floor"] != sum(p["count"] for p in site.get("pools", [])) for site in sites):
                return 0
            each = [sum(UNITS[p["type"]] * p["count"] for p in site["pools"]) for site in sites]
            return sum(each) - max(each)

        w.wait("in_force")
        w.say("start")
        w.until(lambda: 3 * DEMAND <= units() < 5 * DEMAND, True)
        assert {"mix", "scaling"} <= {r["word"] for r in w.regions()[US]["reasons"]}
        url = f"http://{w.provider.server_address[0]}:{w.provider.server_port}/"
        reload(w, w.intent(provider={"kind": "webhook", "url": url}, scaling=scaling, events=[sale], **FLEET))
        w.until(lambda: units() >= 6 * DEMAND, True)
        reload(w, w.intent(provider={"kind": "webhook", "url": url}, scaling=scaling, **FLEET))
        w.until(lambda: 3 * DEMAND <= units() < 5 * DEMAND, True)


class NeverReplaces(dict):
    """A site of cost_world.provide that takes any count, and goes on with the type that it has."""

    def update(self, floor, **_):
        super().update(floor=floor, ready=floor, pools=[{"type": "a.small", "spot": False, "count": floor}])


@long
def test_a_mix_of_greater_types_shrinks_nothing_that_is_not_replaced():
    with fleet() as w:
        w.until(lambda: min(w.column("per_replica")) > 150, True)
        for region in US, EU, AP:
            w.provider.sites[region] = NeverReplaces()
            w.provider.sites[region].update(floor=30)
        w.say("start")
        w.until(lambda: (w.column("aim"), w.column("ready")), ([27] * 3, [27] * 3))
