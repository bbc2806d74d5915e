# SPDX-License-Identifier: Apache-2.0
"""Whatever can come into force is tried by a child process first. A file that crashes whoever loads it, never ends or eats all
memory (tests/support/preload/poison.c) costs no query, and the operator gets words."""
import contextlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

import dns.exception
import dns.rcode
import pytest

import mmdb
from cluster_harness import Cluster, Etcd
from gtmctl import run_at as ctl
from harness import BUILD, DNS_PORT, ZONE, Gtmd, address, cluster, gtmd, managed, problem_names, wait_for
from lengths import long
from listeners import preload
from primaries import SECRET, Knot, intent, running, secondary, serial, small

LIMITS = "trial: {time: 1s, memory_mb: 400}\n"
CRASH, SPIN = "2001:db8::dead:1", "2001:db8::dead:2"
LONDON = "198.51.100.0/24"
FILES = {"example.com.zone": ZONE}


def world(extra=""):
    """Nobody listens behind its addresses; without monitors all of them serve."""
    return cluster(extra=extra).replace("    monitors: [web]\n", "")


@pytest.fixture(autouse=True)
def fixture_poison(monkeypatch):
    preload(monkeypatch, "poison")


@contextlib.contextmanager
def steady(*nodes):
    """Asks all the time: every question is answered as at first, by the same processes."""
    done, wrong, count = threading.Event(), [], [0]
    pids, want = [n.process.pid for n in nodes], nodes[0].addresses("first.example.com")

    def ask():
        while not done.wait(0.02):
            for node in nodes:
                try:
                    got = node.addresses("first.example.com")
                except (OSError, dns.exception.DNSException) as e:
                    got = e
                count[0] += 1
                if got != want:
                    wrong.append(got)

    thread = threading.Thread(target=ask)
    thread.start()
    try:
        yield
        wait_for(lambda: count[0] > 0, "some were asked")
    finally:
        done.set()
        thread.join()
    assert want and not wrong
    assert [n.process.pid for n in nodes if n.process.poll() is None] == pids


def problem(node, name):
    return wait_for(lambda: [p for p in node.get("/problems").items if p["name"] == name], name)[0]["detail"]


def trials(node, outcome):
    return node.metrics()[f'gtm_trials_total{{outcome="{outcome}"}}']


def children(pid):
    found = []
    for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(OSError):
            found += [int(word) for word in (task / "children").read_text().split()]
    return found


def test_the_report_says_what_changes_and_what_fails():
    with gtmd(world(), zones=FILES) as node:
        same = node.post("/reload").item["trial"]
        assert same["outcome"] == "passed" and same["questions"] >= 8
        assert (same["changed"], same["added"], same["failing"], same["examples"]) == (0, 0, 0, [])

        text = world("      - {name: new, types: [A], policy: first}\n").replace("order: [us-east, eu-west", "order: [eu-west, us-east")
        node.write("cluster.yaml", text.replace("      - {name: www, types: [A, AAAA], policy: near}\n", ""))

        def with_recent():
            node.addresses("first.example.com")
            trial = node.post("/reload?dryRun=true").item["trial"]
            return trial["recent"] and trial

        trial = wait_for(with_recent, "real questions are among them", every_s=0.3)
        assert (trial["changed"], trial["added"], trial["failing"]) == (1, 1, 1)
        assert (trial["recent"]["changed_ratio"], trial["recent"]["failing_ratio"]) == (1, 0)
        assert [(e["name"], e["change"], e["before"], e["after"]) for e in trial["examples"]] == [
            ("www.example.com", "gone", f"{address(11)} (TTL 30)", "NXDOMAIN"),
            ("first.example.com", "changed", f"{address(11)} (TTL 5)", f"{address(12)} (TTL 5)"),
            ("new.example.com", "added", "NXDOMAIN", f"{address(12)} (TTL 30)")]
        ran = ctl(node, "reload")
        assert ran.code == 0, "a name that goes is allowed"
        assert "1 changed, 1 new, 1 failing" in ran.err and "100 % changed" in ran.err and "www.example.com A for " in ran.err


