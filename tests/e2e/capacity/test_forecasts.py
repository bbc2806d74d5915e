# SPDX-License-Identifier: Apache-2.0
"""Ahead of the load, with a real Prometheus: signals, the monitor, scaling, forecasts; and what needs no gtmd."""
import contextlib
import datetime
import json
import math
import signal
import time
import zoneinfo

import pytest
import yaml

from cluster_harness import REGIONS, Cluster, Etcd
from fleet_world import AP, EU, US, Server, World, fixture_clusters  # noqa: F401
from gtmctl import printed as ctl
from handovers import replace
from harness import ZONE, address, cluster, gtmd, health_of, wait_for, webs
from lengths import long
from node_steps import problems
from openapi import fits_openapi
from prometheus import WEBS, forecasts, front, listed, prometheus

ZONES = {"example.com.zone": ZONE}


@pytest.fixture(scope="module", name="prom")
def fixture_prom():
    with prometheus() as made:
        yield made


def of(region, value):
    return f'label_replace(vector({value}), "region", "{region}", "", "")'


# --- signals ---

def test_what_is_not_one_number_is_unknown_and_says_why(prom, tmp_path):
    unknown = {"absent": "no series", "vector(0/0)": "NaN", "vector(1/0)": "+Inf", "vector(-1)": "negative", "sum(": "parse error",
               f"{of(US, 1)} or {of(EU, 1)}": "2 series", "absent[5m]": "matrix"}
    (tmp_path / "token").write_text("\ufeffsesame-open\r\n")
    (tmp_path / "wrong").write_text("barley\n")
    with front(prom, tmp_path) as guarded:
        secured = {"prometheus": guarded.url, "query": "7", "ca": str(guarded.ca), "token": {"file": str(tmp_path / "token")}}
        signals = [{"name": f"s{i}", "prometheus": prom.url, "query": query} for i, query in enumerate(unknown)] + [
            {"name": "good", "prometheus": prom.url + "/", "query": "vector(0.25) + 1 # & more"},
            {"name": "each", "prometheus": prom.url, "region_label": "region",
             "query": f'{of("us-east-1", 3)} or {of("mars", 4)} or {of(EU, 5)} or label_replace({of(EU, 6)}, "pod", "b", "", "")'},
            {"name": "away", "prometheus": f"http://{prom.address}:19099", "query": "1"},
            {"name": "secured", **secured},
            {"name": "refused", **secured, "token": {"file": str(tmp_path / "wrong")}},
            {"name": "no-token", **secured, "token": {"file": str(tmp_path / "none")}},
            {"name": "untrusted", **{k: v for k, v in secured.items() if k != "ca"}}]
        text = cluster(extra=f"signals: {json.dumps(signals)}\n").replace(f"name: {US},", f"name: {US}, cloud: aws/us-east-1,", 1)
        with webs(*WEBS) as (web, *_), gtmd(text, zones=ZONES) as node:
            wait_for(lambda: web.requests > 8, "more than a second has passed")
            assert not guarded.asked, "nothing uses them"
            got = listed(node)
            fits_openapi(node.get("/signals"))
            assert not problems(node, "SignalUnknown") and "sesame" not in node.log_text()
    assert (got["good"], got[f"each/{US}"], got["secured"]) == (1.25, 3, 7)
    for name, word in {**{f"s{i}": word for i, word in enumerate(unknown.values())}, f"each/{EU}": "several", f"each/{AP}": "no series",
                       "away": "no answer", "refused": "HTTP 401", "no-token": "/none", "untrusted": "certificate"}.items():
        assert word in str(got[name]), (name, got[name])


