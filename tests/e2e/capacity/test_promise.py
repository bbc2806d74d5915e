# SPDX-License-Identifier: Apache-2.0
"""`gtmctl capacity promise` on a running gtmd: prices, receipts, transfer."""
import json

from fleet_world import AP, EU, US, cluster_world, kubes, standalone
from harness import ZONE, address, gtmd, wait_for
from lengths import long
from openapi import check, check_problem
from room_world import USERS, fill, intent, loaded

PRICES = {"replica": 0.1, "currency": "EUR", "transfer_per_gb": 0.02, "bytes_per_request": 50000}


def promise(node):
    return check(node.get("/capacity/promise"), "CapacityPromise")


def newest(node, **like):
    return next((r for r in promise(node)["receipts"][:1] if like.items() <= r.items()), None)


def test_prices_ceilings_and_a_measured_start():
    with kubes() as clusters, standalone(clusters, most={US: 30, EU: 30, AP: 30}, prices=PRICES) as w:
        w.start()
        service = wait_for(lambda: [s for s in promise(w.node)["services"] if s["promises"][1]["shown"] == "kept"], "a start", every_s=0.2)[0]
        assert [(p["hot"], p["per_month"], p["in_force"]) for p in service["promises"]] == [(72, 5256, False)] * 3 + [(81, 5913, True)]
        assert [p["shown"] for p in service["promises"]] == [None, "kept", "never", "never"]
        seen = w.ctl("capacity", "promise", "-o", "wide")
        assert "HPA maximum 30, needed 36" in seen and "5256 to 5913" in seen and "No results yet" in seen, seen
        assert "EUR/h" in w.ctl("capacity")
        check_problem(w.node.get("/capacity/promise?pool=shop"), 404, "notfound")


def test_a_loss_and_an_evacuation_leave_receipts():
    fleets = [{"name": "www", "pool": "www", "provider": {"kind": "metric"}, "prices": PRICES}]
    text = intent([address(n) for n in (11, 12, 13)], capacity="capacity: {margin: 0}", ttl="1s", more="fleets: " + json.dumps(fleets))
    with loaded(60) as servers, gtmd(text, zones={"example.com.zone": ZONE}) as node:
        def explain():
            return check(node.get(f"/explain?name=www.example.com&client={USERS[US]}"), "Explain").get("transfer")

        wait_for(lambda: node.get("/capacity").item["fit"] == "fits", "load is reported", every_s=0.2)
        at = promise(node)["at"]
        wait_for(lambda: promise(node)["at"] != at, "a second with it", every_s=0.2)
        assert explain() is None
        servers[0].set("stopped")
        wait_for(lambda: newest(node, kind="loss", region=US, verdict="open"), "the receipt opens", every_s=0.2)
        assert (explain()[0]["to"], explain()[0]["per_million_requests"]) == (EU, 1)
        fill(servers, 60, 110, 70)
        wait_for(lambda: newest(node)["kept"]["over_seconds"], "eu-west is overfilled", every_s=0.2)
        fill(servers, 60, 60, 60)
        servers[0].set("ok")
        loss = wait_for(lambda: newest(node, verdict="broken"), "the region is back", every_s=0.2)
        assert (loss["kept"]["fullest"], loss["kept"]["utilisation"]) == (EU, 1.1) and abs(loss["by"]["utilisation"] - 0.2) < 0.01

        assert node.put(f"/regions/{AP}/admin", {"state": "down"}).status in (200, 202)
        wait_for(lambda: newest(node, kind="evacuation", region=AP), "the next opens", every_s=0.2)
        node.stop()
        node.start()
        assert [(r["region"], r["id"] == loss["id"]) for r in promise(node)["receipts"]] == [(AP, False), (US, True)]


@long
def test_the_leader_dies_in_the_middle_of_a_receipt():
    with kubes() as clusters, cluster_world(clusters) as w:
        w.until(w.floors, [27] * 3, 60)
        for node in w.cluster.running():
            wait_for(lambda node=node: node.get("/capacity").item["fit"] == "fits", "every node knows", 60, 0.2)
        w.webs[US].set("stopped")

        def stored():
            return json.loads(w.cluster.etcd.get("capacity/receipts") or "{}").get("receipts", [])

        opened = wait_for(stored, "the receipt is written", 60, 0.5)[0]
        w.cluster.wait_leader().kill()
        w.webs[US].set("ok")
        wait_for(lambda: stored()[0]["ended"], "the next leader ends it", 90, 0.5)
        assert [(r["began"], r["promised"], r["unwatched_ms"]) for r in stored()] == [(opened["began"], opened["promised"], 0)]
