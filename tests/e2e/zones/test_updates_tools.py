# SPDX-License-Identifier: Apache-2.0
"""The programs that people send updates with: certbot and lego get a certificate from Pebble, a small ACME server that asks
gtmd for the challenge; OpenTofu or Terraform applies the example."""
import os
import pathlib
import shutil
import subprocess

import pytest

from certs import make_pair
from harness import DNS_PORT, ROOT, address, gtmd, wait_for
from lengths import long
from single_node import listens
from update_world import FILES, SECRET, counted, data, intent

pytestmark = long
ACME = f"https://{address(2)}:14000/dir"


@pytest.fixture(name="node")
def fixture_node():
    with gtmd(intent(), zones=FILES) as node:
        yield node


def need(*programs):
    found = next(filter(None, map(shutil.which, programs)), None)
    if not found:
        pytest.skip(f"needs {' or '.join(programs)} on PATH: deploy/install-deps --tools")
    return found


def run(folder, *command, code=0, **env):
    done = subprocess.run(command, cwd=folder, env={"PATH": os.environ["PATH"], "HOME": str(folder), **env}, text=True, timeout=180,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    assert done.returncode == code, done.stdout
    return done.stdout


@pytest.fixture(name="pebble")
def fixture_pebble(node, tmp_path):
    """The path of its certificate."""
    make_pair(tmp_path, "pebble", san=f"IP:{address(2)}")
    (tmp_path / "pebble.json").write_text(
        f'{{"pebble": {{"listenAddress": "{address(2)}:14000", "certificate": "pebble.pem", "privateKey": "pebble.key"}}}}')
    with subprocess.Popen([need("pebble"), "-config", "pebble.json", "-dnsserver", f"{node.address}:{DNS_PORT}"], cwd=tmp_path,
                          env={"PEBBLE_VA_NOSLEEP": "1", "PEBBLE_WFE_NONCEREJECT": "0"}) as server:
        try:
            wait_for(lambda: listens(address(2), 14000), "pebble listens")
            yield str(tmp_path / "pebble.pem")
        finally:
            server.kill()


def test_certbot(node, pebble, tmp_path):
    """A name and its wildcard: two challenges in one set."""
    (tmp_path / "gtm.ini").write_text(f"dns_rfc2136_server = {node.address}\ndns_rfc2136_port = {DNS_PORT}\ndns_rfc2136_name = acme.\n"
                                      f"dns_rfc2136_secret = {SECRET}\ndns_rfc2136_algorithm = HMAC-SHA256\n")
    run(tmp_path, need("certbot"), "certonly", "-n", "--agree-tos", "--register-unsafely-without-email", "--server", ACME, "--config-dir", "c",
        "--work-dir", "w", "--logs-dir", "l", "--dns-rfc2136", "--dns-rfc2136-credentials", "gtm.ini", "--dns-rfc2136-propagation-seconds", "0",
        "-d", "example.com", "-d", "*.example.com", "-d", "www.example.com", REQUESTS_CA_BUNDLE=pebble)
    assert (tmp_path / "c/live/example.com/cert.pem").exists()
    assert counted(node, "done") == 6 and node.get("/zones/example.com/sets").items == []


def test_lego(node, pebble, tmp_path):
    server = f"{node.address}:{DNS_PORT}"
    run(tmp_path, need("lego"), "--server", ACME, "--accept-tos", "--email", "a@example.com", "--path", "lego", "--dns", "rfc2136",
        "--dns.resolvers", server, "--dns.disable-cp", "-d", "www.example.com", "run", LEGO_CA_CERTIFICATES=pebble, RFC2136_NAMESERVER=server,
        RFC2136_TSIG_KEY="acme.", RFC2136_TSIG_ALGORITHM="hmac-sha256.", RFC2136_TSIG_SECRET=SECRET, RFC2136_POLLING_INTERVAL="1")
    assert (tmp_path / "lego/certificates/www.example.com.crt").exists()
    assert counted(node, "done") == 2 and node.get("/zones/example.com/sets").items == []


@pytest.mark.parametrize("transport", ["tcp", "udp"])
def test_terraform(node, tmp_path, transport):
    found = [pathlib.Path(folder) / name for folder in os.environ["PATH"].split(":") for name in ("tofu", "terraform")]
    found = [(p, p.resolve().parents[1] / "plugins") for p in found if p.exists()]
    found = [(p, plugins) for p, plugins in found if (plugins / "registry.terraform.io/hashicorp/dns").is_dir()]
    if not found:
        pytest.skip("needs tofu or terraform on PATH, and the provider dns in ../plugins beside it: deploy/install-deps --tools")
    program, plugins = found[0]
    example = (ROOT / "deploy/examples/dns/updates.tf").read_text().replace('"tcp"', f'"{transport}"')

    def terraform(*args, code=0):
        return run(tmp_path, program, *args, "-no-color", code=code, CHECKPOINT_DISABLE="1", TF_VAR_server=node.address,
                   TF_VAR_port=str(DNS_PORT), TF_VAR_secret=SECRET)

    (tmp_path / "main.tf").write_text(example)
    terraform("init", f"-plugin-dir={plugins}")
    terraform("apply", "-auto-approve")
    assert data(node, "app") == ["192.0.2.10", "192.0.2.11"] and data(node, "shop.app") == ["192.0.2.1"]
    terraform("plan", "-detailed-exitcode")
    (tmp_path / "main.tf").write_text(example.replace("192.0.2.11", "192.0.2.12").replace('"www.example', '"plain.example'))
    terraform("apply", "-auto-approve")
    assert data(node, "app") == ["192.0.2.10", "192.0.2.12"] and data(node, "shop.app") == ["192.0.2.99"]
    terraform("destroy", "-auto-approve")
    assert node.get("/zones/example.com/sets").items == []
