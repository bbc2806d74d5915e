# SPDX-License-Identifier: Apache-2.0
"""Groups of real Patroni clusters: moves, the way back of an old primary, Patroni's own moves, and clusters that gtm refuses."""
import contextlib
import json
import re
import shutil
import signal
import subprocess

import pytest
import yaml

from drill_world import NEVER, begin, end
from group_harness import GROUP, READER, WHOLE_S, Writer, check_writers
from group_poolers import Pgbouncer
from group_servers import as_owner, send
from group_lost_rows import dismiss, export
from group_world import frozen, long, says, wait_named, wait_trouble
from harness import BUILD, wait_for
from patroni_harness import API_PASSWORD, CONFIG, PASSWORD, move, patroni_group

STARTED = "SELECT pg_postmaster_start_time()"


@pytest.fixture(scope="module", name="shared")
def fixture_shared():
    with patroni_group() as group:
        group.adoption = group.found()
        yield group


@pytest.fixture(name="group")
def fixture_group(shared):
    shared.wait_whole()
    try:
        yield shared
    finally:
        shared.tell()  # pytest shows it if the test has failed


def test_a_switchover_and_the_way_back_lose_no_row(group):
    home, away = group.primary(), group.other()
    assert "standby_cluster" in group.adoption
    with group.writer(by_name=True, pause_s=0.01) as writer:
        writer.wait(home.address)
        move(group, writer, away)
        move(group, writer, home)
    print(f"longest time without a write: {writer.outage_s():.1f} s")
    check_writers(home, writer)
    group.wait_same_rows()
    wait_named(group, [away], READER)
    assert "standby_cluster" not in home.config() and "pause" not in home.config() | away.config()
    assert away.config()["standby_cluster"] == {"host": home.address, "port": home.port, "create_replica_methods": ["basebackup"]}
    for site in group.hosts:
        log = site.log.read_text()
        assert not re.search(r"immediate shutdown|pg_rewind|/nobody", log), log


def test_the_plan_names_what_a_switchover_leaves_behind(group):
    home, plan = group.primary(), ("switchover", "run", GROUP, "--to", group.other().name, "--dry-run")
    home.sql("CREATE UNLOGGED TABLE carts AS SELECT 1")
    home.sql("SELECT pg_create_logical_replication_slot('feed', 'pgoutput')")
    says(group, "loss: the contents of the unlogged tables or sequences postgres.public.carts", *plan)
    says(group, "the logical slots feed", *plan)
    home.sql("DROP TABLE carts; SELECT pg_drop_replication_slot('feed')")
    says(group, "loss: none", *plan)


@long
def test_a_switchover_fails_no_pooled_transaction(group):
    away = group.other()
    with Pgbouncer(group, number=51) as pool:
        with Writer([pool.address], timeout_s=30) as writer:
            writer.wait()
            done = move(group, writer, away)
        pool.wait_at(away)
    assert "1 of 1 poolers hold their clients back" in [step["found"] for step in done["steps"]]
    assert (writer.unknown, writer.last_error) == ([], None)
    check_writers(away, writer)


def lose(group, writer, cleanly=False):
    """The primary cluster and its agent end, with rows that the other lacks unless Patroni stops it cleanly. Returns both."""
    old, new = group.primary(), group.other()
    writer.wait(old.address)
    old.agent.kill()
    if cleanly:
        old.nodes[0].patroni.terminate()
        old.nodes[0].patroni.wait(WHOLE_S)
    else:
        send([pid for pid, in old.sql("SELECT pid FROM pg_stat_replication")], signal.SIGSTOP)
        writer.wait(old.address)
    old.kill_cluster()
    says(group, "--accept-loss", "failover", "run", GROUP, "--dry-run")
    group.run("failover", "--accept-loss")
    writer.wait(new.address)
    wait_named(group, [new])
    assert bool(writer.lost(new)) != cleanly
    says(group, "may have lost", "problems")
    print(*(group.ctl(*words).out for words in (("problems",), ("operation", "show", GROUP), ("replication", "preflight", GROUP))))
    return old, new


def failed_demotions(site):
    return len(re.findall(r'"msg":"failed".*"action":"kill"', site.agent.log_text()))


