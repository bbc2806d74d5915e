# SPDX-License-Identifier: Apache-2.0
"""A short chaos run (tests/e2e/chaos), and proof that each of its checks can go red: a log that violates it does."""
import os
import pathlib
import subprocess
import sys

import pytest

import checks
import faults
from lengths import LONG, long

HERE = pathlib.Path(__file__).resolve().parent
REGIONS = ("us-east", "eu-west", "ap-south")
AT = {"us-east": "10.77.1.11", "eu-west": "10.77.2.11", "ap-south": "10.77.3.11"}
SLACK = 3.0 if os.environ.get("GTM_BUILD", "").endswith(("-asan", "-tsan")) else 1.5  # a test's machine is busy


def at(t, ev, **fields):
    return {"ev": ev, "t": t, **fields}


def answer(t, node, a, q="first.example.com", end=0.01, rcode=0, txt="", source="eu-west"):
    return at(t, "answer", end=None if end is None else t + end, node=node, q=q, rcode=rcode, a=a, txt=txt,
              **{"from": source})


def status(t, node, view, mode="follow", run=1, intent=1):
    return at(t, "status", node=node, run=run, mode=mode, view=view, intent=intent, leader="eu-west-1", asked=t)


def view(t, mod, rev, by="eu-west-1", fence=5):
    return at(t, "view", member=0, mod=mod, rev=rev, by=by, fence=fence)


def cut(t, region, ways=("out", "in")):
    lines = [(region, r) for r in REGIONS if r != region and "out" in ways]
    lines += [(r, region) for r in REGIONS if r != region and "in" in ways]
    return [at(t, "down", what=f"line/{a}/{b}", how="cut") for a, b in lines]


def world(*events):
    """A log of a world with a node in each region in which all went well, and these events."""
    log = [at(0, "node", node=f"{r}-1", region=r, address=AT[r]) for r in REGIONS]
    log += [at(0, "web", region=r, address=AT[r]) for r in REGIONS]
    log += [answer(1 + 0.1 * i, f"{r}-1", [AT["us-east"]]) for i, r in enumerate(REGIONS)]
    log += [status(1, f"{r}-1", 3) for r in REGIONS] + [view(1, 20, 3)]
    log += [at(99, "agreed", after_s=1.0, slack=1), at(99, "recovered", after_s=2.0)]
    log += [at(100, "audit", code=0, text=""), at(100, "exit", node="us-east-1", code=0)]
    for e in events:
        log += e if isinstance(e, list) else [e]
    return log


ALL_DOWN = [at(20, "down", what=f"web/{r}", how="stopped") for r in REGIONS]
US_DOWN = at(20, "down", what="web/us-east", how="stopped")


def poison(how, *dead):
    """Revision 8, from 20 to 30; these nodes die of it at 21."""
    return [at(20, "poison", rev=8, how=how), at(30, "healed")] + [
        e for n in dead for e in (at(21, "died", node=n), at(21, "down", what="node/" + n, how="killed"), at(23, "up", what="node/" + n))]


def rev(t, node, number):
    return answer(t, node, [], q="rev.example.com", txt=str(number))


