# SPDX-License-Identifier: Apache-2.0
"""The web UI in Chromium, against the demo's three regions and its database. The tests go on from each other."""
import datetime
import json
import pathlib
import re
import time

import pytest
from selenium.webdriver.common.keys import Keys

from browser import LOOKS, chromium
from harness import wait_for
from lengths import LONG, long
from page_demo import FAR, HOME, running

IN_ORDER = True  # see lengths.py
CALM = r"All is well; every region serves its own users\."
WATCH_HEADING = """
window.headings = [];
new MutationObserver(() => headings.push([Date.now(), document.querySelector('h1').innerText]))
  .observe(document.querySelector('h1'), {subtree: true, childList: true, characterData: true});
"""


@pytest.fixture(scope="module")
def demo():
    with running() as demo:
        yield demo


@pytest.fixture(scope="module")
def page(demo):
    with chromium() as browser:
        browser.open(demo.link)
        yield browser


def items(demo, *words):
    reply = json.loads(demo.gtmctl(*words, "-o", "json"))
    return reply.get("items", reply.get("item"))


def test_before_the_first_apply(page):
    for view, heading in (("audit", "No configuration has been applied yet"), ("names", "No dynamic name yet"), ("overview", "No zone yet")):
        page.go(f"#/{view}")
        page.heading(heading)
        page.look(f"first-{view}", ["light"])
    page.sees("gtmctl apply -f cluster.yaml")


def test_every_view_on_a_calm_day(demo, page):
    demo.fill()
    page.heading(CALM, 60)
    assert "link" not in page.driver.current_url
    assert page.texts(".regions tbody th") == ["us-east", "eu-west", "ap-south"], "from west to east"
    page.sees(r"^(\d\d % \| ){2}\d\d %$", ".regions .change")
    page.sees("Nodes 6 up etcd 3 of 3 up .* You operator, breakglass", ".facts")
    page.sees("revision 2 is active operator: a database", ".events")
    page.sees("eu-west .*2 hosts up orders: primary", ".pin")
    page.look("calm")
    for view, heading, more in (
            ("Names", r"Where does a client go, and why\?", r"www\.example\.com .*nearest-www .*eu-west \d\d %"),
            ("Health", "All 3 endpoints are up", r"us-east 2 nodes eu-west 2 nodes ap-south 2 nodes.* www-eu-west .*3 of 3"),
            ("Zones", r"Zone example\.com .*", r"Name servers ns.*Records .*www\.example\.com A 5 s dynamic name, policy nearest-www"),
            ("Databases", "Database orders accepts writes", r"pg-eu epoch 1 .*no failover of orders now\?.*History of primaries epoch 1 pg-eu"),
            ("Operations", "No operation is running", "gtmctl switchover run orders --dry-run"),
            ("Capacity", "Capacity planning is not set up", r"capacity: \{survive: any_region\}"),
            ("Hosts", "All 6 hosts are up", r"leader .*etcd members 3 of 3 answer .*TLS certificates .* in \d+ days"),
            ("Audit", "Revision 2 is active on all 6 connected nodes", "chain is intact.*Changes in revision 2 .*added groups orders.*intent apply")):
        page.click(view, "nav a")
        page.heading(heading)
        page.sees(more)
        page.look(f"calm-{view.lower()}", ["light"] if view in ("Zones", "Hosts") and not LONG else LOOKS)
    origin = re.match(r"http://[^/]+/", demo.link)[0]
    assert [url for url in page.asked() if not url.startswith(origin)] == []


def test_explain_is_in_the_address(page):
    page.go("#/names?name=www.example.com&type=A&client=133.11.0.0/24")
    page.sees(r"^A client in Japan goes to ap-south, the nearest region\.$", ".answer h2")
    page.sees(r"www\.example\.com\. 5 A 127\.20\.3\.1", ".wire")
    page.fill("Client", "not an address" + Keys.ENTER)
    page.sees(r"For example: www\.example\.com", "[role=alert]")
    page.fill("Client", "12.0.0.0/24")
    page.fill("Name", "writer.orders.example.com" + Keys.ENTER)
    page.sees("goes to eu-west", ".answer h2")
    assert page.driver.current_url.endswith("#/names?name=writer.orders.example.com&type=A&client=12.0.0.0/24")


