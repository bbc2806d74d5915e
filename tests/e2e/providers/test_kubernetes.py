# SPDX-License-Identifier: Apache-2.0
"""The provider `kubernetes`. Tests that take `k` run against the stand-in, and in the long run also against the real API server
when kube-apiserver and kube-controller-manager are on PATH. Those that take `s` need faults, which only the stand-in can make."""
import contextlib
import json
import os
import shutil
import socket
import subprocess
import sys

import pytest

import fleet_world
import kube_clusters
from act_driver import Driver
from harness import DEADLINE_S, ROOT, ZONE, address, gtmd, wait_for
from kube import Access, autoscaler, scaled_object, workload
from kube_clusters import RULES
from kube_store import BUFFERS, HPAS, SCALED
from lengths import long

REAL = pytest.param("real", marks=[long, pytest.mark.skipif(not kube_clusters.HAVE_REAL, reason="no kube-apiserver on PATH")])
NOTE_RULE = {"apiGroups": ["apps"], "resources": ["deployments"], "resourceNames": ["www"], "verbs": ["patch"]}


def without(verb, resource):
    return [{**rule, "verbs": [v for v in rule["verbs"] if v != verb] or ["watch"]} if resource in rule["resources"] else rule for rule in RULES]


class Team:
    """A namespace of its own, and providers for it."""

    def __init__(self, cluster, folder, stack):
        self.cluster, self.folder, self.stack, self.users = cluster, folder, stack, 0
        self.ns = cluster.namespace()

    def create(self, *objects):
        return [self.cluster.create(self.ns, obj) for obj in objects][-1]

    def read(self, resource, name="www"):
        return self.cluster.read(resource, self.ns, name)

    def notes(self, resource):
        return {key: value for key, value in self.read(resource)["metadata"].get("annotations", {}).items() if key.startswith("gtm/")}

    def token(self, rules=RULES):
        self.users += 1
        return self.cluster.user(f"gtm{self.users}", self.ns, rules)

    def driver(self, provider, node="", **more):
        return self.stack.enter_context(Driver(self.folder, json.dumps({"kind": "kubernetes", **provider}), node, **more))

    def open(self, rules=RULES, section=None, **provider):
        section = section or self.cluster.section(self.token(rules))
        return self.driver({"namespace": self.ns, **provider}, f"kubernetes: {json.dumps(section)}")

    def until(self, driver, what, **more):
        """The first look of which `what` is true."""
        def look():
            self.cluster.run_pods(self.ns)
            seen = driver.ok("look", **more)
            return what(seen) and seen
        return wait_for(look, "the cluster has followed", 3 * DEADLINE_S, 0.2)

    def kubectl(self, *args, stdin=None):
        return self.cluster.kubectl("-n", self.ns, *args, stdin=json.dumps(stdin))


@pytest.fixture(scope="module", name="stand_in")
def fixture_stand_in(tmp_path_factory):
    with kube_clusters.StandIn(tmp_path_factory.mktemp("stand-in")) as cluster:
        yield cluster


@pytest.fixture(scope="module", name="cluster", params=["stand-in", REAL])
def fixture_cluster(request, tmp_path_factory, stand_in):
    with kube_clusters.real(tmp_path_factory.mktemp("real")) if request.param == "real" else contextlib.nullcontext(stand_in) as cluster:
        yield cluster


@pytest.fixture(name="k")
def fixture_k(cluster, tmp_path):
    with contextlib.ExitStack() as stack:
        yield Team(cluster, tmp_path, stack)


@pytest.fixture(name="s")
def fixture_s(stand_in, tmp_path):
    """With a deployment of 2 and its HPA."""
    with contextlib.ExitStack() as stack:
        team = Team(stand_in, tmp_path, stack)
        stand_in.extensions(False)
        team.create(workload("www", 2), autoscaler("www", 2, 20))
        stand_in.requests.clear()
        yield team


def part(seen, *keys):
    return tuple(seen[key] for key in keys)


# --- both clusters


