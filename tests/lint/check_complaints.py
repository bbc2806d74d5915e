#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Every row of tests/COMPLAINTS.md names tests, and each of them is one that runs."""
import os
import re

import tree

PAGE = "tests/COMPLAINTS.md"
IN_PYTHON = re.compile(r"^def (test_\w+)\(", re.M)
IN_C = re.compile(r"\b(?:SCENARIO|TEST|cmocka_unit_test\w*)\(\s*(\w+)")  # where it is listed: a function alone does not run
NAMED = re.compile(r"`(\w+)`")


def tests_in(root):
    found = set()
    for path in tree.files(root, (".c", ".py")):
        if path.startswith("tests/") and path.endswith(".c"):
            found.update(IN_C.findall(tree.blank(tree.read(root, path))))
        elif path.startswith("tests/e2e/test_"):
            found.update(IN_PYTHON.findall(tree.read(root, path)))
    return found


def main():
    root = tree.root_argument()
    lines = tree.read(root, PAGE).splitlines() if os.path.exists(os.path.join(root, PAGE)) else []
    rows = [(n, line) for n, (line, below) in enumerate(zip(lines, lines[1:] + [""]), 1)
            if line.startswith("| ") and not below.startswith("|-")]
    tests, problems = tests_in(root), []
    for n, row in rows:
        names = NAMED.findall(row.rstrip("| ").rpartition("|")[2])
        problems += [f"{PAGE}:{n}: there is no test {name}" for name in names if name not in tests]
        if not names:
            problems.append(f"{PAGE}:{n}: names no test")
    tree.finish("complaints", problems, len(rows))


main()
