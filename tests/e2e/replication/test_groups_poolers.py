# SPDX-License-Identifier: Apache-2.0
"""Clients behind pgbouncer and HAProxy."""
import http.client
import json
import signal
import socket
import subprocess

import psycopg2
import pytest

from group_harness import GROUP, Group, Writer, check_writers, group_cluster
from group_poolers import CHECK_PORT, Haproxy, Pgbouncer, let_proxies_ask
from group_servers import PG_BIN, PG_PORT
from group_world import fixture_group, frozen, long  # noqa: F401
from harness import BUILD, wait_for


@pytest.fixture(scope="module", name="shared")
def fixture_shared():
    with group_cluster() as world, Group(world) as group:
        for host in group.hosts:
            let_proxies_ask(host)
        group.found()
        yield group


@pytest.fixture(scope="module", name="pool")
def fixture_pool(shared):
    with Pgbouncer(shared) as pool:
        yield pool


def client(front, **kw):
    return Writer([front.address], timeout_s=30, **kw)


def steps(operation):
    return {step["name"]: step["found"] for step in operation["steps"]}


def switch(group):
    return steps(group.run("switchover", "--to", group.standbys()[0].name))


def ask(host, path, method="GET"):
    con = http.client.HTTPConnection(host.address, CHECK_PORT, timeout=10)
    try:
        con.request(method, path)
        answer = con.getresponse()
        return answer.status, answer.read().decode()
    finally:
        con.close()


def trouble(group, pool, words):
    group.wait(lambda g: words in (pool.shown(g).get("trouble") or ""), f"its agent says: {words}")


def test_a_switchover_fails_no_pooled_transaction(group, pool):
    plan = group.ctl("switchover", "run", GROUP, "--dry-run").out
    assert "1 of 1 will follow" in plan and "pause" in plan and "reconnect" in plan
    with client(pool) as one, client(pool) as two, pool.connect() as idle:
        one.wait(), two.wait()
        found = switch(group)
        new = group.primary()
        one.wait(new.address), two.wait(new.address)
        idle.cursor().execute("INSERT INTO orders VALUES ('idle', 1)")
    assert (one.unknown, two.unknown, one.last_error, two.last_error) == ([], [], None, None)
    check_writers(new, one, two)
    assert found["pause"] == "1 of 1 poolers hold their clients back" and "reconnect" in found
    place = f"host={new.address} port={PG_PORT}"
    assert pool.file.read_text() == f"; the shop\npostgres = {place} dbname=postgres pool_size=4\nreports = {place} dbname=postgres\n"
    assert pool.file.stat().st_mode & 0o777 == 0o640
    assert f"pooler pool-1: sends its clients to {new.name}" in group.ctl("replication", "show", GROUP).out


@long
def test_a_transaction_that_does_not_end_is_the_only_one_to_fail(group, pool):
    with client(pool) as writer, pool.connect() as slow:
        writer.wait()
        slow.cursor().execute("INSERT INTO orders VALUES ('slow', 1)")
        assert "pool-1 still has connections in use" in switch(group)["pause"]
        writer.wait(group.primary().address)
        with pytest.raises(psycopg2.Error):
            slow.commit()
    assert not writer.unknown


def test_pooled_clients_do_not_keep_talking_to_the_demoted_server(group, pool):
    """It is frozen, so no connection to it ever fails."""
    old = group.primary()
    with Haproxy(group) as proxy, client(pool, pause_s=0.05) as pooled, client(proxy, pause_s=0.05, retry_s=0.1) as proxied:
        proxy.wait_at([old])
        proxy.wait_at(group.standbys(), PG_PORT + 1)
        pooled.wait(old.address), proxied.wait(old.address)
        old.signal_host(signal.SIGSTOP)
        new = group.primary(but=old)
        pooled.wait(new.address, deadline_s=20), proxied.wait(new.address, deadline_s=20)  # before they would give up themselves
        group.heal()
        proxy.wait_at([new])
        proxy.wait_at(group.standbys(), PG_PORT + 1)
        assert pool.server() == new.address
    check_writers(new, pooled, proxied)


def test_what_proxies_are_told(group):
    primary, (standby, late) = group.primary(), group.standbys()
    assert ask(primary, "/primary")[1].startswith(f"{primary} is primary in epoch")
    assert [ask(h, p, m)[0] for h in (primary, standby) for p in ("/primary", "/replica") for m in ("GET", "HEAD", "OPTIONS")] == \
        [200] * 3 + [503] * 6 + [200] * 3
    assert ask(primary, f"/primary?group={GROUP}&member={primary}")[0] == 200 and ask(primary, "/primary", "POST")[0] == 405
    for path, status in (("/", 404), ("/primary?group=x", 404), ("/primary?lag=1s", 400), ("/replica?lag=soon", 400), ("/replica?lag=", 400),
                         ("/replica?lag=" + "9" * 30 + "GB", 400), ("/replica?x=%zz", 400)):
        assert ask(standby, path)[0] == status, path
    late.sql("SELECT pg_wal_replay_pause()")
    try:
        primary.sql("SELECT pg_logical_emit_message(true, 'filler', repeat('x', 300000))")
        wait_for(lambda: [ask(late, f"/replica?lag={lag}")[0] for lag in ("500ms", "200kB", "1h", "1GB")] == [503, 503, 200, 200], "it lags")
        assert ask(late, "/replica")[0] == 200 and ask(standby, "/replica?lag=200kB")[0] == 200
    finally:
        late.sql("SELECT pg_wal_replay_resume()")


