# SPDX-License-Identifier: Apache-2.0
"""Certificates for tests, and a client that shows them. deploy/make-certs starts twenty programs for each, so the usual ones are made
here, in the same form."""
import contextlib
import datetime
import http.client
import ipaddress
import pathlib
import socket
import ssl
import subprocess

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa

from harness import DEADLINE_S, ROOT, Reply
from single_node import edit

MAKE_CERTS = str(ROOT / "deploy" / "make-certs")
API_PORT = 8443
NAME_KINDS = {"URI": x509.UniformResourceIdentifier, "DNS": x509.DNSName, "IP": lambda text: x509.IPAddress(ipaddress.ip_address(text))}
USAGES = {"serverAuth": x509.OID_SERVER_AUTH, "clientAuth": x509.OID_CLIENT_AUTH}
# Routes of the role viewer that are for nodes, and the only other parties that they let in.
FOR_NODES = {"/api/v1/peer/emergency": (), "/api/v1/peer/keys": ("breakglass",), "/api/v1/peer/chunks/{sha256}": ("breakglass",),
             "/api/v1/peer/signed": ("breakglass",), "/api/v1/peer/signatures": ("breakglass",)}


def is_no_node(who, route):
    return route["path"] in FOR_NODES and who not in ("node", *FOR_NODES[route["path"]])


class Certs:
    """A folder with a CA; node() and user() give (cert, key)."""

    def __init__(self, folder, hours_old=0):
        self.dir, self.hours_old = pathlib.Path(folder), hours_old
        self.prefix = ["faketime", "-f", f"-{hours_old}h"] if hours_old else []
        self.ca = str(self.dir / "ca.pem")
        self.dir.mkdir(parents=True, exist_ok=True)
        if not self.existing("ca"):
            self.odd("ca", days=3650, signed=False, usage=None, subject="CN=gtm CA")

    def make(self, *args):
        subprocess.run([*self.prefix, MAKE_CERTS, *args, "-d", str(self.dir)], check=True, stdout=subprocess.PIPE)

    def pair(self, name):
        return str(self.dir / f"{name}.pem"), str(self.dir / f"{name}.key")

    def existing(self, name):
        return (self.dir / f"{name}.pem").exists() and self.pair(name)

    def node(self, region, name):
        if (self.dir / "etcd-trust.pem").exists():  # hosts are signed under the CA's second name then
            self.make("node", region, name)
        return self.existing(name) or self.odd(name, f"URI:gtm:node/{region}/{name}", 365, usage="serverAuth,clientAuth", subject=f"OU={name},O=gtm")

    def user(self, role, name):
        return self.existing(name) or self.odd(name, f"URI:gtm:user/{role}/{name}", 365)

    def odd(self, name, san=None, days=30, rsa_bits=None, signed=True, usage="clientAuth", subject=None):
        """Any certificate, also one that make-certs would not make. days may be (start, end) as YYYYMMDDHHMMSSZ."""
        key = signer = rsa.generate_private_key(65537, rsa_bits) if rsa_bits else ec.generate_private_key(ec.SECP256R1())
        subject = issuer = x509.Name.from_rfc4514_string(subject or f"CN={name}")
        if signed:
            signer = serialization.load_pem_private_key((self.dir / "ca.key").read_bytes(), None)
            issuer = x509.load_pem_x509_certificate((self.dir / "ca.pem").read_bytes()).subject
        if isinstance(days, tuple):
            start, end = (datetime.datetime.strptime(date, "%Y%m%d%H%M%SZ") for date in days)
        else:  # OpenSSL reads a coarse clock, for which this second may not have begun
            start = datetime.datetime.now(datetime.timezone.utc) - datetime.timedelta(hours=self.hours_old, milliseconds=50)
            end = start + datetime.timedelta(days=int(days))
        is_ca = name == "ca"
        made = (x509.CertificateBuilder(issuer, subject, key.public_key(), x509.random_serial_number()).not_valid_before(start).not_valid_after(end)
                .add_extension(x509.BasicConstraints(is_ca, 1 if is_ca else None), True)
                .add_extension(x509.KeyUsage(not is_ca, False, False, False, False, is_ca, is_ca, False, False), True)
                .add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), False)
                .add_extension(x509.AuthorityKeyIdentifier.from_issuer_public_key(signer.public_key()), False))
        if usage:
            made = made.add_extension(x509.ExtendedKeyUsage([USAGES[word] for word in usage.split(",")]), False)
        if san:
            names = [NAME_KINDS[kind](text) for kind, text in (part.split(":", 1) for part in san.split(","))]
            made = made.add_extension(x509.SubjectAlternativeName(names), False)
        cert_file, key_file = map(pathlib.Path, self.pair(name))
        key_file.touch(0o600)
        key_file.write_bytes(key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()))
        cert_file.write_bytes(made.sign(signer, hashes.SHA256()).public_bytes(serialization.Encoding.PEM))
        return self.pair(name)

    def listen(self, node, name="test-1", more=""):
        """Gives the node an API over TLS, with the certificate of that name."""
        cert, key = self.pair(name)
        edit(node, "api: {", f'api: {{listen: "{node.address}:{API_PORT}", tls: {{ca: {self.ca}, cert: {cert}, key: {key}{more}}}, ')
        return node

    def flags(self, node, pair):
        """The options with which gtmctl asks that node over TLS."""
        return "--server", f"{node.address}:{API_PORT}", "--ca", self.ca, "--cert", pair[0], "--key", pair[1]


def openssl(*args):
    subprocess.run(["openssl", *args], check=True, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)


def context(ca, pair=None, version=None):
    """A client's context that takes any host name, as gtm's own do."""
    made = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    made.check_hostname = False
    made.load_verify_locations(ca)
    if version:
        with contextlib.suppress(ValueError):
            made.set_ciphers("ALL:@SECLEVEL=0")
        made.minimum_version = made.maximum_version = version
    if pair:
        made.load_cert_chain(*pair)
    return made


def connect(address, made, timeout=DEADLINE_S, source=None):
    raw = socket.create_connection((address, API_PORT), timeout=timeout, source_address=(source, 0) if source else None)
    raw.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)  # head and body of a request are two writes
    try:
        return made.wrap_socket(raw, server_hostname="gtm")
    except BaseException:
        raw.close()
        raise


class Client(http.client.HTTPConnection):
    """One kept-alive connection to a node's API over mutual TLS."""

    def __init__(self, address, made):
        super().__init__(address, API_PORT, timeout=DEADLINE_S)
        self.made = made

    def connect(self):
        self.sock = connect(self.host, self.made)

    def ask(self, method, path, body=None, headers=None):
        self.request(method, "/api/v1" + path, body=body, headers=headers or {})
        reply = self.getresponse()
        return Reply(reply.status, reply.headers, reply.read().decode())


def ask(address, ca, pair, method="GET", path="/status", body=None, headers=None):
    """One request over a connection of its own."""
    client = Client(address, context(ca, pair))
    with contextlib.closing(client):
        return client.ask(method, path, body, headers)


TLS_PORT = 8853


def make_pair(folder, name, days=2, san=None):
    """A self-signed certificate and its key: (paths relative to the folder)."""
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days",
                    str(days), "-subj", f"/CN={name}", "-addext", "subjectAltName=" + (san or f"DNS:{name}.example"), "-keyout",
                    str(folder / f"{name}.key"), "-out", str(folder / f"{name}.pem")], check=True, capture_output=True)
    return f"{name}.pem", f"{name}.key"
