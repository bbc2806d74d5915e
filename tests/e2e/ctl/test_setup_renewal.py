# SPDX-License-Identifier: Apache-2.0
"""Join tokens, and the renewal of a host's certificates, on hosts that are namespaces (setup_hosts.py) with the real etcd and gtmd.

etcd's clock cannot be changed. So these clusters are made in the past, and gtmctl renews with a clock that is behind."""
import json
import re
import socket
import ssl
import subprocess
import time

import pytest

from certs import MAKE_CERTS, ask, openssl
from gtmctl import GTMCTL
from harness import wait_for
from lengths import long
from netns_harness import in_netns
from setup_hosts import REGIONS, World, etcdctl, join, members, refused

DAY = 86400
LEAVES = "/etc/gtm/gtm-*.pem /etc/gtm/client-*.pem /etc/gtm/etcd/etcd-*.pem"


@pytest.fixture(name="world")
def fixture_world(tmp_path):
    with World(tmp_path) as world:
        yield world


def first_host(world, **init):
    world.init(regions=REGIONS[:1], **init)
    host = world.host("us-east")
    join(host, world.file("us-east"))
    world.await_nodes(1)
    return host


def invite(world, region, *more, **options):
    return world.ctl("node", "invite", f"{region}={world.wan.address(region, 1)}", "-d", "shop", *more, **options).encode()


def renew(world, host, *more, ago_s=0, code=0):
    return host.ctl("cert", "renew", *more, before=world.clock(-ago_s), code=code)


def restart(host):
    host.sh("systemctl stop gtmd; systemctl stop gtm-etcd; systemctl start gtm-etcd; systemctl start gtmd")


def await_problems(host, wanted):
    """The subjects of RenewalFailing."""
    def listed():
        ran = host.run(GTMCTL, "problems", "-o", "json")
        return ran.code == 0 and {p["subject"] for p in json.loads(ran.out)["items"] if p["name"] == "RenewalFailing"} == wanted

    wait_for(listed, f"RenewalFailing is listed for {wanted}", every_s=0.5)


def test_a_token_works_once_and_bad_input_does_not_use_it_up(world):
    world.init(regions=REGIONS[:1])
    us, eu, ap = map(world.host, REGIONS[:3])
    assert b"--offline" in invite(world, "eu-west", code=3) and "eu-west" not in (world.folder / "shop/hosts.json").read_text()
    join(us, world.file("us-east"))
    world.await_nodes(1)
    world.init(name="other")
    assert b"another cluster" in invite(world, "eu-west", "--context", "other", code=5)
    assert invite(world, "eu-west", "--dry-run") == b""
    token, brief = invite(world, "eu-west", "--etcd-member"), invite(world, "ap-south", "--ttl", "1s")
    assert re.fullmatch(rf"gtm-join-[0-9a-f]{{32}}@{us.address}\n", token.decode()) and not (world.folder / "shop/eu-west.join").exists()
    stored = etcdctl(us, "get --prefix /gtm/v1/invitation/")
    assert "content" in stored and token[9:41].decode() not in stored and b"PRIVATE KEY".hex() not in stored

    assert "cut off" in refused(eu, token[:30])
    assert "does not have that address" in refused(ap, token)
    assert "seconds ahead of" in refused(eu, token, before=world.clock(600))
    with in_netns(world.wan.names["eu-west"], socket.socket) as taken:
        taken.bind((eu.address, 8443))
        assert "port 8443" in refused(eu, token)
    with eu.unchanged():
        assert "The token is valid" in eu.ctl("join", token.decode(), "--dry-run")
    assert "no node knows" in refused(eu, b"gtm-join-" + b"0" * 32 + token[41:])
    assert "has expired" in refused(ap, brief)

    # The join is refused after it has used the token, then it dies half-way, and then it ends.
    eu.sh("touch /etc/gtm/secret.key")
    assert "works again here" in join(eu, token, code=5)
    eu.sh("rm /etc/gtm/secret.key; touch /run/units/gtmd.broken")
    join(eu, token, code=1)
    eu.sh("rm /run/units/gtmd.broken")
    join(eu, token)
    world.await_nodes(2)
    assert len(members(us)) == 2 and "invited.join" not in eu.files() and "Nothing needs to be changed" in join(eu, token)
    assert "already used" in refused(ap, token)
    ap.sh("touch /etc/gtm/secret.key; mkdir /etc/gtm/invited.join.gtm-new")
    assert "could not save its join file" in " ".join(join(ap, invite(world, "ap-south"), code=5).split())
    assert {"node invite", "join"} <= {entry["verb"] for entry in json.loads(world.ctl("audit", "list", "-o", "json"))["items"]}
    wait_for(lambda: "content" not in etcdctl(us, "get --prefix /gtm/v1/invitation/"), "etcd has no join file any more", every_s=0.5)


