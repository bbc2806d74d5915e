# SPDX-License-Identifier: Apache-2.0
"""The web UI in Chromium on a bad day of its own: nothing to show, gtmd away, no rights, too much, odd texts."""
import concurrent.futures
import contextlib
import datetime
import json
import re
import signal

import pytest
from selenium.webdriver.common.action_chains import ActionChains
from selenium.webdriver.common.by import By

from browser import chromium, gtmctl_ui
from certs import Certs
from gtmctl import printed
from harness import WEB_PORT, ZONE, Gtmd, address, cluster, gtmd, managed, wait_for, webs
from lengths import LONG, long
from resolved_world import US, Names, intent, node_with
from status_world import NAME, equip, intent as followed_intent

ZONES = {"example.com.zone": ZONE}
ACTIONS = "ui: {actions: true}\n"
WELL = r"All is well; users are served\."
MARKUP = "<img src=x onerror=\"document.title='hit'\"> &amp; </p><script>alert(1)</script> \u202eright " + "w" * 150
VIEWS = ("overview", "names", "health", "data", "operations", "drills", "capacity", "nodes", "people", "audit")


@pytest.fixture(scope="module")
def page():
    with chromium() as browser:
        yield browser


@pytest.fixture(scope="module")
def web():
    with webs(address(11), address(12), address(13)) as servers:
        yield servers


def streams(node):
    return node.metrics()["gtm_api_streams"]


def goes_stale(page, pattern):
    """That takes ten seconds or more, and each look at the browser is expensive."""
    wait_for(lambda: re.search(pattern, page.text("#bar")), pattern, every_s=0.5, shown=page.text)


def test_empty_views_say_how_to_begin(page):
    with gtmd("regions: [{name: us-east}]\n") as node, gtmctl_ui("--socket", node.socket) as link:
        page.open(link)
        for view, heading in zip(VIEWS, ("No zone yet", "No dynamic name yet", "No health checks yet", "No databases yet",
                                         "No operation is running", "No drills yet", "Capacity planning is not set up",
                                         "The host is up", "The cluster lists no people yet",
                                         "The configuration that this node has loaded is active")):
            page.go(f"#/{view}")
            page.heading(heading)
            page.look(f"empty-{view}", ["phone"])
        assert "Nothing is served yet" in page.text("#bar")


def test_loading_stale_and_a_restart(page, web):
    with gtmd(cluster(), zones=ZONES, node=ACTIONS) as node, gtmctl_ui("--socket", node.socket) as link:
        page.open(link)
        page.heading(WELL)
        node.put("/pools/www/endpoints/www-eu-west/admin", {"state": "drain", "reason": "before the restart"})
        page.sees("www-eu-west is drained", ".events")
        page.click("us-east", ".regions button")
        page.click("Drain us-east")
        page.fill("Reason", "half done")
        page.fill("To confirm", "us-east")
        wait_for(lambda: page.texts("form button:enabled"), "it could be sent")
        saved = node.dir / "data/events.jsonl"
        wait_for(lambda: saved.exists() and "before the restart" in saved.read_text(), "the node has saved the event, as it does once a second")

        node.process.send_signal(signal.SIGSTOP)
        goes_stale(page, r"No update from test-1 for 1\d s\. The data below is from \d\d:\d\d:\d\d")
        assert "There is no other node" in page.text("#bar")
        assert page.driver.title == "no update from gtmd – gtm" and "live" not in page.text("#bar")
        assert page.run("return getComputedStyle(document.querySelector('main')).filter") == "grayscale(1)"
        assert not page.texts("form button:enabled") and "Actions are disabled until gtmd answers" in page.text(".typed")
        assert len(page.texts(".regions tbody th")) == 3, "the last figures stay"
        page.look("stale")
        page.go("#/names")
        page.sees("Loading", ".skeleton")

        node.stop(signal.SIGKILL)
        page.sees(r"This section could not be loaded .*Try again ?tried \d times?; next try in \d+ s")
        page.look("error", ["light"])
        node.start()
        page.sees("live, ", "#bar")
        page.sees(r"www\.example\.com", ".names")
        page.go("#/overview")
        page.sees("this node was started .*before the restart .*this node was started", ".events")
        assert page.text(".events").count("this node was started") == 2, "no event of the earlier run is shown twice"


