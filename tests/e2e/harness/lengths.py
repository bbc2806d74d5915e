#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""What runs only in `tests/run --long`, which sets GTM_TESTS_LONG. Every feature keeps a test in the short run.

GTM_TESTS_LONG=only skips the tests that the short run has whole. A file whose tests build on each other says `IN_ORDER = True`,
and none of its tests is skipped then. As a program, this file prints the ctest names of the files that have long tests.
"""
import functools
import os
import pathlib
import re

import pytest

LONG = bool(os.environ.get("GTM_TESTS_LONG"))
ONLY_LONG = os.environ.get("GTM_TESTS_LONG") == "only"
long = pytest.mark.skipif(not LONG, reason="in tests/run --long")

MARKED = re.compile(r"^@(lengths\.)?long\b|(marks|pytestmark) ?= ?.*\blong\b", re.M)
# Code that does more in the long run. Of the harness, that is batches() in demo_runs.py and look() in browser.py,
# and of tests/conformance, ORDERS in harm_names.py.
GROWS = re.compile(r"\bif (not )?LONG\b|\b(one_in|batches|page\.look)\(|\brange\(ORDERS\)")


def one_in(step, cases):
    """Of cases that are much alike, the short run has the first, and every step-th after it."""
    return list(cases)[::1 if LONG else step]


@functools.cache
def growing(path):
    """The file's tests that do more in the long run. The set holds None if a fixture, a helper or a constant does."""
    parts = re.split(r"\n\n\n(?=\S)", path.read_text())
    return {(test := re.search(r"^def (test_\w+)", part, re.M)) and test[1] for part in parts if GROWS.search(part)}


def has_long_tests(path):
    return bool(MARKED.search(path.read_text()) or growing(path))


def is_more_when_long(item):
    return long.mark in item.iter_markers() or getattr(item.module, "IN_ORDER", False) or growing(item.path) & {None, item.originalname}


if __name__ == "__main__":
    for file in sorted(pathlib.Path(__file__).resolve().parents[1].glob("*/test_*.py"), key=lambda path: path.name):
        if has_long_tests(file):
            print("e2e/" + file.stem.removeprefix("test_"))
