# SPDX-License-Identifier: Apache-2.0
"""Three nodes on the WAN bed: how soon a drain and a verdict show at each node's status endpoints.

Every node is asked in turn by DNS, by HTTP and by agent-check. A node's DNS answer changes when the drain or the verdict reaches it, so
the time behind that answer is what the status endpoints add. The time from the command also holds etcd's commit and the distance.
"""
import contextlib
import time
from concurrent.futures import ThreadPoolExecutor

import common
import far

BAR_MS = 50
PATH = "serves/www/us-east"
WAYS = ("DNS", "HTTP", "agent-check")


def watch(world, serves):
    """{(node, way): the time of its first answer that says so}"""
    from status_world import agent, code  # pylint: disable=import-outside-toplevel
    ways = {"DNS": lambda n: n.answers("first.example.com") == [world.place.web("us-east")], "HTTP": lambda n: code(n, PATH) == 200,
            "agent-check": lambda n: agent(n, PATH).startswith("up ready")}
    seen, end = {}, time.monotonic() + 30
    while len(seen) < len(ways) * len(world.nodes):
        if time.monotonic() > end:
            raise common.Unable(f"only these have followed within 30 s: {sorted(seen)}")
        for node in world.nodes:
            for way, ask in ways.items():
                if (node.name, way) not in seen and ask(node) == serves:
                    seen[node.name, way] = time.monotonic()
    return seen


def one_round(world, event, giver):
    """Milliseconds at the slowest node: from the event to each way, and the most that a status endpoint was behind DNS."""
    from status_world import override  # pylint: disable=import-outside-toplevel

    def change(away):
        if event == "drain":
            override(giver, "us-east", "drain" if away else "auto")
        else:
            world.webs["us-east"].set("stopped" if away else "ok")

    with ThreadPoolExecutor(1) as pool:
        began = time.monotonic()
        changing = pool.submit(change, True)
        seen = watch(world, False)
        changing.result()
    change(False)
    watch(world, True)
    world.wait_healthy()
    return [*(1000 * (max(seen[n.name, way] for n in world.nodes) - began) for way in WAYS),
            1000 * max(0, *(at - seen[node, "DNS"] for (node, _), at in seen.items()))]


def run(options, report, _scratch, _net):
    from cluster_harness import Cluster  # pylint: disable=import-outside-toplevel
    from harness import cluster  # pylint: disable=import-outside-toplevel
    from status_world import equip  # pylint: disable=import-outside-toplevel
    far.require_root()
    rows = []
    with contextlib.ExitStack() as stack:
        world = Cluster(nodes=1, place=far.place(stack, options))
        for node in world.nodes:
            equip(node, dns=True)
        stack.enter_context(world)
        text = cluster(addresses=[world.place.web(r) for r in world.regions])
        world.apply(text.replace("interval: 200ms", "interval: 1s"))
        world.wait_healthy()
        for event in ("drain", "verdict"):
            rounds = [one_round(world, event, world.nodes[i % 3]) for i in range(options.failover_rounds)]
            spreads = [common.spread(times) for times in zip(*rounds)]
            rows.append([event, len(rounds), *(f"{s['median']:.0f} / {s['max']:.0f}" for s in spreads)])
            report.json(bench="status", event=event, rounds=len(rounds), **dict(zip(("dns_ms", "http_ms", "agent_ms", "behind_ms"), spreads)))
            bars = {"reaches a node": spreads[3]["max"]}
            if event == "drain" and not any(options.round_trips):
                bars["is commanded"] = max(spreads[1]["max"], spreads[2]["max"])
            for what, worst in bars.items():
                report.bar(f"a {event} {what} → status endpoints", f"{worst:.0f} ms", worst <= BAR_MS, f"≤ {BAR_MS} ms")
    report.table(f"From the command, or the server's death, to the slowest node, with {far.trips(options)}; ms, median / max",
                 ["", "rounds", *WAYS, "behind the node's DNS"], rows)
