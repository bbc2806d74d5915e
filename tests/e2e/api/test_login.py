# SPDX-License-Identifier: Apache-2.0
"""Logging in with OpenID Connect, against a real provider: in Chromium, with gtmctl, and while the provider fails."""
import contextlib
import http.client
import json
import os
import re
import shutil
import signal
import socket
import ssl
import subprocess
import urllib.parse
from concurrent.futures import ThreadPoolExecutor

import pytest
import yaml

import gtmctl
from browser import chromium, gtmctl_ui
from certs import API_PORT, Certs, ask, openssl
from cluster_harness import REGIONS, Etcd, Node
from harness import DEADLINE_S, ZONE, address, cluster, problems_of, settle, wait_for
from lengths import LONG, long
from login_world import GROUPS, HAVE_PROVIDER, SECRET, Provider
from openapi import check, check_problem
from page_access import Browser, next_event, refusal
from played_groups import MEMBERS, World, lose
from receivers import Hooks
from releases import previous_release

pytestmark = pytest.mark.skipif(not HAVE_PROVIDER, reason="needs tests/support/oidc/fetch")

UI_HOST = "gtm1.example.com"
UI_URL = f"https://{UI_HOST}:{API_PORT}"
ROLES = {"admin": "gtm-admins", "operator": ["sre"], "viewer": ["staff"]}
PAUSE = ("PUT", "/automation?dryRun=true", {"state": "paused", "reason": "a try"})


def has_ipv6():
    with contextlib.suppress(OSError), socket.create_server(("::1", 0), family=socket.AF_INET6):
        return True
    return False


def intent(hooks):
    members = ", ".join(f"{{name: {m}, region: {REGIONS[i]}, addresses: [{address(31 + i)}], dsn: port=25432}}" for i, m in enumerate(MEMBERS))
    return cluster(extra=f"""groups: [{{name: approved, driver: postgresql, mode: synchronous, members: [{members}]}}]
alerts: [{{match: {{name: ApprovalWaits}}, wait: 0s, to: [{{webhook: "{hooks.url}/pager"}}]}}]
""").replace("interval: 200ms", "interval: 5s, timeout: 4s")


