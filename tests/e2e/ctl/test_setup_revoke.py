# SPDX-License-Identifier: Apache-2.0
"""What a removal, a replacement and a revocation do to a host's access, on joined hosts (changing_hosts.py) with the real etcd."""
import json
import shutil

import pytest

from certs import ask, openssl
from changing_hosts import SPARES, SSH, Fleet, answers
from gtmctl import GTMCTL
from harness import ROOT, wait_for
from lengths import long
from setup_hosts import REGIONS, etcdctl, join

LIST = "/etc/gtm/revoked/etcd.crl"


@pytest.fixture(name="fleet")
def fixture_fleet(tmp_path):
    with Fleet(tmp_path) as fleet:
        yield fleet


def old_disk(fleet, host, name):
    """Copies of the host's certificates for etcd and for the API, as it would renew them."""
    host.ctl("cert", "renew", "--force")
    return [tuple(str(shutil.copy(host.root / f"etc/gtm/{use}-{name}.{end}", fleet.folder)) for end in ("pem", "key")) for use in ("client", "gtm")]


def opens_etcd(host, pair):
    return host.run("sh", "-c", f"ETCDCTL_API=3 etcdctl --cacert /etc/gtm/ca.pem --cert {pair[0]} --key {pair[1]} --command-timeout 2s "
                    f"--endpoints https://{host.address}:2379 get x").code == 0


def api_status(fleet, host, pair):
    return ask(host.address, str(fleet.folder / "shop/secrets/ca.pem"), pair).status


def audited(fleet, verb):
    return [entry for entry in fleet.items("audit", "list") if entry["verb"] == verb]


def test_a_removed_host_loses_etcd_and_the_api(fleet):
    (us,), second = fleet.found(REGIONS[:1]), fleet.host(SPARES[0])
    fleet.change("host", "add", f"us-east={second.address}", "--yes")
    client, node = old_disk(fleet, second, "us-east-2")
    processes = us.sh("cat /run/units/gtmd.pid /run/units/gtm-etcd.pid")
    wait_for(lambda: opens_etcd(us, client), "etcd takes the host")
    assert api_status(fleet, us, node) == 200

    said = fleet.ctl("host", "remove", "us-east-2", "--yes", "--reason", "sold")  # without the folder
    assert "are revoked" in said and "Warning" not in said
    wait_for(lambda: not opens_etcd(us, client), "etcd refuses the host", every_s=0.5)
    assert api_status(fleet, us, node) == 403 and processes == us.sh("cat /run/units/gtmd.pid /run/units/gtm-etcd.pid")
    serial = us.sh(f"openssl x509 -noout -serial -in {fleet.folder}/shop/secrets/issuer-us-east-2.pem").strip().removeprefix("serial=")
    assert serial in us.sh(f"openssl crl -inform DER -noout -text -in {LIST}")  # etcd 3.6 reads only DER
    assert [(serial in json.dumps(entry), entry["why"]) for entry in audited(fleet, "host revoke")] == [(True, "sold")]
    assert {entry["subject"] for entry in audited(fleet, "host issuer")} == {"host/us-east/issuers", "host/us-east-2/issuers"}

    us.sh(f"rm {LIST}")
    wait_for(lambda: us.run("test", "-s", LIST).code == 0, "the node writes the list again")
    assert etcdctl(us, "get x") == "" and not opens_etcd(us, client)


@long
def test_only_the_host_of_a_database_is_sent_the_secret_key(fleet):
    (us,), app, database = fleet.found(REGIONS[:1]), fleet.host(SPARES[0]), fleet.host(SPARES[1])
    (fleet.folder / "ssh").write_text('tee -a "$1.sent" | {\n' + SSH + "}")
    fleet.change("host", "add", f"us-east={app.address}", "--agent-only", "--yes")
    fleet.change("host", "add", f"us-east={database.address}", "--agent-only", "--with-database", "--yes")

    def holders():
        secret = us.sh("cat /etc/gtm/secret.key").strip()
        assert secret not in (fleet.folder / f"{app.address}.sent").read_text()
        return [host for host in (app, database) if host.run("grep", "-rF", secret, "/etc/gtm").code == 0]

    assert holders() == [database]
    assert f"({app.address}), without secret.key" in fleet.change("cert", "rotate", "--force", "--dry-run")
    fleet.change("cert", "rotate", "--force", "--yes")
    assert holders() == [database]


