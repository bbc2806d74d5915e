# SPDX-License-Identifier: Apache-2.0
"""What a removal, a replacement and a revocation do to a host's access, on joined hosts (changing_hosts.py) with the real etcd."""
import json
import shutil

import pytest

from certs import ask, openssl
from changing_hosts import SPARES, Fleet, answers
from harness import wait_for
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
    assert "keeps its access" in " ".join(fleet.ctl("host", "remove", "us-east-2", "--yes").split())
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
    fleet.change("host", "replace", "us-east-2", second.address, "--yes")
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
