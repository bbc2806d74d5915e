#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Prints the files that came after the first release. A file of that release is not new, wherever it has moved."""
import argparse
import subprocess

FIRST_RELEASE = "0091a22"
RENAMES = ("--name-status", "--find-renames", "-l0", "--diff-filter=R")


def git(*args, root="."):
    command = ["git", "-C", root, "-c", "core.quotePath=false", *args]
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout.splitlines()


def follow(paths, commits="HEAD", root="."):
    """Maps each path to its latest name. It goes commit by commit, because one diff takes a moved and edited file for a new one."""
    latest = {path: path for path in paths}
    for row in git("log", "--reverse", "--topo-order", "--format=", *RENAMES, commits, root=root) + git("diff", *RENAMES, "HEAD", root=root):
        _, before, after = row.split("\t")
        latest.update({first: after for first, path in latest.items() if path == before})
    return latest


def new_files(patterns, release=FIRST_RELEASE, root="."):
    old = follow(git("ls-tree", "-r", "--name-only", release, root=root), f"{release}..HEAD", root)
    return sorted(set(git("ls-files", "--", *patterns, root=root)) - set(old.values()))


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("patterns", nargs="*", metavar="PATTERN", help="as for git ls-files, in the top folder of the tree")
    for new in new_files(parser.parse_args().patterns):
        print(new)
