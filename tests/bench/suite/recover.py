# SPDX-License-Identifier: Apache-2.0
"""From the start of `gtmctl store recover` until every node follows the new etcd.

Three gtmd and three members of etcd on loopback. The node that is asked has missed the last order and has lost the files of the intent,
so that keys and files all come from another node.
"""
import base64
import json
import os
import shutil
import sys
import time

import common
from common import BUILD, ROOT

os.environ["GTM_BUILD"] = str(BUILD)
sys.path.insert(0, str(ROOT / "tests" / "e2e" / "harness"))

BAR_S = 300.0
SIZES = (("usual", 2000, 20000), ("ten times", 20000, 200000))  # keys of 1 KiB, and records of a zone


def fill(world, keys, records):
    from harness import ZONE  # pylint: disable=import-outside-toplevel
    zone = ZONE + "".join(f"host-{n} 300 IN A 10.{n >> 16}.{n >> 8 & 255}.{n & 255}\n" for n in range(records))
    world.apply(zones={"example.com.zone": zone}, args=("--timeout", "55s"))
    value = base64.b64encode(json.dumps({"v": 1, "text": "x" * 1000}).encode()).decode()
    for first in range(0, keys, 100):
        puts = [{"request_put": {"key": base64.b64encode(f"/gtm/v1/cool/filler-{n}".encode()).decode(), "value": value}}
                for n in range(first, first + 100)]
        world.etcd.members[0].post("/v3/kv/txn", {"success": puts})


def one_loss(w, world, n):
    asked, other = world.nodes[:2]
    asked.stop()
    ran = other.ctl("region", "undrain" if n % 2 else "drain", "ap-south", "--yes", "--reason", "news")
    if ran.code:
        raise common.Unable(ran.err)
    w.start_empty(world.etcd)
    w.restart(asked)
    shutil.rmtree(asked.dir / "data" / "intent" / "blobs", ignore_errors=True)
    began = time.monotonic()
    ran = w.try_recover(asked)
    if ran.code:
        raise common.Unable(ran.err)
    w.wait_following(world)
    return time.monotonic() - began


def run(options, report, _scratch, _net):
    import recover_world  # pylint: disable=import-outside-toplevel
    rows = []
    for name, keys, records in SIZES:
        with recover_world.listening_cluster() as world:
            fill(world, keys, records)
            took = [one_loss(recover_world, world, n) for n in range(options.failover_rounds)]
            if len(world.etcd.keys("cool/filler-")) != keys:
                raise common.Unable("keys were lost")
        report.json(bench="recover", size=name, keys=keys, records=records, median_s=common.percentile(took, 50), max_s=max(took))
        rows.append((name, keys, records, f"{common.percentile(took, 50):.1f} s", f"{max(took):.1f} s"))
    report.table("store recover → every node follows", ("store", "keys of 1 KiB", "records", "median", "slowest"), rows)
    report.bar("store recover, ten times the usual size", f"{max(took):.1f} s", max(took) <= BAR_S, f"≤ {BAR_S:.0f} s")
