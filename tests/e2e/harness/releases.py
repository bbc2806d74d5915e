# SPDX-License-Identifier: Apache-2.0
"""The programs of earlier releases. Give their folder to a node or an agent as its `release`."""
import functools
import os
import pathlib
import subprocess

import pytest

from harness import ROOT

NO_HISTORY = 77


@functools.cache
def build_release(*commit):
    """The previous release, unless a commit is named. tests/run has built that one before the tests begin."""
    done = subprocess.run([ROOT / "tests" / "support" / "releases" / "build", *commit], capture_output=True, text=True, check=False)
    if done.returncode == NO_HISTORY:
        pytest.skip(done.stderr.strip())
    assert done.returncode == 0, done.stderr
    return pathlib.Path(done.stdout.strip())


def previous_release():
    ready = os.environ.get("GTM_PREVIOUS_BIN")
    return pathlib.Path(ready).resolve() if ready else build_release()
