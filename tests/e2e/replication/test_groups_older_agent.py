# SPDX-License-Identifier: Apache-2.0
"""The channel between agents, and the proxies, beside an earlier release. GTM_OLDER_GTMD is the path of that gtmd."""
import os
import shutil
import signal

import pytest

import group_harness
from group_harness import GROUP, WHOLE_S, Group, Writer, check_writers, group_cluster
from group_log_voter import group_with_log_voter
from group_proxy import SessionProxy
from group_servers import give, send, shared_folder
from group_transaction_proxy import TransactionProxy
from group_world import problems
from harness import wait_for
from lengths import long
from mysql_harness import mysql_group


@pytest.fixture(scope="module")
def start_older():
    if not os.environ.get("GTM_OLDER_GTMD"):
        pytest.skip("set GTM_OLDER_GTMD to the gtmd of an earlier release")
    older = give(shutil.copy(os.environ["GTM_OLDER_GTMD"], shared_folder() / "older-gtmd")), group_harness.agent_program()[1]

    def start(host):
        host.agent.stop()
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(group_harness, "agent_program", lambda: older)
            host.agent.start()
        wait_for(lambda: os.path.samefile(f"/proc/{host.agent.process.pid}/exe", older[0]), "the older agent runs")
    return start


@pytest.fixture
def mariadb():  # not for the whole module, because the other tests' clusters need its addresses
    with mysql_group() as group:
        yield group


@long
@pytest.mark.parametrize("older", ["voter", "standby"])
def test_a_standby_fetches_from_the_log_voter(start_older, older):
    # With so few WAL senders the standby has no WAL keeper, which would get the writes while its server is held back.
    with group_with_log_voter(settings="max_wal_senders = 5") as group, group.writer() as writer:
        primary, standby = group.primary(), group.standby()
        start_older(group.voter if older == "voter" else standby)  # an older voter reads the files of this one
        group.wait_whole()
        send([primary.value("SELECT pid FROM pg_stat_replication WHERE application_name = %s", standby.name)], signal.SIGSTOP)
        writer.wait()
        writer.wait()
        primary.kill_host()
        writer.wait(standby.address)
        check_writers(standby, writer)
        assert "a standby fetches WAL from the log voter" in group.voter.agent.log_text()


@long
@pytest.mark.parametrize("older", ["standby", "primary"])
def test_an_empty_member_gets_a_copy(start_older, mariadb, older):
    standby = mariadb.standbys()[0]
    standby.kill_host()
    shutil.rmtree(standby.data)
    start_older(standby if older == "standby" else mariadb.primary())
    standby.start_host()
    mariadb.wait_whole(2 * WHOLE_S)
    mariadb.wait_same_rows()


@long
def test_proxies_follow_older_nodes_and_agents(start_older):
    def switch_to(host):
        steps = group.run("switchover", "--to", host.name)["steps"]
        writer.wait(host.address)
        group.wait_whole()
        return [step["found"] for step in steps]
    world = group_cluster()
    for node in world.nodes:
        node.prefix = ["sh", "-c", 'shift; exec "$0" "$@"', os.environ["GTM_OLDER_GTMD"]]
    with world, Group(world) as group:
        assert all(os.path.samefile(f"/proc/{node.process.pid}/exe", os.environ["GTM_OLDER_GTMD"]) for node in world.nodes)
        first, second, third = group.hosts
        for host in group.hosts:
            start_older(host)
            with open(host.data / "pg_hba.conf", "a") as rules:
                rules.write("host all shop all scram-sha-256\n")
            host.sql("SELECT pg_reload_conf()")
        group.found()
        first.sql("CREATE ROLE shop LOGIN PASSWORD 'secret' IN ROLE app")
        usual = problems(group)
        with SessionProxy(group) as whole, Writer([whole.address], timeout_s=60, pause_s=0.05) as writer:
            assert "1 of 1 poolers hold their clients back" in switch_to(second)
            for host in first, second:
                host.agent.stop()
                host.agent.start()
            group.wait_whole()
            with TransactionProxy(group) as pooled:
                with pooled.writes() as served:
                    for host in first, third:
                        assert "2 of 2 poolers hold their clients back" in switch_to(host)
                        served(host)
                assert group.etcd.get(f"group/{GROUP}/member/{first}/clients")
                wait_for(lambda: problems(group) <= usual, "the older nodes read all documents", every_s=0.2, shown=lambda: problems(group))
                wait_for(lambda: "or upgrade it" in group.etcd.get(f"group/{GROUP}/pooler/{pooled}"), "the older agent is missed", every_s=0.5)
                third.kill_host()
                new = group.primary(but=third)
                writer.wait(new.address)
                wait_for(lambda: pooled.answer() == new.address, "the transaction proxy follows", every_s=0.2)
        check_writers(new, writer)
