# SPDX-License-Identifier: Apache-2.0
"""The web UI in Chromium, in front of three hosts that were set up as the manual says. The tests go on from each other."""
import contextlib
import os
import re
import threading

import dns.exception
import dns.query
import pytest

from browser import chromium, gtmctl_ui
from harness import BUILD, SYSTEM_PG, Web, make_query, wait_for
from lengths import long
from netns_harness import in_netns
from setup_hosts import REGIONS, World, join

IN_ORDER = True  # see lengths.py
pytestmark = long
US, EU, AP = REGIONS[:3]  # the page is served in US; the primary is in EU
CALM = r"All is well; .*"
LOOKS = ["light", "phone"]
AGENT = """install -d -m 700 -o postgres /var/lib/gtm-agent; install {gtmd} /run/agent-gtmd; cd /
exec setpriv --reuid postgres --regid postgres --init-groups /run/agent-gtmd --config /etc/gtm/db.yaml"""
COPIED = "window.copied = []; navigator.clipboard.writeText = async (text) => copied.push(text)"


def ask_as_users(world, over):
    while not over.wait(0.5):
        for network in ("12.0.0.0/24", "134.226.0.0/24", "133.11.0.0/24"):
            with contextlib.suppress(OSError, dns.exception.Timeout):
                dns.query.udp(make_query("www.gtm.example.com", "A", network), world.wan.address(US, 1), timeout=0.5)


@pytest.fixture(scope="module", name="world")
def fixture_world(tmp_path_factory):
    with World(tmp_path_factory.mktemp("hosts")) as world:
        world.init()
        world.hosts = {region: world.host(region) for region in (US, EU, AP)}
        for region, host in world.hosts.items():
            world.callback(in_netns(world.wan.names[region], lambda host=host: Web(host.address, 80)).close)
            host.sh("mkdir /var/lib/location; ln -s /usr/share/libloc-location/location.db /var/lib/location/database.db")  # as the package does
            join(host, world.file(region))
        world.await_nodes(3)
        for region, host in world.hosts.items():
            (host.root / "run/units/gtm-agent.start").write_text(AGENT.format(gtmd=BUILD / "bin" / "gtmd"))
            host.sh(f"pg_createcluster {SYSTEM_PG} main -o ssl=off -o wal_log_hints=on -- --no-sync; pg_ctlcluster {SYSTEM_PG} main start")
            host.ctl("db", "enroll", "orders", "--listen" if region == EU else "--standby", "--yes")
        intent = world.folder / "shop" / "cluster.yaml"
        intent.write_text(intent.read_text().replace("{hold: 30s, ramp: 2m}", "{hold: 1s, ramp: 1s}").replace("mode: auto", "mode: approve"))
        intent.write_text(re.sub(r"(?s)#       - \{name: writer.*?\n\n", lambda found: re.sub(r"(?m)^# ", "", found[0]), intent.read_text(), 1))
        world.ctl("db", "adopt", "orders", "-f", intent, "--yes")
        over = threading.Event()
        threading.Thread(target=ask_as_users, args=(world, over), daemon=True).start()
        world.callback(over.set)
        yield world


@pytest.fixture(scope="module", name="page")
def fixture_page(world):
    with chromium() as page, gtmctl_ui(env={**os.environ, "HOME": str(world.folder), "XDG_CONFIG_HOME": ""}) as link:
        page.open(link)
        yield page


def point_away(page):
    """Resolved rows stay while the pointer is on them."""
    page.cdp("Input.dispatchMouseEvent", type="mouseMoved", x=1, y=1)


def look(page, name):
    point_away(page)
    page.look(name, LOOKS)
    page.go("#/nodes")
    page.sees("Host .*", "thead")
    page.look(f"{name}-hosts", ["light"])
    page.go("#/overview")


def test_a_new_installation_has_nothing_to_explain(world, page):
    page.heading(CALM, 60)
    wait_for(lambda: page.texts(".problems > li") == [], "no problem is listed", shown=lambda: page.text(".problems"))
    page.sees(f"{EU} .*1 host up orders: primary", ".pin")
    page.sees(f"^host {US} \\| host {EU} \\| orders: primary \\| host {AP}$", ".marks li")
    look(page, "joined-calm")
    page.click("Suggestions")
    page.sees("GeoIP database is old .*/usr/libexec/gtm/geoip-update", ".folded")
    page.look("joined-calm-suggestions", ["light"])
    assert "DS" not in world.ctl("doctor", code=None)
    page.go("#/nodes")
    page.heading("All 3 hosts are up")
    page.click(EU, ".nodes button")
    page.sees(f"orders: primary .*gtmctl node drain gtm-{EU} .*gtmctl host replace {EU} ADDRESS .*gtmctl host remove {EU} ", ".nodes")
    page.look("joined-calm-host-commands", LOOKS)


def test_people_are_listed(world, page):
    world.ctl("user", "add", "vera", "--role", "viewer")
    page.go("#/people")
    page.click("vera", ".people button")
    page.sees("vera .*viewer .*gtmctl user revoke vera ", ".people")
    page.look("joined-people", LOOKS)
    page.go("#/overview")


def test_a_drained_host_is_one_item(world, page):
    world.ctl("node", "drain", f"gtm-{AP}", "--yes", "--reason", "<b>patches</b>")
    page.heading(f"Users are served; host {AP} is drained\\.")
    page.sees(f"^Host {AP} is drained[^|]*$", ".problems > li")
    page.sees(r"<b>patches</b>", ".events")
    look(page, "joined-drained")
    world.ctl("node", "undrain", f"gtm-{AP}")
    page.heading(CALM, 60)


def test_a_node_that_is_cut_off_does_not_say_that_users_are_served(world, page):
    world.wan.cut(US)
    page.heading(f"gtm-{US} is cut off from etcd; the state of database orders is unknown\\.", 60)
    page.sees("orders: unknown", ".marks")
    page.sees(f"{EU} is out", ".problems", 60)
    assert "etcd: etcd: " not in page.text()
    look(page, "joined-cut-off")
    world.wan.heal()
    page.heading(CALM, 90)


def test_the_primarys_host_is_off(world, page):
    world.hosts[EU].close()
    page.heading(f"orders cannot be written; host {EU} is down\\.", 60)
    page.sees("Decision needed", ".decide", 60)
    page.sees(f"{EU} .*1 host down orders: no writes", ".pin")
    page.sees(f"^Host {EU} is down[^|]*Caused by this: [4-9] problems$", ".problems > li", 60)
    page.run(COPIED)
    page.click("copy", ".problems button")
    assert page.run("return copied") == [f"gtmctl host replace {EU} ADDRESS"]
    look(page, "joined-primarys-host-off")
    page.click("Caused by this")
    page.look("joined-primarys-host-off-unfolded", ["phone"])


def test_a_removed_host_is_not_down(world, page):
    point_away(page)
    world.ctl("failover", "run", "orders", "--yes")
    page.heading(f"Users are served; host {EU} is down\\.", 60)
    world.ctl("host", "remove", EU, "--yes")
    page.sees("^A removed host [^|]*cluster.yaml[^|]*Caused by this[^|]*$", ".problems > li", 60)
    look(page, "joined-removed")
    assert f"host {EU}" not in page.text("h1, .regions")
    page.go("#/nodes")
    page.sees(f"{EU} removed", ".nodes")
