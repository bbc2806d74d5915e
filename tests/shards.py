#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Divides the long run into the shards of `tests/run --long NAME`, and the long tests into the shares that CI runs in turn.

The long run has every test that ctest lists, in its long form, and the campaigns below. A test belongs to the first shard whose
pattern matches its place, and the last pattern matches all. So a new test needs no line here, and no measurement moves a test.
"""
import argparse
import collections
import json
import math
import os
import pathlib
import re
import sys

sys.dont_write_bytecode = True
import maps  # noqa: E402

# The place of an e2e file is e2e/FOLDER/NAME. That of any other test is its name.
SHARDS = {
    "versions": r"e2e/\w+/\w+_versions$",
    "cluster": r"e2e/(cluster|chaos|config|daemon)/|chaos/|.*/stalls-\d+$",
    "databases-1": r"e2e/replication/groups_(?!mysql)[a-r]",
    "databases-2": r"e2e/replication/",
    "deploy": r"e2e/(deploy|ui)/|ui/",
    "features": r"e2e/",
    "install-1": r"install/(bare|container|kubelet|packages|prefix)$",
    "install-2": r"install/replace$",
    "install-3": r"install/(mariadb|secure|valkey)$",
    "install-4": r"install/",
    "fuzz": r"fuzz/campaign/",
    "code": r"",
}
MINUTES_MAX = 50
SHARES = 25
STALLED = re.compile(r"e2e/(cluster(_chunks|_operate|_orders)?|emergency|failover|groups|kv|rollout)")
FUZZ_TOTAL_S = 3000  # of processor time, for all targets
FUZZ_BATCH = 6  # --resume repeats a whole batch, and each batch configures the build again

# For the estimates, which are those of two cores.
CORES = 2
BUSY_CORES = 1.3  # what tests/schedule.py reaches on average
AT_A_TIME = 6  # of tests that mostly wait
FUZZ_BUILD_S, FUZZ_MERGE_S = 300, 10
NOT_E2E = "(ctest's tests other than the e2e files)"
NOT_E2E_SECONDS, NOT_E2E_CPU_S = 600, 1400

# A campaign has a command, and the properties that it would have in ctest.
Test = collections.namedtuple("Test", "place seconds cpu_s command properties", defaults=(None, {}))


def e2e_files(root, short, long):
    for name, path in maps.tests_of(root, "short").items():
        rows = short.get(name, maps.NEW_ROW), long.get(name, maps.NO_ROW)
        test = Test(f"e2e/{pathlib.Path(path).parent.name}/{name.removeprefix('e2e/')}", *(sum(row[n] for row in rows) for n in (0, 1)))
        yield name, test
        if STALLED.fullmatch(name):
            yield f"{name}/stalls-1", test._replace(place=f"{name}/stalls-1")


def fuzz_campaigns(root):
    targets = sorted(path.stem.removeprefix("fuzz_") for path in root.glob("tests/fuzz/fuzz_*.c"))
    for first in range(0, len(targets), FUZZ_BATCH):
        batch, each_s = targets[first:first + FUZZ_BATCH], int(os.environ.get("FUZZ_SECONDS") or FUZZ_TOTAL_S // len(targets))
        seconds = math.ceil(len(batch) / CORES) * each_s + len(batch) * FUZZ_MERGE_S + (0 if first else FUZZ_BUILD_S)
        command = [root / "tests/fuzz/campaign", "--seconds", each_s, "--jobs", len(os.sched_getaffinity(0)), *batch]
        yield Test("fuzz/campaign/" + "+".join(batch), seconds, len(batch) * each_s, command, {"LABELS": ["fuzz-campaign"], "RUN_SERIAL": True})


def campaigns(root, build, long):
    for name in maps.tests_of(root, "long"):
        if name.startswith("install/"):
            yield Test(name, *long.get(name, maps.NEW_ROW)[:2], [root / "tests/install/run", name.removeprefix("install/")],
                       {"LABELS": ["install"], "RUN_SERIAL": True})
    yield Test("ui/sources", 60, 60, [root / "tests/ui/run"], {"LABELS": ["lint"]})
    for first in range(30001, 180000, 30000):
        command = [build / "tests/gtm_sim_groups", "--from", first, "--seeds", 30000]
        yield Test(f"sim/groups/from-{first}", 300, 300, command, {"LABELS": ["sim"]})
    cluster = {"LABELS": ["e2e"], "PROCESSORS": 3}
    for seed in (11, 12, 13, 14):
        yield Test(f"chaos/{seed}", 200, 50, [root / "tests/e2e/chaos/run", "--seed", seed, "--seconds", 150], cluster)
    for seed in (21, 22, 23):
        command = [sys.executable, "-m", "pytest", "-qs", "-p", "no:cacheprovider", root / "tests/e2e/replication/test_groups_chaos.py"]
        yield Test(f"chaos/databases/{seed}", 700, 300, command,
                   {**cluster, "ENVIRONMENT": ["GTM_TESTS_LONG=yes", f"GTM_CHAOS_SEED={seed}", "GTM_CHAOS_SECONDS=300"]})
    yield from fuzz_campaigns(root)


def all_tests(root, build=pathlib.Path("build")):
    short, long = (maps.read(maps.path_of(root, length)) for length in maps.LENGTHS)
    return {NOT_E2E: Test(NOT_E2E, NOT_E2E_SECONDS, NOT_E2E_CPU_S), **dict(e2e_files(root, short, long)),
            **{test.place: test for test in campaigns(root, build, long)}}


def shard_of(place):
    return next((shard for shard, pattern in SHARDS.items() if re.match(pattern, place)), None)


def divide(tests):
    return {shard: {name: test for name, test in tests.items() if shard_of(test.place) == shard} for shard in SHARDS}


def minutes_of(tests):
    serial_s = sum(test.seconds for test in tests.values() if test.properties.get("RUN_SERIAL"))
    others = [test for test in tests.values() if not test.properties.get("RUN_SERIAL")]
    shared_s = sum(max(test.cpu_s / BUSY_CORES, test.seconds / AT_A_TIME) for test in others)
    return math.ceil((serial_s + max([shared_s, *(test.seconds for test in others)])) / 60)


def print_shards(args):
    shards = divide(all_tests(maps.ROOT))
    for name, test in shards[args.shard].items() if args.shard else ():
        print(f"{test.seconds:6} s {test.cpu_s:6} CPU  {name}")
    for shard in [args.shard] if args.shard else SHARDS:
        print(f"{shard:12}{len(shards[shard]):4} entries, about {minutes_of(shards[shard]):2} minutes on two cores")


def as_listed(name, test, build):
    """A campaign in the form in which ctest lists a test."""
    environment = [f"GTM_BUILD={build}", f"GTM_BUILD_DIR={build}", *test.properties.get("ENVIRONMENT", [])]
    properties = {"WORKING_DIRECTORY": str(build), "SKIP_RETURN_CODE": 77, "TIMEOUT": max(3600, 4 * test.seconds), "COST": 300 + test.seconds,
                  **test.properties, "ENVIRONMENT": environment}
    return {"name": name, "command": list(map(str, test.command)), "properties": [{"name": key, "value": value} for key, value in properties.items()]}


def planned(tests, listed, build):
    """Yields the place of each test of the long run, and the test for tests/schedule.py."""
    for test in listed:
        yield tests[test["name"]].place if test["name"] in tests else test["name"], test
        if (stalled := tests.get(test["name"] + "/stalls-1")) and os.geteuid() == 0:
            yield stalled.place, {**test, "stalls": "1"}
    yield from ((name, as_listed(name, test, build)) for name, test in tests.items() if test.command)


def write_plans(args):
    build, plans = args.build.resolve(), collections.defaultdict(list)
    for place, test in planned(all_tests(maps.ROOT, build), json.load(sys.stdin)["tests"], build):
        labels = [label for each in test["properties"] if each["name"] == "LABELS" for label in each["value"]]
        if re.search(args.R, test["name"]) and any(re.search(args.L, label) for label in labels or [""]):
            plans[shard_of(place)].append(test)
    chosen = [shard for shard in SHARDS if plans[shard] and args.shard in (None, shard)]
    if not chosen:
        sys.exit("shards.py: no test would run: `tests/run --long NAME --list` lists those of a shard")
    (build / "shards").mkdir(exist_ok=True)
    for shard in chosen:
        (build / "shards" / f"{shard}.json").write_text(json.dumps({"tests": plans[shard]}))
        print(shard)


def long_simulations(root):
    """The simulators' tests that get more seeds in their long form."""
    text = (root / "tests/tests.cmake").read_text()
    yield from (f"sim/{name}" for name, short, long in re.findall(r"^gtm_simulator\(\S+ \S+ (\S+) (\d+) (\d+)", text, re.M) if short != long)
    yield from (f"sim/{name}" for name in re.findall(r"^gtm_sim_test\((\S+) .*GTM_TESTS_LONG", text, re.M))


