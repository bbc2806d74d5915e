# SPDX-License-Identifier: Apache-2.0
"""The harness itself: what a missed deadline shows."""
import signal

import pytest

from harness import ZONE, Deadline, cluster, gtmd, wait_for


def test_a_missed_deadline_shows_whether_gtmd_is_at_work():
    def evidence():
        with pytest.raises(Deadline, match="never\nit is 3") as missed:
            wait_for(lambda: False, "never", 0, shown=lambda: "it is 3")
        return missed.value.__notes__[0]

    with gtmd(cluster(), zones={"example.com.zone": ZONE}) as node:
        assert "its control loop answers" in (said := evidence()) and '"Started"' in said
        node.process.send_signal(signal.SIGSTOP)
        try:
            wait_for(lambda: f"{node.process.pid} gtmd T" in evidence(), "it is seen as stopped")
        finally:
            node.process.send_signal(signal.SIGCONT)
        node.stop()
        node.process = node.spawn("--config", "missing.yaml")
        code = node.process.wait()
        assert f"has ended with exit code {code}:" in evidence() and "missing.yaml" in evidence() and node.stop() > 0
