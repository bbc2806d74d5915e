# SPDX-License-Identifier: Apache-2.0
"""One round of each event of drills.py, in a world of drills_cluster.py. Each returns what it measured, and leaves the drill ended."""
import contextlib
import datetime
import http.client
import os
import signal
import sys
import threading
import time

import common
import harness
from cluster import NAME
from drills_cluster import DEMO, NEIGHBOUR, Since

sys.path.append(str(DEMO))
from client import Client  # noqa: E402

HANG_S = 0.7
DEAD_S = 3  # at least: an order that was on its way has arrived by then
GONE_S = 150
SPREAD_S = {("switchover", "leave"): 0.6, ("switchover", "return"): 0.6, ("fault", "leave"): 1}  # the writer moves; the loss is detected


def drain(w, _job, _draw):
    with Client(NAME, [(n.address, harness.DNS_PORT) for n in w.c.nodes], harness.WEB_PORT, [f"198.18.{i}.0" for i in range(6)]) as client:
        report = w.end(w.begin(w.c.wait_leader(), "drain", 4))
        requests = client.stop()
    if not report["scouts"] or not client.regions[NEIGHBOUR]:
        raise common.Unable(f"nobody has left: {report['outcome']}: {report['verdict']}; the client: {dict(client.regions)}")
    return {"scouts_requests": report["scouts"]["requests"], "scouts_failed": report["scouts"]["failed"],
            "client_requests": requests, "client_failed": len(client.errors), "outcome": report["outcome"]}


def one_after_the_other(address, over, failures):
    while not over.wait(0.1):
        with contextlib.closing(http.client.HTTPConnection(address, harness.WEB_PORT, timeout=2)) as connection:
            try:
                connection.request("GET", "/")
                connection.getresponse().read()
            except (OSError, http.client.HTTPException) as error:
                failures.append(error)


def hang(w, _job, draw):
    with w.journal() as reach:
        operation = w.begin(w.c.wait_leader(), "drain", 4)
        reach(operation, "soak")
    over, failures, pid = threading.Event(), [], w.c.webs[NEIGHBOUR].process.pid
    peer = threading.Thread(target=one_after_the_other, args=(w.c.place.web(NEIGHBOUR), over, failures), daemon=True)
    peer.start()
    try:
        time.sleep(1.5 + draw.random() / 4)  # the TTL; then any moment between two requests
        os.kill(pid, signal.SIGSTOP)
        began = time.monotonic()
        time.sleep(HANG_S)
        true_ms = (time.monotonic() - began) * 1000
        os.kill(pid, signal.SIGCONT)
        report = w.end(operation)
    finally:
        over.set()
        peer.join()
    if report["outcome"] != "PASS":
        raise common.Unable(f"{report['outcome']}: {report['verdict']}")
    outage = report["scouts"]["outage_ms"]
    return {"true_ms": true_ms, "from_ms": outage["from"], "to_ms": outage["to"], "peer_failed": len(failures)}


def come_to(w, job, draw):
    """A run at the job's step, its owner, and another node. A precheck is over in milliseconds, so there the owner stands still."""
    owner = w.c.wait_leader()
    other = draw.choice([node for node in w.c.nodes if node is not owner])
    copies = job.level == "isolated" and job.step == "leave"
    with w.journal() as reach:
        if job.step == "precheck":
            owner.signal(signal.SIGSTOP)
        operation = w.begin(other, "held" if copies else job.level, job.duration_s)
        reach(operation, job.step)
        if job.late and job.level == "switchover" and job.step in ("leave", "return"):
            reach(operation)
    if job.late and job.step == "leave":
        common.wait_for(w.copies if copies else w.orders, "it has acted", every_s=0.01)
    if job.late:
        time.sleep(draw.random() * (2 if job.duration_s or copies else SPREAD_S.get((job.level, job.step), 1 if job.step == "soak" else 0)))
    return operation, owner, other


def step_at(report, when):
    """By the journal; None: the run was over."""
    for step in report["timeline"]:
        if when <= datetime.datetime.fromisoformat(step["ended"] or report["ended"]).timestamp():
            return step["step"]
    return None


def abort(w, job, draw):
    operation, owner, other = come_to(w, job, draw)
    away = job.step != "precheck" and not w.users_home()
    began = time.time()
    reply = (other if job.step == "precheck" else draw.choice(w.c.nodes)).post("/drills/abort", {"reason": "benchmark"})
    owner.signal(signal.SIGCONT)
    with Since(began, w.users_home, 0.02, was_good=not away) as back:
        report = w.end(operation)
    return {"step": step_at(report, began), "took_s": back.took_s, "end_s": time.time() - began, "outcome": report["outcome"],
            "verdict": report["verdict"], "refused": None if reply.status == 202 else reply.body,
            **({"warnings": w.warnings()} if back.took_s is None or back.took_s > 2 else {})}


def killed(w, job, draw):
    operation, owner, _ = come_to(w, job, draw)
    began = time.time()
    w.kill(owner)
    # A ledger stands for the same time in a short drill as in a long one, so only the long one waits for it.
    with Since(began, lambda: w.users_home() and not (w.orders() or w.copies() or job.duration_s and w.ledger()), 0.25) as back:
        time.sleep(DEAD_S)
        with contextlib.suppress(common.Unable):
            common.wait_for(lambda: back.took_s is not None, "its orders are gone", GONE_S, 0.1)
    w.revive(owner)
    if (job.level, job.step, job.late) == ("isolated", "leave", False):  # it goes on if it had ordered nothing yet, and its check never ends
        common.wait_for(lambda: w.report(operation).get("ended") or owner.post("/drills/abort", {"reason": "benchmark"}).status == 202, "an abort")
    report = w.end(operation)
    return {"step": step_at(report, began), "took_s": back.took_s, "outcome": report["outcome"], "verdict": report["verdict"]}


EVENTS = {"drill-drain": drain, "drill-hang": hang, "drill-abort": abort, "drill-killed": killed}
