# SPDX-License-Identifier: Apache-2.0
"""Runs the tests of another file in a pytest of its own, since a file has one world. Tests of other server versions do that."""
import os
import subprocess
import sys

import pytest

from harness import ROOT


def run_file(path, *options, **env):
    """Runs a file below tests/e2e in its long form."""
    done = subprocess.run([sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", ROOT / "tests" / "e2e" / path, *options],
                          env={**os.environ, "GTM_TESTS_LONG": "1", **env}, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout[-20000:]
    if " passed" not in done.stdout.splitlines()[-1]:
        pytest.skip(f"every case of {path} was skipped")
