# SPDX-License-Identifier: Apache-2.0
"""Patroni clusters that need a world of their own: with several nodes, with a third region, and not fit for a group."""
import json
import shutil

from group_harness import AUTO, GROUP, WHOLE_S, check_writers
from group_world import long, says, wait_named, wait_trouble
from harness import wait_for
from patroni_harness import CONFIG, move, patroni_group

pytestmark = long
WITHIN_RPO = "    on_store_loss: keep\n    targets: {rpo: 10m}\n"


def test_the_agent_follows_a_leader_that_patroni_moves():
    with patroni_group((2, 1)) as group:
        home, away = group.hosts
        group.found(failover=AUTO, more=WITHIN_RPO)
        first, second = home.nodes
        wait_for(lambda: first.value("SELECT count(*) = 2 FROM pg_stat_replication WHERE state = 'streaming'"), "its replica streams", WHOLE_S, 0.3)
        with group.writer(by_name=True) as writer:
            writer.wait(first.address)
            wait_for(lambda: home.rest("POST", "/switchover", {"leader": first.name, "candidate": second.name}) and home.leader() is second,
                     "Patroni has moved its leader", WHOLE_S, every_s=1)
            writer.wait(second.address, WHOLE_S)
            assert group.wait_whole() is home and not group.operations()
            wait_named(group, [home])
            move(group, writer, away)
            group.run("switchover", "--to", home.name)
            writer.wait(second.address)
            assert group.wait_whole() is home
        check_writers(home, writer)
        wait_for(lambda: not writer.lost(first), "the replica has every row", WHOLE_S, every_s=0.5)

        # Patroni's own failover takes its ttl; and the node that hangs is the first in `api`.
        moves = len(group.operations())
        with group.writer(by_name=True) as writer:
            writer.wait(second.address)
            second.freeze()
            writer.wait(first.address, WHOLE_S)
        second.kill_patroni()
        assert group.wait_whole() is home and len(group.operations()) == moves


def test_a_proxy_that_dies_gets_its_time_whenever_the_address_was_last_tried():
    with patroni_group((2, 1)) as group:
        home = group.hosts[0]
        group.found(failover=AUTO, more=WITHIN_RPO)
        moves = len(group.operations())
        for _ in range(3):
            group.wait_whole()
            # The benefit of the doubt ends about when the address is tried again: the next try is as far as can be.
            wait_for(lambda: "Patroni has" not in group.ctl("failover", "why", GROUP).out, "all is well", WHOLE_S)
            home.proxy.kill()
            home.proxy.wait()
            shown = group.wait(lambda g: g["writer"] != home.name or "does not lead to" in (g["members"][home.name]["trouble"] or ""),
                               "it is noticed", deadline_s=WHOLE_S)
            assert shown["writer"] == home.name and len(group.operations()) == moves
            says(group, "Patroni has 60 s", "failover", "why", GROUP)
            home.start_proxy()
        assert group.wait_whole() is home and len(group.operations()) == moves


def test_a_third_cluster_follows_the_writer_and_a_cluster_without_a_primary_is_left():
    with patroni_group((1, 1, 1)) as group:
        away = group.hosts[1]
        group.found(failover=AUTO, more=WITHIN_RPO)
        with group.writer(by_name=True) as writer:
            move(group, writer, away)
            check_writers(away, writer)
            epoch = group.show()["epoch"]
            away.patch(pause=True)
            wait_trouble(group, away, "patronictl resume")
            away.nodes[0].stop()
            says(group, "it waits for an approval", "operation", "show", GROUP)
            assert group.show()["epoch"] == epoch
            (away.nodes[0].data / "postgresql.auto.conf").write_text("work_mem = 'none'\n")  # Patroni runs, and cannot start it
            away.patch(pause=None)
            says(group, "Patroni has", "failover", "why", GROUP)
            new = group[group.wait(lambda g: g["writer"] not in (None, away.name) and not g["operation"], "gtm fails over by itself",
                                   deadline_s=60 + WHOLE_S)["writer"]]
            writer.wait(new.address)
        assert away.config()["standby_cluster"]
        wait_for(lambda: all(s.streams_from(new) for s in group.hosts if s not in (new, away)), "the third follows", every_s=0.3)


def test_an_adoption_refuses_two_primaries_and_another_database():
    with patroni_group() as group:
        home, other = group.hosts

        def refused(cause, **kw):
            wait_for(lambda: (ran := group.adopt("--yes", **kw)).code and cause in " ".join((ran.out + ran.err).split()),
                     f"the adoption is refused: {cause}", WHOLE_S, every_s=0.5)
        refused("mode: asynchronous", mode="synchronous")
        other.patch(standby_cluster=None)
        wait_for(lambda: other.nodes[0].role() == "primary", "there are two primaries", every_s=0.2)
        refused("are each a primary")

        node = other.nodes[0]
        other.kill_cluster()
        shutil.rmtree(node.data)
        node.begin(foreign=True)
        group.put(other, "initialize", node.value("SELECT system_identifier::text FROM pg_control_system()"))
        node.stop()
        group.put(other, "config", json.dumps(CONFIG | {"standby_cluster": {"host": home.address, "port": home.port}}))
        other.start_cluster()
        refused("holds other data than")
        assert home.nodes[0].role() == "primary" and "gtm" not in home.config() | other.config()
