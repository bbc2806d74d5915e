# SPDX-License-Identifier: Apache-2.0
"""The events outlive their process, in a file that nothing else depends on."""
import json
import signal

import pytest

from harness import ZONE, address, cluster, gtmd, health_of, problem_names, wait_for, webs


@pytest.fixture(name="node")
def fixture_node():
    with webs(address(11), address(12), address(13)), gtmd(cluster(), zones={"example.com.zone": ZONE}) as node:
        wait_for(lambda: set(health_of(node).values()) == {"up"}, "all endpoints are up")
        yield node


def path_of(node):
    return node.dir / "data" / "events.jsonl"


def order(node, state, reason):
    assert node.put("/pools/www/endpoints/www-us-east/admin", {"state": state, "reason": reason}).status == 200


def saved(node, text):
    wait_for(lambda: path_of(node).is_file() and text in path_of(node).read_text(errors="replace"), f"the file has {text}")


@pytest.mark.parametrize("signum", [signal.SIGTERM, signal.SIGKILL])
def test_events_outlive_the_process(node, signum):
    saved(node, "Started")
    order(node, "drain", 'a "quoted" <b>reason</b> with ü')
    before = node.get("/events").items
    if signum == signal.SIGKILL:
        saved(node, f'"id":{before[-1]["id"]},')
    node.stop(signum)
    after = node.start().get("/events").items
    assert after[:len(before)] == before and [event["id"] for event in after] == list(range(1, len(after) + 1))
    assert [event["type"] for event in after].count("Started") == 2
    assert path_of(node).stat().st_mode & 0o777 == 0o600


@pytest.mark.parametrize("damage", ["cut", "garbage", "huge", "folder"])
def test_damage_loses_only_the_history(node, damage):
    order(node, "drain", "kept")
    order(node, "down", "last")
    assert node.stop() == 0
    path = path_of(node)
    whole = path.read_bytes()
    if damage == "folder":
        path.unlink()
        path.mkdir()
    else:
        path.write_bytes({"cut": whole[:-20], "garbage": b'\0\xff{"id":1e99}\n[[\n{"id":7}\n' * 100, "huge": whole * 20000}[damage])
    node.start()
    assert node.addresses("first.example.com") == [address(12)] and not set(problem_names(node)) & {"StateDamaged", "StateLost"}
    assert any("kept" in event["cause"] for event in node.get("/events").items) == (damage == "cut")
    assert "earlier events" in node.log_text()
    order(node, "auto", "afterwards")
    if damage == "folder":
        wait_for(lambda: "events cannot be saved" in node.log_text(), "the log says that saving fails")
    else:
        saved(node, "Started")
        assert node.stop() == 0
        assert all(json.loads(line)["id"] for line in path.read_text().splitlines())
