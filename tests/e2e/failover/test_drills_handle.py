# SPDX-License-Identifier: Apache-2.0
"""A drill's order in a cluster: what it does on every node, and that users come home whatever dies."""
import signal

import pytest
from cluster_harness import Cluster, Etcd
from drill_world import EU, all_up, begin, drill, end, eu_is_home, intent, problems, reach, soaking, standalone
from gtmctl import expect
from handovers import replace
from harness import address, settle, wait_for
from lengths import LONG, long
from node_steps import restart
from room_world import REGIONS, Place, fill, without

FAULT = drill("fault", schedule="0 1 29 2 *", level="fault")
KEPT_S = 20  # the longest drill whose order holds for the shortest time
# With this TTL users never arrive, so the load reports need not follow the answers.
INTENT = intent(drill(), FAULT, extra="capacity: {survive: any_region}", ttl="1h").replace("hold: 0s", "mode: manual, hold: 1h")


@pytest.fixture(name="c", scope="module")
def fixture_c():
    with Etcd(1) as etcd, Cluster(nodes=1, regions=REGIONS, etcd=etcd, place=Place()) as c:
        fill(c.webs.values(), 65, 65, 65)
        c.apply(INTENT)
        calm(c)
        yield c


def calm(c):
    c.wait_leader()
    for node in c.running():
        all_up(node)
        wait_for(lambda n=node: without(n, EU) == pytest.approx(0.975, abs=0.005), "the table knows", 60, 0.2)


def sheds(node):
    return {s["region"]: s["share"] for s in node.get("/pools/www").item["sheds"] if s["region"] != EU}


def away(c, name, duration_s):
    run = begin(c.nodes[0], name, duration_s=duration_s)
    reach(c.nodes[0], run, "soak")
    settle(c.running(), lambda n: not eu_is_home(n) and sheds(n) == {"us-east": pytest.approx(0.25, abs=0.02)})
    return run


def home(nodes):
    settle(nodes, lambda n: eu_is_home(n) and not sheds(n) and not problems(n, "DrillOrder"), deadline_s=90, every_s=0.1)


@long  # first: the cluster takes the same addresses
def test_a_pretended_loss_passes_on_a_standalone_node():
    with standalone(intent(FAULT)) as node:
        done = end(node, begin(node, "fault"), "PASS")
        assert [m["actual"] > 4000 for m in done["measures"] if "detected" in m["what"]] == [True]
        assert eu_is_home(node)


@long
def test_a_handover_of_a_standalone_node_sends_users_home_and_is_no_pass():
    with standalone(intent()) as node:
        run = soaking(node)
        replace(node)
        assert eu_is_home(node)
        end(node, run, "INCONCLUSIVE", "a node was restarted")
        all_up(node)
        end(node, begin(node), "PASS")


def test_a_pretended_loss_pages_nobody_and_gives_way_to_an_operator(c):
    run = away(c, "fault", 60)
    node = c.nodes[2]
    c.apply(INTENT + "# changed\n")
    assert not eu_is_home(node), "apply clears nothing"
    assert "simulates the loss of eu-west" in problems(node, "DrillOrder")[0]["detail"]
    assert not [p for p in node.get("/problems").items if p["name"] in ("RegionDown", "PoolDegraded", "PoolDown", "UsersHaveNoRoom")]
    assert "drill" in node.ctl("region", "list").out and "pretended loss" in node.ctl("override", "list").out
    assert "gtmctl drill abort" in node.get("/pools/www/endpoints/eu").item["addresses"][0]["share_reason"]
    assert [e["subject"] for e in node.get("/events").items if e["to"] == "pretended down"] == ["region/eu-west"]
    expect(node, "region", "drain", "ap-south", "--yes")
    done = end(node, run, "ABORTED", "region/ap-south drain")
    assert [m["actual"] > 4000 for m in done["measures"] if "detected" in m["what"]] == [True], "a time-out at least"
    assert node.ctl("region", "undrain", "ap-south").code == 0
    home(c.nodes)  # without the hold and the word that a real failure would need
    assert not [e for e in node.get("/events").items if e["type"] == "HealthChanged" and e["to"] == "down"]