@pytest.mark.parametrize("kind, name", [("Deployment", "deployments/www"), ("StatefulSet", "sts/www")])
def test_only_the_floor_of_an_hpa_is_written_and_another_node_gives_it_back(k, kind, name):
    k.cluster.extensions(False)
    other = "StatefulSet" if kind == "Deployment" else "Deployment"
    k.create(workload("www", 2, kind), autoscaler("a-namesake", 1, 3, "www", other), autoscaler("www", 2, 6, kind=kind))
    d = k.open(without("patch", "deployments/scale"), object=name)
    seen = d.ok("check")
    assert part(seen, "floor", "own_floor", "warm", "autoscaler", "changed_by") == (2, 2, None, f"HPA {k.ns}/www", "helm")
    assert part(seen, "ceilings", "hindrance", "remark") == ({"HPA maximum": 6}, "", "") and k.notes(HPAS) == {}
    assert part(d.ok("order", floor=4, warm=3, why='us-east "lost"'), "floor", "own_floor", "changed_by") == (4, 2, "")
    assert k.notes(HPAS) == {"gtm/own-floor": "2", "gtm/why": 'us-east "lost"'}
    assert k.until(d, lambda seen: seen["ready"] == 4)["wanted"] == 4
    assert part(d.ok("order", floor=27), "floor", "own_floor") == (6, 2) and k.read(HPAS)["spec"]["maxReplicas"] == 6
    assert d.ok("order", floor=0)["floor"] == 1
    for _ in range(2):
        assert part(k.open(object=name).ok("order", release=True), "floor", "own_floor", "changed_by") == (2, 2, "")
        assert k.notes(HPAS) == {}


def test_the_count_is_left_to_an_hpa_in_lower_case_to_one_just_deleted_and_to_a_rollout(k):
    k.cluster.extensions(False)
    k.create(workload("www", 5), autoscaler("www", 5, 9, kind="deployment"))
    d = k.open()
    assert d.ok("look")["autoscaler"] == f"HPA {k.ns}/www"
    k.cluster.must("DELETE", k.cluster.path(HPAS, k.ns, "www"))
    assert part(d.ok("order", floor=3), "floor", "autoscaler") == (5, "")
    rollout = autoscaler("www", 2, 9, kind="Rollout")
    rollout["spec"]["scaleTargetRef"]["apiVersion"] = "argoproj.io/v1alpha1"
    k.create(rollout)
    assert "scales a Rollout" in d.ok("look")["hindrance"]
    with pytest.raises(AssertionError, match="scales a Rollout"):
        d.ok("order", floor=8)
    assert k.read("deployments")["spec"]["replicas"] == 5


