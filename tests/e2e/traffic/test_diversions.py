# SPDX-License-Identifier: Apache-2.0
"""Whatever shows that users avoid a serving region names the true cause."""
import re
from datetime import datetime, timezone

from drill_world import EU, USERS, eu_is_home, problems, standalone
from gtmctl import both_streams
from harness import wait_for
from impaired_world import diversion, impaired_intent, reports


def check_shown(node, reason, flow, headline):
    def flows():
        eu_is_home(node)
        return {f["why"] for f in node.get("/overview").item["flows"]}
    wait_for(lambda: flows() == {flow}, f"users have moved as {flow}", 60, 0.2)
    said = node.get("/overview").item["headline"]
    assert headline in f"{said['text']}; {said['more']}"
    assert node.get(f"/explain?name=www.example.com&client={USERS[EU]}").item["route"][0]["why"] == "shifted"
    for command in (("explain", "www.example.com", "--client", USERS[EU]), ("region", "list"), ("region", "show", EU)):
        text = " ".join(both_streams(node, *command).split())
        assert re.search(reason, text) and not re.search("full(?! weight)|overflow|spill", text), text
    assert not problems(node, "RegionFull")


def test_autoshift():
    with standalone(impaired_intent()) as node:
        reports(*node.webs.values())
        assert not diversion(node)
        began = datetime.now(timezone.utc)
        reports(node.webs[EU], errors=0.3)
        wait_for(lambda: [diversion(node).get(key) for key in ("impairment", "share")] == ["errors", 0.95], "autoshift", 90, 0.2)
        reason = "the region fails .* of its requests or checks; autoshift sends 95 % of its users elsewhere"
        check_shown(node, reason, "shifted", "autoshift diverts traffic from eu-west")
        assert re.search(reason, both_streams(node, "endpoint", "list"))
        assert "in pool www, the region fails" in " ".join(both_streams(node, "region", "list").split())
        since = datetime.fromisoformat(next(p for p in node.get("/problems").items if p["name"] == "RegionImpaired")["since"])
        assert began <= since <= datetime.now(timezone.utc)
        assert {name: value for name, value in node.metrics().items() if re.match("gtm_pool_(impaired|diverted)", name)} == {
            'gtm_pool_impaired{pool="www",region="eu-west",cause="errors"}': 1,
            'gtm_pool_diverted{pool="www",region="eu-west",cause="autoshift"}': 0.95}


def test_a_ramp():
    with standalone(impaired_intent(keys="partial_failover: true").replace("ramp: 0s", "ramp: 1h")) as node:
        node.webs[EU].set("stopped")
        wait_for(lambda: not eu_is_home(node), "eu-west is down")
        node.webs[EU].set("ok")
        wait_for(lambda: diversion(node).get("cause") == "ramp", "the ramp", every_s=0.2)
        check_shown(node, r"failback.ramp sends \d+ % of its users elsewhere", "recovering", "traffic is returning to eu-west")
