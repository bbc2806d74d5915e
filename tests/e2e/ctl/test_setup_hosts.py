# SPDX-License-Identifier: Apache-2.0
"""gtmctl join and db enroll on hosts that are namespaces (setup_hosts.py), with the real etcd, gtmd and PostgreSQL."""
import json
import re
import shlex
import socket

import pytest

from gtmctl import GTMCTL
from harness import SYSTEM_PG, wait_for
from lengths import long
from netns_harness import in_netns
from setup_hosts import REGIONS, World, join, members, own_etcd, refused

# Who may still read the build folder. The leak checker does not work after a change of the user.
AS_NOBODY = "env ASAN_OPTIONS=detect_leaks=0 setpriv --reuid nobody --inh-caps +dac_read_search --ambient-caps +dac_read_search".split()


@pytest.fixture(name="world")
def fixture_world(tmp_path):
    with World(tmp_path) as world:
        yield world


def test_join_refuses_bad_input_and_leaves_nothing(world):
    world.init()
    host, file = world.host("us-east"), world.file("us-east")
    assert "is empty" in refused(host, b"")
    assert "cut off" in refused(host, file[:-700]) and "PRIVATE" not in refused(host, file[:-700])
    assert "is not a join file" in refused(host, (world.folder / "shop/hosts.json").read_bytes())
    assert "1 MiB" in refused(host, b" " * 2000000, code=1)
    assert "Upgrade the packages" in refused(host, file.replace(b'"version": 1', b'"version": 2'))
    mixed = json.loads(file)
    mixed["files"]["issuer-us-east.key"] = (world.folder / "shop/secrets/issuer-eu-west.key").read_text()
    assert "does not belong to its key" in refused(host, json.dumps(mixed).encode())
    assert "does not have that address" in refused(host, world.file("eu-west"))
    assert "needs root" in refused(host, file, before=AS_NOBODY)
    assert "valid only from" in refused(host, file, before=world.clock(-3600))
    assert "has expired" in refused(host, file, before=world.clock(4000 * 86400))
    for kind, address, port in ((socket.SOCK_DGRAM, "0.0.0.0", 53), (socket.SOCK_STREAM, host.address, 2379)):
        with in_netns(world.wan.names["us-east"], lambda k=kind: socket.socket(type=k)) as taken:
            taken.bind((address, port))
            assert f"port {port} of {host.address} cannot be used" in refused(host, file)
    for path, said in (("/run/units/gtm-etcd.missing", "package gtm-node"), ("/etc/gtm/node.yaml", "set up for gtm before"),
                       ("/etc/gtm/secret.key", "with other content"), ("/var/lib/gtm-etcd/member/wal", "still has /var/lib/gtm-etcd")):
        host.sh(f"install -D /dev/null {path}")
        assert said in refused(host, file)
        host.sh(f"rm {path}")
    world.wan.cut("eu-west")
    assert "has lost its disk" in refused(host, file, code=2)
    host.sh(f"ip route replace 10.77.0.0/16 dev wan0 src {world.wan.address('us-east', 2)}")
    assert f"from {world.wan.address('us-east', 2)}, and etcd there accepts it only" in refused(host, file)


def test_three_hosts_join_one_after_another(world):
    world.init()
    world.init(name="other")
    us, eu, ap = map(world.host, REGIONS[:3])
    world.wan.spread((70, 80, 1, 240, 1, 1))
    with us.unchanged():
        planned = join(us, world.file("us-east"), "--dry-run")
    assert "and /etc/gtm/gtm-us-east.key (owner gtm, mode 0600)" in planned and "run systemctl start gtm-etcd.service" in planned

    # A resolver and Debian's etcd have the same ports on loopback addresses. The first run fails half-way.
    for kind, place in ((socket.SOCK_DGRAM, ("127.0.0.53", 53)), (socket.SOCK_STREAM, ("127.0.0.1", 2379))):
        world.enter_context(in_netns(world.wan.names["us-east"], lambda k=kind: socket.socket(type=k))).bind(place)
    us.sh("touch /run/units/gtmd.broken")
    assert "repeat the command" in join(us, world.file("us-east"), code=1, before=("sh", "-c", 'umask 077; exec "$@"', "sh"))
    us.sh("rm /run/units/gtmd.broken")
    said = join(us, world.file("us-east").replace(b"\n", b"\r\n"))
    assert "no quorum yet" in said and "write" not in said
    assert us.sh("cd /etc/gtm; stat -c '%U %a' host.join secret.key etcd etcd/*.key") == "root 600\ngtm 600\nroot 755\netcd 600\n"
    assert "belongs to the cluster shop" in refused(us, world.file("us-east", "other"))
    assert "has joined as us-east" in refused(us, world.file("eu-west"))

    assert "does not answer as this cluster's etcd" in refused(eu, world.file("eu-west", "other"))
    assert re.search(r"clock is \d+ seconds ahead of", refused(eu, world.file("eu-west"), before=world.clock(60)))
    assert "has a quorum" in join(eu, world.file("eu-west").decode().encode("utf-16"))
    join(ap, world.file("ap-south"))
    world.await_nodes(3)
    timings = [re.findall(r"^ETCD_(?:HEARTBEAT|ELECTION)\w+=(\d+)", host.sh("cat /etc/gtm/etcd/etcd.env"), re.M) for host in (us, eu, ap)]
    assert {beat for beat, _ in timings} == {"100"} and all(int(election) >= 1600 for _, election in timings[1:])

    assert 'parent_check: "127.0.0.53"' in us.sh("cat /etc/gtm/node.yaml")
    us.sh("echo '# mine' >>/etc/gtm/node.yaml")
    with us.unchanged():
        said = join(us, world.file("us-east"))
    assert "Nothing needs to be changed" in said and "node.yaml differs" in said


