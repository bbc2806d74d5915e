# SPDX-License-Identifier: Apache-2.0
"""db enroll on hosts whose PostgreSQL is laid out as by RPMs, conda or a source build. GTM_PG_BIN names another build of it."""
import re

import pytest
import yaml

from group_servers import PG_BIN
from harness import BUILD, SYSTEM_PG, wait_for
from lengths import long
from setup_hosts import REGIONS, World, join, own_etcd

PGDG, PGDG_DATA = f"/usr/pgsql-{SYSTEM_PG}/bin", f"/var/lib/pgsql/{SYSTEM_PG}/data"
AS_POSTGRES = "setpriv --reuid postgres --regid postgres --clear-groups env -C /"
# Only this host's mount namespace sees the changes.
WITHOUT_WRAPPERS = """mkdir /run/upper /run/spare; cp /usr/local/sbin/systemctl /run
mount -t overlay -o lowerdir=/usr,upperdir=/run/upper,workdir=/run/spare overlay /usr
mkdir -p {programs}; cp /usr/lib/postgresql/{version}/bin/* {programs}; ln -s /usr/lib/postgresql/{version}/lib {programs}/..
rm -r /usr/bin/pg_* /usr/bin/psql /usr/lib/postgresql/*/bin
install /run/systemctl /usr/local/sbin"""
# Makes the server in PGDG_DATA a service.
SYSTEMCTL = f"""#!/bin/sh
case $* in
show*MainPID*) printf 'MainPID=1\\nId=cron.service\\n\\nMainPID=%s\\nId=pgdg.service\\n' $(head -1 {PGDG_DATA}/postmaster.pid) ;;
*pgdg.service) {AS_POSTGRES} {PGDG}/pg_ctl $1 -D {PGDG_DATA} -l {PGDG_DATA}/server.log ;;
*) exec /run/systemctl "$@" ;;
esac
"""


@pytest.fixture(name="world")
def fixture_world(tmp_path):
    with World(tmp_path) as world:
        yield world


def install(host, programs):
    host.sh(WITHOUT_WRAPPERS.format(programs=programs, version=SYSTEM_PG))


def start(host, programs, data, settings=""):
    settings = "unix_socket_directories = '/run/postgresql'\n" + settings  # the hosts share /tmp
    host.sh(f"install -d -o postgres {data}; {AS_POSTGRES} {programs}/initdb -N --no-locale {data}\n"
            f"echo \"{settings}\" >>{data}/postgresql.conf; {AS_POSTGRES} {programs}/pg_ctl start -D {data} -l {data}/server.log")


def enroll(host, *options, **more):
    return host.ctl("db", "enroll", "orders", *options, **more)


def enrolled(host):
    member, = yaml.safe_load(host.sh("cat /etc/gtm/db.yaml"))["agent"]["members"]
    return member["data"], member["bin_dir"]


@pytest.fixture(name="host")
def fixture_host(world):
    host = world.host("us-east")
    world.init(*own_etcd(world, host), regions=["eu-west"])
    world.ctl("node", "invite", f"us-east={host.address}", "-d", "shop", "--agent-only", "--with-database", "--offline")
    join(host, world.file("us-east"))
    install(host, PGDG)
    return host


def test_enroll_finds_servers_by_their_data_folders(host):
    other = "/var/lib/other"
    (host.root / "usr/local/sbin/systemctl").write_text(SYSTEMCTL)
    assert "no PostgreSQL cluster" in enroll(host, code=5)
    host.sh(f"install -d -o postgres {PGDG_DATA}")
    assert "add --standby" in enroll(host, code=5)
    assert f"{PGDG_DATA}, and its programs are in {PGDG}" in enroll(host, "--standby", "--dry-run")

    start(host, PGDG, PGDG_DATA)
    said = enroll(host, "--standby", "--dry-run")
    assert "systemctl stop pgdg.service" in said and "After=pgdg.service" in said
    host.sh(f"{AS_POSTGRES} {PGDG}/createuser app")
    start(host, PGDG, other, "port = 5433\nunix_socket_directories = '/var/lib/postgresql'")
    with host.unchanged():
        assert f"{PGDG_DATA}, {other}" in enroll(host, code=5)
        assert "does not replace it" in enroll(host, "--cluster", PGDG_DATA, "--standby", "--yes", code=5)
        assert "no systemd service" in enroll(host, "--cluster", other, "--listen", "--yes", code=5)
        assert "does not belong to postgres" in enroll(host, "--cluster", "/var/lib", "--standby", "--yes", code=5)
        assert "cannot tell whether" in enroll(host, "--cluster", "/var/lib/postgresql", "--standby", "--yes", code=5)
        assert "--cluster /PATH" in enroll(host, "--cluster", "15/main", code=5)

    assert "port=5433" in enroll(host, "--cluster", other + "/", "--standby", "--yes")
    assert enrolled(host) == (other, PGDG)
    assert host.sh(f"ls {other}; stat -c '%U %a' {other} {other}.before-gtm/base") == "postgres 700\n" * 2
    assert "Nothing needs to be changed" in enroll(host, "--standby")

    host.sh("rm /etc/gtm/db.yaml")
    enroll(host, "--listen", "--yes")
    assert enrolled(host) == (PGDG_DATA, PGDG)
    assert host.sh(f"{AS_POSTGRES} {PGDG}/psql -XAtc 'SHOW listen_addresses'") == f"localhost,{host.address}\n"
    assert "Nothing needs to be changed" in enroll(host, "--listen")
    host.sh("rm /etc/gtm/db.yaml; systemctl stop pgdg.service")
    assert "does not replace it" in enroll(host, "--standby", "--yes", code=5)