@long
def test_tabs_share_one_stream(page, web):
    with gtmd(cluster(), zones=ZONES) as node, gtmctl_ui("--socket", node.socket) as link:
        first = page.driver.current_window_handle
        page.open(link)
        page.heading(WELL)
        for _ in range(2):
            page.driver.switch_to.new_window("tab")
            page.driver.get(link.split("#")[0])
            page.heading(WELL)
        node.put("/regions/eu-west/admin", {"state": "drain", "reason": "seen in all"})
        page.heading(r"Users are served; eu-west is drained\.")
        assert streams(node) == 1
        last = page.driver.current_window_handle
        for handle in [first, *set(page.driver.window_handles) - {first, last}]:  # the reader, and its heir
            page.driver.switch_to.window(handle)
            page.sees("eu-west is drained", "h1")
            page.driver.close()
        page.driver.switch_to.window(last)
        node.put("/regions/eu-west/admin", {"state": "auto"})
        page.heading(WELL)
        page.sees("the override on eu-west was cleared", ".events")
        assert page.text(".events").count("eu-west is drained") == 1
        wait_for(lambda: streams(node) == 1, "one stream")
        page.dress("light")


def test_measured_traffic_stands_beside_the_share_of_users(page, web):
    load = "signals: [{name: requests, max_age: 1h}]\ncapacity: {load: {pool: www, requests_per_s: requests}}\n"
    with gtmd(cluster(extra=load), zones=ZONES) as node, gtmctl_ui("--socket", node.socket) as link:
        assert node.put("/regions/eu-west/admin", {"state": "drain"}).status == 200
        assert node.post("/signals/requests", {"region": "eu-west", "value": 120}).status == 200
        page.open(link)
        wait_for(lambda: [text.strip(" –\n") for text in page.texts(".regions td.load")] == ["unknown", "120/s", "unknown"], "the rates are shown",
                 shown=lambda: page.texts(".regions td.load"))
        page.look("measured", ["light", "phone"])
        page.click("us-east", ".regions button")
        page.sees("not fully known, because signal requests is unknown", ".regions")


def test_texts_stay_text_and_rows_stay_under_the_pointer(page, web):
    with gtmd(cluster(), zones=ZONES) as node, gtmctl_ui("--socket", node.socket) as link:
        page.open(link)
        page.heading(WELL)
        assert node.put("/regions/eu-west/admin", {"state": "drain", "reason": MARKUP}).status == 200
        assert node.put("/pools/www/endpoints/www-us-east/admin", {"state": "drain", "reason": MARKUP}).status == 200
        for view in ("health", "audit", "overview"):
            page.go(f"#/{view}")
            wait_for(lambda: MARKUP.replace("\u202e", "\\u202e") in page.text("main"), f"{view} has the reason as it was given")
            assert page.texts("main img, main script") == [] and "hit" not in page.driver.title
            page.look(f"markup-{view}", ["light", "phone"])
        page.click("eu-west", ".regions button")
        page.sees("read-only, because ui.actions is off.*gtmctl region undrain eu-west", ".act")

        wait_for(lambda: len(page.texts(".problems h3")) == 2, "two orders")
        before = page.texts(".problems h3 > :first-child")
        ActionChains(page.driver).move_to_element(page.driver.find_element(By.CSS_SELECTOR, ".problems")).perform()
        node.put("/regions/eu-west/admin", {"state": "auto"})
        page.sees("resolved", ".problems .gone")
        assert page.texts(".problems h3 > :first-child") == before
        ActionChains(page.driver).move_to_element(page.driver.find_element(By.CSS_SELECTOR, "h1")).perform()
        wait_for(lambda: len(page.texts(".problems h3")) == 1, "the row goes when the pointer has")

        page.go("#/names?name=" + "%3Cimg%20src%3Dx%3E%27%24(id)" + "&client=%3Cb%3E")
        page.sees("For example", "[role=alert]")
        assert page.texts("main img, main b b") == [] and page.complaints() == []