@long
def test_after_a_failover_the_old_primary_is_rewound_and_follows(group):
    with group.writer(by_name=True) as writer:
        old, new = lose(group, writer)
        before = failed_demotions(old)
        old.agent.start()  # first, as its unit is: Patroni then finds itself a standby cluster
        wait_for(lambda: failed_demotions(old) >= before + 9, "the agent waits for seconds between its tries", every_s=0.1)
        old.start_cluster()
        assert group.wait_whole() is new
    group.wait_same_rows()
    assert "running pg_rewind" in old.log.read_text()
    assert group.wait(lambda g: g["loss"]["back"], "the loss is counted")["loss"]["bytes"] > 0
    script = export(group, old).out
    assert all(f"VALUES ('{writer.name}', '{ack.n}');" in script for ack in writer.lost(new)), script
    dismiss(group, old)
    with group.writer(by_name=True) as writer:
        move(group, writer, old)
    check_writers(old, writer)


@long
def test_an_old_primary_that_patroni_does_not_rewind_stays_sealed(group):
    group.primary().patch(postgresql={"use_pg_rewind": False})
    # Patroni now skips its crash recovery, and pg_rewind 15 cannot rewind a server that has no checkpoint since its promotion.
    group.primary().sql("CHECKPOINT")
    with group.writer(by_name=True) as writer:
        old, new = lose(group, writer)
    old.agent.start()
    wait_trouble(group, old, "Patroni does not answer")
    old.start_cluster()
    wait_trouble(group, old, "use_pg_rewind")
    assert group.ctl("failover", "run", GROUP, "--to", old.name, "--force", "--accept-loss", "--dry-run").code
    old.patch(postgresql={"use_pg_rewind": True})
    assert group.wait_whole() is new
    group.wait_same_rows()


@long
@pytest.mark.parametrize("cleanly", [False, True], ids=["at another place", "at the same place"])
def test_an_old_primary_that_patroni_has_promoted_again_needs_the_copy_that_gtm_names(group, cleanly):
    with group.writer(by_name=True) as writer:
        old, new = lose(group, writer, cleanly)
    node = old.nodes[0]
    old.start_cluster()
    wait_for(lambda: node.role() == "primary", "Patroni has made it a primary again", WHOLE_S, every_s=0.3)
    wait_named(group, [new])
    old.agent.start()
    trouble = wait_trouble(group, old, "pg_rewind cannot undo")["trouble"]
    assert node.role() == "standby" and node.value("SHOW primary_conninfo") == ""
    says(group, "patronictl remove", "switchover", "run", GROUP, "--to", old.name, "--dry-run")
    upstream, scope = re.search(r"standby_cluster to (\{.*\}); run patronictl remove (\S+); start Patroni$", trouble).groups()
    old.kill_cluster()
    shutil.rmtree(node.data)
    node.configure(old.name, group.etcd.members[-1], bootstrap={"dcs": CONFIG | {"standby_cluster": yaml.safe_load(upstream)}})
    as_owner("patronictl", "-c", node.dir / "patroni.yml", "remove", scope, stdin=f"{scope}\nYes I am aware\n{node.name}\n")
    old.start_cluster()
    assert group.wait_whole() is new
    group.wait_same_rows()


@long
def test_a_forced_failover_demotes_a_living_primary(group):
    old, new = group.primary(), group.other()
    with group.writer() as writer:
        writer.wait(old.address)
        group.run("failover", "--force", "--accept-loss")
        writer.wait(new.address)
        assert group.wait_whole() is new
    assert max(a.sent for a in writer.acks if a.address == old.address) < min(a.at for a in writer.acks if a.address == new.address)
    group.wait_same_rows()


@long
def test_a_switchover_whose_target_goes_away_loses_nothing(group):
    old, target = group.primary(), group.other()
    with group.writer(by_name=True) as writer:
        writer.wait(old.address)
        with frozen(target.agent):
            target.sql("SELECT pg_wal_replay_pause()")  # its agent's last word stands for a moment
            group.ctl("switchover", "run", GROUP, "--to", target.name, "--yes")
            writer.wait(old.address, WHOLE_S)
        target.sql("SELECT pg_wal_replay_resume()")
        assert group.wait_whole() is old
    print(group.ctl("operation", "show", GROUP).out)
    check_writers(old, writer)
    assert "pause" not in old.config()


