# SPDX-License-Identifier: Apache-2.0
"""Who may write when the store, the agent, the guard or the network is gone: a strict group with guards. Network namespaces."""
import contextlib
import json
import os
import signal
import subprocess
import time

import psycopg2
import pytest

from cluster_harness import REGIONS, OverWan
from group_guard import PROGRAM
from group_harness import AUTO, GROUP, STRICT, agent_program, check_writers, gtm_group
from group_servers import AS_OWNER, OWNER, alive, proc, send, signal_family
from group_world import fixture_group, fixture_writer, frozen, long, operation, writes_for  # noqa: F401
from harness import DEADLINE_S, wait_for
from netns_harness import Wan

GRANT_S = 6
CONTAINER = ["unshare", "--pid", "--fork", "--mount-proc", "--kill-child"]


@pytest.fixture(scope="module", name="shared")
def fixture_shared():
    with Wan(REGIONS, seed=5, delay_ms=2) as wan, gtm_group(place=OverWan(wan), guards=True, failover=STRICT) as group:
        yield group


@pytest.fixture(name="old")
def fixture_old(group):
    """The primary, braked and guarded."""
    group.wait_guarded()
    old = group.primary()
    group.wait(lambda g: g["members"][old.name]["braked"], "the brake is on")
    return old


@contextlib.contextmanager
def applied(group, failover, more=""):
    def becomes(text, lines):
        group.apply(text, lines)
        group.wait(lambda g: g["strict"] == ("strict" in text) and (g["on_store_loss"] == "fence") == ("fence" in lines), "it is in force")
    becomes(failover, more)
    try:
        yield
    finally:
        group.revive()
        becomes(STRICT, "")


def steps(group):
    return {s["name"]: s for s in operation(group)["steps"]}


# --- the brake

@long
def test_a_server_started_by_hand_after_a_reboot_takes_no_write(group, old):
    old.guard.stop(signal.SIGTERM)  # the brake alone
    old.kill_host()
    assert old.start().role() == "standby"
    with pytest.raises(psycopg2.errors.ReadOnlySqlTransaction):
        old.sql("INSERT INTO orders VALUES ('by hand', 0)")


# --- strict

@long
def test_strict_failover_of_a_lost_host_waits_out_its_grant(group, old, writer):
    began = time.monotonic()
    old.kill_host()
    new = group.primary(but=old)
    writer.wait(new.address)
    outage_s = writer.outage_s(began)
    print(f"strict, host lost: no write for {outage_s:.2f} s")
    assert "its watchdog has killed it" in json.dumps(steps(group)["fence"]) and operation(group)["automatic"]
    assert GRANT_S < outage_s < 10 * max(1.0, os.getloadavg()[0] / os.cpu_count())


@pytest.mark.parametrize("agent", ["frozen", pytest.param("runs", marks=long)])
def test_a_cut_off_primary_is_dead_before_another_is_promoted(group, old, agent):
    pid, others = old.pid(), group.standbys()
    known = {file for h in others for file in h.data.glob("pg_wal/*.history")}

    def promoted(host):
        """A promotion writes its timeline's file before it ends, and to look for that costs the server no process."""
        return set(host.data.glob("pg_wal/*.history")) - known and host.role() == "primary"
    with group.writer(region=old.region, timeout_s=60) as inside, group.writer(region=others[0].region) as writer:
        inside.wait()
        writer.wait()
        with frozen(*[old.agent] * (agent == "frozen")):
            group.wan.cut(old.region)
            new = wait_for(lambda: next(filter(promoted, others), None), "another is promoted", every_s=0.01)
            assert old.role() != "primary" and (agent == "runs" or not alive(pid))
        writer.wait(new.address)
        assert group.heal() is new
    check_writers(new, inside, writer)


# --- agents and guards come and go

@long
def test_restarts_of_agent_and_guard_cost_a_healthy_primary_nothing(group, old, writer):
    pids, epoch = [h.pid() for h in group.hosts], group.show()["epoch"]
    for host in (old, group.standbys()[0]):
        host.guard.stop(signal.SIGTERM)
        group.wait(lambda g, h=host: not g["members"][h.name]["guarded"], "etcd knows that it has no guard")
        host.guard.start()
        wait_for(lambda h=host: h is not old or (h.guard.dir / "armed").exists(), "the new guard has the grant")
    group.wait_guarded()
    old.agent.stop()
    old.agent.start()
    assert "its watchdog kills this primary" in old.agent.log_text()
    writes_for(writer, GRANT_S + 1)
    assert [h.pid() for h in group.hosts] == pids and group.show()["epoch"] == epoch and not writer.broken


@long
def test_an_agent_restarts_in_time_while_its_nearest_etcd_member_hangs(group, old, writer):
    near = group.etcd.members[REGIONS.index(old.region)]
    other = next(m for m in group.etcd.members if m is not near)
    group.etcd.ctl("move-leader", f"{int(other.status()['header']['member_id']):x}")
    pid = old.pid()
    with frozen(near):
        writes_for(writer, GRANT_S)
        old.agent.stop()
        old.agent.start()
        writes_for(writer, GRANT_S + 1)
    assert old.pid() == pid and not writer.broken


@long
@pytest.mark.parametrize("part", ["agent", "guard"])
def test_a_primary_does_not_outlive_its_agent_or_guard(group, old, writer, part):
    pid = old.pid()
    if part == "agent":
        old.agent.kill()
    else:
        old.guard.stop()
    wait_for(lambda: not alive(pid), "the server is dead")
    writer.wait()


