# SPDX-License-Identifier: Apache-2.0
"""Keys between gtm and other tools, what can be wrong with their files, and a key behind a hook."""
import base64
import os
import pathlib
import shutil
import struct

import dns.dnssec
import dns.name
import dns.rdata
import dns.rrset
import pytest
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa

import harness
from dnssec_world import ctl
from harness import BUILD, DNS_PORT, ROOT, cluster, gtmd, problems_of, wait_for
from key_driver import drive, refused, tag_of
from lengths import long
from signed_net import Key, ask, tool

ZONE = "example.com."
NAME = dns.name.from_text(ZONE)
ALGORITHMS = ["ECDSAP256SHA256", "ED25519", "RSASHA256"]
ROLL = "gtm signs with ECDSAP256SHA256, ED25519 and RSASHA256; roll to one of them where the zone is signed now"
WHOLE = "see whether it was copied whole"


def texts(path):
    return tuple(pathlib.Path(f"{path}.{end}").read_text() for end in ("key", "private"))


def put(path, public, private, encode=str.encode):
    pathlib.Path(f"{path}.key").write_bytes(encode(public))
    pathlib.Path(f"{path}.private").write_bytes(encode(private))
    os.chmod(f"{path}.private", 0o600)
    return path


def dnskey_of(path):
    line = next(x for x in pathlib.Path(f"{path}.key").read_text().splitlines() if not x.startswith(";"))
    return dns.rdata.from_text("IN", "DNSKEY", line.split("DNSKEY")[1])


def check_signs(path, *hook):
    """An RRSIG with gtm's signature validates."""
    key, records = dnskey_of(path), dns.rrset.from_text(NAME, 60, "IN", "A", "192.0.2.1")
    head = struct.pack("!HBBIIIH", 1, key.algorithm, 2, 60, 2000, 1000, dns.dnssec.key_id(key)) + NAME.to_wire()
    data = head + NAME.to_wire() + struct.pack("!HHIH4B", 1, 1, 60, 4, 192, 0, 2, 1)
    wire = head + bytes.fromhex(drive("sign", ZONE, path, *hook, stdin=data))
    dns.dnssec.validate_rrsig(records, dns.rdata.from_wire("IN", "RRSIG", wire, 0, len(wire)), {NAME: dns.rrset.from_rdata(NAME, 60, key)}, now=1500)


@pytest.fixture(scope="module", name="bind")
def bind_keys(tmp_path_factory):
    """{algorithm: path}, and a second key on the curve."""
    folder = tmp_path_factory.mktemp("keys")
    return {**{a: Key(folder, ZONE, a).path for a in ALGORITHMS}, "other": Key(folder, ZONE).path}


@pytest.mark.parametrize("algorithm", ALGORITHMS)
@pytest.mark.parametrize("maker", ["bind", "ldns"])
def test_keys_of_other_tools(tmp_path, bind, maker, algorithm):
    path = bind[algorithm]
    if maker == "ldns":
        bits = ["-b", "2048"] * (algorithm == "RSASHA256")
        path = tmp_path / tool("ldns-keygen", "-k", "-a", algorithm, *bits, "EXAMPLE.com", cwd=tmp_path).stdout.strip()
    ds = dns.rdata.from_text("IN", "DS", tool("dnssec-dsfromkey", "-2", f"{path}.key").stdout.split(" DS ")[1])
    assert {drive("ds", "Example.Com", f"{path}{end}") for end in ("", ".", ".key", ".private")} == {ds.to_wire().hex()}
    check_signs(path)
    check_signs(put(tmp_path / "copy", *drive("copy", ZONE, path).split("\n\n")))


@pytest.mark.parametrize("number", [13, 15, 8])
def test_other_tools_sign_with_ours(tmp_path, number):
    public, private = drive("make", ZONE, number).split("\n\n")
    tag = dns.dnssec.key_id(dns.rdata.from_text("IN", "DNSKEY", public.split("DNSKEY")[1]))
    path = put(tmp_path / f"K{ZONE}+{number:03}+{tag:05}", public + "\n", private)
    (tmp_path / "zone").write_text(f"$ORIGIN {ZONE}\n$TTL 60\n@ SOA ns.example. a.example. 1 60 60 60 60\n@ NS ns.example.\n{public}\n")
    tool("dnssec-signzone", "-q", "-z", "-n", "1", "-o", ZONE, "-f", "by-bind", "zone", path, cwd=tmp_path)
    tool("ldns-signzone", "-f", "by-ldns", "zone", path, cwd=tmp_path)
    for signed in ("by-bind", "by-ldns"):
        tool("ldns-verify-zone", signed, cwd=tmp_path)


