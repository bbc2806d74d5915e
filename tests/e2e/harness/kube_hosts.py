# SPDX-License-Identifier: Apache-2.0
"""Hosts for a real Kubernetes control plane: network namespaces, each with a real kube-proxy. Played here, from the objects in
the API server, are the kubelets, cert-manager and the cloud's load balancer. The image is this machine's /usr with the build.

The caller's namespace is the world: 10.90.0.1. Host N is 10.90.N.2, and its pods are in 10.91.N.0/24."""
import base64
import collections
import contextlib
import datetime
import http.client
import itertools
import os
import pathlib
import re
import shutil
import signal
import subprocess
import threading
import time

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from harness import BUILD
from container import Container, Network, ip

WORLD = "10.90.0.1"
CONTROLLERS = "statefulset,endpointslice,disruption,persistentvolume-binder"
CERTIFICATES = "/apis/cert-manager.io/v1/certificates"
numbers = itertools.count(2)


def answers_ok(host, port, path, timeout_s):
    with contextlib.closing(http.client.HTTPConnection(host, port, timeout=timeout_s)) as connection:
        with contextlib.suppress(OSError, http.client.HTTPException):
            connection.request("GET", path)
            return connection.getresponse().status == 200
    return False


class Loop(threading.Thread):
    """Calls step() again and again until close(), which raises what went wrong."""

    def __init__(self, every_s):
        super().__init__(daemon=True)
        self.every_s, self.ended, self.error = every_s, threading.Event(), None

    def run(self):
        try:
            while not self.ended.wait(self.every_s):
                self.step()
        except Exception as error:
            self.error = error

    def check(self):
        if self.error:
            raise self.error

    def close(self):
        self.ended.set()
        self.join()
        self.check()


def issue(certs, spec):
    """The files that cert-manager makes of a Certificate's spec. Its issuer is the host CA, as in the guide."""
    ca = x509.load_pem_x509_certificate((certs.dir / "etcd-trust.pem").read_bytes())
    key = ec.generate_private_key(ec.SECP256R1()) if spec.get("privateKey", {}).get("algorithm") == "ECDSA" else rsa.generate_private_key(65537, 2048)
    parts = {"organizations": NameOID.ORGANIZATION_NAME, "organizationalUnits": NameOID.ORGANIZATIONAL_UNIT_NAME}
    subject = [x509.NameAttribute(parts[part], value) for part, values in spec.get("subject", {}).items() for value in values]
    usages = {"server auth": ExtendedKeyUsageOID.SERVER_AUTH, "client auth": ExtendedKeyUsageOID.CLIENT_AUTH}
    names = [*map(x509.UniformResourceIdentifier, spec["uris"]), *map(x509.DNSName, spec["dnsNames"])]
    now = datetime.datetime.utcnow()
    cert = (x509.CertificateBuilder(ca.subject, x509.Name(subject), key.public_key(), x509.random_serial_number(), now,
                                    now + datetime.timedelta(days=90))
            .add_extension(x509.SubjectAlternativeName(names), critical=not subject)
            .add_extension(x509.ExtendedKeyUsage([usages[u] for u in spec["usages"] if u in usages]), critical=False)
            .sign(serialization.load_pem_private_key((certs.dir / "ca.key").read_bytes(), None), hashes.SHA256()))
    pem = serialization.Encoding.PEM
    return {"ca.crt": pathlib.Path(certs.ca).read_bytes(), "tls.crt": cert.public_bytes(pem) + ca.public_bytes(pem),
            "tls.key": key.private_bytes(pem, serialization.PrivateFormat.TraditionalOpenSSL, serialization.NoEncryption())}


