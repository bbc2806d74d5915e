# SPDX-License-Identifier: Apache-2.0
"""A stand-in for the parts of AWS that gtm uses, on loopback only: Auto Scaling, EC2, CloudWatch, ECS, Application Auto Scaling,
Service Quotas.

Its form is checked with botocore: each signature is made again, each request must be valid and be what botocore sends for the
same parameters, and each answer must come out of botocore's parser as it went in. What fails there is kept in `faults`.
Its behaviour is our reading of AWS's documentation.
"""
import datetime
import functools
import http.server
import itertools
import json
import re
import threading
import urllib.parse
from xml.sax.saxutils import escape

import botocore.auth
import botocore.awsrequest
import botocore.config
import botocore.credentials
import botocore.parsers
import botocore.serialize
import botocore.session

KEY, SECRET = "AKIDSTANDIN", "stand/in+secret"
MODELS = {"monitoring": "cloudwatch", "servicequotas": "service-quotas"}
QUOTAS = {"L-1216C47A": "Standard/OnDemand", "L-34B43A08": "Standard/Spot", "L-3032A538": "Standard/OnDemand", "L-36FBB829": "Standard/Spot"}
VCPU = {"large": 2, "xlarge": 4}
SESSION = botocore.session.Session()


class Refusal(Exception):
    def __init__(self, status, code, message="", headers=None):
        super().__init__(code)
        self.status, self.code, self.message, self.headers = status, code, message, headers or {}


@functools.cache
def model(service):
    return SESSION.get_service_model(MODELS.get(service, service))


def now():
    return datetime.datetime.now(datetime.timezone.utc).replace(microsecond=0)


def from_form(shape, form, name, ec2):
    """The value that a form has under name, or None."""
    if name and not any(key == name or key.startswith(name + ".") for key in form):
        return None
    if shape.type_name == "structure":
        names = {key: member.serialization.get("name", key) for key, member in shape.members.items()}
        found = {key: from_form(shape.members[key], form, f"{name}.{wire[0].upper()}{wire[1:]}".lstrip("."), ec2) for key, wire in names.items()}
        return {key: value for key, value in found.items() if value is not None}
    if shape.type_name == "list":
        items = (from_form(shape.member, form, f"{name}.{n}" if ec2 else f"{name}.member.{n}", ec2) for n in itertools.count(1))
        return list(itertools.takewhile(lambda item: item is not None, items))
    readers = {"integer": int, "boolean": {"true": True, "false": False}.get,
               "timestamp": lambda t: datetime.datetime.fromisoformat(t[:-1] + "+00:00")}
    return readers.get(shape.type_name, str)(form[name])


def to_xml(shape, value, name):
    if shape.type_name == "structure":
        inner = "".join(to_xml(shape.members[key], v, shape.members[key].serialization.get("name", key)) for key, v in value.items())
    elif shape.type_name == "list":
        inner = "".join(to_xml(shape.member, v, shape.member.serialization.get("name", "member")) for v in value)
    elif shape.type_name == "timestamp":
        inner = value.strftime("%Y-%m-%dT%H:%M:%S.000Z")
    else:
        inner = json.dumps(value) if isinstance(value, bool) else escape(str(value))
    return f"<{name}>{inner}</{name}>\n" if inner else f"<{name}/>"


def read_request(service, headers, body):
    """(operation, parameters)"""
    meta = model(service).metadata
    if meta["protocol"] == "json":
        operation, params = model(service).operation_model(headers["X-Amz-Target"].split(".")[1]), json.loads(body)
    else:
        form = dict(urllib.parse.parse_qsl(body.decode(), keep_blank_values=True, strict_parsing=True))
        operation = model(service).operation_model(form["Action"])
        params = from_form(operation.input_shape, form, "", meta["protocol"] == "ec2")
    theirs = botocore.serialize.create_serializer(meta["protocol"]).serialize_to_request(params, operation)
    assert all(headers[name] == value for name, value in theirs["headers"].items()), theirs["headers"]
    if meta["protocol"] != "json":
        def untimed(pairs):
            return {key: str(value) for key, value in pairs.items() if not key.endswith("Time")}
        assert untimed(theirs["body"]) == untimed(form), (theirs["body"], form)
    return operation, params