def test_a_later_member_enters_as_a_learner_and_a_lost_one_is_replaced(world):
    world.init(regions=REGIONS[:1])
    us, eu, ap = map(world.host, REGIONS[:3])
    for region, host in (("eu-west", eu), ("ap-south", ap)):
        world.ctl("node", "invite", f"{region}={host.address}", "-d", "shop", "--etcd-member", "--offline")
    assert "most of its members answer" in refused(eu, world.file("eu-west"))
    join(us, world.file("us-east"))

    eu.sh("touch /run/units/gtm-etcd.broken")
    join(eu, world.file("eu-west"), code=1)
    assert members(us)[None]["isLearner"]  # so the first member still has its quorum
    assert "one learner at a time" in refused(ap, world.file("ap-south"))
    eu.sh("rm /run/units/gtm-etcd.broken")
    assert "promote" in join(eu, world.file("eu-west"))
    join(ap, world.file("ap-south"))
    before = members(us)
    assert len(before) == 3 and not any(member.get("isLearner") for member in before.values())

    ap.sh("systemctl stop gtmd; systemctl stop gtm-etcd; rm -r /etc/gtm/* /var/lib/gtm/* /var/lib/gtm-etcd")
    assert "its data is gone" in refused(ap, world.file("ap-south"), code=2)
    join(ap, world.file("ap-south"), "--yes")
    after = members(us)
    assert after.keys() == before.keys() and after["etcd-ap-south"]["ID"] != before["etcd-ap-south"]["ID"]
    world.await_nodes(3)


def test_a_wiped_member_never_starts_as_the_old_one_and_a_lost_etcd_is_replaced(world):
    world.init(regions=REGIONS[:1])
    us = world.host("us-east")
    join(us, world.file("us-east"))
    wait_for(lambda: world.ctl("apply", "-f", "shop/cluster.yaml", "--yes", "--wait", code=None).count("revision 1"), "it is applied", every_s=0.5)
    before = members(us)["etcd-us-east"]["ID"]
    us.sh("systemctl stop gtm-etcd; rm -r /var/lib/gtm-etcd /run/units/gtm-etcd.log; systemctl start gtm-etcd")
    wait_for(lambda: "cannot fetch cluster info" in us.sh("cat /run/units/gtm-etcd.log"), "etcd has given up", every_s=0.2)
    assert "has lost its data" in refused(us, world.file("us-east"))

    def printed():
        return re.search(r"^  gtmctl (join .*)", us.run(GTMCTL, "store", "recover", "--dry-run").out, re.M)

    command = shlex.split(wait_for(printed, "store recover says how to start an empty etcd", every_s=0.5)[1])
    assert "must name this host" in us.ctl(*command[:-1], "https://192.0.2.9:2379", code=5)
    us.ctl(*command)
    assert members(us)["etcd-us-east"]["ID"] != before and "Nothing needs to be changed" in us.ctl(*command)
    wait_for(lambda: us.run(GTMCTL, "store", "recover", "--yes", "--reason", "test").code == 0, "etcd is filled again", every_s=0.5)


def test_the_users_own_etcd_is_kept(world):
    us, eu = map(world.host, REGIONS[:2])
    options = own_etcd(world, us)
    world.init(*options)
    world.init(*options[:2], name="untrusted")
    assert "does not answer as this cluster's etcd" in refused(eu, world.file("eu-west", "untrusted"))
    us.sh("touch /run/units/gtm-etcd.missing")
    assert "gtm-etcd" not in join(us, world.file("us-east"))
    world.await_nodes(1)