def test_the_template_of_a_rollout_with_another_name_stays_at_zero(k):
    k.cluster.extensions(True)
    k.create(workload("www", 0))
    d = k.open()
    d.ok("check")
    k.create({"apiVersion": "argoproj.io/v1alpha1", "kind": "Rollout", "metadata": {"name": "canary"},
              "spec": {"workloadRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "www"}}})
    assert "the template of the Rollout canary" in d.call("order", floor=8)["text"] and k.read("deployments")["spec"]["replicas"] == 0
    assert "the right to list rollouts.argoproj.io" in k.open(without("list", "rollouts")).ok("check")["remark"]


@pytest.mark.parametrize("tool", ["removes the annotation", "restores a backup"])
def test_the_users_minimum_comes_back_after_another_tool(k, tool):
    k.create(workload("www", 2), autoscaler("www", 2, 20))
    d = k.open()
    d.ok("order", floor=9)
    if tool == "removes the annotation":
        k.cluster.change(HPAS, k.ns, "www", {"metadata": {"annotations": {"gtm/own-floor": None}}})
    else:
        k.cluster.must("DELETE", k.cluster.path(HPAS, k.ns, "www"))
        d.ok("look")
        k.create(autoscaler("www", 9, 20))
    assert d.ok("order", release=True)["floor"] == 2 and k.notes(HPAS) == {}


def test_kubectl_puts_a_floor_back_is_named_and_has_the_last_word(k):
    k.create(workload("www", 2), autoscaler("www", 2, 20))
    d = k.open()
    d.ok("order", floor=5)
    assert k.kubectl("patch", "hpa", "www", "-p", '{"spec": {"minReplicas": 3}}').returncode == 0
    assert part(d.ok("look"), "floor", "own_floor", "changed_by") == (3, 3, "kubectl-patch")
    assert part(d.ok("order", floor=5), "floor", "own_floor", "changed_by") == (5, 3, "")
    apply = ("apply", "--server-side", "--field-manager=argocd", "--validate=false", "-f", "-")
    assert 'conflict with "gtm"' in k.kubectl(*apply, stdin=autoscaler("www", 4, 20)).stderr
    assert k.kubectl(*apply, "--force-conflicts", stdin=autoscaler("www", 4, 20)).returncode == 0
    assert part(d.ok("look"), "floor", "changed_by") == (4, "argocd")
    assert d.ok("order", release=True)["floor"] == 4 and k.notes(HPAS) == {}


def test_without_an_autoscaler_the_count_is_written_until_one_comes(k):
    k.create(workload("www", 2))
    d = k.open([*RULES, NOTE_RULE])
    assert part(d.ok("check"), "floor", "autoscaler", "ceilings", "remark") == (2, "", {}, "") and k.notes("deployments") == {}
    for floor in (5, 3, 2):
        assert part(d.ok("order", floor=floor), "floor", "wanted", "own_floor", "changed_by") == (floor, floor, 2, "")
    d.ok("order", release=True)
    assert k.open([*RULES, NOTE_RULE]).ok("order", floor=4)["own_floor"] == 2
    assert k.open([*RULES, NOTE_RULE]).ok("order", release=True)["floor"] == 2 and k.notes("deployments") == {}
    assert k.kubectl("scale", "deployment/www", "--replicas=3").returncode == 0
    assert part(d.ok("look"), "floor", "own_floor", "changed_by") == (3, 3, "kubectl")
    k.create(autoscaler("new", 3, 9, "www"))
    assert d.ok("order", floor=4)["autoscaler"] == f"HPA {k.ns}/new" and k.read(HPAS, "new")["spec"]["minReplicas"] == 4


def test_a_count_that_could_not_be_noted_is_not_guessed(k):
    k.create(workload("www", 2))
    d = k.open()
    seen = d.ok("order", floor=5)
    assert part(seen, "floor", "own_floor") == (5, 2) and "the own count is not noted" in seen["remark"]
    assert part(k.open().ok("order", release=True), "floor", "own_floor") == (5, None)
    assert d.ok("order", release=True)["floor"] == 2
    assert part(k.open().ok("look"), "own_floor", "changed_by") == (2, "")


def test_an_hpa_that_is_off_or_has_a_twin_is_a_hindrance(k):
    k.create(workload("www", 0), autoscaler("www", 1, 20))
    d = k.open()
    assert "has 0 replicas" in d.ok("order", floor=3)["hindrance"] and k.read("deployments")["spec"]["replicas"] == 0
    k.create(autoscaler("www2", 1, 5, "www"))
    assert "the HPAs www and www2 both scale" in d.ok("look", ceilings=True)["hindrance"]
    assert d.call("check")["code"] == "inval"


@pytest.mark.parametrize("kind", ["Deployment", "StatefulSet"])
def test_a_quota_is_a_ceiling_before_it_is_met_and_a_hindrance_after(k, kind):
    k.create({"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "compute"}, "spec": {"hard": {"requests.cpu": "1300m", "pods": "9"}}})
    wait_for(lambda: k.read("resourcequotas", "compute")["status"].get("used"), "the quota is counted", 3 * DEADLINE_S, 0.2)
    k.create(workload("www", 2, kind, {"requests": {"cpu": "0.3"}}), autoscaler("www", 2, 20, kind=kind))
    d = k.open(object=f"{kind}/www")
    k.until(d, lambda seen: seen["ready"] == 2)
    ceilings = {"HPA maximum": 20, "ResourceQuota compute (requests.cpu)": 4}
    assert part(d.ok("look", ceilings=True), "ceilings", "hindrance") == (ceilings, "")
    assert d.ok("order", floor=6)["ceilings"] == ceilings
    seen = k.until(d, lambda seen: seen["hindrance"] and seen["ready"] == 4, ceilings=kind == "StatefulSet")
    assert "pods cannot be created" in seen["hindrance"] and "compute" in seen["hindrance"]
    seen = k.open(without("list", "resourcequotas"), object=f"{kind}/www").ok("check")
    assert seen["ceilings"] == {"HPA maximum": 20} and "quotas are not known" in seen["remark"] and "list resourcequotas" in seen["remark"]


@long
def test_the_hpa_is_found_on_a_later_page(k):
    k.create(workload("www", 2), *(autoscaler(f"a{i}", 1, 2) for i in range(101)), autoscaler("www", 2, 20))
    assert k.open().ok("look")["autoscaler"] == f"HPA {k.ns}/www"
    for i in range(101):
        k.cluster.must("DELETE", k.cluster.path(HPAS, k.ns, f"a{i}"))


@pytest.mark.parametrize("verb, resource, right, call", [
    ("get", "deployments", "get deployments.apps", "GET /apis/apps/v1/namespaces/%s/deployments/www"),
    ("list", HPAS, f"list {HPAS}.autoscaling", f"GET /apis/autoscaling/v2/namespaces/%s/{HPAS}"),
    ("patch", HPAS, f"patch {HPAS}.autoscaling", f"PATCH /apis/autoscaling/v2/namespaces/%s/{HPAS}/www"),
    ("patch", "deployments/scale", "patch deployments.apps/scale", "PATCH /apis/apps/v1/namespaces/%s/deployments/www/scale")])
def test_a_check_names_the_call_the_answer_and_the_missing_right(k, verb, resource, right, call):
    k.create(workload("www", 2), *([] if "/scale" in resource else [autoscaler("www", 2, 20)]))
    d = k.open(without(verb, resource))
    answer = d.call("check")
    assert answer["code"] == "denied" and answer["text"].startswith(f"{call % k.ns}: 403 forbidden: User ")
    assert answer["text"].endswith(f"; give gtm's Role in {k.ns} the right to {right}")
    assert d.call("order", floor=5)["code"] == "denied" and k.read("deployments")["spec"]["replicas"] == 2
    assert (d.call("look")["code"] == "ok") == (verb == "patch")


def test_wrong_token_ca_and_object_and_a_token_that_is_renewed(k):
    k.create(workload("www", 2))
    token = k.folder / "token"
    d = k.open(section=k.cluster.section("token"))
    for text, said in ((None, "cannot be read"), (" \n", "no text"), ("a\nHost: b", "is no token"), ("outdated", "401 Unauthorized")):
        if text:
            token.write_text(text)
        answer = d.call("check")
        assert answer["code"] == "denied" and said in answer["text"] and str(token) in answer["text"] and "outdated" not in answer["text"]
    token.write_text(f"\ufeff{k.cluster.admin_token}\r\n", encoding="utf-16-le")
    d.ok("check")
    answer = k.open(section={**k.cluster.section(), "ca": Access(k.folder, k.cluster.host).ca}).call("check")
    assert answer["code"] == "denied" and "certificate" in answer["text"] and "check 'kubernetes' in the node file" in answer["text"]
    answer = k.open(object="deployments/wwww").call("check")
    assert answer["code"] == "notfound" and '404 deployments.apps "wwww" not found; check \'namespace\' and \'object\'' in answer["text"]


def test_a_client_certificate_and_a_pod_need_no_token_in_the_node_file(k):
    k.create(workload("www", 2), autoscaler("www", 2, 20))
    token = k.token()
    cert, key = k.cluster.certificate("gtm1")
    assert k.open(section={"url": k.cluster.url + "/", "ca": k.cluster.ca, "cert": cert, "key": key}).ok("order", floor=3)["floor"] == 3
    shutil.copy(k.cluster.ca, k.folder / "ca.crt")
    shutil.copy(token, k.folder / "token")
    (k.folder / "namespace").write_text(k.ns)
    pod = {"KUBERNETES_SERVICE_HOST": k.cluster.host, "KUBERNETES_SERVICE_PORT": str(kube_clusters.PORT), "GTM_SERVICE_ACCOUNT_DIR": str(k.folder)}
    assert k.driver({}, env={**os.environ, **pod}).ok("order", floor=4)["floor"] == 4


def test_with_keda_the_scaled_object_is_written(k):
    k.cluster.extensions(True)
    k.cluster.run_keda(k.ns, k.create(workload("www", 2), scaled_object("www", 0, 8)))
    d = k.open(without("patch", HPAS))
    assert part(d.ok("check"), "floor", "autoscaler", "ceilings") == (0, f"ScaledObject {k.ns}/www", {"KEDA maximum": 8})
    assert part(d.ok("order", floor=9), "floor", "own_floor", "changed_by") == (8, 0, "")
    assert k.read(SCALED)["spec"]["minReplicaCount"] == 8
    assert d.ok("order", release=True)["floor"] == 0 and k.notes(SCALED) == {}


def test_a_paused_scaled_object_without_an_hpa_still_owns_the_count(k):
    k.cluster.extensions(True)
    paused = scaled_object("www", 1, 8)
    paused["metadata"]["annotations"] = {"autoscaling.keda.sh/paused-replicas": "2"}
    k.create(workload("www", 2), paused)
    assert "is paused" in k.open().ok("order", floor=5)["hindrance"]
    assert "the right to list scaledobjects.keda.sh" in k.open(without("list", SCALED)).call("order", floor=5)["text"]
    assert k.read("deployments")["spec"]["replicas"] == 2


def test_warm_room_is_a_capacity_buffer_and_counts_when_it_is_there(k):
    k.cluster.extensions(True)
    k.cluster.hold_buffers()
    k.create(workload("www", 2), autoscaler("www", 2, 20))
    d = k.open()
    assert part(d.ok("check"), "warm", "remark") == (0, "") and not k.read(BUFFERS, "gtm-www")
    assert part(d.ok("order", floor=2, warm=5), "warm", "hindrance") == (0, "")
    assert k.read(BUFFERS, "gtm-www")["spec"] == {"scalableRef": {"apiGroup": "apps", "kind": "Deployment", "name": "www"}, "replicas": 5}
    assert part(d.ok("look"), "warm", "hindrance") == (0, "")
    k.cluster.run_buffer(k.ns, "gtm-www")
    assert d.ok("look")["warm"] == d.ok("check")["warm"] == d.ok("order", floor=2, warm=9)["warm"] == 5
    assert d.ok("order", floor=2, warm=3)["warm"] == 3
    assert d.ok("order", release=True)["warm"] == 0 and not k.read(BUFFERS, "gtm-www")


def test_a_buffer_that_cannot_be_had_does_not_hold_up_the_floor(k):
    k.cluster.extensions(True)
    k.create(workload("www", 2), autoscaler("www", 2, 20))
    d = k.open(without("create", BUFFERS))
    for seen in d.ok("order", floor=4, warm=5), d.ok("look"):
        assert part(seen, "floor", "warm", "hindrance") == (4, None, "") and "the right to create capacitybuffers" in seen["remark"]
    k.create({"apiVersion": "autoscaling.x-k8s.io/v1beta1", "kind": "CapacityBuffer", "metadata": {"name": "gtm-www"}, "spec": {"replicas": 7}})
    assert "is not gtm's" in k.open().ok("order", release=True)["remark"] and k.read(BUFFERS, "gtm-www")["spec"] == {"replicas": 7}


def test_the_stand_in_refuses_what_the_real_one_does(k):
    k.create(workload("www", 2))
    version = k.create(autoscaler("www", 2, 20))["metadata"]["resourceVersion"]
    k.cluster.change(HPAS, k.ns, "www", {"spec": {"minReplicas": 3}})
    stale = {"metadata": {"resourceVersion": version}}
    for resource, name, patch, status in ((HPAS, "www", {**stale, "spec": {"minReplicas": 4}}, 409),
                                          (HPAS, "www", {"spec": {"minReplicas": 21}}, 422),
                                          (HPAS, "www", {"spec": {"minReplicas": 0}}, 422), (HPAS, "none", {"spec": {}}, 404),
                                          ("deployments", "www/scale", {**stale, "spec": {"replicas": 4}}, 409)):
        assert k.cluster.request("PATCH", k.cluster.path(resource, k.ns, name), patch)[0] == status, patch
    assert k.cluster.change(HPAS, k.ns, "www", {"spec": {"minReplicas": None}})["spec"]["minReplicas"] == 1


def test_gtmd_is_mended_by_reloads_starts_a_fleet_and_gives_the_floors_back(k):
    """A namespace stands for each region; the numbers are those of fleet_world.py. us-east is reached by the node file."""
    k.cluster.extensions(False)
    teams = {fleet_world.US: k, **{region: Team(k.cluster, k.folder, k.stack) for region in (fleet_world.EU, fleet_world.AP)}}
    ways = {}
    for i, (region, team) in enumerate(teams.items()):
        team.create(workload("www", 2), autoscaler("www", 2, 40))
        team.users = 10 * i
        ways[region] = {"namespace": team.ns, **({} if team is k else k.cluster.provider(team.token()))}
        k.stack.enter_context(contextlib.closing(fleet_world.Server(address(11 + i))))
    w = fleet_world.World({})
    with gtmd(w.intent(provider={"in": ways}), zones={"example.com.zone": ZONE}, node="kubernetes: {url: 10.0.1.6}\n") as w.node:
        def reload(rules):
            w.node.write("node.yaml", w.node.node_text.replace("{url: 10.0.1.6}", json.dumps(k.cluster.section(k.token(rules)))))
            w.ctl("reload")

        def floors():
            for team in teams.values():
                k.cluster.run_pods(team.ns)
            return [team.read(HPAS)["spec"]["minReplicas"] for team in teams.values()]

        def refusal():
            return " ".join(w.say("start", code=5).split())

        assert w.node.ask("www.example.com", "A").answer and w.problem("NodeFileWrong")
        w.until(lambda: w.column("floor"), [27] * 3)
        assert "a section 'kubernetes: {url, ca, token}'" in refusal()
        reload(without("patch", HPAS))
        assert f"the right to patch {HPAS}.autoscaling" in refusal() and floors() == [2] * 3
        reload(RULES)
        w.say("start")
        w.until(lambda: (floors(), w.column("ready")), ([27] * 3, [27] * 3), 4 * DEADLINE_S)
        w.say("stop")
        w.until(floors, [2] * 3)
        assert k.notes(HPAS) == {}


# --- faults


def test_an_order_that_is_repeated_writes_nothing(s):
    d = s.open()
    for _ in range(3):
        d.ok("order", floor=5)
    assert [(r.method, r.content_type) for r in s.cluster.writes()] == [("PATCH", "application/merge-patch+json")]
    s.cluster.requests.clear()
    d.ok("look")
    assert len(s.cluster.requests) == 2


def test_who_was_faster_is_read_again_but_not_for_ever(s):
    d = s.open()
    s.cluster.fail(0, method="PATCH", before=lambda: s.cluster.patch(HPAS, s.ns, "www", {"spec": {"minReplicas": 3, "maxReplicas": 7}}))
    assert part(d.ok("order", floor=9), "floor", "own_floor") == (7, 3)
    s.cluster.requests.clear()
    s.cluster.fail(409, 100, "PATCH")
    assert d.call("order", floor=5)["code"] == "conflict" and len(s.cluster.writes()) == 4


@pytest.mark.parametrize("status, retry_after, code", [(429, 7, "limit"), (503, 2, "io"), (500, 0, "io"), (504, 0, "timeout")])
def test_pressure_is_told_with_its_time_and_not_answered_by_asking_again(s, status, retry_after, code):
    d = s.open()
    s.cluster.fail(status, retry_after=retry_after)
    assert part(d.call("order", floor=5), "code", "retry_ms") == (code, retry_after * 1000) and len(s.cluster.requests) == 1
    assert d.ok("order", floor=5)["floor"] == 5


def test_an_expired_list_begins_again_and_an_endless_one_ends(s):
    for i in range(100):
        s.cluster.store.put((HPAS, s.ns, f"x{i}"), autoscaler(f"x{i}", 1, 2), "helm")
    d = s.open()
    s.cluster.fail(410, 2, path="continue=")
    assert part(d.ok("check"), "autoscaler", "hindrance") == (f"HPA {s.ns}/www", "")
    s.cluster.fail(410, 3, path="continue=")
    assert d.call("check")["code"] == "conflict"
    s.cluster.store.objects = {key: obj for key, obj in s.cluster.store.objects.items() if key[2] == "www"}
    s.cluster.fail(200, 1000, path="limit=", body=b'{"kind": "HorizontalPodAutoscalerList", "metadata": {"continue": "&x"}, "items": []}')
    assert "the list does not end" in d.call("check")["text"]


@pytest.mark.parametrize("body", [b"", b"<html>Sign in</html>", b"{}", b'{"kind": "HorizontalPodAutoscalerList"}', b" " * (5 << 20)], ids=len)
def test_a_list_that_is_none_does_not_mean_that_there_is_no_autoscaler(s, body):
    s.cluster.fail(200, path="limit=", body=body)
    assert s.open().call("order", floor=5)["code"] == "parse" and not s.cluster.writes()


def test_a_servers_words_are_cut_and_cannot_steer_a_terminal(s):
    s.cluster.fail(422, method="PATCH", body=json.dumps({"message": "\x1b[2J" + "ü" * 900}).encode())
    text = s.open().call("order", floor=5)["text"]
    assert "422 ?[2Jüü" in text and text.endswith("ü...; a policy of the cluster may forbid it")


def test_a_server_that_is_away_or_silent_and_closing_meanwhile(s):
    d = s.open()
    d.ok("look")
    s.cluster.stop()
    try:
        answer = d.call("look")
    finally:
        s.cluster.start()
    assert answer["code"] == "unreachable" and s.cluster.url in answer["text"]
    d.ok("look")
    with socket.create_server((address(203), 0)) as silent:
        for ms in (0, 50):
            d = s.open(section={**s.cluster.section(), "url": "https://%s:%d" % silent.getsockname()})
            assert d.call("order", floor=5, close_after_ms=ms)["text"] == "closed"


def test_each_region_has_its_own_way_and_the_nodes_token_stays_with_its_own(s):
    node = f"kubernetes: {json.dumps(s.cluster.section())}"
    assert "run a node in eu-west" in s.driver({}, node, region="eu-west").opened["text"]
    assert "give %s a section 'kubernetes" % (s.folder / "node.yaml") in s.driver({}).opened["text"]
    assert "names no workload" in s.driver({"object": "pods/../x"}, node).opened["text"]
    shutil.copy(s.token(), s.folder / "eu.token")
    there = {**s.cluster.provider("eu.token"), "namespace": s.ns}
    assert s.driver({"namespace": "other", "in": {"eu-west": there}}, region="eu-west").ok("order", floor=3)["floor"] == 3
    del there["token"]
    assert "401" in s.driver(there, node).call("look")["text"]


def test_metric_remembers_the_floor_and_knows_nothing_else(tmp_path):
    with Driver(tmp_path, "{kind: metric}", region="eu-west") as d:
        assert part(d.ok("check"), "floor", "ready") == (None, None)
        assert d.ok("order", floor=7, warm=2)["floor"] == 7
        assert part(d.ok("look"), "floor", "own_floor", "wanted", "ready", "warm") == (7, None, None, None, None)
        assert d.ok("order", release=True)["floor"] is None


def test_the_stand_in_as_a_program_follows_a_floor_late(tmp_path):
    command = [sys.executable, ROOT / "tests" / "support" / "kube.py", tmp_path, "--listen", f"{address(204)}:0", "--hpa", "2", "9",
               "--hpa-delay", "0.2", "--start-delay", "3600"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as program:
        try:
            node = f"kubernetes: {{url: '{program.stdout.readline().strip()}', ca: ca.pem, token: {{file: admin.token}}}}"
            with Driver(tmp_path, "{kind: kubernetes, namespace: prod}", node) as d:
                assert part(d.ok("order", floor=5), "floor", "wanted") == (5, 2)
                wait_for(lambda: part(d.ok("look"), "wanted", "ready") == (5, 2), "the HPA has followed, and no new pod is ready", every_s=0.1)
        finally:
            program.terminate()
    assert program.returncode == 0