def test_a_removal_succeeds_only_once_open_connections_are_closed(fleet):
    (us,), app, other = fleet.found(REGIONS[:1]), fleet.host(SPARES[0]), fleet.host(SPARES[1])
    fleet.change("host", "add", f"us-east={app.address}", "--agent-only", "--yes")
    fleet.change("host", "add", f"us-east={other.address}", "--yes")
    us.sh("mkdir /run/gtm-etcd; stat -Lc %i /usr/bin/etcd >/run/gtm-etcd/inode")  # as gtm-etcd.service does
    pair = fleet.folder / "app"
    issuer = fleet.folder / "shop/secrets/issuer-us-east-2"
    app.sh(f"openssl req -x509 -newkey ec -pkeyopt group:P-256 -nodes -subj /CN=app -addext basicConstraints=CA:FALSE -CA {issuer}.pem "
           f"-CAkey {issuer}.key -keyout {pair}.key -out {pair}.pem; cat {issuer}.pem >>{pair}.pem\n"
           f"ETCDCTL_API=3 setsid etcdctl --cacert {issuer.parent}/ca.pem --cert {pair}.pem --key {pair}.key "
           f"--endpoints https://{us.address}:2379 watch x >/run/seen 2>&1 &")

    def sees(word):
        etcdctl(us, f"put x {word}")
        return word in app.sh("cat /run/seen")

    def peers(host):
        return set(us.sh(f"ss -Htn state established sport = :2379 dst {host.address} | awk '{{print $4}}'").split())

    wait_for(lambda: sees("before"), "the host watches etcd", every_s=0.2)
    said = us.ctl("host", "remove", "us-east-2", "--yes", code=1)  # there is no systemd to run the script
    assert "systemctl restart gtm-etcd" in " ".join(said.split())
    wait_for(lambda: sees("revoked"), "the connection lives on", every_s=0.2)
    kept = peers(other)
    us.sh(ROOT / "deploy/etcd-disconnect")
    assert kept & peers(other)
    wait_for(lambda: "StoreIgnoresRevocations" not in fleet.problems(), "the node has read the outcome", every_s=0.5)
    assert "Warning" not in fleet.change("host", "remove", "us-east-2", "--yes")
    assert not sees("closed") and not sees("closed")


@long
def test_a_removal_leaves_a_name_server_and_replaces_the_keys_of_zones(fleet):
    (us,), second = fleet.found(REGIONS[:1]), fleet.host(SPARES[0])
    fleet.change("host", "add", f"us-east={second.address}", "--yes")

    def delegate_to(host):
        (us.root / "run/parent.zone").write_text(
            f"$TTL 600\n@ SOA a x 1 60 60 60 90\n@ NS a\na A 127.0.0.53\ngtm NS ns1.gtm\nns1.gtm A {host.address}\n")
        (us.root / "run/nsd.conf").write_text('server:\n ip-address: 127.0.0.53\n username: ""\n database: ""\n pidfile: /run/nsd.pid\n'
                                              "remote-control:\n control-enable: no\nzone:\n name: example.com\n zonefile: /run/parent.zone\n")
        us.sh("if [ -e /run/nsd.pid ]; then kill -HUP $(cat /run/nsd.pid); else mkdir -p /var/lib/nsd; nsd -c /run/nsd.conf; fi")

    def refusal():
        us.run(GTMCTL, "doctor")  # it has the parent asked
        return us.run(GTMCTL, "host", "remove", "us-east-2", "--dry-run").err

    delegate_to(second)
    wait_for(lambda: "names no other server" in refusal(), "the last name server is kept", 60, 1)
    delegate_to(us)
    wait_for(lambda: not refusal(), "the parent names another one", 60, 1)

    config = fleet.folder / "shop/cluster.yaml"
    config.write_text(config.read_text().replace("zones:\n", "zones:\n  - {name: short.test, file: short.zone, dnssec: {sign: true}}\n"))
    (fleet.folder / "shop/short.zone").write_text(f"$TTL 1\n@ SOA ns1 x 1 60 60 60 1\n@ NS ns1\nns1 A {us.address}\n")
    fleet.ctl("apply", "-f", config, "--now", "--yes")
    wait_for(lambda: fleet.ctl("zone", "sign", "short.test", "--split", code=None), "the zone has keys", every_s=0.5)
    wait_for(lambda: fleet.items("zone", "keys")[0]["state"] == "signed", "the zone is signed", 60, 1, lambda: fleet.items("zone", "keys"))
    said = fleet.change("host", "remove", "us-east-2", "--yes")
    assert "gtmctl zone roll short.test ksk" in said and "ZSK of short.test is being replaced" in said
    assert "gtmctl cert rotate" in said and not answers(second.address)
    assert "ZSK" not in fleet.change("host", "remove", "us-east-2", "--yes") and len(audited(fleet, "zone roll")) == 1


