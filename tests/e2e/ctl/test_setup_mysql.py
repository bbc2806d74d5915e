# SPDX-License-Identifier: Apache-2.0
"""gtmctl db enroll with the real MariaDB and MySQL, on hosts that are namespaces (setup_hosts.py); deploy/mysql-options and mysql-stop."""
import ipaddress
import os
import re
import signal
import subprocess

import pytest

from group_servers import tool_bin
from harness import ROOT, SYSTEM_PG, wait_for
from lengths import long
from setup_hosts import World, join, own_etcd

ENROLL = ("db", "enroll", "orders")
DRIVERS = pytest.mark.parametrize("driver", ["mariadb", pytest.param("mysql", marks=long)])
SMALL = "[mysqld]\ninnodb_buffer_pool_size = 16M\ninnodb_use_native_aio = OFF\n"
STOP = ROOT / "deploy" / "mysql-stop"


@pytest.fixture(name="world")
def fixture_world(tmp_path):
    with World(tmp_path) as world:
        yield world


def joined_host(world):
    host = world.host("us-east")
    world.init(*own_etcd(world, host), regions=["eu-west"])
    world.ctl("node", "invite", f"us-east={host.address}", "-d", "shop", "--agent-only", "--with-database", "--offline")
    join(host, world.file("us-east"))
    return host


def server_host(world, driver):
    """A host that has joined, with a server as its package leaves it."""
    host = joined_host(world)
    host.sh("install -d -o mysql -g mysql /run/mysqld /var/lib/mysql")
    if driver == "mariadb":
        host.sh(f"printf '{SMALL}innodb_log_file_size = 4M\n' >/etc/mysql/mariadb.conf.d/70-small.cnf\n"
                "mariadb-install-db --user=mysql --skip-test-db --skip-name-resolve")
    else:
        programs = tool_bin("mysql-8.4")
        host.sh(f"ln -s {programs}/mysqld {programs}/mysql /usr/local/sbin; ln -s /bin/false /usr/local/sbin/mariadbd\n"
                "rm /etc/mysql/my.cnf; mkdir /etc/mysql/mysql.conf.d\n"
                f"printf '{SMALL}basedir = {programs.parent}\ndatadir = /var/lib/mysql\nsocket = /run/mysqld/mysqld.sock\nmysqlx = OFF\n"
                "bind-address = 127.0.0.1\n!includedir /etc/mysql/mysql.conf.d/\n' >/etc/mysql/my.cnf\n"
                "mysqld --initialize-insecure --user=mysql")
    host.sh(f"systemctl start {driver}")
    return host


def sql(host, statement, user="root"):
    return host.sh(f'cd /; runuser -u {user} -- mysql --no-defaults -u{user} --socket=/run/mysqld/mysqld.sock -NBe "{statement}"').split()


@DRIVERS
def test_enroll_changes_a_server_only_with_consent(world, driver):
    host = server_host(world, driver)
    sql(host, "CREATE DATABASE app")
    with host.unchanged():
        assert "does not replace it" in host.ctl(*ENROLL, "--standby", "--yes", code=5)
        assert "--configure is for" in host.ctl(*ENROLL, "--listen", code=5)
        assert "takes postgresql, mysql or mariadb" in host.ctl(*ENROLL, "--driver", "redis", code=5)
        assert "will be restarted" in host.ctl(*ENROLL, "--configure", code=2)
        said = host.ctl(*ENROLL, "--configure", "--dry-run")
        assert f"run systemctl restart {driver}" in said and f"bind_address = 127.0.0.1,{host.address}" in said
        assert ("CREATE USER" in said) == ("gtid_mode = ON" in said) == (driver == "mysql")
    said = host.ctl(*ENROLL, "--yes")
    assert "lacks these settings" in said and f"name: {driver}-us-east" in said and "run systemctl restart" not in said
    assert host.sh("stat -c '%U %a' /etc/gtm/agent-mysql/* /etc/mysql/*/zz-gtm.cnf | uniq; ls /run/units/gtm-agent-mysql.pid >/dev/null") \
        == "mysql 600\nroot 644\n"
    assert sql(host, "SELECT Super_priv, Grant_priv FROM mysql.user WHERE User = 'mysql'", user="mysql") == ["Y", "Y"]
    assert "CREATE USER" not in host.sh("cat /var/lib/mysql/binlog.0* 2>/dev/null | tr -cd ' A-Z'")
    host.ctl("config", "check", "/etc/gtm/mysql-db.yaml")

    # Exit status 0 means that the settings are active.
    host.sh(f"printf '[mysqld]\nbinlog_format = MIXED\n' >/etc/mysql/{driver}.conf.d/zzz.cnf; systemctl restart {driver}")
    assert "overrides a setting" in host.ctl(*ENROLL, "--configure", "--yes", code=1)
    host.sh("rm /etc/mysql/*/zzz.cnf")
    host.ctl(*ENROLL, "--configure", "--yes")
    assert sql(host, "SELECT @@log_bin, @@binlog_format, @@log_slave_updates") == ["1", "ROW", "1"]
    assert sql(host, "SHOW VARIABLES LIKE 'have_ssl'") == (["have_ssl", "YES"] if driver == "mariadb" else [])
    with host.unchanged():
        assert "Nothing needs to be changed" in host.ctl(*ENROLL, "--configure")
        assert "one enrolled agent" in host.ctl(*ENROLL, "--holds", "log", code=5)

    assert "/etc/gtm/agent-mysql/" in host.ctl("cert", "renew", "--force")
    assert host.sh("stat -c %U /etc/gtm/agent-mysql/* | uniq") == "mysql\n"
    if driver == "mysql":
        assert "mysql-stop $MAINPID" in host.sh("cat /etc/systemd/system/mysql.service.d/gtm.conf")


