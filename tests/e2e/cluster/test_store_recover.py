# SPDX-License-Identifier: Apache-2.0
"""gtmctl store recover, against real members of etcd that are lost. Each test but the last leaves a cluster that works."""
import contextlib
import http.client
import json
import pathlib
import re
import shlex
import shutil
import ssl
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from bad_store import auth_on, complains
from certs import API_PORT, ask
from cluster_harness import Cluster, Etcd
from group_world import frozen
from gtmctl import expect
from harness import ZONE, settle, wait_for
from lengths import long
from node_steps import program
from prometheus import serving
from recover_world import bring_back_old, listening_cluster, look, lose, recover, restart, start, start_empty, store_of, try_recover, wait_following


@pytest.fixture(scope="module", name="world")
def fixture_world():
    with listening_cluster() as world:
        world.apply()
        world.wait_healthy()
        world.wait_leader()
        yield world


def refused(ran, *words):
    said = " ".join(ran.err.split())
    assert ran.code == 5 and all(w in said for w in words), ran.out + ran.err


def order(world, node, verb, region):
    expect(node, "region", verb, region, "--yes", "--reason", "cellar")
    seq = store_of(node)["audit"]
    settle(world.running(), lambda n: store_of(n)["audit"] >= seq)


def apply_zone(world, last, node=None):
    world.apply(zones={"example.com.zone": ZONE.replace("192.0.2.99", f"192.0.2.{last}")}, node=node)
    return json.loads(world.etcd.get("intent/cur"))["rev"]


def test_the_newest_copy_wins_though_an_older_node_is_asked(world):
    us, eu, ap = world.nodes
    refused(try_recover(us), "nothing to recover", "snapshot adopt")
    us.stop()
    order(world, eu, "drain", "us-east")
    rev, newest = apply_zone(world, 98), store_of(eu)
    start_empty(world.etcd)
    restart(us)

    ran = try_recover(us)
    assert ran.code == 0, ran.out + ran.err
    assert re.search(rf"{us.name} +older", ran.out) and re.search(r"\(etcd\) +empty", ran.out), ran.out
    assert "overrides and switches: 1" in ran.out and f"entries 1 to {newest['audit']} of the audit chain" in ran.out, ran.out
    wait_following(world)
    world.wait_same_intent()
    world.agreed("eu-west")
    assert store_of(us)["epoch"] == newest["epoch"] + 1 and store_of(us)["intent"] == rev
    seam = json.loads(world.etcd.get(f"audit/{newest['audit'] + 1:012}"))
    assert seam["prev"] == newest["audit_hash"] and (seam["verb"], seam["why"]) == ("store recover", "disks lost")
    expect(ap, "audit", "verify")

    order(world, ap, "undrain", "us-east")
    world.agreed("us-east")
    expect(ap, "rollback", "--to", str(rev - 1), "--yes", "--reason", "its files came back, too")
    world.wait_same_intent()
    world.webs["us-east"].set("stopped")
    world.agreed("eu-west")
    wait_for(lambda: '"down"' in world.etcd.get("verdict/www"), "a leader writes verdicts")
    world.webs["us-east"].set("ok")
    world.agreed("us-east")


def test_who_may(world):
    node, certs = world.nodes[0], world.certs
    admin, peer = certs.user("admin", "ada"), certs.pair(world.nodes[1].name)
    chunk = "/peer/chunks/" + world.etcd.keys("blob/")[0][len("blob/"):]
    for path in ("/peer/keys", chunk):
        assert ask(node.address, certs.ca, admin, path=path).status == 403
    for pair in (admin, peer):
        assert ask(node.address, certs.ca, pair, "POST", "/store/recover?dryRun=true", {}).status == 403
    assert node.post("/store/recover", {}).status == 400 and node.ctl("store", "recover", "--yes").code == 2
    assert node.post("/store/recover?dryRun=true", {"node": 7}).status == 400
    refused(try_recover(node, "nobody"), "no such node")
    assert node.post("/store/recover?dryRun=true", {}).item["outcome"] == "not_lost"


