# SPDX-License-Identifier: Apache-2.0
"""Every command of gtmctl, every GET route and every view of the web UI, timed at a usual size and at ten times that.

The lists come from `gtmctl help all`, deploy/openapi.yaml and gtm/ui/src/frame.tsx. Placeholders are filled in by their names, and a
command that has --dry-run gets it. So a new entry is measured without a change here, or is listed with the reason why it is not.
"""
import contextlib
import dataclasses
import os
import re
import shutil
import subprocess
import tempfile
import threading
import time

import breadth_world
import common
from breadth_world import BIG_ZONE, SIGNED_ZONE
from common import ROOT

BAR_S, BAR_GROWTH = 1, 12
GROWTH_FROM_S = 0.05  # below this, the node's own work in the background decides the ratio
REPEAT_BELOW_S = 3
TIMEOUT_S = 120
SHOWN = 40
READING = ("command", "route", "view")

# Where the placeholders of the help do not tell what to give. Each text is one measurement.
ARGUMENTS = {
    "status": ["", "-o json"], "problems": [""], "endpoint list": ["", "-o json", "{pool}"], "explain": [f"w0.{BIG_ZONE} --client {{address}}"],
    "get": ["pools", "names", "zones"], "describe": ["pool {pool}", "region {region}", "zone {zone}"], "delete": ["plan plan1"],
    "validate": ["-f cluster.yaml"], "diff": ["-f cluster.yaml"], "apply": ["-f cluster.yaml"], "rollback": ["--to 2"],
    "export": ["--dir exported --yes"], "config check": ["{node_file}"], "zone check": [f"z0.zone --origin {BIG_ZONE}"],
    "capacity": ["", "--file cluster.yaml"], "capacity simulate": ["--lose {region}"], "rule test": ["region/{region} drain"],
    "failover why": ["{group}", "--region {region}"], "failover run": ["{group}", "--region {region}"], "failback run": ["--region {region}"],
    "replication maintenance": ["{group} on"], "replication lost-rows": ["{group}"], "replication restart": ["{group} --all"],
    "drill show": ["{drill}"], "drill run": ["{drill}"], "drill report": ["{drill}"], "drill note": ["{drill} slow"], "drill sign": ["{drill}"],
    "operation watch": ["{operation}"], "traffic shift": ["{region}"], "fleet scale": ["{fleet} --min 5"], "rule switch": ["{switch} on"],
    "kv get": ["app {key}"], "kv list": ["app"], "kv dead": ["app"], "kv put": ["app {key} on"], "kv delete": ["app {key}"],
    "signal push": ["{signal} 1"], "health check": ["{pool}"], "health push": ["{pool}/{endpoint}"], "node drain": ["{node}"],
    "node undrain": ["{node}"], "record set": ["{zone} new A 192.0.2.8"], "record unset": ["{zone} set0"], "snapshot save": ["{files}/snapshot"],
    "zone sign": ["{zone}"], "zone keys": ["", SIGNED_ZONE], **{f"zone {verb}": [SIGNED_ZONE] for verb in ("ds", "roll", "unsign", "backup")},
    "completion": ["bash"], "debug bundle": ["bundle-{unique}.tar.gz"], "alert silence": ["PoolDown --for 1h"],
}
# These change nothing, but they load a whole configuration or download one, as apply does. The bar for reading is not theirs.
LOADS_FILES = ("validate", "diff", "export", "capacity --file")
ON_HOSTS = "it sets up hosts, certificates or people, which needs a cluster from gtmctl init"
NOT_RUN = {
    **dict.fromkeys(("ui", "external-dns", "kv watch"), "it runs until it is stopped"),
    **dict.fromkeys(("login", "logout"), "it needs an OIDC provider"),
    **dict.fromkeys(("init", "join", "node invite", "cert renew", "cert rotate", "cert make", "store secure", "replication enroll",
                     "replication proxy", "host add", "host replace", "host readdress", "host remove", "region retire", "user add", "user renew"),
                    ON_HOSTS),
    "zone move": "it asks the zone's parent, which is outside",
}
QUERIES = {"/explain": [f"name=w0.{BIG_ZONE}&client={{address}}"], "/search": ["text=9"], "/geo/lookup": ["address={address}"],
           "/capacity/simulate": ["lose={region}"], "/peer/signatures": [f"zone={SIGNED_ZONE}"], "/health/votes": ["", "only=unwell"],
           "/groups/{group}/changes": ["after=1&wait_s=1"], "/names": ["", "search=9"], "/zones/{zone}/records": ["", "search=9"]}
