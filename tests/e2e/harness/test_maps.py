# SPDX-License-Identifier: Apache-2.0
"""tests/history.py follows renames, tests/maps.py keeps the maps in line, and tests/shards.py loses no test. Each has a small tree here."""
import json
import shutil
import subprocess

import pytest

from harness import ROOT

SCRIPTS = ("tests/history.py", "tests/maps.py", "tests/shards.py", "tests/e2e/harness/lengths.py")
HAS_LONG = "@long\ndef test_it(): pass\n"


class Tree:
    def __init__(self, root):
        self.root = root

    def run(self, *command, text=None):
        return subprocess.run(command, cwd=self.root, input=text, stdout=subprocess.PIPE, text=True, check=True).stdout

    def write(self, files):
        for path, text in files.items():
            (self.root / path).parent.mkdir(parents=True, exist_ok=True)
            (self.root / path).unlink() if text is None else (self.root / path).write_text(text)

    def commit(self, files):
        self.write(files)
        self.run("git", "add", "--all")
        self.run("git", "-c", "user.name=x", "-c", "user.email=x@example.com", "commit", "--no-gpg-sign", "-qm", "x")

    def rows(self, length):
        return (self.root / f".ci/{length}.map").read_text().splitlines()[1:]


def lines(first):
    return "".join(f"the line {number} of a file\n" for number in range(first, first + 100))


@pytest.fixture(name="tree")
def fixture_tree(tmp_path):
    tree = Tree(tmp_path)
    tree.run("git", "init", "-q")
    (tmp_path / "tests/e2e/harness").mkdir(parents=True)
    for path in SCRIPTS:
        shutil.copy(ROOT / path, tmp_path / path)
    tree.commit({"dns/a.c": lines(0), "dns/b.c": "b\n", "tests/e2e/dns/test_udp.py": HAS_LONG, "tests/e2e/dns/test_tcp.py": lines(500),
                 ".ci/short.map": "e2e/tcp 30 4 dns/b.c\ne2e/udp 10 2 dns/a.c dns/b.c\n", ".ci/long.map": "e2e/udp 100 20 dns/a.c\n"})
    return tree


def test_a_file_that_was_moved_and_then_rewritten_is_not_new(tree):
    tree.run("git", "tag", "first")
    tree.commit({"dns/a.c": None, "dns/wire/a.c": lines(10)})
    tree.commit({"dns/wire/a.c": lines(1000), "dns/c.c": "c\n"})
    assert tree.run("env", "PYTHONPATH=tests", "python3", "-Bc", "import history; print(*history.new_files(['*.c'], 'first'))") == "dns/c.c\n"


def test_rows_follow_what_has_moved_or_gone(tree):
    tree.commit({"dns/a.c": None, "dns/wire/a.c": lines(0), "dns/b.c": None, "tests/e2e/dns/test_tcp.py": None,
                 "tests/e2e/api/test_streams.py": lines(500)})
    tree.write({"tests/e2e/dns/test_udp.py": ""})
    tree.run("tests/maps.py")
    assert tree.rows("short") == ["e2e/streams 30 4", "e2e/udp 10 2 dns/wire/a.c"] and tree.rows("long") == []


def test_a_new_test_stands_for_the_sources_of_its_commits_or_of_its_neighbour(tree):
    tree.commit({"dns/c.c": "c\n", "tests/e2e/dns/test_dot.py": "dot\n" + HAS_LONG.replace("it", "dot")})
    tree.write({"tests/e2e/dns/test_udp_large.py": ""})
    tree.run("tests/maps.py")
    assert {"e2e/dot 20 3 dns/c.c", "e2e/udp_large 20 3 dns/a.c dns/b.c"} < set(tree.rows("short"))
    assert tree.rows("long")[0] == "e2e/dot 100 20 dns/c.c"


def test_times_come_from_the_tests_that_have_passed(tree):
    tree.write({"build/results.tsv": "e2e/udp\tPassed\t19.2\t4.1\ne2e/tcp\tTimeout\t600.0\t1.0\n",
                "build/shards/features.tsv": "e2e/udp\tPassed\t70.0\t15.0\n"})
    tree.run("tests/maps.py", "build")
    assert tree.rows("short") == ["e2e/tcp 30 4 dns/b.c", "e2e/udp 20 5 dns/a.c dns/b.c"] and tree.rows("long") == ["e2e/udp 50 10 dns/a.c"]


def test_each_test_is_planned_in_one_shard(tree):
    tree.write({"tests/e2e/replication/test_groups_mysql.py": "", "tests/e2e/later/test_new.py": "", "tests/install/test_rpm.py": "",
                "tests/fuzz/fuzz_a.c": "", "build/build.ninja": ""})
    expected = {"e2e/groups_mysql": "databases-2", "e2e/new": "features", "unit/dns/name": "code", "later/kind": "code"}
    listed = json.dumps({"tests": [{"name": name, "properties": []} for name in expected]})
    found = [(test["name"], shard) for shard in tree.run("tests/shards.py", "plan", "build", text=listed).split()
             for test in json.loads((tree.root / f"build/shards/{shard}.json").read_text())["tests"]]
    assert len(found) == len(dict(found))
    assert (expected | {"install/rpm": "install-4", "fuzz/campaign/a": "fuzz"}).items() <= dict(found).items()
