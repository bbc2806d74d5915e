# SPDX-License-Identifier: Apache-2.0
"""The tests of the proxies once more with the newest packaged HAProxy and pgbouncer."""
import pytest

from lengths import long
from other_pytest import run_with


@long
@pytest.mark.parametrize("folders, path, selection", [
    ("pgbouncer-forky", "replication/test_groups_transaction_proxy.py", "switchover or failover or roles or certificate"),
    ("pgbouncer-forky haproxy-forky", "replication/test_groups_poolers.py", "switchover or demoted or told"),
    ("haproxy-forky", "replication/test_groups_session_proxy.py", "switchover or failover"),
    ("haproxy-experimental", "replication/test_groups_session_proxy.py", ""),
    ("haproxy-experimental", "traffic/test_haproxy.py", ""),
])
def test_newest(folders, path, selection):
    run_with(folders, path, selection)
