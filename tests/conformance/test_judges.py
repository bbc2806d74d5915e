# SPDX-License-Identifier: Apache-2.0
"""Programs whose work is to find fault with a zone find none."""
import json

import dns.query
import dns.rdatatype
import pytest

import dnssec_shapes as shapes
import dnssec_world as world
import validators
from dnssec_check import keys_at
from harness import DNS_PORT
from lengths import LONG, long, one_in
from signed_net import ROOT_AT, TLD_AT, Internet, place, tool

# Debian 12's dnsviz imports pygraphviz.release, which its pygraphviz does not have.
DNSVIZ = """import runpy, sys, types, pygraphviz
pygraphviz.release = sys.modules["pygraphviz.release"] = types.SimpleNamespace(version=pygraphviz.__version__)
sys.argv[0] = "/usr/bin/dnsviz"
runpy.run_path(sys.argv[0], run_name="__main__")"""
INSIDE = [s for s in shapes.SHAPES if not s.name.endswith((".signed", ".unsigned", ".gone")) and s.name not in ("abroad", "into-child") and
          (not s.name.startswith("cname.") or s.type == "CNAME")]  # one server can answer them to their end


def zonemaster(net):
    """Its findings. Newer versions also miss a policy for mail, which is no matter of the server."""
    said = tool("zonemaster-cli", "--hints", net.hints, "--level", "NOTICE", "--no-progress", "--no-time", "--show-testcase", "--locale", "C",
                "example.com").stdout.strip().splitlines()[2:]
    assert said
    return [line for line in said if line != "Looks OK." and "No SPF policy" not in line]


def test_zonemaster(net, node):
    said = zonemaster(net)
    if node.denial:
        assert said == []
    else:
        assert said and all(line.startswith("NOTICE") and "DNSSEC" in line for line in said), said


@long
def test_control_zonemaster(expired):
    assert any(line.startswith("ERROR") and "expired" in line for line in zonemaster(expired))


def dnsviz(net, names):
    """Its warnings and errors."""
    def run(*args):
        return tool("/usr/bin/python3", "-c", DNSVIZ, *args, cwd=net.dir)
    run("probe", "-A", "-a", ".", "-x", f".:root.nic.net={ROOT_AT}", "-x", f"com:tld.nic.net={TLD_AT}", "-R", "A,AAAA,TXT",
        "-o", "probe.json", *names)
    assert set(names) <= set(json.loads((net.dir / "probe.json").read_text()))
    return run("grok", "-r", "probe.json", "-t", net.anchor, "-l", "warning").stdout.strip()


@long
def test_dnsviz(net, node):
    assert not dnsviz(net, [shapes.full(n) for n in ("@", "www", "two", "x.shop", "nothing", "empty", "chain", "a.b.moved", "x.old")])


@long
def test_control_dnsviz(expired):
    assert "EXPIRATION_IN_PAST" in dnsviz(expired, [shapes.ORIGIN])


def delv(net, where, shape, *more):
    anchors = net.dir / "delv.keys"
    anchors.write_text("trust-anchors {" + "".join(f' example.com. static-key {k.flags} 3 {int(k.algorithm)} "{k.to_text().split(" ", 3)[3]}";'
                                                   for k in keys_at(where) if k.flags & 1) + " };\n")
    said = tool("delv", f"@{where}", "-a", anchors, "+root=example.com", *more, "-q", shapes.full(shape.name), "-t", shape.type).stdout
    return "fully validated" in said and "unsigned answer" not in said and ("resolution failed: ncache" in said) == (shape.gives != "data"), said


def test_delv(net, signed):
    for i, shape in enumerate(one_in(30, INSIDE)):
        good, said = delv(net, signed.place[i % 2], shape, *["+tcp"] * (i // 2 % 2))
        assert good, f"{shape}: {said}"


def drill(net, where, shape):
    (net.dir / "drill.key").write_text(keys_at(where).to_text() + "\n")
    said = tool("drill", "-k", net.dir / "drill.key", "-S", *["-t"] * (shape.name == "big"), f"@{where}", shapes.full(shape.name), shape.type,
                check=False).stdout
    return "Chase successful" in said, said


def test_drill(net, signed):
    """It cannot chase a DNAME, nor NSEC for an empty non-terminal, whoever serves them."""
    empty = ("empty", "b.empty", "wild", "shop", "below.dynamic", "_tcp.two") if signed.denial == "nsec" else ()
    for i, shape in enumerate(one_in(30, [s for s in INSIDE if s.name not in empty and not s.name.endswith((".old", ".moved"))])):
        good, said = drill(net, signed.place[i % 2], shape)
        assert good, f"{shape}: {said}"


@long
def test_control_delv_and_drill(expired):
    assert not any(judge(expired, place(1)[0], shapes.Shape("www", "A"))[0] for judge in (delv, drill))


def verifiers(net, text, rsa):
    """{program: what it said} of those that find fault. Debian's validns knows RSA only."""
    path = net.dir / "example.com.zone"
    path.write_text(text.replace(" HTTPS", " TYPE65").replace(" SVCB", " TYPE64"))  # validns has no names for them
    commands = [["dnssec-verify", "-z", "-o", "example.com", path], ["ldns-verify-zone", path],
                ["kzonecheck", "-o", "example.com", "-d", "on", path], *[["validns", "-z", "example.com", path]] * rsa]
    return {c[0]: done.stdout for c in commands if (done := tool(*c, check=False)).returncode}


def verify_a_transfer(net, node, rsa=False):
    rrsets = [s for part in dns.query.xfr(node.address, shapes.ORIGIN, port=DNS_PORT, source="127.0.0.1", relativize=False) for s in part.answer]
    text = "".join(f"{s.name} {s.ttl} IN {dns.rdatatype.to_text(s.rdtype)} {rd.to_generic() if s.rdtype in (64, 65) else rd}\n"
                   for s in rrsets[:-1] for rd in s)
    assert "www.example.com. 5 IN RRSIG A " in text
    found = verifiers(net, text, rsa)
    assert not found, "\n".join(f"{program}: {said[:1000]}" for program, said in found.items())
    if LONG:
        assert len(verifiers(net, text.replace("192.0.2.99", "192.0.2.66"), rsa)) == 3 + rsa, "the control"


def test_verifiers_over_a_transfer(net, signed):
    verify_a_transfer(net, signed)


@long
@pytest.mark.parametrize("algorithm, denial", [("ed25519", "nsec"), ("rsasha256", "nsec"), ("rsasha256", "nsec3")])
def test_other_algorithms(algorithm, denial):
    with Internet() as net, world.standalone(net, denial, ["--algorithm", algorithm], zone="transfer: [{networks: [127.0.0.1/32]}]") as node:
        verify_a_transfer(net, node, algorithm == "rsasha256")
        shapes.straight(world.checker(net, node), node.place[0])
        wrong = shapes.through(validators.start(net))
        assert not wrong, "\n\n".join(wrong[:5])
        assert zonemaster(net) == []
