# SPDX-License-Identifier: Apache-2.0
"""What end-to-end tests share: a real gtmd in a scratch folder, its API, DNS with client subnets, web servers.

Every test process has loopback addresses of its own (127.x.y.N from its pid), so fixed ports below 32768 never
collide. Nothing sleeps and hopes: wait_for() waits for a condition with a deadline.
"""
import contextlib
import ctypes
import functools
import http.client
import json
import os
import pathlib
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import threading

import dns.edns
import dns.exception
import dns.inet
import dns.message
import dns.query

ROOT = pathlib.Path(__file__).resolve().parents[3]
BUILD = pathlib.Path(os.environ.get("GTM_BUILD", ROOT / "build"))
sys.path.insert(0, str(ROOT / "tests" / "support"))
TOOLS = pathlib.Path(os.environ.get("GTM_TOOLS", "/opt/gtm-tools"))  # deploy/install-deps --tools
# The major version of the newest PostgreSQL server among the system's packages.
SYSTEM_PG = max((path.parts[-3] for path in pathlib.Path("/usr/lib/postgresql").glob("*/bin/postgres")), key=float, default="missing")
os.environ["PATH"] = f"{os.environ.get('PATH', os.defpath)}:{TOOLS}/bin"
os.environ.pop("KUBERNETES_SERVICE_HOST", None)  # tests may run in a pod, whose cluster is none of theirs
for inherited in [name for name in os.environ if name.startswith("AWS_")]:  # nor is its IAM role
    del os.environ[inherited]

from deadline import DEADLINE_S, WITNESSES, Deadline, in_time, lasts, settle, threads, wait_for  # noqa: E402, F401

DNS_PORT = 5353
METRICS_PORT = 9153
WEB_PORT = 8080
CRASHES = (signal.SIGILL, signal.SIGABRT, signal.SIGBUS, signal.SIGFPE, signal.SIGSEGV)
fixed_network = None  # replaces the first three numbers of address(), where stored data names addresses: see stored_data.py


def read_without_old_errors(*args, read=ssl.SSLSocket.read, clear=ctypes.CDLL("libcrypto.so.3").ERR_clear_error):
    """Debian 13's Python leaves a failed write in OpenSSL's error queue, and raises it again on the next read of any connection."""
    clear()
    return read(*args)


ssl.SSLSocket.read = read_without_old_errors


def find_program(name):
    """The path of a program or a daemon, or None. PATH decides, where other_pytest.run_with() puts another version first."""
    return shutil.which(name, path=f"{os.environ['PATH']}:/usr/sbin")


def address(n):
    """The n-th loopback address (1 to 254) of this test process."""
    pid = os.getpid()
    return f"{fixed_network}.{n}" if fixed_network else f"127.{16 + (pid >> 8) % 200}.{pid & 255}.{n}"


class UnixConnection(http.client.HTTPConnection):
    def __init__(self, path, timeout):
        super().__init__("localhost", timeout=timeout)
        self.path = path

    def connect(self):
        self.sock = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
        self.sock.settimeout(self.timeout)
        self.sock.connect(str(self.path))


class Reply:
    def __init__(self, status, headers, body):
        self.status, self.headers, self.body = status, headers, body

    @property
    def json(self):
        return json.loads(self.body)

    @property
    def item(self):
        assert self.status < 300, self.body
        return self.json["item"]

    @property
    def items(self):
        assert self.status < 300, self.body
        return self.json["items"]


