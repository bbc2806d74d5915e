# SPDX-License-Identifier: Apache-2.0
"""Every systemd unit of the packages does its job, on two hosts with Debian's etcd, PostgreSQL and Redis. The tests build on each
other, from gtmctl join to the purge."""
import json
import re

import pytest

from harness import ROOT, SYSTEM_PG
from queries import asking
from two_hosts import ADDRESSES, CLUSTER, FIRST, INSTALL, SECOND, adopt, answers, booted_hosts, connect, join_both, start_redis_agents

RUNNING = "systemctl list-units --no-legend --state=active,activating,deactivating,failed 'gtm*.service' 'gtm*.timer'"
# nice stands for the threads that renew signatures at a low priority, which they do only after days.
SOLVE = """#!/bin/sh
echo '{"format": 1, "regions": [{"region": "a", "demand": 900, "offers": [{"type": "small", "units": 100, "price": 96000}]}]}' |
    nice gtm-solve | grep -q on_demand
"""


@pytest.fixture(scope="module", name="hosts")
def fixture_hosts(tmp_path_factory):
    with booted_hosts(tmp_path_factory, "postgresql redis-server haproxy", f"postgresql/{SYSTEM_PG}") as hosts:
        yield hosts


def is_stored(primary, standby, item):
    primary.until(lambda: primary.sql(f"INSERT INTO orders VALUES ('{item}')") == "INSERT 0 1", "the primary takes a write")
    standby.until(lambda: standby.sql(f"SELECT DISTINCT item FROM orders WHERE item = '{item}'") == item, "the standby has the row")


def test_join_starts_etcd_and_the_node(hosts):
    first = hosts[0]
    for host in hosts:
        host.sh(INSTALL)
        assert host.sh("systemctl is-active gtmd gtm-etcd gtm-agent gtm-agent-redis", check=False) == "inactive\n" * 4
    join_both(hosts)
    for host, address in zip(hosts, ADDRESSES):
        answers(host, address, "www", "192.0.2.80")
    for unit, user in (("gtmd", "gtm"), ("gtm-etcd", "etcd")):
        first.until(lambda unit=unit: first.show(unit, "ActiveState") == "active", f"{unit} has started")
        status = first.sh(f"systemctl is-enabled {unit}; cat /proc/{first.show(unit)}/status")
        assert f"\nUid:\t{first.sh(f'id -u {user}').strip()}\t" in status and "\nNoNewPrivs:\t1\nSeccomp:\t2\n" in status, status


def test_the_sandbox_permits_signing_programs_the_solver_and_pings(hosts):
    first = hosts[0]
    ping = re.findall(r"^# +(\w+=CAP_NET_RAW)", (ROOT / "deploy/systemd/gtmd.service").read_text(), re.M)
    for host in hosts:
        host.write("etc/systemd/system/gtmd.service.d/ping.conf", "\n".join(["[Service]", *ping, ""]))
        host.write("usr/local/lib/gtm/solve", SOLVE)
        host.write("etc/gtm/node.yaml", "exec_dir: /usr/local/lib/gtm\n", "a")
        host.sh("chmod -R 755 /usr/local/lib/gtm && systemctl daemon-reload && systemctl restart gtmd")
    first.write("srv/shop/cluster.yaml", CLUSTER)
    first.sh("gtmctl apply -f shop/cluster.yaml --yes --wait && gtmctl zone sign example.com")

    def healthy():
        items = json.loads(first.sh("gtmctl endpoint list -o json"))["items"]
        return {item["pool"] for item in items if item["health"] == "up"} >= {"pinged", "solved"}
    first.until(healthy, "the ping and the program succeed")
    for host in hosts:
        assert "SYS" not in host.sh("journalctl -u gtmd --grep 'status=|signal' || true") and host.show("gtmd", "NRestarts") == "0"


def test_the_agent_copies_starts_and_switches_postgresql(hosts):
    first, second = hosts
    first.sh("gtmctl db enroll orders --member pg-1 --listen --yes")
    second.sh("gtmctl db enroll orders --member pg-2 --standby --yes")
    assert first.sql("CREATE TABLE orders (item text)") == "CREATE TABLE"
    adopt(first, "orders", "postgresql", "pg")
    is_stored(first, second, "adopted")
    server = second.postmaster()
    assert f"postgresql@{SYSTEM_PG}-main.service" in second.sh(f"cat /proc/{server}/cgroup")
    second.sh("systemctl restart gtm-agent")
    is_stored(first, second, "restarted")
    assert second.postmaster() == server
    for primary, standby, member, address in ((second, first, "pg-2", SECOND), (first, second, "pg-1", FIRST)):
        first.sh(f"gtmctl switchover run orders --to {member} --yes")
        answers(first, FIRST, "orders", address)
        is_stored(primary, standby, member)


def test_the_agent_of_redis_as_its_guide_sets_it_up(hosts):
    first, second = hosts
    start_redis_agents(hosts, "redis")
    first.sh("redis-cli set cart full")
    adopt(first, "sessions", "redis", "redis")
    first.sh("gtmctl switchover run sessions --to redis-2 --yes")
    answers(first, FIRST, "sessions", SECOND)
    assert second.sh("redis-cli getset cart empty") == "full\n"


