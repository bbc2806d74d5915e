# SPDX-License-Identifier: Apache-2.0
"""The guide to object storage, with two SeaweedFS servers in a network namespace that has only loopback."""
import contextlib
import copy
import json
import os
import shutil
import subprocess
import types

import pytest

import drill_world
from harness import ZONE, address, gtmd, wait_for
from lengths import long
from netns_harness import CLONE_NEWNET, LIBC
from plan_world import ctl
from storage_world import BUCKET, EU, NAME, US, Server, example, pushed, replication, s3_client, s3_lag, wait_idle

pytestmark = [long, pytest.mark.skipif(not shutil.which("weed"), reason="needs SeaweedFS: deploy/install-deps --tools")]
WITH = f"region={EU} to={US} --yes"
STRICT_S = 5
SKIPPED = "skipped/by-the-replication"


@contextlib.contextmanager
def only_loopback():
    with open("/proc/thread-self/ns/net", "rb") as outside:
        if os.geteuid() != 0 or LIBC.unshare(CLONE_NEWNET):
            pytest.skip("needs root: network namespaces")
        try:
            subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
            yield
        finally:
            LIBC.setns(outside.fileno(), CLONE_NEWNET)


def configuration(eu, us):
    """The plan `strict` is the example's, with a limit that a test can wait for."""
    config = example(eu.address, us.address)
    config["monitors"][0] |= {"interval": "5s", "timeout": "4s", "rise": 1}
    config["policies"][0]["ttl"] = "1s"
    config["drills"][0] |= {"schedule": drill_world.NEVER, "duration": "2s", "target": "1m"}
    strict = copy.deepcopy(config["plans"][0]) | {"name": "strict"}
    strict["steps"][0]["verify"]["max_lag"] = f"{STRICT_S}s"
    config["plans"].append(strict)
    return json.dumps(config)


@pytest.fixture(name="world", scope="module")
def fixture_world(tmp_path_factory):
    folder = tmp_path_factory.mktemp("storage")
    with only_loopback(), Server(folder, address(11)) as eu, Server(folder, address(12)) as us:
        eu.wait_ready()
        us.wait_ready()
        with gtmd(configuration(eu, us), zones={"example.com.zone": ZONE}) as node, s3_lag(folder, node, eu, us, "--interval", "1") as lag:
            wait_for(lambda: "the lag is unknown" in lag.said(), "s3-lag has compared the copies", 60, 0.2)
            assert "is unknown" in " ".join(ctl(node, f"plan run leave-region {WITH}", 5).split()), "replication has never run"
            with replication(folder, eu, us, "-a.excludePaths", f"/buckets/{BUCKET}/skipped") as sync:
                wait_for(lambda: {e["health"] for e in node.get("/pools/s3/endpoints").items} == {"up"}, "both servers are up", 60, 0.2)
                yield types.SimpleNamespace(node=node, eu=eu, us=us, sync=sync, lag=lag)


def catches_up(world):
    """Waits for a low value that was measured from now on."""
    last = pushed(world.node)["at"]
    wait_for(lambda: (now := pushed(world.node))["at"] != last and now["value"] is not None and now["value"] < STRICT_S, "the lag is low", 120, 0.2)


def is_refused(world):
    wait_for(lambda: (pushed(world.node)["value"] or 0) > STRICT_S, "the lag rises", 60, 0.2)
    assert "above the max_lag" in " ".join(ctl(world.node, f"plan run strict {WITH}", 5).split())
    assert world.node.addresses(NAME) == [world.eu.address]


def by_name(world):
    return s3_client(*world.node.addresses(NAME))


def test_the_runbook_moves_the_name_and_the_objects_are_there(world):
    s3, large = by_name(world), {"Bucket": BUCKET, "Key": "films/größe 1.bin"}
    upload = {**large, "UploadId": s3.create_multipart_upload(**large)["UploadId"]}
    parts = [{"PartNumber": n, "ETag": s3.upload_part(**upload, PartNumber=n, Body=body)["ETag"]} for n, body in ((1, bytes(5 << 20)), (2, b"end"))]
    s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts})
    wait_for(lambda: large["Key"] in world.us.keys(), "the upload is replicated", 120, 0.2)
    rounds = world.lag.said().count("\n")
    wait_for(lambda: any(line.endswith(" s") for line in world.lag.said().splitlines()[rounds + 1:]), "s3-lag finds no difference", 120, 0.2)

    ctl(world.node, f"plan run leave-region {WITH}")
    wait_for(lambda: world.node.addresses(NAME) == [world.us.address], "the name has moved")
    assert by_name(world).get_object(**large)["Body"].read() == bytes(5 << 20) + b"end"
    by_name(world).put_object(Bucket=BUCKET, Key="while-away", Body=b"new")
    wait_for(lambda: "while-away" in world.eu.keys(), "it is replicated back", 120, 0.2)
    ctl(world.node, f"traffic undo {EU} --yes")
    wait_for(lambda: world.node.addresses(NAME) == [world.eu.address], "the name is back")


def test_the_report_of_a_drill_has_the_measured_lag(world):
    catches_up(world)
    wait_idle(world.node)
    report = drill_world.end(world.node, drill_world.begin(world.node, "monthly"), "PASS")
    print(ctl(world.node, "drill report monthly"))
    row, = (m for m in report["measures"] if m["what"] == "uploads: replication lag")
    assert 0 < row["actual"] <= row["target"] == 300000


def test_replication_that_has_stopped_blocks_the_move_of_an_idle_bucket(world):
    catches_up(world)
    world.sync.kill()
    is_refused(world)
    world.sync.start()
    catches_up(world)


def test_one_skipped_object_blocks_the_move_although_later_ones_arrive(world):
    catches_up(world)
    world.eu.s3.put_object(Bucket=BUCKET, Key=SKIPPED, Body=b"x")
    world.eu.s3.put_object(Bucket=BUCKET, Key="later", Body=b"x")
    wait_for(lambda: "later" in world.us.keys(), "the later object is replicated", 120, 0.2)
    wait_for(lambda: SKIPPED in world.lag.said().splitlines()[-1], "s3-lag names the object", 60, 0.2)
    is_refused(world)
    world.eu.s3.delete_object(Bucket=BUCKET, Key=SKIPPED)
    catches_up(world)


def test_a_lost_server_loses_the_name_without_the_gate_and_gets_it_back_by_hand(world):
    catches_up(world)
    world.eu.kill()
    world.sync.kill()  # left running without its target, it was seen never to deliver an object
    wait_for(lambda: world.node.addresses(NAME) == [world.us.address], "the health check moves the name", 60, 0.2)
    by_name(world).put_object(Bucket=BUCKET, Key="during-the-outage", Body=b"x")
    wait_for(lambda: "nothing was pushed" in world.lag.said().splitlines()[-1], "s3-lag has no value", 60, 0.2)
    world.eu.start().wait_ready()
    world.sync.start()
    wait_for(lambda: world.node.get("/pools/s3/endpoints/s3-eu").item["health"] == "up", "the server is healthy again", 60, 0.2)
    assert world.node.addresses(NAME) == [world.us.address]
    catches_up(world)
    assert "during-the-outage" in world.eu.keys()
    ctl(world.node, "endpoint resume s3/s3-eu")
    wait_for(lambda: world.node.addresses(NAME) == [world.eu.address], "the name is back", 60, 0.2)
