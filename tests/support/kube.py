#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""A stand-in for Kubernetes' API server, for tests and the demo: enough of its wire format for gtm and kubectl.

    with Kube(folder) as kube:
        kube.deployment("prod", "www", replicas=4)
        kube.hpa("prod", "www", 2, 20)
        node_file["kubernetes"] = kube.section()
        kube.floor("prod", "www"), kube.ready("prod", "www")

As a program it serves one deployment until it is told to end, and prints its address: kube.py --help.
It has no watches and no OpenAPI (kubectl wants --validate=false), and takes a strategic merge patch as a merge patch.
It uses the processor only while it is asked. tests/e2e/providers/test_kubernetes.py holds it against the real server.
"""
import argparse
import base64
import contextlib
import dataclasses
import http.server
import json
import os
import pathlib
import secrets
import signal
import socket
import socketserver
import ssl
import subprocess
import threading
import time
import urllib.parse
from collections.abc import Callable, Iterator
from typing import Any

from kube_store import BUFFERS, HPAS, RESOURCES, SCALED, WORKLOADS, Json, Key, Refusal, Store, full_name, merged, parsed

VERBS = {"GET": "get", "POST": "create", "PUT": "update", "PATCH": "patch", "DELETE": "delete"}
REASONS = {409: "Conflict", 410: "Expired", 429: "TooManyRequests", 403: "Forbidden", 503: "ServiceUnavailable"}
ALL = [{"apiGroups": ["*"], "resources": ["*"], "verbs": ["*"]}]
NO_PATH = "the server could not find the requested resource"


def workload(name: str, replicas: int, kind: str = "Deployment", resources: Json | None = None) -> Json:
    container = {"name": name, "image": "example.com/www", "resources": resources or {}}
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name}, "spec": {
        "replicas": replicas, "selector": {"matchLabels": {"app": name}},
        **({"podManagementPolicy": "Parallel"} if kind == "StatefulSet" else {}),
        "template": {"metadata": {"labels": {"app": name}}, "spec": {"containers": [container]}}}}


def autoscaler(name: str, least: int, most: int, target: str = "", kind: str = "Deployment") -> Json:
    return {"apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler", "metadata": {"name": name}, "spec": {
        "scaleTargetRef": {"apiVersion": "apps/v1", "kind": kind, "name": target or name}, "minReplicas": least, "maxReplicas": most}}


def scaled_object(name: str, least: int, most: int) -> Json:
    return {"apiVersion": "keda.sh/v1alpha1", "kind": "ScaledObject", "metadata": {"name": name}, "spec": {
        "scaleTargetRef": {"name": name}, "minReplicaCount": least, "maxReplicaCount": most}}


def resource_of(obj: Json) -> str:
    return next(name for name, resource in RESOURCES.items() if resource.kind == obj["kind"])


def make_certificate(folder: pathlib.Path, name: str, *more: str) -> tuple[str, str]:
    cert, key = str(folder / f"{name}.pem"), str(folder / f"{name}.key")
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "30",
                    "-subj", f"/CN={name}", "-out", cert, "-keyout", key, *more], check=True, capture_output=True)
    return cert, key


class Access:
    """How a server is reached: its address, and files in a folder. `ca` is its certificate, and signs those of clients."""

    def __init__(self, folder: str | os.PathLike[str], host: str) -> None:
        self.dir, self.host, self.url = pathlib.Path(folder), host, ""
        self.dir.mkdir(parents=True, exist_ok=True)
        self.ca, self.ca_key = make_certificate(self.dir, "ca", "-addext", f"subjectAltName=IP:{host}")
        self.admin_token = secrets.token_hex(16)
        self.token = self.write("admin.token", self.admin_token + "\n")
        self.kubeconfig = str(self.dir / "kubeconfig")

    def write(self, name: str, text: str) -> str:
        (self.dir / name).write_text(text)
        return str(self.dir / name)

    def listens(self, port: int) -> None:
        self.url = f"https://{self.host}:{port}"
        self.write("kubeconfig", json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "gtm",
            "clusters": [{"name": "gtm", "cluster": {"server": self.url, "certificate-authority": self.ca}}],
            "users": [{"name": "gtm", "user": {"token": self.admin_token}}],
            "contexts": [{"name": "gtm", "context": {"cluster": "gtm", "user": "gtm"}}]}))

    def certificate(self, user: str) -> tuple[str, str]:
        return make_certificate(self.dir, user, "-CA", self.ca, "-CAkey", self.ca_key, "-addext", "basicConstraints=CA:FALSE")

    def section(self, token: str = "") -> Json:
        """`kubernetes` of a node file."""
        return {"url": self.url, "ca": self.ca, "token": {"file": token or self.token}}

    def provider(self, token: str = "") -> Json:
        """The same for `provider.in.REGION` of a fleet."""
        return {**self.section(token), "ca": {"file": self.ca}}

    def kubectl(self, *args: str, stdin: str = "", program: str = "kubectl") -> subprocess.CompletedProcess[str]:
        """As the administrator, with nothing of the caller's own configuration."""
        return subprocess.run([program, "--kubeconfig", self.kubeconfig, "--cache-dir", str(self.dir / "cache"), *args], input=stdin,
                              env={"PATH": os.environ["PATH"], "HOME": str(self.dir)}, text=True, capture_output=True, timeout=120, check=False)


