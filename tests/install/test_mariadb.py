# SPDX-License-Identifier: Apache-2.0
"""Debian's MariaDB under its own unit and gtm's, on two hosts. The tests build on each other."""
import pytest

from two_hosts import FIRST, INSTALL, SECOND, adopt, answers, booted_hosts, join_both

OPTION_FILE = "/etc/mysql/mariadb.conf.d/zz-gtm.cnf"


@pytest.fixture(scope="module", name="hosts")
def fixture_hosts(tmp_path_factory):
    with booted_hosts(tmp_path_factory, "mariadb-server mariadb-backup", "mysql") as hosts:
        yield hosts


def sql(host, statement):
    return host.sh(f'mariadb -NBe "{statement}"', check=False).strip()


def is_stored(primary, standby, item):
    primary.until(lambda: sql(primary, "SELECT @@read_only") == "0", "the primary is open")
    assert sql(primary, f"INSERT INTO shop.orders VALUES ('{item}')") == ""
    standby.until(lambda: sql(standby, f"SELECT item FROM shop.orders WHERE item = '{item}'") == item, "the standby has the row")


def server(host):
    return host.sh("cat /run/mysqld/mysqld.pid").strip()


def test_the_agent_adopts_and_copies_it_and_root_keeps_the_option_file(hosts):
    first, second = hosts
    for host in hosts:
        host.sh(INSTALL)
    join_both(hosts)
    first.sh("gtmctl db enroll orders --member my-1 --configure --yes")
    second.sh("gtmctl db enroll orders --member my-2 --standby --yes")
    assert sql(first, "CREATE DATABASE shop; CREATE TABLE shop.orders (item VARCHAR(20) PRIMARY KEY)") == ""
    before = server(first)
    adopt(first, "orders", "mariadb", "my")
    is_stored(first, second, "adopted")
    assert server(first) == before
    for host in hosts:
        assert host.sh(f"stat -c '%U %a' $(ls {OPTION_FILE}* | grep -v pem); grep -x 'read_only.*' {OPTION_FILE}") == "root 644\nread_only = ON\n"


def test_a_killed_server_is_started_once_although_its_unit_restarts_it_too(hosts):
    first, second = hosts
    first.sh(f"kill -KILL {server(first)}")
    is_stored(first, second, "killed")
    started = server(first)
    first.until(lambda: first.show("mariadb", "ActiveState") in ("active", "failed"), "the server's own unit is at rest")
    is_stored(first, second, "restarted")
    assert server(first) == started and first.sh("pidof mariadbd").split() == [started]


def test_after_a_switchover_its_unit_starts_the_former_primary_read_only(hosts):
    first, second = hosts
    first.until(lambda: "ready" in first.sh("gtmctl switchover run orders --to my-2 --dry-run >/dev/null && echo ready", check=False),
                "the agents have reported the new stream")
    first.sh("gtmctl switchover run orders --to my-2 --yes")
    answers(first, FIRST, "orders", SECOND)
    is_stored(second, first, "switched")
    first.sh("systemctl stop gtm-agent-mysql; mariadb-admin shutdown")
    first.until(lambda: not first.sh("pidof mariadbd", check=False), "the server has ended")
    first.sh("systemctl restart mariadb")
    assert sql(first, "SELECT @@read_only") == "1"
    first.sh("systemctl start gtm-agent-mysql")
    is_stored(second, first, "back")


def test_a_replaced_program_is_noticed_and_restarted_through_its_unit(hosts):
    first, second = hosts
    for host in hosts:
        host.sh("cd /usr/sbin; cp mariadbd new; mv new mariadbd")
    first.until(lambda: "my-1 and my-2 must be restarted" in first.sh("gtmctl problems -o json", check=False), "the problem is listed")
    first.sh("gtmctl db restart orders --yes && gtmctl failback run orders --yes")
    is_stored(second, first, "patched")
    for host in hosts:
        assert host.show("mariadb") == server(host) and "deleted" not in host.sh(f"readlink /proc/{server(host)}/exe")


def test_the_watchdog_kills_a_primary_whose_agent_has_stopped(hosts):
    first, second = hosts
    for number, host in enumerate(hosts, 1):
        host.sh(f"systemctl enable --now gtm-guard@my-{number}")
    first.sh("sed -i '/driver: mariadb/a\\    on_store_loss: fence' shop/cluster.yaml && gtmctl apply -f shop/cluster.yaml --yes --wait")
    second.until((second.root / "var/lib/gtm-guard/my-2/armed").exists, "the watchdog has a deadline")
    second.sh("systemctl stop gtm-agent-mysql")
    second.until(lambda: sql(second, "SELECT 1") != "1", "the primary is killed")
    second.sh("systemctl start gtm-agent-mysql")
    is_stored(second, first, "guarded")


def test_a_removal_leaves_the_server_running(hosts):
    second = hosts[1]
    before = server(second)
    second.sh("GTM_RELEASE_DATABASES=1 apt remove gtmd")
    assert second.sh("systemctl list-units --no-legend --state=active 'gtm*.service' 'gtm*.socket'") == ""
    assert server(second) == before and sql(second, "SELECT @@read_only") == "0"
    assert "read_only" not in second.sh(f"cat {OPTION_FILE}")
