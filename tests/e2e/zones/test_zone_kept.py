# SPDX-License-Identifier: Apache-2.0
"""A zone file that BIND's dnssec-signzone has signed: served as it is with `mode: keep`, refused without."""
import subprocess

import dns.dnssec
import dns.message
import dns.name
import dns.query
import dns.rdatatype
import pytest

from clocks import own_clock, set_clock
from gtmctl import run
from harness import DNS_PORT, Gtmd, managed, problem_names, wait_for
from lengths import long

FILE = "example.com.zone"
TOP = dns.name.from_text("example.com")
TEXT = """$TTL 300
@ SOA ns1 admin 1 3600 600 86400 60
@ NS ns1
ns1 A 192.0.2.53
MiXed.Case 90 TXT "x"
*.wild CNAME ns1
old DNAME example.net.
sub NS ns.sub
sub A 192.0.2.7
ns.sub A 192.0.2.8
"""


def intent(mode):
    return ("regions: [{name: us-east, location: [38.9, -77.0]}]\n"
            f"zones: [{{name: example.com, file: {FILE}, dnssec: {{sign: true, mode: {mode}}}}}]\n")


def signed(folder, *options):
    (folder / "plain").write_text(TEXT)
    if not list(folder.glob("K*.key")):
        for flags in ([], ["-f", "KSK"]):
            subprocess.run(["dnssec-keygen", "-q", "-a", "13", *flags, "example.com"], cwd=folder, check=True, capture_output=True)
    subprocess.run(["dnssec-signzone", "-S", "-P", "-o", "example.com", "-f", "signed", *options, "plain"], cwd=folder, check=True,
                   capture_output=True)
    return (folder / "signed").read_text()


def ask(node, name, rtype):
    return dns.query.udp(dns.message.make_query(name, rtype, want_dnssec=True), node.address, port=DNS_PORT, timeout=5)


@pytest.mark.parametrize("options,denial", [([], "NSEC"), (["-3", "abcd", "-H", "0"], "NSEC3")])
def test_it_is_served_without_a_key_of_ours(tmp_path, options, denial):
    with managed(Gtmd(intent("keep"), zones={"example.com.zone": signed(tmp_path, *options)})) as node:
        node.start()
        keys = {TOP: ask(node, TOP, "DNSKEY").answer[0]}
        for name, rtype, proof in (("mixed.case", "TXT", False), ("case", "A", True), ("a.wild", "A", True), ("nothing", "A", True)):
            reply = ask(node, f"{name}.example.com", rtype)
            for section in (reply.answer, reply.authority):
                for rrset in (s for s in section if s.rdtype != dns.rdatatype.RRSIG):
                    signatures = reply.find_rrset(section, rrset.name, rrset.rdclass, dns.rdatatype.RRSIG, rrset.rdtype)
                    dns.dnssec.validate(rrset, signatures, keys)
            assert any(s.rdtype == dns.rdatatype.from_text(denial) for s in reply.authority) == proof, reply
        assert "ZoneSigned" not in problem_names(node)
        node.write(FILE, signed(tmp_path, *options, "-s", "20200101000000", "-e", "20200201000000"))
        wait_for(lambda: "its signature expired at 2020-02-01" in node.get("/problems").body, "the expired version is refused")
        reply = ask(node, "ns1.example.com", "A")
        dns.dnssec.validate(reply.answer[0], reply.answer[1], keys)


@pytest.mark.parametrize("ahead_days", [400, pytest.param(-400, marks=long)])
def test_a_wrong_clock_takes_no_signature_away(tmp_path, ahead_days):
    with managed(own_clock(Gtmd(intent("keep"), zones={"example.com.zone": signed(tmp_path)}))) as node:
        set_clock(node, ahead_days * 86400)
        node.start()
        reply = ask(node, "ns1.example.com", "A")
        dns.dnssec.validate(reply.answer[0], reply.answer[1], {TOP: ask(node, TOP, "DNSKEY").answer[0]})


@pytest.mark.parametrize("how", ["while it runs", pytest.param("while it is down", marks=long), pytest.param("in an included file", marks=long)])
def test_a_start_falls_back_to_the_version_that_was_signed_last(tmp_path, how):
    changing = "part" if how == "in an included file" else FILE
    node = Gtmd(intent("keep"), zones={FILE: "$INCLUDE part\n", changing: signed(tmp_path)})

    def refused():
        return "its signature is not valid before" in node.get("/problems").body

    with managed(node):
        node.start()
        if how == "while it is down":
            assert node.stop() == 0
        node.write(changing, signed(tmp_path, "-s", "+86400"))
        if how != "while it is down":
            wait_for(refused, "the version from the future is refused")
            assert node.stop() == 0
        for again in (True, False):
            node.start()
            reply = ask(node, "ns1.example.com", "A")
            assert len(reply.answer) == 2, reply
            dns.dnssec.validate(reply.answer[0], reply.answer[1], {TOP: ask(node, TOP, "DNSKEY").answer[0]})
            assert refused() and "SigningFails" not in problem_names(node)
            assert not again or node.stop() == 0
        node.write(changing, signed(tmp_path, "-N", "increment"))
        wait_for(lambda: ask(node, TOP, "SOA").answer[0][0].serial == 2 and not refused(), "a good version is taken")


@pytest.mark.parametrize("mode,options,said", [
    ("sign", [], "the zone is signed by someone else, and dnssec says to sign it here: name the unsigned zone file"),
    ("keep", ["-3", "-", "-H", "3"], "its NSEC3 chain has 3 iterations"),
    ("keep", ["-3", "-", "-H", "0", "-A"], "opt-out is not served"),
    ("keep", ["-s", "+86400"], "its signature is not valid before")])
def test_validate_says_why_not(tmp_path, mode, options, said):
    (tmp_path / "cluster.yaml").write_text(intent(mode))
    (tmp_path / FILE).write_text(signed(tmp_path, *options))
    done = run("validate", str(tmp_path / "cluster.yaml"))
    assert done.code == 1 and said in done.err, done.err
