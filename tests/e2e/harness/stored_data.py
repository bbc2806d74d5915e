# SPDX-License-Identifier: Apache-2.0
"""What each release has stored, as tests/support/releases/record saves it and as tests open it. Its README has the layout."""
import base64
import collections
import contextlib
import hashlib
import json
import os
import pathlib
import shutil
import socket
import tempfile
import threading
import time

import dns.rcode

import clocks
import harness
from cluster_harness import Etcd, Node
from etcd_data import b64
from harness import ROOT, address, wait_for, webs
from prometheus import serving

FOLDER = ROOT / "tests" / "support" / "releases"
NETWORK = "127.9.0"  # Revisions are known by their hashes, so the addresses in them cannot change.
US, EU, AP, HOOKS, DATABASE = (f"{NETWORK}.{n}" for n in (11, 12, 13, 21, 22))
HOOKS_PORT = 8090
DATABASE_PORTS = {"postgresql": 5432, "redis": 6379}
NODE = "gtm-us-east"
ETCDS = {"etcd": 101, "kv": 111}  # the last number of each one's address


@contextlib.contextmanager
def fixed_network():
    """Has address() give the recorded addresses. Other test runs on this machine wait for them meanwhile."""
    def lock():
        with contextlib.suppress(OSError):
            return socket.create_server((f"{NETWORK}.254", HOOKS_PORT))
        return None
    with wait_for(lock, f"no other test uses {NETWORK}.0/24", 300, every_s=0.2):
        harness.fixed_network = NETWORK
        try:
            yield
        finally:
            harness.fixed_network = None


class Outside(contextlib.ExitStack):
    """The servers that the configuration names. The web server of ap-south is dead, and the databases only count connections."""

    def __init__(self):
        super().__init__()
        self.posted, self.connections, self.floors = collections.defaultdict(list), collections.Counter(), {}
        self.enter_context(webs(US, EU))
        self.enter_context(serving((HOOKS, HOOKS_PORT), self.answer))
        for kind, port in DATABASE_PORTS.items():
            listener = self.enter_context(socket.create_server((DATABASE, port)))
            self.callback(listener.shutdown, socket.SHUT_RDWR)
            threading.Thread(target=self.count, args=(listener, kind), daemon=True).start()

    def answer(self, request):
        body = json.loads(request.rfile.read(int(request.headers["Content-Length"])))
        self.posted[request.path].append(body)
        if request.path != "/scale":
            return 200, b"{}"
        if body["call"] == "order":
            self.floors[body["region"]] = body["floor"]
        floor = self.floors.get(body["region"], 2)
        return 200, json.dumps({"floor": floor, "ready": floor}).encode()

    def count(self, listener, kind):
        with contextlib.suppress(OSError):
            while True:
                listener.accept()[0].close()
                self.connections[kind] += 1


# --- etcd


def fixed_etcd(name):
    """The address and the token give it the same cluster id each time. A node refuses an etcd with another one."""
    return Etcd(1, extra=("--initial-cluster-token", "stored"), first=ETCDS[name])


def post(etcd, verb, body):
    reply = etcd.members[0].post(f"/v3/kv/{verb}", body, timeout=25)
    assert "header" in reply, reply
    return reply


def as_field(name, encoded):
    try:
        return {name: base64.b64decode(encoded).decode()}
    except UnicodeDecodeError:
        return {name + "_base64": encoded}


def save_etcd(etcd, path):
    reply = post(etcd, "range", {"key": b64("\0"), "range_end": b64("\0")})
    lines = [{"revision": int(reply["header"]["revision"])}]
    lines += [{**as_field("key", kv["key"]), "created": int(kv["create_revision"]), "modified": int(kv["mod_revision"]),
               **as_field("value", kv.get("value", ""))} for kv in reply.get("kvs", ()) if "lease" not in kv]
    path.write_text("".join(json.dumps(line, ensure_ascii=False) + "\n" for line in lines), encoding="utf-8")


def load_etcd(etcd, path):
    """Into an empty one. Each key gets its recorded revisions, which the node's copy and some documents refer to."""
    head, *entries = map(json.loads, path.read_bytes().splitlines())
    puts, filler = collections.defaultdict(list), {"key": b64("filler")}
    for entry in entries:
        put = {name: entry.get(name + "_base64") or b64(entry[name]) for name in ("key", "value")}
        for revision in {entry["created"], entry["modified"]}:
            puts[revision].append({"request_put": put})
    for revision in range(2, head["revision"] + 1):
        assert post(etcd, "txn", {"success": puts[revision] or [{"request_put": filler}]})["header"]["revision"] == str(revision)
    post(etcd, "deleterange", filler)


