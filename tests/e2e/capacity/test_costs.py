# SPDX-License-Identifier: Apache-2.0
"""Prices and the instance mix: gtmctl on files, and a standalone node whose provider is a webhook that starts what it is told."""
import contextlib
import json
import pathlib
import shutil
import subprocess

import pytest

import gtmctl
import harness
from cluster_harness import REGIONS, gtm_cluster
from cost_world import FLEET, LIST, UNITS, Fleet, ctl, fleet, intent
from fleet_world import DEFAULTS, DEMAND, EU, US, Server, World
from harness import BUILD, ZONE
from lengths import long
from openapi import fits_openapi

SOLVER = BUILD / "bin" / "gtm-solve"
EMPTY_PLAN = '{"format": 1, "bound": 0, "plan": {"regions": []}}'


@pytest.fixture(name="files")
def fixture_files(tmp_path):
    load = "region,requests_per_s\n" + "".join(f"{r},{DEMAND}\n" for r in REGIONS)
    for name, text in {"cluster.yaml": intent(), "example.com.zone": ZONE, "list.csv": LIST, "prices.csv": LIST, "load.csv": load}.items():
        (tmp_path / name).write_text(text)
    return tmp_path


def test_import_takes_what_is_wanted_or_nothing(files):
    (files / "list.csv").write_text(LIST.replace(",", ";").replace("0.", "0,") + "far;z.huge;2;8;0;0\n", encoding="utf-16", newline="\r\n")
    take = ("fleet", "catalog", "import", files / "list.csv", "--write", files / "prices.csv")
    assert "has 9 rows" in ctl(*take, "-f", files / "cluster.yaml")
    good = (files / "prices.csv").read_text()
    assert f"\n{US},b.small,,2,8,,,0.035,0.11\n" in good
    refused = ctl(*take, code=1)
    assert "list.csv:14: z.huge in far has a price of 0" in refused and "--skip-zero" in refused
    assert "no matching price for the region 'mars'" in ctl(*take, "--regions", f"{US},aws/mars", code=1)
    assert (files / "prices.csv").read_text() == good
    assert "2 prices of 0 were left out" in ctl(*take, "--skip-zero")


def test_a_wrong_catalogue_is_refused_but_not_what_the_release_took(files):
    (files / "prices.csv").write_text(LIST[:-20])
    assert "prices.csv:13:1: error: 2 fields" in ctl("validate", "-f", files / "cluster.yaml", code=1)
    assert "nothing was sent" in ctl("--socket", files / "none", "apply", "-f", files / "cluster.yaml", "--yes", code=1)
    (files / "prices.csv").write_text("m5.xlarge 0.192\n")
    assert "will have no instance mix" in ctl("validate", "-f", files / "cluster.yaml")
    (files / "prices.csv").unlink()
    assert "will have no instance mix" in ctl("validate", "--standalone", "-f", files / "cluster.yaml")
    assert "a cluster refuses this" in ctl("validate", "-f", files / "cluster.yaml", code=1)


def test_a_mix_from_files_and_its_ways_out(files):
    ask = ("fleet", "mix", "www", "-f", files / "cluster.yaml", "--load", files / "load.csv", "--exit-code")
    mix = json.loads(ctl(*ask, "-o", "json"))["item"]["mix"]
    assert mix["cheapest"]["by"] == "solver" and mix["cheapest"]["gap"] <= 0.01 and mix["proposals"][0]["to"] == "c.small"
    units = [sum(UNITS[p["type"]] * (p["on_demand"] + p["spot"]) for p in r["pools"]) for r in mix["cheapest"]["regions"]]
    assert sum(units) - max(units) >= 3 * DEMAND
    (files / "cluster.yaml").write_text(intent(mix={"quotas": {EU: {"vcpu": 20}}}))
    assert f"{EU}: a quota of 48 on-demand vCPUs instead of 20" in ctl(*ask, code=9)


def both_answers(files):
    """The mix, the service of `capacity promise`, and its promise in force."""
    given = ("-f", str(files / "cluster.yaml"), "--load", str(files / "load.csv"), "-o", "json")
    mix, promise = (json.loads(gtmctl.run(*ask, *given).out)["item"] for ask in (("fleet", "mix", "www"), ("capacity", "promise")))
    return mix["mix"], promise["services"][0], next(p for p in promise["services"][0]["promises"] if p["in_force"])


