# SPDX-License-Identifier: Apache-2.0
"""What Prometheus may see, a sample a minute, and all alerts that fire then; promtool judges. The dead-man alert is always among them."""
from typing import NamedTuple

NODES = {"us-1": "us", "us-2": "us", "eu-1": "eu", "eu-2": "eu"}
ALWAYS, GONE, ENDS = "1x60", "1x9 0x50", "1x9 stale"


class Alert(NamedTuple):
    name: str
    labels: dict
    who: str = ""    # the nodes that its description lists
    says: str = ""   # its title, or its value


class Case(NamedTuple):
    what: str
    series: dict
    alerts: list
    minute: int = 20
    step_min: int = 1
    short: bool = False  # in the short run, though it is not the first case of an alert


def of(metric, values, nodes=NODES, job="gtm", **labels):
    more = "".join(f',{key}="{value}"' for key, value in labels.items())
    return {f'{metric}{{job="{job}",instance="{node}:9153"{more}}}': values for node in nodes}


def world(down=(), job="gtm", built=True):
    series = {}
    for node, region in NODES.items():
        series |= of("up", GONE if node in down else ALWAYS, [node], job)
        series |= of("gtm_build_info", ENDS if node in down else ALWAYS, [node], job, version="0.1.0") if built else {}
        series |= of("gtm_node_info", ENDS if node in down else ALWAYS, [node], job, node_name=node, node_region=region)
    return series


def problem(name, severity, subject, values=ALWAYS, nodes=NODES, because_of="", job="gtm"):
    return (of("gtm_problem_info", values, nodes, job, name=name, severity=severity, subject=subject, title=f"{subject} ails", because_of=because_of)
            | of("gtm_problem", values, nodes, job, name=name, severity=severity))


def told(name, subject, who="eu-1 eu-2 us-1 us-2", level="Critical", job="gtm"):
    return Alert(f"GTMProblem{level}", {"job": job, "name": name, "subject": subject}, who, f"{subject} ails")


def answers(servfail, noerror):
    return of("gtm_dns_responses_total", f"0+{servfail}x60", rcode="servfail") | of("gtm_dns_responses_total", f"0+{noerror}x60", rcode="noerror")


def asked(eu):
    return of("gtm_dns_requests_total", "0+6000x60", US) | of("gtm_dns_requests_total", eu, EU)


def versions(last):
    return of("gtm_build_info", ALWAYS, US, version="0.1.0") | of("gtm_build_info", ALWAYS, EU, version=last)


def installed(job, values):
    return of("up", values, ["far"], job) | of("gtm_build_info", values, ["far"], job, version="0.1.0")


def without_eu():
    """As when the release of the chart in that region, or its ServiceMonitor, is deleted: no target is left to be down."""
    return world(down=EU) | of("up", ENDS, EU)


def sidecar(refused=0, **calls):
    """calls: how many a minute go well, and fail."""
    series = of("gtm_external_dns_names_refused", f"{refused}x60", ["dns"], "external-dns")
    for call in ("records", "apply"):
        for result, count in zip(("ok", "failed"), calls.get(call, (0, 0))):
            series |= of("gtm_external_dns_requests_total", f"0+{count}x60", ["dns"], "external-dns", call=call, result=result)
    return series


def twice(series):
    """Also through a second Service, or by a second Prometheus that writes into the same store."""
    return series | {name.replace("{", '{copy="2",'): values for name, values in series.items()}


def elsewhere(series):
    """The same nodes under other addresses."""
    return {name.replace(":9153", ":9154"): values for name, values in series.items()}


def moved(after):
    """After half an hour the pods of eu come back under other addresses."""
    def pods(there, queries):
        return ({name: there for name in world() if "eu-" in name} | of("gtm_dns_requests_total", queries, EU))
    return world() | asked("") | pods("1x29 stale", "0+60000x29 stale") | elsewhere(pods("_x30 1x30", f"_x30 0+{after}x30"))


