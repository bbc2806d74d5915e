# SPDX-License-Identifier: Apache-2.0
"""Drains, shutdowns and restarts under writes. Each region has one host, with a node, a member of etcd and a database. The tests
play systemd's part by writing its requests; tests/install/test_patch_day.py has the real one."""
import contextlib
import json
import os
import shutil
import signal
import socket
import subprocess

import pytest

from certs import Certs
from cluster_harness import REGIONS, Cluster, Loopback
from group_harness import GROUP, READER, Group
from group_proxy import SessionProxy
from group_restarts import HANDS_OVER, SystemdHost, gap_is_short, restart
from group_servers import PG_BIN, give
from group_world import (fixture_group, fixture_writer, long, no_operation, nothing_changes, operation, problem,  # noqa: F401
                         problems, refused, wait_found, wait_voters)
from harness import BUILD, address, wait_for


class OneHostEach(Loopback):
    def etcd(self, index):
        return address(31 + index)

    def node(self, region, index, per_region):
        return address(31 + REGIONS.index(region))


@pytest.fixture(scope="module", name="shared")
def fixture_shared(tmp_path_factory):
    certs, world = Certs(tmp_path_factory.mktemp("certs")), Cluster(1, place=OneHostEach())
    for node in world.nodes:
        certs.node(node.region, node.name)
        node.node_text = node.node_text.replace("]}\ndns:", "], move_leader: true}\ndns:")
        node.write("node.yaml", node.node_text)
        certs.listen(node, node.name)
    with world, Group(world, host_class=SystemdHost) as group:
        group.found(failover=HANDS_OVER)
        yield group


@contextlib.contextmanager
def drained(group, host, *options):
    name = group.world.region(host.region)[0].name
    try:
        yield group.ctl("node", "drain", name, "--yes", *options)
    finally:
        group.order("node", "undrain", name, "--yes")


@pytest.fixture(name="quick")
def fixture_quick(writer):
    writer.pause_s, writer.retry_s = 0.01, 0.02
    return writer


def test_a_drain_moves_the_primary_unless_it_is_told_not_to(group, quick):
    old = group.primary()
    with no_operation(group):
        with drained(group, old, "--dry-run") as ran:
            assert ran.code == 0 and f"would switch over from {old.name}" in ran.out, ran.out + ran.err
        with drained(group, old, "--keep-primaries", "--timeout", "60s") as ran:
            assert ran.code == 0 and "switch" not in ran.out, ran.out + ran.err
    with drained(group, old, "-o", "json") as ran:
        assert ran.code == 0 and json.loads(ran.out) and "the primary is now" in ran.err, ran.out + ran.err
        assert group.wait_whole() is not old
        plan = json.loads(group.order("switchover", "run", GROUP, "--dry-run", "-o", "json"))["item"]
        assert plan["to"] != old.name
    gap_is_short(quick, "drain")


@long
def test_a_blocked_proxy_fails_a_restart_only_at_its_end(group):
    old = group.primary()
    with SessionProxy(group) as proxy:
        proxy.agent.stop()
        ran = group.ctl("db", "restart", GROUP, "--yes")
        said = " ".join((ran.out + ran.err).split())
        proxy.agent.start()
        assert ran.code == 1 and f"cannot write through proxy {proxy}" in said and f"{old.name} is restarted" in said, said
        assert "the command has finished" in said and "To go on" not in said, said
        proxy.wait_at(group.wait_whole())


@long
def test_a_drain_says_what_it_leaves(group):
    old = group.primary()
    old.sql("CREATE UNLOGGED TABLE carts (id int)")
    wait_found(group, old, "unlogged")
    with no_operation(group):
        for options, code in (((), 0), (("--strict",), 9)):
            with drained(group, old, *options) as ran:
                said = " ".join(ran.err.split())
                assert ran.code == code and "would lose" in said and f"gtmctl switchover run {GROUP}" in said, ran.out + ran.err
        old.ask("stop")
        assert old.answer() == "go"
    old.request.unlink()
    old.sql("DROP TABLE carts")
    group.wait(lambda g: "unlogged" not in (g["members"][old.name]["advice"] or ""), "the table is gone", deadline_s=120)


@long
def test_a_drain_moves_the_leader_of_etcd(group):
    host = group[group.etcd.leader().address]

    def moves():
        with drained(group, host, "--keep-primaries", "--strict") as ran:
            return ran.code == 0 and group.etcd.leader().address != host.address
    wait_for(moves, "etcd's leader has left, once the other members are known to be steady", 120)


def test_a_shutdown_hands_over_and_a_restart_of_the_agent_does_not(group, quick):
    old = group.primary()
    with no_operation(group):
        old.agent.stop()
        old.agent.start()
        assert group.wait_whole() is old
    old.ask("stop")
    assert old.answer() == "go"
    shown = group.show()
    assert shown["writer"] != old.name and old.name not in shown["voters"] and operation(group)["state"] == "DONE"
    assert json.loads(group.etcd.get(f"group/{GROUP}/own")).get("cool_since_ms") is None
    old.power_off()
    gap_is_short(quick, "shutdown")