class Gtmd:
    """A standalone node. Files are written before start(); the folder is removed by close()."""
    release = None  # the folder of an earlier release's programs, to run instead of this build's

    def __init__(self, cluster, zones=None, node="", geo="[]"):
        self.dir = pathlib.Path(tempfile.mkdtemp(prefix="gtm-e2e-"))
        self.process = None
        self.prefix = []  # words before its command
        self.address = address(1)
        self.socket = self.dir / "api.sock"
        self.log = self.dir / "log"
        self.write("cluster.yaml", cluster)
        for name, text in (zones or {}).items():
            self.write(name, text)
        self.node_text = (
            "node: {name: test-1, region: us-east}\n"
            f"data_dir: {self.dir}/data\n"
            "cluster_file: cluster.yaml\n"
            f"dns: {{listen: [{{address: {self.address}, port: {DNS_PORT}}}], threads: 1}}\n"
            f"geo: {{databases: {geo}}}\n"
            f"api: {{socket: {self.socket}}}\n"
            f"metrics: {{listen: \"{self.address}:{METRICS_PORT}\"}}\n" + node)
        self.write("node.yaml", self.node_text)
        WITNESSES.add(self)

    def evidence(self):
        """For a missed deadline: whether its control loop answers, where its threads are, and the end of its log."""
        if self.process is None:
            return ""
        if self.process.poll() is not None:
            return f"--- gtmd at {self.address} has ended with exit code {self.process.returncode}:\n{self.log_text()[-2000:]}"
        states = threads(self.process.pid)
        try:
            loop = "is stopped by a signal" if " T " in states else f"answers {self.get('/status', timeout=1.0).body[:1500]}"
        except (OSError, http.client.HTTPException) as e:
            loop = f"does not answer: {e!r}"
        return f"--- gtmd {self.process.pid} at {self.address}: its control loop {loop}\nthreads: {states}\n{self.log_text()[-2000:]}"

    def write(self, name, text):
        """Replaces a file of the folder atomically."""
        tmp = self.dir / (name + ".new")
        tmp.write_text(text)
        tmp.replace(self.dir / name)

    def program(self, name):
        return str((self.release or BUILD / "bin") / name)

    def spawn(self, *args):
        with open(self.log, "ab") as log:
            return subprocess.Popen([*self.prefix, self.program("gtmd"), *args], stdin=subprocess.DEVNULL,
                                    stdout=log, stderr=log, cwd=self.dir)

    def run(self, *args):
        """Runs gtmd to its end: (exit code, its output)."""
        done = subprocess.run([self.program("gtmd"), *args], stdin=subprocess.DEVNULL, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, cwd=self.dir, timeout=60, check=False)
        return done.returncode, done.stdout

    def start(self):
        self.process = self.spawn("--config", "node.yaml")
        wait_for(self.ready, "gtmd is ready")
        return self

    def ready(self):
        assert self.process.poll() is None, f"gtmd ended with {self.process.returncode}:\n{self.log_text()}"
        try:
            return self.get("/status").item["state"] == "serving"
        except (OSError, http.client.HTTPException):
            return False

    def log_text(self):
        return self.log.read_text(errors="replace") if self.log.exists() else ""

    def stop(self, signum=signal.SIGTERM):
        """Returns the exit code."""
        if self.process is None:
            return None
        if self.process.poll() is None:
            self.process.send_signal(signum)
        code = self.process.wait(timeout=DEADLINE_S)
        self.process = None
        assert -code not in CRASHES, f"gtmd crashed: signal {-code}\n{self.log_text()[-8000:]}"
        return code

    def close(self):
        try:
            self.stop(signal.SIGKILL)
        finally:
            shutil.rmtree(self.dir, ignore_errors=True)

    # --- API

    def request(self, method, path, body=None, headers=None, timeout=DEADLINE_S):
        con = UnixConnection(self.socket, timeout)
        try:
            if isinstance(body, (dict, list)):
                body = json.dumps(body)
                headers = {"Content-Type": "application/json", **(headers or {})}
            con.request(method, "/api/v1" + path, body=body, headers=headers or {})
            reply = con.getresponse()
            return Reply(reply.status, reply.headers, reply.read().decode())
        finally:
            con.close()

    def get(self, path, **kw):
        return self.request("GET", path, **kw)

    def put(self, path, body, **kw):
        return self.request("PUT", path, body=body, **kw)

    def post(self, path, body=None, **kw):
        return self.request("POST", path, body=body, **kw)

    def metrics(self):
        """Samples by name and labels as they stand in the text."""
        con = http.client.HTTPConnection(self.address, METRICS_PORT, timeout=DEADLINE_S)
        try:
            con.request("GET", "/metrics")
            text = con.getresponse().read().decode()
        finally:
            con.close()
        samples = {}
        for line in text.splitlines():
            if line and not line.startswith("#"):
                name, value = line.rsplit(" ", 1)
                assert name not in samples, f"twice: {name}"
                samples[name] = float(value)
        return samples

    # --- DNS

    def ask(self, name, rtype="A", subnet=None, tcp=False, timeout=5.0):
        """The reply message; subnet "198.51.100.0/24" goes as EDNS Client Subnet."""
        send = dns.query.tcp if tcp else dns.query.udp
        return send(make_query(name, rtype, subnet), self.address, timeout=timeout, port=DNS_PORT)

    def addresses(self, name, rtype="A", subnet=None):
        """The addresses of an answer, as a sorted list. Tests poll this, so equal messages are built and parsed only once."""
        query, wire = repeated_query(name, rtype, subnet)
        with socket.socket(dns.inet.af_for_address(self.address), socket.SOCK_DGRAM) as sock:
            sock.sendto(wire, (self.address, DNS_PORT))
            sock.settimeout(5.0)
            try:
                data, source = sock.recvfrom(65535)
            except TimeoutError:
                raise dns.exception.Timeout from None
        reply = repeated_reply(data)
        assert source[:2] == (self.address, DNS_PORT) and query.is_response(reply), (source, reply)
        return sorted(str(rd) for rrset in reply.answer if rrset.rdtype == query.question[0].rdtype for rd in rrset)