@DRIVERS
def test_enroll_moves_an_unused_server_aside(world, driver):
    host = server_host(world, driver)
    host.sh(f"pg_createcluster {SYSTEM_PG} main -o ssl=off -- --no-sync")
    assert f"postgresql, {driver}" in host.ctl(*ENROLL, "--standby", code=5)
    assert "moved aside" in host.ctl(*ENROLL, "--driver", driver, "--standby", code=2)
    host.ctl(*ENROLL, "--driver", driver, "--standby", "--yes")
    assert host.sh("stat -c %U /var/lib/mysql /var/lib/mysql.before-gtm/ibdata1; ls -A /var/lib/mysql") == "mysql\nmysql\n"
    assert f"--server_id={int(ipaddress.ip_address(host.address))} " in host.sh(f"{driver}d --print-defaults")
    with host.unchanged():
        assert "Nothing needs to be changed" in host.ctl(*ENROLL, "--standby")


@long
def test_enroll_finds_the_folder_that_is_compiled_into_the_server(world):
    """Debian 14 has /var/lib/mariadb, and no option file says so."""
    programs, host = tool_bin("mariadb-forky"), joined_host(world)
    host.sh(f"ln -s {programs}/mariadbd /usr/local/sbin; rm -rf /var/lib/mysql; install -d -o mysql -g mysql /run/mysqld /var/lib/mariadb\n"
            f"printf '{SMALL}innodb_log_file_size = 4M\nbasedir = {programs.parent}/usr\n' >/etc/mysql/mariadb.conf.d/70-small.cnf\n"
            f"{programs}/mariadb-install-db --basedir={programs.parent}/usr --datadir=/var/lib/mariadb --user=mysql --skip-test-db\n"
            "sed -i '/^datadir/d; /^provider_/d; /^plugin_load_add/d' /etc/mysql/mariadb.conf.d/*.cnf; systemctl start mariadb")
    sql(host, "CREATE DATABASE app")
    assert "does not replace it" in host.ctl(*ENROLL, "--standby", "--yes", code=5)
    host.ctl(*ENROLL, "--yes")
    assert "/var/lib/mariadb" in host.sh("cat /etc/gtm/mysql-db.yaml; ! test -e /var/lib/mysql")


def test_a_server_that_runs_on_another_folder_than_its_files_name_is_no_empty_host(world):
    host = server_host(world, "mariadb")
    host.sh("printf '[mysqld]\ndatadir = /var/lib/other\n' >/etc/mysql/mariadb.conf.d/80-data.cnf")
    with host.unchanged():
        assert "runs with its data in /var/lib/mysql/" in host.ctl(*ENROLL, "--driver", "mariadb", "--standby", "--yes", code=5)


def test_root_stays_out_of_paths_that_mysql_can_change(world):
    host, above = server_host(world, "mariadb"), "/var/lib/own/db"

    def enroll(parent, *args, **more):
        host.sh(f"printf '[mysqld]\ndatadir = {parent}/data\n' >/etc/mysql/mariadb.conf.d/80-data.cnf")
        return host.ctl(*ENROLL, "--driver", "mariadb", "--standby", "--yes", *args, **more)
    host.sh(f"install -d -o mysql /var/lib/own {above}; mkdir -p /var/lib/system/data /var/lib/own/sub; systemctl stop mariadb\n"
            f"mv /var/lib/mysql {above}/data")
    assert "systemctl start mariadb" in enroll(above, code=5)
    # The path changes while the service stops, which is after every check.
    host.sh("systemctl start mariadb; mv /usr/local/sbin/systemctl /usr/local/sbin/systemctl.real")
    wrapper = host.root / "usr/local/sbin/systemctl"
    wrapper.write_text(f'#!/bin/sh -e\nsystemctl.real "$@"\n[ "$1" != stop ] || (mv {above} {above}.real; ln -s /var/lib/system {above})\n')
    wrapper.chmod(0o755)
    assert "Permission denied" in enroll(above, code=1)
    assert host.sh("stat -c '%n %U' /var/lib/system/*") == "/var/lib/system/data root\n"

    assert "mysql cannot write to the folder above" in enroll("/var/lib/own/sub", code=5)
    assert "run install -d /var/lib/missing/" in enroll("/var/lib/missing", "--dry-run")
    host.sh(f"rm {above}; mv {above}.real {above}; mv /usr/local/sbin/systemctl.real /usr/local/sbin/systemctl")
    assert "systemctl start mariadb" in enroll(above, code=5)
    host.sh("systemctl start mariadb")
    assert "chown" not in enroll(above)
    assert host.sh(f"stat -c '%U %a' {above}/data; ls {above}") == "mysql 750\ndata\ndata.before-gtm\n"