# --- what a node says


def answer(node, question):
    """The response code and the records. It asks several times, so that answers that vary by chance show."""
    name, rtype, *subnet = question.split()
    replies = [node.ask(name, rtype, *subnet, tcp=rtype == "DNSKEY") for _ in range(5)]
    return [*sorted({dns.rcode.to_text(reply.rcode()) for reply in replies}),
            *sorted({f"{rrset.ttl} {record}" for reply in replies for rrset in reply.answer for record in rrset})]


def api(node, path):
    reply = node.get(path)
    return reply.json.get("item", reply.json.get("items")) if reply.status == 200 else f"{reply.status} {reply.body}"


def ctl(node, *args):
    """The output of a command that must succeed."""
    ran = node.ctl(*map(str, args), steps=True)
    assert ran.code == 0, f"gtmctl {args}: exit {ran.code}\n{ran.out}{ran.err}"
    return ran.out


def audit_chain(node):
    """An entry's hash covers all of it, and the entries before it."""
    lines = map(json.loads, ctl(node, "audit", "export").splitlines())
    return [f"{entry['seq']} {entry['verb']} {entry['hash']}" for entry in lines if "verb" in entry]


def exported(node, revision):
    """The hash of each file of a revision."""
    with tempfile.TemporaryDirectory() as folder:
        ctl(node, "export", "--rev", revision, "-d", folder, "--yes")
        return {path.name: hashlib.sha256(path.read_bytes()).hexdigest() for path in sorted(pathlib.Path(folder).iterdir())}


def narrowed(found, expected):
    """`found` without the members that `expected` lacks, at every depth: later releases may add some."""
    if isinstance(found, dict) and isinstance(expected, dict):
        return {key: narrowed(found[key], expected[key]) for key in expected if key in found}
    if isinstance(found, list) and isinstance(expected, list) and len(found) == len(expected):
        return list(map(narrowed, found, expected))
    return found


# --- opening it


def releases():
    return sorted(path.parent.parent.name for path in FOLDER.glob("*/cluster/expected.json"))


class Opened(contextlib.ExitStack):
    """This build's gtmd on a copy of a fixture. Its clock is set back to a minute after the recording, so nothing ever expires.
    empty: etcd and data_dir have lost their contents."""

    def __init__(self, release, kind, empty=False):
        super().__init__()
        self.source, self.clustered, self.empty = FOLDER / release / kind, kind == "cluster", empty
        self.expected = json.loads((self.source / "expected.json").read_text(encoding="utf-8"))
        self.ahead_s = self.expected["recorded"] + 60 - time.time()
        self.etcds, self.outside, self.node = {}, None, None

    def __enter__(self):
        with contextlib.ExitStack() as stack:
            stack.enter_context(fixed_network())
            self.outside = stack.enter_context(Outside())
            for name in ETCDS:
                if (self.source / f"{name}.jsonl").exists():
                    self.etcds[name] = stack.enter_context(fixed_etcd(name))
                    if not self.empty:
                        load_etcd(self.etcds[name], self.source / f"{name}.jsonl")
            self.node = stack.enter_context(harness.managed(Node(address(1), NODE, "us-east", [])))
            self.copy_files()
            clocks.set_clock(clocks.own_clock(self.node), self.ahead_s)
            self.push(stack.pop_all())
        return self

    def copy_files(self):
        """git keeps neither the modes nor the times of files."""
        shutil.copytree(self.source / "node", self.node.dir, symlinks=True, dirs_exist_ok=True,
                        ignore=shutil.ignore_patterns("data") if self.empty else None)
        for path in (self.node.dir, *self.node.dir.rglob("*")):
            path.chmod(0o700 if path.is_dir() else 0o600)
            os.utime(path, (self.expected["recorded"],) * 2)

    def now(self):
        return time.time() + self.ahead_s

    def skip_to_next_minute(self):
        self.ahead_s += 60 - self.now() % 60
        clocks.set_clock(self.node, self.ahead_s)
