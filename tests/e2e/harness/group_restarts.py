# SPDX-License-Identifier: Apache-2.0
"""What the tests of restarts share."""
import itertools

from group_harness import GROUP, Host
from group_servers import give
from harness import wait_for

HANDS_OVER = "{mode: approve}"
GAP_S = 5  # a quiet machine needs less than 1 s, which the tests print; a lost handover takes far longer


class SystemdHost(Host):
    def __init__(self, *args, **kw):
        super().__init__(*args, **kw)
        self.request = self.dir / "gtm-agent.service"
        self.env = {"GTM_HANDOVER_FILE": str(self.request)}

    def ask(self, word):
        self.request.touch()
        give(self.request).write_text(word + "\n")

    def answer(self):
        return wait_for(lambda: (text := self.request.read_text().strip()) not in ("", "wait", "stop", "remove", "release") and text,
                        f"the agent of {self} answers")

    def power_off(self):
        self.agent.stop()
        self.stop()
        self.request.unlink()


def gap_is_short(writer, what):
    """Of a writer of any driver."""
    writer.wait()
    times = [getattr(ack, "at", ack[1]) for ack in writer.acks]
    gap_s = max(b - a for a, b in itertools.pairwise(times))
    print(f"\n{what}: writes stopped for {gap_s:.2f} s")
    assert gap_s < GAP_S


def restart(group, *options):
    return " ".join(group.order("db", "restart", GROUP, "--yes", *options).split())
