# SPDX-License-Identifier: Apache-2.0
"""gtmctl debug bundle, with a canary in every kind of secret."""
import base64
import io
import json
import shutil
import subprocess
import tarfile

import pytest

import certs
import gtmctl
from cluster_harness import Etcd, gtm_cluster
from harness import ZONE, Gtmd, address, cluster, managed, wait_for
from lengths import long
from openapi import check
from plan_world import URL, Hooks, ctl, wait_op

TSIG = base64.b64encode(b"CANARY-tsig-0123456789-0123456789").decode()
AT = address(23)
INTENT = cluster(extra=f"""# CANARY-comment
keys: [{{name: xfer, algorithm: hmac-sha256, secret: {{file: tsig}}}}]
alerts:
  - to: [{{webhook: "http://{AT}:9/services/CANARY-webhook"}}, {{command: [blab, CANARY-command]}}]
    match: {{name: [NoZones]}}
signals: [{{name: rate, prometheus: "http://user:CANARY-userinfo@{AT}:9", token: {{file: token}}, query: up}}]
plans:
  - name: blabs
    parameters: [word]
    steps:
      - {{name: one, exec: {{program: blab, args: [--key=CANARY-argument, $word]}}, class: safe, timeout: 5s}}
      - {{name: two, http: {{url: "{URL}/CANARY-path?k=CANARY-query", key: {{file: token}}}}, class: safe}}
""").replace("pools:", """  - {name: asks, kind: http, port: 9, path: "/x?k=CANARY-check", expect: {body: CANARY-body}}
  - {name: sends, kind: tcp, port: 9, send: "AUTH CANARY-send"}
  - {name: runs, kind: exec, program: blab, args: [CANARY-monitor]}
pools:""")
BROKEN = """# CANARY-comment
secret_key: CANARY-inline
pasword: CANARY-typo
aws: {credentials: {program: /bin/false, args: [CANARY-aws]}}
agent: {poolers: [{group: g, file: f, dsn: "host=db password='CANARY dsn'"}]}
push: {tls: {key: "-----BEGIN PRIVATE KEY-----\\nCANARYpem\\n-----END PRIVATE KEY-----"}}
"""
JOURNAL = """#!/bin/sh
echo '{"level":"error","msg":"it crashed","why":"sent Bearer CANARY-bearer"}'
echo "/etc/gtm/node.yaml:9:1: error: expected a file, not 'CANARY-quoted'"
echo '    passwort CANARY-source'
"""


@pytest.fixture(name="env")
def fixture_env(tmp_path):
    """So that the journal of this host is not read."""
    (tmp_path / "bin").mkdir()
    (tmp_path / "tmp").mkdir()
    (tmp_path / "bin/tar").symlink_to(shutil.which("tar"))
    (tmp_path / "bin/journalctl").write_text(JOURNAL)
    (tmp_path / "bin/journalctl").chmod(0o755)
    return {"PATH": str(tmp_path / "bin"), "TMPDIR": str(tmp_path / "tmp")}


def unpack(data):
    with tarfile.open(fileobj=io.BytesIO(data), mode="r:gz") as tar:
        files = {m.name.removeprefix("gtm-bundle/"): tar.extractfile(m).read().decode() for m in tar if m.isfile()}
    assert {line.split()[1] for line in files["CONTENTS"].splitlines() if line.startswith("has")} == set(files) - {"CONTENTS"}
    for name, text in files.items():
        assert not [line for line in text.splitlines() if "CANARY" in line or TSIG in line], name
        for document in [text] if name.endswith(".json") else text.splitlines() if name.endswith(".jsonl") else []:
            json.loads(document)
    return files


def bundle(tmp_path, env, *where):
    ran = gtmctl.run(*where, "debug", "bundle", env=env, cwd=tmp_path)
    assert ran.code == 0 and "CANARY" not in ran.err, ran.err
    path = tmp_path / ran.out.strip()
    assert path.stat().st_mode & 0o777 == 0o600 and not list((tmp_path / "tmp").iterdir())
    files = unpack(path.read_bytes())
    path.unlink()
    return files