GOOD = {
    "a canary dies": world(poison("after 400", "us-east-1"), rev(20.8, "us-east-1", 8), answer(22, "us-east-1", [], end=None),
                           rev(22, "eu-west-1", 7), rev(29, "us-east-1", 7)),
    "nothing happened": world(),
    "every server is dead": world(ALL_DOWN, answer(40, "us-east-1", list(AT.values())),
                                  answer(40, "us-east-1", [], q="closed.example.com", rcode=2)),
    "within the bar": world(US_DOWN, answer(25, "eu-west-1", [AT["us-east"]])),
    "after the bar, elsewhere": world(US_DOWN, answer(40, "eu-west-1", [AT["eu-west"]])),
    "a cut node answers its own": world(cut(20, "us-east"), answer(40, "us-east-1", [AT["us-east"]], source="us-east")),
    "lost to the cut": world(cut(20, "us-east"), answer(40, "us-east-1", [], end=None)),
    "lost to the stop": world(at(20, "down", what="node/us-east-1", how="stopped"),
                              answer(40, "us-east-1", [], end=None, source="us-east")),
    "older after a kill": world(answer(19, "us-east-1", [], q="rev.example.com", txt="8"),
                                at(20, "down", what="node/us-east-1", how="killed"), at(22, "up", what="node/us-east-1"),
                                answer(23, "us-east-1", [], q="rev.example.com", txt="7")),
    "a new leader": world(cut(20, "eu-west"), view(27, 30, 4, by="us-east-1", fence=6)),
}
BAD = {
    "empty: no address": world(answer(5, "us-east-1", [])),
    "empty: SERVFAIL": world(answer(5, "us-east-1", [], rcode=2)),
    "empty: fail_closed though servers live": world(US_DOWN, answer(40, "us-east-1", [], q="closed.example.com", rcode=2)),
    "backwards: view": world(status(5, "us-east-1", 2)),
    "backwards: intent": world(status(5, "us-east-1", 3, intent=4), status(6, "us-east-1", 3, intent=3)),
    "backwards: answers": world(answer(5, "us-east-1", [], q="rev.example.com", txt="8"),
                                answer(6, "us-east-1", [], q="rev.example.com", txt="7")),
    "backwards: long ago, after a kill": world(answer(5, "us-east-1", [], q="rev.example.com", txt="8"),
                                               at(20, "down", what="node/us-east-1", how="killed"),
                                               at(22, "up", what="node/us-east-1"),
                                               answer(23, "us-east-1", [], q="rev.example.com", txt="7")),
    "minority: cut off": world(cut(20, "eu-west"), view(25, 30, 4)),
    "minority: one way": world(cut(20, "eu-west", ways=("in",)), view(29, 30, 4)),
    "minority: killed": world(at(20, "down", what="node/eu-west-1", how="killed"), view(25, 30, 4)),
    "minority: two contents": world(view(2, 20, 3, by="us-east-1")),
    "minority: number again": world(view(5, 30, 3, by="us-east-1", fence=6)),
    "minority: older fence": world(view(5, 30, 4, by="us-east-1", fence=4)),
    "dead: server": world(US_DOWN, answer(40, "eu-west-1", [AT["us-east"]])),
    "dead: region": world(cut(20, "us-east"), answer(40, "eu-west-1", [AT["us-east"]])),
    "dead: one way": world(cut(20, "us-east", ways=("out",)), answer(40, "eu-west-1", [AT["us-east"]])),
    "dead: seen by a node that is alone": world(cut(50, "ap-south"), answer(70, "ap-south-1", [AT["us-east"]])),
    "dead: without etcd": world([at(20, "down", what=f"etcd/{i}", how="killed") for i in range(2)], US_DOWN,
                                answer(40, "eu-west-1", [AT["us-east"]])),
    "dead: etcd is full": world(at(20, "down", what="space", how="full"), US_DOWN, answer(40, "eu-west-1", [AT["us-east"]])),
    "agreement: late": world(at(98, "agreed", after_s=6.0, slack=1)),
    "agreement: never": world(at(98, "agreed", after_s=None, slack=1)),
    "agreement: not well": world(at(98, "recovered", after_s=None)),
    "lost: a question": world(answer(5, "eu-west-1", [], end=None)),
    "lost: a cut elsewhere": world(cut(20, "us-east"), answer(40, "ap-south-1", [], end=None)),
    "poisoned: a crash ends a node": world(poison("crash", "us-east-1")),
    "poisoned: everywhere": world(poison("after 400"), [rev(21, f"{r}-1", 8) for r in REGIONS]),
    "poisoned: again and again": world(poison("after 400", *["us-east-1"] * 3)),
    "poisoned: it stays": world(poison("after 400"), rev(31, "us-east-1", 8)),
    "poisoned: nobody answers": world(poison("after 400", "us-east-1"), answer(22, "us-east-1", [], end=None)),
    "ends: crash": world(at(100, "exit", node="eu-west-1", code=-6)),
    "ends: words": world(at(100, "said", node="eu-west-1", text="out of memory")),
    "ends: audit": world(at(100, "audit", code=1, text="broken at 7")),
    "ends: no audit": [e for e in world() if e["ev"] != "audit"],
    "ends: the run": world(at(100, "broken", what="x")),
}


@pytest.mark.parametrize("name", GOOD)
def test_a_good_log_passes(name):
    assert checks.check(GOOD[name]) == []


@pytest.mark.parametrize("name", BAD)
def test_a_log_that_violates_is_red(name):
    found = checks.check(BAD[name])
    assert found and {f.split(":")[0] for f in found} == {name.split(":")[0]}, found


def test_the_seed_draws_the_faults():
    def drawn(seed):
        return [repr(plan) for plan, _ in zip(faults.episodes(seed), range(20))]
    assert drawn(5) == drawn(5) != drawn(6)
    kinds = {f.kind for plan, _ in zip(faults.episodes(7), range(300)) for _, f in plan[0]}
    assert kinds == set(faults.KINDS), "every kind is drawn"


def test_a_short_run():
    run("--seed", "3", "--seconds", "45" if LONG else "25")


@long
@pytest.mark.parametrize("kind, seed", [("blackout", "1"), ("poison", "1"), ("poison", "2")], ids=["blackout", "crash", "later"])
def test_every_episode_has(kind, seed):
    run("--seed", seed, "--seconds", "22", "--always", kind)


def run(*args):
    done = subprocess.run([sys.executable, str(HERE / "run"), *args, "--slack", str(SLACK)],
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=170, check=False)
    if done.returncode == 77:
        pytest.skip(done.stdout.strip().splitlines()[-1])
    print(done.stdout)
    assert done.returncode == 0, done.stdout[-6000:]