@long
def test_a_dry_run_says_how_to_start_an_etcd_and_the_old_one_is_refused(world, tmp_path):
    node = world.nodes[2]
    for member in world.etcd.members[:2]:  # the third is forgotten, and it is the one that this node asks first
        member.kill()
    code, report = look(node)
    assert (code, report["outcome"]) == (0, "no_etcd") and report["has"], report
    assert any("consent, the pushed values of signals" in line for line in report["missing"])
    refused(try_recover(node), "start an empty one")
    text = expect(node, "store", "recover", "--dry-run").out
    commands = [shlex.split(line.replace("/var/lib/etcd", str(tmp_path / str(i))))
                for i, line in enumerate(re.findall(r"^  (etcd --name .*)$", text, re.M))]
    with contextlib.ExitStack() as members:
        for command in commands[1:]:  # a majority is enough
            members.enter_context(program(command, stderr=subprocess.DEVNULL))
        wait_for(lambda: look(node)[1]["outcome"] == "write", "the new etcd answers")
        assert try_recover(node).code == 0
        expect(node, "region", "drain", "us-east", "--yes", "--reason", "on the new one")
        world.agreed("eu-west")
    lose(world.etcd)
    start(world.etcd)
    for other in world.nodes:
        complains(other, "StoreRefused")
    world.agreed("eu-west")
    assert "older state" in recover(world, node)["text"]
    order(world, node, "undrain", "us-east")


@long
def test_an_old_etcd_that_has_more_than_was_recovered_needs_a_name(world):
    us, eu, ap = world.nodes
    us.stop()
    order(world, eu, "drain", "us-east")
    eu.stop(), ap.stop()
    start_empty(world.etcd, same_token=True)
    recover(world, restart(us))
    bring_back_old(world.etcd)
    complains(us, "StoreRefused")
    refused(try_recover(us), "has gone on", "store recover NODE")
    assert world.etcd.keys("override/")
    recover(world, us, us.name)
    restart(eu), restart(ap)
    wait_following(world)


@long
def test_a_healthy_etcd_with_a_damaged_key_is_not_empty(world):
    node, cur = world.nodes[0], world.etcd.get("intent/cur")
    chain = world.etcd.keys("audit/")
    world.etcd.ctl("put", "/gtm/v1/intent/cur", "damaged")
    ran = try_recover(node)
    world.etcd.ctl("put", "/gtm/v1/intent/cur", cur)
    refused(ran, "nothing to recover")
    assert set(chain) <= set(world.etcd.keys("audit/"))


@long
def test_no_second_store_beside_one_that_works(world):
    node = world.nodes[1]
    text = (node.dir / "node.yaml").read_text()
    with Etcd(1, first=111) as empty:
        node.stop()
        node.write("node.yaml", re.sub(r"endpoints: \[.*?\]", f"endpoints: {json.dumps(empty.urls)}", text))
        refused(try_recover(restart(node)), "still reaches a majority")
        assert not empty.keys()
    node.stop()
    node.write("node.yaml", text)
    restart(node)
    wait_following(world)


@long
def test_the_old_majority_with_the_same_cluster_id_is_refused(world):
    start_empty(world.etcd, same_token=True)
    recover(world, world.nodes[1])
    bring_back_old(world.etcd)
    for node in world.nodes:
        complains(node, "StoreRefused", "epoch")
    bring_back_old(world.etcd)
    wait_following(world)


@long
def test_a_node_that_returns_with_more_follows_and_tells(world):
    us, eu, ap = world.nodes
    us.stop(), eu.stop()
    order(world, ap, "drain", "us-east")
    rev = apply_zone(world, 97, ap)
    ap.stop()
    start_empty(world.etcd)
    restart(us), restart(eu)
    assert any(ap.name in m for m in recover(world, us)["missing"])
    restart(ap)
    wait_following(world)
    world.wait_same_intent()
    world.agreed("us-east")

    def told():
        return {e["subject"] for e in us.get("/audit").items if e["verb"] == "store recover" and f"without {ap.name}" in e["why"]}
    wait_for(lambda: told() == {"region/us-east", f"intent/{rev}"}, "the audit chain has what it alone had")
    assert apply_zone(world, 96) == rev
    wait_for(lambda: "192.0.2.96" in expect(ap, "zone", "records", "example.com").out, "it serves the other revision of that number")


