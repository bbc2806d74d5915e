# SPDX-License-Identifier: Apache-2.0
"""The Helm chart in a Kubernetes whose control plane and kube-proxy are real (kube_hosts.py says what is played), with real gtmd in
its pods and an etcd with mutual TLS."""
import contextlib
import json
import os
import random
import socket
import ssl
import types

import dns.exception
import dns.message
import dns.query
import pytest
import yaml

from certs import Certs
from chart import ADDITIONS, CHART, CLUSTER, helm, merged, must, render
from cluster_harness import Etcd
from harness import ZONE, wait_for
from container import ip
from kube_clusters import real
from kube_hosts import CONTROLLERS, WORLD, Balancer, Kubelets, Loop, issue, missing
from lengths import long
from netns_harness import CLONE_NEWNET, LIBC

pytestmark = [long, pytest.mark.skipif(bool(missing()), reason=f"no {', '.join(missing())}: deploy/install-deps --tools")]

CLIENT, FOR_CLIENT = "198.51.100.7", "192.0.2.2"
LAG_S, DELAY_S = 5, 12
INTENT = {"example.com.zone": ZONE, "cluster.yaml": f"""
regions: [{{name: us-east}}, {{name: eu-west}}]
health: {{vantages: [us-east]}}
pools:
  - name: www
    endpoints: [{{name: us, region: us-east, addresses: [192.0.2.1]}}, {{name: eu, region: eu-west, addresses: [{FOR_CLIENT}]}}]
policies:
  - {{name: geo, pool: www, steer: geo, routes: [{{match: {{networks: [{CLIENT}/32]}}, regions: [eu-west]}}], default: [us-east]}}
zones: [{{name: example.com, file: example.com.zone, names: [{{name: www, types: [A], policy: geo}}]}}]
"""}
QUICK = {"stopDelaySeconds": DELAY_S, "node": {"geo": {"databases": []}}}
STANDALONE = {"image": CLUSTER["image"], "region": "us-east", "intent": INTENT, **QUICK}
SIDECAR = {"name": "beside", "image": "beside", "volumeMounts": [{"name": "run", "mountPath": "/run/gtm"}],
           "securityContext": {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}}}
EVERYTHING = {"image": {"tag": "1", "pullSecrets": ["registry"]}, "replicas": 3, "serviceAccountName": "gtm", "priorityClassName": "high",
              "service": {"split": True, "annotations": {"a": "1"}, "spec": {"loadBalancerClass": "example.com/own"}},
              "persistence": {"storageClass": "fast"}, "nodeSelector": {"a": "1"}, "tolerations": [{"operator": "Exists"}],
              "podLabels": {"a": "1"}, "podAnnotations": {"a": "1"}, "extraEnv": [{"name": "A", "value": "1"}], "extraContainers": [SIDECAR],
              "extraVolumes": [{"name": "geo", "emptyDir": {}}], "extraVolumeMounts": [{"name": "geo", "mountPath": "/geo"}]}


def define(kube, group, kind):
    """A kind of another project's, with any fields."""
    plural = kind.lower() + "s"
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    kube.must("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {"metadata": {"name": f"{plural}.{group}"}, "spec": {
        "group": group, "scope": "Namespaced", "names": {"plural": plural, "kind": kind},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}]}})
    wait_for(lambda: kube.offers(f"{group}/v1"), f"discovery knows of {kind}", every_s=0.2)


@pytest.fixture(scope="module", name="kube")
def fixture_kube(tmp_path_factory):
    if os.geteuid() != 0 or LIBC.unshare(CLONE_NEWNET):
        pytest.skip("needs root, and network namespaces")
    os.umask(0o022)
    for words in ("link set lo up", f"addr add {WORLD} dev lo", f"addr add {CLIENT} dev lo"):
        ip(words)
    with open("/proc/sys/net/ipv4/ip_forward", "w", encoding="ascii") as forward:  # of this namespace
        forward.write("1")
    with real(tmp_path_factory.mktemp("kube"), host=WORLD, controllers=CONTROLLERS) as kube:
        define(kube, "cert-manager.io", "Certificate")
        define(kube, "monitoring.coreos.com", "ServiceMonitor")
        yield kube


@pytest.fixture(scope="module", name="kubelets")
def fixture_kubelets(kube):
    with contextlib.ExitStack() as stack, contextlib.closing(Kubelets(kube, Certs(kube.dir / "certs"), stack)) as kubelets:
        kubelets.start()
        yield kubelets


def restricted(kube, name):
    labels = {f"pod-security.kubernetes.io/{mode}": "restricted" for mode in ("enforce", "warn")}
    kube.request("POST", "/api/v1/namespaces", {"metadata": {"name": name, "labels": labels}})
    return name


