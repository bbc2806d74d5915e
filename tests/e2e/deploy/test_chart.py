# SPDX-License-Identifier: Apache-2.0
"""The Helm chart without a Kubernetes: its schema, what it makes of values, and what it refuses. test_chart_cluster.py runs it."""
import json
import re
import subprocess

import jsonschema
import pytest
import yaml

from certs import Certs
from chart import ADDITIONS, CHART, CLUSTER, DEFAULTS, helm, merged, must, needs_helm, render
from harness import BUILD, ROOT, ZONE, cluster
from lengths import one_in

SCHEMA = json.loads((CHART / "values.schema.json").read_text())
STANDALONE = {"image": CLUSTER["image"], "region": "us-east", "intent": {"cluster.yaml": cluster(), "example.com.zone": ZONE}}
SIGNED = merged(STANDALONE, {"intent": {"cluster.yaml": cluster() + "    dnssec: {}\n"}})


def wrong_in(values):
    return [".".join(map(str, e.absolute_path)) for e in jsonschema.Draft7Validator(SCHEMA).iter_errors(merged(DEFAULTS, values))]


def intent_of(objects):
    """The ConfigMap that the pods mount."""
    volumes = objects["StatefulSet", "gtm"]["spec"]["template"]["spec"]["volumes"]
    return objects["ConfigMap", next(volume["configMap"]["name"] for volume in volumes if volume["name"] == "intent")]


def test_the_schema_takes_the_defaults_and_the_manual():
    jsonschema.Draft7Validator.check_schema(SCHEMA)
    assert ADDITIONS and not [place for values in ({}, CLUSTER, STANDALONE, *ADDITIONS) for place in wrong_in(values)]
    assert set(SCHEMA["properties"]) - set(DEFAULTS) == {"global", "enabled"}  # which a parent chart brings


@pytest.mark.parametrize("values, place", [
    ({"replica": 2}, ""), ({"replicas": 0}, "replicas"), ({"region": "US East"}, "region"), ({"stopDelaySeconds": "30s"}, "stopDelaySeconds"),
    ({"stopDelaySeconds": 601}, "stopDelaySeconds"), ({"etcd": {"endpoints": ["10.0.0.1:2379"]}}, "etcd.endpoints.0"),
    ({"certificates": {"issuer": {"kind": "ClusterIssuer"}}}, "certificates.issuer"), ({"intent": {"zones/a.zone": ""}}, "intent"),
    ({"persistence": {"size": "1GB"}}, "persistence.size"), ({"extraContainers": [{"image": "a"}]}, "extraContainers.0")])
def test_the_schema_refuses(values, place):
    assert wrong_in(values) == [place]


