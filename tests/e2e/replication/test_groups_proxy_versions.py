# SPDX-License-Identifier: Apache-2.0
"""The tests of the proxies once more with the newest packaged HAProxy."""
import pytest

from lengths import long
from other_pytest import run_with


@long
@pytest.mark.parametrize("folders, path, selection", [
    ("haproxy-forky", "replication/test_groups_session_proxy.py", "switchover or failover"),
    ("haproxy-experimental", "replication/test_groups_session_proxy.py", ""),
    ("haproxy-experimental", "traffic/test_haproxy.py", ""),
])
def test_newest(folders, path, selection):
    run_with(folders, path, selection)
