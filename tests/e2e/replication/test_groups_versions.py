# SPDX-License-Identifier: Apache-2.0
"""The main flows once more on the newer versions of PostgreSQL. Each file runs in a pytest of its own, since a file has one world."""
import os
import pathlib
import subprocess
import sys

import pytest

from group_servers import tool_bin
from lengths import long

FLOWS = ["test_groups.py", "test_groups_rejoin.py", "test_groups_members.py"]


@long
@pytest.mark.parametrize("flows", FLOWS)
@pytest.mark.parametrize("version", ["postgresql-17", "postgresql-18"])
def test_main_flows(version, flows):
    programs = tool_bin(version)
    env = {**os.environ, "GTM_TESTS_LONG": "1", "GTM_PG_BIN": str(programs), "PATH": f"{programs}:{os.environ['PATH']}"}
    done = subprocess.run([sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", pathlib.Path(__file__).with_name(flows)],
                          env=env, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout[-20000:]