def test_mysql_options_writes_only_the_settings_of_gtm(world):
    """Root's clients read that file, and load the plugins that it names."""
    host, path = world.host("us-east"), "/etc/mysql/mariadb.conf.d/zz-gtm.cnf"
    source = (ROOT / "replication" / "driver" / "mysql" / "options.c").read_text()
    names = re.findall(r'^    {"(\w+)", ', source, re.M)
    assert "read_only" in names
    names += [name.replace("master", "source").replace("slave", "replica") for name in names]
    header = re.search(r'"(# gtm.*)\\n"', (ROOT / "gtm" / "model" / "tables" / "node.h").read_text())[1]
    text = header + "\n[mysqld]\n" + re.search(r'"(datadir = .*)\\n"', source)[1] + "\n"
    text += "".join(f"{'loose-' * name.startswith('rpl')}{name} = ON\n" for name in names)

    def ask(request):
        return host.run(ROOT / "deploy" / "mysql-options", stdin=request.encode()).out
    assert "does not exist" in ask(f"{path}\n{text}")
    host.sh(f"touch {path}")
    assert ask(f"{path}\n{text}") == "ok\n" and host.sh(f"cat {path}; stat -c '%U %a' {path}*") == text + "root 644\n"
    for more in ("[client]", "!include /var/lib/mysql/x", "user = root", "read_only = ON\rpager = sh", "read_only = ON\0", "datadir = /root"):
        assert "not gtm's" in ask(f"{path}\n{text}{more}\n")
    assert "only zz-gtm.cnf" in ask(f"/etc/mysql/my.cnf\n{text}")
    assert host.sh(f"cat {path}") == text
    assert ask(f"{path}\n") == "ok\n" and host.sh(f"cat {path}") == ""
    pem = "-----BEGIN PRIVATE KEY-----\nAb+/0=\n-----END PRIVATE KEY-----\n"
    assert ask(f"{path}.pem\n{pem}") == "ok\n" and host.sh(f"cat {path}.pem; stat -c '%U %G %a' {path}.pem") == pem + "root mysql 640\n"
    assert "not gtm's" in ask(f"{path}.pem\n{text}") and "not gtm's" in ask(f"{path}\n{pem}")
    assert ask(f"{path}\n{text}ssl_cert = {path}.pem\n") == "ok\n" and "not gtm's" in ask(f"{path}\n{text}ssl_cert = /root/key.pem\n")


@pytest.mark.parametrize("client, armed, killed", [("true", "ON", False), ("false", "ON", True), ("false", "OFF", False)])
def test_mysql_stop_kills_only_a_server_whose_commits_may_wait(tmp_path, client, armed, killed):
    for program in ("mysql", "setpriv"):
        (tmp_path / program).symlink_to(f"/bin/{client}")
    (tmp_path / "gtm.cnf").write_text(f"loose-rpl_semi_sync_source_enabled = {armed}\n")
    env = {"PATH": f"{tmp_path}:{os.environ['PATH']}", "GTM_OPTION_FILE": str(tmp_path / "gtm.cnf")}
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as server:
        subprocess.run([STOP, str(server.pid)], env=env, check=True, timeout=30)
    assert server.returncode == (-signal.SIGKILL if killed else 0)
    subprocess.run([STOP, "--socket=/none"], env=env, check=True, timeout=30)  # the server has ended, so systemd names no process


@long
def test_mysql_stop_lets_no_waiting_commit_succeed(world):
    host = server_host(world, "mysql")
    sql(host, "CREATE DATABASE app; CREATE TABLE app.t (n INT); INSTALL PLUGIN rpl_semi_sync_source SONAME 'semisync_source.so'")
    host.ctl(*ENROLL, "--yes")
    host.sh(f"install {STOP} /usr/local/sbin/")
    stop = "cd /; mysql-stop $(cat /run/units/mysql.pid) --socket=/run/mysqld/mysqld.sock 2>&1"  # as root, like Ubuntu's unit
    assert host.sh(stop) == "" and sql(host, "SELECT @@super_read_only") == ["0"]
    sql(host, "SET GLOBAL rpl_semi_sync_source_enabled = ON")
    assert host.sh(stop) == "" and sql(host, "SELECT @@super_read_only") == ["1"]

    sql(host, "SET GLOBAL read_only = OFF, GLOBAL rpl_semi_sync_source_timeout = 4294967295, GLOBAL rpl_semi_sync_source_enabled = ON")
    host.sh("(set +e; mysql --socket=/run/mysqld/mysqld.sock -e 'INSERT INTO app.t VALUES (1)'; echo status $?) >/run/insert 2>&1 &")
    wait_for(lambda: sql(host, "SHOW STATUS LIKE 'Rpl_semi_sync_source_wait_sessions'")[1] == "1", "the commit waits")
    assert "it is killed" in host.sh(stop)
    wait_for(lambda: "status 1" in host.sh("cat /run/insert"), "the client has got an error")
