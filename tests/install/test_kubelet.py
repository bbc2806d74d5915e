# SPDX-License-Identifier: Apache-2.0
"""The Helm chart with its default probes and delays under the real kubelet of guest.py, as guides/kubernetes.md installs it, but with
the owner's own certificates. The control plane and etcd run outside the guest. With -s, the tests print what they have measured."""
import contextlib
import json
import os
import pathlib
import time
import types

import dns.exception
import dns.message
import dns.query
import pytest

import guest
from certs import Certs
from chart import CHART, CLUSTER, DEFAULTS, helm, merged, must
from cluster_harness import Etcd
from container import ip
from harness import WEB_PORT, ZONE, wait_for, webs
from kube_clusters import real
from kube_hosts import CONTROLLERS, WORLD, Loop
from netns_harness import CLONE_NEWNET, LIBC

SERVICE, US, EU = "10.92.0.53", "10.90.0.21", "10.90.0.22"
VALUES = {"image": {"repository": "localhost/gtm", "tag": "1"}, "node": {"geo": {"databases": []}}}  # GeoIP is slow to load there
CONFIG = {"example.com.zone": ZONE, "cluster.yaml": f"""
regions: [{{name: us-east}}, {{name: eu-west}}]
health: {{vantages: [us-east]}}
monitors: [{{name: web, kind: http, port: {WEB_PORT}, path: /healthz, interval: 5s}}, {{name: ping, kind: icmp, interval: 5s}}]
pools:
  - name: www
    monitors: [web, ping]
    endpoints: [{{name: us, region: us-east, addresses: [{US}]}}, {{name: eu, region: eu-west, addresses: [{EU}]}}]
policies:
  - {{name: geo, pool: www, steer: geo, routes: [{{match: {{networks: [{WORLD}/32]}}, regions: [eu-west, us-east]}}], default: [us-east]}}
zones: [{{name: example.com, file: example.com.zone, names: [{{name: www, types: [A], policy: geo}}]}}]
"""}


def until(condition, what):
    began = time.monotonic()
    value = wait_for(condition, what, 300, 0.5)
    print(f"{time.monotonic() - began:5.0f} s  {what}")
    return value


def ask(server=SERVICE, send=dns.query.udp, port=0):
    """Asks once. The answer EU shows that gtmd has seen the client's own address."""
    try:
        return str(send(dns.message.make_query("www.example.com", "A"), server, timeout=3, source=WORLD, source_port=port).answer[0][0])
    except (OSError, EOFError, IndexError, dns.exception.DNSException) as error:
        return repr(error)


class Users(Loop):
    def __init__(self, **how):
        super().__init__(0.2)
        self.how, self.asked, self.lost, self.began = how, 0, [], time.monotonic()
        self.start()

    def step(self):
        self.asked += 1
        if (answer := ask(**self.how)) != EU:
            self.lost.append((round(time.monotonic() - self.began, 1), answer[:16]))


@contextlib.contextmanager
def queries(may_lose=False):
    """kube-proxy keeps a client that never changes its port with one pod until that has ended, so its losses are only printed."""
    users = {"UDP": Users(), "TCP": Users(send=dns.query.tcp), "UDP from one port": Users(port=5300)}
    try:
        yield
    finally:
        for name, user in users.items():
            user.close()
            print(f"         {name}: {len(user.lost)} of {user.asked} lost {user.lost}")
    assert may_lose or not users["UDP"].lost + users["TCP"].lost
    assert all(ask(**user.how) == EU for user in users.values())