NAMES_IN = {"/kv/": {"group": "app"}, "/changes": {"group": "app"}, "/dead": {"group": "app"}, "/zones/{zone}/keys": {"zone": SIGNED_ZONE}}
NOT_ASKED = {"/zones/{zone}/move": NOT_RUN["zone move"]}
# What a view shows when something in it is chosen.
CHOICES = {"overview": ["", "region={region}"], "names": ["", f"name=w0.{BIG_ZONE}&type=A"], "zones": ["", "zone={zone}"],
           "health": ["", "pool={pool}"], "data": ["", "group={group}"], "operations": ["", "id={operation}"], "drills": ["", "drill={drill}"],
           "capacity": ["", "pool={pool}", "fleet={fleet}"], "audit": ["", "rev=2"], "search": ["text=9"]}
# Notes the time of the frame in which the view is complete.
WATCH = """
new MutationObserver(() => {
  const complete = Boolean(document.querySelector('h1')) && !document.querySelector('.skeleton');
  if (!complete) window.completeMs = undefined;
  else if (!window.wasComplete) requestAnimationFrame(() => setTimeout(() => { if (window.wasComplete) window.completeMs = performance.now(); }));
  window.wasComplete = complete;
}).observe(document, {subtree: true, childList: true});
"""


class NotMeasured(Exception):
    """Its text is the reason."""


@dataclasses.dataclass(frozen=True)
class Cost:
    """Seconds. The client is gtmctl, or the main thread of the page."""
    wall: float
    gtmd: float
    client: float

    @property
    def cpu(self):
        return self.gtmd + self.client


