# SPDX-License-Identifier: Apache-2.0
"""A command that follows another at once, through a node whose copy of the store lags, is judged by what etcd has."""
import pytest

from cluster_harness import Cluster, Etcd
from drill_world import all_up, begin, drill, end, intent
from etcd_gateway import Lagging, error
from harness import wait_for

FAR = "ap-south"
PLANS = "plans: [{name: ask, steps: [{name: sure, approve: {}}]}]"


@pytest.fixture(name="world", scope="module")
def fixture_world():
    with Etcd(1) as etcd, Lagging(etcd.members[0].address) as gateway:
        cluster = Cluster(nodes=1, etcd=etcd, roles={FAR: ["dns", "health"]})  # the far node never leads
        near, far = cluster.nodes[0], cluster.region(FAR)[0]
        far.write("node.yaml", far.node_text.replace(etcd.urls[0], gateway.url))
        with cluster:
            cluster.apply(intent(drill(duration="10m"), extra=PLANS))
            all_up(near)
            yield near, far, gateway


def state(node, run):
    reply = node.get(f"/operations/{run}")
    return reply.item["state"] if reply.status == 200 else None


def test_a_drill_is_aborted_just_after_its_start_and_started_just_after_its_end(world):
    near, far, gateway = world
    with gateway.lagging():
        run = begin(near)
        reply = far.post("/drills/abort", {})
    assert reply.status == 202, reply.body
    end(near, run, "ABORTED")

    run = begin(near)
    wait_for(lambda: state(far, run), "the far node has the run")
    assert far.post("/drills/weekly/run", {}).status == 409
    with gateway.lagging():
        near.post("/drills/abort", {})
        end(near, run, "ABORTED")
        reply = far.post("/drills/weekly/run", {})
    assert reply.status == 202, reply.body
    far.post("/drills/abort", {})
    end(near, reply.item["operation"], "ABORTED")


@pytest.mark.parametrize("path, outcome", [("/operations/{}/abort", "ABORTED"), ("/plan-runs/ask/approve", "DONE")])
def test_a_plan_takes_a_command_just_after_its_start_and_starts_just_after_its_end(world, path, outcome):
    near, far, gateway = world
    with gateway.lagging():
        run = near.post("/plans/ask/run", {}).item["operation"]
        reply = far.post(path.format(run), {})
    assert reply.status == 200, reply.body
    wait_for(lambda: state(near, run) == outcome, "the run has ended")

    run = near.post("/plans/ask/run", {}).item["operation"]
    wait_for(lambda: state(far, run), "the far node has the run")
    with gateway.lagging():
        near.post(path.format(run), {})
        wait_for(lambda: state(near, run) == outcome, "the run has ended")
        reply = far.post("/plans/ask/run", {})
    assert reply.status == 202, reply.body
    far.post(path.format(reply.item["operation"]), {})
    wait_for(lambda: state(near, reply.item["operation"]) == outcome, "the run has ended")


def test_a_node_that_cannot_ask_etcd_does_not_claim_that_no_drill_runs(world):
    _, far, gateway = world
    assert far.post("/drills/abort", {}).status == 409
    gateway.set(("/v3/kv/range",), error(400, "no reads", code=3))
    reply = far.post("/drills/abort", {})
    gateway.set()
    assert (reply.status, "ask another" in reply.json["detail"]) == (503, True)
