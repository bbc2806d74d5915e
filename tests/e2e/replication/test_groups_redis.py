# SPDX-License-Identifier: Apache-2.0
"""Groups of real Redis servers: adoption, moves, what is lost and counted, drills, and servers that gtm refuses."""
import contextlib
import re
import signal
import subprocess

import pytest

import gtmctl
from drill_world import begin, end, reach
from group_drills import export, measures, moves, verify
from group_harness import GROUP, MANUAL, READER
from group_lost_rows import dismiss, hinted, lost_problem
from group_world import fixture_group, frozen, long, operation, said, says, wait_named, wait_trouble  # noqa: F401
from gtmctl import GTMCTL
from harness import address, wait_for
from lengths import LONG
from redis_harness import BEFORE, NOT_OF_REDIS, PASSWORD, PORT, Client, Refused, Sentinel, drills, redis_group


@pytest.fixture(scope="module", name="shared")
def fixture_shared():
    with redis_group() as group:
        group.world.apply()
        group.adoption = wait_for(lambda: (ran := group.adopt("--yes")).code == 0 and ran, "the group is adopted").out
        yield group


def wait_refused(group, host, cause):
    """Then it is no candidate, and the refusal has the cause."""
    wait_trouble(group, host, cause)
    says(group, cause, "switchover", "run", GROUP, "--to", host.name, "--dry-run")


def certificate(group, verdict):
    """Of its last operation, checked without gtmd. Returns the words of the claims."""
    text = export(group, GROUP)
    ran = gtmctl.run("operation", "verify", "-", stdin=text)
    assert ran.out.startswith(verdict) and not NOT_OF_REDIS.search(re.sub(r"(?m)^timeline", "", ran.out)) and PASSWORD not in text, ran.out + ran.err
    assert verify(text.replace('"sound": true', '"sound": false'), code=1)["evidence"] == "false"
    return verify(text, code=ran.code)


def replay(group, old, master):
    commands = subprocess.run([GTMCTL, *hinted(group, old, "lost-rows")], capture_output=True, check=True).stdout
    subprocess.run(["redis-cli", "-h", master.address, "-p", str(PORT), "-a", PASSWORD, "--pipe"], input=commands, capture_output=True, check=True)
    dismiss(group, old)


def test_adoption_restarts_nothing_and_lays_the_brake(group):
    assert not NOT_OF_REDIS.search(re.sub(r"/\S+", "", group.adoption)) and "min-replicas-to-write" in group.adoption
    group.wait_same("before")
    for host in group.hosts:
        wait_for(lambda h=host: h.config.read_text().endswith(f'include "{h.config}.gtm"\n'), f"{host} has its brake")
        assert host.members("before") == BEFORE and host.log.read_text().count(" is starting") == 1
    wait_named(group, group.standbys(), READER)


def test_a_planned_move_and_the_way_back_lose_no_write(group):
    old, target = group.primary(), group.standbys()[0]
    says(group, "epoch key", "switchover", "run", GROUP, "--to", target.region, "--dry-run", "-o", "yaml")
    with group.writer() as writer, contextlib.closing(Client(old.address)) as glued:
        writer.wait(old.address)
        group.run("switchover", "--to", target.region)
        writer.wait(target.address)
        wait_named(group, [target])
        with pytest.raises(OSError):
            glued("PING")
        assert group.wait_whole() is target
        group.wait(lambda g: f"generation {g['timeline']} epoch {g['epoch']} " in target.ask("GET", "gtm:epoch"), "the key has the epoch")
        says(group, "writes generation", "operation", "show", GROUP)
        group.run("failback")
        writer.wait(old.address)
    assert not writer.lost(old)
    group.wait_same(writer.key)
    says(group, "GENERATION", "replication", "show", GROUP)
    for words in (("replication", "lag"), ("replication", "preflight", GROUP), ("failover", "why", GROUP), ("problems",)):
        said(group, *words)