@long
def test_another_clusters_copy_and_etcd(world):
    us, eu, ap = world.nodes
    with Etcd(1, first=111) as other_etcd:
        other = Cluster(nodes=1, regions=("us-east",), etcd=other_etcd)
        stranger = other.nodes[0]
        ap.stop(), us.stop()  # the stranger has the address of us
        try:
            restart(stranger)
            (other.files / "cluster.yaml").write_text((world.files / "cluster.yaml").read_text())
            (other.files / "example.com.zone").write_text(ZONE)
            expect(stranger, "apply", "-f", str(other.files / "cluster.yaml"), "--yes", "--wait")
            for _ in range(store_of(eu)["epoch"] + 2):
                expect(stranger, "snapshot", "adopt", "--yes", "--reason", "a higher number")
            theirs = store_of(stranger)
            stranger.stop()
            shutil.rmtree(ap.dir / "data")
            shutil.copytree(stranger.dir / "data", ap.dir / "data", symlinks=True, ignore=shutil.ignore_patterns("*.sock"))
        finally:
            stranger.close()
            shutil.rmtree(other.files)
    start_empty(world.etcd)
    restart(ap)
    refused(try_recover(eu), "different clusters", "store recover NODE")
    restart(us)
    assert look(eu)[1]["standings"][ap.name] == "another cluster"

    world.etcd.ctl("put", "/gtm/v1/store/id", '{"v":1,"id":"abc","epoch":1}')
    world.etcd.ctl("put", "/gtm/v1/intent/cur", '{"v":1,"rev":1}')
    refused(try_recover(eu), "not empty", "snapshot adopt")
    assert sorted(world.etcd.keys()) == ["intent/cur", "store/id"]
    world.etcd.ctl("del", "/gtm/v1/", "--prefix")

    rev = store_of(eu)["intent"]
    recover(world, eu)
    world.wait_same_intent()
    assert (store_of(ap)["epoch"], store_of(ap)["intent"]) == (theirs["epoch"] + 1, rev)


@long
def test_copies_that_have_diverged_need_a_name(world):
    us, eu, ap = world.nodes
    eu.stop(), ap.stop()
    start_empty(world.etcd)
    recover(world, us)
    order(world, us, "drain", "us-east")
    us.stop()
    start_empty(world.etcd)
    restart(eu), restart(ap)
    recover(world, eu)
    start_empty(world.etcd)
    restart(us)
    refused(try_recover(ap), "diverged", "store recover NODE")
    assert not world.etcd.keys()
    assert any(eu.name in m for m in recover(world, ap, us.name)["missing"])
    world.agreed("eu-west")
    order(world, us, "undrain", "us-east")


@long
def test_a_revision_on_its_way_does_not_come_into_force(world):
    node, file = world.nodes[0], world.files / "cluster.yaml"
    rev, before = store_of(node)["intent"], node.answers("plain.example.com")
    file.write_text(file.read_text() + "rollout: {wait: 10m}\n")
    (world.files / "example.com.zone").write_text(ZONE.replace("192.0.2.99", "192.0.2.90"))
    assert node.ctl("apply", "-f", str(file), "--yes", "--no-wait", steps=True).code == 0
    wait_for(lambda: any(n.answers("plain.example.com") == ["192.0.2.90"] for n in world.nodes), "a canary answers from it")
    start_empty(world.etcd)
    assert any(f"revision {rev + 1} " in m for m in recover(world, node)["missing"])
    wait_for(lambda: all(n.answers("plain.example.com") == before for n in world.nodes), "none does any more")
    assert apply_zone(world, 91) == rev + 1


@long
def test_a_node_that_is_stopped_while_it_asks_ends_well(world):
    us, eu, _ = world.nodes
    with ThreadPoolExecutor() as pool, frozen(eu):
        first = pool.submit(us.post, "/store/recover", {"reason": "test"})
        wait_for(lambda: store_of(us)["at_work"], "it waits for the other's word")
        assert us.stop() == 0
        with contextlib.suppress(OSError, http.client.HTTPException):
            assert first.result().status == 503
    restart(us)
    wait_following(world)


@long
@pytest.mark.parametrize("status, standing", [(200, "damaged"), (500, "not reached")])
def test_a_node_that_answers_otherwise_is_named(world, status, standing):
    us, _, ap = world.nodes
    ap.stop()
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(*world.certs.pair(ap.name))
    with serving((ap.address, API_PORT), lambda _: (status, b"<html>"), tls):
        lose(world.etcd)
        report = look(us)[1]
        start(world.etcd)
    restart(ap)
    wait_following(world)
    assert report["standings"][ap.name] == standing


