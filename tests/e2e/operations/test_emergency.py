# SPDX-License-Identifier: Apache-2.0
"""gtmctl region drain --emergency: real nodes with mutual TLS, and an etcd that is away, full, refused, and back."""
import json
import os
import shutil
import signal
import subprocess
import tempfile
import time

import pytest

from bad_store import FIRST, problem
from certs import API_PORT, ask
from clocks import HOUR_MS, step
from cluster_harness import REGIONS, Etcd, OverWan
from disks import fill as fill_disk, free, mounted
from emergency_world import AP, EU, US, all_audited, etcd_dies, give, nodes_that_know_each_other, order, saved, states
from etcd_data import fill as fill_etcd
from gtmctl import expect, run
from harness import ZONE, address, cluster, gtmd, problem_names, settle, wait_for, webs
from lengths import long
from netns_harness import Wan
from node_steps import nobody_gets, restart
from openapi import fits_openapi
from recover_world import recover, start_empty
from room_world import Place, fill, intent, shares, without

DRAIN, UNDRAIN = "region drain --emergency", "region auto --emergency"


def start(node):
    restart(node)
    wait_for(lambda: node.answers(FIRST), f"{node.name} answers")


def etcd_returns(world):
    world.etcd.members[0].start()
    all_audited(world)


def entries(node):
    assert node.ctl("audit", "verify").code == 0
    return [e for e in node.get("/audit").items if e["verb"] in (DRAIN, UNDRAIN)]


def test_without_etcd_and_then_with_it():
    with nodes_that_know_each_other() as world:
        us, eu, ap = world.nodes
        etcd_dies(world)
        ap.kill()
        dry = us.ctl("region", "drain", US, "--emergency", "--dry-run")
        assert dry.code == 0 and "never-empty" in dry.out and eu.name in dry.out and us.get("/emergency").items == []
        ran = eu.ctl("region", "drain", US, "--emergency", "--reason", "INC-7", "--for", "1h", "--yes")
        assert ran.code == 9 and f"not reached: {ap.name}" in ran.err and ran.out.count("in_force") == 2, ran.err + ran.out
        assert us.answers(FIRST) == eu.answers(FIRST) == [world.place.web(EU)]
        # It is shown wherever orders are.
        assert "EMERGENCY" in us.ctl("region", "list").out and "EMERGENCY" in us.ctl("override", "list").out
        assert "INC-7" in us.ctl("region", "emergencies").out and "emergency" in us.ctl("explain", FIRST, "--client", "192.0.2.1").out
        assert us.get("/overview").item["regions"][0]["admin"]["emergency"]
        fits_openapi(us.get("/emergency"))
        assert "not in the audit chain" in problem(us, "EmergencyOrder")["detail"]
        assert any("emergency override by" in (e["cause"] or "") for e in us.get("/events").items)
        assert us.metrics()['gtm_emergency_drains{state="in_force"}'] == us.metrics()["gtm_emergency_unaudited"] == 1
        # From the disk, with nobody to ask; then to one that was away, when the giver is gone.
        wait_for(lambda: saved(us)["words"], "it is saved")
        eu.kill()
        us.kill()
        start(us)
        assert us.answers(FIRST) == [world.place.web(EU)]
        start(ap)
        world.agreed(EU)
        # No moment in which users flow back.
        world.etcd.members[0].start()

        def entered():
            assert us.answers(FIRST) == ap.answers(FIRST) == [world.place.web(EU)]
            return all(n.get("/emergency").items[0]["audited"] for n in (us, ap))
        wait_for(entered, "it is audited", deadline_s=40, every_s=0.02)
        stored = order(world, US)
        assert stored["state"] == "drain" and stored["until_ms"] - stored["since_ms"] == HOUR_MS
        # An ordinary undrain ends it, and the giver does not bring it back.
        assert ap.ctl("region", "undrain", US, "--yes").code == 0
        world.agreed(US)
        start(eu)
        world.agreed(US)
        wait_for(lambda: eu.get("/emergency").items[0]["state"] == "ended", "the giver knows")
        entry, = entries(us)
        assert (entry["node"], entry["subject"]) == (eu.name, f"region/{US}") and entry["why"].startswith("INC-7") and entry["who"]
        assert entry["time"] == saved(eu)["words"][0]["given_ms"] and "EmergencyOrder" not in problem_names(us)


