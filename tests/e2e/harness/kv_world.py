# SPDX-License-Identifier: Apache-2.0
"""What tests of keys and values share: a group's etcd, a copy, standalone gtmd that know nothing of each other, and the whole
history of an etcd as the judge."""
import base64
import bisect
import contextlib
import http.client
import json
import signal
import sys
import urllib.parse

import gtmctl
from cluster_harness import CLIENT_PORT, REGIONS, Etcd
from etcd_data import b64
from gtmctl import expect
from harness import DEADLINE_S, NO_RULES, Gtmd, address, wait_for

CURSOR, DEAD = b"\xffgtm/cursor", b"\xffgtm/dead/"
CLASSES = ("flags/", "routes/")
COPY_BYTES = 64 << 10  # the most that the copy takes in one request


def config(urls, copies=(), kv="", more=""):
    """A member in each of the three regions, and copies in a fourth."""
    members = [f"{{name: m{i}, region: {REGIONS[i]}, dsn: \"{url}\"}}" for i, url in enumerate(urls)]
    members += [f"{{name: copy{i}, region: sa-east, dsn: \"{url}\", async: true}}" for i, url in enumerate(copies)]
    return (NO_RULES + "regions: [" + ", ".join(f"{{name: {r}}}" for r in (*REGIONS, "sa-east")) + "]\n"
            "pools: [{name: www, endpoints: [" +
            ", ".join(f"{{name: www-{r}, region: {r}, addresses: [192.0.2.{i + 1}]}}" for i, r in enumerate(REGIONS)) + "]}]\n"
            f"groups:\n  - name: app\n    driver: kv\n    mode: {'synchronous' if len(urls) > 1 else 'asynchronous'}\n"
            f"    members: [{', '.join(members)}]\n    kv: {{classes: [{', '.join(CLASSES)}]{kv}}}\n" + more)


class Kv:
    """What is asked of a node."""

    def kv(self, method, key, value=None, match=None, **query):
        path = "/kv/app" + ("/" + urllib.parse.quote(key) if key is not None else "") + "?" + urllib.parse.urlencode(query)
        return self.request(method, path, body=value, headers={"If-Match": f'"{match}"'} if match is not None else None)

    def sure(self, method, key, value=None, **query):
        """The item; asked again while a busy machine makes etcd elect."""
        if method != "GET":
            self.ids = getattr(self, "ids", 0) + 1
            query.setdefault("id", f"{self.dir.name}-{self.ids}")
        return wait_for(lambda: (r := self.kv(method, key, value, **query)).status not in (503, 504) and r, f"{method} {key}").item

    def group(self):
        return self.get("/groups/app").item

    def member(self, name):
        return next(m for m in self.group()["kv"]["members"] if m["name"] == name)

    def problems(self):
        return {p["name"]: p for p in self.get("/problems").items if p["name"].startswith("Kv")}

    def keys(self, **query):
        """All pages; None while it cannot be listed."""
        found, page = {}, {}
        while True:
            reply = self.kv("GET", None, **query, **page)
            if reply.status != 200:
                return None
            found.update((k["key"], k["value"]) for k in reply.item["keys"])
            if not reply.item["next"]:
                return found
            page = {"page": reply.item["next"]}


class Node(Kv, Gtmd):
    def __init__(self, index, region, text):
        super().__init__(text)
        self.name = f"n{index}"
        self.node_text = self.node_text.replace(self.address + ",", address(1 + index) + ",").replace(self.address + ":", address(1 + index) + ":")
        self.address = address(1 + index)
        self.write("node.yaml", self.node_text.replace("name: test-1, region: us-east", f"name: {self.name}, region: {region}"))

    def ctl(self, *args, **kw):
        return gtmctl.run("--socket", str(self.socket), *args, **kw)

    def reload(self, text):
        self.write("cluster.yaml", text)
        expect(self, "reload")

    @contextlib.contextmanager
    def frozen(self):
        self.process.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.process.send_signal(signal.SIGCONT)


@contextlib.contextmanager
def running(*nodes):
    """They must end well: sanitizers report leaks there."""
    try:
        for node in nodes:
            node.start()
        yield nodes
        for node in nodes:
            assert node.stop() in (None, 0), node.log_text()[-4000:]
    finally:
        for node in nodes:
            sys.stdout.write(node.log_text()[-5000:])  # shown when it did not end well
            node.close()