def gtmd_cpu_s(world):
    """With that of the children that it has waited for, which validate configurations."""
    pid = world.node.process.pid
    with open(f"/proc/{pid}/stat", encoding="ascii") as f:
        fields = f.read().rsplit(")", 1)[1].split()
    return common.cpu_ns([pid]) / 1e9 + (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")


def fill(template, names):
    try:
        return template.format_map(names)
    except KeyError as e:
        raise NotMeasured(f"the benchmark has no value for {e.args[0]}") from e


def template_of(placeholders):
    """The required arguments of the help, as in "POOL/ENDPOINT [TYPE]" → "{pool}/{endpoint}". Of alternatives, the first is taken."""
    required = " ".join(word.split("|")[0] for word in placeholders.split("[")[0].split())
    return re.sub(r"[A-Z]+", lambda word: "{" + word[0].lower() + "}", required)


def refuse(reason):
    def measure(*_):
        raise NotMeasured(reason)
    return measure


def run_command(template):
    def measure(world):
        names = {**world.names, "unique": time.monotonic_ns(), "files": world.cluster.files, "node_file": world.node.dir / "node.yaml"}
        argv = [world.node.program("gtmctl"), "--socket", world.node.socket, "--timeout", f"{TIMEOUT_S}s", *fill(template, names).split()]
        with tempfile.TemporaryFile() as out, tempfile.TemporaryFile() as err:
            began, before = time.monotonic(), gtmd_cpu_s(world)
            process = subprocess.Popen(argv, stdin=subprocess.DEVNULL, stdout=out, stderr=err, cwd=world.cluster.files,
                                       env={"PATH": os.environ["PATH"], "HOME": str(world.cluster.files)})
            timer = threading.Timer(TIMEOUT_S, process.kill)
            timer.start()
            _, status, used = os.wait4(process.pid, 0)
            cost = Cost(time.monotonic() - began, gtmd_cpu_s(world) - before, used.ru_utime + used.ru_stime)
            timer.cancel()
            process.returncode = os.waitstatus_to_exitcode(status)
            # A verdict such as "degraded" comes with output. What has run into the timeout counts with that time.
            if process.returncode and not os.fstat(out.fileno()).st_size and cost.wall < TIMEOUT_S:
                err.seek(0)
                said = re.search(r"^gtmctl: (.{0,150})", err.read().decode(), re.M)
                raise NotMeasured(f"exit {process.returncode}: {said[1] if said else 'no message'}")
        return cost
    return measure


def commands():
    """Yields (kind, name, function that measures it once)."""
    import gtmctl
    for words in gtmctl.all_commands():
        name = " ".join(words)
        text = gtmctl.run("help", *words).out.split("\n\n")[0]  # the noun alone comes before its verbs
        dry = re.search(r"^ +--dry-run", text, re.M) and name != "problems"  # whose --dry-run belongs to --acknowledge
        for arguments in ARGUMENTS.get(name, [template_of(text.split("\n")[0].removeprefix(f"gtmctl {name}"))]):
            line = f"{name} {arguments}".strip() + (" --dry-run" if dry else "")
            kind = "change" if dry else "files" if any(f"{line} ".startswith(f"{start} ") for start in LOADS_FILES) else "command"
            yield kind, line, refuse(NOT_RUN[name]) if name in NOT_RUN else run_command(line)


def get_route(path, query):
    def measure(world):
        from harness import UnixConnection
        names = world.names | next((own for part, own in NAMES_IN.items() if part in path), {})
        with contextlib.closing(UnixConnection(world.node.socket, TIMEOUT_S)) as con:
            began, before = time.monotonic(), gtmd_cpu_s(world)
            con.request("GET", "/api/v1" + fill(path.replace("+}", "}") + query, names))
            reply = con.getresponse()
            body = reply.read()
            cost = Cost(time.monotonic() - began, gtmd_cpu_s(world) - before, 0)
        if reply.status != 200:
            detail = re.search(rb'"detail":"([^"]{0,150})', body)
            raise NotMeasured(f"HTTP {reply.status}: {detail[1].decode(errors='replace') if detail else ''}")
        return cost
    return measure


def routes():
    from openapi import OPENAPI
    for path, methods in OPENAPI["paths"].items():
        for query in QUERIES.get(path, [""]) if "get" in methods else []:
            query = query and "?" + query
            yield "route", f"GET {path}{query}", refuse(NOT_ASKED[path]) if path in NOT_ASKED else get_route(path, query)
        for method in sorted({"post", "put", "delete"} & set(methods)):
            yield "change", f"{method.upper()} {path}", refuse("a route that changes something is timed only through its command")


def open_view(address):
    def measure(world):
        if not world.page:
            raise NotMeasured("Chromium is not installed: run deploy/install-deps")
        page = world.page
        page.open("about:blank")
        page.cdp("Performance.enable", timeDomain="threadTicks")
        before = gtmd_cpu_s(world)
        page.driver.get(world.link + fill(address, world.names))
        wall_s = TIMEOUT_S  # what runs into the timeout counts with that time
        with contextlib.suppress(common.Unable):
            wall_s = common.wait_for(lambda: page.run("return window.completeMs"), f"{address} is complete", TIMEOUT_S, 0.1) / 1000
        metrics = {one["name"]: one["value"] for one in page.cdp("Performance.getMetrics")["metrics"]}
        cost = Cost(wall_s, gtmd_cpu_s(world) - before, metrics["TaskDuration"])
        failed = re.search(r"could not be drawn", page.text())
        page.cdp("Performance.disable")
        page.open("about:blank")  # an open page would cost the node something during other measurements
        if failed:
            raise NotMeasured("the view could not be drawn")
        return cost
    return measure


def views():
    frame = (ROOT / "gtm" / "ui" / "src" / "frame.tsx").read_text()
    for view in re.findall(r"^    (\w+): \{\s*title: ", frame, re.M):
        for choice in CHOICES.get(view, [""]):
            address = f"#/{view}" + (choice and "?" + choice)
            yield "view", address, open_view(address)


@contextlib.contextmanager
def with_browser(world):
    world.page = None
    if not shutil.which("chromium"):
        yield
        return
    from browser import chromium, gtmctl_ui
    with chromium() as world.page, gtmctl_ui("--socket", world.node.socket) as link:
        world.page.cdp("Page.addScriptToEvaluateOnNewDocument", source=WATCH)
        world.page.open(link)
        common.wait_for(lambda: world.page.run("return window.completeMs"), "the page has a session", TIMEOUT_S, 0.1)
        world.link = link.split("#")[0]
        world.page.open("about:blank")
        yield


def best_of(world, measure, rounds):
    """The least of each figure, because the node's background work and other programs only ever add to it."""
    costs = []
    while len(costs) < rounds and not (costs and costs[-1].cpu > REPEAT_BELOW_S):
        costs.append(measure(world))
    return Cost(*map(min, zip(*map(dataclasses.astuple, costs))))


def measure_all(world, entries, rounds):
    """{(kind, name): a Cost, or the reason why there is none}"""
    found = {}
    with with_browser(world) if any(kind == "view" for kind, _, _ in entries) else contextlib.nullcontext():
        for kind, name, measure in entries:
            try:
                found[kind, name] = best_of(world, measure, rounds)
            except (NotMeasured, TimeoutError) as e:
                found[kind, name] = str(e)
            if isinstance(found[kind, name], Cost) and found[kind, name].cpu > BAR_S:
                common.say(f"  {name}: {found[kind, name].gtmd:.1f} s of CPU time in gtmd, and {found[kind, name].client:.1f} s in the client")
            if world.node.process.poll() is not None:
                raise common.Unable(f"gtmd has ended at {name}: {world.node.log_text()[-2000:]}")
    return found


def at_rest_percent(world, seconds):
    before = gtmd_cpu_s(world)
    time.sleep(seconds)
    return (gtmd_cpu_s(world) - before) / seconds * 100


def growth(usual, tenfold):
    return tenfold.cpu / max(usual.cpu, 1e-6) if tenfold.cpu >= GROWTH_FROM_S else 0


def tell(report, usual, tenfold):
    """Prints the costs, the worst first, then what was not measured, and sets the bars."""
    pairs = {key: (usual[key], cost) for key, cost in tenfold.items() if isinstance(cost, Cost) and isinstance(usual[key], Cost)}
    worst_first = sorted(pairs, key=lambda key: -max(pairs[key][1].cpu / BAR_S, growth(*pairs[key]) / BAR_GROWTH))
    for kind, name in worst_first:
        report.json(bench="breadth", kind=kind, name=name, **dict(zip(("usual", "tenfold"), map(dataclasses.asdict, pairs[kind, name]))))
    head = ["", "usual: wall", "gtmd", "client", "tenfold: wall", "gtmd", "client", "CPU ×"]
    reading = [key for key in worst_first if key[0] in READING]
    for title, keys in ("Reading", reading), ("Dry runs, and commands that load or save files", [key for key in worst_first if key not in reading]):
        lines = [[key[1], *(f"{s:.3f}" for cost in pairs[key] for s in dataclasses.astuple(cost)),
                  f"{growth(*pairs[key]):.1f}" if growth(*pairs[key]) else "-"] for key in keys[:SHOWN]]
        report.table(f"{title}: the worst {len(lines)} of {len(keys)}, in seconds of wall time and of CPU time", head, lines)
    reasons = {}
    for key in tenfold:
        if key not in pairs:
            reason = tenfold[key] if isinstance(tenfold[key], str) else usual[key]
            reasons.setdefault(reason, []).append(key[1])
            report.json(bench="breadth", kind=key[0], name=key[1], not_measured=reason)
    print("\n### Not measured\n")
    for reason, names in reasons.items():
        print(f"- {', '.join(names)}: {reason}")
    # What fails only at the tenfold size has missed the bars, too.
    broken = [key for key, cost in tenfold.items() if key[0] in READING and isinstance(cost, str) and isinstance(usual[key], Cost)]
    report.bar("reading works at the tenfold size", f"{len(broken)} fail" + "".join(f": {key[1]}" for key in broken[:1]), not broken, "none fails")
    for what, figure, bar, unit in (("wall time", lambda key: pairs[key][1].wall, BAR_S, "s"),
                                    ("CPU time", lambda key: pairs[key][1].cpu, BAR_S, "s"),
                                    ("growth of CPU time", lambda key: growth(*pairs[key]), BAR_GROWTH, "×")):
        if reading:
            worst, over = max(reading, key=figure), sum(figure(key) > bar for key in reading)
            report.bar(f"reading, {what}", f"{figure(worst):.1f} {unit} for {worst[1]}; {over} of {len(reading)} over", not over, f"≤ {bar} {unit}")


def run(options, report, scratch, net):  # pylint: disable=unused-argument
    seed = options.seed
    print(f"\nbreadth: seed {seed}; repeat it with --seed {seed}", flush=True)
    entries = [entry for entry in (*commands(), *routes(), *views()) if re.search(options.only or "", entry[1])]
    found, sizes, rest = [], [breadth_world.size_of(divisor) for divisor in ((100, 10) if options.quick else (10, 1))], []
    for size in sizes:
        common.say(f"breadth: {size['endpoints']:,} endpoints")
        with breadth_world.running(size, seed) as world:
            found.append(measure_all(world, entries, options.breadth_rounds))
            rest.append(at_rest_percent(world, 5 if options.quick else 20))
    report.json(bench="breadth", seed=seed, sizes=sizes, at_rest_percent=rest)
    report.table("The sizes", ["", "usual", "tenfold"],
                 [[what.replace("_", " "), *(f"{size[what]:,}" for size in sizes)] for what in sizes[0]]
                 + [["gtmd between requests, % of a core", *(f"{percent:.1f}" for percent in rest)]])
    tell(report, *found)