def test_with_etcd_the_last_region_and_who_may():
    with nodes_that_know_each_other() as world:
        us, eu, ap = world.nodes
        reply = us.put(f"/regions/{US}/emergency", {"state": "drain"})
        fits_openapi(reply)
        assert reply.item["emergency"]["everywhere"] and reply.item["emergency"]["saved"]
        assert set(states(give(eu, "drain", EU)).values()) == {"in_force"}
        all_audited(world)
        last = ap.ctl("region", "drain", AP, "--emergency", "--yes", "--override-rule", "never-empty,two-out", "--reason", "all")
        assert last.code == 5 and f"{AP} is the last region" in last.err, last.err
        assert len(ap.get("/emergency").items) == 2 and order(world, AP) is None
        world.agreed(AP)
        for args in (("--for", "25h"), ("--over", "1m")):
            assert us.ctl("region", "drain", US, "--emergency", "--yes", *args).code == 2
        assert us.ctl("region", "drain", "mars", "--emergency", "--yes").code == 4
        # Only a node's certificate hands one over, and only in its own name.
        word = {**saved(us)["words"][0], "id": "900000000000000-000000000000", "order": "auto"}

        def hand_over(pair, name, words, query=""):
            return ask(us.address, world.certs.ca, pair, "POST", "/peer/emergency" + query, json.dumps({"node": name, "words": words})).status
        assert hand_over(world.certs.user("breakglass", "ann"), eu.name, [word]) == 403
        assert us.post("/peer/emergency", {"node": eu.name, "words": [word]}).status == 403
        assert hand_over(world.certs.pair(ap.name), eu.name, [word]) == 400
        assert hand_over(world.certs.pair(eu.name), eu.name, [word, {**word, "lasts_ms": 25 * HOUR_MS}]) == 400
        assert hand_over(world.certs.pair(eu.name), eu.name, [word], "?dryRun=true") == 200
        assert len(us.get("/emergency").items) == 2
        # The last one that serves dies: a drain yields.
        world.webs[AP].set("stopped")
        world.agreed(EU)
        assert "last region" in problem(us, "EmergencyHeld")["detail"]
        give(ap, "undrain", US)
        world.agreed(US)
        all_audited(world)
        assert order(world, US) is None and [e["verb"] for e in entries(us)] == [DRAIN, DRAIN, UNDRAIN]


def test_on_a_standalone_node_it_is_a_drain_that_ends():
    with webs(*(address(11 + i) for i in range(3))), gtmd(cluster(), zones={"example.com.zone": ZONE}) as node:
        def ctl(region, *args):
            return run("--socket", str(node.socket), "region", "drain", region, "--emergency", "--yes", *args)
        before = node.addresses(FIRST)
        assert ctl(US).code == 0 and node.addresses(FIRST) != before and node.get(f"/regions/{US}").item["admin"]["until"]
        assert ctl(EU).code == 0 and ctl(AP).code == 5
        assert ctl(US, "--for", "1s").code == 0
        wait_for(lambda: node.addresses(FIRST) == before, "it ends")


@long
def test_it_ends_without_etcd_whatever_the_clocks_say():
    with nodes_that_know_each_other() as world:
        us, eu, ap = world.nodes
        began = time.monotonic()
        give(us, "drain", US, "--for", "12s")
        all_audited(world)
        etcd_dies(world)
        step(eu, 5 * HOUR_MS)
        step(ap, -5 * HOUR_MS)
        eu.kill()
        start(eu)
        for node in (eu, ap, us):
            wait_for(lambda n=node: n.answers(FIRST) == [world.place.web(US)], f"it ends on {node.name}", deadline_s=30)
            assert time.monotonic() - began >= 12
        step(eu, 0)
        step(ap, 0)
        etcd_returns(world)
        wait_for(lambda: order(world, US) is None, "its order leaves the store", deadline_s=30)
        assert len(entries(us)) == 1


@long
def test_two_sides_beside_a_stored_order_and_an_undrain_of_that():
    with nodes_that_know_each_other() as world:
        us, eu, ap = world.nodes
        assert us.ctl("region", "drain", AP, "--over", "1s", "--yes").code == 0
        settle(world.nodes, lambda n: n.get(f"/regions/{AP}").item["endpoints_serving"], 0)
        for node in world.nodes:  # with an earlier step of the drain, the region would serve after a restart
            wait_for(lambda n=node: world.etcd.get(f"override/region/{AP}").replace("\\", "") in
                     (n.dir / "data" / "cluster.jsonl").read_text().replace("\\", ""), "its last step is saved")
        etcd_dies(world)
        eu.kill()
        ap.kill()
        give(us, "drain", US, code=9)
        us.kill()
        start(eu)
        wait_for(lambda: eu.get(f"/regions/{US}").item["endpoints_serving"] == 1, "it knows nothing of the first")
        give(eu, "drain", EU, code=9)
        start(us)
        start(ap)
        settle(world.nodes, lambda n: [w["state"] for w in n.get("/emergency").items], ["held", "in_force"])
        world.agreed(EU)
        give(ap, "undrain", AP)
        world.agreed(AP)
        etcd_returns(world)
        world.agreed(AP)
        assert order(world, AP) is None and [e["subject"] for e in entries(us)] == [f"region/{r}" for r in REGIONS]


