# SPDX-License-Identifier: Apache-2.0
"""Stalls of a group's primary, for test_groups_stalls.py and the benchmark `stalls`."""
import json
import signal
import time

from cluster_harness import REGIONS
from group_harness import GROUP
from group_servers import send, signal_family

KINDS = ("server", "host", "region", "network")


def stall(group, host, kind, seconds):
    """Freezes the server, its host or its region, or drops every packet to and from the region (over a WAN only).
    Returns how long that took, which on a busy machine is longer than was asked for."""
    # Listing processes takes long on a busy machine, so that is done before the stall.
    pids = signal_family(host.pid(), signal.SIGCONT) if kind != "network" else []
    if kind in ("host", "region"):
        pids = signal_family(host.agent.process.pid, signal.SIGCONT) + pids
    parts = [*group.world.region(host.region), group.etcd.members[REGIONS.index(host.region)]] if kind == "region" else []

    def hold(on):
        signum = signal.SIGSTOP if on else signal.SIGCONT
        send(pids, signum)
        for part in parts:
            part.signal(signum)
        if kind == "network" and on:
            group.wan.cut(host.region)
        elif kind == "network":
            group.wan.heal()
    began = time.monotonic()
    hold(True)
    try:
        time.sleep(max(0.0, began + seconds - time.monotonic()))  # the fault itself
    finally:
        hold(False)
    return time.monotonic() - began


def doubted(group, epoch):
    votes = group.etcd.ctl("get", f"/gtm/v1/group/{GROUP}/seen/", "--prefix", "--print-value-only", check=False)
    return any(vote["down"] and vote["epoch"] == epoch for vote in map(json.loads, votes.splitlines()))


def settle(group, writer):
    """Until no region says that the primary is down, and writes go on; returns the primary."""
    writer.wait()
    group.wait(lambda g: not doubted(group, g["epoch"]), "every region reaches the primary")
    return group.wait_whole()
