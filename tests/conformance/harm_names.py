# SPDX-License-Identifier: Apache-2.0
"""The names that test_harm.py gives orders about."""
from lengths import LONG

ORDERS = 1000 if LONG else 24
# (the name in the intent, what else it needs, the name that is asked for, its types)
KINDS = [("h{}", "types: [A], policy: weighted", "h{}", ["A"]),
         ("h{}", "types: [AAAA], policy: nearest", "h{}", ["AAAA"]),
         ("h{}", "types: [A, HTTPS], policy: two", "h{}", ["A", "HTTPS"]),
         ("h{}", "types: [SRV], port: 1, policy: all", "h{}", ["SRV"]),
         ("h{}", "types: [SVCB], policy: sticky", "h{}", ["SVCB"]),
         ("h{}", "alias: only4", "h{}", ["A"]),
         ("*.h{}", "types: [A], policy: failover", "x.h{}", ["A"]),
         ("a.b.h{}", "types: [A], policy: geo", "a.b.h{}", ["A"])]
NAMES = [f'{{name: "{KINDS[i % len(KINDS)][0].format(i)}", {KINDS[i % len(KINDS)][1]}}}' for i in range(ORDERS)]
