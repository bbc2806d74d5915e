# SPDX-License-Identifier: Apache-2.0
"""gtmctl host and region retire, on joined hosts (changing_hosts.py) with the real etcd and gtmd."""
import json
import re
import select
import shutil
import socket
from concurrent.futures import ThreadPoolExecutor

import pytest

from changing_hosts import SPARES, Fleet, answers, no_query_lost
from gtmctl import GTMCTL
from harness import ROOT, wait_for
from lengths import long
from netns_harness import in_netns
from setup_hosts import REGIONS, join, members, refused


@pytest.fixture(name="fleet")
def fixture_fleet(tmp_path):
    with Fleet(tmp_path) as fleet:
        yield fleet


def takes_changes(host):
    wait_for(lambda: host.run(GTMCTL, "rule", "switch", "change-freeze", "off", "--reason", "test", "--yes", "--timeout", "5s").code == 0,
             "the node can write to etcd", every_s=1)


def has_ended(host):
    return host.run("sh", "-c", "kill -0 $(cat /run/units/gtmd.pid) && ! ps -o stat= -p $(cat /run/units/gtmd.pid) | grep Z").code != 0


def remove_package(host, *environment):
    """Runs the script with which dpkg asks. The host's systemctl calls every unit active, and nothing is stopped."""
    host.sh("ln -sf /bin/true /usr/local/sbin/deb-systemd-invoke")
    return host.run("env", *environment, "sh", ROOT / "deploy/debian/gtm-node.prerm", "remove")


def test_one_command_replaces_a_dead_host_which_then_stays_out(fleet):
    us, eu, ap = fleet.found()
    new, zone = fleet.host(SPARES[0]), fleet.folder / "shop/gtm.example.com.zone"
    assert remove_package(eu).code == 0
    fleet.cut_off("us-east")
    us.sh("systemctl stop gtmd; systemctl stop gtm-etcd")
    fleet.await_hosts({"us-east": "down", "eu-west": "up", "ap-south": "up"})

    assert "would have no quorum" in remove_package(eu).err and remove_package(eu, "GTM_RELEASE_DATABASES=1").code == 0
    assert "lose its quorum" in fleet.change("host", "remove", "eu-west", "--yes", code=5)
    assert f"etcd-us-east ({us.address})" in fleet.change("host", "add", f"us-east={new.address}", "--etcd-member", "--yes", code=5)
    assert "in the cluster already" in fleet.change("host", "replace", "us-east", eu.address, "--yes", code=5)
    assert "nothing was changed" in fleet.change("host", "replace", "us-east", "10.77.5.9", "--yes", code=5)
    assert "us-east-2 will join" in fleet.change("host", "replace", "us-east", new.address, "--dry-run")
    fleet.change("host", "replace", "us-east", new.address, code=2)
    assert len(members(eu)) == 3 and len(fleet.hosts()) == 3

    with no_query_lost(eu.address):
        (fleet.folder / f"{new.address}.fails").write_text("join")
        assert "repeat the command" in fleet.change("host", "replace", "us-east", new.address, "--yes", code=1)
        said = fleet.change("host", "replace", "gtm-us-east", new.address, "--yes")
    assert f"ns1.gtm.example.com. from {us.address} to {new.address}" in said and f"still names {us.address}" in said
    assert us.address not in zone.read_text() and new.address in zone.read_text() and not (fleet.folder / "shop/us-east.join").exists()
    assert set(members(eu)) == {"etcd-us-east-2", "etcd-eu-west", "etcd-ap-south"}
    assert "ETCD_ELECTION_TIMEOUT=1000" in new.sh("cat /etc/gtm/etcd/etcd.env")
    states = {"us-east": "removed", "us-east-2": "up", "eu-west": "up", "ap-south": "up"}
    fleet.await_hosts(states)
    assert "replaces us-east already" in fleet.change("host", "replace", "us-east", "10.77.5.9", "--yes", code=5)
    assert re.search(rf"^us-east-2 .*{new.address}", fleet.ctl("host", "list"), re.M)
    wait_for(lambda: not fleet.problems() & {"NodeMissing", "StoreMemberAway", "HostRemovalUnfinished"}, "nothing is left", shown=fleet.problems)
    fleet.ctl("node", "show")  # it asks only the context's first server

    # The other nodes know the new member, also after a restart.
    wait_for(lambda: new.address in ap.run("cat", "/var/lib/gtm/etcd-members.json").out, "the members are saved", every_s=1)
    ap.sh("systemctl stop gtmd; systemctl stop gtm-etcd; systemctl start gtmd")
    takes_changes(ap)
    store = json.loads(ap.ctl("status", "-o", "json"))["item"]["cluster"]["store"]
    assert {e["url"] for e in store["endpoints"]} == {f"https://{host.address}:2379" for host in (new, eu, ap)}

    fleet.cut_off("us-east", False)
    for _ in ("it hears it from the other nodes", "and again after a restart"):
        us.sh("rm -f /run/units/gtmd.pid; : >/run/units/gtmd.log; systemctl start gtmd")
        wait_for(lambda: has_ended(us), "the removed node ends", every_s=0.5)
        assert "has been removed from the cluster" in us.sh("cat /run/units/gtmd.log")