def shares_of(root):
    """Patterns for the tests that have a long form. Each goes to the cheapest share so far, the most expensive first."""
    names = [name for name in maps.tests_of(root, "long") if name.startswith("e2e/")]
    names += [f"{path.parent.relative_to(root / 'tests')}/{path.stem.removeprefix('test_')}"
              for path in sorted(root.glob("tests/unit/**/test_*.c")) if "GTM_TESTS_LONG" in path.read_text()]
    names += ["conformance/all", *long_simulations(root)]
    long, shares = maps.read(maps.path_of(root, "long")), [{} for _ in range(SHARES)]
    for cpu_s, name in sorted(((long.get(name, maps.NEW_ROW).cpu_s, name) for name in names), reverse=True):
        min(shares, key=lambda share: sum(share.values()))[name] = cpu_s
    return shares


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    commands = parser.add_subparsers(required=True)
    listing = commands.add_parser("list", help="print the shards with their estimated times, or the tests of one")
    listing.set_defaults(run=print_shards)
    plan = commands.add_parser("plan", help="read ctest's list as JSON, write BUILD/shards/NAME.json for tests/schedule.py, and print the names")
    plan.set_defaults(run=write_plans)
    plan.add_argument("build", type=pathlib.Path)
    plan.add_argument("-R", default="", metavar="REGEX", help="only tests with such a name")
    plan.add_argument("-L", default="", metavar="REGEX", help="only tests with such a label")
    for command in (listing, plan):
        command.add_argument("shard", nargs="?", choices=SHARDS)
    share = commands.add_parser("share", help="print a pattern for the tests of a share")
    share.set_defaults(run=lambda args: print(*shares_of(maps.ROOT)[args.number % SHARES], sep="|"))
    share.add_argument("number", type=int)
    args = parser.parse_args()
    args.run(args)


if __name__ == "__main__":
    main()
