#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Every row of tests/COMPLAINTS.md and tests/WRITERS.md names tests, and each of them is one that runs."""
import os
import re

import tree

PAGES = {"tests/COMPLAINTS.md": None, "tests/WRITERS.md": "no test"}  # and how a row may say that it has none
IN_PYTHON = re.compile(r"^def (test_\w+)\(", re.M)
IN_C = re.compile(r"\b(?:SCENARIO|\w*TEST|cmocka_unit_test\w*)\(\s*(\w+)")  # where it is listed: a function alone does not run
NAMED = re.compile(r"`(\w+)`")


def tests_in(root):
    found = set()
    for path in tree.files(root, (".c", ".py")):
        if path.startswith("tests/") and path.endswith(".c"):
            found.update(IN_C.findall(tree.blank(tree.read(root, path))))
        elif re.fullmatch(r"tests/e2e/\w+/test_\w+\.py", path):
            found.update(IN_PYTHON.findall(tree.read(root, path)))
    return found


def rows_of(root, page):
    lines = tree.read(root, page).splitlines() if os.path.exists(os.path.join(root, page)) else []
    return [(page, n, line) for n, (line, below) in enumerate(zip(lines, lines[1:] + [""]), 1)
            if line.startswith("| ") and not below.startswith("|-")]


def main():
    root = tree.root_argument()
    rows = [row for page in PAGES for row in rows_of(root, page)]
    tests, problems = tests_in(root), []
    for page, n, row in rows:
        cell = row.rstrip("| ").rpartition("|")[2]
        names = NAMED.findall(cell)
        problems += [f"{page}:{n}: there is no test {name}" for name in names if name not in tests]
        if not names and cell.strip() != PAGES[page]:
            problems.append(f"{page}:{n}: names no test")
    tree.finish("complaints", problems, len(rows))


main()
