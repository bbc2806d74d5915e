# SPDX-License-Identifier: Apache-2.0
"""Debian's Valkey under its own user and unit, and needrestart, on two hosts. The tests build on each other."""
import re

import pytest

from two_hosts import FIRST, INSTALL, SECOND, adopt, answers, booted_hosts, join_both, start_redis_agents


@pytest.fixture(scope="module", name="hosts")
def fixture_hosts(tmp_path_factory):
    with booted_hosts(tmp_path_factory, "valkey-server needrestart cron", "valkey", backports=True) as hosts:
        yield hosts


def is_master(host):
    return host.sh("valkey-cli role", check=False).startswith("master")


def test_its_agent_runs_as_the_guide_says(hosts):
    first, second = hosts
    for host in hosts:
        host.sh(INSTALL)
    join_both(hosts)
    start_redis_agents(hosts, "valkey")
    first.sh("valkey-cli set cart full")
    adopt(first, "sessions", "redis", "redis")
    first.sh("gtmctl switchover run sessions --to redis-2 --yes")
    answers(first, FIRST, "sessions", SECOND)
    assert second.sh("valkey-cli getset cart empty") == "full\n"
    assert first.show("gtm-agent-redis", "User") == "valkey" and first.sh("systemctl list-units --failed --no-legend 'gtm*'") == ""


def test_it_is_restarted_through_its_unit(hosts):
    before = [host.show("valkey-server") for host in hosts]
    hosts[0].sh("gtmctl db restart sessions --yes")
    for host, old in zip(hosts, before):
        assert host.sh("pidof valkey-server").split() == [host.show("valkey-server")] != [old]
        assert "no unit of" not in host.sh("journalctl -u 'gtm-database-unit*'")


def test_a_stop_of_its_unit_waits_for_a_switchover(hosts):
    old, new = sorted(hosts, key=is_master, reverse=True)
    old.until(lambda: old.show("gtm-handover@valkey-server", "ActiveState") == "active", "the unit is watched")
    old.sh("systemctl stop valkey-server")
    assert is_master(new)
    old.sh("systemctl start valkey-server")
    old.until(lambda: old.sh("valkey-cli get cart", check=False) == "empty\n", "it is a replica again")


def test_needrestart_restarts_other_services_only(hosts):
    first = hosts[0]
    ours = ["gtm-agent-valkey", "gtm-etcd", "gtmd", "valkey-server"]
    before = {unit: first.show(unit) for unit in ("cron", *ours)}
    said = first.sh("cd /usr/lib/*-linux-gnu; cp -p libc.so.6 new; mv new libc.so.6; needrestart -l -r a -u NeedRestart::UI::stdio")
    assert [unit for unit, pid in before.items() if first.show(unit) != pid] == ["cron"], said
    assert set(ours) <= set(re.findall(r"restart (\S+)\.service", said.partition("deferred")[2])), said


def test_an_upgrade_restarts_its_agent_and_a_purge_leaves_no_link(hosts):
    first = hosts[0]
    agent = first.show("gtm-agent-valkey")
    first.sh(f"{INSTALL} --reinstall")
    assert first.show("gtm-agent-valkey") not in (agent, "0")
    first.sh("GTM_RELEASE_DATABASES=1 apt purge gtm-node gtmd gtmctl gtm-solve")
    assert first.sh("pidof gtmd; find /etc/systemd /etc/needrestart -name 'gtm*' ! -type d", check=False) == ""
