#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Brings .ci/short.map and .ci/long.map in line with the tree, in a few seconds and without running a test.

Rows follow renamed files, and lose those that are gone. A new test gets the sources that were committed with it, and the average times
of its folder. tests/coverage.py --map measures which sources each test covers best, which takes hours.
"""
import argparse
import collections
import math
import os
import pathlib
import re
import statistics
import sys

sys.dont_write_bytecode = True
import history  # noqa: E402

ROOT = pathlib.Path(__file__).resolve().parents[1]
sys.path.append(str(ROOT / "tests" / "e2e" / "harness"))
Row = collections.namedtuple("Row", "seconds cpu_s files")
NEW_ROW, NO_ROW = Row(60, 30, frozenset()), Row(0, 0, frozenset())
LENGTHS = ("short", "long")
HEAD = "# A test, its seconds and CPU seconds (0 if it is skipped), and the sources that it covers best. tests/maps.py updates this file.\n"
COMMIT_FILES_MAX = 30  # a larger commit says little about what a test is for
ROW_FILES_MAX = 20


def path_of(root, length):
    return root / ".ci" / f"{length}.map"


def read(path):
    rows = (line.split() for line in path.read_text().splitlines() if not line.startswith("#"))
    return {name: Row(int(seconds), int(cpu_s), frozenset(files)) for name, seconds, cpu_s, *files in rows}


def write(path, rows):
    lines = (" ".join([name, str(row.seconds), str(row.cpu_s), *sorted(row.files)]) + "\n" for name, row in sorted(rows.items()))
    path.write_text(HEAD + "".join(lines))


def name_of(path):
    """tests/e2e/dns/test_tcp.py is e2e/tcp, and tests/install/test_units.py is install/units."""
    parts = pathlib.PurePath(path).with_suffix("").parts
    return f"{parts[1]}/{parts[-1].removeprefix('test_')}"


def tests_in(root, *patterns):
    paths = sorted(str(path.relative_to(root)) for pattern in patterns for path in root.glob(pattern))
    return {name_of(path): path for path in paths}


def tests_of(root, length):
    """Maps the name of each test that needs a row to its file."""
    e2e = tests_in(root, "tests/e2e/*/test_*.py")
    if length == "short":
        return e2e
    import lengths  # it imports pytest, which the other users of this module can do without
    install = tests_in(root, "tests/install/test_*.py", "tests/install/container")
    return {name: path for name, path in e2e.items() if lengths.has_long_tests(root / path)} | install


def committed_with(root, test):
    """The sources of the commits that have changed a test. Those of small commits count more."""
    log = history.git("log", "--no-merges", "--format=%H", "--follow", "--", test, root=root)
    weights = collections.Counter()
    for commit in log:
        files = history.git("show", "--format=", "--name-only", commit, "--", "*.c", ":!tests", root=root)
        if len(files) <= COMMIT_FILES_MAX:
            weights.update({file: 1 / len(files) for file in files})
    return frozenset(file for file, _ in weights.most_common(ROW_FILES_MAX))


def guess_row(root, name, tests, rows):
    """If no source was committed with the test, it stands for those of the test in its folder whose name is most alike."""
    folder = os.path.dirname(tests[name])
    beside = {other: row for other, row in rows.items() if os.path.dirname(tests[other]) == folder and row.seconds} or {"": NEW_ROW}
    alike = max(sorted(beside), key=lambda other: len(os.path.commonprefix([name, other])))
    seconds, cpu_s = (math.ceil(statistics.mean(row[column] for row in beside.values())) for column in (0, 1))
    return Row(seconds, cpu_s, frozenset() if name.startswith("install/") else committed_with(root, tests[name]) or beside[alike].files)


def in_line(root, tests, rows):
    former = history.git("log", "--format=", "--name-only", "--no-renames", "--diff-filter=D", "--", "tests/e2e/*/test_*.py", root=root)
    former += history.git("ls-tree", "-r", "--name-only", "HEAD", "tests/e2e", root=root)
    gone = [path for path in former if name_of(path) in rows.keys() - tests.keys()]
    renamed = {name_of(new): rows[name_of(old)] for old, new in history.follow(gone, root=root).items()} if gone else {}
    known = {name: row for name, row in (renamed | rows).items() if name in tests}
    rows = {name: known.get(name) or guess_row(root, name, tests, known) for name in tests}

    missing = {file for row in rows.values() for file in row.files if not (root / file).exists()}
    moved = history.follow(missing, root=root) if missing else {}
    return {name: row._replace(files=frozenset(new for file in row.files if (root / (new := moved.get(file, file))).exists()))
            for name, row in rows.items()}


def times_in(*results):
    """Yields the name, seconds and CPU seconds of the tests that have passed or were skipped."""
    for path in filter(pathlib.Path.exists, results):
        for name, result, seconds, cpu_s in re.findall(r"^(\S+)\t(Passed|Skipped)\t(\S+)\t(\S+)$", path.read_text(), re.M):
            yield (name, math.ceil(float(seconds)), math.ceil(float(cpu_s))) if result == "Passed" else (name, 0, 0)


def take_times(build, short, long):
    """A long test that was skipped has lacked a tool, so its row stays. A shard runs a file's short tests too, so they are deducted."""
    for name, seconds, cpu_s in times_in(build / "results.tsv"):
        if name in short:
            short[name] = Row(seconds, cpu_s, short[name].files)
    for results, included in (([build / "long.tsv"], {}), (build.glob("shards/*.tsv"), short)):
        for name, seconds, cpu_s in times_in(*results):
            if name in long and seconds:
                part = included.get(name, NO_ROW)
                long[name] = Row(max(seconds - part.seconds, 1), max(cpu_s - part.cpu_s, 1), long[name].files)


def update(root, build=None):
    before = {length: read(path_of(root, length)) for length in LENGTHS}
    after = {length: in_line(root, tests_of(root, length), before[length]) for length in LENGTHS}
    if build:
        take_times(build, after["short"], after["long"])
    for length in LENGTHS:
        old, new = before[length], after[length]
        write(path_of(root, length), new)
        changed = sum(old[name] != new[name] for name in old.keys() & new.keys())
        print(f".ci/{length}.map: {len(new.keys() - old.keys())} rows added, {len(old.keys() - new.keys())} removed, {changed} changed")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", nargs="?", type=pathlib.Path, help="also take the times of the last runs in this build folder")
    args = parser.parse_args()
    if args.build and not args.build.is_dir():
        parser.error(f"there is no folder {args.build}")
    update(ROOT, args.build)