class Site:
    """Two nodes in two regions, of which the first has a certificate for browsers; and a laptop's folder for gtmctl."""

    def __init__(self, folder, provider, etcd, hooks):
        self.provider, self.etcd, self.hooks, self.folder = provider, etcd, hooks, folder
        self.certs = Certs(folder)
        self.certs.user("admin", "carl")
        self.nodes = [Node(address(n), f"n{n}", REGIONS[n - 1], etcd.urls) for n in (1, 2)]
        self.ui_pair = provider.public.odd("ui", f"DNS:{UI_HOST}", rsa_bits=2048, usage="serverAuth")
        for node in self.nodes:
            self.certs.node(node.region, node.name)
            node.write("oidc.secret", SECRET + "\r\n")
            self.configure(node)
        self.env = {"XDG_CONFIG_HOME": str(folder), "BROWSER": "", "DISPLAY": "", "WAYLAND_DISPLAY": "", "SSH_CONNECTION": ""}
        self.saved = folder / "gtm" / "prod.login.json"
        self.known = folder / "gtm" / "prod.nodes.json"  # without it, gtmctl begins at the first node
        self.saved.parent.mkdir()
        servers = [f"{node.address}:{API_PORT}" for node in self.nodes]
        (folder / "gtm" / "gtmctl.yaml").write_text(json.dumps({"current": "prod", "contexts": [
            {"name": "prod", "servers": servers, "ca": self.certs.ca}]}))

    def configure(self, node, logins=True, **oidc):
        cert, key = self.certs.pair(node.name)
        api = {"socket": str(node.socket), "listen": f"{node.address}:{API_PORT}", "tls": {"ca": self.certs.ca, "cert": cert, "key": key}}
        ui = {"actions": True, "url": UI_URL, **({"tls": dict(zip(("cert", "key"), self.ui_pair))} if node is self.nodes[0] else {})}
        oidc = {"issuer": self.provider.issuer, "client_id": "gtm", "client_secret": {"file": "oidc.secret"}, "ca": self.provider.public.ca,
                "roles": ROLES, **oidc}
        node.write("node.yaml", node.node_text.replace(f"{{socket: {node.socket}}}", json.dumps(api)) +
                   f"ui: {json.dumps(ui)}\n" + (f"oidc: {json.dumps({k: v for k, v in oidc.items() if v is not None})}\n" if logins else ""))

    @contextlib.contextmanager
    def reloaded(self, node, **oidc):
        try:
            self.configure(node, **oidc)
            assert (reply := node.post("/reload")).status == 200, reply.body
            yield
        finally:
            self.configure(node)
            assert node.post("/reload").status == 200
        self.wait_provider(node)

    @staticmethod
    def wait_provider(node):
        wait_for(lambda: node.metrics().get("gtm_oidc_provider_up"), f"{node.name} has reached the provider", 2 * DEADLINE_S, 0.1)

    @staticmethod
    def restart(node):
        assert node.stop() in (0, None)
        wait_for(node.spawn_only().ready, f"{node.name} serves")

    def ctl(self, *args, code=0):
        ran = gtmctl.run(*map(str, args), env=self.env)
        assert ran.code == code, ran.out + ran.err
        return ran.out + ran.err

    def with_certificate(self):
        cert, key = self.certs.pair("carl")
        return "--cert", cert, "--key", key

    @staticmethod
    def only(node):
        """gtmctl would otherwise move on from a node that is slow."""
        return "--server", f"{node.address}:{API_PORT}"

    def log_in(self, user, *options, code=0, **env):
        with subprocess.Popen([gtmctl.GTMCTL, "login", *options], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              env={**gtmctl.ENV, **self.env, **env}) as process:
            try:
                said = ""
                while not (shown := re.search(r"confirm the code \S+\s+(https://\S+)", said)):
                    assert (line := process.stdout.readline()), said
                    said += line
                self.provider.visit(shown[1], user)
                said += process.communicate(timeout=DEADLINE_S)[0]
            finally:
                process.kill()
        assert process.returncode == code, said
        return said

    def log_in_with_browser(self, user, *options, code=0, **env):
        """Returns what gtmctl has said, and its request to the provider. Other pages knock at its port first."""
        def knock(query, host="127.0.0.1"):
            with contextlib.closing(http.client.HTTPConnection(host, port, timeout=DEADLINE_S)) as con:
                con.request("GET", "/?" + urllib.parse.urlencode(query))
                return con.getresponse().status

        with subprocess.Popen([gtmctl.GTMCTL, "login", *options], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              env={**gtmctl.ENV, **self.env, **env}) as process:
            try:
                said = ""
                while not (shown := re.search(r"on this machine\s+(https://\S+)\s", said)):
                    assert (line := process.stdout.readline()), said
                    said += line
                asked = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(shown[1]).query))
                port = urllib.parse.urlsplit(asked["redirect_uri"]).port
                assert [knock(query) for query in ({}, {"code": "planted", "state": "planted"}, {"error": "planted"})] == [404] * 3
                assert not has_ipv6() or knock({}, "::1") == 404
                assert knock(self.provider.visit(shown[1], user)) == 200
                process.wait(DEADLINE_S)
                said += process.stdout.read()
            finally:
                process.kill()
        assert process.returncode == code, said
        return said, asked

    def leaves_the_first_node(self):
        self.known.unlink(missing_ok=True)
        return "continuing through" in self.ctl("node", "list")

    def tokens(self):
        return json.loads(self.saved.read_text())

    def let_expire(self):
        """As far as gtmctl knows."""
        self.saved.write_text(json.dumps({**self.tokens(), "refresh_ms": 1, "ends_ms": 1}))

    def bearer(self, node, method, path, body=None, token=None):
        headers = {"Authorization": f"Bearer {token or self.tokens()['id_token']}"}
        return ask(node.address, self.certs.ca, None, method, path, body and json.dumps(body), headers)

    def begin(self, node, user):
        """A client that asks as the web UI does, and the body with which it would end its login."""
        browser = Browser(f"https://{node.address}:{API_PORT}", self.certs.ca)
        begun = check(browser.ask("POST", "/login/code"), "LoginRedirect")
        return browser, {**self.provider.visit(begun["url"], user), "ticket": begun["ticket"]}

    def session(self, node, user):
        browser, body = self.begin(node, user)
        reply = browser.ask("POST", "/login/session", body)
        browser.key, browser.cookie = check(reply, "Session")["key"], reply.headers["Set-Cookie"].split(";")[0]
        return browser


