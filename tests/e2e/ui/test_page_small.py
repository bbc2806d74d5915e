# SPDX-License-Identifier: Apache-2.0
"""The page in Chromium while gtm keeps a failure small: a roll-out, a step back, an emergency drain, shared fates, a broken path."""
import signal

import pytest

import emergency_world as emergency
import reach_world as reach
import rollout_world as rollout
import step_back_world as step_back
from browser import chromium, opened
from harness import cluster, with_fates
from lengths import long
from node_steps import FIRST
from openapi import fits_openapi
from reach_world import fixture_world  # noqa: F401

MARKUP = "<b>cable</b> & <img src=x>"
SLOW_S = 40


@pytest.fixture(name="page")
def fixture_page():
    with chromium() as browser:
        yield browser


@long
def test_a_revision_on_its_way_taken_back_and_passed(page):
    with rollout.world() as c, opened(page, c.nodes[0], "overview"):
        page.heading("All is well.*")
        rev, canary = rollout.begin(c, rollout.text(c, rollout.SLOWLY))
        page.heading(rf"Users are served; revision {rev} is tried on {canary.name}\.")
        fits_openapi(c.nodes[0].get("/overview"))
        page.click("Audit", "nav a")
        page.sees(rf"Canary node {canary.name}: monitored for 10 min Canary region .*: next", ".rollout")
        page.look("rollout-runs")
        assert c.nodes[0].ctl("rollout", "abort", "--reason", MARKUP).code == 0
        page.sees(rf"The revision was reverted, and revision 1 stays active: .* aborted it: {MARKUP} .*did not pass .*not started", ".rollout")
        page.sees(rf"Revision {rev} was reverted", ".revs")
        assert page.texts("main img, .rollout span b") == [] and "Roll back" not in page.text("main")
        assert not [url for url in page.asked() if f"diff?to={rev}" in url], "what may have killed a canary is not parsed"
        page.look("rollout-back")

        rev, canary = rollout.begin(c, rollout.text(c, rollout.SLOWLY))
        canary.kill()
        page.go("#/overview")
        page.sees(rf"revision {rev} was reverted .*{canary.name}", ".events", SLOW_S)
        page.sees("A new configuration was reverted", ".problems")
        page.look("rollout-overview")
        canary.start()
        page.go("#/audit")
        assert rollout.apply(c, rollout.text(c)).code == 0
        page.sees("The rollout passed, but only loading was tested", ".rollout")
        assert page.texts(".rollout .is-ok") == []
        page.look("rollout-passed")


@long
def test_a_node_that_stepped_back(page):
    with step_back.world_of(1) as (world, run):
        step_back.apply(world, run, 2)
        run.kill(signal.SIGSEGV)
        with opened(page, run.node, "overview"):
            page.heading(r"Users are served; a node crashed, and reverted to what it served before.*")
            page.sees("Caused by this: .*The new configuration was refused", ".problems")
            page.look("stepped-back")
            page.click("Audit", "nav a")
            page.heading(r"Revision 2 is active on 0 of 1 node, not on \S+, which reverted it", SLOW_S)
            page.sees("Revision 2 quarantined on this node: .*SIGSEGV", ".keeps")
            page.sees("Revision 1 active; ", ".keeps")
            page.sees("gtmctl rollback --to 1", ".revs")
            page.look("stepped-back-audit")
            assert run.node.ctl("rollback", "--to", "1", "--yes").code == 0
            page.sees("Changes in revision 3 The diff is hidden, because revision 2 is quarantined", ".revs")
            assert not [url for url in page.asked() if "/intent/diff" in url], "the suspect is not parsed"


@long
def test_shared_fates_and_an_emergency_drain_without_etcd(page):
    us, eu, ap = emergency.REGIONS
    with emergency.nodes_that_know_each_other() as world, opened(page, world.nodes[0], "capacity"):
        page.sees("Shared dependencies None is declared")
        world.apply(with_fates(cluster(extra=emergency.RULES, addresses=[world.place.web(r) for r in (us, eu, ap)])))
        page.sees(r"account=prod us-east and eu-west not survived 2 of the 3 members", ".fates")
        page.look("fates")

        page.go(f"#/overview?region={us}")
        emergency.etcd_dies(world)
        page.sees("gtmctl store recover --dry-run", ".problems", SLOW_S)
        page.sees(f"gtmctl region drain {us} --emergency", ".regions", SLOW_S)
        emergency.give(world.nodes[1], "drain", us, "--reason", MARKUP)
        page.heading(r"Users are served, as far as one node sees; \S+ is cut off from etcd\.")
        page.sees(f"Also: .*{us} is drained by an emergency override", ".verdict")
        page.sees(rf"emergency drain by \S+, until \d\d:\d\d:\d\d: {MARKUP} .*gtmctl region undrain {us} --emergency", ".regions")
        assert page.texts("main img") == []
        fits_openapi(world.nodes[0].get("/overview"))
        page.look("emergency")
        page.go(f"#/names?name={FIRST}")
        page.sees(f"{us} is under an emergency drain by", ".answer")

        for region in (eu, ap):
            world.webs[region].set("stopped")
        page.sees(f"The emergency drain of {us} is suspended", ".answer", SLOW_S)
        page.go("#/overview")
        page.sees(f"Also: .*users still go to {us}: its emergency drain is held", ".verdict")
        page.sees("its emergency drain is suspended: ", ".regions")
        assert "is drained" not in page.text("h1") and page.texts(".regions .is-drain") == []
        page.look("emergency-held")


@long
def test_a_server_that_one_region_does_not_reach(world, page):
    """The browser starts after the world, and so in its network namespace."""
    node = world["ap-south-1"]
    with opened(page, node, "health"), reach.broken(world):
        page.heading("All 3 endpoints are up; some are unreachable from eu-west", SLOW_S)
        page.sees("www-us-east .* out of reach from eu-west", ".health")
        assert [row["endpoint"] for row in node.get("/health/votes?only=unwell").items] == ["www-us-east"]
        page.look("reach-health")
        page.go(f"#/names?name={reach.FIRST}&client={reach.USERS['eu-west']}")
        page.sees(r"goes to eu-west, because us-east is unreachable\..* The local health status of eu-west was used", ".answer")
        page.look("reach-names")
        page.go(f"#/names?name={reach.FIRST}&client={reach.USERS['ap-south']}")
        page.sees(r"goes to us-east.* The agreed health status was used\.", ".answer")
        page.go("#/overview")
        page.heading("Users are served; eu-west does not reach some servers.*")
        page.sees("www-us-east is unreachable from one region", ".events")
        page.look("reach-overview")
