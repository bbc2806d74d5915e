# SPDX-License-Identifier: Apache-2.0
"""The tests of poolers once more with the newest pgbouncer. Their own runs have the oldest that gtm accepts."""
import pytest

from lengths import long
from other_pytest import run_with


@long
@pytest.mark.parametrize("flows", ["transaction_proxy", "proxy_reloads", "proxy_limits", "poolers"])
def test_the_newest_pgbouncer(flows):
    run_with("pgbouncer-forky", f"replication/test_groups_{flows}.py")


@long
def test_with_a_server_that_reports_its_search_path():
    run_with("pgbouncer-forky postgresql-18", "replication/test_groups_transaction_proxy.py",
             "who_gets_in or new_settings or restore or switchover_fails")