@pytest.mark.parametrize("capacity, left", [({}, 3), (DEFAULTS, 3.9), ({"margin": "40%"}, 5), ({"survive": "none"}, 2.6)])
def test_a_promise_costs_what_its_mix_costs(files, capacity, left):
    (files / "cluster.yaml").write_text(intent(capacity=capacity, mix={"spot_max": 0.4, "owned": {US: {"a.large": 2}}}))
    mix, _, promise = both_answers(files)
    units = [r["units"] for r in mix["cheapest"]["regions"]]
    assert mix["cheapest"]["by"] == "solver" and left <= (sum(units) - max(units)) / DEMAND < left * 1.1
    assert promise["per_month"] == pytest.approx(mix["cheapest"]["per_month"], rel=0.01)


def test_a_month_of_a_series(files):
    rows = (f"2026-03-02 {h:02}:{m}0,{r},{DEMAND * (4 if h < 6 and m else 1)}\n" for h in range(24) for m in (0, 3) for r in REGIONS)
    (files / "load.csv").write_text("time,region,rps\n" + "".join(rows))
    mix, service, _ = both_answers(files)
    assert mix["series"] == {"per_month": pytest.approx(mix["cheapest"]["per_month"] * 7 / 16, rel=0.06), "hours": 24, "step_hours": 1}
    assert service["series"] == pytest.approx(mix["series"], rel=0.02)
    (files / "cluster.yaml").write_text(intent(mix=None))
    _, service, _ = both_answers(files)
    assert service["series"]["per_month"] == pytest.approx((323 + 3 * 81) / 4 * 73) and "fleet mix is left out" in service["text"]


def test_prices_from_files_follow_the_utilisation(files):
    (files / "cluster.yaml").write_text(intent(mix=None).replace("addresses:", "capacity: {requests_per_s: 4000}, addresses:"))
    (files / "load.csv").write_text("region,rps,utilisation\n" + "".join(f"{r},1800,0.9\n" for r in REGIONS))
    mix, _, promise = both_answers(files)
    assert promise["hot"] == 162  # at 50 a replica, not 100
    assert sum(UNITS[p["type"]] * p["on_demand"] for r in mix["cheapest"]["regions"] for p in r["pools"]) >= 16200


def test_the_solver_refuses_what_is_no_problem():
    for text, why in ((b"", b"the problem"), (b'{"format": 2}', b"one version"), (b" " * (5 << 20), b"octets")):
        ran = subprocess.run([SOLVER], input=text, capture_output=True, timeout=30, check=False)
        assert (ran.returncode, ran.stdout) == (2, b"") and why in ran.stderr


def test_a_mix_from_advice_to_orders():
    with fleet() as w:
        plan = w.wait("in_force")
        counts = [sum(p["on_demand"] + p["spot"] for p in r["pools"]) for r in plan["regions"]]
        w.until(lambda: w.column("floor"), counts)
        assert not w.spot(US)
        w.say("start")
        w.until(lambda: w.cost()["efficiency"], 1)
        assert w.cost()["actual_per_month"] == plan["per_month"] and w.spot(US)["a.small"]
        fits_openapi(w.node.get("/fleets/www/mix"))
        assert "efficiency 100 %" in w.ctl("fleet", "mix", "www") and "USD" in w.ctl("fleet", "mix")
        w.until(lambda: w.node.metrics().get('gtm_fleet_cost_efficiency{fleet="www"}'), pytest.approx(1))

        changed = w.mix("changed_at")
        w.node.write("prices.csv", LIST.replace("0.110", "0.010"))
        w.wait("why", lambda why: "once a day" in why)
        assert w.mix("changed_at") == changed and w.cost()["efficiency"] < 0.7

        w.provider.closed = ["a.small"]
        w.until(lambda: "a.small" in w.spot(US), False)
        w.wait("in_force", lambda now: not any(p["spot"] for p in now["regions"][0]["pools"] if p["type"] == "a.small"))
        w.report(rps=2 * DEMAND)
        w.wait("in_force", lambda now: sum(r["units"] for r in now["regions"]) >= 9 * DEMAND)

        w.webs[EU].set("stopped")
        w.wait("waits")
        assert w.mix("in_force") and w.mix("changed_at") == changed