def test_pushed_numbers_age_and_zeros_everywhere_are_not_believed():
    signals = "signals: [{name: queue}, {name: brief, max_age: 1s}, {name: asked, prometheus: 'http://" + address(230) + ":19099', query: up}]\n"
    with gtmd(cluster(extra=signals), zones=ZONES) as node:
        assert "would be 9" in ctl(node, "signal", "push", "queue", "9", "--dry-run")
        assert "nothing was pushed" in listed(node)["queue"]
        for args, code in ((("queue", "NaN"), 2), (("queue", "1,5"), 2), (("nope", "1"), 4), (("queue/mars", "1"), 4), (("asked", "1"), 6)):
            ctl(node, "signal", "push", *args, code=code)
        assert node.post("/signals/queue", {"value": -1}).status == 400
        fits_openapi(node.post("/signals/queue", {"value": 0, "region": US}))
        assert listed(node)[f"queue/{US}"] == 0
        ctl(node, "signal", "push", f"queue/{EU}", "0")
        assert "0 at once" in listed(node)[f"queue/{US}"]
        ctl(node, "signal", "push", f"queue/{AP}", "1200")
        ctl(node, "signal", "push", "brief", "2")
        wait_for(lambda: "max_age" in str(listed(node)["brief"]), "it is too old", every_s=0.3)
        assert [listed(node)[f"queue/{r}"] for r in REGIONS] == [0, 0, 1200]


def test_a_monitor_believes_only_numbers(prom, tmp_path):
    def errors(*values):
        prom.show(*(f'errors{{at="{a}",name="www-{r}"}} {v}' for a, r, v in zip(WEBS, REGIONS, values)))

    errors(0, 0.5, 0)
    (tmp_path / "token").write_text("sesame-open\n")
    with front(prom, tmp_path) as guarded:
        monitor = {"name": "web", "kind": "prometheus", "prometheus": guarded.url, "query": 'errors{at="{address}",name="{endpoint}"}', "above": 0.1,
                   "interval": "500ms", "timeout": "1s", "token": {"file": str(tmp_path / "token")}, "tls": {"ca": str(guarded.ca)}}
        text = "".join(f"  - {json.dumps(monitor)}\n" if "kind: http" in line else line for line in cluster().splitlines(True))
        with gtmd(text, zones=ZONES) as node:
            def evidence():
                return [c["evidence"] for c in node.get("/health").items if c["monitor"] == "web"]

            wait_for(lambda: list(health_of(node).values()) == ["up", "down", "up"], "the bound decides")
            assert "Prometheus says 0.5, which is above 0.1" in evidence()
            errors()
            for mode, word in ("ok", "no series"), (502, "HTTP 502"), ("hang", "no answer"):
                guarded.mode, before = mode, len(guarded.asked)
                wait_for(lambda word=word, before=before: all(word in e for e in evidence()) and len(guarded.asked) > before + 9, word, every_s=0.1)
                assert list(health_of(node).values()) == ["up", "down", "up"] and problems(node, "CheckNotMade")
            node.write("named.yaml", text.replace(address(231), "prometheus.example.com"))
            assert "checks resolve no names" in ctl(None, "validate", "-f", str(node.dir / "named.yaml"), code=1)


# --- fleets ---

@contextlib.contextmanager
def standalone_with(w, intent):
    """Its servers report 1,000 requests a second in each region: 12 replicas."""
    with contextlib.ExitStack() as stack:
        w.webs = {r: stack.enter_context(contextlib.closing(Server(at))) for r, at in zip(REGIONS, WEBS)}
        w.report(rps=1000)
        w.node = stack.enter_context(gtmd(intent, zones=ZONES))
        yield


def fleet_intent(w, signals, **fleet):
    ways = {"in": {region: kube.provider() for region, kube in w.kubes.items()}}
    return w.intent(provider=ways, **fleet) + f"signals: {json.dumps(signals)}\n"


