# SPDX-License-Identifier: Apache-2.0
"""The objects of kube.py: versions, merge patches (RFC 7386), field owners, and what Kubernetes' controllers do with them.

Nothing runs by itself: settle() catches up with the clock, and kube.py calls it before it looks. One thread at a time.
"""
import copy
import json
import time
import uuid
from typing import Any, NamedTuple

Json = dict[str, Any]
Path = tuple[str, ...]
Key = tuple[str, str, str]  # resource, namespace, name


class Resource(NamedTuple):
    group: str
    version: str
    kind: str
    short: str
    custom: bool = False

    @property
    def api(self) -> str:
        return f"{self.group}/{self.version}".lstrip("/")


HPAS, SCALED, BUFFERS, QUOTAS = "horizontalpodautoscalers", "scaledobjects", "capacitybuffers", "resourcequotas"
WORKLOADS = ("deployments", "statefulsets")
RESOURCES = {
    "deployments": Resource("apps", "v1", "Deployment", "deploy"),
    "statefulsets": Resource("apps", "v1", "StatefulSet", "sts"),
    HPAS: Resource("autoscaling", "v2", "HorizontalPodAutoscaler", "hpa"),
    QUOTAS: Resource("", "v1", "ResourceQuota", "quota"),
    SCALED: Resource("keda.sh", "v1alpha1", "ScaledObject", "so", True),
    "rollouts": Resource("argoproj.io", "v1alpha1", "Rollout", "ro", True),
    BUFFERS: Resource("autoscaling.x-k8s.io", "v1beta1", "CapacityBuffer", "cb", True),
}
CONTROLLER = "kube-controller-manager"
UNITS = {"Ki": 2**10, "Mi": 2**20, "Gi": 2**30, "m": 0.001, "k": 1e3, "M": 1e6, "G": 1e9, "": 1}


class Refusal(Exception):
    """An answer of kind Status."""

    def __init__(self, code: int, reason: str, message: str, retry_after: int = 0) -> None:
        super().__init__(message)
        self.code, self.retry_after = code, retry_after
        self.body: Json = {"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Failure", "message": message,
                           "reason": reason, "code": code}


def full_name(resource: str) -> str:
    return f"{resource}.{RESOURCES[resource].group}".rstrip(".")


def merged(target: Any, patch: Any) -> Any:
    if not isinstance(patch, dict):
        return copy.deepcopy(patch)
    out = dict(target) if isinstance(target, dict) else {}
    for key, value in patch.items():
        if value is None:
            out.pop(key, None)
        else:
            out[key] = merged(out.get(key), value)
    return out


def leaves(value: Any, at: Path) -> dict[Path, Any]:
    if not isinstance(value, dict):
        return {} if value is None else {at: value}
    return {path: leaf for key, child in value.items() for path, leaf in leaves(child, (*at, key)).items()}


def fields(obj: Json) -> dict[Path, Any]:
    """What can have an owner. A list counts as one value."""
    out = leaves(obj.get("spec"), ("spec",))
    for part in ("annotations", "labels"):
        out.update(leaves(obj.get("metadata", {}).get(part), ("metadata", part)))
    return out


def nested(paths: list[Path], prefix: str, leaf: Any) -> Json:
    out: Json = {}
    for path in paths:
        at = out
        for key in path[:-1]:
            at = at.setdefault(prefix + key, {})
        at[prefix + path[-1]] = copy.copy(leaf)
    return out


def quantity(text: Any) -> float:
    unit = next(u for u in UNITS if str(text).endswith(u))
    return float(str(text).removesuffix(unit)) * UNITS[unit]


def stamp() -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())