@dataclasses.dataclass
class Fault:
    status: int
    times: int
    method: str
    path: str
    retry_after: int
    body: bytes | None
    before: Callable[[], object] | None


@dataclasses.dataclass
class Request:
    method: str
    path: str
    query: dict[str, str]
    user: str
    content_type: str
    manager: str
    body: bytes


class Kube(Access):
    def __init__(self, folder: str | os.PathLike[str], host: str = "127.0.0.1", port: int = 0, keda: bool = False, buffers: bool = False,
                 hpa_delay_s: float = 0, start_delay_s: float = 0) -> None:
        super().__init__(folder, host)
        self.store, self.lock = Store(), threading.RLock()
        self.store.hpa_delay_s, self.store.start_delay_s = hpa_delay_s, start_delay_s
        self.served = {name for name in RESOURCES if {SCALED: keda, BUFFERS: buffers}.get(name, True)}
        self.tokens = {self.admin_token: "admin"}
        self.rights: dict[str, tuple[str, list[Json]]] = {"admin": ("", ALL)}  # by user: namespace ("" = all), rules of a Role
        self.faults: list[Fault] = []
        self.requests: list[Request] = []  # the last thousand
        self.port = port
        self.server: Server | None = None

    def start(self) -> "Kube":
        """Also after stop(): on the same port, with the same objects."""
        self.server = Server(self)
        self.port = self.server.server_address[1]
        self.listens(self.port)
        threading.Thread(target=self.server.run, daemon=True).start()
        return self

    def stop(self) -> None:
        if self.server:
            self.server.end()
        self.server = None

    def __enter__(self) -> "Kube":
        return self.start()

    def __exit__(self, *_: object) -> None:
        self.stop()

    # --- for who runs it; any thread ---

    @contextlib.contextmanager
    def settled(self) -> Iterator[Store]:
        with self.lock:
            self.store.settle()
            yield self.store
            self.store.settle()

    def add(self, namespace: str, obj: Json, manager: str = "kubectl-create") -> None:
        with self.settled() as store:
            store.put((resource_of(obj), namespace, obj["metadata"]["name"]), obj, manager)

    def deployment(self, namespace: str, name: str, replicas: int) -> None:
        """Its pods are ready at once."""
        with self.lock:
            self.store.pods["deployments", namespace, name] = [0.0] * replicas
            self.add(namespace, workload(name, replicas))

    def hpa(self, namespace: str, name: str, least: int, most: int) -> None:
        """For the deployment of that name. Its metrics ask for the replicas that there are, until wish() says otherwise."""
        self.wish(namespace, name, self.get("deployments", namespace, name)["spec"]["replicas"])
        self.add(namespace, autoscaler(name, least, most))

    def wish(self, namespace: str, name: str, replicas: int) -> None:
        """What the metrics of the workload's HPA ask for."""
        with self.settled() as store:
            store.wishes[namespace, name] = replicas
            store.changed.update({key: time.monotonic() for key in store.keys(HPAS, namespace)})

    def get(self, resource: str, namespace: str, name: str) -> Json:
        with self.settled() as store:
            return store.get((resource, namespace, name))

    def patch(self, resource: str, namespace: str, name: str, patch: Json, manager: str = "kubectl-patch") -> None:
        with self.settled() as store:
            store.patch((resource, namespace, name), patch, manager)

    def floor(self, namespace: str, name: str) -> int:
        return int(self.get(HPAS, namespace, name)["spec"]["minReplicas"])

    def ready(self, namespace: str, name: str) -> int:
        return int(self.get("deployments", namespace, name)["status"].get("readyReplicas", 0))

    def user(self, name: str, namespace: str, rules: list[Json]) -> str:
        """Somebody with a Role; returns the file with the token."""
        token = secrets.token_hex(16)
        self.tokens[token], self.rights[name] = name, (namespace, rules)
        return self.write(f"{name}.token", token + "\n")

    def fail(self, status: int, times: int = 1, method: str = "", path: str = "", retry_after: int = 0, body: bytes | None = None,
             before: Callable[[], object] | None = None) -> None:
        """The next requests with this method, and this in their path or query, get that answer. With status 0 they are
        served, after `before` has run."""
        with self.lock:
            self.faults.append(Fault(status, times, method, path, retry_after, body, before))

    def writes(self) -> list[Request]:
        with self.lock:
            return [r for r in self.requests if r.method != "GET" and "dryRun" not in r.query]

    # --- the API ---

    def answer(self, request: Request, target: str) -> tuple[int, Json | bytes]:
        with self.lock:
            self.requests[:] = [*self.requests[-999:], request]
            fault = next((f for f in self.faults if f.times and f.method in ("", request.method) and f.path in target), None)
            if fault:
                fault.times -= 1
        if fault and fault.before:
            fault.before()
        if fault and fault.body is not None:
            return fault.status, fault.body
        if fault and fault.status:
            raise Refusal(fault.status, REASONS.get(fault.status, "InternalError"), "try again later", fault.retry_after)
        if not request.user:
            raise Refusal(401, "Unauthorized", "Unauthorized")
        parts = request.path.strip("/").split("/")
        rest = parts[2:] if parts[0] == "api" else parts[3:]
        api = "/".join(parts[1:len(parts) - len(rest)])
        if len(rest) < 3 or rest[0] != "namespaces":
            return 200, self.discovery(parts, api, rest)
        namespace, resource, name, sub = (*rest[1:], "", "")[:4]
        self.authorise(request, api.rpartition("/")[0], namespace, resource, name, sub)
        if resource not in self.served or RESOURCES[resource].api != api or (sub and (sub != "scale" or resource not in WORKLOADS)):
            raise Refusal(404, "NotFound", NO_PATH)
        with self.settled():
            return self.serve(request, (resource, namespace, name), sub)

    def authorise(self, request: Request, group: str, namespace: str, resource: str, name: str, sub: str) -> None:
        verb = "list" if request.method == "GET" and not name else VERBS[request.method]
        asked = {"apiGroups": group, "resources": f"{resource}/{sub}".rstrip("/"), "verbs": verb}
        own, rules = self.rights.get(request.user, ("", []))
        if own in ("", namespace) and any(all({"*", value} & set(rule[part]) for part, value in asked.items()) and
                                          name in rule.get("resourceNames", [name]) for rule in rules):
            return
        what = f"{resource}.{group}".rstrip(".") + (f' "{name}"' if name else "")
        raise Refusal(403, "Forbidden", f'{what} is forbidden: User "{request.user}" cannot {verb} resource "{asked["resources"]}" in API group '
                      f'"{group}" in the namespace "{namespace}"')

    def discovery(self, parts: list[str], api: str, rest: list[str]) -> Json:
        served = {name: RESOURCES[name] for name in sorted(self.served)}
        if parts == ["version"]:
            return {"major": "1", "minor": "30", "gitVersion": "v1.30.0"}
        if parts == ["api"]:
            return {"kind": "APIVersions", "versions": ["v1"]}
        if parts == ["apis"]:
            groups = {r.group: {"groupVersion": r.api, "version": r.version} for r in served.values() if r.group}
            return {"kind": "APIGroupList", "apiVersion": "v1",
                    "groups": [{"name": name, "versions": [version], "preferredVersion": version} for name, version in groups.items()]}
        if api == "v1" and len(rest) == 2 and rest[0] == "namespaces":
            return {"kind": "Namespace", "apiVersion": "v1", "metadata": {"name": rest[1]}}
        found = [{"name": name, "singularName": r.kind.lower(), "namespaced": True, "kind": r.kind, "shortNames": [r.short],
                  "verbs": [*VERBS.values(), "list"]} for name, r in served.items() if r.api == api]
        found += [{"name": f"{name}/scale", "singularName": "", "namespaced": True, "group": "autoscaling", "version": "v1", "kind": "Scale",
                   "verbs": ["get", "patch", "update"]} for name in WORKLOADS if served[name].api == api]
        if not found or rest:
            raise Refusal(404, "NotFound", NO_PATH)
        return {"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": api, "resources": found}

    def page(self, request: Request, resource: str, namespace: str) -> Json:
        after = base64.b64decode(request.query.get("continue", "")).decode().removeprefix(">>>")
        name = request.query.get("fieldSelector", "").removeprefix("metadata.name=")
        keys = [key for key in self.store.keys(resource, namespace) if key[2] > after and name in ("", key[2])]
        shown = keys[:int(request.query.get("limit", 0)) or None]
        meta = {"resourceVersion": str(self.store.version)}
        if len(shown) < len(keys):  # with characters that a query has to escape
            meta["continue"] = base64.b64encode(f">>>{shown[-1][2]}".encode()).decode()
        bare = {} if RESOURCES[resource].custom else {"kind": None, "apiVersion": None}
        return {"kind": RESOURCES[resource].kind + "List", "apiVersion": RESOURCES[resource].api, "metadata": meta,
                "items": [merged(self.store.objects[key], bare) for key in shown]}

    def serve(self, request: Request, key: Key, sub: str) -> tuple[int, Json]:
        store, dry = self.store, "dryRun" in request.query
        if request.method == "GET" and not key[2]:
            return 200, self.page(request, key[0], key[1])
        if request.method == "GET":
            return 200, store.scale(store.get(key)) if sub else store.get(key)
        if request.method == "DELETE":
            store.get(key) if dry else store.delete(key)
            return 200, {"kind": "Status", "apiVersion": "v1", "status": "Success"}
        body = parsed(request.body)
        if request.method == "POST":
            key = (key[0], key[1], body.get("metadata", {}).get("name", ""))
            if key in store.objects:
                raise Refusal(409, "AlreadyExists", f'{full_name(key[0])} "{key[2]}" already exists')
            return 201, store.put(key, body, request.manager, dry=dry)
        kinds = ["merge-patch+json", "apply-patch+yaml"] + ["strategic-merge-patch+json"] * (not RESOURCES[key[0]].custom)
        if request.method == "PATCH" and request.content_type.removeprefix("application/") not in kinds:
            raise Refusal(415, "UnsupportedMediaType", "the body of the request was in an unknown format")
        if sub:
            scale = merged(store.scale(store.get(key)), body)
            patch = {"metadata": {"resourceVersion": scale["metadata"]["resourceVersion"]}, "spec": {"replicas": scale["spec"].get("replicas", 0)}}
            return 200, store.scale(store.patch(key, patch, request.manager, sub, dry))
        if request.method == "PUT":
            store.get(key)
            return 200, store.put(key, body, request.manager, dry=dry)
        if "apply" in request.content_type:
            return 200, store.apply(key, body, request.manager, request.query.get("force") == "true", dry)
        return 200, store.patch(key, body, request.manager, dry=dry)


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: "Server"

    def body(self) -> bytes:
        if self.headers.get("Transfer-Encoding") != "chunked":
            return self.rfile.read(int(self.headers.get("Content-Length", 0)))
        body = b""
        while size := int(self.rfile.readline(), 16):
            body += self.rfile.read(size + 2)[:-2]
        self.rfile.readline()
        return body

    def respond(self) -> None:
        kube, url, retry_after = self.server.kube, urllib.parse.urlsplit(self.path), 0
        query = dict(urllib.parse.parse_qsl(url.query))
        names = [value for part in (self.connection.getpeercert() or {}).get("subject", ()) for _, value in part]
        user = names[0] if names else kube.tokens.get(self.headers.get("Authorization", "").removeprefix("Bearer "), "")
        manager = query.get("fieldManager") or self.headers.get("User-Agent", "unknown").split("/")[0]
        try:
            status, body = kube.answer(Request(self.command, url.path, query, user, self.headers.get("Content-Type", ""), manager, self.body()),
                                       self.path)
        except Refusal as refusal:
            status, body, retry_after = refusal.code, refusal.body, refusal.retry_after
        data = body if isinstance(body, bytes) else json.dumps(body).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(data)))
        if retry_after:
            self.send_header("Retry-After", str(retry_after))
        self.end_headers()
        self.wfile.write(data)

    do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = respond

    def log_message(self, *_: Any) -> None:
        pass


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = daemon_threads = True
    request_queue_size = 64

    def __init__(self, kube: Kube) -> None:
        super().__init__((kube.host, kube.port), Handler)
        self.kube, self.ended = kube, False
        self.open: set[socket.socket] = set()
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.tls.load_cert_chain(kube.ca, kube.ca_key)
        self.tls.load_verify_locations(kube.ca)
        self.tls.verify_mode = ssl.CERT_OPTIONAL

    def run(self) -> None:
        with contextlib.suppress(OSError):  # end() has shut the socket
            while True:
                self.process_request(*self.socket.accept())

    def finish_request(self, request: Any, client_address: Any) -> None:
        with contextlib.suppress(OSError), self.tls.wrap_socket(request, server_side=True) as connection:
            self.open.add(connection)
            try:
                if not self.ended:
                    Handler(connection, client_address, self)
            finally:
                self.open.discard(connection)

    def end(self) -> None:
        self.ended = True
        for sock in [self.socket, *self.open]:
            with contextlib.suppress(OSError):
                socket.socket.shutdown(sock, socket.SHUT_RDWR)
        self.socket.close()


