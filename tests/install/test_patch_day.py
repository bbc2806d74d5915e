# SPDX-License-Identifier: Apache-2.0
"""Patch day on the hosts of three-regions.md, under real systemd and under writes: an upgrade of PostgreSQL's package, reboots, and
the removal of gtm. The tests build on each other, and print for how long writes have stopped."""
import contextlib
import json
import os
import pathlib
import re
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from application import REGIONS, Application, has_none_of, set_up
from harness import SYSTEM_PG
from regions import FIRST, HOSTS, OTHERS, Regions, problems, sql, until

UNIT = f"postgresql@{SYSTEM_PG}-main.service"
GAP_S = 10  # with a new connection from 20 to 100 ms away, on a busy machine; without a handover, writes stop for good
VPN = """\
[Service]
RemainAfterExit=yes
ExecStart=true
ExecStop=-sh -c 'systemctl is-active gtm-handover@gtm-agent >/srv/handover'
[Install]
WantedBy=multi-user.target
"""


@pytest.fixture(scope="module", name="bed")
def fixture_bed(tmp_path_factory):
    with Regions(tmp_path_factory.mktemp("regions")) as bed:
        bed.start(pathlib.Path(os.environ["GTM_PACKAGES"]))
        set_up(bed)
        for region in REGIONS:
            bed.systems[region].sh(f"echo host shop app {bed.address(region)}/32 trust | tee -a /etc/postgresql/*/main/pg_hba.conf")
            sql(bed, region, "SELECT pg_reload_conf()")
        yield bed


def whole(bed):
    """Returns the region of the primary, once every server runs in its own unit and replicates."""
    def look():
        status, said = bed.type("gtmctl db show orders -o json 2>/dev/null")
        group = json.loads(said)["item"] if status == 0 else {}
        return group.get("health") == "up" and group["settled"] and len(group["voters"]) == 2 and not group["operation"] and group["writer"]
    primary = until(look, "the database cluster is whole").removeprefix("pg-")
    for region in REGIONS:
        host = bed.systems[region]
        until(lambda host=host: host.sh(f"systemctl is-active {UNIT} gtm-handover@{UNIT}", check=False) == "active\n" * 2, f"{UNIT} runs")
        assert UNIT in host.sh(f"cat /proc/$(head -n 1 /var/lib/postgresql/{SYSTEM_PG}/main/postmaster.pid)/cgroup")
    return primary


@contextlib.contextmanager
def under_writes(bed, what):
    with contextlib.closing(Application(bed)) as application:
        application.start()
        for region in REGIONS:
            application.also_write_to(bed.address(region), region)
        application.goes_on()
        yield
        primary = whole(bed)
        application.goes_on()
    gap_s = application.report(what)
    assert set(application.acknowledged) <= set(sql(bed, primary, "TABLE items", "shop").split())
    assert gap_s < GAP_S and all(application.lookups)
    sql(bed, primary, "DELETE FROM items", "shop")


def test_the_agent_starts_its_standbys_through_their_units(bed):
    assert whole(bed) == FIRST and has_none_of(bed, "RestartPending")
    with under_writes(bed, "a plain switchover"):
        bed.must(f"gtmctl switchover run orders --to pg-{OTHERS[0]} --yes")


def test_the_helper_touches_only_the_units_of_its_user(bed):
    host = bed.systems[FIRST]
    before = host.sh("systemctl show --property=MainPID nginx")
    host.sh("runuser -u postgres -- perl -MIO::Socket::UNIX -e "
            "'$s = IO::Socket::UNIX->new(q(/run/gtm-database-unit-postgres.sock)); print $s qq(restart nginx.service\\n); shutdown $s, 1; <$s>'")
    until(lambda: "no unit of postgres" in host.sh("journalctl -u 'gtm-database-unit@*'"), "the helper has refused")
    assert host.sh("systemctl show --property=MainPID nginx") == before


def test_an_upgrade_of_the_package_takes_effect_without_another_command(bed):
    old = whole(bed)
    with under_writes(bed, "apt upgrade on a standby's host and on the primary's"):
        for region in (FIRST, old):
            host = bed.systems[region]
            host.sh(f"apt-get install --reinstall postgresql-{SYSTEM_PG}")
            assert whole(bed) == old or region == old
            assert "deleted" not in host.sh(f"readlink /proc/$(systemctl show --value --property=MainPID {UNIT})/exe")
    assert whole(bed) != old and has_none_of(bed, "RestartPending")