@pytest.mark.parametrize("braked", [True, pytest.param(False, marks=long)], ids=["by the brake", "by the login"])
def test_a_master_that_comes_back_empty_wipes_no_replica(group, braked):
    old, others = group.primary(), group.standbys()
    group.wait(lambda g: g["members"][old.name]["braked"], "it has its brake")
    with frozen(*(host.agent for host in group.hosts)):
        old.kill()
        (old.create() if not braked else old).wipe()
        old.start()
        marks = [len(host.log.read_text()) for host in others]
        refusal = "NOMASTERLINK|Unable to AUTH|Error condition on socket"  # only its agent opens the port for TLS
        assert old.info()["role"] == ("slave" if braked else "master")
        for host, mark in zip(others, marks):
            wait_for(lambda h=host, m=mark: re.search(refusal, h.log.read_text()[m:]), f"{host} is turned away")
            assert "db0" in host.info()
    new = group.primary(but=old)
    assert new.members("before") == BEFORE and operation(group)["automatic"]
    assert group.wait_whole() is new
    group.wait_same("before")
    assert "cannot be counted" in group.wait(lambda g: g["loss"]["back"], "it is back")["loss"]["text"]


def test_a_killed_master_does_not_win_with_what_its_disk_has(group):
    old = group.primary()
    old.ask("SAVE")
    old.ask("SADD", "after the save", "x")
    group.wait_same("after the save")
    with frozen(old.agent):
        old.kill()
        old.start()
    new = group.primary(but=old)
    assert new.members("after the save") == {"x"} and group.wait_whole() is new
    group.wait_same("after the save")


def test_a_master_that_is_cut_off_stops_and_its_last_writes_are_counted_and_kept(group):
    old = group.primary()
    with frozen(old.agent):
        with frozen(old):
            new = group.primary(but=old)
        wait_named(group, [new])
        wait_for(lambda: old.info().get("min_slaves_good_slaves") == "0", "it has lost its replicas")
        with pytest.raises(Refused, match="NOREPLICAS"):
            old.ask("SET", "refused", 1)
        old.ask("CONFIG", "SET", "min-replicas-to-write", 0)  # as in the seconds before it noticed
        for n in range(25):
            old.ask("SADD", "lost", n)
        says(group, "WritesLost", "problems", "-o", "json")
        folder = next(old.agent.state.rglob("mind.json")).parent
        (obstacle := folder / f"tail-{group.show()['epoch']:010}").touch()  # these two stand for a full disk
        (folder / "backlog").mkdir()
    wait_trouble(group, old, "cannot save its lost writes")
    assert len(old.members("lost")) == 25
    (folder / "backlog").rmdir()
    obstacle.unlink()
    shown = group.wait(lambda g: g["loss"]["back"], "the loss is counted")
    assert shown["loss"]["transactions"] == 25 and shown["loss"]["forecast_seconds"] >= 5
    assert group.wait_whole() is new and not old.members("lost")
    says(group, "lost 25 transactions", "replication", "show", GROUP)
    assert lost_problem(group, old)["severity"] == "warning" and "25 commands" in lost_problem(group, old)["detail"]
    replay(group, old, new)
    assert len(new.members("lost")) == 25
    assert certificate(group, "PARTLY_PROVEN: failover").items() >= {"votes": "holds", "positions": "unproven", "fence": "unproven"}.items()


def stamps(group, words):
    master = group.primary()
    wait_for(lambda: len({h.ask("GET", "gtm:epoch") for h in group.hosts}) == 1 and words in master.ask("GET", "gtm:epoch"), f"all have {words}")


@pytest.mark.parametrize("fsync, braked, text", [("always", True, "lost 25 transactions"),
                                                 pytest.param("always", False, "lost 25 transactions", marks=long),
                                                 pytest.param("no", True, "lost at least 25 transactions", marks=long),
                                                 pytest.param(None, False, "cannot be counted", marks=long)])
