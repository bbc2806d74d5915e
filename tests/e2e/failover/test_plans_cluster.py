# SPDX-License-Identifier: Apache-2.0
"""The plan of deploy/examples/cluster.yaml, with etcd, three nodes and PostgreSQL."""
import pathlib
import signal

import pytest

from cluster_harness import Etcd
from group_harness import MANUAL, gtm_group
from group_servers import send
from group_world import fixture_group, fixture_writer, long  # noqa: F401
from harness import wait_for
from lengths import LONG
from plan_world import URL, Hooks, ctl, hook, steps, wait_op

EXAMPLE = (pathlib.Path(__file__).parents[3] / "deploy/examples/cluster.yaml").read_text()
PLANS = (EXAMPLE[EXAMPLE.index("\nplans:\n") + 1:EXAMPLE.index("\ndrills:\n") + 1].replace("https://hooks.example.com", URL)
         .replace("pause: 30s", "pause: 1s").replace("max_lag: 1s", "max_lag: 30s") + f"""  - name: slow
    parameters: [to]
    steps:
      - {{name: ok, approve: {{}}}}
      - {{name: hangs, {hook("h", look=True)}, timeout: 10s, after: ok}}
      - {{name: data, switchover: {{group: orders, to: $to}}, after: hangs}}
      - {{name: stop, approve: {{}}, after: data}}
  - name: tour
    parameters: [first, then]
    steps:
      - {{name: ok, approve: {{}}}}
      - {{name: one, switchover: {{group: orders, to: $first}}, after: ok}}
      - {{name: two, switchover: {{group: orders, to: $then}}, after: one}}
      - {{name: stop, approve: {{}}, after: two}}
drills:
""" + "".join(f'  - {{name: {level}, plan: leave-region, with: {{region: us-east, to: eu-west}}, level: {level}, schedule: "0 {i} 29 2 *", '
              "duration: 2s, target: 1m}\n" for i, level in enumerate(("drain", "switchover"))))


@pytest.fixture(name="hooks", scope="module")
def fixture_hooks():
    with Hooks() as hooks:
        yield hooks


@pytest.fixture(name="shared", scope="module")
def fixture_shared(hooks):
    with Etcd(3 if LONG else 1) as etcd, gtm_group(failover=MANUAL, node=hooks.node, etcd=etcd) as group:
        group.world.apply(group.intent(MANUAL, PLANS).replace("interval: 1s, timeout: 900ms", "interval: 5s, timeout: 4s")
                          .replace("    endpoints:", "    failback: {hold: 0s, ramp: 0s}\n    endpoints:").replace("ttl: 30s", "ttl: 1s"))
        group.world.wait_healthy()
        yield group


def run(node, words, code=0):
    """Once it is green: under load an agent may be silent for a moment."""
    name, *values = words.split()
    wait_for(lambda: node.ctl("plan", "evaluate", name, *values).code == 0, f"{name} is green", 60, every_s=0.5)
    return ctl(node, f"plan run {words} --yes --force --reason test -o json", code)


def drill(node, name):
    """Its report, which says PASS."""
    path = f"/drill-reports/{ctl(node, f'drill run {name} --yes --no-wait -o json')['id']}"
    report = wait_for(lambda: (item := node.get(path).json.get("item")) and item["ended"] and item, f"drill {name} ends", 240, every_s=0.5)
    print([(step["step"], step["took_ms"], step["found"]) for step in report["timeline"]])
    assert report["outcome"] == "PASS", report["verdict"]
    return report


def other(group):
    return "eu-west" if group.primary().region != "eu-west" else "us-east"


def test_the_example_moves_writer_and_users(shared, hooks):
    group = shared
    leader = group.world.wait_leader()
    node, home, to = next(n for n in group.world.running() if n is not leader), group.primary().region, other(group)
    op = run(node, f"leave-region region={home} to={to}")
    assert set(steps(op).values()) == {"done"} and group.primary().region == to
    assert [o["key"] for o in node.get("/overrides").items] == [f"shift/{home}"]
    assert hooks.posts[-1][2]["with"] == {"region": home, "to": to}
    ctl(node, f"traffic undo {home} --yes")