US, EU, JOB = ["us-1", "us-2"], ["eu-1", "eu-2"], {"job": "gtm"}
SIDECAR = {"job": "external-dns", "instance": "dns:9153"}
CASES = [
    Case("all is well", world() | answers(0, 600) | asked("0+6000x60") | versions("0.1.0") | of("gtm_region_state", ALWAYS, region="us")
         | of("process_open_fds", "80x60") | of("process_max_fds", "100x60") | of("process_start_time_seconds", "5x60"), [], 50),
    Case("four nodes see one problem", world() | problem("PoolDown", "critical", "pool/www"), [told("PoolDown", "pool/www")]),
    Case("nodes are scraped twice", twice(world() | problem("PoolDown", "critical", "pool/www") | asked("0+60000x30 1800000x30")),
         [told("PoolDown", "pool/www"), Alert("GTMQueriesStopped", {**JOB, "node_region": "eu"})], 45, short=True),
    Case("nodes have two addresses", (one := world() | problem("PoolDown", "critical", "pool/www")) | elsewhere(one), [told("PoolDown", "pool/www")]),
    Case("two clusters have one address", world() | of("gtm_node_info", ALWAYS, ["us-1"], cluster="b", node_name="ap-1", node_region="ap")
         | problem("PoolDown", "critical", "pool/www", nodes=EU), [told("PoolDown", "pool/www", "eu-1 eu-2")]),
    Case("two subjects", world() | problem("PoolDown", "critical", "pool/a") | problem("PoolDown", "critical", "pool/b"),
         [told("PoolDown", "pool/a"), told("PoolDown", "pool/b")]),
    Case("two installations", world() | world(job="prod-gtm") | problem("PoolDown", "critical", "pool/a", job="prod-gtm"),
         [told("PoolDown", "pool/a", job="prod-gtm")]),
    Case("a node's own", world() | problem("DiskNearlyFull", "warning", "data_dir", nodes=["eu-2"]),
         [told("DiskNearlyFull", "data_dir", "eu-2", "Warning")]),
    Case("a warning waits", world() | problem("DiskNearlyFull", "warning", "data_dir"), [], 4),
    Case("a blip", world() | problem("PoolDown", "critical", "pool/www", "_x19 1 stale"), []),
    Case("a lost scrape ends nothing", world() | problem("PoolDown", "critical", "pool/www", "1x19 stale 1x9"), [told("PoolDown", "pool/www")]),
    Case("it is over", world() | problem("PoolDown", "critical", "pool/www", ENDS), []),
    Case("a note", world() | problem("OverrideActive", "note", "pool/www"), []),
    Case("a lost region is one alert", world(down=EU) | problem("RegionDown", "critical", "region/eu", nodes=US)
         | problem("PoolDegraded", "warning", "pool/www", nodes=US, because_of="RegionDown"), [told("RegionDown", "region/eu", "us-1 us-2")]),
    Case("no job", of("up", "0x60", job="gtm-postgres"), [Alert("GTMAbsent", {})]),
    Case("only a neighbour has such a name", of("up", ALWAYS, ["etcd"], "etcd-gtm"), [Alert("GTMAbsent", {})]),
    Case("one of two installations has lost its targets", world() | installed("prod-gtm", ENDS), [Alert("GTMAbsent", {"job": "prod-gtm"})]),
    Case("the only one has", installed("gtm", ENDS), [Alert("GTMAbsent", JOB)]),
    Case("a second job has another name", world() | installed("gtm-nodes", ALWAYS), [Alert("GTMAbsent", {"job": "gtm-nodes"})]),
    Case("that job was renamed", world() | installed("gtm-nodes", ENDS) | installed("prod-gtm", "_x10 1x50"), []),
    Case("all are down", world(down=NODES), [Alert("GTMDown", JOB)]),
    Case("a region is silent", world(down=EU), [Alert("GTMRegionSilent", {**JOB, "node_region": "eu"})]),
    Case("a region has lost its targets", without_eu() | of("gtm_region_state", ALWAYS, US, region="eu"),
         [Alert("GTMRegionSilent", {**JOB, "node_region": "eu"})]),
    Case("a region was given up", without_eu() | of("gtm_region_state", ALWAYS, US, region="us"), []),
    Case("a node is down", world(down=["eu-1"]),
         [Alert("GTMNodeDown", {**JOB, "instance": "eu-1:9153", "node_name": "eu-1", "node_region": "eu"}, says="eu-1")]),
    Case("a node restarts once", world(down=["eu-1"]), [], 13),
    Case("a node was never there", world() | of("up", "0x60", ["new"]), [Alert("GTMNodeDown", {**JOB, "instance": "new:9153"}, says="new:9153")]),
    Case("a node was renamed", world() | of("gtm_node_info", ENDS, ["x"], node_name="a", node_region="us") | of("up", ALWAYS, ["x"])
         | of("gtm_node_info", "_x10 1x50", ["x"], node_name="b", node_region="us"), []),
    Case("crashes", world() | of("process_start_time_seconds", "0+60x60", EU), [Alert("GTMRestarting", JOB, "eu-1:9153 eu-2:9153")]),
    Case("an upgrade and back", world() | of("process_start_time_seconds", "1x5 2x5 3x40"), []),
    Case("SERVFAIL", world() | answers(60, 540), [Alert("GTMServfailHigh", JOB, says="10%")]),
    Case("a small share of SERVFAIL", world() | answers(60, 6000), []),
    Case("SERVFAIL of hardly anything", world() | answers(1, 1), []),
    Case("queries stop", world() | asked("0+60000x30 1800000x30"), [Alert("GTMQueriesStopped", {**JOB, "node_region": "eu"})], 45),
    Case("queries stop at drained nodes", world() | asked("0+60000x30 1800000x30") | of("gtm_node_drained", "0x29 1x30", EU), [], 45),
    Case("queries stop at new pods", moved(0), [Alert("GTMQueriesStopped", {**JOB, "node_region": "eu"})], 45),
    Case("queries go on at new pods", moved(60000), [], 45),
    Case("there never were many", world() | asked("0+6x30 180x30"), [], 45),
    Case("files", world() | of("process_open_fds", "95x60", ["us-1"]) | of("process_max_fds", "100x60"),
         [Alert("GTMFilesRunOut", {**JOB, "instance": "us-1:9153"}, says="95%")]),
    Case("an upgrade is under way", world(built=False) | versions("0.2.0"), []),
    Case("an upgrade was forgotten", {name: "1x400" for name in of("up", "") | versions("0.2.0")}, [Alert("GTMVersionsDiffer", JOB)], 1460, 4),
    Case("renamed labels", world() | of("gtm_region_state", ALWAYS, region="us", exported_region="eu"), [Alert("GTMLabelsRenamed", JOB)]),
    Case("the host of a pod hides the node's name", world() | of("gtm_node_info", ALWAYS, ["x"], node_name="host-7", exported_node_name="us-3"),
         [Alert("GTMLabelsRenamed", JOB)]),
    Case("a port's name hides the endpoint's", world() | of("gtm_endpoint_state", ALWAYS, endpoint="metrics", exported_endpoint="a"),
         [Alert("GTMLabelsRenamed", JOB)]),
    Case("external-dns is refused", world() | sidecar(refused=2, records=(1, 0), apply=(0, 1)), [Alert("GTMExternalDNSRefused", SIDECAR, says="2")]),
    Case("it was for a while", world() | sidecar(records=(1, 0)) | of("gtm_external_dns_names_refused", "2x9 0x50", ["dns"], "external-dns"), []),
    Case("its sidecar has no gtmd", world() | sidecar(records=(0, 1)), [Alert("GTMExternalDNSFailing", SIDECAR)]),
    Case("it reads, and cannot write", world() | sidecar(records=(1, 0), apply=(0, 1)), [Alert("GTMExternalDNSFailing", SIDECAR)]),
    Case("it was refused, and then lost gtmd", world() | sidecar(refused=2, records=(0, 1)),
         [Alert("GTMExternalDNSRefused", SIDECAR, says="2"), Alert("GTMExternalDNSFailing", SIDECAR)]),
    Case("some of its requests fail", world() | sidecar(records=(1, 1), apply=(1, 1)), []),
    Case("others' labels are renamed", world() | of("kube_pod_info", ALWAYS, job="kube", exported_name="a"), []),
]