@pytest.fixture(scope="module", name="whole")
def fixture_whole(tmp_path_factory):
    redirects = [f"{UI_URL}/", *(f"https://{address(n)}:{API_PORT}/" for n in (1, 2))]
    with Provider(tmp_path_factory.mktemp("provider"), redirects) as provider, Etcd(members=1) as etcd, Hooks(address(41)) as hooks:
        site = Site(tmp_path_factory.mktemp("site"), provider, etcd, hooks)
        with contextlib.closing(site.nodes[0]), contextlib.closing(site.nodes[1]):
            for node in site.nodes:
                wait_for(node.spawn_only().up, "its API answers")
            (site.folder / "cluster.yaml").write_text(intent(hooks))
            (site.folder / "example.com.zone").write_text(ZONE)
            wait_for(lambda: site.nodes[0].ctl("apply", "-f", str(site.folder / "cluster.yaml"), "--yes").code == 0, "it is applied")
            settle(site.nodes, Node.ready)
            yield site
            for node in site.nodes:
                assert not re.search(r"eyJ|s3cret", node.log_text()), "no token and no secret is logged"
                assert node.stop() == 0, node.log_text()[-6000:]


@pytest.fixture(name="site")
def fixture_site(whole):
    for node in whole.nodes:
        whole.wait_provider(node)
    yield whole
    whole.provider.set()
    whole.saved.unlink(missing_ok=True)
    whole.known.unlink(missing_ok=True)


def login_problem(node):
    return next((p["detail"] for p in problems_of(node) if p["name"] == "LoginFailing"), "")


def test_a_browser_follows_an_alert_and_logs_in(site):
    node = site.nodes[0]
    assert node.ctl("alert", "test", "--yes").code == 0
    link = wait_for(lambda: site.hooks.taken("pager"), "the alert has arrived")[0]["alerts"][0]["link"]
    with chromium({UI_HOST: node.address}) as page:
        page.driver.get(link)
        page.click("Sign in with", "button")
        page.fill("User", "otto")
        page.click("Continue", "button")
        page.sees("live, ", "#bar")
        assert page.driver.current_url == link, "the code is in no history"


@long
def test_a_phone_follows_an_alert_logs_in_and_approves(site):
    node = site.nodes[0]
    with World(site.etcd, node, None).playing("approved") as reports, chromium({UI_HOST: node.address}) as page:
        lose(reports)
        link = wait_for(lambda: [a["link"] for post in site.hooks.taken("pager") for a in post["alerts"] if a["name"] == "ApprovalWaits"],
                        "the alert has arrived")[0]
        page.dress("phone")
        page.open(link)
        page.heading("You are not signed in")
        page.sees("Sign in with")
        page.look("sign-in", ["phone"])
        page.dress("phone")
        for user in ("nobody", "otto"):
            page.click("Sign in with")
            page.fill("User", user)
            page.click("Continue")
            page.sees("provider has refused the login: unknown user" if user == "nobody" else "Review and decide")
        assert page.driver.current_url == link, "the code is in no history"
        page.click("Review and decide")
        page.confirm("Fail over approved", "from my phone", "approved")
        entry = wait_for(lambda: [e for e in node.get("/audit").items if e["why"] == "from my phone"], "it is approved")[0]
        assert (entry["who"], entry["role"]) == ("otto@example.com", "operator")
        page.dress("light")
        page.click("Sign out")
        page.heading("You are not signed in")
        page.open(f"{UI_URL}/?code=planted&state=planted")
        page.sees("login was not begun in this browser")