@long
def test_in_maintenance_a_primary_outlives_its_agent(group, old, writer):
    def maintenance(word):
        group.order("replication", "maintenance", GROUP, old.name, word, "--yes")
    maintenance("on")
    old.agent.stop()  # at once, as an operator's script would
    writes_for(writer, GRANT_S + 1)
    assert not writer.broken
    old.agent.start()
    maintenance("off")
    group.wait_guarded()


@long
def test_a_group_that_leaves_the_intent_is_let_go(group, old, writer):
    group.world.apply(args=["--allow-mass-delete"])
    wait_for(lambda: not (old.guard.dir / "armed").exists() and not (old.data / "standby.signal").exists(), "guard and brake are off")
    writes_for(writer, GRANT_S + 1)
    assert not writer.broken
    group.apply(STRICT)


@long
def test_the_agent_starts_its_server_under_the_guard(group, old, writer):
    before = set(old.guard.held())
    assert old.pid() in before
    old.kill()
    writer.wait()
    wait_for(lambda: old.pid() in set(old.guard.held()) - before, "another runs there")


@long
def test_without_a_guard_preflight_names_the_proof_and_auto_asks(group, old, writer):
    old.guard.stop(signal.SIGTERM)
    wait_for(lambda: f"systemctl enable --now gtm-guard@{old.name}" in group.ctl("replication", "preflight", GROUP).out, "preflight says so")
    ran = group.ctl("replication", "preflight", GROUP, "-o", "json")
    assert ran.code == 5 and [p["name"] for p in json.loads(ran.out)["item"]["proofs"] if p["verdict"] == "blocks"] == ["guard"]
    others = group.standbys()
    old.kill_host()
    group.wait(lambda g: g["awaits_approval"], "the failover asks")
    assert "may still run" in group.ctl("failover", "why", GROUP).out and {h.role() for h in others} == {"standby"}
    group.order("operation", "approve", GROUP, "--yes")
    writer.wait(group.primary(but=old).address)


# --- etcd is away

@long
@pytest.mark.parametrize("failover", [STRICT, AUTO])
def test_promises_keep_a_primary_through_a_loss_of_etcd_and_it_stops_without_them(group, old, writer, failover):
    with applied(group, failover):
        pid = old.pid()
        with frozen(*group.etcd.members):
            writes_for(writer, 2.5 * GRANT_S)
            assert old.pid() == pid and not writer.broken
            group.wan.cut(old.region)
            wait_for(lambda: not alive(pid), "the primary has stopped")
            assert old.role() != "primary"


@long
def test_on_store_loss_fence_stops_the_primary_until_etcd_is_back(group, old, writer):
    with applied(group, AUTO, "    on_store_loss: fence\n"):
        pid, epoch = old.pid(), group.show()["epoch"]
        with frozen(*group.etcd.members):
            wait_for(lambda: not alive(pid), "the primary has stopped")
            assert "primary" not in [h.role() for h in group.hosts]
        writer.wait(old.address)
        assert group.wait_whole() is old and group.show()["epoch"] == epoch


# --- containers

@contextlib.contextmanager
def contained(group, host, *first):
    """That standby, with `first` or else its agent as process 1; yields the process that ends with it, and a list of all in it."""
    if not AS_OWNER or subprocess.run([*CONTAINER, "true"], check=False, timeout=DEADLINE_S).returncode:
        pytest.skip("no namespaces can be had")
    host.agent.stop()
    host.stop()
    host.guard.stop(signal.SIGTERM)
    program, env = agent_program()
    with open(host.agent.log, "ab") as log, subprocess.Popen([*host.prefix, *CONTAINER, *(first or AS_OWNER), program, "--config", host.agent.config],
                                                             env=env, cwd=host.dir, stdin=subprocess.DEVNULL, stdout=log, stderr=log) as process:
        try:
            wait_for(lambda: host.role() == "standby", "its server runs")
            group.wait_whole()
            yield process, lambda name: [p for p in signal_family(process.pid, signal.SIGCONT) if proc(p, "comm") == name + "\n"]
        finally:
            signal_family(process.pid if process.poll() is None else None, signal.SIGKILL)


def kill_and_see_reaped(host, inside):
    pids = inside("postgres")
    send(pids, signal.SIGKILL)
    wait_for(lambda: not any(proc(p, "stat") for p in pids), "no zombie is left")
    wait_for(host.role, "the server runs again")


@long
def test_the_agent_as_process_1_reaps(group):
    host = group.standbys()[0]
    with contained(group, host) as (process, inside):
        kill_and_see_reaped(host, inside)
        send(inside("gtmd"), signal.SIGTERM)
        assert process.wait(DEADLINE_S) == 0


@long
def test_the_guard_as_process_1_needs_no_control_group(group, writer):
    host = group.standbys()[0]
    with contained(group, host, PROGRAM, OWNER.pw_name, host.guard.dir / "socket", host.guard.dir) as (process, inside):
        kill_and_see_reaped(host, inside)
        group.wait_whole()
        group.run("switchover", "--to", host.name)
        group.wait_whole()
        group.wait_guarded()
        broken, agent = writer.wait(host.address) and writer.broken, inside("gtmd")
        send(agent, signal.SIGKILL)
        writes_for(writer, GRANT_S + 1)
        assert writer.broken == broken and group.primary() is host
        agent, server = inside("gtmd"), inside("postgres")
        send(agent, signal.SIGSTOP)
        wait_for(lambda: not any(proc(p, "stat") for p in server), "the server is killed, and reaped")
        writer.wait(group.primary(but=host).address)
        send(agent, signal.SIGCONT)
        group.wait_whole()
        send(inside("gtm-guard"), signal.SIGTERM)
        assert process.wait(DEADLINE_S) == 0 and not (host.data / "postmaster.pid").exists()  # a clean stop