class Host:
    def __init__(self, kube, number):
        self.number, self.name, self.address = number, f"host-{number}", f"10.90.{number}.2"
        self.network = Network()
        ip(f"link add h{number} type veth peer name eth0 netns {self.network.pid}")
        ip(f"addr add 10.90.{number}.1/24 dev h{number}")
        ip(f"link set h{number} up")
        ip(f"route add 10.91.{number}.0/24 via {self.address}")
        self.network.run(f"ip addr add {self.address}/24 dev eth0; ip link set eth0 up; ip route add default via 10.90.{number}.1; "
                         f"ip link add pods type bridge; ip addr add 10.91.{number}.1/24 dev pods; ip link set pods up")
        self.network.sysctl("net.ipv4.ip_forward", "1")
        room = {"cpu": "4", "memory": "8Gi", "pods": "10"}
        kube.must("POST", "/api/v1/nodes", {
            "metadata": {"name": self.name, "labels": {"kubernetes.io/hostname": self.name}},
            "status": {"capacity": room, "addresses": [{"type": "InternalIP", "address": self.address}]}})
        kube.must("PATCH", f"/api/v1/nodes/{self.name}", {"spec": {"taints": None}})
        with open(kube.dir / f"{self.name}.log", "wb") as log:  # the zeros: it sets nothing of the machine's
            self.proxy = subprocess.Popen([
                *self.network.prefix, "kube-proxy", f"--kubeconfig={kube.kubeconfig}", f"--hostname-override={self.name}", "--proxy-mode=nftables",
                "--conntrack-max-per-core=0", "--conntrack-tcp-timeout-established=0", "--conntrack-tcp-timeout-close-wait=0",
                "--oom-score-adj=0"], env={"PATH": os.environ["PATH"]}, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def plug(self, network):
        """A pod's network; returns its address."""
        last = next(numbers)
        self.network.run(f"ip link add p{last} type veth peer name eth0 netns {network.pid}; ip link set p{last} master pods up")
        network.run(f"ip addr add 10.91.{self.number}.{last}/24 dev eth0; ip link set eth0 up; ip route add default via 10.91.{self.number}.1")
        return f"10.91.{self.number}.{last}"

    def close(self):
        self.proxy.kill()
        self.proxy.wait()
        self.network.close()


class Pod(Loop):
    """What a kubelet does for a pod's first container. `spec` is the newest object; `exit_code` is set when the pod is gone."""

    def __init__(self, kubelets, spec):
        super().__init__(0.1)
        self.kubelets, self.kube, self.spec = kubelets, kubelets.kube, spec
        self.name, self.namespace = spec["metadata"]["name"], spec["metadata"]["namespace"]
        self.path = self.kube.path("pods", self.namespace, self.name)
        self.host = kubelets.hosts[spec["spec"]["nodeName"]]
        self.dir = self.kube.dir / spec["metadata"]["uid"]
        self.container, self.security = spec["spec"]["containers"][0], spec["spec"]["securityContext"]
        self.network, self.box, self.address, self.exit_code, self.kill_at = Network(), None, None, None, None
        self.started, self.ready, self.due, self.failures = False, False, collections.Counter(), collections.Counter()

    def field(self, ref):
        annotation = re.fullmatch(r"metadata.annotations\['(.*)'\]", ref["fieldPath"])
        if annotation:
            return self.spec["metadata"]["annotations"][annotation[1]]
        return {"metadata.name": self.name, "status.podIP": self.address}[ref["fieldPath"]]

    def secret(self, name):
        return {key: base64.b64decode(value) for key, value in self.kube.read("secrets", self.namespace, name)["data"].items()}

    def files(self, kind, source):
        if kind == "downwardAPI":
            return {item["path"]: self.field(item["fieldRef"]).encode() for item in source["items"]}
        if kind == "configMap":
            return {key: text.encode() for key, text in self.kube.read("configmaps", self.namespace, source["name"])["data"].items()}
        if kind == "secret":
            return self.secret(source["secretName"])
        if kind == "projected":
            return {item["path"]: self.secret(one["secret"]["name"])[item["key"]] for one in source["sources"] for item in one["secret"]["items"]}
        said = {key.split("/")[1]: value.replace("${POD_NAME}", self.name).split(",") for key, value in source["volumeAttributes"].items()}
        return issue(self.kubelets.certs, {"uris": said["uri-sans"], "dnsNames": said["dns-names"], "usages": said["key-usages"]})

    def volume(self, volume):
        """Root's, and open to fsGroup; files stand behind the link ..data, which is turned when this is called again."""
        (kind, source), = ((key, value) for key, value in volume.items() if key != "name")
        folder = self.kube.dir / f"{self.namespace}-{source['claimName']}" if kind == "persistentVolumeClaim" else self.dir / volume["name"]
        folder.mkdir(parents=True, exist_ok=True)
        os.chown(folder, 0, self.security["fsGroup"])
        folder.chmod(0o2775)
        if kind not in ("persistentVolumeClaim", "emptyDir"):
            version = f"..{time.monotonic_ns()}"
            for name, content in self.files(kind, source).items():
                path, top = folder / version / name, name.split("/")[0]
                path.parent.mkdir(parents=True, exist_ok=True)
                path.write_bytes(content)
                path.chmod(source.get("defaultMode", 0) | 0o440)
                if not (folder / top).is_symlink():
                    (folder / top).symlink_to(f"..data/{top}")
            (folder / "..next").symlink_to(version)
            (folder / "..next").replace(folder / "..data")
        return folder

    def begin(self):
        self.address = self.host.plug(self.network)
        for sysctl in self.security["sysctls"]:
            self.network.sysctl(sysctl["name"], sysctl["value"])
        volumes = {volume["name"]: self.volume(volume) for volume in self.spec["spec"]["volumes"]}
        root = self.dir / "root"
        root.mkdir()
        for name in ("bin", "sbin", "lib", "lib64"):
            (root / name).symlink_to(f"usr/{name}")
        mounts = [(pathlib.Path("/usr"), "/usr", True), (BUILD / "bin", "/opt/gtm", True)]
        mounts += [(volumes[m["name"]], m["mountPath"], m.get("readOnly", False)) for m in self.container["volumeMounts"]]
        env = {e["name"]: e.get("value") or self.field(e["valueFrom"]["fieldRef"]) for e in self.container["env"]}
        self.box = Container(root, ["gtmd", *self.container["args"]], f"{self.security['runAsUser']}:{self.security['runAsGroup']}",
                             {"PATH": "/opt/gtm:/usr/bin", **env}, mounts, self.network, self.dir / "log")
        self.report(False)

    def report(self, ready):
        self.ready = ready
        since = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
        self.kube.must("PATCH", self.path + "/status", {"status": {
            "phase": "Running", "podIP": self.address, "podIPs": [{"ip": self.address}],
            "conditions": [{"type": "Ready", "status": str(ready), "lastTransitionTime": since}]}})

    def probe(self, which):
        """True when it has passed just now, False when it has failed often enough, else None."""
        probe = {**self.container[which], **self.kubelets.probes.get(which, {})}
        if time.monotonic() < self.due[which]:
            return None
        self.due[which] = time.monotonic() + probe["periodSeconds"]
        port = next(p["containerPort"] for p in self.container["ports"] if p["name"] == probe["httpGet"]["port"])
        passed = answers_ok(self.address, port, probe["httpGet"]["path"], probe["timeoutSeconds"])
        self.failures[which] = 0 if passed else self.failures[which] + 1
        return passed if passed or self.failures[which] >= probe["failureThreshold"] else None

    def step(self):
        if not self.box:
            self.begin()
        if self.box.process.poll() is not None:
            assert self.kill_at, f"{self.name} has ended by itself:\n{self.box.log.read_text()[-3000:]}"
            self.exit_code = self.box.process.returncode
            self.kube.must("DELETE", self.path, {"gracePeriodSeconds": 0})
            self.ended.set()
        elif not self.kill_at and "deletionTimestamp" in self.spec["metadata"]:
            self.kill_at = time.monotonic() + self.spec["metadata"]["deletionGracePeriodSeconds"]
            self.box.signal(signal.SIGTERM)
        elif self.kill_at and time.monotonic() > self.kill_at:
            self.box.signal(signal.SIGKILL)
        elif not self.started:
            self.started = self.probe("startupProbe")
            assert self.started is not False, f"{self.name} does not start"
        else:  # readiness is probed until the end, liveness until the pod is deleted
            assert self.kill_at or self.probe("livenessProbe") is not False, f"{self.name} is not alive"
            if self.probe("readinessProbe") is (not self.ready):
                self.report(not self.ready)

    def close(self):
        try:
            super().close()
        finally:
            if self.box:
                self.box.kill()
            self.network.close()


class Kubelets(Loop):
    """Two hosts with a scheduler and some disks. `probes` lays fields over those of the pods' probes."""

    def __init__(self, kube, certs, stack):
        super().__init__(0.3)
        certs.make("etcd-trust")
        self.kube, self.certs, self.pods, self.probes, self.stack = kube, certs, {}, {}, stack
        self.hosts = {f"host-{n}": stack.enter_context(contextlib.closing(Host(kube, n))) for n in (1, 2)}
        kube.spawn("kube-scheduler", f"--kubeconfig={kube.kubeconfig}", "--secure-port=0", "--leader-elect=false")
        for n in range(4):
            kube.must("POST", "/api/v1/persistentvolumes", {"metadata": {"name": f"disk-{n}"}, "spec": {
                "capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "csi": {"driver": "none", "volumeHandle": str(n)}}})

    def step(self):
        pods = self.kube.must("GET", "/api/v1/pods")["items"]
        new = [pod for pod in pods if pod["spec"].get("nodeName") and pod["metadata"]["uid"] not in self.pods]
        for certificate in self.kube.must("GET", CERTIFICATES)["items"] if new else ():
            files = {name: content.decode() for name, content in issue(self.certs, certificate["spec"]).items()}
            self.kube.request("POST", self.kube.path("secrets", certificate["metadata"]["namespace"]),
                              {"metadata": {"name": certificate["spec"]["secretName"]}, "stringData": files})
        for spec in pods:
            if spec in new:
                pod = self.pods[spec["metadata"]["uid"]] = self.stack.enter_context(contextlib.closing(Pod(self, spec)))
                pod.start()
            elif spec["metadata"]["uid"] in self.pods:
                self.pods[spec["metadata"]["uid"]].spec = spec

    def running(self, namespace):
        """By name. Raises what has gone wrong with any pod."""
        pods = list(self.pods.values())
        for loop in (self, *pods):
            loop.check()
        return sorted((p for p in pods if p.namespace == namespace and p.box and not p.kill_at), key=lambda p: p.name)


class Balancer(Loop):
    """`targets` are the hosts whose kube-proxy said, lag_s ago, that they have a ready pod of the Service."""

    def __init__(self, hosts, service, lag_s):
        super().__init__(0.2)
        self.hosts, self.service, self.lag_s, self.seen, self.targets = list(hosts), service["spec"], lag_s, collections.deque(), []
        self.ports = {port["protocol"]: port["nodePort"] for port in self.service["ports"]}

    def step(self):
        self.seen.append((time.monotonic(), [h.address for h in self.hosts if answers_ok(h.address, self.service["healthCheckNodePort"], "/", 5)]))
        while self.seen[0][0] < self.seen[-1][0] - self.lag_s:
            self.targets = self.seen.popleft()[1]


def missing():
    """The programs that are not on PATH."""
    return [p for p in ("helm", "kubectl", "nft", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kube-proxy") if not shutil.which(p)]