@pytest.mark.parametrize("encode", [
    lambda t: t.encode("utf-8-sig"), lambda t: t.replace("\n", "\r\n").encode("utf-16"), lambda t: t.replace("\n", "\r\n").encode(),
    lambda t: t.replace(" ", "\u00a0").encode(), lambda t: t.rstrip().encode()], ids=["bom", "utf-16", "crlf", "no-break", "no line end"])
def test_as_editors_save_them(tmp_path, bind, encode):
    path = bind["ECDSAP256SHA256"]
    assert drive("ds", ZONE, put(tmp_path / "k", *texts(path), encode)) == drive("ds", ZONE, path)


def test_a_secret_without_its_leading_zero(tmp_path):
    secret = ec.derive_private_key(2 ** 240 + 1, ec.SECP256R1())
    public = dns.dnssec.make_dnskey(secret.public_key(), 13, 257)
    short = base64.b64encode((2 ** 240 + 1).to_bytes(31, "big")).decode()
    path = put(tmp_path / "k", f"{ZONE} DNSKEY {public}\n", f"Private-key-format: v1.2\nAlgorithm: 13\nPrivateKey: {short}\n")
    check_signs(path)
    assert f"PrivateKey: {base64.b64encode((2 ** 240 + 1).to_bytes(32, 'big')).decode()}\n" in drive("copy", ZONE, path)


def test_files_that_are_wrong(tmp_path, bind):
    path, tag = tmp_path / "k", tag_of(bind["ECDSAP256SHA256"])
    public, private = texts(bind["ECDSAP256SHA256"])
    public = public.splitlines()[-1] + "\n"
    secret = private.split("PrivateKey: ")[1].split()[0]
    small = dns.dnssec.make_dnskey(rsa.generate_private_key(65537, 1024).public_key(), 8, 257)
    other_algorithm = f"the private key is not of algorithm 13, as the public key {tag} is: take both files of one key"
    not_bind = " this is no private key as BIND writes it, which begins with Private-key-format: v1.x"
    for text, said in [
            ("", " there is no DNSKEY record: a K*.key file has one, and so has what dig prints for DNSKEY"),
            (private, " there is no DNSKEY record: a K*.key file has one, and so has what dig prints for DNSKEY"),
            (public * 2, "2: there is a second DNSKEY record: give each key in files of its own"),
            (public.replace("example.com", "example.net"), "1: this is a key of example.net., not of example.com.: take the files of that zone"),
            (public.replace("257 3 13", "257 3 99"), f"1: algorithm 99 (unknown) is not supported: {ROLL}"),
            (public.replace("257 3 13", "257 3 14"), f"1: algorithm 14 (ECDSAP384SHA384) is not supported: {ROLL}"),
            (public.replace("257 3 13", "257 3 7"), f"1: algorithm 7 (NSEC3RSASHA1) rests on SHA-1, which many resolvers no longer accept: {ROLL}"),
            (public.replace("257 3 13", "385 3 13"),
             "1: the key is revoked (flags 385), so resolvers do not accept what it signs: take its successor"),
            (public.replace("257 3 13", "0 3 13"), "1: the key has flags 0: a key of a zone has 256 (ZSK) or 257 (KSK)"),
            (public.replace("257 3 13", "257 2 13"), "1: the key has protocol 2: a key of DNSSEC has 3"),
            (public.replace("257 3 13", "257 13"), "1: a DNSKEY record begins with flags, protocol and algorithm, like 257 3 13"),
            (f"{ZONE} DNSKEY {small}", "1: the RSA key has 1024 bits: gtm takes 2048 to 4096; roll to such a key where the zone is signed now"),
            (public[:-5], f"1: the DNSKEY record holds no key for ECDSAP256SHA256: {WHOLE}"),
            (f"{ZONE} DNSKEY 257 3 13 {'A' * 86}==", f"1: the DNSKEY record holds no key for ECDSAP256SHA256: {WHOLE}"),
            (public[:-6], f"1: the key in the DNSKEY record is no base64 of at most 1036 octets: {WHOLE}"),
            (f"{ZONE} DNSKEY 257 3 8 {'A' * 4000}", f"1: the key in the DNSKEY record is no base64 of at most 1036 octets: {WHOLE}"),
            (public.replace("257", "( 257"), "1: a ( is not closed: see whether the text was copied whole")]:
        assert refused("ds", ZONE, put(path, text, private)) == f"{path}.key:{said}"
    for text, said in [
            ("", not_bind), (public, not_bind), ("-----BEGIN PRIVATE KEY-----\n", not_bind + "; PEM is not read"),
            (texts(bind["other"])[1], f" the private key does not belong to the public key {tag}: take both files of one key"),
            (private.replace(secret, "AAAA"), f" the private key does not belong to the public key {tag}: take both files of one key"),
            (texts(bind["ED25519"])[1], f"2: {other_algorithm}"),
            (private.replace("PrivateKey", "Label"), "3: the private key lies in an HSM: a KSK can stay there, behind a hook"),
            (private.split("PrivateKey")[0], f" the private key has no line PrivateKey: {WHOLE}"),
            (private.replace(secret, secret[:-3]), f"3: PrivateKey is no base64 of at most 513 octets: {WHOLE}")]:
        assert refused("ds", ZONE, put(path, public, text)) == f"{path}.private:{said}"
    assert "65536" in refused("ds", ZONE, put(path, public, private + "\n" * 65536))
    os.chmod(f"{put(path, public, private)}.private", 0o644)
    assert refused("ds", ZONE, path) == (f"{path}.private: everybody may read this private key (mode 0644): chmod 600 it, and roll the key if "
                                         "others could get at it")
    for end in ("private", "key"):
        os.remove(f"{path}.{end}")
        assert refused("ds", ZONE, path) == f"{path}.{end}: there is no such file: a key is two files side by side, K*.key and K*.private"


