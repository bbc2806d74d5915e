# SPDX-License-Identifier: Apache-2.0
"""Emergency orders beside ordinary ones, at their limits, and with nodes that are not, or no longer, like the others."""
import itertools
import json
import shutil
import struct
import time

from bad_store import FIRST
from certs import ask
from clocks import HOUR_MS
from cluster_harness import REGIONS, Etcd
from emergency_world import AP, EU, US, all_audited, etcd_dies, give, nodes_that_know_each_other, order, saved, states
from harness import problem_names, settle, wait_for
from lengths import long
from node_steps import restart
from room_world import Place, fill, intent


@long
def test_it_ends_on_a_node_that_knows_it_only_from_etcd():
    def prepare(world, _):
        """The others can tell it nothing."""
        world.nodes[2].write("node.yaml", world.nodes[2].node_text)

    with nodes_that_know_each_other(prepare=prepare, wait=False) as world:
        us, _, ap = world.nodes
        began = time.monotonic()
        assert states(give(us, "drain", US, "--for", "10s"))[AP] == "by_store"
        world.agreed(EU)
        etcd_dies(world)
        wait_for(lambda: ap.answers(FIRST) == [world.place.web(US)], "it ends there", deadline_s=25)
        assert time.monotonic() - began >= 10
        assert any("emergency override has ended" in (e["cause"] or "") for e in ap.get("/events").items)
        world.etcd.members[0].start()

        def gone():
            assert ap.answers(FIRST) == [world.place.web(US)]
            return ap.mode() in ("follow", "lead") and order(world, US) is None
        wait_for(gone, "its order leaves the store", deadline_s=40, every_s=0.02)
        assert us.ctl("region", "drain", US, "--yes").code == 0
        world.agreed(EU)


@long
def test_it_hastens_a_gradual_drain_and_does_not_shorten_it():
    with nodes_that_know_each_other() as world:
        us = world.nodes[0]
        assert us.ctl("region", "drain", US, "--over", "1h", "--reason", "new racks", "--yes").code == 0
        give(us, "drain", US, "--for", "3s")
        all_audited(world)
        stored = order(world, US)
        assert (stored["reason"], stored["until_ms"], stored.get("over_ms")) == ("new racks", 0, None)
        for node in world.nodes:
            wait_for(lambda n=node: n.get("/emergency").items[0]["state"] == "ended", "its time is over")
            assert node.get(f"/regions/{US}").item["endpoints_serving"] == 0


@long
def test_a_node_that_went_to_another_cluster_takes_none_and_is_forgotten():
    def prepare(world, _):
        (world.nodes[0].dir / "monotonic").write_bytes(struct.pack("=q", 0))
        world.nodes[0].prefix.append(f"GTM_TEST_MONOTONIC={world.nodes[0].dir / 'monotonic'}")

    def why(report):
        return next(n["why"] for n in report["nodes"] if n["name"] == ap.name)

    with nodes_that_know_each_other(prepare=prepare) as world, Etcd(1, first=111) as other:
        us, eu, ap = world.nodes
        other.members[0].kill()
        assert ap.stop() == 0
        shutil.rmtree(ap.dir / "data")
        ap.write("node.yaml", (ap.dir / "node.yaml").read_text().replace(world.etcd.urls[0], other.urls[0]))
        restart(ap)
        assert "never reached" in why(give(us, "drain", US, code=9))
        assert ap.ctl("region", "drain", US, "--emergency", "--yes").code != 0
        other.members[0].start()
        wait_for(lambda: other.get("store/id") and other.get(f"node/{ap.name}"), "it is in the other cluster", deadline_s=40)
        assert "another cluster" in why(give(us, "drain", EU, code=9))
        assert ap.get("/emergency").items == [] and not saved(ap).get("nodes")
        hours = itertools.count(1)

        def forgotten():
            """A leap may cost the link to etcd, and then the hour begins anew."""
            if us.mode() in ("follow", "lead") and "StoreAway" not in problem_names(us):
                with open(us.dir / "monotonic", "r+b") as clock:
                    clock.write(struct.pack("=q", next(hours) * HOUR_MS))
            return [n["name"] for n in saved(us)["nodes"]] == [eu.name]
        wait_for(forgotten, "it is forgotten", deadline_s=40, every_s=1.3)


