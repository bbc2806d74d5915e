# SPDX-License-Identifier: Apache-2.0
"""deploy/demo and tests/run share one build. The scripts are the real ones, in a tree that has only a few lines of C."""
import os
import re
import shutil
import subprocess

import pytest

from harness import ROOT

PROJECT = """\
cmake_minimum_required(VERSION 4.4)
project(small C)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY bin)
if(GTM_WERROR)
  add_compile_options(-Werror)
endif()
foreach(name gtmd gtmctl poison a_test)
  add_executable(${name} main.c)
endforeach()
"""


@pytest.fixture(name="tree")
def fixture_tree(tmp_path):
    for name in ("deploy/install-deps", "deploy/demo.d/cluster.py", "tests/schedule.py", "tests/support/oidc/fetch"):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text("#!/bin/sh\n")
        (tmp_path / name).chmod(0o755)
    for name in ("deploy/build", "deploy/demo", "tests/run"):
        shutil.copy(ROOT / name, tmp_path / name)
    (tmp_path / "CMakeLists.txt").write_text(PROJECT)
    (tmp_path / "main.c").write_text("int main(void) { return 0; }\n")
    return tmp_path


def run(tree, script, **env):
    return subprocess.run([tree / script], env={"PATH": os.environ["PATH"], "HOME": str(tree), **env},
                          capture_output=True, text=True, timeout=120, check=False)


@pytest.mark.parametrize("compiled,ci", [({"deploy/demo": 3, "tests/run": 1}, "true"), ({"tests/run": 4, "deploy/demo": 0}, "")])
def test_nothing_is_compiled_twice(tree, compiled, ci):
    for script, count in compiled.items():
        done = run(tree, script, CI=ci)
        assert done.returncode == 0, done.stderr
        assert re.fullmatch(r"(== .*\n)*building gtm:(( \d0%)* 100%)? done in \d+ s\n(== .*\n)*", done.stdout)
        assert (tree / "build/build.log").read_text().count("Building C object") == count
        assert ("-Werror" in (tree / "build/build.ninja").read_text()) == bool(ci)


@pytest.mark.parametrize("file,log", [("main.c", "build.log"), ("CMakeLists.txt", "configure.log")])
def test_a_failure_shows_the_error_and_names_the_log(tree, file, log):
    (tree / file).write_text("nonsense(\n")
    done = run(tree, "deploy/demo")
    assert done.returncode == 1 and f"{file}:1" in done.stderr and done.stderr.endswith(f"whole log: {tree}/build/{log}\n"), done.stderr
