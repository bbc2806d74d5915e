# SPDX-License-Identifier: Apache-2.0
"""Groups on the way from the intent to the store, and from there to names. There are no databases: the test plays their keys."""
import json
import signal

import dns.rcode
import pytest

from cluster_harness import Cluster, Etcd
from etcd_data import store_revision
from harness import ZONE, address, gtmd, wait_for
from node_steps import restart
from played_groups import AT, members_of, put, reign

WRITER = "writer.example.com"


def intent(group=None, members="abc"):
    text = "regions: [{name: us-east}, {name: eu-west}]\nzones:\n  - name: example.com\n    file: example.com.zone\n"
    if group:
        listed = ", ".join(f"{{name: {m}, region: us-east, addresses: {AT[m]}, dsn: port=15432}}" for m in members)
        text += (f"    names: [{{name: writer, group: {group}, role: writer}}]\n"
                 f"groups: [{{name: {group}, driver: postgresql, mode: synchronous, members: [{listed}]}}]\n")
    return text


@pytest.fixture(scope="module", name="world")
def fixture_world():
    """A controller, and a node that only answers."""
    with Etcd(1) as etcd, Cluster(nodes=1, regions=("us-east", "eu-west"), etcd=etcd, roles={"eu-west": ["dns"]}) as c:
        yield c


def apply(world, text):
    return world.apply(text, args=["--allow-mass-delete"])


def wait_writer(world, member):
    wait_for(lambda: all(n.answers(WRITER) == [AT[member]] for n in world.running()), f"all answer {member}")


def begin(world, group):
    assert f"group {group} becomes active" in apply(world, intent(group)).err
    wait_for(lambda: members_of(world, group) == "abc", "the spec")
    reign(world, group, 7, "a", "bc")
    wait_writer(world, "a")


def waits(node):
    return "".join(f"{p['severity']}: {p['detail']}" for p in node.get("/problems").items if p["name"] == "GroupWaits")


def test_a_standalone_node_names_the_way():
    """First: the cluster will have its address."""
    with gtmd(intent("one"), zones={"example.com.zone": ZONE}) as node:
        assert waits(node).startswith("note: ") and waits(node).endswith("gtmctl apply -f cluster.yaml")
        assert node.ask(WRITER).rcode() == dns.rcode.SERVFAIL


def test_an_upgrade_starts_nothing(world):
    node = world.nodes[0]
    first = store_revision(world, intent("up", "ab"), level=0)
    store_revision(world, intent("up"), level=0)
    back = node.ctl("rollback", "--to", str(first), "--yes", "--wait")
    assert back.code == 0 and "becomes active" not in back.err + back.out
    wait_for(lambda: waits(node).startswith("note: ") and "an upgrade starts nothing" in waits(node), "it waits for an apply")
    assert node.ask(WRITER).rcode() == dns.rcode.SERVFAIL
    (world.files / "cluster.yaml").write_text(intent("up", "ab"))
    (world.files / "example.com.zone").write_text(ZONE)
    assert "group up becomes active" in node.ctl("apply", "-f", str(world.files / "cluster.yaml"), "--dry-run").out
    assert not world.etcd.keys("group/up/")
    assert "group up becomes active" in apply(world, intent("up", "ab")).err
    wait_for(lambda: members_of(world, "up") == "ab" and not waits(node), "it begins")
    assert "nothing to do" in apply(world, intent("up", "ab")).out


def test_members_leave_when_they_are_not_in_use(world):
    begin(world, "less")
    put(world, {"group/less/member/" + m: {"state": "ACTIVE", "db": {"role": "stopped"}} for m in "ab"})
    put(world, {"group/less/member/a/clients": {}, "group/less/member/a/clients/3": {}})
    put(world, {f"group/less/lineage/{n}": {} for n in range(1, 106)})
    apply(world, intent("less", "bcd"))
    wait_for(lambda: members_of(world, "less") == "bcdA", "a is leaving")
    wait_writer(world, "a")
    reign(world, "less", 106, "b", "cd")
    wait_writer(world, "b")
    wait_for(lambda: world.etcd.keys("group/less/member/") == ["group/less/member/b"], "a and its report are gone")
    wait_for(lambda: sorted(int(key.split("/")[-1]) for key in world.etcd.keys("group/less/lineage/")) == list(range(6, 106)), "100 are kept")
    apply(world, intent("less", "bcde").replace("port=15432", "port=none", 1))
    wait_for(lambda: "keeps its previous configuration: member b" in waits(world.nodes[1]), "what cannot be run is said")
    assert members_of(world, "less") == "bcd"


def test_a_group_leaves_and_returns(world):
    begin(world, "back")
    reign(world, "back", 7, "a", "bc", operation="20260101-000000-abcdef")
    apply(world, intent("other"))
    wait_for(lambda: members_of(world, "other"), "the new intent is written")
    assert members_of(world, "back") == "abc"
    reign(world, "back", 8, "b", "ac")
    wait_for(lambda: not members_of(world, "back"), "its spec goes when the operation has ended")
    apply(world, intent("back", "bcd"))
    wait_for(lambda: members_of(world, "back") == "bcd", "its spec is back")
    assert world.etcd.get("group/back/own") is None, "b would depose a primary that was made by hand meanwhile"


def test_a_group_that_returns_without_its_writer_is_founded_anew(world):
    def founded():
        put(world, {"group/anew/member/d": {"state": "HANDING", "sound": True, "db": {"role": "primary", "writer": True}},
                    "group/anew/member/e": {"state": "HANDING", "db": {"role": "empty"}}})
        return world.etcd.get("group/anew/own")

    begin(world, "anew")
    apply(world, intent())
    wait_for(lambda: not members_of(world, "anew"), "its spec goes")
    apply(world, intent("anew", "de"))
    wait_for(lambda: members_of(world, "anew") == "de", "only the new members")
    assert json.loads(wait_for(founded, "the executor founds it"))["epoch"] == 8
    wait_writer(world, "d")


def test_a_damaged_spec_is_written_anew(world):
    begin(world, "hurt")
    put(world, {"group/hurt/spec": {"members": []}})
    assert world.nodes[1].answers(WRITER) == [AT["a"]]
    wait_for(lambda: members_of(world, "hurt") == "abc", "the spec")


def test_names_need_no_controller_and_outlast_etcd(world):
    controller, node = world.nodes
    begin(world, "alone")
    controller.stop()
    reign(world, "alone", 8, "b", "ac")
    wait_writer(world, "b")
    assert "group alone, epoch 8: the writer is b" in node.ctl("explain", WRITER, "--client", address(9)).out
    node.stop()
    world.etcd.members[0].signal(signal.SIGSTOP)
    node.spawn_only()
    first = wait_for(lambda: [a for a in [node.answers(WRITER)] if a is not None] if node.up() else None, "the first answer")
    world.etcd.members[0].signal(signal.SIGCONT)
    restart(controller)
    assert first == [[AT["b"]]]