def test_scaling_follows_prometheus_and_unknown_lowers_nothing(prom, clusters):
    """Complaints 1 to 4."""
    def cpu(*values, errors=0):
        prom.show(f"errors {errors}", *(f'cpu{{region="{r}"}} {v}' for r, v in zip(REGIONS, values)))

    def counts():
        return w.column("wanted")

    def held(text):
        w.until(lambda: text in w.ctl("fleet", "why", "www"), True)
        w.looks(3)
        assert counts() == [30, 20, 20]

    w = World(clusters)
    for kube in clusters.values():
        kube.store = type(kube.store)()
        kube.deployment(w.space, "www", 20)
    cpu(0.7, 0.7, 0.7)
    signals = [{"name": "cpu", "prometheus": prom.url, "query": "cpu", "region_label": "region", "interval": "1s"},
               {"name": "errors", "prometheus": prom.url, "query": "errors", "interval": "1s"}]
    scaling = {"min": 18, "max": 30, "target": {"cpu": 0.7}, "down": {"stabilize": "1s"}}
    with standalone_with(w, fleet_intent(w, signals, scaling=scaling, symptoms=["errors"], capacity={"survive": "none"})):
        w.until(lambda: w.column("floor"), [20] * 3)
        w.say("start")
        cpu(1.4, 0.7, 0.7)
        w.until(counts, [30, 20, 20])
        cpu()
        held("cpu is unknown: the query gives no series")
        assert w.problem("SignalUnknown")["subject"] == "signal/cpu" and w.node.metrics()['gtm_signal_known{signal="cpu"}'] == 0
        cpu(0, 0, 0)
        held("0 at once")
        cpu(0.7, 0.1, 0.7)
        w.until(counts, [30, 18, 20])
        cpu(0.1, 0.1, 0.1, errors=5)
        w.until(lambda: "symptom" in w.holds(AP), True)
        w.looks(3)
        assert counts() == [30, 18, 20] and "errors rises" in w.ctl("fleet", "why", "www")


def test_a_surge_is_neither_above_the_bound_nor_stable(clusters):
    def shown():
        us = forecasts(w.node)[US]
        return us["word"], us["demand"], min(ahead["bound"] or 0 for ahead in us["ahead"]) >= (us["demand"] or 1)

    w = World(clusters)
    for kube in clusters.values():
        kube.wish(w.space, "www", 100)
    with standalone_with(w, fleet_intent(w, [], capacity={"load": {"pool": "www", "verified": True}})):
        w.until(shown, ("stable", 1000, True))
        w.report(rps=3000)
        w.until(shown, ("prepare", 3000, True), 15)
        assert "has surged" in forecasts(w.node)[US]["text"]
        assert w.node.metrics()[f'gtm_forecast_demand_bound{{pool="www",region="{US}",ahead="5m"}}'] >= 3000


def demand_query(now_s):
    """A function of the time, so that Prometheus has 16 days: days, 25 % a month, and thrice as much each day from 5 minutes after now on."""
    jump = f"((time() - {now_s // 300 * 300 + 300}) % 86400 + 86400) % 86400"
    value = f"1000 * 1.25 ^ ((time() - {now_s}) / 2592000) * (1 + 2 * ({jump} > bool 0) * ({jump} <= bool 7200))"
    each = " or ".join(of(region, 1) for region in REGIONS)
    return f"({each}) * ({value}) and on() vector(time()) > {now_s - 16 * 86400}"