def test_a_file_that_this_user_may_not_read(tmp_path, bind):
    os.chmod(f"{put(tmp_path / 'k', *texts(bind['other']))}.private", 0)
    no_rights = ["setpriv", "--bounding-set=-all", "--inh-caps=-all"] * (os.geteuid() == 0)
    said = tool(*no_rights, BUILD / "tests" / "key_driver", "ds", ZONE, tmp_path / "k", check=False).stdout
    assert said == f"{tmp_path}/k.private: this user may not read the file: run the command as its owner"


@pytest.mark.parametrize("algorithm", ["ED25519", pytest.param("RSASHA256", marks=long)])
def test_parts_of_two_keys(tmp_path, bind, algorithm):
    path = put(tmp_path / "k", texts(bind[algorithm])[0], texts(Key(tmp_path, ZONE, algorithm).path)[1])
    assert "does not belong to the public key" in refused("ds", ZONE, path)


def test_records_in_any_text(bind):
    one, two = dnskey_of(bind["other"]), dnskey_of(bind["RSASHA256"])
    words = two.to_text().split()
    for text in [
            f"{one}\n{two}\nDNSKEY 13 2 60 20300101000000 20200101000000 1 example.com. AAAA\n",
            f";; QUESTION SECTION:\n;{ZONE} IN DNSKEY\n\n{ZONE}\t60\tIN\tDNSKEY\t{one}\n{ZONE} 60 IN RRSIG DNSKEY 13 2 (\n 60 )\n"
            f"{ZONE} IN 1h DNSKEY {two}",
            f'$TTL 60\n$ORIGIN com.\nx TXT "(;\\"" DNSKEY\nexample CDNSKEY 0 3 0 AA==\n\tDNSKEY {one} ; KSK\n'
            + "  dnskey 257 3 RSASHA256 ( ; a (\n" + "\n".join(words[3:]) + "\n) ; key id = 1\n",
            f"@ DNSKEY {one}\nexample.com DNSKEY {two}\n"]:
        assert drive("records", ZONE, stdin=text.encode()).split() == [str(dns.dnssec.key_id(k)) for k in (one, two)], text
    assert drive("records", ZONE, stdin=b"@ DNSKEY 385 3 14 AAAA") == str(385 + 3 * 256 + 14) + "\n"  # another's is not judged
    assert "too many for keys" in refused("records", ZONE, stdin=b"\n" * 65537)


