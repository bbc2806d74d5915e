# SPDX-License-Identifier: Apache-2.0
"""Fleets on a standalone node with three Kubernetes stand-ins. The numbers: fleet_world.py."""
import datetime
import hashlib
import itertools
import json
import pathlib
import time

import pytest

from fleet_world import AP, DEFAULTS, DEMAND, EU, US, kubes, standalone
from harness import wait_for
from kube_store import BUFFERS, HPAS
from lengths import long, one_in
from openapi import fits_openapi

FLOOR = 'gtm_fleet_floor{fleet="www",region="eu-west"}'


@pytest.fixture(scope="module", name="clusters")
def fixture_clusters():
    with kubes(buffers=True) as made:
        yield made


def in_steps(orders):
    return all(b > a or a - b <= max(1, a // 10) for a, b in itertools.pairwise(orders))


def test_from_advice_to_floors_a_loss_and_back(clusters):
    with standalone(clusters) as w:
        w.until(lambda: (w.column("floor"), w.column("ready")), ([27] * 3, [20] * 3))
        assert "* floor   survive         27  its share when" in w.ctl("fleet", "why", "www")
        assert "gtm writes nothing" in w.ctl("fleet", "show", "www")
        assert w.ctl("fleet", "list").splitlines()[1].split()[:6] == ["www", "advice", US, "1790", "27", "survive"]
        assert "us-east 2 → 27" in w.ctl("fleet", "start", "www", "--dry-run")
        w.ctl("fleet", "start", "www", code=2)  # no terminal, no --yes
        assert "is in dry-run mode" in w.say("pause", code=5) and "is not scaling" in w.say("scale", "--max", code=5)
        assert FLOOR not in w.node.metrics() and w.floors() == [2] * 3 and not w.orders(US)

        w.say("start", "--reason", "game day")
        w.until(lambda: (w.floors(), w.column("ready")), ([27] * 3, [27] * 3))
        assert w.node.metrics()[FLOOR] == 27 and w.regions()[EU]["starts"]["burst"]["count"] == 1
        assert not [p for p in w.node.get("/problems").items if p["name"].startswith(("Fleet", "Kind"))]
        for reply in w.node.get("/fleets"), w.node.get("/fleets/www"):
            fits_openapi(reply)

        w.webs[US].set("stopped")
        w.until(lambda: min(w.floors()[1:]) >= 29, True)  # the 29 itself can come and go between two looks
        w.until(lambda: "loss" in w.holds(EU), True)
        assert w.orders(EU)[:2] in ([27, 29], [27, 35]) and w.orders(US) == [27]

        assert "own minimum replicas are written back" in w.say("stop")
        w.until(w.floors, [2] * 3)
        assert FLOOR not in w.node.metrics()
        audit = [(e["verb"], e["why"]) for e in w.node.get("/audit").items if e["subject"] == "fleet/www"]
        assert audit == [("fleet start", "game day"), ("fleet stop", None)]


def test_a_minimum_that_was_derived_from_gtms_is_reported(clusters):
    with standalone(clusters) as w:
        w.start()
        w.until(lambda: w.column("ready"), [27] * 3)
        clusters[EU].patch(HPAS, w.space, "www", {"spec": {"minReplicas": 26}})
        assert "with 26, which now counts as your own minimum instead of 2" in w.problem("FleetMinimumRaised")["detail"]
        w.say("start")
        w.until(lambda: w.problems("FleetMinimumRaised"), [])


@long
def test_down_in_steps_and_not_while_anything_is_wrong(clusters):
    with standalone(clusters) as w:
        w.report(rps=DEMAND, ms=20)
        w.start()
        for args in (), ("--min", "-1"), ("--min", "1", "--max"), ("--min", "9" * 30), ("--clear", "--for", "1h"):
            w.say("scale", *args, code=2)
        for body in {"min": 5}, {"min": 1.5, "until": "2099-01-01T00:00:00Z"}, {"clear": True, "region": "mars"}, {"max": False}:
            assert w.node.post("/fleets/www/scale", body).status == 400
        assert "us-east 27 → 35" in w.say("scale", "--min", "35", "--region", US, "--reason", "launch")
        w.until(w.floors, [35, 27, 27])
        assert w.regions()[US]["binds"] == "operator"

        w.ctl("automation", "pause", "--yes", "--reason", "test")
        w.say("scale", "--clear")
        w.until(lambda: w.holds(US), ["automation"])
        w.looks(4)
        w.report(rps=DEMAND, ms=200)
        w.until(lambda: "latency" in w.holds(US), True)
        w.ctl("automation", "resume", "--yes")
        w.looks(4)
        assert w.floors() == [35, 27, 27]

        w.report(rps=DEMAND, ms=20)
        w.until(w.floors, [27] * 3)
        assert w.orders(US) == [27, 35, 32, 29, 27]


@long
def test_silence_lowers_nothing(clusters):
    """No figures, and 0 everywhere at once."""
    with standalone(clusters) as w:
        w.start()
        for figures in one_in(2, ({"rps": 0}, {"rps": "NaN"})):
            w.report(**figures)
            w.until(lambda: w.column("demand_is"), ["silent" if figures["rps"] == 0 else "stale"] * 3)
            w.looks(4)
            assert w.holds(EU) == ["doubt"] and w.floors() == [27] * 3


@long
def test_a_ceiling_is_named_and_an_emergency_goes_up_to_it(clusters):
    with standalone(clusters, most={US: 20, EU: 20, AP: 40}) as w:
        w.start((20, 20, 34))
        assert w.problem("FleetCeiling")["detail"] == "us-east: HPA maximum 20, needed 27 when ap-south is lost"
        w.say("scale", "--max")
        w.until(w.floors, [20, 20, 40])
        clusters[US].patch(HPAS, w.space, "www", {"spec": {"maxReplicas": 50}})
        w.until(lambda: (w.floors()[0], w.problems("FleetCeiling")[1:]), (50, []))


def test_start_refuses_with_the_call_and_the_right(clusters):
    with standalone(clusters, scaling={"min": 2, "max": 90}) as w:
        assert f"HPA {w.space}/www controls the replica count, and `scaling` would control it too" in w.say("start", code=5)
        reader = clusters[EU].user("reader", w.space, [{"apiGroups": ["*"], "resources": ["*"], "verbs": ["get", "list"]}])
        ways = {region: kube.provider(reader if region == EU else "") for region, kube in clusters.items()}
        for provider, words in (({"in": ways}, ("eu-west: PATCH", "403", "patch")),
                                ({"in": ways, "object": "deployments/nope"}, (": GET", "404")), ({}, ("us-east: ", "kubernetes"))):
            w.node.write("cluster.yaml", w.intent(provider=provider))
            w.ctl("reload")
            said = w.say("start", code=5)
            assert all(word in said for word in words), said
            w.until(lambda: w.column("floor"), [27] * 3)  # advice goes on
        assert w.problem("FleetProviderFailing") and w.floors() == [2] * 3
        w.ctl("fleet", "why", "nope", code=4)


@long
def test_a_provider_that_throttles_is_left_alone_as_told(clusters):
    with standalone(clusters) as w:
        w.start()
        times = []
        clusters[US].fail(429, 2, "PATCH", retry_after=2, before=lambda: times.append(time.monotonic()))
        clusters[EU].fail(500, 1000, "PATCH")
        assert "In us-east the minimum is set. In eu-west the minimum is NOT reached yet" in w.say("scale", "--min", "30", code=5)
        w.say("scale", "--min", "30", "--region", US)  # it is there already
        w.until(w.floors, [30, 27, 30])
        assert times[1] - times[0] >= 2 and "500" in w.regions()[EU]["trouble"] and "orders" in w.holds(EU)
        assert len(w.orders(EU)) <= 3 + (time.monotonic() - times[0]) // 2, "never a loop"


@long
def test_what_serves_is_counted(clusters):
    """A provider says yes and does nothing; the others take the room."""
    with standalone(clusters, capacity={"tiers": {"warm": "1s", "burst": "3s"}}) as w:
        clusters[US].store.room = 20
        w.until(lambda: w.column("floor"), [27] * 3)
        w.say("start")
        late = w.problem("FleetLate")
        assert late["severity"] == "critical" and late["detail"].startswith("us-east: only 20 of 27 replicas serve")
        w.until(w.floors, [27, 34, 34])
        clusters[US].store.room = 1000
        w.until(lambda: w.problems("FleetLate"), [])


@long
def test_warm_room_runs_hot_until_it_is_there(clusters):
    with standalone(clusters, capacity={"hot_share": 0.5}) as w:
        clusters[US].store.warm_delay_s = 3600
        w.until(lambda: w.column("warm_floor"), [4] * 3)
        w.say("start")
        w.until(w.floors, [27, 23, 23])
        assert [b["spec"]["replicas"] for key, b in clusters[EU].store.objects.items() if key[0] == BUFFERS] == [4]
        assert in_steps(w.orders(EU)) and not w.problems("FleetProviderFailing")


@long
def test_schedules_and_an_event(clusters):
    """Both schedules have fired; the later one holds."""
    now = datetime.datetime.now(datetime.timezone.utc)
    there = now + datetime.timedelta(hours=5, minutes=30)
    schedules = [{"cron": f"0 {(there.hour - back) % 24} * * *", "timezone": "Asia/Kolkata", "min": least} for back, least in ((1, 30), (2, 90))]
    events = [{"name": "sale", "at": f"{now + datetime.timedelta(minutes=4):%FT%TZ}", "for": "1h", "factor": 2}]
    with standalone(clusters, schedules=schedules, events=events) as w:
        clusters[AP].store.room = 30
        w.start((54, 54, 54))
        floors = {r["word"]: r["replicas"] for r in w.regions()[US]["reasons"] if r["kind"] == "floor"}
        assert (floors["schedule"], floors["event"], w.regions()[US]["binds"]) == (30, 54, "event")
        w.report(rps=DEMAND * 1.5)  # the event's own users are not multiplied again
        w.until(lambda: (w.column("demand"), w.column("ready")), ([DEMAND * 1.5] * 3, [54, 54, 30]))
        w.looks(2)
        short, = w.problems("FleetEventShort")
        assert short["severity"] == "critical" and "ap-south: 30 replicas serve, but event sale" in short["detail"]
        assert w.floors() == [54] * 3

        week = w.node.get("/fleets/www/schedule")
        fits_openapi(week)
        daily = [row for row in week.items if row["min"] == 30]
        assert len(daily) == 7 and all(row["local"].endswith(":00") and ":30:00" in row["at"] for row in daily)
        assert "event sale: begins" in w.ctl("fleet", "schedule", "www")


def stored_mode(node, **changes):
    """Returns the fleet's mode from the store of a stopped node, after these changes to it."""
    path = node.dir / "data" / "state.jsonl"
    head, *records = map(json.loads, path.read_text().splitlines())
    record = next(r for r in records if r["key"] == "capacity/word/www")
    mode = {**json.loads(record["value"]), **changes}
    if changes:
        record["value"] = json.dumps(mode)
        body = "".join(json.dumps(r) + "\n" for r in records)
        head["sha256"] = hashlib.sha256(f"{head['format']} {head['revision']} {head['keys']}\n{body}".encode()).hexdigest()
        path.write_text(json.dumps(head) + "\n" + body)
    return mode


@long
def test_notice_raises_the_floor_at_once(clusters):
    """With a program as the provider. Before that: the floor as a metric, a mode that a later version has set, and a pause that
    outlives a restart."""
    with standalone(clusters, provider={"kind": "metric"}) as w:
        w.until(lambda: w.column("floor"), [27] * 3)
        w.say("start")
        assert w.node.metrics()[FLOOR] == 27
        w.say("pause")
        w.report(rps=DEMAND * 2)
        w.until(lambda: (w.column("demand"), w.holds(EU)), ([DEMAND * 2] * 3, ["paused"]))
        assert w.node.metrics()[FLOOR] == 27
        w.report(rps=DEMAND)

        folder = pathlib.Path(w.node.dir / "programs")
        folder.mkdir(0o755)
        (folder / "fleet").write_text(f"""#!/bin/sh
cd {w.node.dir}
[ "$1" = order ] && echo "$2" >"floor.$GTM_REGION"
n=$(cat "floor.$GTM_REGION" 2>/dev/null || echo 27)
echo "{{\\"floor\\": $n, \\"ready\\": 27, \\"leaving\\": $(cat "leaving.$GTM_REGION" 2>/dev/null || echo 0)}}"
""")
        (folder / "fleet").chmod(0o755)
        w.node.write("node.yaml", w.node.node_text + f"exec_dir: {folder}\n")
        w.node.write("cluster.yaml", w.intent(provider={"kind": "exec", "program": "fleet"}))
        w.node.stop()
        later = stored_mode(w.node, v=2)
        w.node.start()
        for command in ["start"], ["start", "--dry-run"], ["scale", "--clear"], ["stop"]:
            said = w.say(*command, code=5)
            assert "a later version of gtm has set the mode of www" in said and "delete" not in said
        hint = w.problem("FleetNotKept")["hint"]
        assert "Upgrade this node" in hint and "fleet start" not in hint
        w.node.stop()
        assert stored_mode(w.node) == later
        stored_mode(w.node, v=1)
        w.node.start()
        assert w.node.get("/fleets/www").item["mode"] == "paused"
        w.say("start")
        w.node.write(f"leaving.{EU}", "5")
        w.until(lambda: w.column("floor_there"), [27, 32, 27])


@long
def test_the_size_of_a_replica_is_learned(clusters):
    with standalone(clusters, types=None, lower={"after": "10m", "every": "1s"}) as w:
        wait_for(lambda: w.holds(US) == ["unknown"], "no size")
        w.say("start")
        assert w.problem("FleetDemandUnknown") and w.floors() == [2] * 3
        for region, web in w.webs.items():
            web.report = lambda r=region: {"rps": DEMAND, "load": DEMAND / 100 / clusters[r].ready(w.space, "www")}
        w.until(w.floors, [27] * 3, 120)
        w.looks(40)
        assert all(w.orders(r) in ([27], [24, 27]) for r in clusters) and w.column("aim") == [27] * 3  # 24: before the others had learned


@pytest.mark.parametrize("capacity, minimum", [(DEFAULTS, 35), ({**DEFAULTS, "buffer": "22%"}, 33), ({"survive": None, "margin": "10%"}, 30)])
def test_a_scaling_target_alone_keeps_its_buffer_after_a_loss(clusters, capacity, minimum):
    with standalone(clusters, capacity=capacity) as w:
        w.until(lambda: (w.column("floor"), w.column("binds")), ([minimum] * 3, ["survive"] * 3))
        assert w.node.get("/capacity").item["survive"] == "any_region" and w.problem("RegionLossNotCovered")


def test_without_the_split_the_neighbour_is_ready_for_all(clusters):
    with standalone(clusters, capacity={"survive": "none"}) as w:
        w.until(lambda: w.column("floor"), [24] * 3)
        assert "at once, if a region is lost: us-east 38" in w.ctl("fleet", "why", "www")