def make_query(name, rtype, subnet):
    net, _, length = (subnet or "").partition("/")
    return dns.message.make_query(name, rtype, use_edns=0, options=[dns.edns.ECSOption(net, int(length))] if subnet else [])


@functools.lru_cache(1024)
def repeated_query(*question):
    query = make_query(*question)
    return query, query.to_wire()


repeated_reply = functools.lru_cache(1024)(dns.message.from_wire)


@contextlib.contextmanager
def managed(node):
    """After the block the node must stop cleanly, because sanitizers report leaks then. A failure shows its log."""
    with contextlib.closing(node):
        try:
            yield node
            assert node.stop() in (None, 0)
        except BaseException:
            print(node.log_text()[-8000:])
            raise


@contextlib.contextmanager
def gtmd(cluster, **kw):
    with managed(Gtmd(cluster, **kw)) as node:
        yield node.start()


class Web:
    """A web server on one address whose behaviour can be changed while it runs: "ok", a status like "503", "hang"
    (accepts, never answers), "garbage", or "stopped" (connections are refused)."""

    def __init__(self, addr, port=WEB_PORT, behaviour="ok"):
        self.addr, self.port = addr, port
        self.behaviour = "stopped"
        self.requests = 0
        self.listener = None
        self.held = []
        self.set(behaviour)

    def set(self, behaviour):
        if behaviour != "stopped" and self.listener is None:
            family = socket.AF_INET6 if ":" in self.addr else socket.AF_INET
            self.listener = socket.socket(family, socket.SOCK_STREAM)
            self.listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            self.listener.bind((self.addr, self.port))
            self.listener.listen(64)
            self.behaviour = behaviour
            threading.Thread(target=self._accept, args=(self.listener,), daemon=True).start()
        self.behaviour = behaviour
        if behaviour == "stopped" and self.listener is not None:
            listener, self.listener = self.listener, None
            with contextlib.suppress(OSError):
                listener.shutdown(socket.SHUT_RDWR)
            listener.close()
            for con in self.held:
                with contextlib.suppress(OSError):
                    con.shutdown(socket.SHUT_RDWR)
                con.close()
            self.held = []

    def close(self):
        self.set("stopped")

    def _accept(self, listener):
        while True:
            try:
                con, _ = listener.accept()
            except OSError:
                return
            self.held.append(con)
            threading.Thread(target=self._serve, args=(con,), daemon=True).start()

    def _serve(self, con):
        try:
            while True:
                data = b""
                while b"\r\n\r\n" not in data:
                    part = con.recv(4096)
                    if not part:
                        return
                    data += part
                self.requests += 1
                behaviour = self.behaviour
                if behaviour == "hang":
                    continue
                if behaviour == "garbage":
                    con.sendall(b"\x00\xff no HTTP at all \r\n\r\n")
                    return
                status = "200" if behaviour == "ok" else behaviour
                con.sendall(f"HTTP/1.1 {status} Word\r\nContent-Length: 2\r\n\r\nok".encode())
        except OSError:
            pass
        finally:
            with contextlib.suppress(OSError):
                con.close()