def main() -> None:
    parser = argparse.ArgumentParser(description="A stand-in for Kubernetes' API server, with one deployment.")
    parser.add_argument("folder", help="gets ca.pem, admin.token and kubeconfig")
    parser.add_argument("--listen", default="127.0.0.1:0", metavar="ADDRESS:PORT")
    parser.add_argument("--deployment", default="prod/www", metavar="NAMESPACE/NAME")
    parser.add_argument("--replicas", type=int, default=2)
    parser.add_argument("--hpa", type=int, nargs=2, metavar=("MIN", "MAX"))
    parser.add_argument("--hpa-delay", type=float, default=0, metavar="SECONDS", help="from a new floor to the HPA's pass")
    parser.add_argument("--start-delay", type=float, default=0, metavar="SECONDS", help="from a new pod to a ready one")
    parser.add_argument("--keda", action="store_true", help="serve ScaledObjects")
    parser.add_argument("--buffers", action="store_true", help="serve CapacityBuffers")
    args = parser.parse_args()
    host, _, port = args.listen.rpartition(":")
    namespace, _, name = args.deployment.partition("/")
    ends = {signal.SIGINT, signal.SIGTERM}
    signal.pthread_sigmask(signal.SIG_BLOCK, ends)
    with Kube(args.folder, host, int(port), args.keda, args.buffers, args.hpa_delay, args.start_delay) as kube:
        kube.deployment(namespace, name, args.replicas)
        if args.hpa:
            kube.hpa(namespace, name, *args.hpa)
        print(kube.url, flush=True)
        signal.sigwait(ends)


if __name__ == "__main__":
    main()