@long
def test_an_order_that_was_given_later_is_not_undone():
    with nodes_that_know_each_other() as world:
        us, eu, ap = world.nodes
        etcd_dies(world)
        eu.kill()
        ap.kill()
        give(us, "drain", US, code=9)
        us.kill()
        world.etcd.members[0].start()
        start(eu)
        wait_for(lambda: eu.ctl("region", "undrain", US, "--yes").code == 0, "etcd takes orders", deadline_s=40)
        start(us)
        wait_for(lambda: eu.get("/emergency").items, "it is passed on")
        all_audited(world)
        world.agreed(US)
        assert order(world, US) is None and len(entries(us)) == 1


@long
def test_while_etcd_is_full_and_then_made_anew():
    with nodes_that_know_each_other(Etcd(1, extra=("--quota-backend-bytes", str(8 << 20)))) as world:
        us, eu, _ = world.nodes
        fill_etcd(world.etcd)
        assert not give(us, "drain", US)["audited"]
        world.agreed(EU)
        snapshot = us.dir / "snapshot"
        assert us.ctl("snapshot", "save", str(snapshot)).code == 0
        with nobody_gets(world, US, world.nodes):
            etcd_dies(world)
            shutil.rmtree(world.etcd.members[0].dir)
            world.etcd.members[0].start()
            wait_for(lambda: "StoreRefused" in problem_names(eu), "it is refused", deadline_s=40)
            assert not give(eu, "drain", EU)["audited"]
            world.agreed(AP)
            expect(us, "snapshot", "restore", str(snapshot), "--reason", "lost", "--yes")
            all_audited(world)
        world.agreed(AP)
        assert order(world, US) and order(world, EU) and len(entries(eu)) == 2


@long
def test_into_a_store_that_was_recovered():
    with nodes_that_know_each_other() as world:
        us, eu, ap = world.nodes
        give(us, "drain", US)
        all_audited(world)
        etcd_dies(world)
        give(eu, "drain", EU, "--reason", "no etcd")
        eu.kill()
        with nobody_gets(world, US, (us, ap)), nobody_gets(world, EU, (us, ap)):
            start_empty(world.etcd)
            recover(world, ap)
            all_audited(world)
        world.agreed(AP)
        assert order(world, US) and order(world, EU) and [(e["node"], e["why"][:7]) for e in entries(us)] == [(eu.name, "no etcd")]


@long
def test_its_users_are_split_by_room_without_a_leader():
    place = Place()
    _, eu, ap = addresses = [place.web(r) for r in REGIONS]
    with nodes_that_know_each_other(place=place, text=intent(addresses)) as world:
        fill(world.webs.values(), 65, 65, 65)
        settle(world.nodes, lambda n: without(n, US), pytest.approx(0.975, abs=0.005), every_s=0.3)
        etcd_dies(world)
        give(world.nodes[0], "drain", US)
        assert shares(world.nodes[2], US) == {eu: pytest.approx(0.75, abs=0.1), ap: pytest.approx(0.25, abs=0.1)}
        give(world.nodes[0], "undrain", US)
        assert not any(n.get("/pools/www").item["sheds"] for n in world.nodes)
        # The split stays while the order passes to a leader.
        give(world.nodes[0], "drain", US)
        world.etcd.members[0].start()

        def split_until(done):
            assert all(n.get("/pools/www").item["sheds"] for n in world.nodes)
            return done()
        wait_for(lambda: split_until(lambda: order(world, US)), "it is an ordinary order", deadline_s=40)
        wait_for(lambda: split_until(lambda: '"shed"' in world.etcd.get("verdict/www")), "the leader splits", deadline_s=40)


