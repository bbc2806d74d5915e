# SPDX-License-Identifier: Apache-2.0
"""Six gtmd on loopback with mutual TLS, and no etcd: from `gtmctl region drain --emergency` until every node that runs answers
without the region, and until the command has ended.

all     every node runs
hung    one is stopped by a signal, so the command waits for it; then from its waking to its own new answer
late    one is dead; then from its start to its own new answer
"""
import signal
import time
from concurrent.futures import ThreadPoolExecutor

import common
from cluster import Watcher

BAR_S = 10.0


def command(node, verb, want):
    ran = node.ctl("region", verb, "us-east", "--emergency", "--yes")
    if ran.code != want:
        raise common.Unable(f"region {verb} --emergency ended with {ran.code}: {ran.err}")
    return time.time()


def one_round(c, giver, how):
    """Seconds until all answer anew, until the command has ended, and until the one that was away does."""
    away = None if how == "all" else c.nodes[-1]
    elsewhere = c.place.web("eu-west")
    if away:
        away.signal(signal.SIGSTOP) if how == "hung" else away.kill()
    with ThreadPoolExecutor(1) as pool:
        began = time.time()
        ended = pool.submit(command, giver, "drain", 9 if away else 0)
        times = [max(Watcher(n for n in c.nodes if n is not away).until(elsewhere).values()) - began, ended.result() - began]
    if away:
        began = time.time()
        away.signal(signal.SIGCONT) if how == "hung" else away.spawn_only()
        times.append(Watcher([away]).until(elsewhere)[away.name] - began)
    command(giver, "undrain", 0)
    Watcher(c.nodes).until(c.place.web("us-east"))
    return times


def run(options, report, scratch, net):  # pylint: disable=unused-argument
    from certs import API_PORT, Certs  # pylint: disable=import-outside-toplevel
    from cluster_harness import Cluster  # pylint: disable=import-outside-toplevel
    certs, c, rows = Certs(scratch), Cluster(nodes=2), []
    for node in c.nodes:
        cert, key = certs.node(node.region, node.name)
        node.write("node.yaml", node.node_text.replace(
            "api: {", f'api: {{listen: "{node.address}:{API_PORT}", tls: {{ca: {certs.ca}, cert: {cert}, key: {key}}}, '))
    with c:
        c.apply()
        c.wait_healthy()
        copy = c.nodes[-1].dir / "data" / "cluster.jsonl"
        common.wait_for(lambda: copy.exists() and "verdict/www" in copy.read_text(), "a node could start without etcd")
        for member in c.etcd.members:
            member.kill()
        for how in ("all", "hung", "late"):
            rounds = [one_round(c, c.nodes[i % 5], how) for i in range(options.failover_rounds)]
            spreads = [common.spread(times) for times in zip(*rounds)]
            rows.append([how, len(rounds), *(f"{s['median']:.3f} / {s['max']:.3f}" for s in spreads), *[""] * (3 - len(spreads))])
            report.json(bench="emergency", event=how, rounds=len(rounds), **dict(zip(("answers_s", "command_s", "returned_s"), spreads)))
            worst = max(s["max"] for s in spreads)
            report.bar(f"emergency drain without etcd ({how})", f"{worst:.2f} s", worst <= BAR_S, f"≤ {BAR_S:.0f} s")
    report.table("From region drain --emergency, without etcd; seconds, median / max",
                 ["nodes", "times", "new answer on all that run", "the command has ended", "the one that returns"], rows)