def test_clients_of_every_region_are_asked(tmp_path):
    path = tmp_path / "country.mmdb"
    mmdb.write(str(path), {LONDON: {"country": {"iso_code": "GB"}}, "203.0.113.0/24": {"country": {"iso_code": "JP"}}}, type="Test-Country")
    with gtmd(world(), zones=FILES, geo=f"[{path}]") as node:
        node.write("cluster.yaml", world().replace(address(13), address(14)))
        trial = node.post("/reload?dryRun=true").item["trial"]
        assert [(e["name"], e["client"]) for e in trial["examples"]] == [("www.example.com", "203.0.113.0")]


def test_a_large_zone_that_stays_is_not_loaded_again():
    large = ZONE + "to CNAME plain\n" + "".join(f"r{i} A 10.0.{i >> 8}.{i & 255}\n" for i in range(10000))
    text = world('      - {name: "*", types: [A], policy: first}\n')
    with gtmd(text, zones={"example.com.zone": large}) as node:
        node.write("cluster.yaml", text.replace("ttl: 5s", "ttl: 6s"))
        trial = node.post("/reload").item["trial"]
        assert trial["questions"] < 10 and [(e["name"], e["change"]) for e in trial["examples"]] == [("first.example.com", "changed")]
        node.write("cluster.yaml", text + "      - {name: new, types: [A], policy: first}\n")
        assert node.post("/reload").item["trial"]["questions"] > 100, "other dynamic names"
        node.write("example.com.zone", large + f"a AAAA {CRASH}\n")
        assert "crashed (SIGABRT)" in node.post("/reload").body


def test_a_poisoned_reload_is_refused_in_words():
    cases = {"crash": "crashed (SIGABRT) while loading this file", "memory": "more than 400 MB of memory while loading",
             "spin": "more than 1 s of processor time", "hang": "hung for 1 s", "asked": "(SIGABRT) while answering example.com SOA for "}
    with gtmd(world(), zones=FILES) as node, steady(node):
        for poison, words in cases.items():
            # The limits hold for the very reload that reads them. A virtual machine may need seconds to provide 400 MB.
            node.write("node.yaml", node.node_text + (LIMITS.replace("1s", "20s") if poison == "memory" else LIMITS))
            node.write("cluster.yaml", world(f"# poison: {poison}\n"))
            ran = ctl(node, "reload")
            assert ran.code != 0 and words in ran.err and "cluster.yaml" in ran.err and "undo the change" in ran.err, ran.err
        assert [trials(node, o) for o in ("crashed", "time", "memory")] == [2, 2, 1]
        assert not node.post("/config/validate", world("# poison: crash\n")).item["valid"]

        node.write("cluster.yaml", world())
        node.write("node.yaml", node.node_text + "# poison: crash\n")
        assert "crashed (SIGABRT)" in problem(node, "RestartWouldFail"), "it is looked at without a reload, too"
        node.process.send_signal(signal.SIGHUP)
        wait_for(lambda: "node.yaml: validation" in problem(node, "ConfigReloadFailed"), "the node file is blamed")
        node.write("node.yaml", node.node_text)
        assert ctl(node, "reload").code == 0
        assert "ConfigReloadFailed" not in problem_names(node)


def test_a_poisoned_zone_file_keeps_no_other_from_changing():
    two = world("  - {name: example.net, file: example.net.zone}\n")
    with gtmd(two, zones={**FILES, "example.net.zone": ZONE + "$INCLUDE part\n", "part": "a A 192.0.2.1\n"}) as node, steady(node):
        node.write("part", f"a AAAA {CRASH}\n")
        node.write("example.com.zone", ZONE.replace("192.0.2.99", "192.0.2.98"))
        detail = problem(node, "ZoneFileWrong")
        assert "part" in detail and "crashed (SIGABRT) while loading this file" in detail
        wait_for(lambda: node.addresses("plain.example.com") == ["192.0.2.98"], "the other zone is taken")
        assert node.addresses("a.example.net") == ["192.0.2.1"]

        node.write("example.net.zone", ZONE + "b A 192.0.2.3\n$INCLUDE part\n")
        wait_for(lambda: node.log_text().count("the changed zone is wrong") >= 2, "it is looked at again")
        assert trials(node, "crashed") == 1, "not the same bytes again"
        node.write("part", "a A 192.0.2.2\n")
        wait_for(lambda: node.addresses("a.example.net") == ["192.0.2.2"], "the mended one is taken")
        assert "ZoneFileWrong" not in problem_names(node)


