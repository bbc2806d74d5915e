#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Files of at most 600 lines, functions of at most 60, main.c of at most 150.

An exception says why, in a comment `lint: size - reason` (any dash): within a function's body or right above it
for that function, within the first 30 lines for the file.
"""
import os
import re

import tree

MAX_FILE, MAX_FUNCTION, MAX_MAIN = 600, 60, 150
WAIVER = re.compile(r"lint: size\s*(?:\u2014|\u2013|-+)\s*\S.{5,}")
FILE_WAIVER_LINES = 30


def check_file(root, path):
    text = tree.read(root, path)
    lines = text.rstrip("\n").split("\n")
    problems = []
    file_waived = any(WAIVER.search(x) for x in lines[:FILE_WAIVER_LINES])
    limit = MAX_MAIN if os.path.basename(path) == "main.c" else MAX_FILE
    if len(lines) > limit and not file_waived:
        problems.append(f"{path}:{limit + 1}: {len(lines)} lines, at most {limit}")
    for name, first, last in tree.functions(tree.blank(text)):
        length = last - first + 1
        if length > MAX_FUNCTION and not tree.waived(WAIVER, lines, first, last):
            problems.append(f"{path}:{first}: function {name} has {length} lines, at most {MAX_FUNCTION}")
    return problems


def main():
    root = tree.root_argument()
    paths = tree.c_files(root)
    problems = []
    for path in paths:
        problems += check_file(root, path)
    tree.finish("sizes", problems, len(paths))


main()
