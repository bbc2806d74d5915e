# SPDX-License-Identifier: Apache-2.0
"""A node of a cluster that dies soon after it loaded a revision comes up with the one before, with or without etcd. What is the
same on a node that stands alone: test_step_back.py."""
import shutil
import signal

from bad_store import World, complains, problem
from harness import wait_for
from lengths import long
from restarter import Restarter
from step_back_world import CRASH, WWW, apply, current, intent, states, world_of, www


def history(run):
    return {i["rev"]: i["here"] for i in run.node.get("/intent/history").items}


def test_without_etcd_and_until_a_rollback():
    with world_of(1) as (world, run):
        apply(world, run, 2)
        world.etcd.members[0].signal(signal.SIGSTOP)
        try:
            run.process.send_signal(signal.SIGSEGV)
            print(f"from the death to the first right answer: {run.back_s(1, WWW, www(1)):.3f} s")
            complains(run.node, "SteppedBack", "revision 2", "SIGSEGV", "revision 1 is served")
            assert current(run) == 1, "where an earlier gtmd looks"
        finally:
            world.etcd.members[0].signal(signal.SIGCONT)
        complains(run.node, "IntentNotServed", "not loaded again")
        wait_for(lambda: "no node serves it: gtmctl rollback --to 1" in problem(run.node, "SteppedBack")["hint"], "what to do")
        wait_for(lambda: "stepped_back" in run.node.ctl("node", "list").out, "the list of nodes tells")
        wait_for(lambda: run.node.mode() == "lead", "somebody has to lead")
        assert run.answer(WWW) == www(1) and history(run) == {2: "suspect", 1: "probation"}
        assert "suspect" in run.node.ctl("history").out
        shown = run.node.get("/intent/diff")
        assert shown.status == 503 and "revision 2 is quarantined on this node" in str(shown.body)
        assert run.node.ctl("reload").code == 0
        wait_for(lambda: run.answer(WWW) == www(2), "an operator's word")
        run.kill(signal.SIGSEGV)
        assert run.answer(WWW) == www(1)
        wait_for(lambda: run.node.mode() == "lead", "it has etcd")
        ran = run.node.ctl("rollback", "--to", "1", "--yes")
        assert ran.code == 0, ran.err
        wait_for(lambda: not problem(run.node, "SteppedBack") and run.status()["cluster"]["intent"] == 3, "it is over")


@long
def test_a_rollback_does_not_parse_the_suspect():
    with world_of(1) as (world, run):
        apply(world, run, 2, "# poison: after 1500\n")
        run.back_s(1, WWW, www(1))
        wait_for(lambda: run.node.mode() == "lead", "it has etcd")
        ran = run.node.ctl("rollback", "--to", "1", "--yes", "--wait")
        assert ran.code == 0 and "revision 2 is quarantined on this node" in ran.out + ran.err, ran.err
        uptime_s = run.status()["uptime_seconds"]
        wait_for(lambda: run.status().get("uptime_seconds", 0) > uptime_s + 2 or len(run.deaths) > 1, "it would have died")
        assert len(run.deaths) == 1 and history(run)[3] == "probation"


@long
def test_who_has_stepped_back_does_not_lead():
    with world_of(2) as (world, run):
        other = world.nodes[0]
        assert other.stop() == 0
        wait_for(lambda: run.node.mode() == "lead", "it leads")
        other.start()
        apply(world, run, 2, "# poison: after 1500\n", node=other)
        run.back_s(1, WWW, www(1))
        assert "no node serves it" not in complains(run.node, "SteppedBack", "revision 2", "SIGABRT")["hint"]
        wait_for(lambda: other.mode() == "lead" and "leaves leading" in run.node.log_text(), "the other leads")
        assert other.stop() == 0
        wait_for(lambda: run.node.mode() == "lead", "alone, it leads")
        other.start()
        wait_for(lambda: other.mode() == "lead", "and gives way")
        apply(world, run, 3, node=other)
        wait_for(lambda: not problem(run.node, "SteppedBack"), "a newer revision ends it")
        assert run.codes == [-signal.SIGABRT]


@long
def test_a_node_that_joins():
    """It has nothing before: the third death takes it out, and it waits."""
    with world_of(2) as (world, run):
        run.stop()
        shutil.rmtree(run.node.dir / "data")
        apply(world, run, 2, "# poison: after 300\n", node=world.nodes[0])
        run.start()
        wait_for(lambda: run.status().get("kept", {}).get("stepped_back"), "it gives up")
        complains(run.node, "SteppedBack", "revision 2", "runs without")
        apply(world, run, 3, node=world.nodes[0])
        assert len(run.deaths) <= 3


@long
def test_a_revision_that_kills_the_start():
    """It came into force under a gtmd without the bug. What that one found in force at its upgrade is good."""
    with World() as world:
        world.apply(intent(1))
        assert world.node.stop() == 0
        shutil.rmtree(world.node.dir / "data" / "kept")
        world.node.start()
        world.apply(intent(2, CRASH))
        wait_for(lambda: (world.node.dir / "data" / "intent" / "current").readlink().name.endswith("2"), "it is noted")
        assert world.node.stop() == 0
        with Restarter(world.node, restart_s=0.05) as run:
            run.start().back_s(1, WWW, www(1))
            assert sorted(states(run)) == ["good", "suspect"] and run.codes == [-signal.SIGABRT]


@long
def test_a_suspect_that_an_earlier_gtmd_has_served_since_is_good():
    with world_of(1) as (world, run):
        apply(world, run, 2)
        run.kill(signal.SIGSEGV)
        assert run.answer(WWW) == www(1)
        run.stop()
        link = run.node.dir / "data" / "intent" / "current"
        link.unlink()
        link.symlink_to("rev-0000000002")  # as that one does
        assert run.start().serving().answer(WWW) == www(2) and states(run)[0] == "good"


@long
def test_a_death_after_a_proposal_is_blamed_on_that():
    with world_of(2) as (world, run):
        apply(world, run, 2)
        (world.files / "cluster.yaml").write_text(intent(3, "# poison: after 1500\n"))
        run.node.ctl("apply", "-f", str(world.files / "cluster.yaml"), "--dry-run")
        run.back_s(1, WWW, www(2))
        wait_for(lambda: run.node.mode() in ("lead", "follow"), "it has etcd")
        assert not problem(run.node, "SteppedBack") and "died of what it only tried" in run.node.log_text()


@long
def test_several_are_kept():
    with world_of(1) as (world, run):
        for n in range(2, 6):
            run.serve(11)
            wait_for(lambda: states(run)[0] == "good", "it has earned its place")
            wait_for(lambda: run.node.mode() == "lead", "it has etcd")
            apply(world, run, n)
        for n in range(6, 9):
            apply(world, run, n)
        kept = {8: "probation", 7: "kept", 4: "good", 3: "good", 2: "good"}
        assert {rev: here for rev, here in history(run).items() if here} == kept
        folder = run.node.dir / "data" / "intent"
        wait_for(lambda: {int(f.name[4:]) for f in folder.glob("rev-*") if f.is_dir()} == set(kept), "the others are removed")
        for n in (7, 4):
            run.kill(signal.SIGSEGV)
            assert run.answer(WWW) == www(n)