def test_only_the_host_of_the_web_ui_gets_its_certificate(site):
    def shown(name, ca):
        made = ssl.create_default_context(cafile=ca)
        made.check_hostname = False
        with ssl.create_connection((address(1), API_PORT), DEADLINE_S) as raw, made.wrap_socket(raw, server_hostname=name) as tls:
            return tls.getpeercert()

    assert shown(UI_HOST.upper(), site.provider.public.ca)["subjectAltName"] == (("DNS", UI_HOST),)
    for name in (None, "example.com", "gtm1", f"node.{UI_HOST}"):
        assert ("URI", "gtm:node/us-east/n1") in shown(name, site.certs.ca)["subjectAltName"]
    before = shown(UI_HOST, site.provider.public.ca)["serialNumber"]
    site.provider.public.odd("ui", f"DNS:{UI_HOST}", usage="serverAuth")
    wait_for(lambda: shown(UI_HOST, site.provider.public.ca)["serialNumber"] != before, "the renewed one is shown", every_s=0.2)


def test_a_code_is_good_once_and_only_for_the_browser_that_asked(site):
    node = site.nodes[1]
    browser, body = site.begin(node, "vera")
    _, other = site.begin(node, "vera")
    assert refusal(browser.ask("GET", "/status")) == (401, "session")
    for wrong, words in (({"state": other["state"]}, "state"), ({"iss": "https://id.example.com"}, "not come from"), ({"iss": None}, "not come from"),
                         ({"code": other["code"]}, "invalid_grant")):
        assert words in check_problem(browser.ask("POST", "/login/session", {**body, **wrong}), 401, "token")["detail"]
    assert refusal(browser.ask("POST", "/login/session", body, {"Origin": "https://example.org"})) == (403, "denied")
    assert refusal(browser.ask("POST", "/login/session?dryRun=true", body)) == (400, "badrequest")
    session = check(browser.ask("POST", "/login/session", body), "Session")
    assert (session["name"], session["role"], session["by"]) == ("vera@example.com", "viewer", "login")
    assert refusal(browser.ask("POST", "/login/session", body)) == (401, "token")
    browser, body = site.begin(node, "mallory")
    assert 'none of these groups: ["SRE","sre-interns"]' in check_problem(browser.ask("POST", "/login/session", body), 403, "denied")["detail"]
    assert node.metrics()['gtm_oidc_logins_total{flow="code",result="refused"}'] >= 6


def test_a_session_outlasts_a_restart_but_not_its_role(site):
    node = site.nodes[1]
    otto, vera = site.session(node, "otto"), site.session(node, "vera")
    assert (otto.ask(*PAUSE).status, vera.ask(*PAUSE).status) == (200, 403)
    site.restart(node)
    assert otto.ask("GET", "/session").item["by"] == "login"
    with otto.stream() as stream, site.reloaded(node, roles={"viewer": ["staff"]}):
        if LONG:  # a stream is looked at only every few seconds
            assert next_event(stream, "end")["status"] == 401
        assert (otto.ask("GET", "/status").status, vera.ask("GET", "/status").status) == (401, 200)
    with site.reloaded(node, roles={}):
        browser, body = site.begin(node, "Ada")
        assert (vera.ask("GET", "/status").status, browser.ask("POST", "/login/session", body).status) == (401, 403)


def test_gtmctl_logs_in_refreshes_and_logs_out(site):
    assert "gtmctl --context prod login" in site.ctl("status", code=10)
    assert "has no role" in site.log_in("mallory", code=10) and not site.saved.exists()
    assert "as ada@example.com, with the role admin" in site.log_in("Ada")
    assert site.saved.stat().st_mode & 0o777 == 0o600
    assert "ada@example.com" in site.ctl("whoami") and "ui.tls" in site.ctl("cert", "list")
    (site.folder / "example.com.zone").write_text(ZONE + "".join(f"host{n} A 192.0.2.{n % 250}\n" for n in range(5000)))  # over 64 KiB
    site.ctl("apply", "-f", site.folder / "cluster.yaml", "--yes", "--reason", "after a login")
    assert [(e["who"], e["role"]) for e in site.nodes[0].get("/audit").items if "after a login" in (e["why"] or "")] == [("ada@example.com", "admin")]
    for node in site.nodes:
        assert check(site.bearer(node, "GET", "/session"), "Session")["by"] == "token"
    for method, path, body in (("POST", "/peer/emergency", {"v": 1}), ("GET", "/peer/keys", None), ("POST", "/session/links", {"address": None})):
        check_problem(site.bearer(site.nodes[0], method, path, body), 403, "denied")
    check_problem(site.bearer(site.nodes[0], "GET", "/status", token="e30.e30.A==="), 401, "token")

    first = site.tokens()
    site.provider.set(groups={**GROUPS, "Ada": ["staff"]})
    site.let_expire()
    with ThreadPoolExecutor(4) as pool:  # a second use of the refresh token would end the login
        list(pool.map(lambda _: site.ctl("node", "list"), range(4)))
    assert site.tokens()["refresh_token"] != first["refresh_token"]
    assert "has role viewer" in site.ctl("automation", "pause", "--dry-run", "--reason", "a try", code=10)
    with gtmctl_ui(env={**gtmctl.ENV, **site.env}) as link:
        assert Browser(link).enter().ask("GET", "/session").item["name"] == "ada@example.com"

    last = site.saved.read_text()
    assert "logged out" in site.ctl("logout") and not site.saved.exists()
    site.saved.write_text(last)
    assert "logged out" in site.ctl("logout"), "also of a login that the provider has ended already"
    site.saved.write_text(last)
    site.let_expire()
    assert re.search("invalid_grant.*could not be refreshed", site.ctl("status", code=10), re.S)
    assert "another CA" in site.ctl("--context", "prod", "--ca", site.provider.public.ca, "status", code=10)


