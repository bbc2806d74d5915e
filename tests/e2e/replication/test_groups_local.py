# SPDX-License-Identifier: Apache-2.0
"""Two data centres: a failover stays in its region, leaves it only with an approval, and says what a lost region costs."""
import contextlib
import json
import os
import signal

from cluster_harness import REGIONS
from group_harness import GROUP, MANUAL, READER, WHOLE_S, Group, check_writers, group_cluster
from group_world import long, operation, problem, refused, wait_voters
from harness import wait_for

HOME, FAR = REGIONS[:2]
PLACES = [("us1", HOME), ("us2", HOME), ("eu1", FAR), ("eu2", FAR)]
ASKS = "{mode: auto, cooldown: 0s, other_regions: approve}"
LOCAL = "    sync: {standbys: same_region}\n"


@contextlib.contextmanager
def two_regions(members, more=""):
    with group_cluster() as world, Group(world, places=PLACES[:members]) as group:
        for host in group.hosts:
            host.agent.start()
        group.apply(ASKS, more)
        group.voters = 1
        group.wait_whole()
        wait_voters(group, [group["us2" if more else "eu1"]])
        yield group


def lose_primary_while_far_is_ahead(group):
    old, near, far = group.hosts[:3]
    os.kill(old.value("SELECT pid FROM pg_stat_replication WHERE application_name = %s", near.name), signal.SIGSTOP)
    old.sql("SET synchronous_commit = local; CREATE TABLE only_far ()")
    wait_for(lambda: far.value("SELECT to_regclass('only_far')"), "the far standby has the table")
    assert not near.value("SELECT to_regclass('only_far')")
    old.kill_host()


def steps(group):
    return [step["name"] for step in operation(group)["steps"]]


def record(group, tmp_path):
    """The claims of the last failover record, by name."""
    path = tmp_path / "record.json"
    path.write_text(wait_for(lambda: (ran := group.ctl("operation", "export", GROUP)).code == 0 and ran.out, "the record is complete"))
    checked = json.loads(group.ctl("operation", "verify", str(path), "-o", "json").out)
    return {claim["name"]: claim for claim in checked.get("item", checked)["claims"]}


def test_a_lost_host_fails_over_in_its_region_although_the_far_standby_has_more(tmp_path):
    with two_regions(3) as group:
        with group.writer(timeout_s=5) as writer:
            writer.wait()
            lose_primary_while_far_is_ahead(group)
            assert group.primary(but=group["us1"]) is group["us2"]
            writer.wait(group["us2"].address)
        check_writers(group["us2"], writer)
        assert "catchup" in steps(group) and group["us2"].value("SELECT to_regclass('only_far')")
        assert record(group, tmp_path)["region"] == {"name": "region", "word": "holds", "why": f"the primary stayed in {HOME}"}


@long
def test_a_lost_region_waits_for_its_approval_and_loses_nothing():
    with two_regions(3) as group:
        group.apply(ASKS, "    sync: {when_no_voter: continue}\n")
        with group.writer(timeout_s=5) as writer:
            writer.wait()
            for name in ("us2", "us1"):
                group[name].kill_host()
            group.wait(lambda g: g["awaits_approval"], "the failover asks", deadline_s=WHOLE_S)
            assert "failover.other_regions" in group.ctl("failover", "why", GROUP).out
            assert group.ctl("operation", "approve", GROUP, "--yes").code == 0
            writer.wait(group["eu1"].address)
        check_writers(group["eu1"], writer)


@long
def test_far_standbys_stand_in_for_a_local_one_until_it_is_back():
    with two_regions(4, LOCAL) as group:
        with group.writer(timeout_s=5) as writer:
            writer.wait()
            lose_primary_while_far_is_ahead(group)
            assert group.primary(but=group["us1"]) is group["us2"]
            writer.wait(group["us2"].address)
            wait_voters(group, [group["eu1"], group["eu2"]])
            assert "catchup" in steps(group) and not any(m["tail"] for m in group.show()["members"].values())
            group.heal()
            wait_voters(group, [group["us1"]])
        check_writers(group["us2"], writer)


@long
def test_the_far_pair_takes_over_and_the_cost_is_stated_before_and_after(tmp_path):
    with two_regions(4, LOCAL) as group:
        cost = f"losing all of {HOME} loses the acknowledged writes that have not left it"
        for words in (("replication", "preflight"), ("failover", "why")):
            assert cost in " ".join(group.ctl(*words, GROUP).out.split())
        assert "only the primary's region has" in group.ctl("replication", "show", GROUP).out
        for name in ("eu1", "eu2"):
            group[name].kill_host()
        assert "no standby in another region" in json.dumps(problem(group, "GroupUnprotected"))
        group.heal()
        for name in ("us2", "us1"):
            group[name].kill_host()
        assert "may lose acknowledged writes" in json.dumps(problem(group, "ApprovalWaits"))
        refused(group, 5, "--accept-loss", "failover", "run", GROUP, "--to", "eu1", "--yes")
        group.run("failover", "--to", "eu1", "--accept-loss")
        with group.writer(timeout_s=5) as writer:
            writer.wait(group["eu1"].address)
        wait_voters(group, [group["eu2"]])
        claims = record(group, tmp_path)
        assert claims["region"]["word"] == "unproven" and f"only for standbys in {HOME}" in claims["region"]["why"]
        assert "a loss of that region loses the last writes" in claims["voters"]["why"]


@long
def test_a_reader_gets_the_standby_of_its_own_region_while_that_one_is_there():
    networks = {HOME: "198.51.100.0/24", FAR: "203.0.113.0/24"}
    with two_regions(3) as group:
        text = group.intent(ASKS).replace("max_lag: 2s}", "max_lag: 2s, steer: nearest}")
        for region, network in networks.items():
            text = text.replace(f"{{name: {region}, location:", f"{{name: {region}, networks: [{network}], location:")
        group.world.apply(text)
        node = group.world.running()[0]

        def wait_answer(region, member):
            wait_for(lambda: node.answers(READER, subnet=networks[region]) == [group[member].address], f"readers in {region} get {member}")
        wait_answer(HOME, "us2")
        wait_answer(FAR, "eu1")
        group["us2"].kill_host()
        wait_answer(HOME, "eu1")


@long
def test_two_synchronous_members_are_never_promised_an_automatic_failover():
    with group_cluster() as world, Group(world, places=[("us1", HOME), ("eu1", FAR)]) as pair:
        def preflight():
            return pair.ctl("replication", "preflight", GROUP)
        for host in pair.hosts:
            host.agent.start()
        pair.apply(MANUAL)
        pair.voters = 1
        pair.wait_whole()
        wait_for(lambda: "too few members to take writes" in " ".join(preflight().out.split()), "preflight says so", every_s=0.1)
        assert preflight().code != 5 and pair.show()["approval_reason"] is None
        pair.apply()
        assert preflight().code == 5
        assert "it fails over only after an approval" in pair.ctl("replication", "show", GROUP).out
        assert "could not commit" in " ".join(pair.ctl("replication", "list", "-o", "wide").out.split())