def test_a_drain_by_keyboard_alone(demo, page):
    page.open(demo.link.split("#")[0])
    page.heading(CALM)
    page.press(Keys.TAB)
    assert page.focused() == "Skip to content"
    page.press(Keys.ENTER)
    page.tab_to("ap-south")
    page.press(Keys.ENTER)
    page.tab_to("Drain ap-south")
    page.press(Keys.ENTER)
    page.sees("Dry run: 2 endpoints would get traffic, compared with 3 now.*never-empty.*one-at-a-time", ".typed")
    page.tab_to("Reason")
    page.press("works on the mains", Keys.TAB, "ap-sout", Keys.ENTER)
    assert page.texts("form button:disabled") == ["Drain ap-south"] and items(demo, "override", "list") == []
    page.look("drain")
    page.press("h", Keys.ENTER)
    page.heading(r"Users are served; ap-south is drained\.")
    page.sees(r"Also: \d\d % of users moved\.", ".verdict")
    assert [(one["key"], one["owner"], one["reason"]) for one in items(demo, "override", "list")] == [
        ("region/ap-south", "operator", "works on the mains")]
    page.sees("drained by operator: works on the mains", ".regions")
    page.tab_to("Clear the override")  # the focus has outlived the form

    page.click("us-east", ".regions button")
    page.click("Drain us-east")
    page.sees("one-at-a-time .*This action is blocked now", ".typed")
    assert page.texts(".typed input") == []
    demo.gtmctl("region", "undrain", "ap-south")
    page.sees("Reason, for the audit chain", ".typed")
    page.go("#/overview")
    page.heading(CALM)


def test_the_menu_of_a_phone(page):
    page.dress("phone")
    assert page.run("return document.querySelector('nav').offsetParent") is None
    page.click("Menu")
    page.tab_to("Overview")
    page.press(Keys.ESCAPE)
    assert page.focused() == "Menu" and page.run("return document.querySelector('nav').offsetParent") is None
    page.click("Menu")
    page.click("Health", "nav a")
    page.heading("All 3 endpoints are up")
    page.dress("light")


def test_a_revision_is_seen_and_rolled_back(demo, page):
    intent = pathlib.Path(demo.scratch, "cluster.yaml")
    intent.write_text(intent.read_text().replace("mode: auto", "mode: approve"))
    page.go("#/audit")
    demo.gtmctl("apply", "-f", str(intent), "--yes", "--reason", "a person decides")
    intent.write_text(intent.read_text().replace("ttl: 5s", "ttl: 7s"))
    demo.gtmctl("apply", "-f", str(intent), "--yes", "--reason", "longer answers")
    page.heading("Revision 4 is active on all 6 connected nodes")
    page.sees(r"Changes in revision 4 changed policies nearest-www ttl 5s → 7s.* − .*ttl: 5s.* \+ .*ttl: 7s")
    page.click("Roll back to revision 3")
    page.sees("against revision 4: changed policies nearest-www ttl 7s → 5s", ".typed")
    page.confirm("Roll back", "too long", "3")
    page.heading("Revision 5 is active on all 6 connected nodes")
    page.sees("operator breakglass intent rollback intent/5 too long", ".audit")