def test_gtmctl_logs_in_with_a_browser(site, tmp_path):
    (opener := tmp_path / "xdg-open").write_text(f'#!/bin/sh\necho "$1" >{tmp_path}/opened\n')
    opener.chmod(0o755)
    desktop = {"DISPLAY": ":0", "PATH": str(tmp_path)}
    assert "access_denied (unknown user)" in site.log_in_with_browser("nobody", "--browser", code=10)[0]
    assert "has no role" in site.log_in_with_browser("mallory", "--browser", code=10)[0] and not site.saved.exists()
    site.log_in("otto", **desktop)  # the device flow comes first where it works
    site.provider.set(google=True)
    said, asked = site.log_in_with_browser("Ada", **desktop)
    assert "as ada@example.com, with the role admin" in said and asked["code_challenge_method"] == "S256"
    wait_for(lambda: (tmp_path / "opened").exists() and asked["state"] in (tmp_path / "opened").read_text(), "a browser was opened")
    site.let_expire()
    assert "ada@example.com" in site.ctl(*site.only(site.nodes[1]), "whoami")
    for options, env in (("--device",), desktop), ((), {**desktop, "SSH_CONNECTION": "192.0.2.1 1 192.0.2.2 22"}):
        assert "refuses the device flow" in gtmctl.run("login", *options, env={**site.env, **env}).err
    site.ctl("login", "--browser", "--device", code=2)
    assert refusal(site.nodes[0].post("/login/code?port=65536")) == (400, "badrequest")


@pytest.mark.skipif(not has_ipv6(), reason="needs ::1")
def test_gtmctl_leaves_a_port_that_is_taken_at_one_address_of_localhost(site):
    with socket.create_server(("::1", 8453), family=socket.AF_INET6):
        assert ":8453/" not in site.log_in_with_browser("otto", "--browser")[1]["redirect_uri"]


def test_entra_id_gets_a_browser_a_public_client_and_no_demand_for_consent(site):
    node = site.nodes[0]
    site.provider.set(entra=True)
    with site.reloaded(node, client_id="gtmctl", device_client_id="gtmctl"):
        wait_for(lambda: "prompt=" not in node.post("/login/code?port=1").item["url"], "the node has the new metadata", every_s=0.2)
        site.log_in_with_browser("otto", *site.only(node), BROWSER="true")
        site.log_in("otto", "--device", *site.only(node), BROWSER="true")
        site.provider.set()
    wait_for(lambda: "prompt=" in node.post("/login/code?port=1").item["url"], "the node has the usual metadata", every_s=0.2)


@long
def test_the_device_flow_of_entra_id_goes_on_if_the_node_offers_no_other(site):
    site.provider.set(entra=True)
    with contextlib.closing(Node(address(3), "n3", REGIONS[0], [])) as node:
        node.release = previous_release()
        node.node_text = re.sub("etcd: .*", "cluster_file: cluster.yaml", node.node_text)
        node.write("cluster.yaml", cluster())
        node.write("example.com.zone", ZONE)
        node.write("oidc.secret", SECRET)
        site.certs.node(node.region, node.name)
        site.configure(node)
        site.wait_provider(node.start())
        assert "as otto@example.com" in site.log_in("otto", *site.only(node), BROWSER="true")
        assert "gtmctl login --device" in " ".join(site.ctl("login", "--browser", *site.only(node), code=2).split())