@pytest.mark.parametrize("name", ["weekly", pytest.param("fault", marks=long)])
def test_owner_and_all_of_etcd_die(c, name):
    calm(c)
    c.etcd.ctl("del", "--prefix", "/gtm/v1/cool/")  # of the operator's drain above
    run = away(c, name, KEPT_S)
    owner = c.wait_leader()
    restarted, left = (n for n in c.nodes if n is not owner)
    c.etcd.members[0].kill()
    owner.kill()
    restarted.kill()
    restart(restarted)
    wait_for(lambda: restarted.answers() is not None, "it answers")
    home([restarted, left])
    assert "dead man's handle" in [e for e in left.get("/events").items if e["subject"] == "drill/eu-west"][-1]["cause"]
    if not LONG:
        return
    c.etcd.members[0].start()
    restart(owner)
    end(left, run, "INCONCLUSIVE")
    home(c.nodes)
    assert [e["to"] for e in left.get("/events").items if e["subject"] == "drill/eu-west"][-1] == "auto"


@long
@pytest.mark.parametrize("signum", [signal.SIGKILL, signal.SIGSTOP])
def test_the_owner_is_lost(c, signum):
    calm(c)
    run = away(c, "weekly", KEPT_S)
    owner = c.wait_leader()
    others = [n for n in c.nodes if n is not owner]
    owner.signal(signum)
    wait_for(lambda: others[0].get(f"/drill-reports/{run}").item["ended"], "another node ends it", 120, 0.2)
    home(others)
    owner.signal(signal.SIGCONT)
    if signum == signal.SIGKILL:
        owner.kill()
        restart(owner)
        wait_for(lambda: owner.answers() is not None, "it answers")
    home([owner])


@long
def test_the_owner_hands_over(c):
    """Whoever leads then: it ends, neither as a pass (its scouts were away) nor as a failure, and nothing stays."""
    calm(c)
    run = away(c, "weekly", KEPT_S)
    replace(c.wait_leader())
    done = end(c.nodes[0], run, "INCONCLUSIVE")
    assert done["timeline"][-2]["step"] == "verify"
    assert done["parts"]["deeds"]["tables"][0]["rows"][-1]["who"] == c.wait_leader().name
    home(c.nodes)
    wait_for(lambda: not [k for prefix in ("practice", "run/", "drill/run", "scout/") for k in c.etcd.keys(prefix)], "nothing is left")


@long
def test_it_gives_way_to_an_emergency_drain(c):
    calm(c)
    run = away(c, "weekly", 60)
    ran = c.nodes[0].ctl("region", "drain", "us-east", "--emergency", "--for", "5s", "--yes", "--override-rule", "room", "--reason", "fire")
    assert ran.code == 0 and eu_is_home(c.nodes[0]), ran.err + ran.out
    end(c.nodes[0], run, "ABORTED", "region/us-east")
    home(c.nodes)
    wait_for(lambda: all(n.ctl("region", "drain", EU, "--dry-run").code == 0 for n in c.nodes), "the rule `settle` lets the next drill begin", 120, 1)


@long
def test_undrain_on_any_node_ends_it(c):
    calm(c)
    run = away(c, "weekly", 60)
    assert next(n for n in c.nodes if n is not c.wait_leader()).ctl("region", "undrain", EU).code == 0
    end(c.nodes[0], run, "ABORTED", "region/eu-west")
    home(c.nodes)


@long
def test_a_real_failure_beneath_the_pretence_is_real(c):
    calm(c)
    run = away(c, "fault", 60)
    c.webs[EU].set("stopped")
    end(c.nodes[0], run, "ABORTED", "www/eu in eu-west")
    for node in c.nodes:
        wait_for(lambda n=node: problems(n, "RegionDown") and address(12) not in n.answers(), "it is down, and somebody is told")
