# SPDX-License-Identifier: Apache-2.0
"""What tests of a node's start share: a node of a cluster that has served two revisions and has both on disk."""
import contextlib
import signal

from bad_store import World, complains, problem, seen_up
from harness import ZONE, cluster, wait_for

LAST = "last.example.com"  # the last line of the zone: half a file is without it
OLD, NOW = "192.0.2.1", "192.0.2.2"
REV = "rev-0000000002"


class Saved(World):
    """One node that has two revisions: LAST is OLD in the first, NOW in the second."""

    def __init__(self, **kw):
        super().__init__(**kw)
        self.whole = True  # fit for the next test
        self.intent = self.node.dir / "data" / "intent"

    def apply_last(self, last):
        text = cluster(addresses=[self.place.web("us-east")], regions=("us-east",), extra="health: {vantages: [us-east]}\n")
        self.apply(text, zones={"example.com.zone": ZONE + f"last IN A {last}\n"})

    def apply_both(self):
        self.apply_last(OLD)
        self.apply_last(NOW)
        self.wait_leader()
        wait_for(lambda: (self.intent / "current").readlink().name == REV, "the second is in force")
        copy = self.node.dir / "data" / "cluster.jsonl"
        wait_for(lambda: copy.exists() and "intent/rev/0000000002" in copy.read_text(), "the store is saved with the second")

    def damage(self, fn):
        self.whole = False
        self.node.kill()
        fn(self.intent)

    @contextlib.contextmanager
    def away(self):
        """etcd does not answer."""
        self.etcd.members[0].signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.etcd.members[0].signal(signal.SIGCONT)

    def starts(self, *want):
        """The first answer is one of these, and none that comes later is another until it is the last of them."""
        self.node.spawn_only()
        wait_for(self.node.up, "it is up")

        def is_last():
            got = self.node.answers(LAST)  # None: it does not answer yet
            assert got is None or got in want, f"{got}, not {want}"
            return got == want[-1]
        wait_for(is_last, f"it answers {want[-1]}", every_s=0.002)

    def works_alone(self, *why):
        """It starts and goes on as if etcd were away, its own checks too, and says why."""
        self.starts([NOW])
        complains(self.node, "StoreAway", *why, log=False)
        wait_for(lambda: self.node.mode() == "isolated", "it has given up on etcd")
        assert self.node.answers(LAST) == [NOW]
        self.webs["us-east"].set("stopped")
        wait_for(lambda: not seen_up(self.node), "its own check sees it")
        self.webs["us-east"].set("ok")
        complains(self.node, "StoreAway", *why, log=False)

    def whole_again(self):
        """Served, and on disk as it should be: a start without etcd has nothing to mend."""
        wait_for(lambda: self.node.mode() in ("follow", "lead"), "it follows", deadline_s=60)
        wait_for(lambda: self.node.answers(LAST) == [NOW], "it answers by the newest")
        self.wait_same_intent()
        assert problem(self.node, "IntentDamaged") is None and problem(self.node, "IntentNotServed") is None
        assert self.node.stop() == 0, "a clean end (sanitizers report leaks there)"
        code, text = self.node.run("--check", "--config", "node.yaml")
        assert code == 0, text
        self.node.spawn_only()
        wait_for(self.node.up, "it is up")
        self.whole = True


class Shared:
    """One world for the tests of a file; one that a failed test left is not given to the next."""

    def __init__(self, stack, make):
        self.stack, self.make, self.world = stack, make, None

    def get(self):
        if self.world is None or not self.world.whole:
            self.stack.close()
            self.world = self.stack.enter_context(self.make())
        return self.world
