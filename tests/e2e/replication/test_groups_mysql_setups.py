# SPDX-License-Identifier: Apache-2.0
"""MariaDB and MySQL in other set-ups: with TLS, refused, across a cut, strict and asynchronous. Each test has a group of its own."""
import contextlib
import re
import shutil
import signal

import pytest

from certs import Certs
from cluster_harness import REGIONS, OverWan
from group_harness import STRICT, group_cluster
from group_servers import give, owned_folder
from group_world import findings
from group_writer import check_writers
from harness import address, wait_for
from lengths import long
from mysql_harness import FLAVOURS, MysqlGroup, mysql_group
from netns_harness import Wan

pytestmark = long


@pytest.mark.parametrize("flavour", FLAVOURS[:2])
def test_the_owners_tls_stays_on_every_stream_and_copy(flavour):
    with contextlib.ExitStack() as stack:
        certs = Certs(owned_folder())
        stack.callback(shutil.rmtree, certs.dir)
        cert, key = certs.odd("db", ",".join(f"IP:{address(31 + i)}" for i in range(3)), usage="serverAuth,clientAuth")
        for path in certs.dir.iterdir():
            give(path)
        group = stack.enter_context(mysql_group(flavour, found=False, settings=f"ssl_ca = {certs.ca}\nssl_cert = {cert}\nssl_key = {key}"))
        first, second, third = group.hosts
        for host in (second, third):
            host.sql("STOP REPLICA")
            host.follow(first, f", MASTER_SSL = 1, MASTER_SSL_CA = '{certs.ca}', MASTER_SSL_CERT = '{cert}', MASTER_SSL_KEY = '{key}', "
                               "MASTER_SSL_VERIFY_SERVER_CERT = 1")
        group.found()
        group.run("switchover", "--to", second.name)
        assert group.heal_without_data(third) is second
        for host in (first, third):
            stream = host.replica()
            assert (stream["Master_SSL_Verify_Server_Cert"], stream["Master_SSL_CA_File"], stream["Master_SSL_Cert"]) == ("Yes", certs.ca, cert)
        assert second.sql("SELECT DISTINCT ssl_type FROM mysql.user WHERE User LIKE 'gtm%' AND User NOT LIKE '%my-eu'") == [("X509",)]


@pytest.mark.parametrize("flavour", FLAVOURS[:2])
def test_an_adoption_is_refused_with_the_cause(flavour):
    def refused(host, cause):
        wait_for(lambda: re.search(f"{host.name}: .*{re.escape(cause)}", " ".join(group.adopt("--yes").err.split())), f"{host} is refused: {cause}",
                 shown=lambda: group.adopt("--dry-run").err)

    with mysql_group(flavour, found=False) as group:
        primary, standby, _ = group.hosts
        group.world.apply()
        for host in group.hosts:
            host.agent.start()
        standby.sql("STOP REPLICA")
        refused(standby, "its replication is stopped")
        standby.sql("SET GLOBAL binlog_format = 'STATEMENT'")
        standby.sql("START REPLICA")
        refused(standby, "binlog_format = ROW")
        standby.sql("STOP REPLICA")
        standby.sql("SET GLOBAL binlog_format = 'ROW'")
        standby.sql("START REPLICA")
        primary.sql("CREATE TABLE app.old (n INT) ENGINE = MyISAM")
        refused(primary, "app.old")
        primary.sql("DROP TABLE app.old")
        config = primary.config.read_text()
        primary.config.write_text(config.replace("!include", "#"))
        refused(primary, "the server does not read")
        primary.config.write_text(config)
        primary.option_file.write_text("[mysqld]\nmax_connections = 61\n")
        refused(primary, "has settings that are not gtm's")
        assert primary.option_file.read_text().endswith("61\n")
        primary.option_file.write_text("")
        standby.sql("INSERT INTO app.orders VALUES ('errant', 1)")
        refused(standby, "errant")
        standby.stop()
        if standby.mariadb:
            standby.start("--wsrep-on", "--wsrep-provider=/usr/lib/galera/libgalera_smm.so", "--wsrep-cluster-address=gcomm://",
                          f"--wsrep-provider-options=gcache.size=1M;gmcast.listen_addr=tcp://{standby.address}:14567",
                          f"--wsrep-node-address={standby.address}")
        else:
            standby.start("--plugin-load-add=group_replication.so", "--group-replication-start-on-boot=OFF",
                          "--group-replication-group-name=aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa")
        refused(standby, "Galera" if standby.mariadb else "Group Replication")
        assert not any(h.sql("SELECT User FROM mysql.user WHERE User LIKE 'gtm%'") for h in group.hosts)


@pytest.mark.parametrize("flavour", FLAVOURS[:2])
def test_a_primary_that_is_cut_off_acknowledges_nothing_to_its_own_side(flavour):
    with Wan(REGIONS, seed=4, delay_ms=4) as wan, mysql_group(flavour, OverWan(wan)) as group:
        old = group.primary()
        other = next(n for n in group.world.nodes if n.region != old.region)
        with group.writer(region=old.region, timeout_s=60) as inside, group.writer(by_name=True, region=other.region) as outside:
            inside.wait(old.address)
            wan.cut(old.region)
            new = group.primary(but=old, node=other)
            outside.wait(new.address)
            assert group.heal() is new
        check_writers(new, inside, outside)
        group.wait_same_rows()


def test_the_guard_kills_the_primary_of_a_strict_group_whose_agent_hangs():
    with group_cluster() as world, MysqlGroup(world, guards=True) as group:
        old = group.found(failover=STRICT)
        group.wait_guarded()
        with group.writer() as writer:
            writer.wait()
            old.agent.signal(signal.SIGSTOP)
            wait_for(lambda: not old.pid(), "the guard has killed it")
            writer.wait(group.primary(but=old).address)
            check_writers(group.heal(), writer)


def test_an_asynchronous_group_waits_for_nobody_and_counts_what_it_loses():
    with group_cluster() as world, MysqlGroup(world) as group:
        old = group.found(failover="{mode: manual}", mode="asynchronous")
        assert old.value("SELECT @@rpl_semi_sync_master_enabled") == 0 and "killed_commits" not in findings(group)
        for host in group.standbys():
            host.sql("STOP REPLICA IO_THREAD")
        for n in range(7):
            old.sql("INSERT INTO app.orders VALUES ('lost', %s)", n)
        old.kill_host()
        group.run("failover", "--force", "--accept-loss")
        old.start()
        group.heal()
        group.wait_same_rows()
        assert group.wait(lambda g: g["members"][old.name]["tail"], "its last writes are kept")["members"][old.name]["tail"]["transactions"] >= 7