@long
def test_the_gate_of_room_is_that_of_an_ordinary_drain():
    place = Place()
    with nodes_that_know_each_other(place=place, text=intent([place.web(r) for r in REGIONS])) as world:
        us, eu, _ = world.nodes

        def blocked(node, region, *args):
            return json.loads(node.ctl("region", "drain", region, "--dry-run", "-o", "json", *args).out)["item"]["blocked_by"]
        fill(world.webs.values(), 90, 90, 90)
        names = wait_for(lambda: blocked(us, US), "there is no room", every_s=0.3)
        assert blocked(us, US, "--emergency") == names
        etcd_dies(world)
        wait_for(lambda: us.mode() == "isolated", "it is without etcd", deadline_s=40)
        ran = us.ctl("region", "drain", US, "--emergency", "--yes")
        assert ran.code == 5 and names[0] in ran.err, ran.err + ran.out
        fill(world.webs.values(), 40, 40, 40)
        wait_for(lambda: not blocked(us, US, "--emergency"), "there is room", every_s=0.3)
        give(us, "drain", US)
        fill(world.webs.values(), 0, 60, 60)
        wait_for(lambda: blocked(eu, EU) == blocked(eu, EU, "--emergency") != [], "the next drain counts it", every_s=0.3)


@long
def test_no_more_than_256_wait_for_the_audit_chain():
    with nodes_that_know_each_other() as world:
        us, eu, _ = world.nodes
        etcd_dies(world)
        give(us, "drain", US)
        word = wait_for(lambda: saved(us)["words"], "it is saved")[0]
        words = [{**word, "id": f"{i + 1:015}-{i:012x}", "region": EU, "order": "auto"} for i in range(255)]
        assert ask(us.address, world.certs.ca, world.certs.pair(eu.name), "POST", "/peer/emergency",
                   json.dumps({"node": eu.name, "words": words})).status == 200
        ran = us.ctl("region", "drain", EU, "--emergency", "--yes")
        assert ran.code != 0 and "256 emergency overrides wait" in ran.err, ran.err
        world.agreed(EU)
        world.etcd.members[0].start()
        wait_for(lambda: all(n.metrics()["gtm_emergency_unaudited"] == 0 for n in world.nodes), "all are audited", deadline_s=90, every_s=0.5)
        give(us, "drain", EU)
        world.agreed(AP)
        assert all(len(saved(n)["words"]) == 256 for n in world.nodes)


@long
def test_a_revoked_node_neither_gives_nor_takes():
    def prepare(world, _):
        world.certs.user("viewer", "nobody")
        world.certs.make("revoke", "nobody")
        for node in world.nodes:
            node.write("node.yaml", (node.dir / "node.yaml").read_text().replace("tls: {", f"tls: {{crl: {world.certs.dir}/ca.crl, "))

    with nodes_that_know_each_other(prepare=prepare) as world:
        us, eu, ap = world.nodes
        world.certs.make("revoke", ap.name)
        settle((us, eu), lambda n: any("revoked" in (p["error"] or "") for p in n.get("/peers").items), deadline_s=30)
        # A node's client may read the new list a moment before its listener does.
        wait_for(lambda: sum(bool(p["error"]) for p in ap.get("/peers").items) == 2, "both refuse the revoked node")
        etcd_dies(world)
        assert states(give(ap, "drain", EU, code=9)) == {US: "unreached", EU: "unreached", AP: "in_force"}
        assert states(give(us, "drain", US, code=9)) == {US: "in_force", EU: "in_force", AP: "unreached"}
        assert [[w["region"] for w in n.get("/emergency").items] for n in world.nodes] == [[US], [US], [EU]]


def test_without_etcd_dead_servers_serve_nobody_and_can_be_drained():
    with nodes_that_know_each_other() as world:
        us = world.nodes[0]
        for region in (EU, AP):
            world.webs[region].set("stopped")
        settle(world.nodes, lambda node: sorted(world.health(node).values()), ["down", "down", "up"])
        etcd_dies(world)
        settle(world.nodes, lambda node: node.mode(), "isolated")
        assert us.ctl("region", "drain", US, "--emergency", "--yes").code == 5
        world.webs[US].set("stopped")
        settle(world.nodes, lambda node: "are not served" in node.get("/overview").item["headline"]["text"])
        assert us.ctl("region", "drain", US, "--emergency", "--yes").code == 5, "its own network may be what is broken"
        world.webs[EU].set("ok")
        wait_for(lambda: us.ctl("region", "drain", US, "--emergency", "--yes").code == 0, "it sees another server up", every_s=0.5)