def database_host(world):
    host = world.host("us-east")
    assert "has not joined" in host.ctl("db", "enroll", "orders", code=5)
    world.init(*own_etcd(world, host), regions=["eu-west"])
    world.ctl("node", "invite", f"us-east={host.address}", "-d", "shop", "--agent-only", "--with-database", "--offline")
    join(host, world.file("us-east"))
    assert host.sh("ls /etc/gtm") == "host.join\nhost.json\n" and "no PostgreSQL cluster" in host.ctl("db", "enroll", "orders", code=5)
    host.sh(f"pg_createcluster {SYSTEM_PG} main -o ssl=off -- --no-sync; pg_ctlcluster {SYSTEM_PG} main start")
    return host


def sql(host, statement):
    return host.sh(f'cd /; runuser -u postgres -- psql -XAtc "{statement}"')


def test_enroll_leaves_a_database_alone_unless_it_is_asked(world):
    host = database_host(world)
    started = sql(host, "SELECT pg_postmaster_start_time()")
    sql(host, "CREATE TABLE orders (item text)")
    with host.unchanged():
        assert "does not replace it" in host.ctl("db", "enroll", "orders", "--standby", "--yes", code=5)
        assert "will be restarted" in host.ctl("db", "enroll", "orders", "--listen", code=2)
        host.ctl("db", "enroll", "orders", "--listen", "--dry-run")
    said = host.ctl("replication", "enroll", "orders")
    assert f"pg_conftool {SYSTEM_PG} main set listen_addresses localhost,{host.address}" in said and "name: pg-us-east" in said
    assert host.sh("cd /run/units; ls gtm-guard@*").split() == ["gtm-guard@pg-us-east.enabled"]
    assert host.sh("stat -c '%U %a' /etc/gtm/agent/* | uniq; ls /run/units/gtm-agent.*").split()[:2] == ["postgres", "600"]
    host.ctl("config", "check", "/etc/gtm/db.yaml")
    with host.unchanged():
        assert "Nothing needs to be changed" in host.ctl("db", "enroll", "orders", "--standby", "--yes")
        assert 'group: "stock"' in host.ctl("db", "enroll", "stock", code=5)
    assert sql(host, "SELECT pg_postmaster_start_time()") == started

    host.ctl("db", "enroll", "orders", "--listen", "--yes")
    assert sql(host, "SHOW listen_addresses") == f"localhost,{host.address}\n"
    assert "Nothing needs to be changed" in host.ctl("db", "enroll", "orders", "--listen")


@long
def test_enroll_sets_up_a_log_voter_without_touching_a_database(world):
    host = database_host(world)
    with host.unchanged():
        assert "takes log or database" in host.ctl("db", "enroll", "orders", "--holds", "wal", code=5)
        assert "has no PostgreSQL server" in host.ctl("db", "enroll", "orders", "--holds", "log", "--standby", code=5)
    assert "holds: log}" in host.ctl("db", "enroll", "orders", "--holds", "log")
    assert "orders.wal, holds: log}" in host.sh("cat /etc/gtm/db.yaml").replace('"', "")
    host.ctl("config", "check", "/etc/gtm/db.yaml")
    with host.unchanged():
        assert "Nothing needs to be changed" in host.ctl("db", "enroll", "orders", "--holds", "log")


@pytest.mark.parametrize("stopped", [pytest.param(False, marks=long), True], ids=["running", "after a run that died"])
def test_enroll_moves_only_an_unused_cluster_aside(world, stopped):
    host = database_host(world)
    host.sh(f"pg_createcluster {SYSTEM_PG} used -o ssl=off -- --no-sync; pg_ctlcluster {SYSTEM_PG} used start\n"
            f"cd /; runuser -u postgres -- createuser -p 5433 app; pg_ctlcluster {SYSTEM_PG} used stop")
    assert f"{SYSTEM_PG}/main, {SYSTEM_PG}/used" in host.ctl("db", "enroll", "orders", code=5)
    assert "does not replace it" in host.ctl("db", "enroll", "orders", "--cluster", f"{SYSTEM_PG}/used", "--standby", "--yes", code=5)
    enroll = ("db", "enroll", "orders", "--cluster", f"{SYSTEM_PG}/main", "--standby")
    assert "moved aside" in host.ctl(*enroll, code=2)
    if stopped:
        host.sh(f"pg_ctlcluster {SYSTEM_PG} main stop")
    assert "pg_hba.conf" in host.ctl(*enroll, "--yes")
    assert host.sh(f"ls /var/lib/postgresql/{SYSTEM_PG}") == "main.before-gtm\nused\n"
    assert host.address in host.sh(f"pg_conftool {SYSTEM_PG} main show listen_addresses")
    assert "Nothing needs to be changed" in host.ctl(*enroll)