def test_poisoned_tables_of_latencies():
    text = world("      - {name: fast, types: [A], policy: fast}\n").replace(
        "zones:\n", "  - {name: fast, pool: www, steer: latency, latency: {table: times.txt}}\nzones:\n")
    with gtmd(text, zones={**FILES, "times.txt": f"{LONDON} eu-west 5\n"}) as node, steady(node):
        for dry in ("?dryRun=true", ""):
            reply = node.put("/policies/fast/latency" + dry, f"{CRASH}/128 eu-west 5\n")
            assert reply.status == 422 and "crashed (SIGABRT)" in reply.body
        assert not list((node.dir / "data").glob("zones/*")), "a start would find it"

        # What is tried is the intent in force, whatever its file says by now.
        node.write("cluster.yaml", text + "# poison: crash\n")
        assert node.put("/policies/fast/latency", f"{CRASH}/128 us-east 5\n").status == 422
        node.write("times.txt", f"{CRASH}/128 eu-west 5\n")
        assert node.put("/policies/fast/latency", f"{LONDON} ap-south 5\n").status == 200
        assert node.addresses("fast.example.com", subnet=LONDON) == [address(13)]
        assert node.request("DELETE", "/policies/fast/latency").status == 200
        assert "times.txt: validation in a child process crashed" in problem(node, "LatencyTableWrong")

        node.write("cluster.yaml", text)
        reply = node.post("/reload")
        assert reply.status == 422 and reply.json["errors"][0]["file"].endswith("times.txt")


def write_geo(path, country, kind="Test-Country"):
    mmdb.write(f"{path}.new", {LONDON: {"country": {"iso_code": country}}}, type=kind)
    os.replace(f"{path}.new", path)


@pytest.mark.parametrize("how", ["reload", pytest.param("by itself", marks=long)])
def test_a_poisoned_geography(tmp_path, how):
    path = tmp_path / "country.mmdb"
    write_geo(path, "GB")
    with gtmd(world(), zones=FILES, geo=f"[{path}]") as node, steady(node):
        write_geo(path, "JP", "Test-Country # poison: crash\n")
        assert how != "reload" or node.post("/reload").status == 200, "as with any wrong database"
        assert f"{path}: validation in a child process crashed (SIGABRT) while loading the GeoIP databases" in problem(node, "GeoDatabaseMissing")
        assert node.post("/reload").status == 200 and trials(node, "crashed") == 1
        assert node.addresses("www.example.com", subnet=LONDON) == [address(12)]
        write_geo(path, "JP")
        assert how != "reload" or node.post("/reload").status == 200
        wait_for(lambda: node.addresses("www.example.com", subnet=LONDON) == [address(13)], "the mended one is taken")
        assert "GeoDatabaseMissing" not in problem_names(node)


def test_a_poisoned_copy_from_a_primary(monkeypatch):
    origin = "copy.example."
    monkeypatch.delenv("LD_PRELOAD")
    with running(Knot(address(2), DNS_PORT, {origin: small(1)})) as peer:
        preload(monkeypatch, "poison")
        with secondary(intent([origin], [peer.address]).replace("    monitors: [web]\n", "")) as node, steady(node):
            wait_for(lambda: serial(node, "copy.example") == 1, "it has come")
            peer.change(origin, small(2, f"bad AAAA {CRASH}\n"))
            assert "validation in a child process crashed (SIGABRT)" in problem(node, "ZoneBehind")
            assert node.ask("n1.copy.example").rcode() == dns.rcode.NOERROR
            assert not any(CRASH in p.read_text() for p in (node.dir / "data" / "zones").iterdir())
            peer.change(origin, small(3))
            wait_for(lambda: serial(node, "copy.example") == 3, "the mended one has come")


