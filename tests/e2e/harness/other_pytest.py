# SPDX-License-Identifier: Apache-2.0
"""Runs the tests of another file in a pytest of its own, since a file has one world. Tests of other server versions do that."""
import os
import subprocess
import sys

import pytest

from group_servers import tool_bin
from harness import ROOT

# The programs that tests do not take from PATH, each with the variable that names it, and its value below the folder.
VARIABLES = {"postgres": ("GTM_PG_BIN", ""), "etcd": ("GTM_ETCD_BIN", ""), "valkey-server": ("GTM_REDIS_SERVER", "valkey-server")}


def run_file(path, *options, **env):
    """Runs a file below tests/e2e in its long form, up to the first failure: the later ones would hide it."""
    done = subprocess.run([sys.executable, "-m", "pytest", "-qx", "-rN", "-p", "no:cacheprovider", ROOT / "tests" / "e2e" / path, *options],
                          env={**os.environ, "GTM_TESTS_LONG": "1", **env}, capture_output=True, text=True, check=False)
    if done.returncode:
        pytest.fail(done.stdout, pytrace=False)
    if " passed" not in done.stdout.splitlines()[-1]:
        pytest.skip(f"every case of {path} was skipped")


def run_with(folders, path, selection="", **env):
    """Runs the tests of a file that `-k selection` chooses, with the programs of these tools in place of the system's.

    `folders` has names from deploy/install-deps, such as "haproxy-forky pgbouncer-forky". The test skips if one is missing. Their
    programs come first on PATH, so a test must find a program with harness.find_program(), or by its bare name.
    """
    programs = [tool_bin(folder) for folder in folders.split()]
    for folder in programs:
        env |= {variable: str(folder / value) for program, (variable, value) in VARIABLES.items() if (folder / program).exists()}
    run_file(path, "-k", selection, PATH=":".join([*map(str, programs), os.environ["PATH"]]), **env)