def test_the_version_is_the_projects():
    version = re.search(r"project\(gtm VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())[1]
    assert f"\nversion: {version}\nappVersion: {version}\n" in (CHART / "Chart.yaml").read_text()


@needs_helm
@pytest.mark.parametrize("values", one_in(3, [merged(CLUSTER, *ADDITIONS), STANDALONE, None]))
def test_lint(tmp_path, values):
    must(helm(tmp_path, "lint", "--strict", CHART, values=values))


@needs_helm
def test_pods_get_the_role_of_the_manual(tmp_path):
    values = yaml.safe_load(re.search(r"```yml\n(serviceAccount:.*?)```", (ROOT / "deploy" / "docs" / "reference/aws.md").read_text(), re.S)[1])
    objects = render(tmp_path, merged(STANDALONE, values))
    pod = objects["StatefulSet", "gtm"]["spec"]["template"]
    assert objects["ServiceAccount", pod["spec"]["serviceAccountName"]]["metadata"]["annotations"] == values["serviceAccount"]["annotations"]
    assert "role: pod" in pod["metadata"]["annotations"]["gtm/node-file"]
    assert not render(tmp_path, STANDALONE)["StatefulSet", "gtm"]["spec"]["template"]["spec"]["automountServiceAccountToken"]


@needs_helm
@pytest.mark.parametrize("values", [CLUSTER, STANDALONE], ids=["cluster", "standalone"])
def test_gtmd_takes_the_node_file(tmp_path, values):
    objects = render(tmp_path, merged(values, {"node": {"geo": {"databases": []}}}))
    files = {"node.yaml": objects["StatefulSet", "gtm"]["spec"]["template"]["metadata"]["annotations"]["gtm/node-file"]}
    files["node.yaml"] = files["node.yaml"].replace("/etc/gtm/", "") + "data_dir: data\n"
    if "intent" in values:
        files |= {f"intent/{name}": text for name, text in intent_of(objects)["data"].items()}
    else:
        region, name = objects["Certificate", "gtm-1"]["spec"]["uris"][0].split("/")[1:]
        Certs(tmp_path / "certs").node(region, name)
        files |= {f"tls/gtm-1/{to}": (tmp_path / "certs" / source).read_text()
                  for to, source in (("ca.crt", "ca.pem"), ("tls.crt", f"{name}.pem"), ("tls.key", f"{name}.key"))}
        files["secrets/secret.key"] = "5a" * 32
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
        (tmp_path / name).chmod(0o440)
    done = subprocess.run([BUILD / "bin" / "gtmd", "--check", "--config", tmp_path / "node.yaml"], env={"POD_NAME": "gtm-1", "POD_IP": "::1"},
                          capture_output=True, text=True, timeout=60, check=False)
    assert "warning" not in must(done) + done.stderr


@needs_helm
def test_another_intent_is_another_config_map(tmp_path):
    first, same, other = (intent_of(render(tmp_path, merged(STANDALONE, more)))
                          for more in ({}, {"replicas": 3}, {"intent": {"example.com.zone": ZONE + "new IN A 192.0.2.7\n"}}))
    assert first["metadata"]["name"] == same["metadata"]["name"] != other["metadata"]["name"] and first["immutable"]


@needs_helm
@pytest.mark.parametrize("values, said", one_in(5, [
    (SIGNED, "zone example.com is signed, and a standalone pod has keys of its own, on its volume only: use etcd, or one replica"),
    (merged(SIGNED, {"replicas": 1, "persistence": {"enabled": False}}), "zone example.com is signed"),
    ({"region": "us-east"}, "image.repository is empty: build the image, push it, and name it here"),
    (merged(CLUSTER, {"region": ""}), "region is empty: name the region"),
    (merged(CLUSTER, {"region": "r" * 57}), "would be too long: give the release a shorter name"),
    (merged(CLUSTER, {"node": {"dns": {"listen": []}}}), "node.dns.listen is set by the chart: leave it out"),
    (merged(CLUSTER, {"node": {"stop_delay": "1m"}}), "node.stop_delay is set by the chart: use stopDelaySeconds"),
    (merged(CLUSTER, STANDALONE), "intent is for a release without etcd"),
    (merged(CLUSTER, {"secrets": ""}), "secrets is empty: name a Secret with the file secret.key"),
    ({**CLUSTER, "certificates": {"csi": True}}, "certificates.csi needs certificates.issuer"),
    ({**STANDALONE, "intent": {"intent.yaml": ""}}, "give etcd.endpoints, or for a standalone release an intent with the file cluster.yaml"),
    (merged(CLUSTER, {"replicas": 0}), "replicas")]))
def test_refused(tmp_path, values, said):
    done = helm(tmp_path, "template", "gtm", CHART, values=values)
    assert done.returncode == 1 and said in done.stderr, done.stderr


@needs_helm
def test_one_replica_is_said_and_holds_up_no_drain(tmp_path):
    if must(helm(tmp_path, "version", "--short")).startswith("v3."):
        pytest.skip("helm 3 shows notes only with a cluster")
    said = must(helm(tmp_path, "install", "gtm", CHART, "--dry-run=client", values=merged(SIGNED, {"replicas": 1})))
    assert "WARNING: one replica. While it is upgraded, moved or lost, no DNS query to this address is answered." in said
    assert "kind: StatefulSet" in said and "kind: PodDisruptionBudget" not in said


@needs_helm
@pytest.mark.parametrize("values, services", one_in(4, [
    ({"service": {"split": True}}, {"gtm-udp": (["UDP"], "Local"), "gtm-tcp": (["TCP"], "Local")}),
    ({}, {"gtm": (["UDP", "TCP"], "Local")}), ({"service": {"type": "ClusterIP"}}, {"gtm": (["UDP", "TCP"], None)}),
    ({"node": {"roles": ["witness"]}}, {})]))
def test_services(tmp_path, values, services):
    assert {name: ([port["protocol"] for port in o["spec"]["ports"]], o["spec"].get("externalTrafficPolicy"))
            for (kind, name), o in render(tmp_path, merged(CLUSTER, values)).items() if kind == "Service" and name != "gtm-nodes"} == services