def test_one_command_restarts_servers_whose_program_was_replaced(bed):
    program = f"/usr/lib/postgresql/{SYSTEM_PG}/bin/postgres"
    for region in REGIONS:
        bed.systems[region].sh(f"cp {program} {program}.new; mv {program}.new {program}")
    until(lambda: bed.must("gtmctl db show orders -o json").count('"needs_restart": null') == 0, "all need a restart")
    with under_writes(bed, "gtmctl db restart"):
        print(bed.must("gtmctl db restart orders"))
    assert has_none_of(bed, "RestartPending")


def test_a_server_that_could_not_start_returns_to_its_unit(bed):
    primary = whole(bed)
    standby = bed.systems[next(region for region in REGIONS if region != primary)]
    standby.sh("pg_conftool set shared_preload_libraries absent")
    assert "could not access file" in bed.must("gtmctl db restart orders --all", code=1)
    standby.sh("systemctl stop gtm-database-unit@postgres.socket; pg_conftool remove shared_preload_libraries")
    until(lambda: sql(bed, primary, "SELECT count(*) FROM pg_stat_replication") == "2\n", "the agent has started it itself")
    standby.sh("systemctl start gtm-database-unit@postgres.socket")
    until(lambda: f"runs outside {UNIT}" in str(problems(bed)), "that is listed")
    standby.sh(f"rm -f /run/postgresql/{SYSTEM_PG}-main.pid")  # as systemd does when the unit fails
    assert "is stopped" not in standby.sh("gtmctl db enroll orders --dry-run 2>&1")
    with under_writes(bed, "gtmctl db restart of one standby"):
        bed.must("gtmctl db restart orders")
    until(lambda: "runs outside" not in str(problems(bed)), "nothing is listed")


def test_a_replaced_etcd_is_a_problem_until_its_restart(bed):
    host = bed.systems[OTHERS[1]]
    host.sh("cp /usr/bin/etcd /usr/bin/etcd.new; mv /usr/bin/etcd.new /usr/bin/etcd")
    until(lambda: "systemctl restart gtm-etcd" in str(problems(bed)), "another node lists the problem")
    with under_writes(bed, "restart of etcd"):
        host.sh("systemctl kill gtm-etcd")  # only a removed member may stay down
        until(lambda: has_none_of(bed, "RestartPending") and host.sh("systemctl is-active gtm-etcd", check=False) == "active\n", "it is back")


def test_a_reboot_hands_over_and_a_restart_of_the_agent_does_not(bed):
    old = whole(bed)
    bed.systems[old].sh("systemctl restart gtm-agent")
    assert whole(bed) == old
    (bed.systems[old].root / "etc/systemd/system/vpn.service").write_text(VPN)
    bed.systems[old].sh("systemctl enable --now vpn")
    with under_writes(bed, "reboot of the primary's host"):
        bed.reboot(old)
    assert whole(bed) != old and bed.systems[old].sh("cat /srv/handover") == "inactive\n"


def test_all_hosts_shut_down_at_once(bed):
    assert sql(bed, whole(bed), "INSERT INTO items VALUES ('kept')", "shop") == "INSERT 0 1\n"
    began = time.monotonic()
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda region: bed.systems[region].shut_down(), REGIONS))
    print(f"\nall hosts were down after {time.monotonic() - began:.0f} s")
    assert time.monotonic() - began < 60
    for region in REGIONS:
        bed.systems[region].boot(f"/run/netns/{bed.wan.names[region]}", wait=False)
        (bed.home / "hosts" / bed.address(region)).write_text(bed.systems[region].pid)
    assert sql(bed, whole(bed), "TABLE items", "shop") == "kept\n"


def test_gtm_is_removed_in_two_commands_and_the_database_stays(bed):
    primary = whole(bed)
    host, purge = bed.systems[primary], f"ssh {HOSTS[primary]} sudo apt purge gtmd"
    assert "gtmctl apply cluster.yaml --allow-mass-delete" in bed.must(purge, code=100)
    assert host.sh("systemctl is-active gtm-etcd gtmd gtm-agent") == "active\n" * 3
    path = bed.home / "shop/cluster.yaml"
    path.write_text(re.sub(r"^groups:\n(  .*\n)*|.*group: orders.*\n", "", path.read_text(), flags=re.M))
    bed.must("gtmctl apply shop/cluster.yaml --allow-mass-delete --yes")
    bed.must(purge)
    bed.reboot(primary)
    until(lambda: sql(bed, primary, "INSERT INTO items VALUES ('without gtm')", "shop") == "INSERT 0 1\n", "the primary takes writes")
