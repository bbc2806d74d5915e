# SPDX-License-Identifier: Apache-2.0
"""The view Drills in Chromium, in front of a standalone gtmd."""
import pytest

from browser import LOOKS, chromium, gtmctl_ui
from drill_list import ADDRESSES, INTENT, NOW
from drill_world import begin, end, reach
from harness import ZONE, gtmd, health_of, wait_for, webs
from lengths import LONG, long


@pytest.fixture(scope="module", name="node")
def fixture_node():
    with webs(*ADDRESSES), gtmd(INTENT, zones={"example.com.zone": ZONE}, node="ui: {actions: true}\n") as node:
        wait_for(lambda: set(health_of(node).values()) == {"up"}, "all endpoints are up")
        yield node


@pytest.fixture(scope="module", name="page")
def fixture_page(node):
    with chromium() as page, gtmctl_ui("--socket", node.socket) as link:
        page.open(link)
        page.sees("live, ", "#bar")
        page.go("#/drills")
        yield page


def ran(node, name, **body):
    run_id = node.post(f"/drills/{name}/run", body).item["operation"]
    return wait_for(lambda: (report := node.get(f"/drill-reports/{run_id}").item)["ended"] and report, "it has ended", 120, 0.2)


def test_what_passed_what_did_not_and_what_comes(node, page):
    page.heading("Drills look, weekly and frozen have not run yet")
    passed = ran(node, "look", reason="<b>audit</b>")
    ran(node, "frozen")
    page.heading("Drill frozen could not start last time; drill weekly has not run yet")
    page.sees("frozen could not start: .*freeze", ".outcome")
    page.sees("Drills 1 failed", "nav")
    page.sees("look is planned.*weekly is planned.*frozen is on hold: .*freeze", ".calendar")
    page.click("look", ".drills button")
    page.sees("look passed: .*<b>audit</b>.*Not exercised.*precheck.*Nobody has signed")
    assert node.post(f"/drill-reports/{passed['id']}/sign", {"text": "read"}).status == 200
    page.sees(r"Signed by \S+: read", ".notes")
    page.look("drills", LOOKS if LONG else ["phone"])


@long
def test_a_drill_is_begun_and_aborted_and_drains_are_drawn(node, page):
    page.go("#/drills?drill=weekly")
    page.click("Run weekly now")
    page.sees("Dry run for us-east: the drill would start", ".dry-run")
    page.confirm("Run weekly now", "from the page", "weekly")
    page.heading("Drill weekly is running.*")
    page.sees("weekly is running", ".outcome")
    page.look("drills-running")
    page.click("Abort weekly")
    page.confirm("Abort weekly", "enough", "weekly")
    page.sees("weekly was aborted: .*enough", ".outcome")
    reports = [ran(node, "weekly", duration_s=4) for _ in range(3)]
    page.sees(reports[-1]["id"], ".part-head")
    wait_for(lambda: len(page.texts(".trend :is(circle, .failed-run)")) == 4, "each run has its mark")
    page.look("drills-measured")
    page.go("#/drills?run=%3Cb%3E")
    page.sees("there is no report '<b>'")


@long
def test_overview_and_names_say_that_it_is_a_drill(node, page):
    run = begin(node, duration_s=120)  # it must still run when the screenshots are made
    reach(node, run, "soak")
    page.go("#/")
    page.heading("Users are served; us-east is emptied in a drill.*")
    page.sees("drained by drill weekly, as an exercise")
    page.look("drill-overview")
    page.go("#/names?name=first.example.com")
    page.sees("goes to eu-west, because us-east is in a drill")
    page.look("drill-names")
    node.post("/drills/abort", {})
    end(node, run, "ABORTED")


@long
def test_a_long_table_draws_its_first_rows_and_those_that_matter(node, page):
    month = (NOW.month + 5) % 12 + 1
    more = "".join(f"  - {{name: d{n:03}, level: evaluate, with: {{region: eu-west}}, schedule: '0 {n % 24} {1 + n // 24} {month} *'}}\n"
                   for n in range(200))
    node.write("cluster.yaml", INTENT.replace("drills:\n", "drills:\n" + more))
    assert node.post("/reload").status == 200
    ran(node, "frozen")
    page.go("#/drills?drill=d199")
    page.sees("d049.*d199.*frozen", ".drills")
    assert "d050" not in page.text(".drills")
    page.click("Show all 203 rows")
    page.sees("d050", ".drills")