def write_answer(service, operation, result):
    meta, shape = model(service).metadata, operation.output_shape
    if meta["protocol"] == "json":
        body = json.dumps(result, default=lambda time: time.timestamp())
    elif meta["protocol"] == "ec2":
        body = to_xml(shape, result, operation.name + "Response")
    else:
        inner = to_xml(shape, result, operation.name + "Result") if shape else ""
        body = f'<{operation.name}Response xmlns="{meta["xmlNamespace"]}">{inner}<ResponseMetadata><RequestId>1</RequestId></ResponseMetadata>' \
               f'</{operation.name}Response>'
    parsed = botocore.parsers.create_parser(meta["protocol"]).parse({"body": body.encode(), "headers": {}, "status_code": 200}, shape)
    parsed.pop("ResponseMetadata", None)
    assert parsed == result, (parsed, result)
    return body


def write_refusal(service, refusal):
    protocol = model(service).metadata["protocol"]
    error = f"<Error><Code>{refusal.code}</Code><Message>{escape(refusal.message)}</Message></Error>"
    body = {"json": json.dumps({"__type": f"com.amazon.coral#{refusal.code}", "message": refusal.message}),
            "ec2": f"<Response><Errors>{error}</Errors><RequestID>1</RequestID></Response>",
            "query": f"<ErrorResponse>{error}<RequestId>1</RequestId></ErrorResponse>"}[protocol]
    parsed = botocore.parsers.create_parser(protocol).parse({"body": body.encode(), "headers": {}, "status_code": refusal.status}, None)
    assert parsed["Error"]["Code"] == refusal.code
    return body