def test_copies_share_a_child_and_a_poisoned_one_harms_no_other(monkeypatch):
    zones = {f"z{i}.example.": small(1, {3: f"bad AAAA {CRASH}\n", 9: f"bad AAAA {SPIN}\n"}.get(i, "")) for i in range(30)}
    monkeypatch.delenv("LD_PRELOAD")
    with running(Knot(address(2), DNS_PORT, zones)) as peer:
        preload(monkeypatch, "poison")
        with gtmd(intent(zones, [peer.address]), zones={**FILES, "transfer.key": SECRET}, node=LIMITS) as node:
            def refused():
                return {p["subject"]: p["detail"] for p in node.get("/problems").items if p["name"] == "ZoneNotTransferred"}

            wait_for(lambda: len(refused()) == 2 and sum(serial(node, z[:-1]) == 1 for z in zones) == 28, "each has come or is refused")
            assert "crashed (SIGABRT)" in refused()["zone/z3.example"] and "processor time" in refused()["zone/z9.example"]
            wait_for(lambda: not children(node.process.pid), "the shared child has ended")


def test_a_poisoned_revision(monkeypatch):
    """The second node has the bug, the first has not: what that one lets pass, this one refuses to follow, and can take back."""
    monkeypatch.delenv("LD_PRELOAD")
    with Etcd(1) as etcd:
        c = Cluster(nodes=2, regions=("us-east",), etcd=etcd)
        sound, frail = c.nodes
        frail.prefix = ["env", f"LD_PRELOAD={BUILD / 'tests' / 'libpoison.so'}"]
        with c:
            c.apply(world())
            with steady(sound, frail):
                path = c.files / "cluster.yaml"
                for text, zone, blamed in ((world("# poison: crash\n"), ZONE, "cluster.yaml"),
                                           (world(), ZONE + f"a AAAA {CRASH}\n", "example.com.zone")):
                    path.write_text(text)
                    (c.files / "example.com.zone").write_text(zone)
                    for args in (["--dry-run"], ["--yes"]):
                        ran = frail.ctl("apply", "-f", str(path), *args)
                        assert ran.code != 0 and f"{blamed}: error: validation in a child process crashed (SIGABRT)" in ran.err, ran.err
                assert json.loads(etcd.get("intent/cur"))["rev"] == 1

                (c.files / "example.com.zone").write_text(ZONE)
                path.write_text(world("      - {name: new, types: [A], policy: first}\n# poison: crash\n"))
                before = trials(frail, "crashed")
                ran = sound.ctl("apply", "-f", str(path), "--yes", "--now")
                assert ran.code == 0 and "1 new, 0 failing" in ran.err, ran.err
                detail = problem(frail, "IntentNotServed")
                assert "revision 2 was applied, but this node serves revision 1" in detail and "crashed (SIGABRT)" in detail
                wait_for(lambda: frail.metrics()["gtm_intent_sync_failures_total"] >= 2, "it has come back to it")
                assert trials(frail, "crashed") == before + 1
                assert "crashed (SIGABRT)" in frail.get("/intent/diff").body
                assert "crashed (SIGABRT)" in frail.ctl("delete", "names", "example.com/www", "--yes").err
                path.write_text("regions: [{name: us-east}]\n")
                assert "--allow-mass-delete" in frail.ctl("apply", "-f", str(path), "--yes").err, "the guard holds all the same"
                ran = frail.ctl("rollback", "--to", "1", "--yes")
                assert ran.code == 0, ran.err
                c.wait_same_intent()
                assert "IntentNotServed" not in problem_names(frail)

                path.write_text(world())
                (c.files / "example.com.zone").write_text(ZONE + f"a AAAA {CRASH}\n")
                assert sound.ctl("apply", "-f", str(path), "--yes", "--now").code == 0
                assert "example.com.zone: validation in a child process crashed" in problem(frail, "IntentNotServed")


def test_the_child_is_expendable_and_dies_with_its_parent():
    with managed(Gtmd(world(), zones=FILES, node="trial: {time: 10m}\n")) as node:
        node.start()
        node.write("example.com.zone", ZONE + f"a AAAA {SPIN}\n")
        child = pathlib.Path("/proc/%d" % wait_for(lambda: children(node.process.pid), "a child")[0])
        wait_for(lambda: (child / "oom_score_adj").read_text() == "1000\n", "it is the first to be killed")
        core = next(line.split()[4] for line in (child / "limits").read_text().splitlines() if "core file" in line)
        assert core in ("0", "1")
        assert node.get("/status").item["state"] == "serving", "the control loop does not wait"
        node.stop(signal.SIGKILL)

        def gone():
            with contextlib.suppress(OSError):
                return (child / "stat").read_text().rsplit(")", 1)[1].split()[0] == "Z"
            return True

        wait_for(gone, "the child is gone")


