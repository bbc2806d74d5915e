# SPDX-License-Identifier: Apache-2.0
"""What went wrong in the drills of others (tests/COMPLAINTS.md), in a cluster: who is told, and what an apply and a full store do."""
import time

import pytest

from cluster_harness import Cluster, Etcd
from drill_world import EU, all_up, begin, drill, end, eu_is_home, intent, problems, soaking, steps
from etcd_data import fill, make_room, put_key
from harness import address, settle, wait_for
from lengths import long
from receivers import Hooks

DAY_MS = 86400 * 1000


@pytest.fixture(name="world", scope="module")
def fixture_world():
    with Hooks(address(30)) as hooks, Etcd(1, extra=("--quota-backend-bytes", str(8 << 20))) as etcd, Cluster(nodes=1, etcd=etcd) as c:
        # Half a day from now, so that it never runs in a test.
        daily = drill("daily", schedule=f"30 {(time.gmtime().tm_hour + 12) % 24} * * *", abort=[{"signal": "errors", "above": 0.01}])
        c.text = intent(drill(), daily, extra=f"""signals: [{{name: errors}}]
alerts: [{{match: {{name: "Drill*"}}, wait: 0s, to: [{{webhook: "{hooks.url}/own"}}]}}]""")
        c.apply(c.text)
        for node in c.nodes:
            all_up(node)
        yield c, hooks


def told(hooks, name):
    return [a for message in hooks.taken("own") for a in message["alerts"] if (a["name"], a["state"]) == (name, "firing")]


def test_an_old_pass_is_an_alert_and_a_failed_precheck_does_not_end_it(world):
    c, hooks = world
    node, now_ms = c.nodes[0], int(time.time()) * 1000

    def passed(days_ago):
        at_ms = now_ms - days_ago * DAY_MS
        put_key(c.etcd, "drill/state/daily", {"v": 1, "since_ms": 1, "dealt_ms": now_ms, "passed_ms": at_ms})
        wait_for(lambda: node.metrics()['gtm_drill_last_pass_timestamp_seconds{drill="daily"}'] == at_ms / 1000, "the node has it")
        return node.metrics()['gtm_drill_overdue{drill="daily"}']
    wait_for(lambda: c.etcd.get("drill/state/daily"), "its first state")
    assert (passed(days_ago=1), passed(days_ago=2)) == (0, 1), "one round is forgiven, two are not"
    assert "its last pass was at" in wait_for(lambda: told(hooks, "DrillOverdue"), "somebody hears of it")[0]["detail"]
    end(node, begin(node, "daily"), "PRECHECK_FAILED", "signal errors has no data")
    assert "has no data" in wait_for(lambda: told(hooks, "DrillFailed"), "and of that")[0]["detail"]
    assert [p["subject"] for p in problems(node, "DrillOverdue")] == ["drill/daily"]


def test_it_is_announced_and_an_apply_leaves_its_order_and_says_who_holds_what(world):
    c, hooks = world
    node = c.wait_leader()
    assert "Operation" not in c.apply(c.text).err
    run = soaking(node, duration_s=20)
    assert "gtmctl drill abort" in wait_for(lambda: told(hooks, "DrillRuns"), "it is announced")[0]["hint"]
    for text in (c.text, c.text.replace('"target": "20s"', '"target": "21s"')):
        said = c.apply(text).err
        assert said.count(f"Operation {run}: drill weekly, level drain, region {EU}") == 1 and " by " in said, said
        assert not eu_is_home(node) and [o["key"] for o in node.get("/overrides").items] == [f"drill/{EU}"]
    node.post("/drills/abort", {})
    end(node, run, "ABORTED", "ended by")


def test_apply_refuses_with_the_line_and_changes_nothing(world):
    c, _ = world
    before = c.etcd.get("intent/cur")
    for text, line, words in ((c.text.replace(f'"region": "{EU}"', '"region": "eu-wset"'), 17, "did you mean 'eu-west'"),
                              (c.text + "calendars: [{name: quiet, forbid: [{from: 2027-02-29, to: 2027-03-01}]}]\n", 20, "2027-02-29"),
                              (c.text + "plans: [{name: p, steps: [{name: a, wait: 1s, after: b}, {name: b, wait: 1s, after: a}]}]\n", 20,
                               "waits for itself")):
        with pytest.raises(AssertionError, match=f"cluster.yaml:{line}:.*{words}"):
            c.apply(text)
    assert c.etcd.get("intent/cur") == before


@long  # last: it spoils the store
def test_with_a_full_etcd_users_come_home_first_and_the_report_later(world):
    c, _ = world
    run = soaking(c.nodes[0], duration_s=100)
    fill(c.etcd)
    settle(c.nodes, eu_is_home)  # long before the order would lapse
    assert not c.etcd.get(f"archive/drill/{run}")
    make_room(c.etcd)
    assert steps(end(c.nodes[0], run, "INCONCLUSIVE")).endswith("soak return verify report")