def test_a_host_that_was_off_past_its_expiry_comes_back_by_one_command(world):
    host = first_host(world, ahead_s=-200 * DAY)
    with host.unchanged():
        assert "Nothing needs to be changed" in renew(world, host)
        assert "valid only from" in renew(world, host, ago_s=300 * DAY, code=5)
        assert "gtm-us-east.pem" in renew(world, host, "--force", "--dry-run")
    renew(world, host, "--force", ago_s=100 * DAY)
    restart(host)
    await_problems(host, {"gtm-renew.timer"})
    world.ctl("node", "list", code=3)
    keys = host.sh("cat /etc/gtm/etcd/*.key")
    renew(world, host)
    assert host.sh("cat /etc/gtm/etcd/*.key") != keys and host.sh(f"stat -c '%U %a' {LEAVES}") == "gtm 600\ngtm 600\netcd 600\n"
    world.await_nodes(1)
    await_problems(host, set())
    wait_for(lambda: {(row["kind"], row["state"]) for row in json.loads(world.ctl("cert", "list", "-o", "json"))["items"]} ==
             {(kind, "valid") for kind in ("ca", "node", "etcd", "user")}, "all certificates are valid", every_s=0.5)
    assert re.search(r'^gtm_host_certificate_expires_timestamp_seconds{kind="issuer"} [1-9]', host.ctl("metrics"), re.M)

    # A pair that a crash has parted is replaced, and the owner's own certificate is not.
    subprocess.run([MAKE_CERTS, "-d", world.folder / "shop/secrets", "--days", "1", "node", "us-east", "gtm-us-east"], check=True)
    host.sh(f"cp {world.folder}/shop/secrets/gtm-us-east.* /etc/gtm/; cp /etc/gtm/client-*.key /etc/gtm/etcd/etcd-us-east.key")
    said = renew(world, host)
    assert re.findall(r"write (\S+)", said) == ["/etc/gtm/etcd/etcd-us-east.pem"] and "renew it yourself" in " ".join(said.split())
    renew(world, host, "--force", ago_s=50 * DAY)
    host.sh("systemctl stop gtmd; systemctl start gtmd")
    await_problems(host, {"gtm-renew.timer"})  # by the node's certificate for etcd


def signed_by(world, issuer, names):
    """A certificate with its chain, and its key, as the owner of a host could make them."""
    secrets, cert, key = world.folder / "shop/secrets", world.folder / "made.pem", world.folder / "made.key"
    openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", str(key), "-out", str(cert),
            "-subj", "/O=gtm", "-CA", f"{secrets}/{issuer}.pem", "-CAkey", f"{secrets}/{issuer}.key", "-addext", f"subjectAltName={names}",
            "-addext", "basicConstraints=critical,CA:FALSE")
    cert.write_text(cert.read_text() + (secrets / f"{issuer}.pem").read_text())
    return str(cert), str(key)


def test_an_issuer_vouches_only_for_its_own_host(world):
    host, ca = first_host(world), str(world.folder / "shop/secrets/ca.pem")
    invite(world, "eu-west", "--agent-only", "--offline")
    assert ask(host.address, ca, signed_by(world, "issuer-us-east", "URI:gtm:node/us-east/gtm-us-east"), "GET", "/status").status == 200
    for names in ("URI:gtm:user/breakglass/eve", "URI:gtm:node/eu-west/gtm-eu-west"):
        with pytest.raises((ssl.SSLError, ConnectionError)):
            ask(host.address, ca, signed_by(world, "issuer-us-east", names), "GET", "/status")

    # These need no help from gtmd, so they also hold for an older one, for etcd and for browsers.
    for issuer, names, valid in (("us-east", f"IP:{host.address}", True), ("us-east", "IP:192.0.2.9", False),
                                 ("us-east", "DNS:www.example.com", False), ("eu-west", "URI:gtm:user/admin/eve", False)):
        cert, _ = signed_by(world, f"issuer-{issuer}", names)
        done = subprocess.run(["openssl", "verify", "-CAfile", ca, "-untrusted", cert, cert], capture_output=True, check=False)
        assert (done.returncode == 0) == valid, names