def test_a_killed_master_is_counted_from_its_file(group, fsync, braked, text):
    """The same write over and over, in database 3: nothing but their number tells the lost ones from the others."""
    old, key = group.primary(), f"counter {fsync} {braked}"
    if fsync:
        old.ask("CONFIG", "SET", "appendonly", "yes", "appendfsync", fsync)
        wait_for(lambda: old.info()["aof_rewrite_in_progress"] == "0" and "aof_base_size" in old.info(), "its file is written")
        stamps(group, " disk ")
    with frozen(old.agent), contextlib.closing(Client(old.address)) as client:
        client("SELECT", 3)
        for n in range(40):
            client("INCR", key)
            client("PUBLISH", "in no file", n)
        assert client("WAIT", 2, 10000) == 2
        client("CONFIG", "SET", "min-replicas-to-write", 0)
        client("ACL", "SETUSER", "gtm_replication", "off")
        client("CLIENT", "KILL", "TYPE", "replica")
        for _ in range(25):
            client("INCR", key)
        client("SAVE")
        old.kill()
        old.start(*(("--appendonly", "yes") if fsync else ()), *(() if braked else ("--replicaof", "no", "one")))
    new = group.primary(but=old)
    shown = group.wait(lambda g: g["loss"]["back"], "it is back")
    assert text in shown["loss"]["text"] and shown["loss"]["transactions"] == (25 if fsync == "always" else None)
    if fsync:
        replay(group, old, new)
    with contextlib.closing(Client(new.address)) as client:
        client("SELECT", 3)
        assert client("GETDEL", key) == ("65" if fsync else "40")
    old.ask("CONFIG", "SET", "appendonly", "no")


@long
def test_the_epoch_key_is_written_anew_for_a_new_file_and_a_long_stream(group):
    master = group.primary()
    master.ask("CONFIG", "SET", "appendonly", "yes")
    wait_for(lambda: master.info()["aof_rewrite_in_progress"] == "0", "its file is written")
    stamps(group, " disk most")
    for words in (("BGREWRITEAOF",), ("SET", "large", "x" * 2 ** 20), ("CONFIG", "SET", "appendonly", "no")):
        before = master.ask("GET", "gtm:epoch")
        master.ask(*words)
        wait_for(lambda b=before: master.ask("GET", "gtm:epoch") != b, f"the key is new after {words[0]}")
    master.ask("DEL", "large")


@long
def test_a_master_that_has_stepped_down_is_counted_too(group):
    old, others = group.primary(), group.standbys()
    group.world.apply(group.intent(MANUAL, "    on_store_loss: fence\n"))
    wait_for(lambda: old.ask("CONFIG", "GET", "min-replicas-to-write")[1] == "0", "the terms are in force")
    old.ask("SET", "replicated", old.info()["master_repl_offset"])
    wait_for(lambda: len({h.ask("GET", "replicated") for h in group.hosts}) == 1, "the replicas have all earlier writes")
    with frozen(*group.etcd.members, *others):
        old.ask("CLIENT", "KILL", "TYPE", "replica")
        for n in range(7):
            old.ask("SADD", "before the end", n)
        wait_for(lambda: old.info().get("role") == "slave", "it has stepped down")
        old.agent.signal(signal.SIGSTOP)
    group.run("failover", "--force", "--accept-loss", "--to", others[0].name)
    old.agent.signal(signal.SIGCONT)
    assert group.wait(lambda g: g["loss"]["back"], "it is back")["loss"]["transactions"] == 7
    group.world.apply(group.intent())


