# SPDX-License-Identifier: Apache-2.0
"""The load from signals and per replica, figures that are questioned, and the margin. The numbers: fleet_world.py."""
import contextlib
import json

import pytest

from cluster_harness import REGIONS, gtm_cluster
from cost_world import ctl
from fleet_world import AP, DEMAND, EU, US, World, fixture_clusters, standalone  # noqa: F401
from harness import NO_RULES, ZONE, address, cluster, gtmd, wait_for, webs
from lengths import long
from openapi import fits_openapi
from prometheus import prometheus


def intent(signals, load, **kw):
    return cluster(extra=f"signals: {json.dumps(signals)}\ncapacity: {json.dumps({'survive': 'any_region', 'load': load})}\n", **kw)


@contextlib.contextmanager
def plain(signals, load):
    """Web servers that report nothing."""
    with webs(*(address(11 + i) for i in range(3))) as servers, gtmd(intent(signals, load), zones={"example.com.zone": ZONE}) as node:
        w = World({})
        w.node, w.webs = node, dict(zip(REGIONS, servers))
        yield w


def says(w, text):
    wait_for(lambda: text in w.node.get("/capacity").item["text"], text, 40, 0.2,
             shown=lambda: w.ctl("capacity"))


def sites(node, key):
    return [site[key] for site in node.get("/capacity").item["services"][0]["sites"]]


def test_prometheus_alone_gives_the_load_and_may_be_lost_with_a_region():
    with prometheus() as prom:
        signals = [{"name": name, "prometheus": prom.url, "query": name, "region_label": "region", "interval": "1s"} for name in ("rpm", "cpu")]
        load = {"pool": "www", "requests_per_minute": "rpm", "utilisation_percent": "cpu"}
        series = [f'{name}{{region="{r}"}} {value}' for r in REGIONS for name, value in (("rpm", 36000), ("cpu", 60))]
        prom.show(*series)
        with plain(signals, load) as w:
            says(w, "Yes")
            assert sites(w.node, "load") == [600] * 3 and sites(w.node, "capacity")[0]["hot"] == pytest.approx(1000)
            prom.show(*series[:-1])
            says(w, f"Not known for pool www: a signal of capacity.load has no value for {AP}")
            assert w.problem("SignalUnknown")["subject"] == "signal/cpu"
            prom.show()
            wait_for(lambda: sites(w.node, "load") == [None] * 3, "no signal is left")
            assert sites(w.node, "demand") == [600] * 3 and not w.problems("LoadImplausible")
            w.webs[US].set("stopped")
            wait_for(lambda: max(sites(w.node, "shed")) > 0.1, "the users are split by the last figures")


def test_signals_of_one_region_and_of_one_replica():
    load = [{"pool": "www", "region": US, "requests_per_s": "us-rps", "capacity": "us-most"},
            {"pool": "www", "requests_per_s": "rps", "capacity": "size", "replicas": "pods", "per_replica": True}]
    with plain([{"name": name, "max_age": "10m"} for name in ("us-rps", "us-most", "rps", "size", "pods")], load) as w:
        for name, value in {"us-rps": 500, "us-most": 800, "rps": 50, "size": 100, f"pods/{EU}": 10, f"pods/{AP}": 12}.items():
            w.ctl("signal", "push", name, str(value))
        says(w, "one number for all regions")
        for region in EU, AP:
            w.ctl("signal", "push", f"rps/{region}", "50")
        says(w, "Yes")
        assert sites(w.node, "load") == [500, 500, 600] and [c["hot"] for c in sites(w.node, "capacity")] == [800, 1000, 1200]
        fits_openapi(w.node.get("/capacity"))


@long
def test_every_node_of_a_cluster_knows_the_load():
    with gtm_cluster() as c:
        c.apply(intent([{"name": "cpu", "max_age": "10m"}], {"pool": "www", "utilisation": "cpu"}, addresses=[c.place.web(r) for r in c.regions]))
        w = World({})
        for value, answer in ("60", "looks like a percentage"), ("0.6", "Yes"):
            for w.node, region in zip(c.nodes, REGIONS):
                w.ctl("signal", "push", f"cpu/{region}", value)
            for w.node in c.nodes:
                says(w, answer)


def test_one_pod_does_not_speak_for_its_region(clusters):
    def pods(w):
        w.report(rps=50, load=0.5)
        w.delete_hpa(US)
        clusters[US].patch("deployments", w.space, "www", {"spec": {"replicas": 100}})

    with standalone(clusters, before=pods, types=None) as w:
        says(w, f"Not known for pool www: the 100 replicas in {US} report only 50")
        assert "per_replica: true" in w.problem("LoadImplausible")["detail"]
        assert "per_replica" in w.ctl("capacity", "simulate", "--lose", US, "--exit-code", code=9)
        assert w.ctl("capacity", "promise").startswith("Not known")
        ways = {"in": {region: kube.provider() for region, kube in clusters.items()}}
        w.node.write("cluster.yaml", w.intent(provider=ways, types=None).replace(NO_RULES.rstrip(), ""))
        w.ctl("reload", "--allow-mass-delete")
        assert "implausible" in w.ctl("region", "drain", US, "--dry-run")
        w.node.write("cluster.yaml", w.intent(provider=ways, types=None, capacity={"load": {"pool": "www", "per_replica": True}}))
        w.ctl("reload", "--allow-mass-delete")
        says(w, "would be at 175 %")
        assert sites(w.node, "load") == [5000, 1000, 1000] and not w.problems("LoadImplausible")


@long
def test_a_fleet_is_not_shrunk_to_the_load_of_one_pod(clusters):
    def pods(w):
        w.report(rps=50)
        w.delete_hpa(US)

    with standalone(clusters, before=pods) as w:
        w.until(lambda: (w.column("ready"), w.holds(US)), ([20] * 3, ["doubt"]))
        w.say("start")
        w.looks(6)
        assert w.count(US) == 20


@long
def test_a_fleet_keeps_the_margin_and_its_own_growth_is_no_load(clusters):
    capacity = {"margin": "20%", "load": {"pool": "www", "per_replica": True}}
    with standalone(clusters, before=lambda w: w.report(rps=DEMAND / 20), capacity=capacity) as w:
        w.start([34] * 3)  # 1.5 × 1790 ÷ 0.8
        says(w, "Yes")
        w.looks(3)
        assert w.floors() == [34] * 3 and sites(w.node, "load") == [DEMAND] * 3


@pytest.mark.parametrize("load, error", [
    ({"pool": "www", "requests_per_s": "sum"}, "give the signal a 'region_label'"),
    ({"pool": "www", "requests_per_s": "nothing"}, "'nothing'"),
    ({"pool": "nothing", "region": "mars"}, "'mars'"),
    ({"pool": "www", "per_replica": True}, "needs the number of replicas"),
    ({"pool": "www", "utilisation": "cpu", "utilisation_percent": "cpu"}, "in two units"),
    ([{"pool": "www"}, {"pool": "www"}], "the same pool and region")])
def test_a_source_that_cannot_work_is_refused(tmp_path, load, error):
    (tmp_path / "example.com.zone").write_text(ZONE)
    (tmp_path / "cluster.yaml").write_text(intent([{"name": "cpu"}, {"name": "sum", "prometheus": "http://127.0.0.1:9", "query": "1"}], load))
    assert error in ctl("validate", "-f", tmp_path / "cluster.yaml", code=1)
