# SPDX-License-Identifier: Apache-2.0
"""The main flows once more on the newest packaged MariaDB. The newest MySQL is one of mysql_harness.FLAVOURS."""
import pytest

from lengths import long
from other_pytest import run_with


@long
@pytest.mark.parametrize("folders, path, selection", [
    ("mariadb-forky", "replication/test_groups_mysql.py", "mariadb"),
    ("mariadb-forky", "replication/test_groups_mysql_fencing.py", "mariadb"),
    ("mariadb-forky", "replication/test_groups_mysql_tls.py", "mariadb"),
    ("mariadb-forky", "replication/test_groups_mysql_lost_rows.py", "mariadb"),
    ("mariadb-forky", "traffic/test_checks_mysql.py", "mariadb"),
])
def test_newest(folders, path, selection):
    run_with(folders, path, selection)
