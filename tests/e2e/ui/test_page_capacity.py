# SPDX-License-Identifier: Apache-2.0
"""The view Capacity in Chromium, in front of a standalone gtmd whose servers report their load; and an alert's acknowledgement."""
import contextlib

import pytest
from selenium.webdriver.common.keys import Keys

import fleet_world
from browser import LOOKS, chromium, opened
from harness import WEB_PORT, ZONE, address, cluster, gtmd, wait_for
from lengths import LONG, long
from room_world import Loaded, fill, intent

ADDRESSES = [address(n) for n in (11, 12, 13)]
ZONES = {"example.com.zone": ZONE}
NODE = "ui: {actions: true}\n"
ANSWER = ".one-loss h2"
AGAIN_S = 40  # the view reads its figures every 15 s


@pytest.fixture(scope="module")
def page():
    with chromium() as browser:
        yield browser


@contextlib.contextmanager
def servers(kind=Loaded):
    with contextlib.ExitStack() as stack:
        yield [stack.enter_context(contextlib.closing(kind(at))) for at in ADDRESSES]


def fit(node):
    return (node.get("/capacity").json.get("item") or {}).get("fit")


def test_a_loss_is_chosen_by_keys_and_answered(page):
    with servers() as webs, gtmd(intent(ADDRESSES, ttl="30s"), zones=ZONES) as node:
        fill(webs, 80, 70, 60)
        wait_for(lambda: fit(node) == "short", "the table knows", every_s=0.2)
        with opened(page, node):
            page.heading(r"There is not enough headroom for the loss of .*\.")
            page.tab_to("us-east")
            page.press(Keys.ENTER)
            page.sees(r"^Without us-east, 5 % of the load does not fit at first; 5 % still does not fit after 5 min\.$", "#answered")
            assert page.text(ANSWER) == page.text("#answered") and page.focused() == "us-east" and "lose=us-east" in page.driver.current_url
            page.sees(r"At once .*ap-south own \d+/s, moved in \d+/s, short by \d+/s .*us-east if lost no traffic", ".moments")
            page.sees(r"us-east does not fit 105 % short by 100/s", ".losses")
            page.sees(r"us-east 800/s 800/s 1,000/s 80 % learned", ".sites")
            page.sees("Scaling targets None is configured.*Costs No prices are set", ".folded")
            assert "fleets:" not in page.text("main"), "an empty section takes one line"
            page.click("Scaling targets", "summary")
            page.click("Costs", "summary")
            page.sees(r"^fleets: \[\{name: www.* \| prices: \{replica: 0\.05\}$", "[open] .to-add code")
            page.look("capacity-short", LOOKS if LONG else ["phone"])
            assert page.texts(".failed") == []


@long
def test_from_no_line_over_unknown_to_a_lost_region(page):
    with servers() as webs, gtmd(intent(ADDRESSES, capacity="", ttl="30s"), zones=ZONES) as node, opened(page, node):
        page.heading("Capacity planning is not set up")
        page.look("capacity-empty")
        node.write("cluster.yaml", intent(ADDRESSES, capacity=page.text(".blank .to-add code"), ttl="30s"))
        assert node.post("/reload").status == 200
        page.heading(r"It is unknown whether there is headroom for a region loss\.")
        page.sees("it is unknown whether the capacity is enough", ANSWER)
        page.sees("us-east unknown unknown unknown", ".sites")
        assert page.texts(".filling") == [] and "0/s" not in page.text("main")
        page.look("capacity-unknown")

        fill(webs, 60, 60, 60)
        page.heading(r"There is headroom for the loss of any one region, at once\.", AGAIN_S)
        page.sees("the load fits at once", "#answered", AGAIN_S)
        webs[0].set("stopped")
        page.heading(r"us-east is not serving; there is not enough headroom for the loss of ap-south or eu-west\.", AGAIN_S)
        page.click("eu-west", ".choice button")
        page.sees(r"^Without us-east and eu-west, 44 % of the load does not fit", "#answered")
        page.sees("Loss of us-east: still measuring", ".receipts", AGAIN_S)
        page.sees("us-east not serving", ".forecasts")
        page.look("capacity-lost")
        page.click("all regions serving")
        page.sees(r"^Without eu-west, the load fits at once\.$", "#answered")
        page.go("#/capacity?pool=%3Cb%3E&lose=nowhere")
        page.sees("there is no pool '<b>'")
        page.click("All pools")
        page.sees("Without us-east and ", ANSWER)


