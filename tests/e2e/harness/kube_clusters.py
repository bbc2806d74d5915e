# SPDX-License-Identifier: Apache-2.0
"""Two Kubernetes clusters that tests treat alike: the stand-in, and the real kube-apiserver with its controllers on loopback.
The real one has no nodes, no KEDA and no node autoscaler; what those would write, the tests write."""
import contextlib
import http.client
import itertools
import json
import os
import shutil
import ssl
import subprocess

import yaml

from cluster_harness import Etcd
from harness import DEADLINE_S, ROOT, address, wait_for
from kube import Access, Kube, autoscaler, resource_of
from kube_store import BUFFERS, HPAS, RESOURCES, SCALED

ROLE = list(yaml.safe_load_all((ROOT / "deploy" / "examples" / "kubernetes" / "role.yml").read_text()))
RULES = ROLE[1]["rules"]
HAVE_REAL = shutil.which("kube-apiserver") and shutil.which("kube-controller-manager")
CONTROLLERS = "deployment,replicaset,statefulset,horizontalpodautoscaling,resourcequota"
PORT = 6443
numbers = itertools.count(1)


class Client:
    """What the administrator does, over the wire."""

    def request(self, method, path, body=None, token=None):
        connection = http.client.HTTPSConnection(self.host, PORT, timeout=DEADLINE_S, context=self.tls)
        with contextlib.closing(connection):
            connection.request(method, path, body and json.dumps(body), {
                "Authorization": f"Bearer {token or self.admin_token}", "User-Agent": "helm",
                "Content-Type": "application/merge-patch+json" if method == "PATCH" else "application/json"})
            reply = connection.getresponse()
            return reply.status, json.loads(reply.read())

    def must(self, method, path, body=None):
        status, answer = self.request(method, path, body)
        assert status < 300, answer
        return answer

    @staticmethod
    def path(resource, namespace, name=""):
        known = RESOURCES.get(resource)
        prefix = f"/apis/{known.api}" if known and known.group else "/api/v1"
        return f"{prefix}/namespaces/{namespace}/{resource}/{name}".rstrip("/")

    def create(self, namespace, obj):
        return self.must("POST", self.path(resource_of(obj), namespace), obj)

    def read(self, resource, namespace, name):
        status, answer = self.request("GET", self.path(resource, namespace, name))
        return answer if status == 200 else None

    def change(self, resource, namespace, name, patch):
        return self.must("PATCH", self.path(resource, namespace, name), patch)


class StandIn(Client, Kube):
    def __init__(self, folder):
        super().__init__(folder, address(201), PORT)
        self.tls = ssl.create_default_context(cafile=self.ca)

    def namespace(self):
        self.faults.clear()
        self.requests.clear()
        self.store = type(self.store)()
        return f"team-{next(numbers)}"

    def extensions(self, there):
        self.served = set(RESOURCES) - (set() if there else {SCALED, BUFFERS, "rollouts"})

    def run_pods(self, namespace):
        pass

    def run_keda(self, namespace, scaled):
        pass

    def run_buffer(self, namespace, name):
        self.store.warm_delay_s = 0

    def hold_buffers(self):
        self.store.warm_delay_s = 3600


