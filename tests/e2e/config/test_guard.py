# SPDX-License-Identifier: Apache-2.0
"""What removes most of the world by itself, or by mistake, is held: the last good one is served, a problem says what would go,
and one command takes it on purpose."""
import signal

import pytest

import gtmctl
from harness import Gtmd, address, problem_names, wait_for

TOP = "$TTL 60\n@ SOA ns1 admin 1 3600 600 1209600 60\n@ NS ns1\nns1 A 127.0.0.1\n"
HOSTS = "".join(f"h{i} A 127.0.1.{i}\n" for i in range(1, 41))
POOLS = "".join(f"  - {{name: p{i}, endpoints: [{{name: e, region: a, addresses: [{address(11)}]}}]}}\n" for i in range(6))
TIMES = "".join(f"10.{i}.0.0/16 a 5\n" for i in range(20))
INTENT = f"""regions: [{{name: a, location: [0, 0]}}]
pools:
{POOLS}policies: [{{name: fast, pool: p0, steer: latency, latency: {{table: times.txt}}}}]
zones:
  - {{name: shop.test, file: shop.test.zone, names: [{{name: www, types: [A], policy: fast}}]}}
  - {{name: small.test, file: small.test.zone}}
"""
FILES = {"shop.test.zone": TOP + "$INCLUDE hosts.inc\n", "hosts.inc": HOSTS, "times.txt": TIMES,
         "small.test.zone": TOP + "a A 127.0.0.1\nb A 127.0.0.2\nc A 127.0.0.3\n"}


@pytest.fixture(name="node")
def fixture_node():
    node = Gtmd(INTENT, zones=FILES)
    node.start()
    yield node
    node.close()


def ctl(node, *args):
    return gtmctl.run("--config", str(node.dir / "node.yaml"), *args)


def problem(node, name):
    return [p for p in node.get("/problems").items if p["name"] == name][0]


@pytest.mark.parametrize("name, text", [("shop.test.zone", TOP), ("hosts.inc", HOSTS[:len(HOSTS) // 2].rpartition("\n")[0] + "\n")],
                         ids=["the file", "what it includes"])
def test_a_zone_file_that_lost_most(node, name, text):
    last = node.get("/events").items[-1]["id"]
    node.write(name, text)
    wait_for(lambda: "ZoneShrunk" in problem_names(node), "it is held")
    found = problem(node, "ZoneShrunk")
    assert found["subject"] == "zone/shop.test" and "of its 41 records" in found["detail"] and "shop.test.zone" in found["detail"]
    assert "gtmctl reload --allow-mass-delete" in found["hint"]
    assert [e["subject"] for e in node.get(f"/events?after={last}").items] == ["shop.test"]
    ran = ctl(node, "reload")
    assert ran.code == 5 and "of 41 records of" in ran.err and "shop.test.zone" in ran.err, ran.err
    assert node.stop() == 0  # a restart does not take it either
    node.start()
    assert node.addresses("h40.shop.test") == ["127.0.1.40"] and "ZoneShrunk" in problem_names(node)
    node.write(name, FILES[name])
    wait_for(lambda: "ZoneShrunk" not in problem_names(node), "the whole file ends it")
    node.write(name, text)
    wait_for(lambda: "ZoneShrunk" in problem_names(node), "it is held again")
    seen = ctl(node, "reload", "--dry-run")
    assert seen.code == 5 and "- h40.shop.test. 60 IN A 127.0.1.40" in ctl(node, "reload", "--dry-run", "--limit", "99").out.expandtabs(1)
    assert "removed\n" in seen.out and "would be refused" in seen.out and node.addresses("h40.shop.test") == ["127.0.1.40"]
    assert ctl(node, "reload", "--allow-mass-delete").code == 0
    assert node.addresses("h40.shop.test") == [] and node.addresses("h1.shop.test") == (["127.0.1.1"] if name == "hosts.inc" else [])
    assert node.stop() == 0
    node.start()
    assert node.addresses("h40.shop.test") == [] and "ZoneShrunk" not in problem_names(node)


def test_daily_work_is_not_held(node):
    node.write("small.test.zone", TOP + "c A 127.0.0.9\n")
    wait_for(lambda: node.addresses("c.small.test") == ["127.0.0.9"], "two of three hosts may go")
    assert node.addresses("a.small.test") == []
    node.write("hosts.inc", HOSTS.replace("127.0.1.", "127.0.2.").replace(" A ", "\t300 IN  A "))
    wait_for(lambda: node.addresses("h40.shop.test") == ["127.0.2.40"], "new addresses in another layout lose nothing")
    node.write("cluster.yaml", INTENT[:INTENT.index("  - {name: small")].replace(POOLS.splitlines()[5] + "\n", ""))
    ran = ctl(node, "reload")
    assert ran.code == 0 and "- zones small.test" in ran.err and "- pools p5" in ran.err, ran.err
    assert not {"ZoneShrunk", "ConfigReloadFailed"} & set(problem_names(node))


@pytest.mark.parametrize("how", ["gtmctl", "signal", "restart"])
def test_an_intent_that_lost_most(node, how):
    less = INTENT.replace("".join(POOLS.splitlines(True)[1:]), "")
    node.write("cluster.yaml", less)
    if how == "gtmctl":
        ran = ctl(node, "reload")
        assert ran.code == 5 and "removes 5 of 6 pools" in ran.err and "--allow-mass-delete" in ran.err, ran.err
    elif how == "signal":
        node.process.send_signal(signal.SIGHUP)
    else:
        code, text = node.run("--check", "--config", "node.yaml")
        assert code == 0 and "5 of 6 pools" in text and "--allow-mass-delete" in text
        assert node.stop() == 0
        node.start()
    wait_for(lambda: "ConfigReloadFailed" in problem_names(node), "it is told")
    found = problem(node, "ConfigReloadFailed")
    assert "5 of 6 pools" in found["detail"] and "cluster.yaml" in found["detail"] and "--allow-mass-delete" in found["hint"]
    assert len(node.get("/pools").items) == 6
    if how == "signal":
        node.write("cluster.yaml", INTENT)
        wait_for(lambda: "ConfigReloadFailed" not in problem_names(node), "the file of before ends it")
        return
    assert ctl(node, "reload", "--allow-mass-delete").code == 0
    assert len(node.get("/pools").items) == 1 and "ConfigReloadFailed" not in problem_names(node)


def test_a_table_that_lost_most(node):
    node.write("times.txt", TIMES.splitlines()[0] + "\n")
    ran = ctl(node, "reload")
    assert ran.code == 5 and "19 of 20 records of" in ran.err and "times.txt" in ran.err, ran.err
    assert node.stop() == 0
    node.start()
    assert "19 of its 20 networks" in problem(node, "LatencyTableWrong")["detail"]
    node.write("times.txt", TIMES)
    wait_for(lambda: "LatencyTableWrong" not in problem_names(node), "the whole table ends it", deadline_s=60)