@long
def test_a_removal_checks_the_folder_and_what_remains(fleet):
    (us,) = fleet.found(REGIONS[:1])
    second, eu, late = (fleet.host(place) for place in (SPARES[0], "eu-west", SPARES[1]))
    zone = fleet.folder / "shop/gtm.example.com.zone"
    fleet.change("host", "add", f"us-east={second.address}", "--etcd-member", "--yes")
    fleet.await_hosts({"us-east": "up", "us-east-2": "up"})
    assert "no host in another region answers" in fleet.change("region", "retire", "us-east", "--yes", code=5)
    fleet.change("host", "add", f"eu-west={eu.address}", "--etcd-member", "--yes")
    fleet.await_hosts(dict.fromkeys(("us-east", "us-east-2", "eu-west"), "up"))
    said = fleet.change("region", "retire", "us-east", "--dry-run")
    assert "etcd will have 1 member," in said and said.count("us-east will have no node") == 1
    assert "no node" not in fleet.change("host", "remove", "us-east", "--dry-run")

    fleet.init(name="staging")
    fleet.ctl("context", "use", "shop")
    assert "another cluster" in fleet.ctl("host", "remove", "us-east", "-d", "staging", "--yes", code=5)
    assert fleet.hosts()["us-east"]["state"] == "up"
    assert "may still name a removed host" in " ".join(fleet.ctl("host", "remove", "us-east-2", "--yes").split())

    # A host that was only invited gets no NS record, and its token ends with its removal.
    token = fleet.ctl("node", "invite", f"us-east={late.address}", "-d", "shop")
    assert f"remove ns1.gtm.example.com. ({us.address})" in fleet.change("host", "remove", "us-east", "--yes")
    assert late.address not in zone.read_text() and "SOA  ns2 " in zone.read_text()
    fleet.change("host", "remove", "us-east-3", "--yes")
    assert "has been removed" in " ".join(refused(late, token.encode()).split())


@long
def test_a_join_that_a_firewall_holds_up_is_named_until_its_host_is_replaced(fleet):
    fleet.found(REGIONS[:1])
    stuck, other = fleet.host("eu-west"), fleet.host(SPARES[0])
    stuck.sh("nft 'add table ip t; add chain ip t c { type filter hook input priority 0; }; add rule ip t c tcp dport 2380 drop'")
    assert "a firewall may drop" in fleet.change("host", "add", f"eu-west={stuck.address}", "--etcd-member", "--yes", "--timeout", "8s", code=1)
    wait_for(lambda: fleet.hosts()["eu-west"]["etcd"], "the node knows the learner", every_s=0.5)
    add = ("host", "add", f"eu-west={other.address}", "--etcd-member", "--yes")
    assert "gtmctl host remove eu-west" in fleet.change(*add, code=5) and set(fleet.hosts()) == {"us-east", "eu-west"}
    fleet.change("host", "replace", "eu-west", other.address, "--yes")


