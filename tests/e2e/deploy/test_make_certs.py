# SPDX-License-Identifier: Apache-2.0
"""deploy/make-certs: what it makes, what it leaves alone, what it warns about and refuses."""
import os
import shutil
import stat
import subprocess
import tempfile

import pytest

from certs import MAKE_CERTS, openssl
from gtmctl import GTMCTL


@pytest.fixture(name="folder")
def fixture_folder():
    with tempfile.TemporaryDirectory(prefix="gtm-e2e-certs-") as made:
        yield made


def make(folder, *args):
    done = subprocess.run([MAKE_CERTS, *args, "-d", folder], text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    return done.returncode, done.stdout


def names(folder, name):
    return subprocess.run(["openssl", "x509", "-in", f"{folder}/{name}.pem", "-noout", "-text"], text=True, stdout=subprocess.PIPE,
                          check=True).stdout


def test_what_it_makes(folder):
    assert make(folder, "ca")[0] == 0
    assert make(folder, "node", "us-east", "us-east-1a", "10.0.1.5", "2001:db8::1", "gtm1.example.com")[0] == 0
    assert make(folder, "user", "breakglass", "Ada.L@example.com")[0] == 0
    assert make(folder, "etcd", "etcd1", "10.0.1.6", "localhost")[0] == 0
    for name in ("ca", "us-east-1a", "Ada.L@example.com", "etcd1"):
        with open(f"{folder}/{name}.key", "rb") as key:
            assert stat.S_IMODE(os.fstat(key.fileno()).st_mode) == 0o600
        assert "ASN1 OID: prime256v1" in names(folder, name)
        openssl("verify", "-CAfile", f"{folder}/ca.pem", f"{folder}/{name}.pem")
    for name, purposes in (("us-east-1a", ("sslserver", "sslclient")), ("etcd1", ("sslserver", "sslclient")),
                           ("Ada.L@example.com", ("sslclient",))):
        for purpose in purposes:
            openssl("verify", "-CAfile", f"{folder}/ca.pem", "-purpose", purpose, f"{folder}/{name}.pem")
    with pytest.raises(subprocess.CalledProcessError):  # a person is no server
        openssl("verify", "-CAfile", f"{folder}/ca.pem", "-purpose", "sslserver", f"{folder}/Ada.L@example.com.pem")
    text = names(folder, "us-east-1a")
    for part in ("URI:gtm:node/us-east/us-east-1a", "IP Address:10.0.1.5", "IP Address:2001:DB8:0:0:0:0:0:1", "DNS:gtm1.example.com"):
        assert part in text
    assert "Subject: O=gtm, OU=us-east-1a\n" in text.replace(" = ", "=")  # etcd's gateway refuses a CommonName
    assert "URI:gtm:user/breakglass/Ada.L@example.com" in names(folder, "Ada.L@example.com")
    assert "IP Address:10.0.1.6, DNS:localhost" in names(folder, "etcd1")
    code, text = make(folder, "list")
    assert code == 0 and text.count("until") == 4 and "warning" not in text


def test_what_is_there_stays(folder):
    make(folder, "ca")
    make(folder, "node", "us-east", "a")
    before = names(folder, "a")
    code, text = make(folder, "node", "us-east", "a")
    assert code == 0 and "is there already" in text and names(folder, "a") == before
    code, text = make(folder, "node", "eu-west", "a")
    assert code == 1 and "not for URI:gtm:node/eu-west/a" in text and names(folder, "a") == before
    assert make(folder, "node", "us-east", "a", "--force")[0] == 0 and names(folder, "a") != before


def test_what_it_warns_about(folder):
    make(folder, "ca")
    make(folder, "user", "viewer", "soon", "--days", "10")
    assert "ends soon" in make(folder, "user", "viewer", "soon")[1]
    assert "ends soon" in make(folder, "list")[1]
    make(folder, "ca", "--force")
    assert "is not from the CA" in make(folder, "user", "viewer", "soon")[1]


def test_what_is_taken_back(folder):
    """Each list has all that were revoked, once."""
    def listed():
        ran = subprocess.run(["openssl", "crl", "-in", f"{folder}/ca.crl", "-CAfile", f"{folder}/ca.pem", "-noout", "-text"], check=True,
                             text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        assert "verify OK" in ran.stdout
        return ran.stdout.count("Serial Number:")

    make(folder, "ca")
    for name in ("a", "b"):
        make(folder, "user", "viewer", name)
        for _ in range(2):
            assert make(folder, "revoke", name)[0] == 0
    assert listed() == 2
    assert make(folder, "list")[1].count("was revoked") == 2
    assert make(folder, "user", "viewer", "a", "--force")[0] == 0 and make(folder, "list")[1].count("was revoked") == 1
    assert make(folder, "revoke", "a")[0] == 0 and listed() == 3
    assert make(folder, "revoke", "nobody")[0] == 1 and make(folder, "revoke", "ca")[0] == 2 and listed() == 3


def test_a_node_of_the_host_ca_stays_revoked_when_the_trust_list_is_moved_away(tmp_path):
    for words in ("ca", "etcd-trust", "node us-east lost", "user viewer left", "revoke lost"):
        assert make(tmp_path, *words.split())[0] == 0
    (tmp_path / "etcd-trust.pem").unlink()
    for name in ("left", "lost"):
        assert make(tmp_path, "revoke", name)[0] == 0
        ran = subprocess.run("openssl verify -CAfile ca.pem -untrusted lost.pem -crl_check -CRLfile ca.crl lost.pem".split(), cwd=tmp_path,
                             capture_output=True, text=True, check=False)
        assert "certificate revoked" in ran.stderr


def test_the_trust_list_has_a_node_whose_file_includes_the_ca(tmp_path):
    make(tmp_path, "ca")
    make(tmp_path, "node", "us-east", "a")
    node, ca = (tmp_path / "a.pem").read_text(), (tmp_path / "ca.pem").read_text()
    (tmp_path / "a.pem").write_text(node + ca)
    make(tmp_path, "etcd-trust")
    trust = (tmp_path / "etcd-trust.pem").read_text()
    assert node in trust and ca not in trust


def test_a_revoked_issuer_leaves_the_trust_list(tmp_path):
    make(tmp_path, "ca")
    for name in ("kept", "stolen"):
        openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", f"/OU={name}/CN=gtm host issuer",
                "-CA", f"{tmp_path}/ca.pem", "-CAkey", f"{tmp_path}/ca.key", "-out", f"{tmp_path}/{name}.pem", "-keyout", f"{tmp_path}/{name}.key")
    make(tmp_path, "etcd-trust")
    before = (tmp_path / "etcd-trust.pem").read_text()
    for _ in range(2):
        assert "gtmctl store secure" in make(tmp_path, "revoke", "stolen")[1]
        assert (tmp_path / "etcd-trust.pem").read_text() == before.replace((tmp_path / "stolen.pem").read_text(), "") != before


def test_openssl_and_gtmctl_share_the_list_of_revocations(tmp_path):
    """Earlier versions of the script revoked with openssl ca."""
    def by_openssl(*words):
        subprocess.run(["openssl", "ca", "-config", "conf", "-cert", "ca.pem", "-keyfile", "ca.key", *words], cwd=tmp_path, check=True)

    (tmp_path / "conf").write_text("[ca]\ndefault_ca = one\n[one]\ndatabase = revoked.txt\ndefault_md = sha256\nunique_subject = no\n")
    for words in ("ca", "user viewer a", "user viewer b --days 20000", "node us-east c", "revoke b"):
        assert make(tmp_path, *words.split())[0] == 0
    by_openssl("-revoke", "a.pem", "-crl_reason", "keyCompromise")
    assert make(tmp_path, "revoke", "c")[0] == 0
    by_openssl("-gencrl", "-crldays", "1", "-out", "theirs.crl")
    ours, theirs = ([line for line in subprocess.check_output(["openssl", "crl", "-in", tmp_path / name, "-noout", "-text"], text=True).splitlines()
                     if "Serial Number" in line or "Revocation Date" in line] for name in ("ca.crl", "theirs.crl"))
    assert ours == theirs and len(ours) == 6
    modes = {name: stat.S_IMODE((tmp_path / name).stat().st_mode) for name in ("ca.crl", "c.pem", "c.key", "revoked.txt")}
    assert modes == {"ca.crl": 0o644, "c.pem": 0o644, "c.key": 0o600, "revoked.txt": 0o600}
    before = (tmp_path / "ca.crl").read_text()
    (tmp_path / "revoked.txt").write_text("R\tcut off")
    assert make(tmp_path, "revoke", "c")[0] == 1 and (tmp_path / "ca.crl").read_text() == before


def test_any_number_of_addresses(folder):
    make(folder, "ca")
    addresses = ["2001:db8::1", *(f"192.0.2.{n}" for n in range(1, 20))]
    for _ in range(2):
        assert make(folder, "etcd", "e1", *addresses)[0] == 0
    assert names(folder, "e1").count("IP Address:") == 20


def test_an_installed_script_finds_its_own_gtmctl_and_ignores_the_contexts(tmp_path):
    for name in ("libexec/gtm", "bin", ".config/gtm"):
        (tmp_path / name).mkdir(parents=True)
    script = shutil.copy(MAKE_CERTS, tmp_path / "libexec/gtm")
    (tmp_path / "bin/gtmctl").symlink_to(GTMCTL)
    (tmp_path / ".config/gtm/gtmctl.yaml").write_text("{ damaged")
    subprocess.run([script, "ca"], cwd=tmp_path, env={"PATH": os.defpath, "HOME": str(tmp_path), "GTMCTL": "/bin/false"}, check=True)
    assert (tmp_path / "ca.pem").exists()


@pytest.mark.parametrize("args, code", [
    ([], 2), (["what"], 2), (["node", "us-east"], 2), (["node", "US", "a"], 2), (["node", "us-east", "a/b"], 2),
    (["node", "us-east", "-a"], 2), (["user", "root", "a"], 2), (["user", "admin", "a,URI:gtm:user/admin/b"], 2),
    (["user", "admin", "a\nb"], 2), (["user", "viewer", "ca"], 2), (["etcd", "e1"], 2), (["ca", "--days", "0"], 2),
    (["ca", "--days", "x"], 2), (["node", "us-east", "a"], 1)])
def test_what_it_refuses(folder, args, code):
    got, text = make(folder, *args)
    assert got == code and text, text
    assert not [n for n in os.listdir(folder) if n.endswith((".pem", ".key"))]


def test_a_revocation_ends_every_certificate_of_the_name(tmp_path):
    make(tmp_path, "ca")
    for number, words in enumerate(("user admin alice", "user operator alice --force", "user viewer Alice", "user viewer alice --force")):
        assert make(tmp_path, *words.split())[0] == 0
        shutil.copy(tmp_path / f"{words.split()[2]}.pem", tmp_path / f"{number}.crt")
        if number == 0:  # as in a folder from an earlier version
            (tmp_path / "alice.issued").unlink(missing_ok=True)
    make(tmp_path, "user", "viewer", "alice2")
    (tmp_path / "alice.pem").unlink()
    assert make(tmp_path, "revoke", "alice")[0] == 0
    ran = subprocess.run("openssl verify -CAfile ca.pem -crl_check -CRLfile ca.crl 0.crt 1.crt 2.crt 3.crt alice2.pem".split(), cwd=tmp_path,
                         capture_output=True, text=True, check=False)
    assert ran.stderr.count("certificate revoked") == 4 and ran.stdout == "alice2.pem: OK\n"