@pytest.mark.parametrize("terms", [(), pytest.param((MANUAL, ""), marks=long)], ids=["auto", "without a bound on its loss"])
def test_a_drill_moves_the_master_and_brings_it_home(group, terms):
    home = group.hosts[0]
    with drills(group, "switchover", *terms) as node, group.writer(pause_s=0.02) as writer:
        for _ in range(2 if LONG else 1):
            run = begin(node)
            done = end(node, run, "PASS")
            (_, there, _), _ = made = moves(group, run)
            assert made == [(home.name, there, "DONE"), (there, home.name, "DONE")]
            assert {(m["unit"], m["actual"]) for what, m in measures(done).items() if "lost" in what or "loss" in what} == {
                ("rows", 0), ("ms", 0), ("bytes", 0)}
            assert {r["from"] for r in done["parts"]["writers"]["tables"][0]["rows"] if r["acknowledged"]} == {h.region for h in group.hosts}
            assert not [text for text in done["not_exercised"] if text.startswith(GROUP)]
            wait_for(lambda: not any(h.ask("EXISTS", "gtm:ledger") for h in group.hosts), "the ledger is gone")
        print(node.ctl("drill", "report", run).out)
    assert not writer.lost(home)
    assert certificate(group, "PROVEN: switchover").items() >= {"handover": "holds", "positions": "holds"}.items()


@long
def test_rows_of_a_drill_that_are_gone_are_counted(group):
    with drills(group, "switchover", MANUAL, "") as node:
        run = begin(node, duration_s=10)
        reach(node, run, "soak")
        master = group.primary()
        master.ask("RPUSH", "gtm:ledger", *(f"of another/{n}" for n in range(4500)))  # the later rows are on the third page
        for row in master.ask("LRANGE", "gtm:ledger", 2, 3):
            master.ask("LREM", "gtm:ledger", 1, row)
        assert measures(end(node, run, "FAIL", "acknowledged rows lost"))["acknowledged rows lost"]["actual"] == 2


@long
def test_a_drain_moves_no_master_and_no_copy_of_it_is_drilled(group):
    with drills(group, "drain") as node:
        epoch = group.show()["epoch"]
        for _ in range(2):
            done = end(node, begin(node, duration_s=4), "PASS")
        assert group.show()["epoch"] == epoch and any("database" in text for text in done["not_exercised"])
    with drills(group, "isolated", subject={"group": GROUP}) as node:
        assert "driver" in end(node, begin(node), "PRECHECK_FAILED")["verdict"]


@long
def test_a_drill_gives_way_to_a_failover(group):
    with drills(group, "switchover") as node:
        run = begin(node, duration_s=30)
        reach(node, run, "soak")
        old = group.wait_whole()
        old.kill()
        new = group.primary(but=old)
        end(node, run, "ABORTED")
        assert len(moves(group, run)) == 1 and group.heal() is new
        wait_for(lambda: not any(h.ask("EXISTS", "gtm:ledger") for h in group.hosts), "the ledger is gone")


@long
def test_neither_a_flush_nor_a_full_memory_keeps_it_from_moving(group):
    old, target = group.primary(), group.standbys()[0]
    old.ask("FLUSHALL")
    old.ask("SADD", "before", *BEFORE)
    wait_for(lambda: target.ask("GET", "gtm:epoch") and old.ask("GET", "gtm:epoch"), "the epoch key is back")
    target.config.write_text("# gtm.accept maxmemory\n" + target.config.read_text())
    target.ask("CONFIG", "SET", "maxmemory", 1)
    group.wait_whole()
    group.run("switchover", "--to", target.name)
    assert target.ask("CONFIG", "GET", "maxmemory")[1] == "1"
    target.ask("CONFIG", "SET", "maxmemory", 0)
    assert target.members("before") == BEFORE


@long
def test_a_replica_that_was_promoted_by_hand_is_copied_anew(group):
    master, host = group.primary(), group.standbys()[0]
    with frozen(host.agent):
        host.ask("REPLICAOF", "NO", "ONE")
        host.ask("CONFIG", "SET", "min-replicas-to-write", 0)
        host.ask("SADD", "by hand", "x")
    group.wait_same("by hand")
    assert group.wait_whole() is master and not master.members("by hand")


