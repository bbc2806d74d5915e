# SPDX-License-Identifier: Apache-2.0
"""Endpoints with only a host, such as load balancers: they serve, shift and drain like others, and cannot answer A."""
import pytest

from cluster_harness import Cluster, Etcd
from gtmctl import both_streams, printed
from harness import ZONE, gtmd, problem_names, wait_for

ZONES = {"example.com.zone": ZONE}
INTENT = """regions: [{name: us-east}, {name: eu-west}, {name: ap-south}]
pools:
  - {name: lb, endpoints: [{name: us, region: us-east, host: us.example.net}, {name: eu, region: eu-west, host: eu.example.net}]}
  - {name: four, endpoints: [{name: ap, region: ap-south, addresses: [127.0.0.9]}]}
policies:
  - {name: lb, pool: lb, steer: weighted}
  - {name: four, pool: four, steer: weighted}
  - {name: nested, steer: weighted, to: [{policy: lb}]}
  - {name: mixed, steer: weighted, to: [{policy: lb}, {pool: four}]}
zones: [{name: example.com, file: example.com.zone, names: [{name: cdn, types: [CNAME], policy: lb}]}]
"""


def ctl(node, words):
    return printed(node, *words.split())


@pytest.fixture(name="node", params=["standalone", "cluster"])
def fixture_node(request):
    if request.param == "standalone":
        with gtmd(INTENT, zones=ZONES) as node:
            node.change = lambda text: (node.write("cluster.yaml", text), ctl(node, "reload"))
            yield node
    else:
        with Etcd(1) as etcd, Cluster(nodes=1, etcd=etcd) as world:
            world.apply(INTENT)
            world.nodes[0].change = world.apply
            yield world.nodes[0]


def test_hosts_serve_shift_and_drain(node):
    def answered():
        return {str(node.ask("cdn.example.com", "CNAME").answer[0][0])[:2] for _ in range(60)}

    def counts():
        now = node.get("/status").item["endpoints"]
        return now["serving"], now["partial"]
    assert answered() == {"us", "eu"} and counts() == (3, 0) and "PoolDown" not in problem_names(node)
    assert "lb/eu: 100 % → 0 % of its weight" in ctl(node, "region drain eu-west --dry-run")
    assert "steps: 10 %, 100 %" in ctl(node, "traffic shift eu-west --steps 10,100 --dry-run")

    ctl(node, "traffic shift eu-west --steps 100 --yes --reason kernel")
    wait_for(lambda: answered() == {"us"}, "the shift moves the users")
    node.change(INTENT.replace("127.0.0.9", "127.0.0.10"))
    assert answered() == {"us"} and counts() == (2, 0)
    preview = ctl(node, "traffic undo eu-west --dry-run")
    assert "lb/eu: 0 % → 100 %" in preview and "(kernel)" in preview
    ctl(node, "traffic undo eu-west --yes")
    wait_for(lambda: counts() == (3, 0), "the users are back")

    ctl(node, "endpoint drain lb/eu --over 4s --yes")
    wait_for(lambda: counts() == (3, 1), "the drain is under way")
    wait_for(lambda: counts()[0] == 2 and answered() == {"us"}, "the drain is over")
    ctl(node, "endpoint auto lb/eu")
    wait_for(lambda: counts() == (3, 0) and answered() == {"us", "eu"}, "the users are back")


@pytest.mark.parametrize("name, advice", [
    ("name: cdn, policy: lb", "types: [CNAME]"), ("name: '@', types: [A], policy: nested", "apex"),
    ("name: cdn, types: [AAAA], policy: four", "types: [A]"), ("name: cdn, policy: mixed", None), ("name: cdn, types: [HTTPS], policy: lb", None)])
def test_a_name_that_can_never_answer_does_not_validate(name, advice, tmp_path):
    (tmp_path / "example.com.zone").write_text(ZONE)
    (tmp_path / "c.yaml").write_text(INTENT.replace("name: cdn, types: [CNAME], policy: lb", name))
    said = both_streams(None, "validate", tmp_path / "c.yaml", code=1 if advice else 0)
    assert ("can never answer" in said) == bool(advice) and (advice or "") in said, said


@pytest.mark.parametrize("names, valid", [
    ("{name: '@', alias: ns1, types: [AAAA]}", False), ("{name: '@', alias: ns1}", True),
    ("{name: '@', alias: cdn, types: [AAAA]}, {name: cdn, policy: four}", False),
    ("{name: '@', alias: cdn, types: [A]}, {name: cdn, policy: four}", True),
    ("{name: '@', alias: b, types: [AAAA]}, {name: b, alias: x.w}, {name: '*.w', policy: four}", False),
    ("{name: '@', alias: cdn}, {name: cdn, types: [A, HTTPS], policy: lb}", False)])
def test_an_alias_that_can_never_answer_does_not_validate(names, valid, tmp_path):
    (tmp_path / "example.com.zone").write_text(ZONE)
    (tmp_path / "c.yaml").write_text(INTENT.replace("{name: cdn, types: [CNAME], policy: lb}", names))
    said = both_streams(None, "validate", tmp_path / "c.yaml", code=0 if valid else 1)
    assert said.count("can never answer") == (0 if valid else 1), said


def test_a_revision_with_a_name_that_can_never_answer_can_be_restored():
    text = INTENT.replace("{name: cdn, types: [CNAME], policy: lb}", "{name: '@', alias: ns1, types: [AAAA]}")
    with Etcd(1) as etcd, Cluster(nodes=1, etcd=etcd) as world:
        node = world.nodes[0]
        world.apply(text, zones={"example.com.zone": ZONE + "ns1 AAAA ::1\n"})
        ran = world.apply(text)  # the same cluster.yaml is in force already, as after an upgrade
        assert "can never answer" in ran.out + ran.err
        world.apply(INTENT, args=["--allow-mass-delete"])
        (world.files / "cluster.yaml").write_text(text)
        ran = node.ctl("apply", "-f", str(world.files / "cluster.yaml"), "--yes", "--allow-mass-delete")
        assert ran.code != 0 and "can never answer" in ran.out + ran.err
        ran = node.ctl("rollback", "--to", "2", "--yes", "--allow-mass-delete")
        assert ran.code == 0 and "can never answer" in ran.out + ran.err, ran.out + ran.err
        world.wait_same_intent()
