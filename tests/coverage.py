#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the tests in build-coverage/, and prints the line coverage of each folder of the product.

The programs count into mapped files, so a process that a test kills counts too. Other arguments go to tests/schedule.py, such as -R
and --resume. The databases' owners must be able to reach the checkout, or the agents cannot count.
"""
import argparse
import collections
import json
import math
import os
import pathlib
import shutil
import struct
import subprocess
import sys

sys.dont_write_bytecode = True
import maps  # noqa: E402

ROOT = pathlib.Path(__file__).resolve().parents[1]
BUILD = ROOT / "build-coverage"
PROFILES = BUILD / "profiles"  # CMakeLists.txt and tests.cmake name the files
MERGED = BUILD / "all.profdata"
TESTS_PER_FILE = 3
START_S = 20  # keeps a test that covers next to nothing from winning because it is cheap


def empty_profiles():
    """Processes of several users count into one file, so a default ACL lets everybody write whatever their umask is."""
    shutil.rmtree(PROFILES, ignore_errors=True)
    PROFILES.mkdir()
    PROFILES.chmod(0o777)
    version, owner, group, others = 2, 0x01, 0x04, 0x20
    entries = (struct.pack("<HHi", who, 0o7, -1) for who in (owner, group, others))
    os.setxattr(PROFILES, "system.posix_acl_default", struct.pack("<I", version) + b"".join(entries))


def merge(pattern, *options):
    files = list(PROFILES.glob(pattern))
    return subprocess.check_output(["llvm-profdata-22", "merge", "--failure-mode=all", *options, *files], text=True) if files else ""


def export():
    merge("*.profraw", "-o", MERGED)
    first, *others = sorted((BUILD / "bin").iterdir())
    command = ["llvm-cov-22", "export", "--skip-expansions", f"--instr-profile={MERGED}", first, *(f"--object={path}" for path in others)]
    return json.loads(subprocess.check_output(command, cwd=BUILD))["data"][0]


def source(name):
    return os.path.relpath(BUILD / name, ROOT)


def print_folders(files):
    covered, lines = collections.Counter(), collections.Counter()
    for file in files:
        folder = os.path.dirname(source(file["filename"]))
        for name in () if folder.startswith(("..", BUILD.name)) else (folder, "total"):
            covered[name] += file["summary"]["lines"]["covered"]
            lines[name] += file["summary"]["lines"]["count"]
    for name in sorted(+lines):
        print(f"{name:36}{covered[name]:7} of {lines[name]:6} lines {100 * covered[name] / lines[name]:6.1f} %")


def blocks_of(test):
    """Yields (function, number) for each block that the test has entered."""
    for record in merge(test.replace("/", "-") + ".*.profraw", "--sparse", "--text", "-o", "-").split("\n\n"):
        fields = [line for line in record.splitlines() if not line.startswith("#")]  # the name, a hash, a length and the counts
        yield from ((sys.intern(fields[0]), number) for number, count in enumerate(fields[3:]) if count != "0")


def best_tests(blocks, cpu_s):
    """Yields the tests that add the most blocks for their cost, one after the other."""
    seen = set()
    for _ in range(TESTS_PER_FILE):
        best = max(sorted(blocks), key=lambda test: len(blocks[test] - seen) / (cpu_s[test] + START_S) ** 0.5)
        if blocks[best] - seen:
            seen |= blocks[best]
            yield best


def write_map(functions, length):
    rows = [line.split("\t") for line in (BUILD / "results.tsv").read_text().splitlines()]
    costs = {name: [0 if result == "Skipped" else math.ceil(float(s)) for s in times] for name, result, *times in rows if name.startswith("e2e/")}
    file_of = {}
    for name, file in ((function["name"], source(function["filenames"][0])) for function in functions):
        file_of[name] = file if file_of.get(name, file) == file else ""  # a static function's name has no folder
    blocks, files = collections.defaultdict(lambda: collections.defaultdict(set)), collections.defaultdict(list)
    for test in costs:
        for block in blocks_of(test):
            blocks[file_of.get(block[0], "")][test].add(block)
    for file in sorted(file for file in blocks if file.endswith(".c")):
        for test in best_tests(blocks[file], {test: cost[1] for test, cost in costs.items()}):
            files[test].append(file)
    path = maps.path_of(ROOT, length)
    measured = {test: maps.Row(*cost, files[test]) for test, cost in costs.items() if cost[0] or length == "short"}
    maps.write(path, maps.read(path) | measured)
    maps.update(ROOT)


def main():
    parser = argparse.ArgumentParser(description=__doc__, allow_abbrev=False)
    parser.add_argument("--long", action="store_true", help="run the long e2e tests instead of the short run")
    parser.add_argument("--no-run", action="store_true", help="only report on the last run")
    parser.add_argument("--map", action="store_true", help="also rewrite .ci/short.map, or with --long .ci/long.map, for tests/choose.py")
    args, selection = parser.parse_known_args()
    code = 0
    if not args.no_run:
        subprocess.run([ROOT / "deploy/build", BUILD, "-DCMAKE_C_COMPILER=clang-22", "-DGTM_COVERAGE=ON", "-DCMAKE_BUILD_TYPE=None",
                        "-DCMAKE_C_FLAGS=-O1", f"-DGTM_TESTS_LONG={'only' if args.long else 'no'}"], check=True)
        if "--resume" not in selection or not PROFILES.exists():
            empty_profiles()
        code = subprocess.call([ROOT / "tests/schedule.py", BUILD, "-L", "e2e" if args.long else "unit|fuzz|sim|e2e", *selection])
    data = export()
    print_folders(data["files"])
    if args.map:
        write_map(data["functions"], "long" if args.long else "short")
    return code


if __name__ == "__main__":
    sys.exit(main())