def test_a_region_dies_while_the_page_is_open(demo, page):
    demo.leaders_leave(FAR)
    page.go("#/overview")
    page.heading(CALM, 60)
    page.sees("by the region in the answer .*eu-west .*Replication lag, by standby .*orders/pg-", ".graphs", 60)
    page.run(WATCH_HEADING)
    killed_ms = time.time() * 1000
    demo.lose(FAR)
    page.heading(r"orders cannot be written; eu-west is out\.")
    shown_ms = next(ms for ms, text in page.run("return headings") if "eu-west is out" in text.replace("\n", " "))
    known = next(event for event in reversed(items(demo, "events")) if event["subject"] == "region/eu-west" and event["to"] == "down")
    print(f"from the kill to the heading: {shown_ms - killed_ms:.0f} ms")  # tests/bench/run page_views measures that
    assert shown_ms - datetime.datetime.fromisoformat(known["time"]).timestamp() * 1000 < 2000
    assert "eu-west is out" in page.text("#announced")
    page.sees(r"eu-west \d\d % → (0|<1) %.* seen down by 2 of 3 regions", ".regions")
    assert "up: eu-west" not in page.text(".regions")
    assert re.search(r"Down: eu-west\. \d\d.% of users go from eu-west to us-east\.", page.run("return document.querySelector('.map').ariaLabel"))
    page.sees("Decision needed: database orders accepts no writes.*Fail over writes resume on pg-.. in about.*Wait no writes for", ".decide", 60)
    page.sees("eu-west is out.*Caused by this:", ".problems")
    assert page.texts("h1 .name") == ["orders", "eu-west"], "names are set apart from prose"
    page.sees("eu-west is down", ".events")
    page.look("lost")
    for address, heading, more in (
            ("#/names?name=www.example.com&client=134.226.0.0/24", "Where.*",
             "A client in Ireland goes to us-east, because eu-west is down.*not served: its primary accepts no writes"),
            ("#/health?endpoint=www/www-eu-west", "1 of 3 endpoints is down, in eu-west", "eu-west no vote.*us-east down: .*eu-west no vote"),
            ("#/nodes", "2 of 6 hosts are down; 1 of 3 etcd members is unavailable", "down eu-west .*etcd members .*unavailable"),
            ("#/data", "Database orders accepts no writes", "pg-eu its agent does not report.*Review and decide")):
        page.go(address)
        page.heading(heading)
        page.sees(more)
        assert "eu-west is out" in page.text("#bar")
        page.look("lost-" + re.search(r"\w+", address)[0], ["phone"] if address == "#/nodes" and not LONG else LOOKS)


def test_a_failover_is_approved(demo, page):
    page.click("Review and decide")
    page.heading("Failover of orders.*: waiting for approval")
    page.sees("every acknowledged write is kept.*gtmctl operation approve .* --plan ", ".decide")
    page.look("lost-operations")
    page.confirm("Fail over orders", "eu-west will not be back soon", "orders")
    page.heading(r"Failover of orders to pg-..: done in .*", 60)
    page.sees("seal .*promote ", ".gantt")
    page.look("done-operations")
    assert any(entry["why"] == "eu-west will not be back soon" and entry["who"] == "operator" for entry in items(demo, "audit", "list"))
    page.go("#/overview")
    page.heading(r"Users are served; eu-west is out\.")
    page.sees("Last failover .* no write lost", ".figures")
    page.look("served")


@long
def test_the_region_returns_and_takes_its_primary_back(demo, page):
    demo.bring_back(FAR)
    page.heading(r"(?!.*is out)Users are served.*", 120)
    page.sees("Database orders writes outside its home region", ".problems", 60)
    wait_for(lambda: (demo.databases.item("replication").get("health"), demo.databases.item("replication").get("settled")) == ("up", True),
             "the group is whole", 60, 0.2)
    page.go("#/data")
    page.click("Switch over orders to pg-eu")
    page.confirm("Switch over orders", "home again", "orders")
    page.sees("pg-eu epoch 3", ".groups", 60)
    page.click("Show as a table")
    page.sees(r"From .*pg-.* \d\d:\d\d ", "details")
    page.look("back-data")


@long
def test_the_page_outlives_the_region_that_serves_it(demo, page):
    page.go("#/overview")
    page.heading(CALM, 60)
    demo.lose(HOME)
    page.heading(r"Users are served; us-east is out\.", 60)
    page.sees("This node (eu-west|ap-south)-", ".facts")
    page.sees("live, ", "#bar")
