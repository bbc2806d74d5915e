# SPDX-License-Identifier: Apache-2.0
"""A cluster of the previous release is upgraded in service, and the two versions work side by side meanwhile."""
import contextlib
import datetime
import filecmp
import shutil
import signal

import pytest

from group_harness import GROUP, WHOLE_S, WRITER, Group, Writer, check_writers, group_cluster
from group_log_voter import group_with_log_voter
from group_proxy import SessionProxy
from group_servers import send
from group_world import problems
from handovers import check_load, load, replace
from harness import BUILD, ZONE, settle, wait_for
from lengths import long
from mysql_harness import mysql_group
from releases import previous_release

APPROVE = "{mode: approve, cooldown: 0s}"
THIS_BUILD = None


@pytest.fixture(name="previous")
def fixture_previous():
    return previous_release()


def runs(process, release):
    return filecmp.cmp(f"/proc/{process.pid}/exe", (release or BUILD / "bin") / "gtmd", shallow=False)


def restart_agent(agent, release):
    agent.stop()
    agent.release = release
    agent.start()
    wait_for(lambda: runs(agent.process, release), "the agent runs")


@contextlib.contextmanager
def group_of(release, **kw):
    """A whole group whose nodes and agents are all of that release."""
    world = group_cluster()
    for node in world.nodes:
        node.release = release
    with world, Group(world) as group:
        for host in group.hosts:
            host.agent.release = release
        group.found(**kw)
        assert all(runs(part.process, release) for part in (*world.nodes, *(host.agent for host in group.hosts)))
        yield group


def upgrade_node(group, node):
    node.release = THIS_BUILD
    replace(node)
    assert runs(node.process, THIS_BUILD)
    group.wait_whole()


def upgrade_agent(group, host):
    """The last report of the old agent still shows a whole group, so this waits for one of the new agent."""
    restart_agent(host.agent, THIS_BUILD)
    now = datetime.datetime.now(datetime.timezone.utc)
    group.wait(lambda g: datetime.datetime.fromisoformat(g["members"][host.name]["reported"]) > now, f"the new agent of {host} reports")
    group.wait_whole()


@contextlib.contextmanager
def undisturbed(group, writer):
    """In the block no server restarts, the primary stays, and no write fails."""
    def state():
        servers = {host.name: host.pid() for host in group.hosts}
        return servers, group.show()["epoch"], [operation["id"] for operation in group.operations()], len(writer.unknown)
    writer.wait()
    before = state()
    yield
    writer.wait()
    assert state() == before, writer.last_error


def let_lead(world, node):
    def leads():
        leader = world.wait_leader()
        if leader is not node:
            leader.ctl("leader", "resign", "--yes")
        return leader is node
    wait_for(leads, f"{node.name} leads", 2 * WHOLE_S, every_s=0.2)


def apply_through(group, node, address):
    group.world.apply(group.intent(APPROVE), {"example.com.zone": f"{ZONE}added IN A {address}\n"}, node=node)
    settle(group.world.nodes, lambda one: one.answers("added.example.com"), [address])


def refuses_what_is_new(group, node):
    for more, lack in (("drills: [{name: weekly, level: next, with: {region: next}, schedule: '0 0 29 2 *'}]", "lacks the level next"),
                       ("fleets: [{name: www, pool: www, types: [{name: pod}]}]", "needs 'units'")):
        (group.world.files / "new.yaml").write_text(f"{group.intent(APPROVE)}{more}\n")
        refused = node.ctl("apply", "-f", str(group.world.files / "new.yaml"), "--yes")
        assert refused.code and f"which {lack}" in " ".join(refused.err.split()), refused.err


def features_seen_by(node):
    return {listed["name"]: set(listed["features"]) for listed in node.get("/nodes").items}


def wait_writer(group, writer, host):
    settle(group.world.nodes, lambda node: node.answers(WRITER), [host.address])
    writer.wait(host.address)


