# SPDX-License-Identifier: Apache-2.0
"""The records of a large zone, the search and the graphs in Chromium, in front of a standalone gtmd."""
import pytest
from selenium.webdriver.common.keys import Keys

from browser import LOOKS, chromium, opened
from harness import ZONE, address, cluster, gtmd, wait_for, webs
from lengths import LONG

HOSTS = 100_000 if LONG else 5000
MARKUP = "<img src=x onerror=alert(1)>"
LARGE = ZONE + f'odd IN TXT "{MARKUP}" "{"w" * 250}"\nxn--bcher-kva IN A 192.0.2.1\n' + "".join(
    f"h{i:06} IN AAAA 2001:db8::{i // 10000 + 1}:{i % 10000}\n" for i in range(HOSTS))
SHOWN = LOOKS if LONG else ["phone"]


@pytest.fixture(scope="module", name="node")
def fixture_node():
    with webs(address(11), address(12), address(13)), gtmd(cluster(), zones={"example.com.zone": LARGE}) as node:
        yield node


@pytest.fixture(scope="module", name="page")
def fixture_page(node):
    with chromium() as page, opened(page, node, "zones"):
        yield page


def test_a_large_zone_is_read_in_pages_and_searched_whole(page):
    page.go("#/zones")
    page.heading("Zone example.com is served without DNSSEC")
    page.sees(f"Serial 2026112001 Name servers ns1.example.com .*Records {HOSTS + 10:,} records")
    page.sees(r"^example\.com \| example\.com \| first\.example\.com \| h000000\.example\.com ", ".records tbody th")
    assert page.run("return document.querySelectorAll('*').length") < 1000
    page.look("records", SHOWN)
    page.click("Next records", ".pager a")
    page.sees(r"^h000022\.example\.com .* h000046\.example\.com$", ".records tbody th")
    page.go(f"#/zones?from={HOSTS}")
    page.sees(rf"^h{HOSTS - 3:06}\.example\.com .* xn--bcher-kva\.example\.com$", ".records tbody th")
    page.fill("Name or data", "::1:4999" + Keys.ENTER)
    page.sees(r"^h004999\.example\.com$", ".records tbody th")
    page.go("#/zones?type=TXT")
    page.sees("2 records found")
    assert MARKUP in page.text(".records") and page.texts("main img") == []
    page.look("records-text", SHOWN)


def test_the_search_leads_to_what_it_finds(page):
    page.go("#/nodes")
    page.sees("test-1 this node")
    page.run("document.activeElement.blur()")
    page.press("/", address(12), Keys.ENTER)
    page.heading(f"1 result for {address(12)}")
    page.click("www-eu-west", ".found a")
    page.sees("gtmctl health show www/www-eu-west")
    page.fill("Search", "bücher.example.com" + Keys.ENTER)
    page.click("xn--bcher-kva.example.com", ".found a")
    page.sees(r"^xn--bcher-kva\.example\.com A 300 s 192\.0\.2\.1$", ".records tbody")
    page.fill("Search", MARKUP + Keys.ENTER)
    page.sees("odd.example.com TXT", ".found")
    assert MARKUP in page.text("h1") and page.texts("main img") == []
    page.fill("Search", "t" + Keys.ENTER)
    page.sees("Nodes test-1 .*Regions .*Endpoints .*Dynamic names .*DNS records")
    page.look("search", SHOWN)
    page.fill("Search", "h00" + Keys.ENTER)
    page.sees(f"{min(HOSTS, 10000) - 10:,} more are not shown")


def test_queries_are_drawn_and_what_nobody_reports_is_not(node, page):
    def counted():
        node.ask("first.example.com")
        return all(any(any(one["values"]) for one in node.get(f"/trends/{trend}").item["series"]) for trend in ("queries", "steered"))
    wait_for(counted, "the queries are in both trends", every_s=0.1)
    page.go("#/overview")
    page.sees(r"by the region in the answer .*us-east .*All DNS queries to this node Highest: test-1 \S+/s", ".graphs")
    wait_for(lambda: len(page.texts(".graph canvas")) == 2, "two graphs are drawn, and none of load or lag")
    page.click("Show as a table")
    page.sees(r"From .*us-east \d\d:\d\d ", ".graph table")
    page.look("graphs", SHOWN)