@long
def test_secrets_are_replaced_and_later_members_refuse_the_host_too(fleet):
    us, eu, ap = fleet.found()
    app, later = fleet.host(SPARES[0]), fleet.host(SPARES[1])
    fleet.ctl("node", "invite", f"us-east={app.address}", "-d", "shop", "--agent-only", "--offline")
    join(app, fleet.file("us-east-2"))
    client, _ = old_disk(fleet, ap, "ap-south")
    cookie = wait_for(lambda: etcdctl(us, "get --prefix /gtm/v1/secret/"), "the nodes share a secret", 60)

    fleet.change("region", "retire", "ap-south", "--yes")
    wait_for(lambda: not opens_etcd(us, client) and not opens_etcd(eu, client), "both members refuse the host", every_s=0.5)
    later.sh("touch /run/units/gtmd.start")  # so that only join can have written the list
    fleet.change("host", "add", f"eu-west={later.address}", "--etcd-member", "--yes", "--timeout", "20s", code=1)
    assert etcdctl(later, "get x") == "" and not opens_etcd(later, client)
    wait_for(lambda: etcdctl(us, "get --prefix /gtm/v1/secret/") not in ("", cookie), "the secret is replaced", 90, 1)
    assert not answers(ap.address) and audited(fleet, "secret replace")

    # Only the folder knows the issuer of a host that has neither a node nor a token.
    assert "keeps its access" in " ".join(us.ctl("host", "remove", "us-east-2", "--yes", code=1).split())
    wait_for(lambda: "us-east-2 still open etcd" in str(fleet.items("problems")), "that is reported")
    assert "are revoked" in fleet.change("host", "remove", "us-east-2", "--yes")
    wait_for(lambda: "still open etcd" not in str(fleet.items("problems")), "that has ended")


@long
def test_the_lost_disk_of_a_replaced_host_opens_nothing(fleet):
    (us,), second = fleet.found(REGIONS[:1]), fleet.host(SPARES[0])
    fleet.change("host", "add", f"us-east={second.address}", "--yes")
    client, node = old_disk(fleet, second, "us-east-2")
    second.sh("systemctl stop gtmd; rm -r /etc/gtm/* /var/lib/gtm/*")
    fleet.await_hosts({"us-east": "up", "us-east-2": "down"}, etcd=["us-east"])
    replaced = fleet.change("host", "replace", "us-east-2", second.address, "--yes")
    assert "gtmctl cert rotate" in str(replaced)
    fleet.await_hosts({"us-east": "up", "us-east-2": "up"}, etcd=["us-east"])
    assert not opens_etcd(us, client) and api_status(fleet, us, node) == 403


@long
def test_store_secure_gives_older_members_the_list_and_a_copied_crl_reaches_them(fleet):
    hosts = fleet.found()
    for host in hosts:  # as version 0.3.0 has set them up
        host.sh("sed -i /_CRL_FILE=/d /etc/gtm/etcd/etcd.env; systemctl stop gtm-etcd; rm -r /etc/gtm/revoked; systemctl start gtm-etcd")
        etcdctl(host, "get x")  # it waits for the member
    wait_for(lambda: "StoreIgnoresRevocations" in fleet.problems(), "the step is asked for", 60, 1)
    fleet.change("store", "secure", "--yes")
    wait_for(lambda: "StoreIgnoresRevocations" not in fleet.problems(), "the step is done", 60, 1)
    assert len(audited(fleet, "store secure")) == 1

    secrets = fleet.folder / "shop/secrets"
    pair = (f"{secrets}/backup.pem", f"{secrets}/backup.key")
    fleet.ctl("cert", "make", "-d", secrets, "etcd", "backup", "192.0.2.9")
    assert opens_etcd(hosts[0], pair)
    fleet.ctl("cert", "make", "-d", secrets, "revoke", "backup")
    openssl("crl", "-in", f"{secrets}/ca.crl", "-out", f"{hosts[0].root}/etc/gtm/ca.crl")
    wait_for(lambda: not opens_etcd(hosts[0], pair) and audited(fleet, "cert revoke"), "etcd refuses the certificate", every_s=0.5)
