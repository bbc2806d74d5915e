# SPDX-License-Identifier: Apache-2.0
"""A node whose monitors check databases, and what it says of them."""
import contextlib
import shutil

import redis_harness
from group_servers import give
from harness import Gtmd, wait_for

SECRET = "it's a \\ s3cret"
HOSTILE = ["PGHOST=/nowhere", "PGPORT=1", "PGDATABASE=none", "PGSERVICE=none", "PGTZ=none", "PGSSLMODE=verify-full", f"PGPASSWORD={SECRET}",
           "PGOPTIONS=-c none=1", "PGTARGETSESSIONATTRS=standby", "PGCHANNELBINDING=require", "PGSSLMAXPROTOCOLVERSION=TLSv1"]


@contextlib.contextmanager
def watching(monitors, pools=None):
    """monitors: {name: (its other keys, its servers)}. Each has a pool of that name, which never panics unless `pools` has its keys."""
    lines = ["regions: [{name: us-east}]", "monitors:"]
    lines += [f"  - {{name: {name}, interval: 200ms, rise: 1, {keys}}}" for name, (keys, _) in monitors.items()]
    lines += ["pools:"]
    for name, (_, servers) in monitors.items():
        endpoints = ", ".join(f"{{name: e{i}, region: us-east, addresses: [{s.address}]}}" for i, s in enumerate(servers))
        lines += [f"  - {{name: {name}, monitors: [{name}], {(pools or {}).get(name, 'panic: 0')}, endpoints: [{endpoints}]}}"]
    node = Gtmd("\n".join(lines) + "\n", zones={"secret": SECRET + "\n", "owners": redis_harness.PASSWORD, "wrong": "wrong-s3cret"})
    node.prefix = ["env", *HOSTILE]
    with contextlib.closing(node):
        yield node.start()
        assert "s3cret" not in node.log_text() + str([node.get(path).json for path in ("/health", "/config", "/events", "/problems")])
        assert node.stop() == 0


def expect_each(node, monitor, *wanted):
    """Waits until the monitor's endpoints have these results, and a text in their evidence. Each is "RESULT TEXT"."""
    def seen():
        return [(c["result"], c["health"], c["evidence"]) for c in node.get("/health").items if c["monitor"] == monitor]

    def fits():
        return all(w.split()[0] == result and (health == "up") == (result == "ok") and w.partition(" ")[2] in text
                   for w, (result, health, text) in zip(wanted, seen()))
    wait_for(fits, f"{monitor} says {wanted}", every_s=0.1, shown=seen)


def wait_checks(node, monitor, more):
    def count():
        return min(c["checks_total"] for c in node.get("/health").items if c["monitor"] == monitor)
    before = count()
    wait_for(lambda: count() >= before + more, f"{more} more checks are made", every_s=0.1)


def lend(pki, server):
    for name in ("server.pem", "server.key", "ca.pem"):
        shutil.copy(pki.dir / name, server.dir)
        give(server.dir / name)
