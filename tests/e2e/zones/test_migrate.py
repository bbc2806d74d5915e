# SPDX-License-Identifier: Apache-2.0
"""guides/migrate.md and guides/patroni.md by their own commands: from a running peer to a running gtm and back, while users ask or write."""
import json
import os
import re
import subprocess
import textwrap
import time

import dns.rcode
import pytest

import validators
from cluster_harness import Cluster, Etcd
from docs_pages import DOCS
from group_harness import READER, WHOLE_S, Writer, check_writers
from group_world import wait_named
from gtmctl import ENV, GTMCTL, run
from harness import DNS_PORT, WEB_PORT, address, problem_names, wait_for, webs
from import_sources import HEAD, check, listing, program, rrset, write
from lengths import long
from patroni_harness import patroni_group
from signed_net import Internet, Server, place, tool, try_ask
from signed_peers import ZONE, Users, serial_at

pytestmark = long
BLOCKS = [textwrap.dedent(text) for page in ("guides/migrate.md", "guides/patroni.md")
          for text in re.findall(r"^ *```sh\n(.*?)^ *```$", (DOCS / page).read_text(), re.M | re.S)]
REGIONS = ("us-east", "eu-west")
OLD, NEW = (1, 2), (3, 4)
OLD_AT = [a for n in OLD for a in place(n)]
A, B = address(11), address(12)
PLAIN = "192.0.2.99"


def follow(words, folder, node, prelude="", swap=("", ""), **env):
    """The block of the page that has these words. Its reader answers yes."""
    block, = (b for b in BLOCKS if words in b)
    agrees = f'gtmctl() {{ case "$*" in apply*|*adopt*yaml|*" run "*) set -- "$@" --yes;; esac; {GTMCTL} --socket {node.socket} "$@"; }}'
    done = subprocess.run(["bash", "-ec", f"{agrees}\n{prelude}\n{block.replace(*swap)}"], cwd=folder, env={**ENV, "HOME": str(folder), **env},
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=200, check=False)
    print(f"--- {words}: exit {done.returncode}\n{done.stdout}")
    return done


def well(done):
    assert done.returncode == 0, done.stdout
    return done.stdout


class Peer(Server):
    """The old name servers. www is A, and B while A is dead."""
    www, prelude = "", ""

    def __init__(self, net):
        super().__init__(net.dir / "peer")
        self.net, self.serial, self.servers = net, 0, OLD
        net.keep(self)

    def serve(self, servers):
        self.serial, self.servers = self.serial + 1, servers
        text = (f"$TTL 600\n@ SOA ns1 hostmaster {self.serial} 14400 3600 1209600 300\nplain A {PLAIN}\n*.wild A {PLAIN}\n{self.www}\n" +
                "".join(f"@ NS ns{n}\n" for n in servers) + "".join(f"ns{n} A {place(n)[0]}\nns{n} AAAA {place(n)[1]}\n" for n in OLD + NEW))
        write(self.dir, {f"zones/{ZONE}": text})
        os.utime(self.dir / "zones" / ZONE, (0, time.time() + self.serial))
        self.load(text)
        wait_for(lambda: serial_at(OLD_AT[0]) == self.serial, "the peer serves the zone")

    def load(self, text):
        raise NotImplementedError

    def notice(self):
        """That A has died."""


class Gdnsd(Peer):
    source, www = "gdnsd", "www 20/10 DYNA simplefo!www"

    def load(self, text):
        if self.process:
            tool("gdnsdctl", "-c", self.dir, "reload-zones")
            return
        write(self.dir, {"config": f"""\
options => {{ listen => {json.dumps(OLD_AT)}, run_dir => {self.dir}/run, state_dir => {self.dir}/state, udp_threads => 1, tcp_threads => 1 }}
service_types => {{ web => {{ plugin => http_status, port => {WEB_PORT}, interval => 3, timeout => 2, up_thresh => 2, down_thresh => 2 }} }}
plugins => {{ simplefo => {{ www => {{ service_types => web, primary => {A}, secondary => {B} }} }} }}
"""})
        self.spawn(program("gdnsd"), "-c", self.dir, "start")