@pytest.mark.parametrize("what", ["zone", pytest.param("intent", marks=long), pytest.param("geography", marks=long)])
def test_a_restart_does_not_load_what_was_refused(tmp_path, what):
    """What never ends kills nobody, so no start would step back from it."""
    path = tmp_path / "country.mmdb"
    write_geo(path, "GB")
    with gtmd(world(), zones=FILES, node=LIMITS, geo=f"[{path}]") as node:
        want, mark = node.addresses("www.example.com", subnet=LONDON), node.dir / "data" / "refused"
        if what == "zone":
            node.write("example.com.zone", ZONE + f"a AAAA {SPIN}\n")
        elif what == "intent":
            node.write("cluster.yaml", world("# poison: spin\n"))
        else:
            write_geo(path, "JP", "Test-Country # poison: spin\n")
        ctl(node, "reload", "--dry-run")
        assert trials(node, "time") >= 1
        for _ in range(2 if what == "intent" else 1):
            node.stop()
            node.start()
            assert node.addresses("www.example.com", subnet=LONDON) == want
            assert "processor time" in node.get("/problems").body
        node.stop()
        write_geo(path, "GB")
        node.write("example.com.zone", ZONE)
        node.write("cluster.yaml", world())
        node.start()
        assert not mark.exists()


def spinning(node, count):
    """The children of so many trials, once they are past their start."""
    def found():
        with contextlib.suppress(OSError):
            pids = children(node.process.pid)
            ticks = [int(pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()[11]) for pid in pids]
            return len(pids) == count and min(ticks) >= 30 and pids
        return None
    return wait_for(found, f"{count} trials spin")


def test_trials_that_spin_hold_up_nothing_else():
    """The helper threads also read the secrets of a failover, and parse etcd's news."""
    with gtmd(world(), zones=FILES, node="trial: {time: 10m}\n") as node, ThreadPoolExecutor() as pool:
        asked = [pool.submit(node.post, "/config/validate", world(f"# poison: spin\n# {n}\n"), timeout=60) for n in range(2)]
        pids = spinning(node, 2)
        try:
            assert node.get("/config").status == 200  # it is made on a helper thread
        finally:
            for pid in pids:
                os.kill(pid, signal.SIGKILL)
        assert not any(one.result().item["valid"] for one in asked)


def test_a_signal_from_outside_is_no_crash():
    """As of `kill -HUP $(pidof gtmd)`, or of `systemctl kill`, which goes to all processes of the unit."""
    with gtmd(world(), zones=FILES, node="trial: {time: 10m}\n") as node, ThreadPoolExecutor() as pool:
        node.write("cluster.yaml", world("# poison: spin\n"))
        asked = pool.submit(ctl, node, "reload")
        pid, = spinning(node, 1)
        for signum in (signal.SIGHUP, signal.SIGUSR2, signal.SIGTERM):
            os.kill(pid, signum)
        ran = asked.result()
        assert ran.code != 0 and "was ended from outside (SIGTERM)" in ran.err and "bug" not in ran.err, ran.err
        assert trials(node, "crashed") == 0


def test_after_the_program_was_replaced(tmp_path):
    program = tmp_path / "gtmd"
    shutil.copy(BUILD / "bin" / "gtmd", program)
    with managed(Gtmd(world(), zones=FILES)) as node:
        node.process = subprocess.Popen([program, "--config", "node.yaml"], cwd=node.dir, stderr=subprocess.DEVNULL)
        wait_for(node.ready, "gtmd is ready")
        program.chmod(0o644)  # the one way to keep even root from starting it
        trial = node.post("/reload").item["trial"]
        assert trial["outcome"] == "untried" and "Permission denied" in trial["reason"]
        assert "without validation" in problem(node, "TrialNotPossible")

        program.chmod(0o755)
        program.unlink()
        program.write_text("the next version")
        assert node.post("/reload").item["trial"]["outcome"] == "passed"
        assert "TrialNotPossible" not in problem_names(node)