class Release:
    """The release gtm in a namespace of its own."""

    def __init__(self, kubelets, namespace, values):
        self.kubelets, self.kube, self.namespace, self.values = kubelets, kubelets.kube, namespace, values
        self.notes = self.helm("install")

    def helm(self, verb):
        return must(helm(self.kube.dir, verb, "gtm", CHART, "--namespace", self.namespace, values=self.values))

    def pods(self):
        return self.kubelets.running(self.namespace)

    def settled(self):
        self.pods()
        found = self.kube.read("statefulsets", self.namespace, "gtm")
        status = found["status"]
        return (status.get("observedGeneration") == found["metadata"]["generation"] and status["currentRevision"] == status["updateRevision"] and
                status["availableReplicas"] == found["spec"]["replicas"])

    def wait(self):
        wait_for(self.settled, "all pods are new and available", 240, 0.5)

    def upgrade(self, values):
        old = self.pods()
        self.values = merged(self.values, values)
        self.helm("upgrade")
        self.wait()
        assert [pod.exit_code for pod in old] == [0] * len(old), "each has ended by itself within its grace period"

    @contextlib.contextmanager
    def users(self):
        service = self.kube.read("services", self.namespace, "gtm")
        with contextlib.closing(Balancer(self.kubelets.hosts.values(), service, LAG_S)) as balancer:
            balancer.start()
            wait_for(lambda: len(balancer.targets) == len(self.pods()), "the balancer has a host for each pod", 120, 0.2)
            with contextlib.closing(Users(balancer)) as users:
                users.start()
                yield users


class Users(Loop):
    """They ask once, by UDP or TCP. The right answer shows that gtmd has seen their own address."""

    def __init__(self, balancer):
        super().__init__(0.02)
        self.balancer, self.answered, self.lost = balancer, 0, []

    def step(self):
        protocol, send = random.choice([("UDP", dns.query.udp), ("TCP", dns.query.tcp)])
        try:
            reply = send(dns.message.make_query("www.example.com", "A"), random.choice(self.balancer.targets), timeout=4,
                         port=self.balancer.ports[protocol], source=CLIENT)
        except (OSError, EOFError, IndexError, dns.exception.Timeout) as error:
            self.lost.append(f"{protocol}: {error!r}")
            return
        assert [str(record) for rrset in reply.answer for record in rrset] == [FOR_CLIENT], reply
        self.answered += 1


def gtmctl(pod, *words):
    done = pod.box.run("gtmctl", *words, "-o", "json")
    return json.loads(done.stdout) if done.returncode == 0 else {}


@pytest.mark.parametrize("values", [merged(CLUSTER, *ADDITIONS), merged(CLUSTER, EVERYTHING),
                                    merged(STANDALONE, {"persistence": {"enabled": False}})], ids=["manual", "everything", "standalone"])
def test_the_api_server_takes_it_as_restricted(kube, values):
    restricted(kube, "dns")
    objects = render(kube.dir, values)

    def apply(where):
        return kube.kubectl("apply", f"--dry-run={where}", "--warnings-as-errors", "-f", "-", stdin=yaml.safe_dump_all(objects.values()))

    for where in ("client", "server"):
        assert must(apply(where)).count(" dry run)" if where == "server" else "(dry run)") == len(objects)
    del objects["StatefulSet", "gtm"]["spec"]["template"]["spec"]["securityContext"]["seccompProfile"]
    assert "would violate PodSecurity" in apply("server").stderr, "the check can fail"


@pytest.fixture(scope="module", name="region")
def fixture_region(kube, kubelets):
    """As guides/kubernetes.md has it, up to the first intent."""
    certs = kubelets.certs
    certs.make("etcd", "etcd", WORLD)
    tls = dict(zip(("cert", "key"), certs.pair("etcd")), ca=str(certs.dir / "etcd-trust.pem"))
    with Etcd(members=1, tls=tls, place=types.SimpleNamespace(prefix=lambda _: [], etcd=lambda _: WORLD)) as etcd:
        namespace = restricted(kube, "region")
        kube.must("POST", kube.path("secrets", namespace), {"metadata": {"name": CLUSTER["secrets"]}, "stringData": {"secret.key": "5a" * 32}})
        release = Release(kubelets, namespace, merged(CLUSTER, QUICK, {"etcd": {"endpoints": etcd.urls}}))
        assert "WARNING" not in release.notes
        wait_for(lambda: len(release.pods()) == 2, "both pods run before any is ready", 120, 0.2)
        first = release.pods()[0]
        wait_for(lambda: len(gtmctl(first, "node", "list").get("items", ())) == 2, "they are in etcd", 120, 0.5)
        (first.dir / "run" / "config").mkdir()
        for name, text in INTENT.items():
            (first.dir / "run" / "config" / name).write_text(text)
        command = next(line for line in release.notes.splitlines() if "gtmctl apply" in line).split(" -- ")[1]
        must(first.box.run("sh", "-c", command))
        release.wait()
        yield release