class PowerDns(Peer):
    source, www = "powerdns", f"www 10 LUA A \"ifurlup('http://www.example.com:{WEB_PORT}/', {{{{'{A}'}}, {{'{B}'}}}})\""

    def load(self, text):
        if self.process:
            tool("pdns_control", f"--config-dir={self.dir}", "bind-reload-now", ZONE)
            return
        self.prelude = f'pdnsutil() {{ {program("pdnsutil")} --config-dir={self.dir} "$@"; }}'
        write(self.dir, {
            "named.conf": f'zone "{ZONE}" {{ type master; file "{self.dir}/zones/{ZONE}"; }};\n',
            "pdns.conf": f"launch=bind\nbind-config={self.dir}/named.conf\nlocal-address={','.join(OLD_AT)}\nsocket-dir={self.dir}\n"
                         "security-poll-suffix=\nenable-lua-records=yes\ncache-ttl=0\nquery-cache-ttl=0\nlua-health-checks-interval=1\n"})
        self.spawn(program("pdns_server"), f"--config-dir={self.dir}")


class Route53(Peer):
    """NSD stands in, and the test makes its failover."""
    source, www, nsd = "route53", f"www 10 A {A}", None

    def load(self, text):
        if self.nsd:
            self.nsd.load(f"{ZONE}.", text, self.serial)
            return
        self.nsd = self.net.serve("nsd", OLD_AT, {f"{ZONE}.": text})
        self.prelude = f'aws() {{ cat {self.dir}/"$2"; }}'
        write(self.dir, {
            "list-health-checks": json.dumps({"HealthChecks": [
                check(at, Type="HTTP", IPAddress=at, Port=WEB_PORT, RequestInterval=10, FailureThreshold=1) for at in (A, B)]}),
            "list-resource-record-sets": listing(
                rrset("plain", "A", PLAIN), rrset("\\052.wild", "A", PLAIN),
                *(rrset(f"ns{n}", rtype, at) for n in OLD + NEW for rtype, at in zip(("A", "AAAA"), place(n))),
                *(rrset("www", "A", at, SetIdentifier=role, Failover=role, HealthCheckId=at) for at, role in ((A, "PRIMARY"), (B, "SECONDARY"))),
                apex=[rrset("", "NS", f"ns1.{ZONE}.", f"ns2.{ZONE}."), rrset("", "SOA", f"ns1.{ZONE}. hostmaster.{ZONE}. 1 7200 900 1209600 300")])})

    def notice(self):
        self.www = f"www 10 A {B}"
        self.serve(self.servers)

    def stop(self):
        if self.nsd:
            self.nsd.stop()


def addresses(where, name="www"):
    reply = try_ask(where, f"{name}.{ZONE}", timeout=20)
    return [r.address for s in reply.answer for r in s] if reply and reply.rcode() == dns.rcode.NOERROR else reply


class Visitors(Users):
    """Of an unsigned zone. No cache has the second name."""

    def run(self):
        while not self.over.wait(0.02):
            with self.lock:
                www, fresh = (addresses(self.resolver.address, name) for name in ("www", f"n{self.asked}.wild"))
            if www not in ([A], [B]) or fresh != [PLAIN]:
                self.wrong.append(f"{self.net.ahead_s} s: {www}, {fresh}")
            elif self.addresses[-1:] != www:
                self.addresses += www
            self.asked += 1