class World:
    def __init__(self, source, copy, nodes):
        self.source, self.copy, self.nodes = source, copy.members[0], nodes
        self.near, self.far = nodes  # beside a member, and beside the copy

    def plain(self, path, body):
        """A client of the group's etcd that knows nothing of gtm; only for what may happen twice."""
        def ask():
            for member in self.source.members:
                with contextlib.suppress(OSError, http.client.HTTPException):
                    if "message" not in (answer := member.post(path, body, timeout=2.0)):
                        return answer
            return None
        return wait_for(ask, f"etcd takes {path}")

    def revision(self):
        return int(self.plain("/v3/kv/range", {"key": b64("x")})["header"]["revision"])

    def txn(self, puts):
        self.plain("/v3/kv/txn", {"success": [{"request_put": {"key": b64(k), "value": b64(v)}} for k, v in puts.items()]})

    def delete_prefix(self, prefix):
        self.plain("/v3/kv/deleterange", {"key": b64(prefix), "range_end": b64(prefix[:-1] + chr(ord(prefix[-1]) + 1))})

    def compact(self, revision):
        def gone():
            member = wait_for(self.source.leader, "a leader")
            with contextlib.suppress(OSError, http.client.HTTPException):
                answer = member.post("/v3/kv/compaction", {"revision": revision})
                return "header" in answer or "compacted" in answer["message"]
        wait_for(gone, "it is compacted")

    def copy_history(self):
        return History().read(self.copy, int(wait_for(self.copy.status, "its status")["header"]["revision"]))

    def cursor(self):
        kvs = self.copy.post("/v3/kv/range", {"key": b64(CURSOR)}, timeout=DEADLINE_S).get("kvs")
        return json.loads(base64.b64decode(kvs[0]["value"])) if kvs else None

    def copied(self):
        """Waits until the copy has all that the group has now."""
        head = self.revision()
        wait_for(lambda: (c := self.cursor()) and all(k["revision"] >= head and not k["held"] for k in c["classes"]),
                 "the copy has caught up", 2 * DEADLINE_S, 0.1)


@contextlib.contextmanager
def world(kv="", far_copy=None):
    """far_copy: the address at which the second node reaches the copy, if another."""
    with Etcd(3, first=111) as source, Etcd(1, first=121, extra=[f"--max-request-bytes={COPY_BYTES}"]) as copy:
        text = config(source.urls, copy.urls, kv)
        with running(Node(0, "us-east", text), Node(1, "sa-east", config(source.urls, [far_copy or copy.urls[0]], kv))) as nodes:
            for node in nodes:
                node.sure("PUT", "hello", "world")
            yield World(source, copy, nodes)


class History:
    """Every change that an etcd has made. Read it on before a compaction."""

    def __init__(self):
        self.changes, self.by_key, self.revision = {}, {}, 1

    def add(self, revision, key, value):
        self.changes.setdefault(revision, {})[key] = value
        self.by_key.setdefault(key, []).append((revision, value))
        self.revision = revision

    def read(self, member, until):
        with contextlib.closing(http.client.HTTPConnection(member.address, CLIENT_PORT, timeout=DEADLINE_S)) as con:
            con.request("POST", "/v3/watch", json.dumps({"create_request": {"key": b64(b"\0"), "range_end": b64(b"\0"),
                                                                            "start_revision": self.revision + 1}}))
            stream = con.getresponse()
            while self.revision < until:
                for event in json.loads(stream.readline())["result"].get("events", ()):
                    kv = event["kv"]
                    self.add(int(kv["mod_revision"]), base64.b64decode(kv["key"]),
                             None if event.get("type") == "DELETE" else base64.b64decode(kv.get("value", "")))
        return self

    def at(self, key, revision):
        """(the key's revision, its value) then; (0, None) when it was absent."""
        versions = self.by_key.get(key, [])
        index = bisect.bisect_right(versions, revision, key=lambda v: v[0])
        return versions[index - 1] if index and versions[index - 1][1] is not None else (0, None)

    def state(self, revision, keys):
        return {key: value for key in keys if (value := self.at(key, revision)[1]) is not None}


def class_of(key):
    return next((i for i, prefix in enumerate(CLASSES) if key.startswith(prefix.encode())), len(CLASSES))


def copy_anomalies(source, copy):
    """At each revision that the copy has ever had, each class is what the source was at the revision that the cursor names, dead
    letters left out; and none goes back."""
    found, reached, judged = [], [0] * (len(CLASSES) + 1), set()
    keys = [[k for k in {*source.by_key, *copy.by_key} if k[0] != 0xff and class_of(k) == c] for c in range(len(reached))]
    for now, changes in sorted(copy.changes.items()):
        if not changes.get(CURSOR):
            found.append(f"revision {now} of the copy has no cursor")
            continue
        for c, position in enumerate(json.loads(changes[CURSOR])["classes"]):
            if position["revision"] < reached[c]:
                found.append(f"revision {now} of the copy: class {c} goes back from {reached[c]} to {position['revision']}")
            reached[c] = position["revision"]
            whole = position["held"] or now
            if not position["revision"] or (c, whole, position["revision"]) in judged:
                continue
            judged.add((c, whole, position["revision"]))
            alive = [k for k in keys[c] if copy.at(DEAD + k[:4001], whole)[1] is None]
            has, had = copy.state(whole, alive), source.state(position["revision"], alive)
            if has != had:
                wrong = sorted(k for k in {*has, *had} if has.get(k) != had.get(k))
                found.append(f"revision {now} of the copy: class {c} is not the source's {position['revision']}: {wrong[:3]}")
    return found