def hooked(folder, number):
    """The path of a public key whose secret lies where the example hook looks for it."""
    secret = {13: lambda: ec.generate_private_key(ec.SECP256R1()), 15: ed25519.Ed25519PrivateKey.generate,
              8: lambda: rsa.generate_private_key(65537, 2048)}[number]()
    public = dns.dnssec.make_dnskey(secret.public_key(), number, 257)
    for name in ("hooks", "keys"):
        (folder / name).mkdir(mode=0o700, exist_ok=True)
    shutil.copy(ROOT / "deploy" / "examples" / "dnssec" / "openssl-hook", folder / "hooks")
    (folder / "hooks" / "openssl-hook").chmod(0o700)
    path = folder / f"K{ZONE}+{number:03}+{dns.dnssec.key_id(public):05}"
    (folder / "keys" / f"{ZONE}{tag_of(path)}.pem").write_bytes(
        secret.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()))
    pathlib.Path(f"{path}.key").write_text(f"{ZONE} IN DNSKEY {public}\n")
    return path


def hook(folder, script, timeout_ms=0):
    (folder / "hooks" / "own").write_text(f"#!/bin/sh\n{script}\n")
    (folder / "hooks" / "own").chmod(0o700)
    return folder / "hooks", "own", timeout_ms


@pytest.mark.parametrize("number", [13, 15, 8])
def test_the_example_hook(tmp_path, number):
    path = hooked(tmp_path, number)
    check_signs(path, tmp_path / "hooks", "openssl-hook", 0)
    check_signs(path, *hook(tmp_path, f"{tmp_path}/hooks/openssl-hook sign | base64"))


def test_hooks_that_fail(tmp_path):
    path = hooked(tmp_path, 13)
    failed = f"the hook of key {tag_of(path)} did not sign: "
    for how, said in [
            (("echo 'token is locked' >&2; exit 3",), failed + "own ended with status 3: token is locked"),
            (("exec sleep 60", 100), failed + "own did not end within 0.1 s, and was killed"),
            (("echo done",), failed + "what own printed (5 octets) is no signature of ECDSAP256SHA256: it must print that alone"),
            (("head -c 99999 /dev/zero",),
             failed + "what own printed (over 2048 octets) is no signature of ECDSAP256SHA256: it must print that alone"),
            (("head -c 64 /dev/urandom",), f"the signature that came back is not one by key {tag_of(path)}: see which key the hook signs with")]:
        assert refused("sign", ZONE, path, *hook(tmp_path, *how)) == said
    assert refused("sign", ZONE, path, "", "own", 0) == failed + "the node file names no exec_dir"
    assert refused("sign", ZONE, path, tmp_path / "hooks", "../own", 0) == (
        "'../own' is no hook: give the name of a program in exec_dir, without a folder")
    (tmp_path / "hooks" / "own").chmod(0o777)
    assert refused("sign", ZONE, path, tmp_path / "hooks", "own", 0) == failed + "own: group or others can write to it"


@long
def test_a_zone_whose_ksk_is_behind_a_hook(tmp_path):
    path = hooked(tmp_path, 13)
    hook(tmp_path, "echo 'token is locked' >&2; exit 3")
    intent = cluster().replace("    file: example.com.zone\n", "    file: example.com.zone\n    dnssec: {sign: true}\n")
    with gtmd(intent, zones={"example.com.zone": harness.ZONE}, node=f"exec_dir: {tmp_path}/hooks\n") as node:
        ctl(node, "zone", "sign", "example.com", "--ksk", f"{path}.key", "--hook", "own")
        wait_for(lambda: any("token is locked" in p["detail"] for p in problems_of(node)), "the failure is said")
        hook(tmp_path, f"exec {tmp_path}/hooks/openssl-hook sign")
        reply = wait_for(lambda: len((r := ask(node.address, ZONE, "DNSKEY", port=DNS_PORT)).answer) == 2 and r, "it is tried again", deadline_s=90)
        assert len(reply.answer[0]) == 2
        dns.dnssec.validate(*reply.answer, {NAME: dns.rrset.from_rdata(NAME, 60, dnskey_of(path))})
