# SPDX-License-Identifier: Apache-2.0
"""One fault a minute on a shop (wan_shop.py), and what its users have seen. The seed decides the faults, whatever manages the shop."""
import collections
import concurrent.futures
import contextlib
import itertools
import math
import random
import signal
import time

from wan_bed import ALL, NAMES, PATIENCE_S, address, others

PERIOD_S = 60
LASTS_S = (15, 45)
STALL_S = (1, 2.5)
LOSS_PERCENT = 5
SLOW_MS = 1000
SLOW_DISK_MS = 1500
GRAY = ("errors", "slowness", "slow-disk")
HARMS = [*itertools.product(("kill", "freeze", "cut"), ("proxy", "primary", "node", "etcd member", "region")),
         *itertools.product(("kill", "freeze"), ("application", "agent"))]
KINDS = [f"{verb}-{part.split()[0]}" for verb, part in HARMS] + ["stalls", "loss", "switchover", "drill", "configuration", *GRAY]
LOSSES = "losses"  # of the primary's region, each region in turn; only by name
Fault = collections.namedtuple("Fault", "kind away lasts_s seed")  # away: 0 for the primary's region, else which of the other two
Minute = collections.namedtuple("Minute", "fault region primary began whole refusal")


def plan(seed, minutes, kinds=KINDS, upgrade=False):
    """Every kind comes once before any comes again. Half of the faults are in the primary's region."""
    chance, order = random.Random(seed), ["upgrade"] * upgrade
    if LOSSES in kinds:
        return [Fault(LOSSES, 0, LASTS_S[0] + chance.random(), 0) for _ in range(minutes)]
    while len(order) < minutes:
        order += chance.sample(kinds, len(kinds))
    return [Fault(kind, 0 if kind.endswith(("primary", "disk")) else chance.choice((0, 0, 1, 2)), chance.uniform(*LASTS_S), chance.random())
            for kind in order[:minutes]]


def aim(fault, primary, standbys):
    """A fault takes no majority: while a member is not back, it hits that member's region."""
    missing = [r for r in others(primary) if r not in standbys]
    return missing[0] if missing else [primary, *others(primary)][fault.away]


