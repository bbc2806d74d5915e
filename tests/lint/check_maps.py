#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""The maps in .ci/ have a row for each test and name nothing that is gone. Each test is in one shard, and no shard takes too long."""
import os
import pathlib
import sys

import tree

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1]))
import maps  # noqa: E402
import shards  # noqa: E402


def check_map(root, length):
    tests, rows = maps.tests_of(root, length), maps.read(maps.path_of(root, length))
    findings = [f"lacks {name}" for name in sorted(tests.keys() - rows.keys())]
    findings += [f"names {name}, which has no {length} tests" for name in sorted(rows.keys() - tests.keys())]
    findings += [f"names {file}, which is gone" for file in sorted(set().union(*(row.files for row in rows.values()))) if not (root / file).exists()]
    return [f".ci/{length}.map:1: {finding}: run tests/maps.py" for finding in findings]


def check_shards(root):
    os.environ.pop("FUZZ_SECONDS", None)  # only the default must fit
    tests = shards.all_tests(root)
    divided = shards.divide(tests)
    findings = [f"{name} must be in exactly one shard" for name in tests if sum(name in held for held in divided.values()) != 1]
    findings += [f"the shard {shard} takes about {minutes} minutes, and may take {shards.MINUTES_MAX}: move tests to another"
                 for shard, held in divided.items() if (minutes := shards.minutes_of(held)) > shards.MINUTES_MAX]
    return [f"tests/shards.py:1: {finding}" for finding in findings]


def main():
    root = pathlib.Path(tree.root_argument()).resolve()
    if not all(maps.path_of(root, length).exists() for length in maps.LENGTHS):
        tree.finish("maps", [], 0)
    problems = [problem for length in maps.LENGTHS for problem in check_map(root, length)] + check_shards(root)
    tree.finish("maps", problems, len(maps.tests_of(root, "short")))


main()