class Move:
    def __init__(self, net, c, peer, users):
        self.net, self.c, self.peer, self.users, self.node = net, c, peer, users, c.nodes[0]

    def follow(self, words, **kw):
        return follow(words, self.net.dir, self.node, self.peer.prelude, ("/etc/gdnsd", str(self.peer.dir)), **kw)

    def edit(self, name, change):
        path = self.net.dir / "imported" / name
        path.write_text(change(path.read_text()))

    def apply(self, servers):
        ours = "".join(f"{ZONE}. 600 NS ns{n}.{ZONE}.\n" for n in servers)
        self.edit(f"zones/{ZONE}.zone", lambda text: re.sub(r"(?m)^.*\sNS\s.*\n", "", text) + ours)
        well(self.follow("gtmctl apply"))
        self.c.wait_same_intent()

    def compare(self):
        return self.follow("diff", OLD=OLD_AT[0], NEW=place(NEW[0])[0], NET="198.51.100.0/24")

    def reach(self, way, stage):
        """The waits that it names pass by the clock of the net."""
        def there():
            if f" gtm: {stage}\n" in self.follow(f"zone move {ZONE} {way}").stdout:
                return True
            left_s = json.loads(self.node.ctl("zone", "move", ZONE, "-o", "json").out or "{}").get("item", {}).get("left_seconds")
            return left_s and self.users.pass_time(left_s + 1)
        wait_for(there, stage, deadline_s=60, every_s=0.5)

    def prepare(self):
        well(self.follow(f"import {self.peer.source}"))
        ours = "".join(f"  - {{name: {r}}}\n" for r in REGIONS)
        self.edit("cluster.yaml", lambda text: text.replace("\nregions:\n", f"\nhealth: {{vantages: [{', '.join(REGIONS)}]}}\nregions:\n{ours}"))
        self.edit(f"zones/{ZONE}.zone", lambda text: text + f"slip.{ZONE}. 60 A 192.0.2.66\n")
        self.apply(NEW)
        assert "192.0.2.66" in self.compare().stdout, "the comparison can fail"
        self.edit(f"zones/{ZONE}.zone", lambda text: re.sub(r"slip.*\n", "", text))
        self.apply(NEW)
        wait_for(lambda: self.compare().returncode == 0, "both sides answer alike", every_s=1)
        assert f"www.{ZONE}. A\n" in (self.net.dir / "queries").read_text()

    def switch(self):
        self.reach("from", "ready")
        self.net.delegate(servers=NEW)
        self.peer.serve(NEW)

    def lose_a_server(self):
        self.reach("from", "leaving")
        self.c.webs[REGIONS[0]].set("stopped")
        self.peer.notice()
        for n in OLD + NEW:
            wait_for(lambda n=n: addresses(place(n)[0]) == [B], f"ns{n} takes the dead server out", deadline_s=60, every_s=0.2)
        well(self.compare())

    def go_back(self):
        self.peer.serve(OLD)
        self.reach("to", "ready")
        self.apply(OLD)
        self.net.delegate(servers=OLD)
        self.reach("to", "done")


@pytest.mark.parametrize("kind", [Gdnsd, Route53, PowerDns], ids=lambda kind: kind.source)
def test_a_zone_moves_in_back_and_in_again(kind):
    with Internet() as net, Etcd(1) as etcd:
        unbound, = validators.start(net, [validators.Unbound])
        c = Cluster(nodes=1, regions=REGIONS, etcd=etcd)
        for n, node in zip(NEW, c.nodes):
            net.attach(node, n, parent_check=unbound.address)
        with c:
            peer, users = kind(net), Visitors(net, unbound)
            move = Move(net, c, peer, users)
            peer.serve(OLD)
            net.delegate(servers=OLD)
            wait_for(lambda: all(addresses(OLD_AT[0]) == [A] for _ in range(20)), "the peer has checked its servers", every_s=0.5)
            users.start()
            try:
                move.prepare()
                move.switch()
                move.reach("from", "done")
                move.go_back()
                move.apply(NEW)
                move.switch()
                assert users.addresses == [A]
                move.lose_a_server()
                move.reach("from", "done")
                peer.stop()
                users.pass_time(7200)
            finally:
                users.over.set()
                users.join()
            print(f"{2 * users.asked} questions")
            assert not users.wrong, users.wrong[:3]
            assert users.addresses == [A, B]
            assert not {"VantageMissing", "VantageQuorumLost"} & set(problem_names(move.node))