@long
def test_a_fleet_is_started_raised_and_paused(page):
    with fleet_world.kubes() as kubes, servers(fleet_world.Server):
        w = fleet_world.World(kubes, {fleet_world.AP: 28})
        ways = {"in": {region: kube.provider() for region, kube in kubes.items()}}
        with gtmd(w.intent(provider=ways, prices={"replica": 0.05}), zones=ZONES, node=NODE) as w.node:
            w.until(lambda: w.column("floor"), [27, 27, 27])
            with opened(page, w.node):
                page.sees("www is in dry-run mode", ".mode")
                page.sees(r"ap-south 27 2 is set 20 28 HPA maximum survive", ".floors")
                page.sees("www 2,190 USD", ".costs", AGAIN_S)  # 60 replicas for 730 hours
                page.sees("at once active 81 running 2,957 USD, including 329 for the objective not demonstrated", ".curve")  # 72 without it
                page.click("Start www")
                page.sees("Dry run: gtm scales www.* us-east 2 → 27", ".dry-run")
                assert w.floors() == [2, 2, 2]
                page.look("capacity-start")
                page.confirm("Start www", "the advice was right", "www")
                page.sees("www is active.*the advice was right", ".mode")
                page.sees("Start www: gtmd has accepted the request")
                w.until(w.floors, [27, 27, 27])

                page.click("Raise the minimum replicas")
                page.fill("Replicas", "4o")
                page.sees("Enter a whole number", ".scale")
                page.fill("Replicas", "40")
                page.click("Scale www")
                page.sees(r"at least: us-east 27 → 40; eu-west 27 → 40; ap-south 27 → 28\..*fleet scale www --min 40 --for 1h", ".scale")
                page.look("capacity-scale")
                page.confirm("Scale www", "a sale", "www")
                w.until(w.floors, [40, 40, 28])
                page.sees(r"us-east 40 .*operator .*raised by \S+ until \d\d:\d\d:\d\d: a sale", ".floors")

                page.click("Pause www")  # the form for scaling still waits, since ap-south cannot reach 40
                page.sees("Dry run: The minimum replicas of www stay", ".dry-run")
                page.confirm("Pause www", "hands off", "www")
                page.sees("www is paused", ".mode")
                assert page.texts(".scale, .failed") == []


@long
def test_an_alert_is_acknowledged_under_its_problem(page):
    alerts = f'alerts: [{{wait: 1s, to: [{{webhook: "http://{ADDRESSES[0]}:{WEB_PORT}/"}}]}}]\n'
    with servers() as webs, gtmd(cluster(extra=alerts), zones=ZONES, node=NODE) as node, opened(page, node, "overview"):
        webs[1].set("stopped")
        page.click("Acknowledge", ".problems button")
        page.sees("Dry run: the alert would not be repeated", ".dry-run")
        page.look("acknowledge")
        page.confirm("Acknowledge", "on it", page.sees(r"To confirm, type (\w+)", ".typed")[1])
        page.sees(r"^Acknowledged by \S+, \d\d:\d\d:\d\d: on it$", ".acknowledged")
        assert [a["acknowledged"]["reason"] for a in node.get("/alerts").item["alerts"] if a["acknowledged"]] == ["on it"]
        assert page.run("return document.activeElement.className") == "act", "the focus stays"