def test_redis_is_restarted_through_its_unit(hosts):
    before = [host.show("redis-server") for host in hosts]
    hosts[0].sh("gtmctl db restart sessions --yes && gtmctl failback run sessions --yes")
    for host, old in zip(hosts, before):
        assert host.sh("pidof redis-server").split() == [host.show("redis-server")] != [old]
    assert hosts[1].sh("redis-cli get cart") == "empty\n"


def test_a_proxy_leads_to_the_primary_and_cannot_read_keys(hosts):
    for host in hosts:
        host.sh("gtmctl db proxy sessions")
        assert host.sh("redis-cli -p 16379 set proxied yes") == "OK\n"
        assert host.sh(f"ls /proc/{host.show('gtm-haproxy@sessions')}/root/etc/gtm") == ""


def test_a_reload_a_handover_and_an_upgrade_lose_no_query_and_restart_no_database(hosts):
    first, second = hosts
    kept = ("gtm-etcd", "redis-server", "gtm-haproxy@sessions")
    replaced = ("gtmd", "gtm-agent", "gtm-agent-redis", "gtm-proxy-agent@sessions.session")
    server, before = first.postmaster(), {unit: first.show(unit) for unit in kept + replaced}
    with asking(first, FIRST) as seen:
        first.sh("systemctl reload gtmd")
        first.hand_over()
        before["gtmd"] = first.show("gtmd")
        said = first.sh(f"{INSTALL} --reinstall")
        first.until(lambda: not first.has(before["gtmd"]), "the old gtmd has ended")
    assert seen == {"192.0.2.80"} and "gtmd: " not in said, said
    for unit in replaced:
        first.sh(f"cmp /proc/{first.show(unit)}/exe /usr/bin/gtmd")
    assert tuple(unit for unit, pid in before.items() if first.show(unit) == pid) == kept and first.postmaster() == server
    is_stored(first, second, "upgraded")


def test_the_watchdog_kills_a_primary_whose_agent_has_stopped(hosts):
    first, second = hosts
    for number, host in enumerate(hosts, 1):
        host.sh(f"systemctl enable --now gtm-guard@pg-{number}")
    first.sh("sed -i '/driver: postgresql/a\\    on_store_loss: fence' shop/cluster.yaml && gtmctl apply -f shop/cluster.yaml --yes --wait")
    first.until((first.root / "var/lib/gtm-guard/pg-1/armed").exists, "the watchdog has a deadline")
    is_stored(first, second, "guarded")
    first.sh("systemctl stop gtm-agent")
    first.until(lambda: first.sql("SELECT 1") != "1", "the primary is killed")
    first.sh("systemctl start gtm-agent")
    is_stored(first, second, "back")


def test_a_host_comes_back_from_a_reboot_although_its_address_comes_late(hosts):
    first, second = hosts
    first.shut_down()
    first.boot(wait=False)
    assert "timed out" not in first.sh("journalctl _PID=1")
    first.until(lambda: first.show("gtm-etcd", "NRestarts") != "0", "etcd has failed for want of its address")
    connect(hosts)
    answers(first, FIRST, "www", "192.0.2.80")
    is_stored(second, first, "rebooted")  # the first host has handed over before it shut down
    unit = f"postgresql@{SYSTEM_PG}-main.service"
    first.until(lambda: first.show(unit, "ActiveState") == "active", "the server's unit has started")
    assert unit in first.sh(f"cat /proc/{first.postmaster()}/cgroup")
    first.sh("systemctl reset-failed redis-server && systemctl start redis-server")  # Debian's unit has given up by now
    first.until(lambda: first.sh("redis-cli get cart", check=False) == "empty\n", "Redis is a replica again")


def test_a_removal_leaves_the_databases_running_under_a_watchdog_too(hosts):
    second = hosts[1]  # it has no etcd, which the watchdog needs for an orderly stop
    second.until((second.root / "var/lib/gtm-guard/pg-2/armed").exists, "the watchdog has a deadline")
    server = second.postmaster()
    assert "the package is not removed" in second.sh("apt remove gtmd", check=False)
    second.sh("GTM_RELEASE_DATABASES=1 apt remove gtmd")
    assert second.sh(RUNNING) == "" and second.postmaster() == server and second.sh("redis-cli ping") == "PONG\n"
    assert second.sql("INSERT INTO orders VALUES ('removed')") == "INSERT 0 1"


def test_certificates_are_renewed_again_when_the_package_is_back(hosts):
    hosts[1].sh("apt install --no-install-recommends ./gtmd_*.deb && systemctl is-active gtm-renew.timer")


def test_a_purge_keeps_the_keys_and_the_data_of_etcd(hosts):
    first = hosts[0]
    said = first.sh("GTM_RELEASE_DATABASES=1 apt purge gtm-node gtmd gtmctl gtm-solve")
    assert {"/etc/gtm", "/var/lib/gtm-etcd"} <= set(re.findall(r": (\S+) stays", said)), said
    assert first.sh(f"{RUNNING}; find /etc/systemd /lib/systemd -name 'gtm*' ! -type d") == ""
    first.sh("test -s /etc/gtm/secret.key && test -s /var/lib/gtm-etcd/member/snap/db")
