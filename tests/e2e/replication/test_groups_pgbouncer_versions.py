# SPDX-License-Identifier: Apache-2.0
"""The tests of poolers once more with the newest pgbouncer. Their own runs have the oldest that gtm accepts."""
import pytest

from group_servers import tool_bin
from lengths import long
from other_pytest import run_file


@long
@pytest.mark.parametrize("flows", ["transaction_proxy", "proxy_reloads", "proxy_limits", "poolers"])
def test_the_newest_pgbouncer(flows):
    run_file(f"replication/test_groups_{flows}.py", GTM_PGBOUNCER=str(tool_bin("pgbouncer-1.26") / "pgbouncer"))


@long
def test_with_a_server_that_reports_its_search_path():
    run_file("replication/test_groups_transaction_proxy.py", "-k", "who_gets_in or new_settings or restore or switchover_fails",
             GTM_PGBOUNCER=str(tool_bin("pgbouncer-1.26") / "pgbouncer"), GTM_PG_BIN=str(tool_bin("postgresql-18")))
