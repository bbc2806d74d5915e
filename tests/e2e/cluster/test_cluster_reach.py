# SPDX-License-Identifier: Apache-2.0
"""Local verdicts on a path that really breaks: in the namespace of eu-west the route to the web server of us-east is taken
away, while etcd, and everybody else, still get everywhere."""
import contextlib

from bad_store import problem
from harness import wait_for
from lengths import long
from netns_harness import run
from reach_world import FIRST, USERS, broken, fixture_world, intent  # noqa: F401

BACK_S = 40.0


@contextlib.contextmanager
def refused(world):
    """eu-west has the address itself, and nobody listens there."""
    address = [world.place.web("us-east") + "/32", "dev", "lo"]
    run("ip", "-n", world.wan.names["eu-west"], "address", "add", *address)
    try:
        yield
    finally:
        run("ip", "-n", world.wan.names["eu-west"], "address", "del", *address)


def eu_gets(world, region, deadline_s=20.0):
    """On every node; and all others get us-east."""
    for node in world.nodes:
        wait_for(lambda n=node: n.answers(FIRST, USERS["eu-west"]) == [world.place.web(region)],
                 f"{node.name} sends the users of eu-west to {region}", deadline_s=deadline_s)
        assert [node.answers(FIRST, USERS[r]) for r in ("us-east", "ap-south")] == [[world.place.web("us-east")]] * 2


def scope(node, region):
    return node.ask(FIRST, subnet=USERS[region]).options[0].scopelen


def test_users_of_one_region_go_around_a_broken_path(world):
    node = world["ap-south-1"]
    eu_gets(world, "us-east")
    assert scope(node, "eu-west") == 0
    with broken(world):
        eu_gets(world, "eu-west")
        assert (scope(node, "eu-west"), scope(node, "us-east")) == (8, 8)
        assert set(world.health(node).values()) == {"up"}

        said = node.ctl("explain", FIRST, "--client", USERS["eu-west"]).out
        assert "the local verdict of eu-west counts" in said and "eu-west does not reach www/www-us-east" in said, said
        verdict = node.get(f"/explain?name={FIRST}&client={USERS['eu-west']}").item["verdict"]
        assert (verdict["counted"], verdict["home"]) == ("local", "eu-west")
        assert verdict["out_of_reach"][0]["evidence"].startswith("web: unreachable")
        rows = node.ctl("health", "list").out.splitlines()
        assert "NOT_REACHED_FROM" in rows[0] and " eu-west " in rows[1], rows
        assert problem(node, "OutOfReach")["subject"] == "eu-west"
        assert node.metrics()['gtm_out_of_reach_addresses{region="eu-west"}'] == 1
        assert [(e["subject"], e["to"]) for e in node.get("/events").items if e["type"] == "ReachChanged"] == [
            ("endpoint/www/www-us-east", "local")]

        assert "www/www-us-east is out of reach from eu-west" in node.ctl("drill", "run", "weekly", "--dry-run").out

        def moved():
            node.answers(FIRST, USERS["eu-west"])
            return [f for f in node.get("/traffic/flows").items if (f["from"], f["to"], f["why"]) == ("us-east", "eu-west", "down")]
        wait_for(moved, "the users who moved are counted")

        assert node.ctl("endpoint", "up", "www/www-us-east", "--yes").code == 0
        eu_gets(world, "us-east")
        assert node.ctl("endpoint", "auto", "www/www-us-east", "--yes").code == 0
        eu_gets(world, "eu-west")


@long
def test_it_outlives_a_blackout_and_ends_when_the_path_is_back(world):
    with broken(world):
        eu_gets(world, "eu-west")
        for node in world.nodes:
            node.stop()
        world.etcd.members[0].kill()
        world.etcd.members[0].start()
        for node in world.nodes:
            node.spawn_only()
        eu_gets(world, "eu-west")
        world.wait_leader()
        world.wait_healthy()
        eu_gets(world, "eu-west")
        assert not [e for n in world.nodes for e in n.get("/events").items if e["type"] == "ReachChanged" and e["to"] == "global"]
    eu_gets(world, "us-east", BACK_S)
    assert scope(world.nodes[0], "eu-west") == 0
    assert "NOT_REACHED_FROM" not in world.nodes[0].ctl("health", "list").out


@long
def test_it_follows_how_a_check_fails_now_and_not_how_it_began_to(world):
    eu_gets(world, "us-east", BACK_S)
    with contextlib.ExitStack() as path:
        with refused(world):
            wait_for(lambda: "refused" in world.nodes[0].get("/health/votes").body, "eu-west is refused")
            path.enter_context(broken(world))
        eu_gets(world, "eu-west")
        with refused(world):
            eu_gets(world, "us-east", BACK_S)


@long
def test_without_the_key_nothing_changes_but_a_hint(world):
    # Without the key, a vote says how its check began to fail, so the failure of the test before must be over.
    wait_for(lambda: "refused" not in world.nodes[0].get("/health/votes").body, "eu-west reaches us-east again", deadline_s=BACK_S)
    world.apply(intent(world, on=False))
    with broken(world):
        note = wait_for(lambda: problem(world.nodes[0], "VantagesDisagree"), "the note", deadline_s=30)
        assert "health.local_verdicts" in note["hint"]
        eu_gets(world, "us-east")
        world.apply(intent(world))
        eu_gets(world, "eu-west")