def test_a_form_empties_when_its_dry_run_changes(page, web):
    with gtmd(cluster(), zones=ZONES, node=ACTIONS) as node, gtmctl_ui("--socket", node.socket) as link:
        page.open(link)
        page.heading(WELL)
        page.go("#/health?endpoint=www/www-us-east")
        page.click("Drain www-us-east")
        page.fill("Reason", "a disk")
        page.fill("To confirm", "www-us-east")
        node.put("/regions/eu-west/admin", {"state": "drain"})
        page.sees("1 endpoint would get traffic, compared with 2 now.*has changed since you began to type", ".typed")
        assert not page.texts("form button:enabled")
        page.confirm("Drain www-us-east", "a disk", "www-us-east")
        page.sees("drained by .*: a disk", ".health")

        page.click("Clear the override")
        page.fill("Reason", "mended")
        page.fill("To confirm", "www-us-east")
        node.put("/pools/www/endpoints/www-us-east/admin", {"state": "down", "reason": "a colleague's"})
        page.sees("ends the override “down” by .*: a colleague's.*has changed since you began to type", ".typed")

        page.fill("To confirm", "www-us-east")
        page.run("const real = fetch; window.fetch = async (url, init) => { const reply = await real(url, init);"
                 "if (init.method === 'PUT' && !url.includes('dryRun')) throw new TypeError('the answer is lost'); return reply; }")
        page.click("Clear the override", "form button")
        page.sees("The action may still have succeeded", ".act")
        wait_for(lambda: node.get("/pools/www/endpoints/www-us-east").item["admin"]["state"] == "auto", "and it was")
        page.sees("Drain www-us-east", ".act")
        assert "The action may still have succeeded" in page.text(".act")


def test_a_viewer_by_a_link_whose_certificate_ends(page, web, tmp_path):
    certs = Certs(tmp_path)
    certs.node("us-east", "test-1")
    node = certs.listen(Gtmd(cluster(), zones=ZONES, node=ACTIONS))

    def link_of(pair):
        return json.loads(printed(None, *certs.flags(node, pair), "--node", "test-1", "ui", "--link", "-o", "json"))["url"]
    with managed(node):
        node.start()
        link = link_of(certs.user("viewer", "oncall"))
        page.open(link)
        page.heading(WELL)
        page.click("eu-west", ".regions button")
        page.sees("This needs the role operator, and you .oncall. have the role viewer.*gtmctl region drain eu-west", ".act")
        assert page.texts(".act form, .act > button") == []
        node.stop()
        node.start()
        node.put("/regions/ap-south/admin", {"state": "drain"})
        page.heading(r"Users are served; ap-south is drained\.")  # the session has outlived the restart

        link_of(certs.pair("oncall"))  # while a link is open, TLS lets in who has no certificate
        page.click("Sign out")
        page.heading("You are not signed in")
        assert "eu-west" not in page.text()
        page.open(link)
        page.sees("This link was used already.*You need a new link.*gtmctl ui --link")
        page.look("signed-out", ["phone"])

        now = datetime.datetime.now(datetime.timezone.utc)
        dates = tuple(f"{now + datetime.timedelta(seconds=s):%Y%m%d%H%M%SZ}" for s in (-60, 12))
        page.open(link_of(certs.odd("brief", "URI:gtm:user/viewer/brief", days=dates)))
        page.sees("Your session expires at", "#bar")
        goes_stale(page, "No update from test-1.*You need a new link")
        assert page.complaints() == []


def many(pools, each, regions):
    lines = ["regions:", *(f"  - {{name: r{r}, location: [{r * 37 % 110 - 45}, {r * 53 % 340 - 170}]}}" for r in range(regions)),
             f"monitors: [{{name: web, kind: tcp, port: {WEB_PORT}, interval: 1s, timeout: 900ms}}]", "pools:"]
    for p in range(pools):  # they share two probes: one endpoint of every second pool is dead
        lines += [f"  - name: p{p}", "    monitors: [web]", "    endpoints:"]
        lines += [f"      - {{name: e{e}, region: r{e % regions}, addresses: [{address(99 if e == 0 and p % 2 else 11)}]}}" for e in range(each)]
    lines += ["policies:", *(f"  - {{name: p{p}, pool: p{p}, steer: nearest}}" for p in range(pools))]
    lines += ["zones:", "  - name: example.com", "    file: example.com.zone", "    names:"]
    return "\n".join(lines + [f"      - {{name: n{p}, types: [A], policy: p{p}}}" for p in range(pools)]) + "\n"