@long
def test_all_of_etcd_moves_and_a_node_without_a_member_follows(fleet):
    (first,) = fleet.found(REGIONS[:1])
    plain, second = fleet.host(SPARES[0]), fleet.host(SPARES[1])
    with (fleet.folder / "shop/cluster.yaml").open("a") as config:
        config.write("alerts: [{to: [{format: json, webhook: 'http://127.0.0.1:8080/'}]}]\n")
    fleet.apply()
    assert "no other host answers" in fleet.change("host", "remove", "us-east", "--yes", code=5)

    # A backup of secrets/ is enough.
    (fleet.folder / "shop/hosts.json").unlink()
    fleet.change("host", "add", f"us-east={plain.address}", "--yes")
    fleet.await_hosts({"us-east": "up", "us-east-2": "up"}, etcd=["us-east"])
    assert json.loads(fleet.ctl("host", "export")) == json.loads((fleet.folder / "shop/hosts.json").read_text())
    assert "only member" in fleet.change("host", "remove", "us-east", "--yes", code=5)
    assert "only member" in fleet.change("host", "readdress", "us-east", fleet.wan.address("us-east", 2), "--yes", code=5)
    stale = shutil.copy(fleet.folder / "shop/hosts.json", fleet.folder / "stale.json")

    with in_netns(fleet.wan.names["us-east"], lambda: socket.create_server(("127.0.0.1", 8080))) as receiver, ThreadPoolExecutor() as pool:
        with no_query_lost(first.address):
            replacing = pool.submit(fleet.change, "host", "replace", "us-east", second.address, "--yes")
            wait_for(lambda: "has no vote, but still answers" in str(fleet.items("problems")), "the node is removed", 120, 0.5)
            takes_changes(plain)
        assert [node["name"] for node in fleet.items("node", "list") if not node["vantage"]] == ["gtm-us-east"]
        while select.select([receiver], [], [], 0)[0]:  # from before its removal
            receiver.accept()[0].close()
        fleet.cut_off("us-east")
        wait_for(lambda: has_ended(first), "the removed node ends without etcd", 90, 1)
        assert not select.select([receiver], [], [], 0)[0], "the removed node has sent an alert"
        assert "are revoked" in replacing.result() and "has left the cluster or that address); continuing" in replacing.result()
    fleet.apply()  # the raised serial does not count as a deleted line
    assert "would be taken" in fleet.change("cert", "rotate", "--force", "--dry-run")
    assert "has been removed" in fleet.change("cert", "rotate", "--force", "--dry-run", "--host", first.address, code=5)
    fleet.cut_off("us-east", False)
    plain.sh("systemctl stop gtmd; systemctl start gtmd")
    takes_changes(plain)
    wait_for(lambda: fleet.hosts()["us-east"]["node"] is None and "HostRemovalUnfinished" not in fleet.problems(), "the node is forgotten", 60, 1)

    # Neither a colleague's old hosts.json nor the host's own old join file brings the removed host back.
    shutil.copy(stale, fleet.folder / "shop/hosts.json")
    assert "us-east-4 will join" in fleet.change("host", "add", f"us-east={first.address}", "--dry-run")
    plain.ctl("join", "/etc/gtm/host.join")


