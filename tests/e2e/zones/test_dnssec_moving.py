# SPDX-License-Identifier: Apache-2.0
"""deploy/docs/reference/dnssec.md on two nodes: a signed domain moves in from BIND, loses a region, rolls its key and moves away again."""
import json
import secrets

import dnssec_world as world
import validators
from cluster_harness import Cluster, Etcd
from dnssec_check import keys_at
from harness import cluster, problems_of, wait_for
from lengths import long
from signed_net import DAY_S, Internet, Key, place, tool
from signed_peers import ANYBODY, ZONE, Bind, Users, serial_at, small_zone

REGIONS = ("us-east", "eu-west")
OTHER = [f"ns3.{ZONE}", f"ns4.{ZONE}"]


class Operator:
    def __init__(self, net, c, users):
        self.net, self.c, self.users, self.node = net, c, users, c.nodes[1]
        self.key, self.bind = Key(net.dir, f"{ZONE}."), Bind(net, [3, 4])
        self.serial, self.files = 0, {}

    def provide(self, servers, more=""):
        self.bind.load(lambda serial: self.key.sign(small_zone(servers, serial, f"www 5 A 192.0.2.1\n{more}")))

    def apply(self, dnssec, servers=(1, 2)):
        self.serial += 1
        intent = cluster(regions=REGIONS).replace("interval: 200ms", "interval: 1s, timeout: 900ms")
        intent = intent.replace("    file: example.com.zone\n", f"    file: example.com.zone\n    dnssec: {dnssec}\n    {ANYBODY}\n")
        self.c.apply(intent, {"example.com.zone": small_zone(servers, self.serial), **self.files})

    def reach(self, stage, words="", *args):
        seen = []

        def there():
            ran = self.node.ctl("zone", "move", ZONE, *args, "-o", "json")
            seen[:] = [json.loads(ran.out)["item"] if ran.out else {"stage": ran.err}]
            assert not seen[0].get("at_risk"), seen
            return seen[0]["stage"] == stage and words in seen[0]["next"]
        try:
            wait_for(there, f"{stage}: {words}", every_s=0.5)
        finally:
            print(seen[0]["stage"], seen[0].get("next"))
        return seen[0]

    def wait_out(self, stage):
        self.users.pass_time(self.reach(stage)["left_seconds"] + 1)

    def exchange_keys(self, way):
        self.reach("preparing", "other_signers", way, *OTHER)
        self.files["other.key"] = tool("dig", f"@{place(3)[0]}", ZONE, "DNSKEY").stdout
        self.apply("{sign: true, other_signers: [other.key]}")
        dnskey = self.reach("preparing", "publish the DNSKEY below")["dnskey"][0]
        self.provide((3, 4), dnskey)
        return dnskey

    def let_time_pass(self, until, what):
        def over():
            keys = world.keys_of(self.node)
            if keys["until"]:
                self.users.pass_time(5000)
            return until(keys)
        wait_for(over, what, deadline_s=120, every_s=0.5)

    def ds(self):
        self.let_time_pass(lambda keys: keys["ds_ready"], "the DS is shown")
        return world.ctl(self.node, "zone", "ds", ZONE).splitlines()[0].split("DS", 1)[1].strip()

    def move_in(self):
        world.ctl(self.node, "zone", "sign", ZONE)
        self.apply("{sign: true}")
        dnskey = self.exchange_keys("from")
        wait_for(lambda: "names none of the zone's name servers yet" in str(problems_of(self.node)), "only a warning")
        ds = self.ds()
        self.net.delegate(ds=[self.key.ds, ds])
        self.wait_out("settling")
        self.reach("ready", "change the name servers at the registrar")
        self.net.delegate(servers=(1, 2))
        self.provide((1, 2), dnskey)
        self.wait_out("leaving")
        self.reach("cleaning", "remove the other provider's DS")
        self.net.delegate(ds=[ds])
        self.files.clear()
        self.apply("{sign: true}")
        self.reach("done")
        self.bind.stop()

    def break_a_region(self):
        webs = {self.c.place.web(region): region for region in REGIONS}
        wait_for(lambda: self.users.pass_time(10) or self.users.addresses[-1] in webs, "users have come")
        dead = self.users.addresses[-1]
        self.c.webs[webs[dead]].set("stopped")
        self.c.nodes[0].kill()
        wait_for(lambda: self.users.pass_time(10) or self.users.addresses[-1] != dead, "users go to the other region")
        self.c.webs[webs[dead]].set("ok")

    def roll(self):
        old = keys_at(self.node.place[0])
        # For a moment after a jump of its clock, a node takes etcd for silent.
        wait_for(lambda: self.node.ctl("zone", "roll", ZONE, "ksk").code == 0, "the roll begins")
        wait_for(lambda: world.keys_of(self.node)["wait"] == "away", "the node that is away holds it back")
        self.c.start_region(REGIONS[0])
        ds = self.ds()
        self.net.delegate(ds=[ds])
        self.let_time_pass(lambda keys: keys["state"] == "signed", "the roll ends")
        wait_for(lambda: not any(set(old) & set(keys_at(node.place[0])) for node in self.c.nodes), "the old key is gone")
        return ds

    def move_away(self, ds):
        self.key = Key(self.net.dir, f"{ZONE}.")
        self.provide((3, 4))
        self.exchange_keys("to")
        self.net.delegate(ds=[ds, self.key.ds])
        self.wait_out("settling")
        self.reach("ready", "change the NS set of the zone in gtm")
        self.apply("{sign: true, other_signers: [other.key]}", (3, 4))
        self.net.delegate(servers=(3, 4))
        self.wait_out("leaving")
        self.reach("cleaning", "remove gtm's DS")
        self.net.delegate(ds=[self.key.ds])
        self.provide((3, 4))
        self.reach("done", "take the zone out")


@long
def test_in_a_region_lost_a_roll_and_away():
    with Internet() as net, Etcd(1) as etcd:
        secret = net.dir / "secret.key"
        secret.write_text(secrets.token_hex(32) + "\n")
        secret.chmod(0o600)
        unbound, = validators.start(net, [validators.Unbound])
        c = Cluster(nodes=1, regions=REGIONS, etcd=etcd, node=f"secret_key: {{file: {secret}}}\n")
        for n, node in enumerate(c.nodes, 1):
            net.attach(node, n, parent_check=unbound.address)
        users = Users(net, unbound)
        operator = Operator(net, c, users)
        operator.provide((3, 4))
        net.delegate(servers=(3, 4), ds=[operator.key.ds])
        with c:
            c.wait_leader()
            wait_for(lambda: operator.node.status()["state"] != "starting", "the operator's node has started")
            users.start()
            try:
                operator.move_in()
                operator.break_a_region()
                operator.move_away(operator.roll())
                users.pass_time(7200)
            finally:
                users.over.set()
                users.join()
            assert not users.wrong, users.wrong[:3]
            assert users.addresses[0] == users.addresses[-1] == "192.0.2.1"
            before = serial_at(c.nodes[0].place[0])
            etcd.members[0].kill()
            net.pass_time(2 * DAY_S)
            wait_for(lambda: {serial_at(node.place[0]) for node in c.nodes} == {before + 2}, "without etcd both raise the serial alike")