class Region:
    def __init__(self, kube, console, etcd, web):
        self.kube, self.console, self.etcd, self.web = kube, console, etcd, web

    def kubectl(self, *words):
        return must(self.kube.kubectl("-n", "gtm", *words))

    def helm(self, *words, values=None):
        return must(helm(self.kube.dir, *words, "-n", "gtm", values=values))

    def sh(self, command, pod="gtm-0"):
        return self.kubectl("exec", pod, "--", "sh", "-ec", command)

    def status(self, pod="gtm-0"):
        """That of the pod and of its container together."""
        status = (self.kube.read("pods", "gtm", pod) or {}).get("status", {})
        return {**status, **status.get("containerStatuses", [{}])[0]}

    def replaced(self, old):
        return (new := self.status()).get("ready") and new["containerID"] != old["containerID"] and new

    def install(self, certs):
        self.kube.must("POST", "/api/v1/namespaces", {"metadata": {"name": "gtm", "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})
        self.kubectl("create", "secret", "generic", "gtm", f"--from-literal=secret.key={'5a' * 32}")
        anywhere = {"required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "Exists"}]}]}}
        for n in range(2):
            cert, key = certs.node("us-east", f"us-east-gtm-{n}")
            self.kubectl("create", "secret", "generic", f"gtm-{n}-tls", f"--from-file=ca.crt={certs.ca},tls.crt={cert},tls.key={key}")
            self.kube.must("POST", "/api/v1/persistentvolumes", {"metadata": {"name": f"disk-{n}"}, "spec": {
                "capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "local": {"path": f"/srv/{n}"}, "nodeAffinity": anywhere}})
        self.helm("install", "gtm", CHART, values={**merged(CLUSTER, VALUES), "etcd": {"endpoints": self.etcd.urls}, "certificates": {}})
        self.kube.change("services", "gtm", "gtm/status", {"status": {"loadBalancer": {"ingress": [{"ip": SERVICE}]}}})
        ip(f"route add {SERVICE} via {guest.HOST}")
        until(lambda: self.status().get("started") and self.status("gtm-1").get("started"), "both pods have started")
        (self.kube.dir / "config").mkdir()
        for name, text in CONFIG.items():
            self.kube.write(f"config/{name}", text)
        until(lambda: self.kube.kubectl("-n", "gtm", "cp", self.kube.dir / "config", "gtm-0:/run/gtm/").returncode == 0,
              "kubectl cp, which waits only a few seconds, has worked")
        assert not self.status()["ready"]
        self.sh('gtmctl apply -f /run/gtm/config/cluster.yaml --reason "first one"')
        until(lambda: self.status()["ready"] and self.status("gtm-1")["ready"] and ask() == EU, "both are ready, and the Service answers")

    def has_no_problem(self):
        found = json.loads(self.sh("gtmctl problems -o json || true"))["items"]
        print(*(f"         {problem['name']}: {problem['detail']}\n" for problem in found), end="")
        return all(problem["severity"] == "note" for problem in found)


@pytest.fixture(scope="module", name="region")
def fixture_region(tmp_path_factory):
    os.umask(0o022)
    disk = guest.make_disk(tmp_path_factory.mktemp("guest"), pathlib.Path(os.environ["GTM_PACKAGES"]).resolve())
    assert LIBC.unshare(CLONE_NEWNET) == 0
    for words in ("link set lo up", *(f"addr add {address} dev lo" for address in (WORLD, US, EU))):
        ip(words)
    certs = Certs(tmp_path_factory.mktemp("certs"))
    certs.make("etcd-trust")
    certs.make("etcd", "etcd", WORLD)
    tls = dict(zip(("cert", "key"), certs.pair("etcd")), ca=str(certs.dir / "etcd-trust.pem"))
    with (real(tmp_path_factory.mktemp("kube"), host=WORLD, controllers=CONTROLLERS + ",nodelifecycle") as kube,
          Etcd(members=1, tls=tls, place=types.SimpleNamespace(prefix=lambda _: [], etcd=lambda _: WORLD)) as etcd,
          webs(US, EU) as (_, web), guest.booted(disk, kube) as console):
        kube.spawn("kube-scheduler", f"--kubeconfig={kube.kubeconfig}", "--secure-port=0", "--leader-elect=false")
        wait_for(lambda: kube.must("GET", "/api/v1/nodes")["items"], "the kubelet has registered", 300, 1, (kube.dir / "guest.log").read_text)
        region = Region(kube, console, etcd, web)
        try:
            region.install(certs)
            yield region
        finally:
            print(region.kubectl("get", "events", "--field-selector=type=Warning,reason!=MissingClusterDNS"))


def test_the_pod_is_confined_and_does_its_job(region):
    status = region.sh("cat /proc/1/status; touch /tmp/file 2>&1 || true")
    for text in ("Name:\tgtmd", "Uid:\t65532", "CapBnd:\t0000000000000000", "NoNewPrivs:\t1", "Seccomp:\t2", "Read-only file system"):
        assert text in status
    until(region.has_no_problem, "there is no problem")
    for state, answer in (("stopped", US), ("ok", EU)):
        region.web.set(state)
        until(lambda: all(ask(region.status(pod)["podIP"]) == answer for pod in ("gtm-0", "gtm-1")), f"the answer follows a server that is {state}")


def test_a_deleted_pod_loses_no_query(region):
    def has_ended():
        ready, answers = region.status().get("ready"), ask(old["podIP"]) == EU
        assert ready or not answers, "kube-proxy would drop what a load balancer still sends"
        return not answers

    old, began = region.status(), time.monotonic()
    with queries():
        region.kubectl("delete", "pod", "gtm-0", "--wait=false")
        until(has_ended, "the deleted pod has stopped answering")
        assert time.monotonic() - began > DEFAULTS["stopDelaySeconds"]
        until(lambda: region.replaced(old), "the new pod is ready")


def test_a_killed_container_comes_back(region):
    old = region.status()
    with queries(may_lose=True):
        region.console(f"ctr -n k8s.io task kill -s SIGKILL {old['containerID'].split('/')[-1]}")
        new = until(lambda: region.replaced(old), "the killed container is ready again")
    assert (new["restartCount"], new["lastState"]["terminated"]["exitCode"], ask(new["podIP"])) == (1, 137, EU)
    until(region.has_no_problem, "there is no problem")


def test_an_upgrade_loses_no_query(region):
    old = region.status()
    with queries():
        region.helm("upgrade", "gtm", CHART, "--reuse-values", "--set-string", "image.tag=2", "--set", "node.dns.threads=1")
        until(lambda: region.replaced(old), "the upgrade has replaced the last pod")
    for pod in ("gtm-0", "gtm-1"):
        assert "threads: 1" in region.sh("cat /etc/gtm/node/node.yaml", pod) and region.status(pod)["restartCount"] == 0
    until(region.has_no_problem, "there is no problem")


def test_a_new_pod_answers_from_its_volume_without_etcd(region):
    old = region.status()
    region.etcd.members[0].kill()
    region.kubectl("delete", "pod", "gtm-0", "--wait=false", "--now")
    assert ask(until(lambda: region.replaced(old), "a new pod is ready without etcd")["podIP"]) == EU


def test_standalone(region):
    region.helm("install", "alone", CHART, "--wait",
                values={**VALUES, "region": "us-east", "intent": CONFIG, "replicas": 1, "persistence": {"enabled": False}})
    assert ask(region.status("alone-gtm-0")["podIP"]) == EU