@long
def test_another_node_goes_on_and_an_approval_is_void_after_a_move(group, writer, hooks):  # pylint: disable=unused-argument
    leader = group.world.wait_leader()
    node = next(n for n in group.world.running() if n is not leader)
    op = run(node, f"slow to={other(group)}", 5)
    (hooks.dir / "h.do-waits").touch()
    ctl(node, "plan approve slow --yes --no-wait")
    wait_for(hooks.calls, "its hook is called")
    leader.kill()
    (hooks.dir / "h.do-waits").unlink()
    group.run("switchover", "--to", "ap-south", node=node)
    op = wait_op(node, op, lambda o: o["state"] == "PARKED" and steps(o)["hangs"] == "done", "it asks again")
    assert "forecast of data has changed" in op["why"]
    assert steps(ctl(node, "plan approve slow --yes -o json", 5))["data"] == "done" and group.primary().region != "ap-south"
    ctl(node, f"operation abort {op['id']} --yes")
    assert group.primary().region == "ap-south" and hooks.calls() == ["do h", "undo h"]


@long
@pytest.mark.parametrize("by_hand", [True, False])
def test_an_abort_takes_its_own_moves_back_and_leaves_an_operators(group, writer, by_hand):  # pylint: disable=unused-argument
    node, home = group.world.running()[0], group.primary().region
    first, then = sorted({"us-east", "eu-west", "ap-south"} - {home})
    op = run(node, f"tour first={first} then={then}", 5)
    # Under load a forecast may grow, and it asks again.
    wait_for(lambda: steps(node.get(f"/operations/{op['id']}").item)["stop"] == "asks" or
             node.ctl("plan", "approve", "tour", "ok", "--yes", "--no-wait") is None, "both moves are done", 240, every_s=1)
    for region in (first, then) * by_hand:
        wait_for(lambda to=region: node.ctl("switchover", "run", "orders", "--to", to, "--yes").code == 0, "an operator moves it", 120, every_s=1)
    ctl(node, f"operation abort {op['id']} --yes --no-wait")
    op = wait_op(node, op, lambda o: o["state"] == "ABORTED", "it has gone back")
    assert (group.primary().region, steps(op)["two"]) == ((then, "stays") if by_hand else (home, "undone"))


@long
def test_a_drill_moves_the_writer_only_at_level_switchover(group, writer):  # pylint: disable=unused-argument
    node = group.world.running()[0]
    if group.primary().region != "us-east":
        group.run("switchover", "--to", "us-east")
    epoch = group.wait_whole() and group.show()["epoch"]
    assert any("step data" in text for text in drill(node, "drain")["not_exercised"])
    assert group.show()["epoch"] == epoch
    assert any("could run again" in c["text"] for c in drill(node, "switchover")["checks"])
    assert group.show()["epoch"] > epoch and group.primary().region == "us-east" and node.get("/overrides").items == []


@long
@pytest.mark.parametrize("words", ["switchover run orders --to ap-south", "plan run leave-region region=us-east to=ap-south", "drill abort"])
def test_the_switchover_of_a_drills_plan_gives_way(group, words):
    node = group.world.running()[0]
    if group.primary().region != "us-east":
        group.run("switchover", "--to", "us-east")
    checkpointer = group.wait_whole().value("SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'")
    send([checkpointer], signal.SIGSTOP)
    try:
        path = f"/drill-reports/{ctl(node, 'drill run switchover --yes --no-wait -o json')['id']}"
        practised = wait_for(lambda: group.show()["operation"], "the drill's switchover waits for its checkpoint", 90, every_s=0.2)
        ctl(node, f"{words} --no-wait" + " --yes" * ("run" in words))
        wait_for(lambda: node.get(f"/operations/{practised}").item["state"] == "ABORTED", "it is ousted", every_s=0.2)
    finally:
        send([checkpointer], signal.SIGCONT)
    report = wait_for(lambda: (item := node.get(path).item)["ended"] and item, "the drill ends", 120, every_s=0.5)
    assert report["outcome"] == "ABORTED", report["verdict"]
    wait_for(lambda: group.wait_whole().region == ("ap-south" if "run" in words else "us-east"), "it is where the operator wants it", 60, every_s=0.2)
    wait_for(lambda: all(o["ended"] for o in node.get("/operations").items), "all have ended", 60, every_s=0.2)
    if "plan" in words:
        ctl(node, "traffic undo us-east")