def test_a_refused_device_flow_is_no_problem_and_names_the_other_way(site):
    site.provider.set(google=True)
    assert re.search("gtmctl login --browser.*refuses the device flow", site.ctl("login", code=6), re.S)
    assert not any(map(login_problem, site.nodes))
    site.log_in_with_browser("otto", "--browser")


def test_a_new_signing_key_is_fetched_and_the_old_one_is_dropped(site):
    site.log_in("otto")
    old = site.tokens()["id_token"]
    site.provider.set(key="ec-2")
    site.let_expire()
    site.ctl("node", "list")  # the first node meets the new key in a refresh, and the second in a request
    site.ctl("--server", f"{address(2)}:{API_PORT}", "node", "list")
    settle(site.nodes, lambda node: site.bearer(node, "GET", "/status", token=old).status, 401, every_s=0.2)


def test_gtmctl_leaves_a_node_that_cannot_check_its_token(site):
    node = site.nodes[0]
    assert node.post("/session/links", {"address": None}).status == 200  # so that the node lets clients without a certificate connect
    with site.reloaded(node, logins=False):
        site.log_in("otto")
        assert site.leaves_the_first_node()
        assert "offers no login" in site.ctl(*site.only(node), "node", "list", code=10)
    site.known.unlink()
    with gtmctl_ui(env={**gtmctl.ENV, **site.env}) as link, site.reloaded(node, ca=site.certs.ca):  # it cannot fetch the keys
        assert site.leaves_the_first_node()
        browser = Browser(link).enter()
        wait_for(lambda: browser.ask("GET", "/session").status == 200, "gtmctl ui has moved on", every_s=0.2)


def test_a_silent_provider_holds_up_nothing(site):
    node, other = site.nodes
    site.log_in("otto")
    browser = Browser(f"https://{node.address}:{API_PORT}", site.certs.ca)
    with ThreadPoolExecutor(9) as pool, site.provider.frozen():
        waiting = [pool.submit(browser.ask, "POST", "/login/device") for _ in range(9)]
        assert refusal(wait_for(lambda: [w for w in waiting if w.done()], "one is too many")[0].result()) == (429, "busy")
        assert node.ask("www.example.com").answer
        site.ctl("node", "list")  # the token and the keys are there already
        site.restart(other)
        site.ctl(*site.only(other), *site.with_certificate(), "node", "list")
        assert refusal(site.bearer(other, "GET", "/status")) == (503, "keys")
        assert node.stop() == 0, "also with logins that wait"
    site.wait_provider(other)
    site.let_expire()
    assert site.leaves_the_first_node(), "the other region refreshes the token"
    site.restart(node)


@pytest.mark.parametrize("oidc, words", [
    (lambda site: {"issuer": site.provider.issuer + "/"}, r'calls itself "\S+\d", but oidc.issuer is "\S+/"'),
    pytest.param(lambda site: {"ca": None}, "certificate", marks=long),
    pytest.param(lambda site: {"ca": site.certs.ca}, "certificate", marks=long),
    pytest.param(lambda site: {"issuer": f"https://{address(61)}:9"}, "discovery has failed", marks=long)])
def test_wrong_settings_are_a_problem_and_certificates_still_work(site, oidc, words):
    node = site.nodes[0]
    with site.reloaded(node, **oidc(site)):
        wait_for(lambda: re.search(words, login_problem(node)), "it is a problem", every_s=0.2)
        assert "Certificates work without" in site.ctl(*site.only(node), "login", code=3)
        site.ctl("--context", "prod", *site.with_certificate(), "node", "list")
    assert not login_problem(node)


def test_a_lost_secret_is_a_problem_until_it_is_back(site):
    node = site.nodes[0]
    with site.reloaded(node, client_secret={"file": "late.secret"}):
        wait_for(lambda: "oidc.client_secret cannot be read" in login_problem(node), "it is a problem", every_s=0.2)
        node.write("late.secret", SECRET)
        check(node.post("/login/device"), "LoginDevice")
        assert not login_problem(node)


