# SPDX-License-Identifier: Apache-2.0
"""Somebody sets the machine's clock: copies of zones neither age by it nor stop being refreshed."""
import contextlib

from clocks import own_clock, set_clock
from harness import managed, wait_for
from primaries import SECRET, Liar, intent, serial
from single_node import ZONES, gtmd_at

YEAR_S = 365 * 86400


def test_the_clock_is_set():
    liar = Liar("honest")
    liar.start()
    with contextlib.closing(liar), managed(gtmd_at(1, intent(["a.test."], [liar.address], key=""), {**ZONES, "transfer.key": SECRET})) as node:
        own_clock(node).start()
        wait_for(lambda: serial(node, "a.test") == 5, "it has come")
        refreshed = node.get("/zones/a.test").item["refreshed"]
        for number, years in ((6, -1), (7, 1), (8, 0)):
            set_clock(node, years * YEAR_S)
            liar.number = number
            wait_for(lambda n=number: serial(node, "a.test") == n, f"refreshed when it is {years} years later")
            if years:
                assert node.get("/zones/a.test").item["refreshed"][:4] != refreshed[:4], "the clock was not set"
            assert "SERVFAIL" not in node.log_text(), "it expired"