def test_a_leftover_folder_does_not_compete_with_mariadb(host):
    host.sh(f"install -d -o mysql /var/lib/mysql; install -d -o postgres {PGDG_DATA}; echo {SYSTEM_PG} >{PGDG_DATA}/PG_VERSION")
    assert "gtm-agent-mysql" in enroll(host, "--standby", "--dry-run")


def test_enroll_refuses_the_answer_of_another_server(host):
    other = "/var/lib/other"
    start(host, PGDG, PGDG_DATA)
    start(host, PGDG, other, f"listen_addresses = '{host.address}'\nunix_socket_directories = ''")
    assert f"{PGDG_DATA} answers instead" in enroll(host, "--cluster", other, "--standby", "--yes", code=5)


def test_root_stays_out_of_paths_that_others_can_change(host):
    above = f"/var/lib/pgsql/{SYSTEM_PG}"
    start(host, PGDG, PGDG_DATA)
    # The path changes while the service stops, which is after every check.
    swap = f"server.log; mv {above} {above}.real; ln -s /var/lib/system {above}"
    (host.root / "usr/local/sbin/systemctl").write_text(SYSTEMCTL.replace("server.log", swap))
    host.sh(f"mkdir -p /var/lib/system/data; chown postgres /var/lib/pgsql {above}")
    assert "Permission denied" in enroll(host, "--standby", "--yes", code=1)
    assert host.sh("stat -c '%n %U' /var/lib/system/*") == "/var/lib/system/data root\n"

    host.sh(f"rm {above}; mv {above}.real {above}; mkdir -p /var/lib/open/sub /var/lib/pgsql/sub; chmod g+w /var/lib/open\n"
            "ln -s system /var/lib/safe; ln -s /var/lib/open/sub /var/lib/unsafe")
    assert "run chown" in enroll(host, "--standby", "--cluster", "/var/lib/safe/new", "--dry-run")
    for parent in "unsafe", "pgsql/sub", "missing":
        assert "cannot write to the folder above" in enroll(host, "--standby", "--cluster", f"/var/lib/{parent}/new", code=5)
    assert "chown" not in enroll(host, "--standby", "--yes")
    assert host.sh(f"stat -c '%U %a' {PGDG_DATA} {PGDG_DATA}.before-gtm/base") == "postgres 700\n" * 2


@long
def test_agents_copy_and_promote_with_the_programs_that_enroll_found(world):
    programs, data = "/usr/local/unusual/bin" if PG_BIN.is_relative_to("/usr/lib") else str(PG_BIN), "/usr/local/pgsql/data"
    world.init()
    hosts = primary, unused, empty = [world.host(region) for region in REGIONS[:3]]
    for host, region in zip(hosts, REGIONS):
        join(host, world.file(region))
        install(host, "/usr/local/unusual/bin")
        host.sh(f"install -d -o postgres /var/lib/gtm-agent; mkdir -p /usr/local/pgsql; install {BUILD}/bin/gtmd /run\n"
                f"echo exec {AS_POSTGRES} /run/gtmd --config /etc/gtm/db.yaml >/run/units/gtm-agent.start")
    world.await_nodes(3)
    start(primary, programs, data, f"listen_addresses = '{primary.address}'")
    primary.sh(f"{AS_POSTGRES} {programs}/createdb -h/run/postgresql shop")
    start(unused, programs, data)
    unused.sh(f"{AS_POSTGRES} {programs}/pg_ctl stop -D {data}")

    enroll(primary)
    enroll(unused, "--standby", "--yes")
    assert "first on the PATH" in enroll(empty, "--standby", "--cluster", data, code=5)
    enroll(empty, "--standby", "--cluster", data, before=("env", f"PATH={programs}"))
    assert {enrolled(host) for host in hosts} == {(data, programs)}

    file = world.folder / "shop/cluster.yaml"
    file.write_text(file.read_text() + re.sub("(?m)^# ", "", re.search(r"(?m)^# groups:\n(#  .*\n)+", file.read_text())[0]))
    world.ctl("db", "adopt", "orders", "-f", file, "--yes")

    def promoted():
        world.ctl("switchover", "run", "orders", "--to", "pg-ap-south", "--yes", code=None)
        return empty.run(*AS_POSTGRES.split(), f"{programs}/psql", "-h/run/postgresql", "-XAtc", "SELECT pg_is_in_recovery()", "shop").out == "f\n"

    wait_for(promoted, "the host that was empty has the primary", every_s=1)
