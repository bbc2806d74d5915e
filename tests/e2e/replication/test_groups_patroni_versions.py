# SPDX-License-Identifier: Apache-2.0
"""The tests of the driver for Patroni once more with the newest packaged Patroni."""
import pytest

from lengths import long
from other_pytest import run_with


@long
@pytest.mark.parametrize("folders, path, selection", [
    ("patroni-forky postgresql-18", "replication/test_groups_patroni.py", ""),
    ("patroni-forky postgresql-18", "replication/test_groups_patroni_clusters.py", ""),
])
def test_newest(folders, path, selection):
    run_with(folders, path, selection)