@long
def test_the_mix_follows_the_measured_size_and_the_promise_follows_the_mix():
    with fleet(types=FLEET["types"][:2]) as w:
        first = w.wait("in_force")
        w.until(lambda: w.node.get("/capacity/promise").item["services"][0]["promises"][3]["per_month"], pytest.approx(first["per_month"], abs=1))
        w.report(rps=DEMAND / 2, load=0.895)  # 20 instances carry 50 each
        plan = w.wait("in_force", lambda now: all(r["units"] == 50 * sum(p["on_demand"] + p["spot"] for p in r["pools"]) for r in now["regions"]))
        assert plan["per_month"] == pytest.approx(first["per_month"], rel=0.06)


def test_types_without_units_are_learned_by_their_vcpus():
    """A vCPU serves 50. Large instances run at first, and the mix replaces them."""
    def units(region):
        return sum(UNITS[p["type"]] * p["count"] for p in w.provider.sites[region]["pools"])

    def planned(plan):
        return [r["units"] for r in plan["regions"]] == [sum(UNITS[p["type"]] * (p["on_demand"] + p["spot"]) for p in r["pools"])
                                                         for r in plan["regions"]]

    with fleet(types=[{"name": name} for name in UNITS], mix={"spot_max": 0.4, "churn_max": 1},
               running=[{"type": "a.large", "spot": False, "count": 20}]) as w:
        for region, web in w.webs.items():
            web.report = lambda r=region: {"rps": DEMAND, "load": DEMAND / units(r)} if r in w.provider.sites else {}
        plan = w.wait("in_force")
        sizes = [r["units"] for r in plan["regions"]]
        assert planned(plan) and 3 * DEMAND <= sum(sizes) - max(sizes) < 3.3 * DEMAND
        w.until(lambda: w.column("floor"), [sum(p["on_demand"] + p["spot"] for p in r["pools"]) for r in plan["regions"]])
        w.say("start")
        w.until(lambda: [units(r) for r in REGIONS], sizes)
        assert w.spot(US)
        w.until(lambda: [s["capacity"]["hot"] for s in w.node.get("/capacity").item["services"][0]["sites"]], pytest.approx(sizes, rel=0.05), 8)


def test_without_the_running_types_only_the_replica_is_learned():
    with fleet(types=[{"name": name} for name in UNITS]) as w:
        w.report(rps=DEMAND, load=DEMAND / 2000)
        w.until(lambda: w.column("per_replica"), [pytest.approx(100)] * 3)
        w.wait("waits", lambda why: "the types that the provider reports" in why)
        assert w.mix("in_force") is None


def test_sizes_are_stated_for_all_types_or_none(files):
    check, mix = ("validate", "-f", files / "cluster.yaml"), ("fleet", "mix", "www", "-f", files / "cluster.yaml", "--load", files / "load.csv")
    (files / "cluster.yaml").write_text(intent(types=[{"name": "a.small", "units": 100}, {"name": "a.large"}]))
    assert "give it for all, or for none" in ctl(*check, code=1)
    (files / "cluster.yaml").write_text(intent(types=[{"name": "a.small"}, {"name": "a.large"}]))
    assert "warning" not in ctl(*check) and "gtmd learns it" in " ".join(ctl(*mix, code=1).split())
    (files / "prices.csv").write_text(LIST.replace("a.large,8,", "a.large,,"))
    assert "give that type `vcpu`" in " ".join(ctl(*check).split())


@long
def test_a_mix_that_nobody_orders_is_not_priced_as_running():
    with fleet(mix=None, types=[{"name": "b.small", "units": 100}, {"name": "a.large", "units": 400}]) as w:
        w.wait("in_force")
        w.until(lambda: [r["replica_per_hour"] for r in w.cost()["regions"]], [0.11] * 3)