def test_a_cluster_with_a_database_is_upgraded_in_service(previous):
    with group_of(previous, failover=APPROVE) as group, group.writer(by_name=True, timeout_s=30) as writer, contextlib.ExitStack() as stack:
        world, (us, eu, ap) = group.world, group.hosts
        first, second, last = world.nodes
        loads = [stack.enter_context(load(0.05, node.address)) for node in world.nodes]
        usual = problems(group)

        with undisturbed(group, writer):
            upgrade_node(group, first)
            apply_through(group, first, "192.0.2.1")
            apply_through(group, last, "192.0.2.2")
            refuses_what_is_new(group, first)
            upgrade_node(group, second)
            upgrade_agent(group, eu)

        # A new controller moves the primary from an old agent to a new one.
        let_lead(world, first)
        group.run_until_done("switchover", "--to", eu.name, node=last)
        wait_writer(group, writer, eu)
        group.wait_whole()

        # An old controller moves it back. It would not ask if it took the new nodes for older ones, by a feature that they do not list.
        let_lead(world, last)
        seen = features_seen_by(last)
        assert seen[last.name] and seen == {node.name: seen[last.name] for node in world.nodes}
        eu.kill_host()
        for node in world.nodes:
            group.wait(lambda g: g["awaits_approval"], f"{node.name} shows that the failover asks", node)
        asked = group.operations()[0]
        assert (us.role(), ap.role(), world.leader()) == ("standby", "standby", last)
        group.order("operation", "approve", GROUP, "--yes", node=first)
        primary = group.primary(but=eu)
        assert [(o["id"], o["kind"], o["state"]) for o in group.operations()[:1]] == [(asked["id"], "failover", "DONE")]
        wait_writer(group, writer, primary)
        eu.start_host()
        group.wait_whole()

        with undisturbed(group, writer):
            upgrade_node(group, last)
            upgrade_agent(group, ap if primary is us else us)
            upgrade_agent(group, primary)
            assert "nothing to do" in world.apply(group.intent(APPROVE), {"example.com.zone": f"{ZONE}added IN A 192.0.2.2\n"}).out

        for threads in loads:
            check_load(threads)
        check_writers(primary, writer)
        assert first.ctl("audit", "verify").code == 0
        wait_for(lambda: problems(group) <= usual | {"PrimaryAway"}, "no problem is left", shown=lambda: problems(group) - usual)


@long
@pytest.mark.parametrize("old", ["voter", "standby"])
def test_a_standby_fetches_from_the_log_voter(previous, old):
    # With so few WAL senders the standby has no WAL keeper, which would get the writes while its server is held back.
    with group_with_log_voter(settings="max_wal_senders = 5") as group, group.writer() as writer:
        primary, standby = group.primary(), group.standby()
        restart_agent((group.voter if old == "voter" else standby).agent, previous)
        group.wait_whole()
        send([primary.value("SELECT pid FROM pg_stat_replication WHERE application_name = %s", standby.name)], signal.SIGSTOP)
        writer.wait()
        writer.wait()
        primary.kill_host()
        writer.wait(standby.address)
        check_writers(standby, writer)
        assert "a standby fetches WAL from the log voter" in group.voter.agent.log_text()


@long
@pytest.mark.parametrize("old", ["standby", "primary"])
def test_an_empty_mariadb_member_gets_a_copy(previous, old):
    with mysql_group() as group:
        standby = group.standbys()[0]
        standby.kill_host()
        shutil.rmtree(standby.data)
        restart_agent((standby if old == "standby" else group.primary()).agent, previous)
        standby.start_host()
        group.wait_whole(2 * WHOLE_S)
        group.wait_same_rows()


@long
@pytest.mark.parametrize("old", ["proxy", "cluster"])
def test_a_proxy_holds_its_clients_through_a_switchover(previous, old):
    with group_of(previous if old == "cluster" else THIS_BUILD) as group:
        proxy, target = SessionProxy(group), group.hosts[1]
        proxy.agent.release = previous if old == "proxy" else THIS_BUILD
        with proxy, Writer([proxy.address], timeout_s=60, pause_s=0.05) as writer:
            writer.wait()
            steps = group.run("switchover", "--to", target.name)["steps"]
            assert "1 of 1 poolers hold their clients back" in [step["found"] for step in steps]
            writer.wait(target.address)
            group.wait_whole()

            restart_agent(proxy.agent, THIS_BUILD)  # on the files of its predecessor
            target.kill_host()
            primary = group.primary(but=target)
            writer.wait(primary.address)
        check_writers(primary, writer)