def test_a_forecast_advises_then_raises_and_outlives_a_restart(prom, clusters):
    """Complaint 22."""
    w = World(clusters, most={US: 40, EU: 100, AP: 100})
    wait_for(lambda: time.time() % 300 < 270, "this slot lasts long enough", 40, 0.5)
    with front(prom) as way:
        signals = [{"name": "demand", "prometheus": way.url, "query": demand_query(int(time.time())), "region_label": "region", "interval": "1s"}]

        def intent(**forecast):
            return fleet_intent(w, signals, forecast={"demand": "demand", **forecast}, capacity={"survive": "none", "buffer": 0})

        def reason():
            return [(r["advice"], r["replicas"] > 29) for r in w.regions()[EU]["reasons"] if (r["kind"], r["word"]) == ("demand", "forecast")]

        with standalone_with(w, intent()):
            w.until(lambda: [bool(f["growth"]) and f["growth"]["days_known"] > 14 for f in forecasts(w.node).values()], [True] * 3)
            w.until(lambda: (reason(), w.column("floor")), ([(True, True)], [12] * 3))
            us = forecasts(w.node)[US]
            assert (us["word"], us["standing"], us["basis"]) == ("urgent", "advises", "weeks") and us["raises_from"]
            assert abs(us["ahead"][1]["expected"] - 3000) < 60 and abs(us["growth"]["per_month"] - 0.25) < 0.01
            assert "HPA maximum" == us["ceiling"]["is"] and abs(us["ceiling"]["days"] - 30 * math.log(4 / 3, 1.25)) < 3
            assert "HPA maximum in about" in w.problem("CapacityRunsOut")["detail"]
            w.until(lambda: forecasts(w.node)[US]["survive"] is not None, True)
            fits_openapi(w.node.get("/capacity/forecast?pool=www&history=true"))
            assert "urgent" in ctl(w.node, "capacity", "forecast")
            assert w.node.metrics()[f'gtm_forecast_demand{{pool="www",region="{US}",ahead="30m"}}'] > 2900

            assert w.node.stop() == 0
            way.mode = 503
            w.node.write("cluster.yaml", intent(advise_for="0s"))
            w.node.start()
            w.until(reason, [(False, True)])
            w.until(lambda: min(w.column("floor")) > 31, True)
            assert forecasts(w.node)[US]["history_days"] > 13.9 and "HTTP 503" in w.problem("ForecastLimited")["detail"]


@long
def test_more_pools_than_are_forecast_outlive_a_hand_over(prom):
    """Pages of the store, and the bound."""
    with front(prom) as way, webs(*WEBS):
        endpoints = [{"name": r, "region": r, "addresses": [a]} for r, a in zip(REGIONS, WEBS)]
        pools = [f"p{i}" for i in range(180)]
        intent = yaml.safe_load(cluster())
        intent["pools"] += [{"name": p, "monitors": ["web"], "endpoints": endpoints} for p in pools]
        intent["policies"] += [{"name": p, "pool": p, "steer": "nearest"} for p in pools]
        intent["zones"][0]["names"] += [{"name": p, "types": ["A"], "policy": p} for p in pools]
        intent["signals"] = [{"name": "demand", "prometheus": way.url, "query": demand_query(int(time.time())), "region_label": "region"}]
        intent["fleets"] = [{"name": p, "pool": p, "forecast": {"demand": "demand"}} for p in pools[-150:]]
        with gtmd(json.dumps(intent), zones=ZONES) as node:
            def known():
                return sum(f["history_days"] > 13.9 for f in node.get("/capacity/forecast").items)

            wait_for(lambda: known() == 450, "all fleets know their past", 90, 0.5)
            assert "31 more are not" in problems(node, "ForecastLimited")[0]["detail"]
            way.mode = 503
            replace(node, 30)
            wait_for(lambda: node.ready() and known() == 450, "so does the next process", 90, 0.5)


def test_a_new_leader_has_the_history_and_the_pushed_numbers(prom):
    with front(prom) as way, Etcd(members=1) as etcd, Cluster(nodes=1, etcd=etcd) as c:
        signals = [{"name": "demand", "prometheus": way.url, "query": demand_query(int(time.time())), "region_label": "region"}, {"name": "queue"}]
        etcd.ctl("put", f"/gtm/v1/ahead/www/{US}", '{"slots": {"end": 5, "values": "!"}}')
        c.apply(cluster(addresses=[c.place.web(r) for r in c.regions],
                        extra=f"signals: {json.dumps(signals)}\nfleets: [{{name: www, pool: www, forecast: {{demand: demand}}}}]\n"))
        wait_for(lambda: all([f["history_days"] > 13.9 for f in forecasts(n).values()] == [True] * 3 for n in c.nodes), "all know the past", 40, 0.2)
        old = c.wait_leader()
        ctl(old, "signal", "push", "queue", "12")
        since = forecasts(old)[US]["raises_from"]
        way.mode = 503
        old.stop(signal.SIGTERM)
        new = wait_for(lambda: next((n for n in c.nodes if n is not old and problems(n, "ForecastLimited")), None), "another one leads", 40, 0.2)
        assert forecasts(new)[US]["history_days"] > 13.9 and listed(new)["queue"] == 12
        assert abs(datetime.datetime.fromisoformat(forecasts(new)[US]["raises_from"]) - datetime.datetime.fromisoformat(since)).total_seconds() < 20