def test_an_import_whose_vantages_were_forgotten_still_fails_over(tmp_path):
    """No node is in any of its regions, so nobody ever votes."""
    write(tmp_path, {f"{ZONE}.zone": f"{HEAD}{PowerDns.www}\n"})
    assert run("import", "powerdns", f"{ZONE}.zone", "-d", "imported", cwd=tmp_path).code == 0
    with Etcd(1) as etcd, Cluster(nodes=1, regions=REGIONS[:1], etcd=etcd) as c, webs(B):
        node, = c.nodes
        assert node.ctl("apply", "-f", str(tmp_path / "imported/cluster.yaml"), "--yes").code == 0
        wait_for(lambda: node.answers() == [A] and "VantageQuorumLost" in problem_names(node), "it answers, and says what is missing")
        c.webs[REGIONS[0]].set("stopped")
        wait_for(lambda: node.answers() == [B], "its own checks take the dead server out", every_s=0.2)


def test_patroni_alone():
    with patroni_group() as group:
        home, away = group.hosts
        node, files = group.world.nodes[0], group.world.files

        def do(words, site=home):
            prelude = f'dig() {{ command dig -p {DNS_PORT} "$@"; }}; ln -sf {site.nodes[0].dir}/patroni.yml .'
            return follow(words, files, node, prelude, ("orders-eu", away.name), NEW=node.address)

        def started():
            return [site.value("SELECT pg_postmaster_start_time()") for site in group.hosts]

        def undisturbed(writer):
            writer.wait(home.address)
            assert (writer.unknown, writer.broken, writer.last_error) == ([], 0, None)

        wait_for(lambda: away.streams_from(home), "the standby cluster streams", WHOLE_S)
        before, configs = started(), [site.config() for site in group.hosts]
        with Writer([home.address], timeout_s=30) as old:
            old.wait()
            (files / "cluster.yaml").write_text(group.intent(failover="{mode: approve}"))
            wait_for(lambda: do("replication adopt").returncode == 0, "the group is adopted", WHOLE_S, every_s=1)
            assert group.wait_whole() is home
            wait_named(group, [home])
            said = well(do("replication show"))
            assert re.search(rf"{home.address}.*\| Leader", said) and f"primary {home.name}" in said and said.endswith(f"\n{home.address}\n")
            assert started() == before
            wait_named(group, [away], READER)
            away.kill_cluster()
            wait_for(lambda: away.address not in node.answers(READER), "gtm takes the dead standby out")
            wait_for(lambda: home.value("SELECT count(*) FROM pg_stat_replication") == 0, "and so does the primary")
            away.start_cluster()
            group.wait_whole()
            undisturbed(old)
        with group.writer(by_name=True) as new:
            new.wait(home.address)
            for words, site in (("switchover run", away), ("failback run", home)):
                wait_for(lambda w=words: do(w).returncode == 0, f"{words} is not blocked", WHOLE_S, every_s=1)
                new.wait(site.address)
                assert group.wait_whole() is site
        with Writer([home.address], timeout_s=30) as back:
            back.wait()
            before = started()
            group.world.apply(args=["--allow-mass-delete"])
            for site in group.hosts:
                site.agent.stop()
                well(do("edit-config", site))
            wait_for(lambda: [site.config() for site in group.hosts] == configs, "Patroni's configuration is as before")
            undisturbed(back)
        assert started() == before and away.streams_from(home)
        check_writers(home, old, new, back)
        group.wait_same_rows()
        print(f"longest time without a write: {old.outage_s():.1f} s, {new.outage_s():.1f} s in the rehearsal, {back.outage_s():.1f} s")