@long
def test_two_at_once(world):
    epoch = store_of(world.nodes[0])["epoch"]
    start_empty(world.etcd)
    with ThreadPoolExecutor() as pool:
        runs = list(pool.map(try_recover, [*world.nodes, world.nodes[0]]))
    assert sum(r.code == 0 for r in runs) == 1 and all(r.code in (0, 5, 6) and (not r.code or r.err) for r in runs), [r.err for r in runs]
    wait_following(world)
    assert store_of(world.nodes[0])["epoch"] == epoch + 1
    expect(world.nodes[0], "audit", "verify")


@long
def test_one_that_is_killed_in_the_middle_is_run_again(world):
    us, eu, _ = world.nodes
    for i in range(40):  # so that it takes a while
        world.etcd.ctl("put", f"/gtm/v1/notice/filler/{i}", stdin=json.dumps({"v": 1, "text": "x" * 200000}))
    order(world, us, "drain", "us-east")
    start_empty(world.etcd)
    with ThreadPoolExecutor() as pool:
        first = pool.submit(try_recover, us)
        wait_for(lambda: world.etcd.members[0].post("/v3/kv/range", {"key": "L2d0bS92MS9zdG9yZS9pZA=="}).get("kvs"), "it has begun",
                 every_s=0.002)
        us.kill()
    assert first.result().code != 0 and json.loads(world.etcd.get("store/id"))["restoring"]
    complains(eu, "StoreRefused", "recovered")
    world.agreed("eu-west")
    assert "half written" in recover(world, eu)["text"]
    assert len(world.etcd.keys("notice/filler/")) == 40
    world.etcd.ctl("del", "/gtm/v1/notice/filler/", "--prefix")
    restart(us)
    wait_following(world)
    order(world, us, "undrain", "us-east")


@long
def test_damage_is_made_good_by_others_or_refused(world):
    us, eu, ap = world.nodes
    apply_zone(world, 95)

    def chunks(node):
        return list(pathlib.Path(node.dir / "data" / "intent" / "blobs").iterdir())
    kept = {path: path.read_bytes() for path in chunks(ap)}
    start_empty(world.etcd)
    for path in (*chunks(us), *chunks(eu), *chunks(ap)):
        path.write_text("damaged")
    ran = try_recover(us)
    assert ran.code != 0 and "has all files of revision" in " ".join(ran.err.split()) and not world.etcd.keys(), ran.err
    for path, text in kept.items():
        path.write_bytes(text)
    eu.stop()
    for path in (eu.dir / "data").glob("cluster.jsonl*"):
        path.write_bytes(path.read_bytes()[:-20])
    restart(eu)  # it knows nothing, and takes the empty etcd for its own
    wait_for(lambda: world.etcd.get("store/id"), "it has given that an identity")
    assert look(us)[1]["standings"][eu.name] == "empty"
    recover(world, us)
    apply_zone(world, 94)


@long
def test_an_etcd_with_users(world):
    node = world.nodes[0]
    text = (node.dir / "node.yaml").read_text()
    node.stop()
    node.write("password", "wrong\n")
    (node.dir / "password").chmod(0o600)
    node.write("node.yaml", text.replace("]}\ndns:", "], user: gtm, password: {file: password}}\ndns:"))
    auth_on(world.etcd)
    code, report = look(restart(node))
    world.etcd.ctl("--user", "root:rootpw", "auth", "disable")
    assert (code, report["outcome"], report["commands"]) == (5, "denied", []), report
    start_empty(world.etcd)
    wait_for(lambda: look(node)[1]["possible"], "it tries its password again")
    assert any("authentication" in said for said in recover(world, node)["afterwards"])
    node.stop()
    node.write("node.yaml", text)
    restart(node)
    wait_following(world)


@long
def test_the_last_member_goes_on_alone(world):
    """The last test: it leaves no etcd."""
    node, last = world.nodes[0], world.etcd.members[0]
    order(world, node, "drain", "us-east")
    before = store_of(node)
    lose(world.etcd)
    last.args.append("--force-new-cluster")
    start(world.etcd, [last])
    report = recover(world, node)
    assert store_of(node)["epoch"] == before["epoch"] + 1 and world.etcd.get(f"audit/{before['audit']:012}"), report
    world.agreed("eu-west")
    last.kill()
    start(world.etcd, world.etcd.members[1:])
    complains(node, "StoreRefused", "epoch")
