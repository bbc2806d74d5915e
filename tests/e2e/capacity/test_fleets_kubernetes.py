# SPDX-License-Identifier: Apache-2.0
"""A fleet in a cluster of gtm, against the real kube-apiserver and its controllers. Each region is a namespace.

us-east and eu-west run under an HPA, and ap-south is a standby at zero. A replica carries 600 requests a second, so the 1,790 of a region fill three.
"""
import json
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

import kube_clusters
from fleet_world import AP, DEMAND, EU, REGIONS, US, cluster_world
from kube import autoscaler, workload
from kube_store import HPAS
from lengths import long

pytestmark = pytest.mark.skipif(not kube_clusters.HAVE_REAL, reason="no kube-apiserver on PATH: deploy/install-deps --tools")


@pytest.fixture(name="k")
def fixture_k(tmp_path):
    """Its pods become ready, as if there were kubelets."""
    def run_pods():
        while not done.wait(0.5):
            for region in REGIONS:
                k.run_pods(region)

    done = threading.Event()
    with kube_clusters.real(tmp_path) as k, ThreadPoolExecutor() as pool:
        for region in REGIONS:
            k.must("POST", "/api/v1/namespaces", {"metadata": {"name": region}})
            k.create(region, workload("www", 0 if region == AP else 3))
        for region in US, EU:
            k.create(region, autoscaler("www", 3, 30))
        kubelets = pool.submit(run_pods)
        try:
            yield k
        finally:
            done.set()
        kubelets.result()


@long
def test_regions_and_nodes_are_lost_and_the_users_values_come_back(k):
    def minimums():
        return [*(k.read(HPAS, region, "www")["spec"]["minReplicas"] for region in (US, EU)), k.read("deployments", AP, "www")["spec"]["replicas"]]

    def standby_is_down(w):
        w.webs[AP].report = lambda: {"rps": 0}
        w.webs[AP].set("stopped")

    ways = {region: {**k.provider(k.user(f"gtm-{region}", region, kube_clusters.RULES)), "namespace": region} for region in REGIONS}
    with cluster_world({}, before=standby_is_down, starts=False, node="\n", provider={"in": ways}, capacity={"survive": "none"},
                       types=[{"name": "pod", "units": 600}]) as w:
        w.until(lambda: (w.column("floor"), w.column("ready")), ([5, 5, None], [3, 3, 0]), 120)
        w.say("start")
        w.until(lambda: (minimums(), w.column("ready")), ([5, 5, 0],) * 2, 90)

        w.webs[EU].set("stopped")
        w.until(lambda: w.column("serves")[1], False)
        w.webs[US].report = lambda: {"rps": 2 * DEMAND}
        w.until(lambda: minimums()[0] >= 8, True)

        assert w.regions()[US]["node"] == f"{US}-1"
        w.cluster[f"{US}-1"].kill()
        w.until(lambda: w.regions()[US]["node"], f"{US}-2")
        w.say("scale", "--min", "12", "--region", US)
        assert minimums()[0] == 12

        w.webs[US].set("stopped")
        w.until(lambda: w.column("ready")[2] >= 8, True, 90)
        w.webs[AP].report = lambda: {"rps": 2 * DEMAND}
        w.webs[AP].set("ok")
        w.until(lambda: w.webs[AP].at in w.ctl("explain", "first.example.com", "--client", "192.0.2.0/24").split("answer ")[-1], True)
        assert not w.problems("FleetFloorPutBack") and not w.problems("FleetProviderFailing")

        w.say("stop")
        assert minimums() == [3, 3, 0]
        left = [k.read(resource, region, "www")["metadata"].get("annotations") for resource, region in ((HPAS, US), (HPAS, EU), ("deployments", AP))]
        assert "gtm/" not in json.dumps(left)
