# SPDX-License-Identifier: Apache-2.0
"""Both kinds of gtm's proxies in front of Patroni clusters."""
import contextlib

from group_harness import GROUP, Writer, check_writers
from group_proxy import READER_PORT, SessionProxy
from group_servers import give
from group_transaction_proxy import TransactionProxy, new_pgbouncer
from group_world import long, says
from harness import wait_for
from patroni_harness import move, patroni_group


@long
def test_clients_follow_a_switchover_and_a_failover():
    new_pgbouncer()
    with patroni_group() as group, contextlib.ExitStack() as stack:
        for site in group.hosts:
            (site.dir / "secret.key").write_text("ab" * 32 + "\n")
            give(site.dir / "secret.key").chmod(0o600)
            site.agent.stop()
            site.agent.config.write_text(site.agent.config.read_text() + "secret_key: {file: secret.key}\n")
            site.agent.start()
            hba = site.nodes[0].data / "pg_hba.conf"
            hba.write_text(hba.read_text() + "host all shop all scram-sha-256\n")
            site.sql("SELECT pg_reload_conf()")
        group.found()
        home, away = group.primary(), group.other()
        home.sql("CREATE ROLE shop LOGIN PASSWORD 'secret' IN ROLE app")
        whole, pooled = stack.enter_context(SessionProxy(group, away.region)), stack.enter_context(TransactionProxy(group))
        wait_for(lambda: pooled.answer() == home.address and whole.server(READER_PORT) == away.address, "writers and readers are served", every_s=0.2)
        with Writer([whole.address], timeout_s=60, pause_s=0.05) as writer, pooled.connect() as idle:
            with pooled.writes() as served:
                writer.wait(home.address)
                done = move(group, writer, away)
                served(away)
            assert "2 of 2 poolers hold their clients back" in [step["found"] for step in done["steps"]]
            check_writers(away, writer)
            away.agent.kill()
            away.kill_cluster()
            says(group, "--accept-loss", "failover", "run", GROUP, "--dry-run")
            group.run("failover", "--accept-loss")
            writer.wait(home.address)
            idle.cursor().execute("INSERT INTO orders VALUES ('idle', 1)")
            assert pooled.answer(target_session_attrs="read-write") == home.address
