# SPDX-License-Identifier: Apache-2.0
"""One line of configuration on one node: the table, its problems, the split of a lost region's users, and the rule."""
import contextlib

import pytest

from gtmctl import run_at as ctl
from harness import ZONE, address, gtmd, problem_names, wait_for
from lengths import long
from room_world import fill, intent, loaded, shares, without

ADDRESSES = [address(11), address(12), address(13)]
US, EU, AP = ADDRESSES


@contextlib.contextmanager
def running(percent, **how):
    with loaded(percent) as servers, gtmd(intent(ADDRESSES, **how), zones={"example.com.zone": ZONE}) as node:
        wait_for(lambda: without(node, "us-east") == pytest.approx(percent * 0.015, abs=0.005), "the table knows", every_s=0.2)
        yield node, servers


def sheds(node):
    return {s["region"]: s["share"] for s in node.get("/pools/www").item["sheds"]}


def lose(node, server):
    server.set("stopped")
    wait_for(lambda: US not in shares(node, "us-east", 1), "us-east is out")


@pytest.mark.parametrize("pool", ["", "spillover: {low: 70%, high: 85%}"])
def test_the_first_answer_without_a_region_has_the_split(pool):
    with running(65, pool=pool) as (node, servers):
        assert without(node, "us-east", "covered") == 1 and "RegionLossNotCovered" not in problem_names(node)
        lose(node, servers[0])
        assert sheds(node) == {"eu-west": pytest.approx(0.25, abs=0.003)}
        assert shares(node, "us-east")[AP] == pytest.approx(0.25, abs=0.1)
        assert shares(node, "ap-south", 50) == {AP: 1}
        assert node.post("/reload").status == 200
        assert sheds(node) == {"eu-west": pytest.approx(0.25, abs=0.003)}, "over a reload"
        servers[0].set("ok")
        wait_for(lambda: US in shares(node, "us-east", 1), "us-east is back")
        assert sheds(node) == {}
        assert [e["to"] for e in node.get("/events").items if e["type"] == "Spillover"] in (["split", "all"], ["all", "split"])


def test_the_split_follows_the_load_where_spillover_would_give_up():
    with running(65, pool="spillover: {low: 70%, high: 85%}", ttl="1s") as (node, servers):
        lose(node, servers[0])

        def settled():  # 30 % more users have come to eu-west
            shed = sheds(node).get("eu-west", 0)
            fill(servers[1:], 160 * (1 - shed), 65 + 160 * shed)
            return abs(shed - 0.297) < 0.015
        wait_for(settled, "both are at 112 %", every_s=0.1)
        wait_for(lambda: "UsersHaveNoRoom" in problem_names(node), "someone is told", every_s=0.2)


def test_without_the_line_no_split_is_left():
    with running(65) as (node, servers):
        lose(node, servers[0])
        reload(node, intent(ADDRESSES, capacity="capacity: {survive: none}"))
        assert shares(node, "us-east", 50) == {EU: 1}


def test_what_does_not_fit_is_told_blocks_a_drain_and_holds_no_dead_region():
    with running(80) as (node, servers):
        found = [p for p in node.get("/problems").items if p["name"] == "RegionLossNotCovered"]
        assert [(p["severity"], p["subject"]) for p in found] == [("warning", "pool/www")]
        assert "at 120 %, and 400 requests a second have no capacity" in found[0]["detail"]
        ran = ctl(node, "region", "drain", "us-east", "--reason", "test", "--yes")
        assert ran.code == 5 and "at 120 %" in ran.out + ran.err
        lose(node, servers[0])
        assert ctl(node, "region", "drain", "us-east", "--reason", "test", "--yes").code == 0


def test_a_drain_is_split_too():
    with running(65) as (node, _):
        assert ctl(node, "region", "drain", "us-east", "--reason", "test", "--yes").code == 0
        assert sheds(node) == {"eu-west": pytest.approx(0.25, abs=0.003)}


def test_what_fits_nowhere_gets_the_backup():
    with running(80, capacity="capacity: {survive: any_region, shed: it}", policy="all_down: backup\n    backup: {pool: sorry}") as (node, servers):
        lose(node, servers[0])
        assert node.metrics()['gtm_capacity_turned_away_ratio{policy="it"}'] == pytest.approx(1 / 6, abs=0.005)
        assert shares(node, "ap-south")["192.0.2.99"] == pytest.approx(1 / 6, abs=0.09)
        servers[0].set("ok")
        wait_for(lambda: US in shares(node, "us-east", 1), "us-east is back")
        assert shares(node, "ap-south", 50) == {AP: 1}


def test_zero_everywhere_is_no_load_of_zero():
    with running(80) as (node, servers):
        fill(servers, 0, 0, 0)
        wait_for(lambda: "LoadUnknown" in problem_names(node), "it is named", every_s=0.2)
        assert without(node, "us-east", "covered") == 0


def reload(node, text):
    node.write("cluster.yaml", text)
    reply = node.post("/reload")
    assert reply.status == 200, reply.body


def test_no_split_is_left_when_the_lost_region_is_taken_out_of_the_file():
    how = {"policy": "all_down: backup\n    backup: {pool: sorry}"}
    with running(65, **how) as (node, servers):
        lose(node, servers[0])
        lines = intent(ADDRESSES, **how).splitlines()
        sorry = next(line for line in lines if "name: sorry" in line)
        lines.remove(sorry)
        lines.insert(lines.index("pools:") + 1, sorry)  # the service's first pool sheds nothing
        reload(node, "\n".join(line for line in lines if "name: us," not in line).replace("[us-east, eu", "[eu").replace(", us-east]", "]"))
        assert sheds(node) == {}


@long
def test_a_restart_keeps_the_shed_of_a_region_too_full_to_report():
    with running(65) as (node, servers):
        lose(node, servers[0])
        assert node.stop() == 0
        servers[1].report = {}
        node.start()
        for percent in (60, 50):
            fill(servers[2:], percent)
            wait_for(lambda p=percent: node.metrics().get('gtm_capacity_room{pool="www",region="ap-south",tier="hot"}') and
                     node.metrics().get('gtm_capacity_demand{pool="www",region="ap-south"}') == pytest.approx(p * 10), "ap-south is heard")
        assert node.post("/reload").status == 200  # which splits anew
        assert sheds(node) == {"eu-west": pytest.approx(0.25, abs=0.003)}


@long
def test_who_cannot_be_turned_away_is_not_counted_twice():
    how = {"capacity": "capacity: {survive: any_region, shed: it}", "policy": "all_down: backup\n    backup: {pool: sorry}", "ttl": "1s"}
    with running(80, **how) as (node, servers):
        assert ctl(node, "endpoint", "drain", "sorry/sorry", "--reason", "test", "--yes").code == 0
        lose(node, servers[0])
        fill(servers[1:], 120, 121)

        def demand():
            return sum(value for name, value in node.metrics().items() if name.startswith('gtm_capacity_demand{pool="www"'))
        wait_for(lambda: demand() > 2405, "the reports count again", every_s=0.2)
        assert demand() == pytest.approx(2410, abs=5)
        assert node.metrics()['gtm_capacity_turned_away_ratio{policy="it"}'] == 0