@pytest.fixture(name="solver")
def fixture_solver(tmp_path, monkeypatch):
    """gtmd runs from a folder of its own, in which the test says what gtm-solve is."""
    (tmp_path / "bin").mkdir()
    shutil.copy(BUILD / "bin" / "gtmd", tmp_path / "bin")
    monkeypatch.setattr(harness, "BUILD", tmp_path)

    def put(script):
        (tmp_path / "new").write_text(f"#!/bin/sh\n{script}\n")
        (tmp_path / "new").chmod(0o755)
        (tmp_path / "new").replace(tmp_path / "bin" / "gtm-solve")
    yield put
    (tmp_path / "bin" / "gtmd").unlink()


def test_without_a_solver_greedy_and_with_a_liar_the_last_plan(solver):
    with fleet() as w:
        plan = w.wait("in_force")
        assert w.mix("cheapest")["by"] == "greedy" and w.mix("cheapest")["gap"] is None
        assert w.problem("SolverFailed")["severity"] == "note"
        solver(f"echo '{EMPTY_PLAN}'")
        w.node.write("prices.csv", LIST.replace("0.390", "0.380"))
        w.wait("fault", lambda fault: "its plan breaks a rule" in fault)
        assert [r["pools"] for r in w.mix("in_force")["regions"]] == [r["pools"] for r in plan["regions"]]
        assert w.problem("SolverFailed")["severity"] == "warning"


@long
def test_a_solver_that_hangs_or_crashes(solver, tmp_path):
    solver(f"echo $$ >{tmp_path}/pid; exec sleep 600")
    with fleet() as w:
        w.until(lambda: w.column("floor"), [27, 27, 27])
        assert w.mix("in_force") is None
        w.wait("in_force")
        assert w.mix("fault") and not pathlib.Path("/proc", (tmp_path / "pid").read_text().strip()).exists()
        solver("exit 70")
        w.node.write("prices.csv", LIST.replace("0.390", "0.380"))
        w.wait("fault", lambda fault: "70" in fault)
        assert w.mix("why") == "the last accepted plan stays"


def test_no_catalogue_stops_nothing_and_a_budget_lowers_nothing():
    with fleet(catalogue=None, capacity={"budget_per_month": 100}) as w:
        assert "prices.csv" in w.problem("PricesUnusable")["detail"]
        w.until(lambda: w.column("floor"), [27, 27, 27])
        assert w.cost()["actual_per_month"] is None
        fits_openapi(w.node.get("/fleets/www/mix"))
        w.node.write("prices.csv", LIST)
        assert "more than the budget" in w.problem("MixImpossible")["detail"]
        assert "4380 a month" in w.problem("BudgetExceeded")["detail"]
        assert w.column("floor") == [27, 27, 27] and not w.problems("PricesUnusable")


def test_replicas_have_a_price_and_room_goes_where_it_is_cheap():
    with fleet(types=[{"name": "pod", "units": 100}], mix=None, prices={"replica": 0.05, "in": {EU: {"replica": 0.5}}}) as w:
        w.until(lambda: w.column("floor"), [30, 24, 30])
        w.until(lambda: w.cost()["actual_per_month"], 20 * 0.6 * 730)
        assert w.cost()["plan_per_month"] == (60 * 0.05 + 24 * 0.5) * 730 and w.cost()["mix"] is None
        fits_openapi(w.node.get("/costs"))


@long
def test_the_catalogue_travels_and_a_new_leader_goes_on_from_the_mix():
    with gtm_cluster(apply=False, nodes=1) as c, contextlib.ExitStack() as stack:
        for region in REGIONS:
            c.webs[region].close()
            stack.enter_context(contextlib.closing(Server(c.place.web(region))))
        text = World({}).intent([c.place.web(r) for r in REGIONS], provider={"kind": "metric"}, **FLEET)
        c.apply(text, zones={"example.com.zone": ZONE, "prices.csv": LIST})
        leader, w = c.wait_leader(), Fleet(None)
        w.node = next(node for node in c.running() if node is not leader)
        plan, solved = w.wait("in_force"), w.mix("at")
        assert w.mix("cheapest")["by"] == "solver"
        leader.kill()
        w.wait("at", lambda at: at != solved)
        assert w.mix("in_force") == plan
