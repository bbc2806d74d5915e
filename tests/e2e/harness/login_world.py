# SPDX-License-Identifier: Apache-2.0
"""A real OpenID Connect provider on loopback (tests/support/oidc), and a person who fills in its forms."""
import contextlib
import html
import json
import re
import select
import signal
import ssl
import subprocess
import urllib.error
import urllib.parse
import urllib.request

from certs import Certs
from harness import DEADLINE_S, ROOT, Deadline, address

FOLDER = ROOT / "tests" / "support" / "oidc"
HAVE_PROVIDER = subprocess.run([FOLDER / "fetch", "--check"], capture_output=True, check=False).returncode == 0
PORT = 9443
SECRET = "s3cret+with/odd:characters%20 and a blank"
DEVICE_GRANTS = ["urn:ietf:params:oauth:grant-type:device_code", "refresh_token"]
GROUPS = {"Ada": ["gtm-admins", "sre"], "otto": ["staff", "sre"], "o'hara": ["sre"], "vera": ["staff"], "mallory": ["SRE", "sre-interns"]}


class Provider:
    """Its certificate is from a CA of its own, `public`, which stands for one that phones trust."""

    def __init__(self, folder, redirects):
        self.public = Certs(folder)
        cert, key = self.public.odd("provider", f"IP:{address(61)}", usage="serverAuth")
        self.issuer, self.file, self.process = f"https://{address(61)}:{PORT}", folder / "provider.json", None
        self.usual = {
            "issuer": self.issuer, "address": address(61), "port": PORT, "cert": cert, "cert_key": key, "key": "rsa-1", "token_s": 3600,
            "groups": GROUPS,
            "clients": [{"client_id": "gtm", "client_secret": SECRET, "redirect_uris": [*redirects, "http://localhost/"],
                         "application_type": "native",  # so that localhost may have any port
                         "grant_types": ["authorization_code", *DEVICE_GRANTS]},
                        {"client_id": "gtmctl", "token_endpoint_auth_method": "none", "application_type": "native",
                         "redirect_uris": ["http://localhost/"], "grant_types": ["authorization_code", *DEVICE_GRANTS]}]}

    def __enter__(self):
        self.file.write_text(json.dumps(self.usual))
        self.process = subprocess.Popen(["node", FOLDER / "provider.js", self.file], stdin=subprocess.DEVNULL,
                                        stdout=subprocess.PIPE, bufsize=0)
        self.wait_ready()
        return self

    def __exit__(self, *exc):
        self.process.kill()
        self.process.communicate()

    def wait_ready(self):
        while select.select([self.process.stdout], [], [], 2 * DEADLINE_S)[0]:
            line = self.process.stdout.readline()
            assert line, "the provider has ended"
            if line == b"ready\n":
                return
        raise Deadline("the provider is ready")

    def set(self, **settings):
        """The usual settings, but for these."""
        text = json.dumps({**self.usual, **settings})
        if text != self.file.read_text():
            self.file.write_text(text)
            self.process.send_signal(signal.SIGHUP)
            self.wait_ready()

    @contextlib.contextmanager
    def frozen(self):
        """It accepts connections, and says nothing."""
        self.process.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.process.send_signal(signal.SIGCONT)

    def visit(self, url, user):
        """Submits each form until none is left. Returns the query with which the provider sends the person elsewhere, if it does."""
        issuer = self.issuer

        class StayHere(urllib.request.HTTPRedirectHandler):
            def redirect_request(self, req, fp, code, msg, headers, newurl):
                return super().redirect_request(req, fp, code, msg, headers, newurl) if newurl.startswith(issuer + "/") else None

        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor(), StayHere,
                                             urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=self.public.ca)))
        data = None
        for _ in range(6):
            try:
                with opener.open(url, data, DEADLINE_S) as reply:
                    url, text = reply.url, reply.read().decode()
            except urllib.error.HTTPError as away:
                with away:
                    return dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(away.headers["Location"] or "").query))
            if "<form" not in text:
                return None
            action = re.search(r'<form[^>]* action="([^"]+)"', text)
            url = html.unescape(action[1]) if action else url
            data = urllib.parse.urlencode({**dict(re.findall(r'name="(\w+)" value="([^"]*)"', text)), "user": user}).encode()
        raise AssertionError(f"the provider keeps asking: {text}")
