# SPDX-License-Identifier: Apache-2.0
"""What the tests of restarts share."""
import itertools

from group_harness import GROUP

GAP_S = 5  # a quiet machine needs less than 1 s, which the tests print; a lost handover takes far longer


def gap_is_short(writer, what):
    """Of a writer of any driver."""
    writer.wait()
    times = [getattr(ack, "at", ack[1]) for ack in writer.acks]
    gap_s = max(b - a for a, b in itertools.pairwise(times))
    print(f"\n{what}: writes stopped for {gap_s:.2f} s")
    assert gap_s < GAP_S


def restart(group, *options):
    return " ".join(group.order("db", "restart", GROUP, "--yes", *options).split())