@long
def test_three_years_pass_and_running_members_take_their_new_certificates(world):
    world.init(ahead_s=-1100 * DAY)
    subprocess.run([MAKE_CERTS, "-d", world.folder / "shop/secrets", "--force", "user", "admin", "admin"], check=True)
    hosts = list(map(world.host, REGIONS[:3]))
    for host, region in zip(hosts, REGIONS):
        join(host, world.file(region))
    renew(world, hosts[0], "--force", ago_s=1095 * DAY)
    for day in range(1080, -1, -15):
        hosts[0].sh(f"for f in {LEAVES}; do openssl verify -attime {int(time.time()) - day * DAY} -CAfile /etc/gtm/ca.pem -untrusted $f $f; done")
        renew(world, hosts[0], ago_s=day * DAY)

    # All start with certificates that expire in 15 s. A member that is restarted afterwards has to shake hands with the others anew.
    for host in hosts:
        renew(world, host, "--force", ago_s=90 * DAY - 15)
        restart(host)
    expiry = time.time() + 15
    for host in hosts:
        wait_for(lambda h=host: h.run(GTMCTL, "version").code == 0 and ":2380" in h.sh("ss -ltn"), "it has started", every_s=0.5)
        renew(world, host)
    wait_for(lambda: time.time() > expiry, "the old certificates have expired", 60, 0.5)
    for host in hosts[:2]:
        restart(host)
        wait_for(lambda h=host: h.run("sh", "-c", "cd /etc/gtm; ETCDCTL_API=3 etcdctl --cacert ca.pem --cert client-*.pem --key client-*.key "
                                      f"--endpoints https://{h.address}:2379 endpoint health --cluster").code == 0, "etcd is healthy", every_s=0.5)
    world.await_nodes(3)
    wait_for(lambda: re.search(r"^ok +nodes.*^ok +certificates", world.ctl("doctor", code=None), re.M | re.S), "doctor is content", 120, 1)


@long
def test_an_issuer_that_expires_is_replaced_together_with_the_ca_and_can_be_revoked(world):
    world.init(regions=REGIONS[:1], ahead_s=-3550 * DAY)
    secrets, host, first_file = world.folder / "shop/secrets", world.host("us-east"), world.file("us-east")
    subprocess.run([MAKE_CERTS, "-d", secrets, "--force", "user", "admin", "admin"], check=True)
    join(host, first_file)
    world.await_nodes(1)
    await_problems(host, {"host issuer"})
    host.sh(f"mkdir {world.folder}/old; cp /etc/gtm/gtm-us-east.* /etc/gtm/client-* {world.folder}/old")
    token = invite(world, "us-east", "--new-issuer")
    host.sh("cp /etc/gtm/ca.pem /etc/gtm/etcd/")  # only a member that still trusts the CA itself needs a restart
    assert "will be restarted" in join(host, token, code=2)
    join(host, token, "--yes")
    await_problems(host, set())
    host.sh(f"cd /etc/gtm; for f in ca.pem etcd/ca.pem; do openssl x509 -in $f -noout -checkend {3600 * DAY}; done")
    assert "out of date" in refused(host, first_file)

    # As reference/renewal.md says.
    old = (f"{world.folder}/old/gtm-us-east.pem", f"{world.folder}/old/gtm-us-east.key")
    as_old = ("sh", "-c", f"cd {world.folder}/old; ETCDCTL_API=3 etcdctl --cacert /etc/gtm/ca.pem --cert client-*.pem --key client-*.key "
              f"--endpoints https://{host.address}:2379 endpoint health")
    assert ask(host.address, str(secrets / "ca.pem"), old, "GET", "/status").status == 200
    wait_for(lambda: host.run(*as_old).code == 0, "etcd takes the old certificate", every_s=0.5)
    subprocess.run([MAKE_CERTS, "-d", secrets, "revoke", next(secrets.glob("issuer-us-east.old-*")).stem], check=True)
    host.sh(f"cp {secrets}/ca.crl /etc/gtm")
    host.ctl("reload")
    wait_for(lambda: host.run(*as_old).code != 0, "etcd refuses the old certificate", every_s=0.5)
    assert len(members(host)) == 1 and host.run(*as_old).code != 0
    with pytest.raises((ssl.SSLError, ConnectionError)):
        ask(host.address, str(secrets / "ca.pem"), old, "GET", "/status")

    # A host that joins later refuses them too.
    later = world.host("eu-west")
    join(later, invite(world, "eu-west", "--etcd-member"))
    world.await_nodes(2)
    assert len(members(later)) == 2 and host.run(*as_old[:2], as_old[2].replace(host.address, later.address)).code != 0
    with pytest.raises((ssl.SSLError, ConnectionError)):
        ask(later.address, str(secrets / "ca.pem"), old, "GET", "/status")