@contextlib.contextmanager
def refusal(group, site, cause):
    """Nothing is restarted meanwhile, and the group is whole again afterwards."""
    target, before = group.other(), [s.value(STARTED) for s in group.hosts]

    def check():
        wait_trouble(group, site, cause)
        says(group, cause, "switchover", "run", GROUP, "--to", target.name, "--dry-run")
    yield check
    group.wait_whole()
    assert [s.value(STARTED) for s in group.hosts] == before


@long
def test_a_paused_cluster_is_left_alone(group):
    for site in group.hosts:
        with refusal(group, site, "patronictl resume") as check:
            site.patch(pause=True)
            check()
            assert site.config()["pause"]
            site.patch(pause=None)


@long
def test_wrong_passwords_are_said_before_a_move_needs_them(group):
    site = group.other()
    for name, right, cause in (("api.password", API_PASSWORD, "restapi.authentication"), ("password", PASSWORD, "of a superuser")):
        with refusal(group, site, cause) as check:
            site.set_secret(name, "wrong")
            site.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'gtm agent'")
            check()
            assert site.streams_from(group.primary())
            site.set_secret(name, right)
    assert PASSWORD not in site.agent.log_text() and API_PASSWORD not in site.agent.log_text()


@long
def test_a_stop_that_was_broken_off_leaves_no_pause(group):
    """As an agent leaves it that ends between the pause and the restart."""
    site = group.primary()
    before = site.value(STARTED)
    site.patch(pause=True, gtm={"paused": True}, standby_cluster={"restore_command": "false # sealed by gtm"})
    wait_for(lambda: not {"pause", "standby_cluster"} & set(site.config()), "the agent has taken that back", every_s=0.3)
    assert group.wait_whole() is site and site.value(STARTED) == before


@long
def test_a_cluster_that_was_opened_by_hand_is_demoted(group):
    primary, other = group.primary(), group.other()
    with group.writer(by_name=True) as writer:
        other.agent.stop()
        other.patch(standby_cluster=None)
        wait_for(lambda: other.nodes[0].role() == "primary", "there are two primaries", every_s=0.2)
        other.sql("INSERT INTO orders VALUES ('by hand', 1)")
        other.agent.start()
        assert group.wait_whole() is primary
    check_writers(primary, writer)
    group.wait_same_rows()


@long
def test_a_drill_moves_the_writer_and_counts_its_rows(group):
    home = group.hosts[0]  # the one region that has users
    if group.primary() is not home:
        group.run("switchover", "--to", home.name)
        group.wait_whole()
    drill = {"name": "weekly", "level": "switchover", "with": {"region": "next"}, "schedule": NEVER, "duration": "1s", "target": "120s"}
    text = group.intent(more=f"    targets: {{rto: 120s}}\ndrills: [{json.dumps(drill)}]\n")
    group.world.apply(re.sub(r"ttl: \d+s", "ttl: 1s", text))
    node = group.world.nodes[-1]
    run = begin(node, region=home.region)
    done = end(node, run, "PASS")
    print(node.ctl("drill", "report", run).out)
    assert [(o["to"], o["state"]) for o in group.operations() if o["parent"] == run] == [(s.name, "DONE") for s in group.hosts]
    assert {m["actual"] for m in done["measures"] if m["unit"] == "rows"} == {0}
    assert any(row["acknowledged"] for row in done["parts"]["writers"]["tables"][0]["rows"])
    wait_for(lambda: home.value("SELECT to_regclass('gtm.ledger') IS NULL"), "the table is gone")


@long
def test_a_rebuild_is_patronis_to_do(group):
    says(group, "patronictl reinit", "replication", "rebuild", GROUP, group.other().name, "--yes")


def test_a_password_in_the_address_of_the_api_is_refused(tmp_path):
    """Troubles name the address, and go to the log and the store."""
    member = {"group": GROUP, "member": "a", "driver": "patroni", "api": ["http://127.0.0.1:1", "http://operator:hunter2@127.0.0.1:2"]}
    (tmp_path / "db.yaml").write_text(json.dumps({"node": {"name": "n", "region": "r"}, "roles": ["agent"], "agent": {"members": [member]},
                                                  "etcd": {"endpoints": ["http://127.0.0.1:1"]}}))
    ran = subprocess.run([BUILD / "bin" / "gtmctl", "config", "check", tmp_path / "db.yaml"], capture_output=True, text=True, timeout=30)
    assert ran.returncode and "give 'api_user' and 'api_password'" in ran.stdout + ran.stderr