# --- without gtmd ---

def test_the_calculator():
    month = json.loads(ctl(None, "capacity", "forecast", "users=250k", "requests_per_user=2,growth=25%", "storage=1TB", "-o", "json"))["items"]
    assert len(month) == 13 and (month[0]["nodes"], month[2]["users"], month[1]["storage_bytes"], month[0]["cpus"]) == (21, 390625, 1.25e12, None)
    assert "32 Gbit/s" in ctl(None, "capacity", "forecast", "users=250k", "bandwidth=64kbit")
    for wrong, word in ("user=5", "the keys"), ("users=5x", "takes a number"), ("users=1,growth=5", "5%"), ("months=3", "needs"):
        assert word in ctl(None, "capacity", "forecast", wrong, code=2)


def test_a_forecast_from_files(tmp_path):
    start = datetime.datetime(2026, 1, 5)
    rows = [(start + datetime.timedelta(minutes=30 * i), 400 * 1.2 ** (i / 48 / 30) * (1 - math.cos(i * math.pi / 24) / 4)) for i in range(48 * 30)]
    (tmp_path / "one.csv").write_text("timestamp,value\n" + "".join(f"{at},{value:.1f}\n" for at, value in rows))
    item, = json.loads(ctl(None, "capacity", "forecast", "--load", str(tmp_path / "one.csv"), "capacity=1200", "-o", "json"))["items"]
    assert item["word"] == "stable" and abs(item["ahead"][1]["expected"] - 360) < 4 and abs(item["ceiling"]["days"] - 116) < 4

    (tmp_path / "each.csv").write_text("time,region,requests_per_s\n" + "".join(f"{at},{r},{value:.1f}\n" for at, value in rows for r in REGIONS))
    (tmp_path / "cluster.yaml").write_text(cluster().replace("addresses:", "capacity: {requests_per_s: 1200}, addresses:"))
    args = "capacity", "forecast", "--load", str(tmp_path / "each.csv"), "--file", str(tmp_path / "cluster.yaml")
    items = json.loads(ctl(None, *args, "-o", "json"))["items"]
    assert [i["region"] for i in items] == list(REGIONS) and abs(items[0]["survive"]["days"] - 48) < 3
    assert "days (without" in ctl(None, *args)
    (tmp_path / "one.csv").write_text("timestamp,value\n2026-01-05 00:00:00,5\n")
    assert "not a time series" in ctl(None, "capacity", "forecast", "--load", str(tmp_path / "one.csv"), code=1)


def test_a_forecast_from_a_file_knows_the_monday_after_the_clocks_changed(tmp_path):
    def office(at):
        local = at.astimezone(zoneinfo.ZoneInfo("Europe/Berlin"))
        hour = local.hour + local.minute / 60
        return 3000 + 10000 * max(0, min(1, hour - 8, 18 - hour)) * (local.weekday() < 5)

    now = datetime.datetime(2026, 3, 30, 6, tzinfo=datetime.timezone.utc)
    times = [now + datetime.timedelta(minutes=5 * i) for i in range(-288 * 25, 1)]
    (tmp_path / "load.csv").write_text("timestamp,value\n" + "".join(f"{at:%FT%TZ},{office(at):.0f}\n" for at in times))
    (tmp_path / "cluster.yaml").write_text(cluster(extra="fleets: [{name: www, pool: www, forecast: {timezone: Europe/Berlin}}]\n"))
    args = "capacity", "forecast", "--load", str(tmp_path / "load.csv"), "-o", "json"
    for zone in ("timezone=Europe/Berlin",), ("--file", str(tmp_path / "cluster.yaml")):
        assert abs(json.loads(ctl(None, *args, *zone))["items"][0]["ahead"][1]["expected"] - 8000) < 100
    assert "timezone takes" in ctl(None, *args, "timezone=Europe/Atlantis", code=2)