@long
def test_ten_thousand_endpoints(page, web):
    with gtmd(many(250, 40, 40), zones=ZONES) as node, gtmctl_ui("--socket", node.socket) as link:
        page.open(link)
        page.heading(r"Users are served; 125 of 10,000 endpoints are down\.", 60)
        page.look("many-overview", ["light", "phone"])
        page.go("#/health")
        page.heading("125 of 10,000 endpoints are down")
        page.sees("Next endpoints.*Next pools")
        assert len(page.texts(".health tbody .row-button")) == 100 and page.run("return document.querySelectorAll('*').length") < 12000
        page.look("many-health", ["light", "phone"])
        page.click("Next endpoints", ".pager a")
        wait_for(lambda: len(page.texts(".health tbody .row-button")) == 25, "the rest of those that are down")
        page.go("#/health?pool=p2")
        wait_for(lambda: len(page.texts(".health tbody .row-button")) == 40, "all of one pool")
        page.go("#/names")
        page.fill("Part of a name", "n249\n")
        page.sees(r"^n249\.example\.com\.? A$", ".names tbody th")
        page.look("many-names", ["light", "phone"] if LONG else ["phone"])


@long
def test_capacity_of_many_pools_and_regions(page, web):
    text = many(30, 12, 12) + "capacity: {survive: any_region}\n"
    with gtmd(text, zones=ZONES) as node, gtmctl_ui("--socket", node.socket) as link:
        page.open(link)
        page.sees("live, ", "#bar")
        page.go("#/capacity")
        page.sees("10 more pools")
        listed = page.texts(".choices option")
        page.go(f"#/capacity?lose=r3&pool={next(f'p{p}' for p in range(30) if f'p{p}' not in listed)}")
        page.sees("r3, it is unknown whether the capacity is enough", "#answered")
        page.driver.find_elements(By.CSS_SELECTOR, ".choices select")[1].send_keys("r7")
        page.sees("r7, it is unknown", "#answered")
        page.look("many-capacity", ["light", "phone"])
        assert page.texts(".failed") == []


WANDER = """
const [views, count, done] = arguments;
let i = 0;
const timer = setInterval(() => (i < count ? (location.hash = '#/' + views[i++ % views.length]) : done(clearInterval(timer))), 60);
"""


@long
def test_what_a_week_brings_does_not_add_up(page, web):
    """Rounds of 600 orders and 300 changes of the view. The page wanders by itself: the driver's scripts stay in its heap."""
    def orders(node):
        for i in range(600):
            node.put("/regions/eu-west/admin", {"state": "auto" if i % 2 else "drain", "reason": f"number {i}"})
            node.get("/overview")

    def one_round(node):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            ordered = pool.submit(orders, node)
            page.driver.execute_async_script(WANDER, VIEWS[::-1], 300 // len(VIEWS) * len(VIEWS))  # it ends on the overview
            ordered.result()
        page.heading(WELL)
        page.cdp("HeapProfiler.collectGarbage")
        counters = page.cdp("Memory.getDOMCounters")
        return page.cdp("Runtime.getHeapUsage")["usedSize"], counters["nodes"], counters["jsEventListeners"]
    with gtmd(cluster(), zones=ZONES) as node, gtmctl_ui("--socket", node.socket) as link:
        page.open(link)
        page.heading(WELL)
        rounds = [one_round(node) for _ in range(8)]  # the first are for the compiler
        print(rounds)
        growth = [after - before for before, after in zip(rounds[-2], rounds[-1])]
        assert growth[0] < 100_000 and growth[1] < 200 and growth[2] < 20, rounds


@long
def test_an_endpoint_shows_the_addresses_that_were_looked_up(page):
    with Names() as names, webs(address(31)), node_with(names, intent()) as node, gtmctl_ui("--socket", node.socket) as link:
        names.set(US, "A", address(31), address(32))
        page.open(link)
        page.go("#/health?endpoint=www/us")
        page.sees(rf"The addresses of {US}, as node test-1 looks them up:\s+{address(31)}\s+up; found .* ago\s+{address(32)}\s+down, not answered")
        with webs(address(32)):
            page.sees(rf"{address(32)}\s+up; found")
        page.sees(rf"{address(32)}\s+down, not answered")


@long
def test_names_at_a_provider_are_listed(page):
    with contextlib.closing(equip(Gtmd(followed_intent()))) as node, gtmctl_ui("--socket", node.start().socket) as link:
        page.open(link)
        page.go("#/names")
        page.sees(rf"(?s)Names at DNS providers.*{NAME}.*route53")
        page.look("followed", ["phone"])
