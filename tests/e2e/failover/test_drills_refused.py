# SPDX-License-Identifier: Apache-2.0
"""Drills that do not begin, or not for long: wrong files, no room, a bad day."""
import gtmctl
import pytest
from drill_world import EU, ZONES, begin, drill, end, eu_is_home, intent, soaking, standalone, steps
from harness import wait_for
from lengths import long


def test_no_room_is_a_finding():
    with standalone(intent(extra="capacity: {survive: any_region}"), percent=80) as node:
        wait_for(lambda: node.post("/drills/weekly/run?dryRun=true", {}).item["outcome"], "the loads are known", every_s=0.2)
        assert steps(end(node, begin(node), "CAPACITY_FAILED", "120 %")) == "precheck report" and eu_is_home(node)


@long
def test_a_real_failure_goes_first_and_none_begins_while_it_lasts():
    with standalone(intent().replace("ramp: 0s", "ramp: 10s")) as node:  # a scout may see it before the check does
        run = soaking(node)
        node.webs["ap-south"].set("stopped")
        end(node, run, "ABORTED", "ap-south")
        assert eu_is_home(node)
        end(node, begin(node), "PRECHECK_FAILED", "ap-south")


@long
def test_a_ttl_that_is_longer_than_believed_fails():
    with standalone(intent(ttl="1h")) as node:
        end(node, begin(node), "FAIL", "is the TTL (3600 s) too long")


@pytest.mark.parametrize("drills, words", [
    ([drill(**{"with": {"region": "eu-wset"}})], "did you mean 'eu-west'"),
    ([drill(**{"with": {}})], "names no region"),
    ([drill(**{"with": {"region": EU, "regoin": EU}})], "not 'regoin'"),
    ([drill(plan="evacuat")], "evacuat"),
    ([drill(schedule="0 0 30 2 *")], "no year has the day"),
    ([drill(schedule="0 10 * * TUE", duration="10m"), drill("other", schedule="5 10 1 * *")], "would both run at 10:05"),
    ([drill(schedule="0 10 * * TUE", duration="10m"), drill("other", schedule="5 10 * * WED")], None),
    ([drill(schedule="0 10 * * TUE"), drill("other", schedule="0 11 * * TUE", timezone="Europe/Dublin")], "both run at 11:00 (Europe/Dublin)"),
    ([drill(schedule="0 10 * 1 TUE"), drill("other", schedule="0 11 * * TUE", timezone="Europe/Dublin")], None),  # only in summer
    ([drill(schedule="0 20 * * SAT"), drill("other", schedule="0 5 * * SUN", timezone="Asia/Tokyo")], "both run at 05:00"),
    ([drill(schedule="0 20 * * SAT"), drill("other", schedule="0 5 * * SAT", timezone="Asia/Tokyo")], None),
    ([drill(schedule="0 20 31 12 *"), drill("other", schedule="0 5 1 1 *", timezone="Asia/Tokyo")], "both run at 05:00"),
    ([drill(schedule="0 5 1 1 *", timezone="Asia/Tokyo"), drill("other", schedule="0 20 31 12 *")], "both run at 20:00"),
    ([drill(schedule="0 10 * * TUE"), drill("other", schedule="0 10 * * TUE", timezone="Asia/Tokyo")], None)])
def test_what_is_refused_with_its_line(tmp_path, drills, words):
    for name, text in {**ZONES, "cluster.yaml": intent(*drills)}.items():
        (tmp_path / name).write_text(text)
    ran = gtmctl.run("validate", "-f", str(tmp_path / "cluster.yaml"))
    said = ran.out + ran.err
    assert ran.code == 0 if words is None else ran.code != 0 and words in said and "cluster.yaml:17:" in said, said
