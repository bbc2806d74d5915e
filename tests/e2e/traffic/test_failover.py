# SPDX-License-Identifier: Apache-2.0
"""Users leave what is broken, in whatever way it breaks, and come back; everything down is answered as policies say."""
import signal
import threading
import time

import pytest

from failing import AP, EU, NAMES, SPARE, US, check_closed, first, make_well, running
from harness import DEADLINE_S, health_of, in_time, problem_names, wait_for
from node_steps import sample

# How it breaks: the classes that the last result may have.
WAYS = {"stopped": {"refused", "reset"}, "hang": {"timeout"}, "garbage": {"garbage"}, "503": {"status"}, "404": {"status"},
        "endless": {"body", "garbage", "timeout"}, "drip": {"timeout"}, "redirect": {"redirect"}, "reset": {"reset"},
        "short": {"reset"}, "headers": {"garbage", "timeout"}, "wrong": {"body"}}


@pytest.fixture(scope="module", name="module_world")
def fixture_module_world():
    with running(", timeout: 400ms") as world:
        yield world


@pytest.fixture(name="world")
def fixture_world(module_world):
    make_well(*module_world)
    return module_world


def check_of(node, endpoint):
    return next(c for c in node.get("/health?pool=www").items if c["endpoint"] == endpoint)


@pytest.mark.parametrize("way", WAYS)
def test_every_way_to_break(world, way):
    node, servers = world
    servers[0].set(way)
    wait_for(lambda: first(node) == [EU], f"users leave a server that is '{way}'")
    assert node.addresses("multi.example.com") == sorted([EU, AP])
    check = check_of(node, "www-us-east")
    assert check["result"] in WAYS[way], check
    assert check["evidence"] and check["health"] == "down"
    assert check["latency_seconds"] is None or check["latency_seconds"] < 2, "it ends within its time-out"
    asked = check["checks_total"]
    wait_for(lambda: check_of(node, "www-us-east")["checks_total"] > asked + 1, "it is checked on")
    assert check_of(node, "www-eu-west")["health"] == "up"
    servers[0].set("ok")
    wait_for(lambda: first(node) == [US], "users come back")


@pytest.mark.parametrize("way", ["stopped", "hang", "503"])
def test_within_a_second(world, way):
    """The best of a few tries, since the machine may be busy with other tests."""
    node, servers = world
    times = []
    for _ in range(5):
        began = time.monotonic()
        servers[0].set(way)
        wait_for(lambda: first(node) == [EU], "users leave", every_s=0.002)
        times.append(time.monotonic() - began)
        servers[0].set("ok")
        wait_for(lambda: first(node) == [US], "users are back")
        if times[-1] <= 1.0:
            break
    in_time(min(times), 1.0, f"the best of {times}")


class Watcher(threading.Thread):
    """Asks all the time, and keeps each change of the answer."""

    def __init__(self, node, name):
        super().__init__(daemon=True)
        self.node, self.name_asked = node, name
        self.seen, self.asked, self.lost = [], 0, 0
        self.ended = threading.Event()

    def run(self):
        while not self.ended.wait(0.001):
            self.asked += 1
            try:
                got = sample(self.node, self.name_asked)[0]
            except TimeoutError:
                self.lost += 1
                continue
            if not self.seen or self.seen[-1] != got:
                self.seen.append(got)


def test_no_answer_is_lost_or_flaps(world):
    node, servers = world
    watcher = Watcher(node, "first.example.com")
    watcher.start()
    wait_for(lambda: watcher.seen, "the first answer")
    for way in ("stopped", "hang"):
        servers[0].set(way)
        wait_for(lambda: watcher.seen[-1:] == [[EU]], "users leave")
        servers[0].set("ok")
        wait_for(lambda: watcher.seen[-1:] == [[US]], "users come back")
    wait_for(lambda: watcher.asked > 100, "enough queries, also on a busy machine")
    watcher.ended.set()
    watcher.join(DEADLINE_S)
    assert watcher.seen == [[US], [EU], [US], [EU], [US]]
    assert watcher.lost == 0 and watcher.asked > 100


def test_one_bad_probe_is_no_verdict(world):
    """fall: 2: a single refused check moves nobody, and the events stay silent."""
    node, servers = world
    last = node.get("/events").items[-1]["id"]
    real, failed = servers[0]._serve, threading.Event()

    def once(con):
        servers[0]._serve = real
        con.close()
        failed.set()
    failures = check_of(node, "www-us-east")["checks_failed_total"]
    servers[0]._serve = once
    servers[0].set("ok")  # ends the kept connection, so that the next probe brings a new one
    assert failed.wait(DEADLINE_S)
    total = check_of(node, "www-us-east")["checks_total"]
    wait_for(lambda: check_of(node, "www-us-east")["checks_total"] >= total + 3, "more checks")
    assert check_of(node, "www-us-east")["checks_failed_total"] > failures
    assert node.get(f"/events?after={last}").items == [] and first(node) == [US]


def all_down(node, servers):
    """Everything of pool www goes down; eu-west is the last that served."""
    for server in (servers[0], servers[2], servers[1]):
        server.set("stopped")
        wait_for(lambda: health_of(node)[f"www-{NAMES[server.addr]}"] == "down", "it is down")


def forms(node):
    return {name: node.addresses(f"{name}.example.com") for name in ("open", "good", "spare", "multi", "www")}


ALL_DOWN = {"open": [US], "good": [EU], "spare": [SPARE], "multi": sorted([US, EU, AP]), "www": [US]}


def test_all_down_in_its_four_forms(world):
    node, servers = world
    all_down(node, servers)
    assert forms(node) == ALL_DOWN
    check_closed(node)
    assert set(node.addresses("split.example.com")) <= {US, EU}
    assert {"PoolDown", "RegionDown"} <= set(problem_names(node))
    samples = node.metrics()
    assert samples["gtm_dns_fail_open_tables"] >= 1 and samples["gtm_dns_fail_closed_tables"] >= 1

    # A restart in the middle of it changes no answer, though no check can tell anything new by then.
    assert node.stop() == 0
    node.start()
    assert forms(node) == ALL_DOWN
    check_closed(node)
    assert set(health_of(node).values()) == {"down"}
    assert node.stop(signal.SIGKILL) == -signal.SIGKILL
    node.start()
    assert forms(node) == ALL_DOWN

    # The backup goes too: its policy answers with what it has, never with nothing.
    servers[3].set("stopped")
    wait_for(lambda: node.addresses("spare.example.com") == [US], "no backup: open")
    # One comes back: everybody goes there.
    servers[2].set("ok")
    wait_for(lambda: node.addresses("closed.example.com") == [AP], "one is back")
    assert forms(node) == {name: [AP] for name in ALL_DOWN}
    assert node.addresses("split.example.com") == [AP]


def test_drained_endpoints_are_no_last_resort(world):
    """Everything down, one of them drained: fail_open leaves out what the operator put out."""
    node, servers = world
    node.put("/pools/www/endpoints/www-us-east/admin", {"state": "drain"})
    for server in servers[:3]:
        server.set("stopped")
    wait_for(lambda: set(health_of(node).values()) == {"down"}, "all are down")
    assert first(node) == [EU] and node.addresses("multi.example.com") == sorted([EU, AP])