class Store:
    def __init__(self) -> None:
        self.objects: dict[Key, Json] = {}
        self.version = 100
        self.hpa_delay_s = 0.0  # from a change to the HPA's next pass; 15 s at most in Kubernetes
        self.start_delay_s = 0.0  # from a new pod to a ready one
        self.warm_delay_s = 0.0  # from a CapacityBuffer to its room
        self.room: int | None = None  # pods of a workload beyond this stay pending
        self.wishes: dict[tuple[str, str], int] = {}  # what an HPA's metrics ask for, by its workload; else the least
        self.owners: dict[Key, dict[tuple[str, str, str], set[Path]]] = {}
        self.changed: dict[Key, float] = {}
        self.pods: dict[Key, list[float]] = {}  # when each is ready

    def get(self, key: Key) -> Json:
        if key not in self.objects:
            raise Refusal(404, "NotFound", f'{full_name(key[0])} "{key[2]}" not found')
        return self.objects[key]

    def keys(self, resource: str, namespace: str | None = None) -> list[Key]:
        return sorted(k for k in self.objects if k[0] == resource and namespace in (None, k[1]))

    def delete(self, key: Key) -> None:
        self.get(key)
        del self.objects[key], self.owners[key]
        self.pods.pop(key, None)

    def complete(self, key: Key, obj: Json) -> None:
        """Defaults, and the checks that a floor can fail."""
        spec, wrong = obj.setdefault("spec", {}), ""
        if key[0] in WORKLOADS and spec.setdefault("replicas", 1) < 0:
            wrong = f"spec.replicas: Invalid value: {spec['replicas']}: must be greater than or equal to 0"
        elif key[0] == HPAS and spec.setdefault("minReplicas", 1) < 1:
            wrong = f"spec.minReplicas: Invalid value: {spec['minReplicas']}: must be greater than or equal to 1"
        elif key[0] == HPAS and spec.get("maxReplicas", 0) < spec["minReplicas"]:
            wrong = f"spec.maxReplicas: Invalid value: {spec.get('maxReplicas', 0)}: must be greater than or equal to `minReplicas`"
        elif not all(isinstance(v, str) for v in obj["metadata"].get("annotations", {}).values()):
            wrong = "metadata.annotations: Invalid value: must be strings"
        if wrong:
            raise Refusal(422, "Invalid", f'{RESOURCES[key[0]].kind}.{RESOURCES[key[0]].group} "{key[2]}" is invalid: {wrong}')

    def put(self, key: Key, obj: Json, manager: str, subresource: str = "", dry: bool = False, applied: set[Path] | None = None) -> Json:
        """Stores an object, new or not. Who changes a field takes it from its owners."""
        old = self.objects.get(key, {})
        obj, meta = copy.deepcopy(obj), old.get("metadata", {})
        if old and obj.setdefault("metadata", {}).get("resourceVersion", meta["resourceVersion"]) != meta["resourceVersion"]:
            raise Refusal(409, "Conflict", f'Operation cannot be fulfilled on {full_name(key[0])} "{key[2]}": the object has been modified; '
                          "please apply your changes to the latest version and try again")
        obj.update(apiVersion=RESOURCES[key[0]].api, kind=RESOURCES[key[0]].kind)
        self.complete(key, obj)
        if subresource != "status":
            obj["status"] = old.get("status", {})
        before, after = fields(old), fields(obj)
        touched = {p for p in {*before, *after} if before.get(p) != after.get(p)}
        owners = {who: paths - touched for who, paths in self.owners.get(key, {}).items()}
        me = (manager, "Update" if applied is None else "Apply", subresource)
        owners[me] = owners.get(me, set()) | (touched & set(after)) if applied is None else applied
        if old and obj == old and {w: p for w, p in owners.items() if p} == self.owners[key]:
            return old
        owners = {who: paths for who, paths in owners.items() if paths}
        obj["metadata"].update(
            name=key[2], namespace=key[1], uid=meta.get("uid", str(uuid.uuid4())), creationTimestamp=meta.get("creationTimestamp", stamp()),
            generation=meta.get("generation", 0) + (obj["spec"] != old.get("spec")),
            managedFields=[{"manager": who[0], "operation": who[1], "apiVersion": obj["apiVersion"], "time": stamp(), "fieldsType": "FieldsV1",
                            "fieldsV1": nested(sorted(paths), "f:", {}), **({"subresource": who[2]} if who[2] else {})}
                           for who, paths in owners.items()])
        if not dry:
            self.version += 1
            obj["metadata"]["resourceVersion"] = str(self.version)
            self.objects[key], self.owners[key] = obj, owners
            if obj["spec"] != old.get("spec"):
                self.changed[key] = time.monotonic()
        return obj

    def patch(self, key: Key, patch: Json, manager: str, subresource: str = "", dry: bool = False) -> Json:
        return self.put(key, merged(self.get(key), patch), manager, subresource, dry)

    def apply(self, key: Key, config: Json, manager: str, force: bool, dry: bool) -> Json:
        """Server-side apply: others' fields conflict, and a field that its last owner drops goes back to its default."""
        old, wanted, me = self.objects.get(key, {}), fields(config), (manager, "Apply", "")
        others = {path: who for who, paths in self.owners.get(key, {}).items() if who != me for path in paths}
        for path, value in wanted.items():
            if not force and path in others and fields(old)[path] != value:
                raise Refusal(409, "Conflict", f'Apply failed with 1 conflict: conflict with "{others[path][0]}" using '
                              f'{RESOURCES[key[0]].api}: .{".".join(path)}')
        dropped = [p for p in self.owners.get(key, {}).get(me, ()) if p not in wanted and p not in others]
        return self.put(key, merged(merged(old, nested(dropped, "", None)), config), manager, dry=dry, applied=set(wanted))

    def scale(self, workload: Json) -> Json:
        meta = {k: workload["metadata"][k] for k in ("name", "namespace", "uid", "resourceVersion", "creationTimestamp")}
        replicas = workload["spec"]["replicas"]
        return {"kind": "Scale", "apiVersion": "autoscaling/v1", "metadata": meta, "spec": {"replicas": replicas} if replicas else {},
                "status": {"replicas": workload["status"].get("replicas", 0)}}

    # --- the controllers ---

    def report(self, key: Key, status: Json) -> None:
        status = {k: v for k, v in status.items() if v}  # as Go leaves out what is 0
        if status != self.objects[key]["status"]:
            self.put(key, {**self.objects[key], "status": status}, CONTROLLER, "status")

    def settle(self) -> None:
        now = time.monotonic()
        for key in self.keys(SCALED):
            self.keda(key)
        for key in self.keys(HPAS):
            self.autoscale(key, now)
        for key in [k for resource in WORKLOADS for k in self.keys(resource)]:
            self.run_pods(key, now)
        for key in self.keys(QUOTAS):
            hard = self.objects[key]["spec"].get("hard", {})
            self.report(key, {"hard": hard, "used": {what: f"{round(self.used(key[1], what) * 1000)}m" for what in hard}})
        for key in self.keys(BUFFERS):
            there = now >= self.changed[key] + self.warm_delay_s
            self.report(key, {"replicas": self.objects[key]["spec"].get("replicas"), "conditions": [
                {"type": "ReadyForProvisioning", "status": "True"},
                {"type": "Provisioning", "status": str(there), "reason": "FitsExistingCapacity" if there else "RequiresNewCapacity"}]})

    def keda(self, key: Key) -> None:
        """KEDA keeps an HPA of its own in step with the ScaledObject, and has none while it is paused."""
        meta, spec = self.objects[key]["metadata"], self.objects[key]["spec"]
        hpa = (HPAS, key[1], f"keda-hpa-{key[2]}")
        if "autoscaling.keda.sh/paused-replicas" in meta.get("annotations", {}):
            if hpa in self.objects:
                self.delete(hpa)
            return
        owner = {"apiVersion": RESOURCES[SCALED].api, "kind": "ScaledObject", "name": key[2], "uid": meta["uid"], "controller": True}
        self.put(hpa, merged(self.objects.get(hpa), {"metadata": {"ownerReferences": [owner]}, "spec": {
            "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", **spec["scaleTargetRef"]},
            "minReplicas": max(1, spec.get("minReplicaCount", 0)), "maxReplicas": spec.get("maxReplicaCount", 100)}}), "keda")

    def autoscale(self, key: Key, now: float) -> None:
        """The count goes between the bounds at once, also downwards; at 0 replicas the HPA is off."""
        spec, due = self.objects[key]["spec"], self.changed[key] + self.hpa_delay_s
        target = (spec["scaleTargetRef"]["kind"].lower() + "s", key[1], spec["scaleTargetRef"]["name"])
        if now < due or target not in self.objects:
            return
        current = self.objects[target]["spec"]["replicas"]
        desired = current and min(max(self.wishes.get(target[1:], 0), spec["minReplicas"]), spec["maxReplicas"])
        if desired != current:
            since = max(due, self.changed[target])
            self.patch(target, {"spec": {"replicas": desired}}, CONTROLLER, "scale")
            self.changed[target] = since  # when it would have happened, had somebody looked
        self.report(key, {"currentReplicas": desired, "desiredReplicas": desired})

    def need(self, key: Key, what: str) -> float:
        if what in ("pods", "count/pods"):
            return 1
        part, _, name = what.rpartition(".")
        containers = self.objects[key]["spec"].get("template", {}).get("spec", {}).get("containers", [])
        return sum(quantity(c.get("resources", {}).get(part or "requests", {}).get(name, 0)) for c in containers)

    def used(self, namespace: str, what: str) -> float:
        return sum(len(pods) * self.need(key, what) for key, pods in self.pods.items() if key[1] == namespace)

    def over_quota(self, key: Key) -> str:
        for quota in self.keys(QUOTAS, key[1]):
            for what, hard in self.objects[quota]["spec"].get("hard", {}).items():
                if self.used(key[1], what) + self.need(key, what) > quantity(hard) + 1e-6:
                    return f'pods "{key[2]}-x" is forbidden: exceeded quota: {quota[2]}, limited: {what}={hard}'
        return ""

    def run_pods(self, key: Key, now: float) -> None:
        obj, pods, refused = self.objects[key], self.pods.setdefault(key, []), ""
        del pods[obj["spec"]["replicas"]:]
        while len(pods) < obj["spec"]["replicas"] and not (refused := self.over_quota(key)):
            pods.append(self.changed[key] + self.start_delay_s)
        ready = sum(at <= now for at in pods[:self.room])
        failure = {"type": "ReplicaFailure", "status": "True", "reason": "FailedCreate", "message": refused}
        self.report(key, {"observedGeneration": obj["metadata"]["generation"], "replicas": len(pods), "readyReplicas": ready,
                          "availableReplicas": ready, "conditions": [failure] if refused and key[0] == "deployments" else []})


def parsed(body: bytes) -> Json:
    try:
        value = json.loads(body)
    except ValueError as error:
        raise Refusal(400, "BadRequest", f"error decoding the body: {error}") from error
    if not isinstance(value, dict):
        raise Refusal(400, "BadRequest", "the body is no object")
    return value
