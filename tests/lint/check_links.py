#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Calls go one way, too: what a folder's objects need stands in them or in folders that it may include (gtm/layers.txt).

An include can be hidden behind a declaration of one's own, and libraries link in a circle when somebody has pulled the
object already; the symbols of the objects tell.

    check_links.py BUILD
"""
import os
import re
import subprocess
import sys

import tree
from layers import ALLOWED, layer_of


def objects(build: str) -> dict[str, str]:
    """Path of an object → the folder of its source, as the build has them now: older ones may still lie there."""
    found = {}
    with open(os.path.join(build, "build.ninja"), encoding="utf-8") as f:
        for match in re.finditer(r"^build (CMakeFiles/[^/]+\.dir/(\S+)/[^/\s]+\.c\.o):", f.read(), re.M):
            path = os.path.join(build, match.group(1))
            layer = layer_of(f"{match.group(2)}/")
            if layer in ALLOWED and os.path.exists(path):
                found[path] = layer
    return found


def symbols(paths: list[str]) -> tuple[dict[str, str], list[tuple[str, str]]]:
    """Which object defines a symbol; and (object, symbol) of all that are needed from elsewhere."""
    run = subprocess.run(["nm", "-A", "-P", *paths], text=True, check=True, stdout=subprocess.PIPE)
    defined, needed = {}, []
    for line in run.stdout.splitlines():
        path, rest = line.split(": ", 1)
        name, kind = rest.split()[:2]
        if kind == "U":
            needed.append((path, name))
        elif kind.isupper():
            defined[name] = path
    return defined, needed


def main() -> None:
    if len(sys.argv) != 2 or not os.path.exists(os.path.join(sys.argv[1], "build.ninja")):
        sys.exit(f"usage: {os.path.basename(sys.argv[0])} BUILD")
    folder_of = objects(sys.argv[1])
    defined, needed = symbols(sorted(folder_of)) if folder_of else ({}, [])
    problems = set()
    for path, name in needed:
        here, there = folder_of[path], folder_of.get(defined.get(name, ""))
        if there and there != here and there not in ALLOWED[here]:
            problems.add(f"{here}/{os.path.basename(path)[:-2]}:1: {here} must not call {name}() of {there}")
    tree.finish("links", sorted(problems), len(folder_of))


main()