@long
def test_a_taken_port_does_not_cost_a_database_its_agent(group):
    host = group.standbys()[0]
    host.agent.stop()
    with socket.create_server((host.address, CHECK_PORT)):
        host.stop()
        host.agent.start()
        wait_for(lambda: "free the port" in host.agent.log_text() and host.role(), "it says so, and starts its server")
    wait_for(lambda: "LISTEN" in subprocess.check_output(["ss", "-ltn", "src", f"{host.address}:{CHECK_PORT}"], text=True), "it listens")
    wait_for(lambda: ask(host, "/replica")[0] == 200, "it answers")


@long
def test_what_is_wrong_with_a_pooler_is_told_and_holds_up_no_move(group, pool):
    good = pool.file.read_text()
    try:
        pool.file.write_text(good + "* = password=hush\n")
        trouble(group, pool, "line 4: the fallback *")
        problems = group.ctl("problems").out
        assert "PoolerTrouble" in problems and "hush" not in problems + pool.agent.log_text()
        pool.file.write_bytes(b"\xef\xbb\xbf" + good.replace("\n", "\r\n").encode())
        wait_for(lambda: pool.file.read_bytes() == good.encode(), "it is saved as pgbouncer reads it")
        pool.stop()
        trouble(group, pool, "start pgbouncer")
        found = switch(group)
        assert "pause" not in found and "0 of 1 will follow" in found["gate"]
        wait_for(lambda: group.primary().address + " " in pool.file.read_text(), "its next start is right")
    finally:
        pool.start()
    assert pool.server() == group.primary().address


@long
def test_an_operators_own_pause_is_left_to_the_operator(group, pool):
    pool.console("PAUSE reports")
    switch(group)
    pool.wait_at(group.primary())
    assert pool.paused() == {"reports"}
    pool.console("RESUME reports")


@long
def test_pgbench_sees_no_error_through_five_switchovers(group, pool):
    """It ends at its first lost connection."""
    (pool.dir / "script").write_text("BEGIN;\nINSERT INTO orders VALUES ('bench', (random() * 1e18)::bigint);\n\\sleep 2 ms\nSELECT 1;\nEND;\n")
    with subprocess.Popen([PG_BIN / "pgbench", "-n", "-c16", "-T600", "-f", pool.dir / "script", "-h", pool.address, "-p", str(PG_PORT),
                           "-U", "app", "postgres"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as bench:
        try:
            for _ in range(5):
                assert switch(group)["pause"] == "1 of 1 poolers hold their clients back"
                primary, count = group.wait_whole(), "SELECT count(*) FROM orders WHERE writer = 'bench'"
                before = primary.value(count)
                wait_for(lambda: primary.value(count) > before + 50, "it goes on")
        finally:
            bench.terminate()
        said = bench.stdout.read()
    assert bench.returncode == -signal.SIGTERM and "error" not in said, said


@pytest.mark.parametrize("fault", ["agent killed", pytest.param("agent stopped", marks=long), pytest.param("etcd away", marks=long)])
def test_a_pause_ends_whatever_happens(group, pool, fault):
    old, node = group.primary(), group.world.running()[0]
    with pool.connect() as slow:
        slow.cursor().execute("SELECT 1")  # holds the step for its two seconds
        assert node.post(f"/groups/{GROUP}/switchover", {"reason": "test"}).status < 300
        wait_for(pool.paused, "it is paused")
        if fault == "etcd away":
            with frozen(*group.etcd.members):
                wait_for(lambda: not pool.paused(), "it goes on by itself")
            return
        pool.agent.stop(signal.SIGKILL if fault == "agent killed" else signal.SIGTERM)
        assert pool.paused() == ({"postgres", "reports"} if fault == "agent killed" else set())
        new = group.primary(but=old)
    pool.start()
    assert pool.server() == new.address


@pytest.mark.parametrize("section, cause", [
    ({"listen": "127.0.0.1:1"}, "needs 'members' or 'poolers'"),
    ({"poolers": [{"group": "a", "file": "x"}, {"group": "b", "file": "x"}]}, "a 'file' of its own"),
    ({"poolers": [{"group": "a", "file": "x"}, {"group": "a", "file": "y"}]}, "each of its poolers a 'name'")])
def test_wrong_sections_are_refused(tmp_path, section, cause):
    (tmp_path / "db.yaml").write_text(json.dumps({"node": {"name": "n", "region": "r"}, "roles": ["agent"], "agent": section,
                                                  "etcd": {"endpoints": ["http://127.0.0.1:1"]}}))
    ran = subprocess.run([BUILD / "bin" / "gtmctl", "config", "check", tmp_path / "db.yaml"], capture_output=True, text=True, timeout=30)
    assert ran.returncode and cause in ran.stdout + ran.stderr