def test_foreign_data_and_cluster_mode_are_refused_and_left_alone(group):
    host = group.standbys()[0]
    with frozen(host.agent):
        host.kill()
        host.create().start().ask("SADD", "other", "x")
    wait_refused(group, host, "other data than the database cluster's")
    assert host.members("other") == {"x"} and host.info()["role"] == "master" and "include" not in host.config.read_text()
    with frozen(host.agent):
        host.kill()
        host.create(more="cluster-enabled yes\n").start()
    wait_refused(group, host, "cluster mode")
    assert "include" not in host.config.read_text()
    host.kill()
    wait_refused(group, host, "does not run")
    host.create().start()


def test_a_server_under_sentinel_is_refused(group):
    master = group.primary()
    with contextlib.closing(Sentinel(address(41), 26379)) as sentinel:
        sentinel.watch(master)
        wait_refused(group, master, "SENTINEL REMOVE")
    assert group.wait_whole() is master


@pytest.mark.parametrize("on_disk", ["rdb", pytest.param("aof", marks=long), pytest.param("rdb-primary-first", marks=long)])
def test_after_all_have_ended_at_once_it_asks_and_takes_the_furthest(group, on_disk):
    """If the primary's agent reports its restart before the others do, a failover begins, and asks when it has sealed them."""
    def parked(g):
        return g["operation"] and operation(group)["state"] == "PARKED"

    if group.primary() is group.hosts[0]:
        group.run("switchover", "--to", group.hosts[2].name)
    old = group.wait_whole()
    with frozen(*(host.agent for host in group.hosts)):
        for host in group.standbys():
            host.ask("SAVE")
            host.kill()
        old.ask("CONFIG", "SET", "min-replicas-to-write", 0)
        old.ask("SADD", on_disk, "last")
        old.ask("SAVE")
        if on_disk == "aof":
            old.ask("CONFIG", "SET", "appendonly", "yes")
            wait_for(lambda: old.info()["aof_rewrite_in_progress"] == "0", "its file is written")
        old.kill()
        for host in group.hosts:
            host.start(*(("--appendonly", "yes") if host is old and on_disk == "aof" else ()))
        if on_disk == "rdb-primary-first":
            old.agent.signal(signal.SIGCONT)
            group.wait(lambda g: g["operation"] or all(g["members"][h.name]["role"] == "unknown" for h in group.hosts if h is not old), "it is known")
        else:
            for host in set(group.hosts) - {old}:
                host.agent.signal(signal.SIGCONT)
            group.wait(lambda g: all(g["members"][h.name]["stream"] != "streaming" for h in group.hosts if h is not old), "they have reported")
    asking = group.wait(lambda g: (g["awaits_approval"] or parked(g)) and all(m["role"] == "standby" for m in g["members"].values()), "it asks")
    assert all(host.info()["role"] == "slave" for host in group.hosts)
    if asking["awaits_approval"]:
        group.run("failover", "--accept-loss", *(("--to", old.name) if on_disk == "aof" else ()))
    else:
        assert group.ctl("operation", "resolve", asking["operation"], "--accept-loss", "--yes").code == 0
    assert group.wait_whole() is old and old.members(on_disk) == {"last"}
    group.wait_same(on_disk)


@long
def test_a_group_whose_members_all_came_back_empty_is_founded_anew(group):
    first = group.hosts[0]
    with frozen(*(host.agent for host in group.hosts)):
        for host in group.hosts:
            host.kill()
            host.wipe()
        for host in group.hosts:
            host.start()
    group.wait(lambda g: all(m["role"] == "empty" for m in g["members"].values()), "all are empty")
    says(group, "is empty", "failover", "run", GROUP, "--accept-loss", "--dry-run")
    group.world.apply(args=["--allow-mass-delete"])
    wait_for(lambda: not group.etcd.get(f"group/{GROUP}/spec"), "the group has left")
    first.ask("REPLICAOF", "NO", "ONE")
    first.ask("SADD", "before", *BEFORE)
    group.world.apply(group.intent())
    assert group.wait_whole(20) is first
    group.wait_same("before")
    wait_for(lambda: all(h.config.with_suffix(".conf.gtm").read_text().endswith(" 1\n") for h in group.hosts), "all have their brakes")