def test_it_has_what_a_report_needs_and_no_secret(tmp_path, env):
    with Hooks() as hooks:
        node = Gtmd(INTENT, zones={"example.com.zone": ZONE, "tsig": TSIG, "token": "CANARY-token\n"}, node=hooks.node)
        (hooks.dir / "blab").write_text(f'#!/bin/sh\necho "refused ${{1#*=}} $2 $(cat {node.dir}/token) {TSIG}" >&2\nexit 3\n')
        (hooks.dir / "blab").chmod(0o755)
        with managed(node):
            node.start()
            op = ctl(node, "plan run blabs word=CANARY-parameter --yes --no-wait -o json")
            wait_op(node, op, lambda o: "CANARY-argument" in json.dumps(o), "the hook has repeated its secrets")
            assert check(node.get("/log"), "Log")["lost"] == 0
            files = bundle(tmp_path, env, "--socket", str(node.socket))
            assert [line.split()[1] for line in files["CONTENTS"].splitlines() if line.startswith("missing")] == ["leader.json"]
            assert "refused ***" in files[f"operation-{op['id']}.json"] and op["id"] in files["log.jsonl"]
            assert "gtm_problems{" in files["metrics.txt"] and "MemTotal" in files["system.json"] and "it crashed" in files["journal.jsonl"]
            intent, whole = json.loads(files["intent.json"]), node.get("/config").item["intent"]
            for key in ("regions", "pools", "policies", "zones", "rules", "health", "keys"):
                assert intent.get(key) == whole.get(key), key
            assert json.loads(files["node-file.json"])["node"]["name"] == "test-1"

            (tmp_path / "there").symlink_to("nowhere")
            ran = gtmctl.run("--socket", str(node.socket), "debug", "bundle", "there", env=env, cwd=tmp_path)
            assert (ran.code, ran.err) == (1, "gtmctl: there already exists, and was not replaced: give another name\n")
            ran = gtmctl.run("--socket", str(node.socket), "debug", "bundle", "x", env={**env, "PATH": env["TMPDIR"]}, cwd=tmp_path)
            assert ran.code == 1 and "there is no tar on PATH" in ran.err and not (tmp_path / "x").exists()
            unpack(subprocess.run([gtmctl.GTMCTL, "--socket", node.socket, "debug", "bundle", "-"], env=env, capture_output=True, check=True).stdout)

            node.stop()
            files = bundle(tmp_path, env, "--config", str(node.dir / "node.yaml"))
            assert "missing  status.json  (cannot reach gtmd at" in files["CONTENTS"] and "www-us-east" in files["cluster-file.json"]
            node.write("node.yaml", node.node_text + BROKEN)
            assert json.loads(bundle(tmp_path, env, "--config", str(node.dir / "node.yaml"))["node-file.json"])["pasword"] == "***"
            node.write("node.yaml", node.node_text + "secret_key: [CANARY\n")
            assert "is not valid YAML at line" in bundle(tmp_path, env, "--config", str(node.dir / "node.yaml"))["CONTENTS"]


def test_secrets_are_found_by_vars_and_in_the_environment(tmp_path, env):
    (tmp_path / "pod-0").mkdir()
    (tmp_path / "pod-0/token").write_text("CANARY-file\n")
    (tmp_path / "pod-0/cluster.yaml").write_text(INTENT)
    (tmp_path / "node.yaml").write_text("""vars: {pod: {env: POD}, word: {env: WORD}, unset: {env: UNSET}}
node: {name: $(pod), region: $(unset)}
cluster_file: $(pod)/cluster.yaml
api: {socket: api.sock}
aws: {credentials: {program: /bin/false, args: [$(word)]}}
traces: {url: "https://otel.test", token: {file: $(pod)/token}, headers: {env: HEADERS}}
""")
    (tmp_path / "bin/journalctl").write_text("#!/bin/sh\necho 'gtmd: refused CANARY-file CANARY-var CANARY-header'\n")
    files = bundle(tmp_path, {**env, "POD": "pod-0", "WORD": "CANARY-var", "HEADERS": "X-Key: CANARY-header"}, "--config", "node.yaml")
    assert "refused *** *** ***" in files["journal.jsonl"] and "www-us-east" in files["cluster-file.json"]
    assert json.loads(files["node-file.json"])["traces"]["headers"] == {"env": "HEADERS"}


@long
def test_without_etcd_and_from_elsewhere(tmp_path, env):
    made = certs.Certs(tmp_path / "certs")
    with Etcd(1) as etcd, gtm_cluster(nodes=1, regions=("us-east",), etcd=etcd) as world:
        node = world.nodes[0]
        pem, key = made.node("us-east", node.name)
        node.stop()
        node.write("node.yaml", node.node_text.replace(f"{node.socket}}}", f'{node.socket}, listen: "{node.address}:18443", '
                                                       f"tls: {{ca: {made.ca}, cert: {pem}, key: {key}}}}}"))
        node.start()
        etcd.members[0].kill()
        wait_for(lambda: "StoreAway" in node.get("/problems").body, "it misses etcd", 60, every_s=0.2)
        files = bundle(tmp_path, env, "--socket", str(node.socket))
        assert "missing" not in files["CONTENTS"] and "StoreAway" in files["problems.json"]
        assert open(key, encoding="ascii").read().splitlines()[1] not in "".join(files.values())
        for role in ("viewer", "operator"):
            cert, secret = made.user(role, role)
            files = bundle(tmp_path, env, "--server", f"{node.address}:18443", "--ca", made.ca, "--cert", cert, "--key", secret)
            assert ("log.jsonl" in files) == (role == "operator") and "status.json" in files
            assert "missing  system.json  (available only on the node's own host" in files["CONTENTS"]
