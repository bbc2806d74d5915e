# SPDX-License-Identifier: Apache-2.0
"""A Redis master that is busy is waited for, and one that is replaced while it lives hands its last writes over.
GTM_ROUNDS sets the number of slow commands in the long run."""
import concurrent.futures
import contextlib
import os
import signal
import time

import pytest

from group_harness import AUTO, GROUP
from group_world import attempts, fixture_group, frozen, no_operation, operation, problem  # noqa: F401
from harness import wait_for
from lengths import long
from redis_harness import Client, Refused, redis_group

TERMS = "    on_store_loss: promise\n    targets: {rpo: 10s}\n"
SCRIPT = ("local t = redis.call('TIME') repeat local n = redis.call('TIME') until (n[1] - t[1]) + (n[2] - t[2]) / 1e6 > tonumber(ARGV[1]) "
          "return redis.call('INCR', 'scripts')")


@pytest.fixture(scope="module", name="shared")
def fixture_shared():
    with redis_group(settings="enable-debug-command yes\n") as group:
        group.world.apply(group.intent(more=TERMS))
        yield group


@contextlib.contextmanager
def running(host, *words):
    """Yields the future of the command's answer."""
    with contextlib.closing(Client(host.address, timeout_s=60)) as client, concurrent.futures.ThreadPoolExecutor() as pool:
        yield pool.submit(client, *words)


def test_a_busy_master_is_waited_for(group):
    master = group.primary()
    with no_operation(group):
        with running(master, "DEBUG", "SLEEP", 12) as answer:
            assert problem(group, "PrimaryBusy")["severity"] == "warning"
            assert "failover.busy_timeout" in group.ctl("failover", "why", GROUP).out
        assert answer.result() == "OK" and group.wait_whole() is master


@long
def test_no_failover_in_many_slow_commands(group):
    """Most of them sleep, which blocks the server as work does. Beyond 5 s a script makes it answer BUSY."""
    master, rounds = group.primary(), int(os.environ.get("GTM_ROUNDS", 20))
    commands = {0: ("EVAL", SCRIPT, 0, 10), 5: ("DEBUG", "SLEEP", 10), 10: ("DEBUG", "SLEEP", 4), 15: ("EVAL", SCRIPT, 0, 2),
                20: ("DEBUG", "SLEEP", 3), 25: ("DEBUG", "SLEEP", 6), 30: ("DEBUG", "SLEEP", 3.5), 35: ("DEBUG", "RELOAD")}
    with no_operation(group), contextlib.closing(Client(master.address, timeout_s=60)) as client:
        for n in range(rounds):
            try:
                client(*commands.get(n % 50, ("DEBUG", "SLEEP", (0.2, 0.5, 1, 1.6)[n % 4])))
            except Refused as error:  # after a stall, Redis may count its replicas before it has read their acknowledgements
                assert n and "NOREPLICAS" in str(error)
        assert group.wait_whole() is master
    print(f"0 failovers in {rounds} commands")


@long
def test_a_script_that_never_ends_fails_over_within_the_rpo(group):
    old = group.primary()
    with running(old, "EVAL", SCRIPT, 0, 50):
        problem(group, "PrimaryBusy")  # a configuration that comes only now must not cost the bound on the loss
        group.world.apply(group.intent("{mode: auto, cooldown: 0s, busy_timeout: 12s}", TERMS))
        group.primary(but=old)
        wait_for(lambda: old.process.poll() == -signal.SIGKILL, "its agent has ended it")
    assert operation(group)["automatic"]
    group.world.apply(group.intent(AUTO, TERMS))


def test_a_living_master_hands_its_last_writes_over_in_a_failover(group):
    """The replicas' agents hear of the failover first, and the master goes on acknowledging until its own does."""
    for _ in attempts(group):  # an agent that is silent for longer is not waited for
        old = group.primary()
        with group.writer() as writer:
            writer.wait(old.address)
            epoch, began = group.show()["epoch"], time.monotonic()
            with frozen(old.agent):
                group.order("failover", "run", GROUP, "--force", "--accept-loss", "--yes", "--no-wait")
                group.wait(lambda g, e=epoch: g["epoch"] > e, "the failover has begun")
                count = len(writer.acks)
                wait_for(lambda w=writer, n=count, t=began: len(w.acks) > n + 5 or time.monotonic() > t + 2, "more writes are acknowledged")
            took = time.monotonic() - began
            new = group.primary(but=old)
            writer.wait(new.address)
        if took < 2:
            break
    assert not writer.lost(new)
