# SPDX-License-Identifier: Apache-2.0
"""The driver exec with a program that has no look."""
import json

from drill_world import begin, end
from exec_harness import DRILL, PARTLY_PROVEN, OwnGroup
from group_drills import export, verify
from group_harness import GROUP, group_cluster
from group_world import said
from lengths import long
from redis_harness import PROMISE


@long
def test_a_program_without_look_moves_only_by_an_operator():
    with group_cluster() as world, OwnGroup(world, blind=True) as group:
        for host in group.hosts:
            (host.dir / "look").write_text(f"touch {host.dir}/looked; exit 64")
        group.apply(more=f"{PROMISE}drills: [{json.dumps(DRILL)}]\n", mode="asynchronous")
        old, target = group.wait_whole(), group.hosts[1]
        assert old is group.hosts[0] and "has no look" in said(group, "replication", "show", GROUP)
        assert "has no look" in end(world.nodes[-1], begin(world.nodes[-1], region=old.region), "PRECHECK_FAILED")["verdict"]
        assert not group.run("switchover", "--to", target.name)["automatic"] and group.wait_whole() is target
        assert verify(export(group, GROUP), code=PARTLY_PROVEN)["handover"] == "unproven"
        target.kill()
        group.wait(lambda g: g["awaits_approval"], "it asks")
        assert "the loss is unknown" in said(group, "failover", "run", GROUP, "--dry-run")
        group.run("failover", "--accept-loss")
        new = group.primary(but=target)
        target.start()
        assert group.wait_whole() is new and "cannot be counted" in group.wait(lambda g: g["loss"]["back"], "it is back")["loss"]["text"]
        group.wait_same("before")
        assert not any((host.dir / "looked").exists() for host in group.hosts)