@contextlib.contextmanager
def webs(*addresses, port=WEB_PORT):
    servers = [Web(a, port) for a in addresses]
    try:
        yield servers
    finally:
        for server in servers:
            server.close()


# A small world that most tests share: three regions, one web server each, one zone.
ZONE = """$TTL 300
@ IN SOA ns1 hostmaster 2026112001 3600 600 86400 60
@ IN NS ns1
ns1 IN A 127.0.0.1
plain IN A 192.0.2.99
text IN TXT "hello; world" second
"""

# A rule that refuses nothing, instead of those that hold by default: for tests that break everything by order.
NO_RULES = "rules: [{name: none, kind: answers_left, min: 0}]\n"


def cluster(all_down="fail_open", extra="", monitor="", addresses=None, regions=("us-east", "eu-west", "ap-south")):
    """cluster.yaml for regions of which the first three have a known place. The monitor has no timeout, so it tolerates a short
    stall: the web servers are threads of the test, and on a busy machine they would otherwise go down by themselves."""
    places = {"us-east": "[38.9, -77.0]", "eu-west": "[53.3, -6.3]", "ap-south": "[1.35, 103.8]"}
    addrs = addresses or [address(11 + i) for i in range(len(regions))]
    lines = ([] if "rules:" in extra else [NO_RULES.rstrip()]) + ["regions:"]
    lines += [f"  - {{name: {r}, location: {places[r]}}}" for r in regions]
    lines += ["monitors:",
              f"  - {{name: web, kind: http, port: {WEB_PORT}, path: /healthz, interval: 200ms, "
              f"fall: 2, rise: 2{monitor}}}",
              "pools:", "  - name: www", "    monitors: [web]",
              "    flap: {half_life: 0s}",  # tests break the same server again and again
              "    endpoints:"]
    lines += [f"      - {{name: www-{r}, region: {r}, addresses: [\"{a}\"]}}" for r, a in zip(regions, addrs)]
    lines += ["policies:",
              f"  - {{name: near, pool: www, steer: nearest, all_down: {all_down}, ttl: 30s}}",
              "  - {name: first, pool: www, steer: failover, order: [" + ", ".join(regions) + "]}",
              "zones:", "  - name: example.com", "    file: example.com.zone", "    names:",
              "      - {name: www, types: [A, AAAA], policy: near}",
              "      - {name: first, types: [A], policy: first, ttl: 5s}"]
    return "\n".join(lines) + "\n" + extra


def health_of(node):
    """{endpoint: health} of pool www."""
    return {e["name"]: e["health"] for e in node.get("/pools/www/endpoints").items}


def problems_of(node):
    """What it says of itself, and what all nodes see alike; not what it heard from others."""
    name = node.get("/status").item["node"]
    return [p for p in node.get("/problems").items if not p.get("nodes") or name in p["nodes"]]


def problem_names(node):
    return sorted(p["name"] for p in problems_of(node))


ACCOUNTS = {"us-east": "prod", "eu-west": "prod", "ap-south": "spare"}


def with_fates(text, etcd=", etcd_members: 1"):
    for region, account in ACCOUNTS.items():
        assert f"{{name: {region}" in text
        text = text.replace(f"{{name: {region}", f"{{name: {region}{etcd}, fate: {{account: {account}}}", 1)
    return text
