#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The static answers of gtmd are those of Knot and NSD: the same zones, the same random questions, every field of every
answer compared. What may differ is in TOLERATED of harness/differential.py, each kind with its reason; everything else fails.

Under ctest: a few thousand questions about a few worlds. The campaign, by hand:
    tests/e2e/dns/test_differential.py --queries 1000000 [--seed N] [--build FOLDER]
Environment: GTM_DIFF_QUERIES, GTM_DIFF_SEED do the same for the tests.
"""
import argparse
import os
import random
import sys
import time

if __name__ == "__main__":
    _parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    _parser.add_argument("--queries", type=int, default=1000000)
    _parser.add_argument("--per-world", type=int, default=50000)
    _parser.add_argument("--seed", type=int, default=None)
    _parser.add_argument("--build", default=None)
    _options = _parser.parse_args()
    if _options.build:
        os.environ["GTM_BUILD"] = os.path.abspath(_options.build)
    sys.path[:0] = [os.path.join(os.path.dirname(__file__), folder) for folder in ("../harness", "../../support")]

import pytest

import dns_compare
import dns_peers
import dns_questions
import zone_maker
from differential import SEED, TOLERATED, YXDOMAIN, Difference, Run
from dns_exchange import BATCH_MAX

QUERIES = int(os.environ.get("GTM_DIFF_QUERIES", "20000"))
WORLDS = 4
ANSWER, AUTHORITY, ADDITIONAL = dns_compare.SECTIONS


def campaign(queries, per_world, seed, progress=None, spoil=None):
    result = Difference()
    world_seed = seed
    while result.questions < queries:
        world = zone_maker.World(world_seed, types=zone_maker.ALL)
        asker = dns_questions.Asker(world, random.Random(world_seed))
        end = min(queries, result.questions + per_world)
        with Run(world, result, spoil) as run:
            while result.questions < end:
                run.compare([asker.next() for _ in range(min(BATCH_MAX, end - result.questions))])
                if progress:
                    progress(result)
        world_seed += 1
    return result


# --- tests

pytestmark = pytest.mark.skipif(not (dns_peers.Knot.installed() and dns_peers.Nsd.installed()),
                                reason="knotd or nsd is not installed")


def test_static_answers_are_those_of_knot_and_nsd():
    result = campaign(QUERIES, max(QUERIES // WORLDS, 1), SEED)
    assert not result.kinds, result.text()
    assert result.truncated > QUERIES // 100 and {0, 3, 5, YXDOMAIN} <= set(result.rcodes), "the questions reach everything"
    assert len(result.excused) > 10, "the zones reach what may differ"


# a.test A: 192.0.2.1 | test NS ns1.test | ns1.test A 192.0.2.2, OPT; flags aa rd; without its id
ANSWER_WIRE = bytes.fromhex("8500 0001 0001 0001 0002 0161047465737400 00010001"
                            "c00c 00010001 00000005 0004 c0000201"
                            "c00e 00020001 00000005 0006 036e7331c00e"
                            "c034 00010001 0000000a 0004 c0000202"
                            "00 0029 0400 00 00 8000 0000")


def test_a_difference_in_any_field_is_seen():
    """Each bit of an answer is turned over: it is unreadable, or another case of a name, or reported."""
    good = dns_compare.Reply(ANSWER_WIRE)
    assert [len(getattr(good, s)) for s in dns_compare.SECTIONS] == [1, 1, 1] and good.edns and good.do
    question = dns_questions.Question()
    question.qname, question.qtype, question.qclass, question.flags = b"\1a\4test\0", 1, 1, 0x100
    question.origins, question.wire, question.tcp, question.edns, question.payload = [b"\4test\0"], b"", False, True, 1024
    world, seen = zone_maker.World(1, 4), set()
    for bit in range(len(ANSWER_WIRE) * 8):
        changed = bytearray(ANSWER_WIRE)
        changed[bit // 8] ^= 1 << bit % 8
        try:
            other = dns_compare.Reply(bytes(changed))
        except dns_compare.Broken:
            seen.add("unreadable")
            continue
        fields = dns_compare.differences(good, other)
        result = Difference()
        for name in ("knot", "nsd"):
            result.judge(question, name, other, good, world)
        if fields:
            assert result.kinds, (bit, fields)
        else:
            assert changed.lower() == ANSWER_WIRE.lower() and chr(changed[bit // 8]).isalpha(), bit
        seen.update(fields)
    assert seen == {"unreadable", *dns_compare.FIELDS}, "every field was changed"
    assert dns_compare.differences(good, dns_compare.Reply(ANSWER_WIRE[:8] + b"\0\1" + ANSWER_WIRE[10:-11])) == \
        ["edns", "payload", "do"]


def test_a_wrong_record_is_found():
    """One server has other data: the same questions tell."""
    result = campaign(1500, 1500, SEED, spoil=lambda text: text.replace(" IN A 192.0.1", " IN A 192.1.1"))
    assert any("answer" in fields for _, fields, *_ in result.kinds), "changed addresses"


def main():
    for peer in (dns_peers.Knot, dns_peers.Nsd):
        if not peer.installed():
            print(f"{peer.program} is not installed", file=sys.stderr)
            return 2
        print(peer.version())
    seed = _options.seed if _options.seed is not None else random.randrange(1 << 30)
    begun = last = time.monotonic()
    print(f"seed {seed}, {_options.queries} questions", flush=True)

    def progress(result):
        nonlocal last
        now = time.monotonic()
        if now - last >= 10 or result.questions == _options.queries:
            last = now
            print(f"{result.questions:9d} questions, {result.questions / (now - begun):6.0f}/s, "
                  f"{result.truncated} cut, {sum(result.kinds.values())} differences", flush=True)

    result = campaign(_options.queries, _options.per_world, seed, progress)
    print(f"{result.questions} questions to three servers in {time.monotonic() - begun:.0f} s, {result.tcp} over TCP, "
          f"{result.retried} retries; answers by rcode: {dict(sorted(result.rcodes.items()))}")
    for kind, peer, _, reason in TOLERATED:
        for name in ("knot", "nsd"):
            if peer in ("both", name):
                print(f"  tolerated {result.excused[kind, name]:8d} × {name}: {kind} — {reason}")
    for (kind, name), count in result.excused.items():
        if not any(kind == known for known, *_ in TOLERATED):
            print(f"  asked again over TCP {count} × {name}: {kind}")
    if result.kinds:
        print(result.text())
        return 1
    print("no other difference")
    return 0


if __name__ == "__main__":
    sys.exit(main())
