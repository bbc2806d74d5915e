#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Prints the e2e tests that CI runs for a change, within a budget. The changed files come on the standard input.

The tests that cover the most changed files for their cost come first, and a test covers its own file. A source file that the map
does not know stands for its folder. The seed decides between tests of similar worth and spends the rest of the budget.
"""
import argparse
import collections
import math
import os
import pathlib
import random
import re
import sys

sys.dont_write_bytecode = True
import maps  # noqa: E402

START_S = 10
TEST_FILE_WEIGHT = 0.25  # a source file has 1
LUCK_MAX = 1.2


def weights_of(changed, tests):
    """Maps a source file, or a test's name, to how much it matters."""
    known, weights = set().union(*(test.files for test in tests.values())), collections.Counter()
    for path in changed:
        if own := re.fullmatch(r"tests/e2e/\w+/test_(\w+)\.py", path):
            weights["e2e/" + own[1]] += TEST_FILE_WEIGHT
        else:
            files = [path] if path in known else [file for file in known if os.path.dirname(file) == os.path.dirname(path)]
            weights.update({file: 1 / len(files) for file in files})
    return weights


def choose(tests, changed, budget_s, seed, needed=()):
    """Each pattern of `needed` gets one test first. The last test may overrun the budget, or expensive ones would never run."""
    weights, needed = weights_of(changed, tests), list(needed)
    left = sorted(name for name in tests if tests[name].seconds)
    yield from (name for name in tests if weights[name] and name not in left)  # it was skipped, but may have gained a case
    luck = {name: random.Random(seed + name).uniform(1, LUCK_MAX) for name in left}

    def worth(name):
        return luck[name] * sum(weights[file] for file in sorted({name, *tests[name].files})) / (tests[name].cpu_s + START_S), luck[name]
    while needed or left and budget_s > 0:
        pattern = needed.pop(0) if needed else ""
        best = max((name for name in left if re.search(pattern, name)), key=worth, default=None)
        if not best:
            sys.exit(f"choose.py: no test that has run matches {pattern}: correct that, or run tests/maps.py BUILD")
        yield best
        left.remove(best)
        budget_s -= tests[best].cpu_s + START_S
        for file in tests[best].files:
            weights[file] /= 4  # another test of the same file adds less


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("map", type=pathlib.Path, help="as tests/maps.py writes it")
    parser.add_argument("names", nargs="+", help="the tests to choose from")
    parser.add_argument("--cpu-seconds", type=float, required=True)
    parser.add_argument("--seconds-max", type=float, default=math.inf, help="leave out the tests that take longer")
    parser.add_argument("--seed", required=True)
    parser.add_argument("--needed", action="append", default=[], metavar="REGEX", help="one such test runs, whatever has changed")
    args = parser.parse_args()
    mapped = maps.read(args.map)
    tests = {name: test for name in args.names if (test := mapped.get(name, maps.NEW_ROW)).seconds <= args.seconds_max}
    print(*choose(tests, sys.stdin.read().split(), args.cpu_seconds, args.seed, args.needed), sep="\n")


if __name__ == "__main__":
    main()