def test_a_standby_leaves_names_and_voters_before_its_shutdown(group, quick):
    leaving, other = group.standbys()
    leaving.ask("stop")
    assert leaving.answer() == "go" and leaving.role() == "standby"
    assert leaving.name not in group.primary().value("SHOW synchronous_standby_names")
    assert all(set(node.answers(READER)) == {other.address} for node in group.world.nodes)
    leaving.power_off()
    assert not quick.broken


def test_a_shutdown_of_all_hosts_moves_nothing(group):
    old = group.primary()
    with no_operation(group):
        for host in group.standbys():
            host.ask("stop")
        group.wait(lambda g: sum(m["stopping"] for m in g["members"].values()) == 2, "both standbys announce it")
        old.ask("stop")
        for host in group.hosts:
            assert host.answer() == "go"
        for host in group.hosts:
            host.power_off()
    assert group.heal() is old


@long
def test_a_standby_that_could_not_bind_its_address_is_restarted(group):
    standby = group.standbys()[0]
    standby.sql(f"ALTER SYSTEM SET listen_addresses = '{address(60)}, {standby.address}'")
    standby.agent.stop()
    standby.stop()
    with socket.create_server((standby.address, standby.port)):
        deaf = standby.start().pid()
    standby.agent.start()
    wait_for(lambda: standby.pid() not in (deaf, None) and standby.role() == "standby", "its agent has restarted it")
    socket.create_connection((standby.address, standby.port)).close()
    standby.sql("ALTER SYSTEM RESET listen_addresses")
    standby.stop()


def test_the_package_is_not_removed_under_a_primary(group):
    primary, standby = group.primary(), group.standbys()[0]
    for host in (primary, standby):
        host.ask("remove")
    assert standby.answer() == "go" and "may be the primary" in primary.answer()
    assert (primary.data / "standby.signal").exists()
    primary.ask("release")
    assert primary.answer() == "go" and not (primary.data / "standby.signal").exists()
    for host in (primary, standby):
        host.request.unlink()


def test_one_command_restarts_what_an_upgrade_has_replaced(group, quick):
    old, library = group.primary(), {host: host.dir / "auto_explain.so" for host in group.hosts}
    for host in group.hosts:
        give(shutil.copy(PG_BIN.parent / "lib" / "auto_explain.so", library[host]))
        host.sql(f"ALTER SYSTEM SET shared_preload_libraries = '{library[host]}'")
        host.sql("SELECT pg_reload_conf()")
    group.wait(lambda g: all("shared_preload_libraries" in (m["needs_restart"] or "") for m in g["members"].values()), "all need a restart")
    assert problem(group, "RestartPending")["hint"] == f"gtmctl db restart {GROUP}"
    with nothing_changes(group):
        assert f"would switch over from {old.name}" in restart(group, "--dry-run")
    refused(group, 2, "--yes", "db", "restart", GROUP)

    first, second = (h for h in group.hosts if h is not old)
    with subprocess.Popen([BUILD / "bin" / "gtmctl", "--socket", group.world.nodes[0].socket, "db", "restart", GROUP, "--yes"],
                          stdout=subprocess.PIPE, text=True) as interrupted:
        assert first.name in interrupted.stdout.readline()
        interrupted.send_signal(signal.SIGINT)
    wait_for(lambda: first.value("SHOW shared_preload_libraries"), "the restart that was asked for has happened")
    said = restart(group)
    assert f"{first.name} is restarted" not in said and f"{second.name} is restarted" in said, said
    assert group.wait_whole() is not old and all(host.value("SHOW shared_preload_libraries") for host in group.hosts)
    wait_for(lambda: "RestartPending" not in problems(group), "the problem has ended")

    pids = {host: host.pid() for host in group.hosts}
    os.replace(give(shutil.copy(library[old], old.dir / "new.so")), library[old])
    assert "auto_explain.so" in problem(group, "RestartPending")["detail"]
    restart(group)
    assert [host for host in group.hosts if host.pid() != pids[host]] == [old]
    gap_is_short(quick, "restart of PostgreSQL")


@long
def test_limits_are_raised_on_the_standbys_first_and_lowered_on_the_primary_first(group, quick):
    for value, moves in ((77, True), (66, False)):
        old = group.primary()
        value += int(old.value("SHOW max_connections")) * moves
        for host in group.hosts:
            host.sql(f"ALTER SYSTEM SET max_connections = {value}")
            host.sql("SELECT pg_reload_conf()")
        group.wait(lambda g: all(m["needs_restart"] for m in g["members"].values()), "all need a restart")
        restart(group)
        assert (group.wait_whole() is not old) == moves
        assert {host.value("SHOW max_connections") for host in group.hosts} == {str(value)}
        gap_is_short(quick, f"max_connections = {value}")


@long
def test_the_last_synchronous_standby_is_not_restarted(group, writer):
    away, last = group.standbys()
    away.kill_host()
    wait_voters(group, [last])
    body = {"member": last.name}
    assert "too few other synchronous standbys" in group.world.nodes[0].post(f"/groups/{GROUP}/restart", body).json["detail"]