@long
def test_without_names_and_with_a_full_disk():
    if os.geteuid() != 0 or subprocess.run(["unshare", "-m", "true"], check=False).returncode:
        pytest.skip("needs root that may mount")

    def prepare(world, stack):
        """Nodes go by names, which only a file of ours knows."""
        (world.files / "hosts").write_text("".join(f"{n.address} {n.name}.test\n" for n in world.nodes))
        (world.files / "nsswitch.conf").write_text("passwd: files\ngroup: files\nhosts: files\n")
        binds = " && ".join(f"mount --bind {world.files}/{name} /etc/{name}" for name in ("hosts", "nsswitch.conf"))
        for node in world.nodes:
            node.prefix = ["unshare", "-m", "sh", "-c", binds + ' && exec "$@"', "sh", *node.prefix]
            node.write("node.yaml", (node.dir / "node.yaml").read_text().replace("tls: {", f'advertise: "{node.name}.test:{API_PORT}", tls: {{'))
        small = tempfile.mkdtemp(prefix="gtm-e2e-small-")
        stack.callback(shutil.rmtree, small)
        stack.enter_context(mounted(small, "-t", "tmpfs", "-o", "size=512k", "tmpfs"))
        (world.nodes[0].dir / "data").symlink_to(small)

    with nodes_that_know_each_other(prepare=prepare) as world:
        us = world.nodes[0]
        etcd_dies(world)
        (world.files / "hosts").write_text("")
        for node in world.nodes:
            node.kill()
        for node in world.nodes:
            start(node)
        fill_disk(us.dir / "data")
        report = give(us, "drain", US)
        assert report["everywhere"] and not report["saved"] and "EmergencyUnsaved" in problem_names(us)
        us.kill()
        start(us)
        world.agreed(EU)
        free(us.dir / "data")
        wait_for(lambda: saved(us)["words"] and "EmergencyUnsaved" not in problem_names(us), "it is saved by itself", deadline_s=20)


@long
def test_it_outlives_a_handover_and_a_damaged_file():
    with nodes_that_know_each_other() as world:
        us, eu, _ = world.nodes
        etcd_dies(world)
        give(us, "drain", US)
        old, us.process = us.process, us.spawn("--config", "node.yaml", "--replace")

        def replaced():
            assert us.answers(FIRST) in ([world.place.web(EU)], None)
            return old.poll() is not None
        wait_for(replaced, "the old process has ended", every_s=0.02)
        assert us.answers(FIRST) == [world.place.web(EU)]
        assert eu.stop() == 0
        (eu.dir / "data" / "emergency.json").write_text('{"words": [')
        start(eu)
        world.agreed(EU)
        assert "cannot be read" in eu.log_text()
        wait_for(lambda: eu.get("/emergency").items and (eu.dir / "data" / "emergency.json").read_text().endswith("}"), "it is whole again")


@long
def test_two_people_without_etcd():
    with nodes_that_know_each_other(rules="rules: [{name: none-out, kind: regions_out, max: 0, people: 2}]\n") as world:
        us, eu, _ = world.nodes
        pairs = {name: world.certs.user("breakglass", name) for name in ("ann", "bob")}

        def says(name, node, *args):
            return run("--server", f"{node.address}:{API_PORT}", "--ca", world.certs.ca, "--cert", pairs[name][0], "--key", pairs[name][1],
                       "region", "drain", US, "--emergency", "--yes", "--reason", "INC-9", *args)
        etcd_dies(world)
        assert "none-out" in says("ann", us).err
        for name, node in (("ann", us), ("ann", us), ("bob", eu)):
            ran = says(name, node, "--override-rule", "none-out")
            assert ran.code == 5 and "two people" in ran.err, ran.err
        assert says("bob", us, "--override-rule", "none-out").code == 0
        world.agreed(EU)
        etcd_returns(world)
        entry, = entries(us)
        assert entry["who"] == "bob" and "[with ann]" in entry["why"] and "none-out" in entry["why"]


@long
def test_around_a_broken_link_and_across_a_healed_partition():
    with Wan(REGIONS, seed=1, delay_ms=5) as wan:
        place = OverWan(wan)
        with nodes_that_know_each_other(Etcd(1, place=place), place=place) as world:
            us, eu, ap = world.nodes
            etcd_dies(world)
            wan.cut(US, [EU])
            report = give(us, "drain", US)
            assert next(n["why"] for n in report["nodes"] if n["name"] == eu.name) == f"by way of {ap.name}"
            wan.cut(US)
            assert states(give(us, "undrain", US, code=9)) == {US: "in_force", EU: "unreached", AP: "unreached"}
            wait_for(lambda: "EmergencyUnheard" in problem_names(us), "it says who lacks it")
            wan.heal()
            settle(world.nodes, lambda n: n.get(f"/regions/{US}").item["admin"]["state"], "auto")


@long
def test_a_node_that_stood_still_does_not_bring_back_what_has_ended():
    with nodes_that_know_each_other() as world:
        us, eu, ap = world.nodes
        etcd_dies(world)
        eu.signal(signal.SIGSTOP)
        give(us, "drain", US, "--for", "6s", code=9)  # an answer that has travelled for up to 5 s is still believed
        world.agreed(US, nodes=[us, ap])
        eu.signal(signal.SIGCONT)
        wait_for(lambda: eu.get("/emergency").items, "it hears of it")
        assert not any(e["subject"] == f"region/{US}" and e["to"] == "drain" for e in eu.get("/events").items)