@long
def test_one_that_is_elected_and_cannot_be_promoted_is_passed_over(group):
    old, (target, other) = group.primary(), group.standbys()
    target.config.write_text(target.config.read_text() + "# gtm.accept logins\n")
    target.ask("ACL", "SETUSER", "default", "-set")
    says(group, "accepted by gtm.accept", "replication", "preflight", GROUP)
    try:
        with group.writer() as writer:
            writer.wait()
            assert group.ctl("switchover", "run", GROUP, "--to", target.name, "--yes").code == 5
            assert group.primary() in (old, other)
            writer.wait(group.primary().address)
        assert not writer.lost(group.primary())
    finally:
        target.ask("ACL", "SETUSER", "default", "+set")


@long
def test_a_lost_region_fails_over_by_itself(group):
    old = group.primary()
    with group.writer() as writer:
        writer.wait()
        group.kill_region(old.region)
        new = group.primary(but=old)
        writer.wait(new.address)
    assert group.heal() is new and group.wait(lambda g: g["loss"]["back"], "it is back")["loss"]["forecast_seconds"]
    group.wait_same(writer.key)


@long
def test_a_master_that_hangs_is_ended_by_its_agent(group):
    old = group.primary()
    old.signal(signal.SIGSTOP)
    group.primary(but=old)
    wait_for(lambda: old.process.poll() == -signal.SIGKILL, "its process has ended")


@long
def test_a_master_without_replicas_writes_on_while_it_reaches_etcd(group):
    master = group.primary()
    for host in group.standbys():
        host.kill()
    with group.writer() as writer:
        wait_for(lambda: master.ask("CONFIG", "GET", "min-replicas-to-write")[1] == "0", "the tether is let go")
        writer.wait(master.address)


@long
def test_the_brake_stays_in_maintenance(group):
    master = group.primary()
    says(group, "switch over first", "replication", "maintenance", GROUP, master.name, "on", "--yes", "--reason", "work")
    group.wait(lambda g: g["members"][master.name]["braked"], "it has its brake")
    says(group, "runs as primary", "replication", "maintenance", GROUP, master.name, "off", "--yes", "--reason", "done")


@long
def test_with_fence_it_stops_without_etcd_and_goes_on_where_it_was(group):
    master = group.primary()
    group.world.apply(group.intent(MANUAL, "    on_store_loss: fence\n"))
    wait_for(lambda: master.ask("CONFIG", "GET", "min-replicas-to-write")[1] == "0", "the terms are in force")
    with group.writer() as writer:
        with frozen(*group.etcd.members):
            wait_for(lambda: master.info().get("role") == "slave", "it has stepped down")
        writer.wait(master.address)
    group.wait(lambda g: g["health"] == "up", "the group is up")
    group.world.apply(group.intent())
    assert group.wait_whole() is master and not writer.lost(master)


@long
def test_an_operator_has_a_replica_copied_anew(group):
    master, host = group.primary(), group.standbys()[0]
    copies = int(master.info()["sync_full"])
    ran = group.ctl("replication", "rebuild", GROUP, host.name, "--yes")
    assert ran.code == 0 and int(master.info()["sync_full"]) == copies + 1, ran.out + ran.err


def test_it_does_not_begin_as_synchronous_and_leaves_plain_servers(group):
    master, world = group.primary(), group.world

    def waits(cause):
        group.wait(lambda g: cause in (g["why"] or ""), f"it waits: {cause}")

    world.apply(args=["--allow-mass-delete"])
    wait_for(lambda: master.config.with_suffix(".conf.gtm").read_text().endswith("replicaof no one\n"), "the brake is lifted")
    world.apply(group.intent(MANUAL, "", "synchronous"))
    waits("it cannot be synchronous")
    world.apply(group.intent())
    assert group.wait_whole() is master
