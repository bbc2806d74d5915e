# SPDX-License-Identifier: Apache-2.0
"""Puts the clusters of the end-to-end tests on the network of the WAN bed, for the benchmarks of Redis, kv and drills."""
import os
import sys

import common

os.environ["GTM_BUILD"] = str(common.BUILD)
sys.path.insert(0, str(common.ROOT / "tests" / "e2e" / "harness"))

from cluster_harness import REGIONS, OverWan  # noqa: E402
from netns_harness import Wan, etcd_timers  # noqa: E402


def require_root():
    if os.geteuid() != 0:
        raise common.Unable("needs root, for network namespaces")


def trips(options):
    return "round trips of " + "/".join(f"{ms:g}" for ms in options.round_trips) + " ms"


def place(stack, options):
    """The benchmark itself reaches every region without delay, like a client beside each server."""
    wan = stack.enter_context(Wan(REGIONS))
    wan.spread(options.round_trips, options.loss, options.mbit)
    return OverWan(wan, (*etcd_timers(options.round_trips), *options.etcd_flags.split()))