def are_one_cluster(pods):
    for pod in pods:
        wait_for(lambda: "\ngtm_peer_up{" in (text := pod.box.run("gtmctl", "metrics").stdout) and
                 all(line.endswith(" 1") for line in text.splitlines() if line.startswith("gtm_peer_up{")), "it reaches the other", every_s=0.5)
        wait_for(lambda: all(p["severity"] == "note" for p in gtmctl(pod, "problems")["items"]),
                 f"no problem: {pod.box.run('gtmctl', 'problems').stdout}", every_s=0.5)


def test_a_renewed_certificate_is_shown_without_a_restart(region):
    kube, certs, pod = region.kube, region.kubelets.certs, region.pods()[0]
    spec = kube.must("GET", f"/apis/cert-manager.io/v1/namespaces/{region.namespace}/certificates/{pod.name}")["spec"]
    files = {name: content.decode() for name, content in issue(certs, spec).items()}
    kube.change("secrets", region.namespace, spec["secretName"], {"stringData": files})
    pod.volume(next(volume for volume in pod.spec["spec"]["volumes"] if volume["name"] == "tls"))
    tls = ssl.create_default_context(cafile=certs.ca)
    tls.load_cert_chain(*certs.user("viewer", "alice"))

    def shown():
        with tls.wrap_socket(socket.create_connection((pod.address, 8443), 30), server_hostname=f"{pod.name}.gtm-nodes.region.svc") as connection:
            return connection.getpeercert(binary_form=True)

    wait_for(lambda: files["tls.crt"].startswith(ssl.DER_cert_to_PEM_cert(shown())), "the new certificate", every_s=0.5)


def test_an_upgrade_loses_no_query(region):
    assert len({pod.host for pod in region.pods()}) == 2
    are_one_cluster(region.pods())
    with region.users() as users:
        region.upgrade({"image": {"tag": "next"}, "certificates": {"csi": True}})
    assert users.answered > 100 and not users.lost
    are_one_cluster(region.pods())
    for pod in region.pods():
        assert pod.box.run("find", "/etc/gtm", "-name", "tls.key", "-type", "f").stdout.count("\n") == 1, "no key but its own"


def test_a_drain_takes_one_pod_at_a_time_and_loses_no_query(region):
    def evict(pod):
        return region.kube.request("POST", pod.path + "/eviction", {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod.name}})[0]

    first, second = region.pods()
    with region.users() as users:
        wait_for(lambda: evict(first) == 201, "one may go", every_s=0.5)
        assert evict(second) == 429
        wait_for(lambda: first.exit_code == 0, "it has gone", 60, 0.2)
        region.wait()
    assert users.answered > 50 and not users.lost


def test_queries_are_lost_if_the_readiness_probe_gives_up_in_the_stop_delay(region):
    region.kubelets.probes = {"readinessProbe": {"failureThreshold": 1, "periodSeconds": 0.5}}
    try:
        with region.users() as users:
            region.kube.must("DELETE", region.pods()[0].path)
            wait_for(lambda: users.lost, "kube-proxy drops what the balancer still sends", 60, 0.2)
    finally:
        region.kubelets.probes = {}


def test_standalone_and_queries_are_lost_without_the_stop_delay(kube, kubelets):
    release = Release(kubelets, restricted(kube, "alone"), merged(STANDALONE, {"stopDelaySeconds": 0}))
    assert "WARNING: with stopDelaySeconds 0, a pod ends while queries are still sent to it." in release.notes
    release.wait()
    with release.users() as users:
        wait_for(lambda: users.check() or users.answered > 20, "it answers")
        assert not users.lost
        release.upgrade({"intent": {"example.com.zone": ZONE + "new IN A 192.0.2.7\n"}})
    assert users.lost
    for pod in release.pods():
        assert dns.query.udp(dns.message.make_query("new.example.com", "A"), pod.address, timeout=10).answer


def test_a_pod_that_an_upgrade_has_not_reached_keeps_its_intent(kube, kubelets):
    release = Release(kubelets, restricted(kube, "halted"), merged(STANDALONE, {"stopDelaySeconds": 0, "persistence": {"enabled": False}}))
    release.wait()
    old = release.pods()[0]
    source = next(volume["configMap"] for volume in old.spec["spec"]["volumes"] if volume["name"] == "intent")

    def intents():
        return [found["data"] for found in kube.must("GET", kube.path("configmaps", release.namespace))["items"]]

    for wrong in ("regions: [", "regions: {"):  # no host takes the new pod, so neither upgrade gets further
        release.values = merged(release.values, {"intent": {"cluster.yaml": wrong}, "nodeSelector": {"no": "host"}})
        release.helm("upgrade")
        wait_for(lambda: release.pods() == [old], "the other pod has gone", 60, 0.2)
        assert old.files("configMap", source) == {name: text.encode() for name, text in INTENT.items()}, "what it would start with again"
    must(helm(kube.dir, "rollback", "gtm", 1, "--namespace", release.namespace))
    wait_for(lambda: len(release.pods()) == 2, "the other pod is back", 120, 0.2)
    assert old in release.pods() and intents() == [INTENT]
    must(helm(kube.dir, "uninstall", "gtm", "--namespace", release.namespace))
    assert not intents()