class Region:
    """One account in one region. Each public method with AWS's name is that call. Instances and tasks start at once."""

    def __init__(self):
        self.groups, self.policies, self.schedules, self.activities = {}, {}, {}, {}
        self.services, self.targets = {}, {}
        self.quotas = dict.fromkeys(QUOTAS, 1000.0)
        self.others_vcpu = 0
        self.no_capacity = None  # the message with which starts fail
        self.spot, self.numbers = set(), itertools.count(1)

    def add_group(self, name, least, most, count, policy=True, **more):
        self.groups[name] = {"AutoScalingGroupName": name, "MinSize": least, "MaxSize": most, "DesiredCapacity": count, "DefaultCooldown": 300,
                             "AvailabilityZones": ["a"], "HealthCheckType": "EC2", "CreatedTime": now(), "Instances": [], "Tags": [],
                             "SuspendedProcesses": [], **more}
        self.policies[name] = [{"PolicyName": "cpu", "Enabled": True}] if policy else []
        self.schedules[name], self.activities[name] = [], []
        self.settle(self.groups[name])
        return self.groups[name]

    def add_service(self, cluster, name, count, bounds=None, **more):
        self.services[cluster, name] = {
            "serviceName": name, "serviceArn": f"arn:aws:ecs:r:1:service/{cluster}/{name}", "clusterArn": f"arn:aws:ecs:r:1:cluster/{cluster}",
            "status": "ACTIVE", "desiredCount": count, "runningCount": count, "pendingCount": 0, "launchType": "FARGATE",
            "taskDefinition": "web:1", "events": [], "tags": [], **more}
        if bounds:
            self.targets[f"service/{cluster}/{name}"] = {"MinCapacity": bounds[0], "MaxCapacity": bounds[1]}
            self.policies[f"service/{cluster}/{name}"] = [{"PolicyName": "cpu", "PolicyType": "TargetTrackingScaling"}]
        return self.services[cluster, name]

    def used(self, spot):
        ours = sum(VCPU[i["InstanceType"].split(".")[1]] for g in self.groups.values()
                   for i in g["Instances"] if (i["InstanceId"] in self.spot) == spot)
        return ours + (0 if spot else self.others_vcpu + sum(s["runningCount"] for s in self.services.values()) / 2)

    def launch(self, group):
        """Returns why not, or None."""
        policy = group.get("MixedInstancesPolicy", {})
        kind = policy.get("LaunchTemplate", {}).get("Overrides", [{}])[0].get("InstanceType", "m5.large")
        shares = {"OnDemandBaseCapacity": 0, "OnDemandPercentageAboveBaseCapacity": 100, **policy.get("InstancesDistribution", {})}
        base, on_demand = shares["OnDemandBaseCapacity"], sum(i["InstanceId"] not in self.spot for i in group["Instances"])
        spot = on_demand >= base + max(0, len(group["Instances"]) + 1 - base) * shares["OnDemandPercentageAboveBaseCapacity"] / 100
        quota = self.quotas["L-34B43A08" if spot else "L-1216C47A"]
        if self.used(spot) + VCPU[kind.split(".")[1]] > quota:
            return "Max spot instance count exceeded." if spot else \
                f"You have requested more vCPU capacity than your current vCPU limit of {quota:.0f} allows."
        if self.no_capacity:
            return self.no_capacity
        name = f"i-{next(self.numbers):08x}"
        self.spot |= {name} if spot else set()
        group["Instances"].append({"InstanceId": name, "InstanceType": kind, "AvailabilityZone": "a", "LifecycleState": "InService",
                                   "HealthStatus": "Healthy", "ProtectedFromScaleIn": False})
        return None

    def settle(self, group):
        del group["Instances"][group["DesiredCapacity"]:]
        while len(group["Instances"]) < group["DesiredCapacity"] and not any(p["ProcessName"] == "Launch" for p in group["SuspendedProcesses"]):
            why = self.launch(group)
            self.activities[group["AutoScalingGroupName"]].insert(0, {
                "ActivityId": "1", "AutoScalingGroupName": group["AutoScalingGroupName"], "Description": "Launching a new EC2 instance.",
                "Cause": "a difference", "StartTime": now(), "StatusCode": "Failed" if why else "Successful",
                **({"StatusMessage": why + " Launching EC2 instance failed."} if why else {})})
            if why:
                return

    def group(self, name):
        if name not in self.groups:
            raise Refusal(400, "ValidationError", "AutoScalingGroup name not found")
        return self.groups[name]

    def DescribeAutoScalingGroups(self, AutoScalingGroupNames=(), Filters=()):
        for f in Filters:
            AutoScalingGroupNames = [name for name, g in self.groups.items() for t in g["Tags"]
                                     if f"tag:{t['Key']}" == f["Name"] and t["Value"] in f["Values"]]
        return {"AutoScalingGroups": [self.groups[name] for name in AutoScalingGroupNames if name in self.groups]}

    def DescribePolicies(self, AutoScalingGroupName):
        return {"ScalingPolicies": self.policies[AutoScalingGroupName]}

    def DescribeScalingPolicies(self, **target):
        return {"ScalingPolicies": [{"PolicyARN": "arn", "CreationTime": now(), **target, **p} for p in self.policies[target["ResourceId"]]]}

    def DescribeScheduledActions(self, AutoScalingGroupName=None, **target):
        if target:
            return {"ScheduledActions": []}
        return {"ScheduledUpdateGroupActions": self.schedules[AutoScalingGroupName]}

    def DescribeScalingActivities(self, AutoScalingGroupName, MaxRecords):
        return {"Activities": self.activities[AutoScalingGroupName][:MaxRecords]}

    def UpdateAutoScalingGroup(self, AutoScalingGroupName, MixedInstancesPolicy=None, **sizes):
        group = self.group(AutoScalingGroupName)
        after = {**group, **sizes}
        if "DesiredCapacity" not in sizes:
            after["DesiredCapacity"] = max(after["DesiredCapacity"], after["MinSize"])
        if not after["MinSize"] <= after["DesiredCapacity"] <= after["MaxSize"]:
            raise Refusal(400, "ValidationError", "Desired capacity must be between the min size and max size")
        if MixedInstancesPolicy:
            template = MixedInstancesPolicy.get("LaunchTemplate")
            if template and ({"LaunchTemplateId", "LaunchTemplateName"} <= set(template["LaunchTemplateSpecification"]) or
                             any("." not in o["InstanceType"] for o in template["Overrides"])):
                raise Refusal(400, "ValidationError", "The specified instance type or launch template is not valid")
            group["MixedInstancesPolicy"]["InstancesDistribution"].update(MixedInstancesPolicy["InstancesDistribution"])
            group["MixedInstancesPolicy"].update({"LaunchTemplate": template} if template else {})
        group.update(after)
        self.settle(group)
        return {}

    def DeleteTags(self, Tags):
        for tag in Tags:
            group = self.group(tag["ResourceId"])
            group["Tags"] = [t for t in group["Tags"] if t["Key"] != tag["Key"]]
        return {}

    def CreateOrUpdateTags(self, Tags):
        assert all(len(tag["Value"]) <= 256 and tag["PropagateAtLaunch"] is False for tag in Tags)
        self.DeleteTags(Tags)
        for tag in Tags:
            self.group(tag["ResourceId"])["Tags"].append(tag)
        return {}

    def PutWarmPool(self, AutoScalingGroupName, **pool):
        self.group(AutoScalingGroupName)["WarmPoolConfiguration"] = {"MinSize": 0, "PoolState": "Stopped", **pool}
        return {}

    def DescribeWarmPool(self, AutoScalingGroupName, NextToken="0"):
        pool, first = self.group(AutoScalingGroupName)["WarmPoolConfiguration"], int(NextToken)
        one = {"InstanceId": "i-0", "AvailabilityZone": "a", "LifecycleState": "Warmed:" + pool["PoolState"], "HealthStatus": "Healthy",
               "ProtectedFromScaleIn": False}
        return {"Instances": [one] * min(50, pool["MinSize"] - first), **({"NextToken": str(first + 50)} if pool["MinSize"] > first + 50 else {})}

    def DescribeInstances(self, Filters, MaxResults, NextToken="0"):
        name = next(f["Values"][0] for f in Filters if f["Name"] == "tag:aws:autoscaling:groupName")
        found = [{"InstanceId": i["InstanceId"], "InstanceType": i["InstanceType"],
                  "CpuOptions": {"CoreCount": VCPU[i["InstanceType"].split(".")[1]] // 2, "ThreadsPerCore": 2},
                  **({"InstanceLifecycle": "spot"} if i["InstanceId"] in self.spot else {})} for i in self.groups[name]["Instances"]]
        end = int(NextToken) + MaxResults
        return {"Reservations": [{"Instances": [i]} for i in found[int(NextToken):end]], **({"NextToken": str(end)} if end < len(found) else {})}

    def GetServiceQuota(self, ServiceCode, QuotaCode):
        assert (ServiceCode == "fargate") == (QuotaCode in ("L-3032A538", "L-36FBB829"))
        return {"Quota": {"QuotaCode": QuotaCode, "Value": float(self.quotas[QuotaCode]), "UsageMetric": {
            "MetricNamespace": "AWS/Usage", "MetricName": "ResourceCount", "MetricDimensions": {"Class": QUOTAS[QuotaCode], "Resource": "vCPU"}}}}

    def GetMetricStatistics(self, Dimensions, StartTime, EndTime, **_):
        assert StartTime < EndTime
        used = self.used({d["Name"]: d["Value"] for d in Dimensions}["Class"].endswith("Spot"))
        return {"Datapoints": [{"Timestamp": now() - datetime.timedelta(minutes=age), "Maximum": float(vcpu)}
                               for age, vcpu in ((3, 0), (1, used), (2, 0))]}

    def service(self, arn):
        return self.services[tuple(arn.split("/")[-2:])]

    def run_tasks(self, service, count):
        fit = service["runningCount"] + int((self.quotas["L-3032A538"] - self.used(False)) * 2)
        service.update(desiredCount=count, runningCount=min(count, fit))
        said = "has reached a steady state." if count <= fit else \
            "was unable to place a task. Reason: You've reached the limit on the number of vCPUs you can run concurrently."
        service["events"].insert(0, {"createdAt": now(), "message": f"(service {service['serviceName']}) {said}"})

    def DescribeServices(self, cluster, services, include):
        cluster = cluster.split("/")[-1]
        if all(c != cluster for c, _ in self.services):
            raise Refusal(400, "ClusterNotFoundException", "Cluster not found.")
        assert include == ["TAGS"]
        return {"services": [self.services[cluster, s] for s in services if (cluster, s) in self.services],
                "failures": [{"arn": s, "reason": "MISSING"} for s in services if (cluster, s) not in self.services]}

    def DescribeTaskDefinition(self, taskDefinition):
        return {"taskDefinition": {"taskDefinitionArn": taskDefinition, "cpu": "512"}}

    def UpdateService(self, cluster, service, desiredCount=None):
        if desiredCount is not None:
            self.run_tasks(self.service(f"{cluster}/{service}"), desiredCount)
        return {}

    def UntagResource(self, resourceArn, tagKeys):
        self.service(resourceArn)["tags"] = [t for t in self.service(resourceArn)["tags"] if t["key"] not in tagKeys]
        return {}

    def TagResource(self, resourceArn, tags):
        self.UntagResource(resourceArn, [t["key"] for t in tags])
        self.service(resourceArn)["tags"] += tags
        return {}

    def DescribeScalableTargets(self, ResourceIds, **kind):
        return {"ScalableTargets": [{"ResourceId": r, "RoleARN": "role", "CreationTime": now(), **kind, **self.targets[r]}
                                    for r in ResourceIds if r in self.targets]}

    def RegisterScalableTarget(self, ResourceId, ServiceNamespace, ScalableDimension, **bounds):
        after = {**self.targets[ResourceId], **bounds}
        if after["MinCapacity"] > after["MaxCapacity"]:
            raise Refusal(400, "ValidationException", "Maximum capacity cannot be less than minimum capacity")
        self.targets[ResourceId] = after
        if self.service(ResourceId)["desiredCount"] < after["MinCapacity"]:
            self.run_tasks(self.service(ResourceId), after["MinCapacity"])
        return {}


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    wbufsize = -1

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        with self.server.lock:
            try:
                status, text, headers = self.server.answer(self.path, self.headers, body)
            except Exception as fault:  # whatever it is, the test must hear of it
                self.server.faults.append(repr(fault))
                status, text, headers = 400, "", {}
        self.send_response(status)
        for name, value in {"Content-Length": len(text.encode()), **headers}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(text.encode())

    def log_message(self, *_):
        pass


class Aws(http.server.ThreadingHTTPServer):
    """with Aws() as aws: aws.region("us-east-1").add_group(…); aws.url is for aws.endpoint of a node file."""

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.lock, self.regions, self.faults = threading.Lock(), {}, []
        self.keys = {KEY: (SECRET, None)}  # id: (secret, session token)
        self.calls = []  # (action, parameters)
        self.denied = set()  # actions
        self.instead = {}  # action: for its next calls a Refusal, a result, a body, or None for the real thing

    def __enter__(self):
        threading.Thread(target=self.serve_forever, args=(0.01,)).start()
        return self

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()
        assert not self.faults, self.faults

    def handle_error(self, request, client_address):
        pass  # a client that hangs up

    def region(self, name="us-east-1"):
        return self.regions.setdefault(name, Region())

    def client(self, service, region="us-east-1"):
        """botocore's own, for a rival."""
        return SESSION.create_client(service, region, endpoint_url=self.url, aws_access_key_id=KEY, aws_secret_access_key=SECRET,
                                     config=botocore.config.Config(proxies={}, defaults_mode="legacy"))

    def writes(self):
        return [(action, params) for action, params in self.calls if not action.startswith(("Describe", "Get"))]

    def check_signature(self, path, headers, body, scope):
        secret, token = self.keys.get(scope["key"], (None, None))
        if not secret or headers["X-Amz-Security-Token"] != token:
            raise Refusal(403, "InvalidClientTokenId", "The security token included in the request is invalid.")
        names = scope["names"].split(";")
        assert {"host", "x-amz-date", *(["x-amz-security-token"] if token else [])} <= set(names) and all(name in headers for name in names)
        request = botocore.awsrequest.AWSRequest("POST", self.url + path, {name: headers[name] for name in names}, body)
        request.context["timestamp"] = headers["X-Amz-Date"]
        signer = botocore.auth.SigV4Auth(botocore.credentials.Credentials(scope["key"], secret, token), scope["service"], scope["region"])
        canonical = signer.canonical_request(request)
        if signer.signature(signer.string_to_sign(request, canonical), request) != scope["signature"]:
            raise Refusal(403, "SignatureDoesNotMatch", f"The canonical string should have been '{canonical}'")

    def answer(self, path, headers, body):
        scope = re.fullmatch(r"AWS4-HMAC-SHA256 Credential=(?P<key>[^/]+)/\d{8}/(?P<region>[^/]+)/(?P<service>[^/]+)/aws4_request, "
                             r"SignedHeaders=(?P<names>[^,]+), Signature=(?P<signature>\w+)", headers["Authorization"])
        service = scope["service"]
        assert service == model(service).signing_name
        try:
            self.check_signature(path, headers, body, scope)
            operation, params = read_request(service, headers, body)
            self.calls.append((operation.name, params))
            if operation.name in self.denied:
                raise Refusal(*{"json": (400, "AccessDeniedException"), "ec2": (403, "UnauthorizedOperation"),
                                "query": (403, "AccessDenied")}[model(service).protocol], "User gtm is not authorized")
            result = (self.instead.get(operation.name) or [None]).pop(0)
            if isinstance(result, Refusal):
                raise result
            if result is None:
                result = getattr(self.region(scope["region"]), operation.name)(**params)
            return 200, result if isinstance(result, str) else write_answer(service, operation, result), {}
        except Refusal as refusal:
            return refusal.status, write_refusal(service, refusal), refusal.headers