def test_a_new_standby_takes_the_rules_of_another_member_unless_it_has_its_own(world):
    host, own = database_host(world), f"/etc/postgresql/{SYSTEM_PG}/main/pg_hba.conf"
    first, enroll = host.sh(f"cat {own}"), ("db", "enroll", "orders", "--standby", "--yes", "--settings", "-")
    given = "local all postgres peer\nhost shop app 10.1.0.0/16 scram-sha-256 # cert\n"
    assert "no member of orders" in host.ctl("db", "enroll", "orders", "--print-settings", code=5)
    assert "for a new standby" in host.ctl("db", "enroll", "orders", "--settings", "-", stdin=given.encode(), code=5)
    for rule in ("hostssl all all all cert", "host all @admins all md5", "host all all all ident map=staff", "include_dir hba.d", "hosts are fine"):
        assert "its line 3 needs" in " ".join(host.ctl(*enroll, "--dry-run", stdin=f"{given}{rule}\n".encode()).split())
    assert "cannot log in" in " ".join(host.ctl(*enroll, stdin=b"").split()) and host.sh(f"cat {own}") == first

    assert "cannot log in" not in " ".join(host.ctl(*enroll, stdin=given.encode()).split())
    assert host.ctl("db", "enroll", "orders", "--print-settings").startswith(given + "[") and host.sh(f"cat {own}.before-gtm") == first
    assert host.sh(f"stat -c '%U %a' {own}; ls /etc/gtm | grep hba || true") == "postgres 640\n"
    with host.unchanged():
        assert "Nothing needs to be changed" in host.ctl(*enroll, stdin=given.encode())
        assert "stays as it is" in " ".join(host.ctl(*enroll, stdin=b"host all all all trust\n").split())


def test_a_new_standby_takes_the_settings_of_another_member_that_work_on_any_host(world):
    host, path = database_host(world), f"/etc/postgresql/{SYSTEM_PG}/main/postgresql.conf"
    enroll, own = ("db", "enroll", "orders", "--standby", "--yes"), host.root / path[1:]
    host.ctl(*enroll)
    copied = {"shared_buffers": "256MB", "timezone": "Asia/Tokyo", "search_path": '"$user", shop', "temp_file_limit": "-1", "seq_page_cost": "0.5"}
    others = {"work_mem": "64MB", "port": "5999", "archive_command": "push --key=s3cret", "shared_preload_libraries": "absent", "app.key": "s3cret"}
    others |= {"log_line_prefix": r"%m #%l\t", "syslog_ident": "2024_app", "bonjour_name": "1.2.3"}  # pg_conftool would garble these
    first = own.read_text()
    own.write_text(first + "".join(f"{name} = '{value}'\n" for name, value in (copied | others).items()))
    given = host.ctl("db", "enroll", "orders", "--print-settings")
    assert "s3cret" not in given

    own.write_text(first + "work_mem = 8MB\n")
    assert "shared_buffers," in host.ctl(*enroll, "--settings", "-", "--dry-run", stdin=given.replace("256MB", "7TB").encode())
    said = " ".join(host.ctl(*enroll, "--settings", "-", stdin=given.encode()).split())
    assert "takes over: app.key, archive_command, bonjour_name, log_line_prefix, shared_preload_libraries, syslog_ident, work_mem " in said
    show = f"cd /; runuser -u postgres -- /usr/lib/postgresql/{SYSTEM_PG}/bin/postgres --config-file={path} -C"
    expected = copied | {"shared_buffers": "32768", "work_mem": "8192", "port": "5432", "shared_preload_libraries": ""}
    assert {name: host.sh(f"{show} {name}").strip() for name in expected} == expected
    with host.unchanged():
        host.ctl(*enroll, "--settings", "-", stdin=given.replace("'\n", "'\r\n").encode())


def test_root_does_not_edit_a_configuration_that_postgres_can_redirect(world):
    host, folder = database_host(world), f"/etc/postgresql/{SYSTEM_PG}/main"
    host.sh(f"echo kept >/etc/other; ln -s /etc/other {folder}/postgresql.conf.new")
    assert "in postgresql.conf yourself" in host.ctl("db", "enroll", "orders", "--listen", "--yes", code=1)
    assert host.sh("cat /etc/other") == "kept\n"
    host.sh(f"rm {folder}/postgresql.conf.new; chown root /etc/postgresql {folder}/.. {folder}")
    host.ctl("db", "enroll", "orders", "--listen", "--yes")