@long
def test_a_host_gets_another_address_and_a_region_comes_and_goes(fleet):
    us, eu, _ = fleet.found()
    address, zone = fleet.wan.address("eu-west", 2), fleet.folder / "shop/gtm.example.com.zone"
    before = members(us)["etcd-eu-west"]["ID"]
    eu.sh(f"echo '# my note' >>/etc/gtm/node.yaml; ip addr add 10.77.2.99/32 dev wan0; ip route replace 10.77.0.0/16 dev wan0 src {address}\n"
          f"echo 1 >/proc/sys/net/ipv4/conf/wan0/promote_secondaries; ip addr del {eu.address}/24 dev wan0; touch /run/units/gtmd.broken")
    fleet.reach(eu, address)
    with no_query_lost(us.address):
        eu.sh(f"mkdir /etc/gtm/proxy; echo 'listen: {eu.address}:15432' >/etc/gtm/proxy/orders.yaml")
        assert f"proxy/orders.yaml still names {eu.address}" in fleet.change("host", "readdress", "eu-west", address, "--yes", code=1)
        eu.sh("rm /run/units/gtmd.broken")
        assert f"from {eu.address} to {address}" in fleet.change("host", "readdress", "eu-west", address, "--yes")
    fleet.await_hosts(dict.fromkeys(REGIONS[:3], "up"))
    member = members(us)["etcd-eu-west"]
    assert member["ID"] == before and member["peerURLs"] == [f"https://{address}:2380"] and "# my note" in eu.sh("cat /etc/gtm/node.yaml")
    wait_for(lambda: answers(address), "the node answers at its new address")

    second, third = (fleet.wan.address("eu-west", n) for n in (3, 4))
    for own, public in ((address, second), (address, third), (third, third), (address, third), (address, second)):
        eu.sh(f"ip route replace 10.77.0.0/16 dev wan0 src {own}")
        fleet.reach(eu, own)
        fleet.change("host", "readdress", "eu-west", f"{own},public={public}", "--yes")
        wait_for(lambda p=public: answers(p), "the node answers at its public address")
        assert public in zone.read_text() and eu.sh("grep listen: /etc/gtm/node.yaml").count(":53") == len({own, public})
        fleet.await_hosts(dict.fromkeys(REGIONS[:3], "up"))

    # A command that was interrupted after the join has left the zone file as it was.
    stale = zone.read_text()
    for _ in range(2):
        zone.write_text(stale)
        assert f"from {second} to {third}" in fleet.change("host", "readdress", "eu-west", f"{address},public={third}", "--yes")
        assert zone.read_text() == re.sub(r"(?<=hostmaster )\d+", lambda serial: str(int(serial[0]) + 1), stale.replace(second, third))
        fleet.await_hosts(dict.fromkeys(REGIONS[:3], "up"))

    new = fleet.host(SPARES[0])
    with new.unchanged():
        assert "may not be the host eu-west" in fleet.change("host", "readdress", "eu-west", new.address, "--yes", code=5)
    assert "check that name" in fleet.change("host", "add", f"sa-east={new.address}", "--standby-of", "ordres", "--dry-run")
    said = fleet.change("host", "add", f"sa-east={new.address},public=203.0.113.9", "--etcd-member", "--yes")
    assert "Add the new region" in said and "etcd has 4 members" in said and "ns4.gtm.example.com.  A   203.0.113.9" in zone.read_text()
    fleet.await_hosts(dict.fromkeys(REGIONS, "up"))
    leader = next(name for name, row in fleet.hosts().items() if row["etcd"]["leader"])
    assert "remove ns" in fleet.change("region", "retire", leader, "--yes")
    fleet.await_hosts({**dict.fromkeys(REGIONS, "up"), leader: "removed"})
    assert zone.read_text().count(" NS ") == 3
    fleet.change("region", "retire", leader, "--yes")


@long
def test_hosts_behind_nat_form_a_cluster(fleet):
    *hosts, later = (fleet.host(region) for region in (*REGIONS[:3], SPARES[0]))
    for host in (*hosts, later):  # all have the same private address, and none reaches its own public one
        host.sh(f"ip addr flush dev wan0; ip addr add 192.168.0.5/32 dev wan0; ip route replace 10.77.0.0/16 dev wan0 src 192.168.0.5\n"
                f"nft 'add table ip nat; add chain ip nat i {{ type nat hook prerouting priority -100; }}; "
                f"add chain ip nat o {{ type nat hook postrouting priority 100; }}; "
                f"add rule ip nat i ip daddr {host.address} dnat to 192.168.0.5; add rule ip nat o oif wan0 snat to {host.address}'")
    fleet.ctl("init", "shop", "--zone", "gtm.example.com", *(f"--host={r}={h.address},local=192.168.0.5" for r, h in zip(REGIONS, hosts)))
    for host, region in zip(hosts, REGIONS):
        join(host, fleet.file(region))
    fleet.await_hosts(dict.fromkeys(REGIONS[:3], "up"))
    fleet.apply()
    for host in hosts:
        takes_changes(host)
        wait_for(lambda h=host: answers(h.address), "it answers at its public address")
    assert not fleet.problems() & {"StoreMemberAway", "NodeUnreachable"}
    hosts[0].sh("systemctl stop gtm-etcd; rm -r /var/lib/gtm-etcd/member")
    hosts[0].ctl("join", "/etc/gtm/host.join", "--yes")
    fleet.await_hosts(dict.fromkeys(REGIONS[:3], "up"))
    assert "local=" in fleet.change("host", "add", f"us-east={later.address}", "--yes", code=1)
    fleet.change("host", "add", f"us-east={later.address},local=192.168.0.5", "--yes")
    fleet.await_hosts(dict.fromkeys((*REGIONS[:3], "us-east-2"), "up"), etcd=REGIONS[:3])
