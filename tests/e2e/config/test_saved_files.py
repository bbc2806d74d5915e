# SPDX-License-Identifier: Apache-2.0
"""Files as editors, shells and spreadsheets save them mean the same as the clean ones, or are refused with the cause."""
import base64
import codecs
import json
import subprocess

import dns.query
import dns.tsigkeyring
import dns.zone
import pytest

from gtmctl import ENV, GTMCTL, run
from harness import DNS_PORT, ZONE, Gtmd, address, problem_names

KEY = base64.b64encode(b"a secret of thirty-two octets ok").decode()
INTENT = f"""regions:
  - {{name: us, location: [38.9, -77.0]}}
  - {{name: eu, location: [53.3, -6.3]}}
pools:
  - name: www
    endpoints:
      - {{name: a, region: us, addresses: [{address(11)}]}}
      - {{name: b, region: eu, addresses: [{address(12)}]}}
policies:
  - {{name: fast, pool: www, steer: latency, answers: 1, latency: {{table: times.csv}}}}
keys:
  - {{name: k.example, secret: {{file: k.key}}}}
zones:
  - name: example.com
    file: example.com.zone
    transfer: [{{key: k.example}}]
    names: [{{name: www, types: [A], policy: fast}}, {{name: münchen, types: [A], policy: fast}}]
"""
FILES = {"cluster.yaml": INTENT, "example.com.zone": ZONE + "$INCLUDE more.inc\n",
         "more.inc": "köln IN TXT \"Köln; am Rhein\"\n", "times.csv": "network,region,ms\n10.0.0.0/8,us,50.5\n10.0.0.0/8,eu,5\n",
         "k.key": KEY + "\n"}
FORMS = {
    "notepad": lambda text: codecs.BOM_UTF8 + text.replace("\n", "\r\n").encode(),
    "powershell": lambda text: codecs.BOM_UTF16_LE + text.replace("\n", "\r\n").encode("utf-16-le"),
    "old mac": lambda text: text.replace("\n", "\r").encode(),
}


@pytest.fixture(name="node")
def fixture_node():
    node = Gtmd(INTENT, zones=FILES)
    yield node
    node.close()


def save(node, form):
    for name, text in {**FILES, "node.yaml": node.node_text}.items():
        if name == "times.csv" and form == "notepad":  # a spreadsheet where commas are decimal
            text = text.replace(",", ";").replace("50.5", "50,5")
        (node.dir / name).write_bytes(FORMS[form](text))


def fast(node, name="www"):
    return node.addresses(f"{name}.example.com", subnet="10.0.0.0/24")


@pytest.mark.parametrize("form", FORMS)
def test_all_files_in_one_form(node, form):
    save(node, form)
    code, said = node.run("--check", "--config", "node.yaml")
    assert code == 0, said
    node.start()
    assert fast(node) == fast(node, "xn--mnchen-3ya") == [address(12)], "by the table, not by distance"
    assert "am Rhein" in str(node.ask("xn--kln-sna.example.com", "TXT").answer[0])
    keyring = dns.tsigkeyring.from_text({"k.example": KEY})
    zone = dns.zone.from_xfr(dns.query.xfr(node.address, "example.com", port=DNS_PORT, keyring=keyring, lifetime=30))
    assert zone.get_node("xn--kln-sna") is not None
    assert not [name for name in problem_names(node) if name.endswith("Wrong")]
    done = run("--socket", str(node.socket), "explain", "MÜNCHEN.example.com", "A", "--client", "10.0.0.0/24")
    assert done.code == 0 and address(12) in done.out, done.err


@pytest.mark.parametrize("table", ["", "network,region,ms\n"], ids=["empty", "heading"])
def test_an_empty_table_never_replaces_a_good_one(node, table):
    node.start()
    node.write("times.csv", table)
    reply = node.post("/reload")
    assert reply.status == 422 and "times.csv" in reply.body and "is empty" in reply.body
    assert fast(node) == [address(12)]
    done = run("--socket", str(node.socket), "policy", "latency", "fast", "-f", str(node.dir / "times.csv"))
    assert done.code in (1, 2) and "is empty" in done.err and fast(node) == [address(12)]
    assert node.stop() == 0
    node.start()
    assert fast(node) == [address(12)], "as it was good last"
    assert "LatencyTableWrong" in problem_names(node)


def test_an_exported_chain_survives_editors(node):
    node.start()
    assert run("--socket", str(node.socket), "automation", "pause", "--reason", "a test", "--yes").code == 0
    chain = run("--socket", str(node.socket), "audit", "export").out
    path = node.dir / "chain.jsonl"

    def verify(data):
        path.write_bytes(data)
        return run("audit", "verify", "-f", str(path))

    assert verify(FORMS["notepad"](chain)).code == 0
    done = verify(FORMS["powershell"](chain))
    assert done.code == 1 and "UTF-16" in done.err and "broken" not in done.err
    assert verify(f"{chain}\n  \n".encode()).code == 0
    done = verify("".join(json.dumps(json.loads(line), indent=2) + "\n" for line in chain.splitlines()).encode())
    assert done.code == 1 and "reformatted" in done.err and "broken" not in done.err
    assert verify(FORMS["notepad"](chain.replace("a test", "a jest"))).code == 1


def test_names_that_cannot_be_one_are_refused(tmp_path):
    (tmp_path / "example.com.zone").write_text(ZONE)
    (tmp_path / "times.csv").write_text(FILES["times.csv"])
    (tmp_path / "k.key").write_text(KEY)
    for name, text in (("☕", "cannot be written as xn--"), ("münchen.example.com", "answers for xn--mnchen-3ya.example.com.ex")):
        (tmp_path / "cluster.yaml").write_text(INTENT.replace("name: münchen", f"name: {name}"))
        done = run("validate", str(tmp_path / "cluster.yaml"))
        assert text in done.err and ":17:" in done.err, done.err
    done = run("zone", "show", "☕.example")
    assert done.code == 2 and "cannot be a domain name" in done.err


def test_standard_input_in_utf16(tmp_path):
    for name, text in FILES.items():
        (tmp_path / name).write_text(text)
    done = subprocess.run([GTMCTL, "validate", "-f", "-", "-o", "json"], input=FORMS["powershell"](INTENT), env=ENV,
                          cwd=tmp_path, capture_output=True, timeout=60, check=False)
    assert done.returncode == 0 and json.loads(done.stdout)["item"]["zones"] == 1, done.stderr