def test_only_gtmctl_asks_for_a_refresh_token_and_its_client_gets_no_secret(site):
    node = site.nodes[0]
    with site.reloaded(node, client_id="gtmctl", device_client_id="gtmctl", scopes=["email", "groups", "offline_access"]):
        assert check(node.post("/login/code"), "LoginRedirect")["url"].endswith("&scope=openid%20email%20groups")
        site.log_in("otto", *site.only(node))
        assert site.tokens()["refresh_token"]


def test_a_name_with_a_quote_stays_text_in_a_hint(site):
    body = {"changes": [{"op": "set", "name": "a", "type": "A", "data": ["192.0.2.1"]}]}
    detail = check_problem(site.session(site.nodes[0], "o'hara").ask("POST", "/zones/example.com/sets", body), 403, "denied")["detail"]
    assert yaml.safe_load(detail[detail.index("{"):])["operator"] == "o'hara@example.com"


@long
@pytest.mark.skipif(os.geteuid() != 0, reason="a mount namespace needs root")
def test_the_provider_is_trusted_through_the_cas_of_the_system(site, tmp_path):
    node = site.nodes[1]
    shutil.copy(site.provider.public.ca, tmp_path)
    openssl("rehash", str(tmp_path))  # as update-ca-certificates does
    usual, node.prefix = node.prefix, ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/ssl/certs && exec "$@"', str(tmp_path), *node.prefix]
    try:
        site.configure(node, ca=None)
        site.restart(node)
        site.wait_provider(node)
        assert site.session(node, "vera").ask("GET", "/status").status == 200
    finally:
        node.prefix = usual
        site.configure(node)
        site.restart(node)


def test_a_wrong_secret_and_a_public_client_for_gtmctl(site):
    node = site.nodes[0]
    node.write("wrong.secret", "wrong\n")
    with site.reloaded(node, client_secret={"file": "wrong.secret"}, device_client_id="gtmctl"):
        browser, body = site.begin(node, "otto")
        assert refusal(browser.ask("POST", "/login/session", body)) == (503, "provider")
        assert "does not accept the client gtm or its secret (Keycloak says" in login_problem(node)
        site.log_in("otto", *site.only(node))
        assert "not issued to the client gtm" in check_problem(site.bearer(site.nodes[1], "GET", "/status"), 401, "token")["detail"]
        site.ctl(*site.only(node), "node", "list")
        assert node.post("/reload").status == 200
        assert "client gtm or its secret" in login_problem(node), "neither gtmctl nor a reload has shown that the secret works"
    assert not login_problem(node)


@pytest.mark.parametrize("answer", [(401, "access_denied"), (400, "unauthorized_client")], ids=["auth0", "entra"])
def test_each_wording_of_a_refused_client_is_a_problem(site, answer):
    node = site.nodes[0]
    node.write("wrong.secret", "wrong\n")
    site.provider.set(refusal=answer)
    with site.reloaded(node, client_secret={"file": "wrong.secret"}):
        browser, body = site.begin(node, "otto")
        assert refusal(browser.ask("POST", "/login/session", body)) == (503, "provider")
        assert "does not accept the client gtm or its secret" in login_problem(node)


def test_a_browser_gets_its_name_and_groups_from_userinfo(site):
    node = site.nodes[0]
    site.provider.set(thin=True)
    browser, body = site.begin(node, "otto")
    assert "otto@example.com" in str(check(browser.ask("POST", "/login/session", body), "Session"))
    browser, body = site.begin(node, "mallory")
    reply = browser.ask("POST", "/login/session", body)
    assert reply.status == 403 and "sre-interns" in str(reply.body)


def test_a_node_starts_without_a_faulty_section(site):
    node = site.nodes[1]
    server = f"{node.address}:{API_PORT}"
    site.configure(node, roles={"breakglass": ["sre"]})
    site.restart(node)
    site.ctl("--server", server, *site.with_certificate(), "node", "list")
    assert "accepts only certificates" in site.ctl("--server", server, "login", code=3)
    site.configure(node)
    node.signal(signal.SIGHUP)
    site.wait_provider(node)
