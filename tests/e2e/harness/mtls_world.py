# SPDX-License-Identifier: Apache-2.0
"""An etcd and nodes that speak TLS everywhere."""
import os
import shutil
import subprocess
import tempfile

from gtmctl import run_at
from harness import address
from single_node import gtmd_at

ETCD_PORT = 2379


class Etcd:
    def __init__(self, certs, flags=(), log=subprocess.DEVNULL):
        self.dir = tempfile.mkdtemp(prefix="gtm-e2e-etcd-")
        self.url = f"https://{address(101)}:{ETCD_PORT}"
        certs.make("etcd", "e1", address(101))
        cert, key = certs.pair("e1")
        peer = f"http://{address(101)}:2380"
        tls = ["--cert-file", cert, "--key-file", key, "--trusted-ca-file", certs.ca, "--client-cert-auth"]
        self.process = subprocess.Popen(
            ["/usr/bin/etcd", "--name", "e1", "--data-dir", self.dir, "--listen-client-urls", self.url,
             "--advertise-client-urls", self.url, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
             "--initial-cluster", f"e1={peer}", *tls, *flags], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.ctl = ["etcdctl", "--endpoints", self.url, "--cacert", certs.ca, "--cert", cert, "--key", key]

    def users_on(self):
        for words in ("user add root:rootpw", "user grant-role root root", "role add gtm",
                      "role grant-permission gtm --prefix=true readwrite /gtm/", "user add gtm:secret", "user grant-role gtm gtm",
                      "auth enable"):
            subprocess.run([*self.ctl, *words.split()], env={**os.environ, "ETCDCTL_API": "3"}, check=True, timeout=20,
                           stdout=subprocess.DEVNULL)

    def keys(self, prefix):
        done = subprocess.run([*self.ctl, "get", "--prefix", prefix], env={**os.environ, "ETCDCTL_API": "3"}, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE, timeout=20, check=False)
        return done.stdout if done.returncode == 0 else None

    def close(self):
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.dir, ignore_errors=True)


def cluster_node(certs, name, n, secret):
    certs.make("node", "us-east", name)  # an etcd with users must accept what the real program makes
    cert, key = certs.pair(name)
    if not certs.existing("nobody"):
        certs.user("viewer", "nobody")
        certs.make("revoke", "nobody")  # a list that may grow
    tls = f"{{ca: {certs.ca}, cert: {cert}, key: {key}}}"
    node = certs.listen(gtmd_at(n), name, f", crl: {certs.dir}/ca.crl")
    text = node.node_text.replace("name: test-1", f"name: {name}").replace("cluster_file: cluster.yaml\n", "")
    node.write("secret.key", secret + "\n")
    (node.dir / "secret.key").chmod(0o600)
    node.write("password", "secret\n")
    (node.dir / "password").chmod(0o600)
    node.write("node.yaml", text + f"etcd: {{endpoints: \"https://{address(101)}:{ETCD_PORT}\", tls: {tls}, "
               "user: gtm, password: {file: password}}\n"
               "secret_key: {file: secret.key}\n")
    return node


def applies(node):
    return run_at(node, "apply", "-f", node.dir / "cluster.yaml", "--yes").code == 0