class Real(Client, Access):
    def __init__(self, folder, urls, host=None, controllers=CONTROLLERS):
        super().__init__(folder, host or address(202))
        self.controllers = controllers
        self.tls = ssl.create_default_context(cafile=self.ca)
        self.etcd_urls, self.processes, self.extended = urls, [], False
        self.listens(PORT)

    def spawn(self, program, *args):
        with open(self.dir / f"{program}.log", "wb") as log:
            self.processes.append(subprocess.Popen([shutil.which(program), *args], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                                   env={"PATH": os.environ["PATH"]}, cwd=self.dir))

    def start(self):
        tokens = self.write("tokens.csv", f"{self.admin_token},admin,admin,system:masters\n")
        self.spawn("kube-apiserver", f"--etcd-servers={','.join(self.etcd_urls)}", f"--bind-address={self.host}", f"--secure-port={PORT}",
                   f"--advertise-address={self.host}", "--endpoint-reconciler-type=none", "--service-cluster-ip-range=127.255.0.0/24",
                   f"--tls-cert-file={self.ca}", f"--tls-private-key-file={self.ca_key}", f"--client-ca-file={self.ca}",
                   f"--token-auth-file={tokens}", "--authorization-mode=RBAC", "--disable-admission-plugins=ServiceAccount",
                   f"--service-account-issuer={self.url}", f"--service-account-key-file={self.ca}",
                   f"--service-account-signing-key-file={self.ca_key}", f"--cert-dir={self.dir}")
        wait_for(self.serves, "the API server is ready", 300, 0.5)
        self.spawn("kube-controller-manager", f"--kubeconfig={self.kubeconfig}", "--secure-port=0", "--leader-elect=false",
                   f"--controllers={self.controllers}", "--horizontal-pod-autoscaler-sync-period=2s")
        return self

    def serves(self):
        assert self.processes[0].poll() is None, (self.dir / "kube-apiserver.log").read_text()[-2000:]
        with contextlib.suppress(OSError, ValueError):
            return (self.request("GET", "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings/system:discovery")[0] == 200 and
                    self.request("GET", "/api/v1/namespaces/default")[0] == 200)
        return False

    def stop(self):
        for process in self.processes:
            process.kill()
            process.wait()

    def namespace(self):
        return self.must("POST", "/api/v1/namespaces", {"metadata": {"name": f"team-{next(numbers)}"}})["metadata"]["name"]

    def user(self, name, namespace, rules):
        """The example's three objects with these rules. A client certificate of that name has them too."""
        account, role, binding = ({**obj, "metadata": {"name": name}} for obj in ROLE)
        subjects = [{**binding["subjects"][0], "name": name}, {"kind": "User", "name": name}]
        rbac = f"/apis/rbac.authorization.k8s.io/v1/namespaces/{namespace}"
        mark = {"apiGroups": [""], "resources": ["configmaps"], "verbs": ["list"]}  # shows when the Role is in force
        self.must("POST", self.path("serviceaccounts", namespace), account)
        self.must("POST", f"{rbac}/roles", {**role, "rules": [*rules, mark]})
        self.must("POST", f"{rbac}/rolebindings", {**binding, "roleRef": {**binding["roleRef"], "name": name}, "subjects": subjects})
        token = self.must("POST", self.path("serviceaccounts", namespace, name) + "/token", {"spec": {}})["status"]["token"]
        wait_for(lambda: self.request("GET", self.path("configmaps", namespace), token=token)[0] == 200, "the Role is in force", every_s=0.1)
        return self.write(f"{name}.token", token)

    def extensions(self, there):
        """The definitions of ScaledObject, Rollout and CapacityBuffer, with the fields that gtm uses."""
        count, text = {"type": "integer", "format": "int32", "minimum": 0}, {"type": "string"}
        free = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
        ref = {"type": "object", "required": ["kind", "name"], "properties": {"apiGroup": text, "kind": text, "name": text}}
        specs = {SCALED: {"scaleTargetRef": free, "minReplicaCount": count, "maxReplicaCount": count},
                 "rollouts": {"workloadRef": free},
                 BUFFERS: {"scalableRef": ref, "replicas": count, "percentage": count}}
        definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
        for name, spec in specs.items() if there != self.extended else ():
            r = RESOURCES[name]
            schema = {"type": "object", "properties": {"spec": {"type": "object", "properties": spec}, "status": free}}
            version = {"name": r.version, "served": True, "storage": True, "subresources": {"status": {}}, "schema": {"openAPIV3Schema": schema}}
            if there:
                self.must("POST", definitions, {"metadata": {"name": f"{name}.{r.group}"}, "spec": {
                    "group": r.group, "scope": "Namespaced", "names": {"plural": name, "kind": r.kind}, "versions": [version]}})
            else:
                self.must("DELETE", f"{definitions}/{name}.{r.group}")
            wait_for(lambda r=r: self.offers(r.api) == there, f"discovery knows of {name}", every_s=0.2)
        self.extended = there

    def offers(self, api):
        with contextlib.suppress(ValueError):  # its 404 is no JSON
            return bool(self.request("GET", f"/apis/{api}")[1].get("resources"))
        return False

    def run_pods(self, namespace):
        for pod in self.must("GET", self.path("pods", namespace))["items"]:
            if pod["status"]["phase"] != "Running":
                self.request("PATCH", self.path("pods", namespace, pod["metadata"]["name"]) + "/status",
                             {"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}})

    def run_keda(self, namespace, scaled):
        meta, spec = scaled["metadata"], scaled["spec"]
        hpa = autoscaler(f"keda-hpa-{meta['name']}", max(1, spec["minReplicaCount"]), spec["maxReplicaCount"], meta["name"])
        hpa["metadata"]["ownerReferences"] = [{"apiVersion": scaled["apiVersion"], "kind": "ScaledObject", "name": meta["name"], "uid": meta["uid"]}]
        self.must("POST", self.path(HPAS, namespace), hpa)

    def run_buffer(self, namespace, name):
        self.change(BUFFERS, namespace, name + "/status", {"status": {
            "replicas": self.read(BUFFERS, namespace, name)["spec"]["replicas"],
            "conditions": [{"type": "Provisioning", "status": "True", "reason": "FitsExistingCapacity"}]}})

    def hold_buffers(self):
        pass


@contextlib.contextmanager
def real(folder, **more):
    with Etcd(members=1) as etcd:
        cluster = Real(folder, etcd.urls, **more)
        try:
            yield cluster.start()
        finally:
            cluster.stop()
