# SPDX-License-Identifier: Apache-2.0
"""The view Zones in Chromium: a zone from unsigned through a roll and back, a parent with a wrong DS, a node that is away."""
import contextlib
import json
import time

import pytest

import gtmctl
import parent_world as parents
import signer_world as signer
from browser import chromium, opened
from certs import Certs
from clocks import set_clock
from gtmctl import both_streams as ctl
from harness import Gtmd, address, gtmd
from keyring_world import FILES, NAME, SIGNED, UNSIGNED, ZONE, signed_node, wait_state
from lengths import long


@pytest.fixture(name="page")
def fixture_page():
    with chromium() as browser:
        yield browser


def test_a_zone_is_signed_and_its_ds_is_shown(page):
    with gtmd(SIGNED, zones=FILES) as node, opened(page, node, "zones"):
        page.sees(f"{NAME} is not signed .*gtmctl zone sign {NAME}")
        ctl(node, "zone", "sign", NAME)
        ds = wait_state(node, "signed")["ds"][0]
        page.heading(f"Zone {NAME} is signed")
        page.sees(f"^{ds['record']}$", ".ds code")
        page.look("zones-signed", ["phone"])
        page.go(f"#/names?name=plain.{NAME}")
        page.sees(f"Signed by key {ds['tag']} of {NAME}, until ", ".answer")


@long
def test_from_unsigned_to_the_first_wait(page):
    more = "  - {name: example.org, file: example.com.zone}\n"
    many = "".join(f"  - {{name: a{i:02}.example, file: example.com.zone}}\n" for i in range(50))
    with gtmd(UNSIGNED + more, zones={"example.com.zone": ZONE.replace("$TTL 1", "$TTL 3600")}) as node, opened(page, node, "zones"):
        page.heading(f"Zone {NAME} is served without DNSSEC")
        page.click("DNSSEC", "summary")
        page.sees("To sign the zone")
        page.look("zones-unsigned")
        ctl(node, "zone", "sign", NAME, "--split")
        ctl(node, "zone", "sign", "example.net")
        page.sees("has keys, and is not signed yet The zone waits for dnssec: in its configuration.*gtmctl reload")
        node.write("cluster.yaml", SIGNED + more)
        ctl(node, "reload")
        page.sees(r"newly signed .*waits for caches to forget unsigned answers, until .* \(\d+ min\).*gtmctl zone ds example.com --wait")
        assert page.texts(".ds") == []
        page.look("zones-first")
        page.click("example.net")
        page.sees("example.net has keys The zone waits for the zone to be configured")
        page.go("#/zones?zone=nowhere.example")
        page.heading("There is no zone nowhere.example")
        node.write("cluster.yaml", UNSIGNED.replace("zones:\n", "zones:\n" + many) + "    dnssec: {sign: true}\n")
        ctl(node, "reload")
        page.go(f"#/zones?zone={NAME}")
        page.sees("is newly signed .*a49.example .*Next zones")


@long
def test_a_roll_and_the_way_back(page):
    with signed_node("--split") as node, opened(page, node, "zones"):
        old = wait_state(node, "signed")["ds"][0]["record"]
        ctl(node, "zone", "roll", NAME, "ksk")
        new = wait_state(node, "switching", "look")["ds"][0]["record"]
        page.sees(f"{NAME} is switching to its new key .*Next step: have the registrar replace .*gtmctl zone vouch {NAME} copy")
        assert page.texts(".ds code") == [new] != [old]
        page.sees("KSK .* going .*KSK .* coming", ".keys")
        page.look("zones-roll")
        ctl(node, "zone", "vouch", NAME, "--ds-ttl", "1s", "--yes")
        page.heading(f"Zone {NAME} is signed")
        ctl(node, "zone", "unsign", NAME, "--cds", "--yes")
        page.sees("is being unsigned .*remove every DS.*should have no DS record")
        page.look("zones-back", ["light"])
        ctl(node, "zone", "vouch", NAME, "--ds-ttl", "1s", "--yes")
        page.sees("is not signed .*Next step: take dnssec: out of")
        page.go("#/overview")
        page.sees("no longer has DNSSEC keys.*being unsigned.*key rollover .* has finished.*switching.*publishing.*is ready for its parent",
                  ".events")
        page.look("zones-events", ["light"])


@long
def test_a_parent_with_the_ds_of_another_key(page):
    wrong = parents.com("1 13 2 " + "ab" * 32, more=f"example 700 NS ns1.example\nns1.example A {address(1)}\n")  # else it only moves in
    with parents.nsd(parents.RESOLVER, wrong), parents.nsd(parents.A, wrong), parents.nsd(parents.B, wrong), \
            parents.watching(SIGNED, zones=FILES) as node, opened(page, node, "overview"):
        page.heading(f"Zone {NAME} does not validate here: .*")
        page.look("zones-bogus-overview", ["light"])
        page.click(f"Zone {NAME} does not validate here", ".problems a")
        page.sees("is not signed; validating resolvers reject it .*Next step: .*--import FILE")
        assert page.texts(".cli") == [], "a new key would not help"
        ctl(node, "zone", "sign", NAME)
        page.heading(f"Zone {NAME} is signed; validating resolvers reject it")
        page.sees("The parent has the DS of key 1,")
        page.look("zones-bogus")


@long
def test_signatures_are_missing(page):
    with signer.signed() as node:
        assert node.stop() == 0
        signer.saved(node).unlink()
        set_clock(node, 60 - time.time())
        with opened(page, node.start(), "zones"):
            page.heading(f"Zone {NAME} lacks signatures")
            assert "Users are served" not in page.text() and page.texts(".ds") == []
            page.look("zones-missing", ["light"])
            page.go(f"#/names?name=plain.{NAME}")
            page.sees(f"lacks a signature.*No signature for plain.{NAME} A: ", ".answer")
            page.look("zones-explain-missing", ["dark"])


@long
def test_a_viewer_sees_all_and_changes_nothing(page, tmp_path):
    certs = Certs(tmp_path)
    certs.node("us-east", "test-1")
    with contextlib.closing(certs.listen(Gtmd(SIGNED, zones=FILES, node="ui: {actions: true}\n"))) as node:
        ctl(node.start(), "zone", "sign", NAME)
        ran = gtmctl.run(*certs.flags(node, certs.user("viewer", "oncall")), "--node", "test-1", "ui", "--link", "-o", "json")
        page.open(json.loads(ran.out)["url"])
        page.sees("oncall, viewer", ".facts")
        page.click("Zones", "nav a")
        page.sees(wait_state(node, "signed")["ds"][0]["record"], ".ds")
        assert all(text.startswith(("copy", "Find")) for text in page.texts("main button"))
        page.look("zones-viewer", ["light"])
        page.go(f"#/names?name=nothing.{NAME}")
        page.sees("There is no name .*Signed by key", ".answer")
        page.look("zones-explain", ["light"])


@long
def test_a_node_is_away(page, tmp_path):
    with signer.signed_cluster(tmp_path) as c, opened(page, c.nodes[0], "zones"):
        page.sees("(this step.*){3}", ".servers")
        c.nodes[2].kill()
        page.sees(f"{c.nodes[2].name} 1 away", ".servers", 60)
        ctl(c.nodes[0], "zone", "unsign", NAME, "--cds", "--yes")
        page.sees(f"waits for node {c.nodes[2].name}, which is away.*gtmctl node forget {c.nodes[2].name} copy")
        page.look("zones-away")