class Faults:
    """Each method is a context, at whose end the fault is taken away. What the shop has to repair after that is its own matter."""

    def __init__(self, shop, operator):
        self.shop, self.operator, self.commands = shop, operator, []

    def begin(self, fault, region, primary):
        if fault.kind not in KINDS[:len(HARMS)]:
            return getattr(self, fault.kind.replace("-", "_"))(fault, region, primary)
        verb, part = HARMS[KINDS.index(fault.kind)]
        if part != "region" and part not in self.shop.parts:
            return contextlib.nullcontext()
        assert part == "primary" or self.shop.pids_of(region, part), f"no {part} runs in {NAMES[region]}"  # a member may be rejoining
        return getattr(self, verb)(region, part)

    @contextlib.contextmanager
    def kill(self, region, part):
        if part == "region":
            self.shop.lose_region(region)
            yield
            self.shop.wan.heal()
            self.shop.start_region(region)
        else:
            self.shop.kill(self.shop.pids_of(region, part))
            yield
            self.shop.start_part(region, part)

    @contextlib.contextmanager
    def losses(self, _, region, __):
        with self.kill(region, "region"):
            yield
        primary, following = self.shop.wait_whole(), (region + 1) % len(ALL)
        if primary != following:
            self.shop.prepare_switch(primary, following)
            self.shop.switch(primary, following)

    @contextlib.contextmanager
    def freeze(self, region, part):
        for _ in range(2):  # also what was started meanwhile
            self.shop.signal(self.shop.pids_of(region, part), signal.SIGSTOP)
        with self.deposed(region, part):
            yield
        self.shop.signal(self.shop.pids(region), signal.SIGCONT)

    @contextlib.contextmanager
    def cut(self, region, part):
        """The ports of a part drop all packets to their address, also those from its own host."""
        if part == "region":
            self.shop.wan.cut(region)
            with self.shop.aside(region, part):
                yield
            self.shop.reconnect(region)  # and then the users' places
            self.shop.wan.heal()
            return
        ports, at = ", ".join(map(str, self.shop.parts[part].ports)), address(region)
        peers = "tcp sport 2380 drop; " * (part == "etcd member")  # on the connections that it has opened itself
        own = 'meta skuid "gtm" drop; ' * (part == "node")
        self.shop.run(region, "nft", f"table ip cut {{ chain in {{ type filter hook input priority 0; ip daddr {at} th dport {{ {ports} }} drop; "
                      f"{peers}}}; chain out {{ type filter hook output priority 0; ip saddr {at} th sport {{ {ports} }} drop; "
                      f"{peers.replace('sport', 'dport')}{own}}}; }}", user=())
        with self.deposed(region, part):
            yield
        self.shop.run(region, "nft", "delete table ip cut", user=())

    def deposed(self, region, part):
        """A primary's sessions all end while its successor is promoted."""
        return self.shop.aside(region, part) if part == "primary" else contextlib.nullcontext()

    @contextlib.contextmanager
    def stalls(self, fault, region, _):
        chance = random.Random(fault.seed)
        for _ in range(3):
            self.shop.wan.stall(region, chance.uniform(*STALL_S))
            time.sleep(LASTS_S[0] / 3)
        yield

    @contextlib.contextmanager
    def loss(self, _, region, __):
        for other in set(self.shop.sites) - {region}:
            self.shop.wan.set(region, other, loss_ppm=LOSS_PERCENT * 1e4)
            self.shop.wan.set(other, region, loss_ppm=LOSS_PERCENT * 1e4)
        yield
        self.shop.wan.set_all(loss_ppm=self.shop.setup.loss_percent * 1e4)

    @contextlib.contextmanager
    def errors(self, fault, region, _):
        self.shop.impair(region, fault.kind)
        yield
        self.shop.impair(region, "")

    slowness = errors

    @contextlib.contextmanager
    def slow_disk(self, _, region, __):
        self.shop.slow_down_disk(region, SLOW_DISK_MS)
        yield
        self.shop.slow_down_disk(region, 0)

    def command(self, work, *args):
        """The next fault does not wait for it."""
        self.commands.append(self.operator.submit(work, *args))
        return contextlib.nullcontext()

    def switchover(self, fault, _, primary):
        return self.command(self.shop.switch, primary, random.Random(fault.seed).choice(others(primary)))

    def drill(self, *_):
        return self.command(self.shop.drill)

    def upgrade(self, *_):
        return self.command(self.shop.upgrade)

    @contextlib.contextmanager
    def configuration(self, fault, *_):
        self.command(self.shop.misconfigure, random.Random(fault.seed))
        yield
        self.command(self.shop.restore_configuration)


def play(shop, faults, say):
    """Returns the minutes. Their `refusal` is what a command has said that was refused or has failed."""
    minutes, began = [], time.time()
    with concurrent.futures.ThreadPoolExecutor(len(faults) + 1) as operator:
        for number, fault in enumerate(faults, 1):
            primary, standbys = shop.primary()
            region, acts, at = aim(fault, primary, standbys), Faults(shop, operator), time.time()
            say(f"minute {number} at {time.strftime('%T', time.gmtime(at))}: {fault.kind} in {NAMES[region]} for {fault.lasts_s:.0f} s; "
                f"the primary is in {NAMES[primary]}, with {len(standbys)} standbys")
            minutes.append((Minute(fault, region, primary, at, len(standbys) == len(ALL) - 1, ""), acts.commands))
            with acts.begin(fault, region, primary):
                time.sleep(max(0.0, at + fault.lasts_s - time.time()))
            time.sleep(max(0.0, began + number * PERIOD_S - time.time()))
        shop.stop_users()
        return [minute._replace(refusal=" ".join(" ".join(str(command.exception(5 * PATIENCE_S) or "") for command in commands).split())[:300])
                for minute, commands in minutes]


def tally(requests):
    """A failed request counts with the time after which it was given up. A second is slow if a request that was due in it was."""
    times = sorted(request.ms for request in requests)
    return {"requests": len(requests), "failed": sum(not request.ok for request in requests),
            "first_try": sum(request.ok and "," not in request.tries for request in requests),
            "slow_s": len({int(request.due) for request in requests if request.ms > SLOW_MS}),
            **{f"p{p:g}_ms": times[math.ceil(len(times) * p / 100) - 1] for p in (50, 99, 99.9, 99.99, 100)}}


def safety(requests, orders):
    """orders: how often each id was applied."""
    return {"twice": sum(count > 1 for count in orders.values()), "lost": sum(request.ok and not orders[request.id] for request in requests)}
