# SPDX-License-Identifier: Apache-2.0
"""One thing that is wrong never takes the rest down: a start goes on with each file as it was good last, or without it,
says so as a critical problem, and takes the repaired file by itself."""
import os
import shutil
import time

import dns.rcode
import pytest

from harness import ZONE, Gtmd, address, problem_names, wait_for
from lengths import one_in

import mmdb  # harness knows where it is

OTHER = ZONE.replace("192.0.2.99", "192.0.2.98")
TIMES = "10.0.0.0/8 us 50\n10.0.0.0/8 eu 5\n"
KEY = "c2VjcmV0IG9mIHRoaXJ0eS10d28gb2N0ZXRzIGhlcmU="
INTENT = f"""rules: [{{name: none, kind: answers_left, min: 0}}]
regions:
  - {{name: us, location: [38.9, -77.0]}}
  - {{name: eu, location: [53.3, -6.3]}}
pools:
  - name: www
    endpoints:
      - {{name: a, region: us, addresses: [{address(11)}]}}
      - {{name: b, region: eu, addresses: [{address(12)}]}}
policies:
  - {{name: fast, pool: www, steer: latency, answers: 1, latency: {{table: times.txt}}}}
keys:
  - {{name: k.example, secret: {{file: k.key}}}}
zones:
  - name: example.com
    file: example.com.zone
    transfer: [{{key: k.example}}]
    names: [{{name: www, types: [A], policy: fast}}]
  - {{name: example.org, file: example.org.zone}}
"""
ZONES = {"example.com.zone": ZONE, "example.org.zone": OTHER, "times.txt": TIMES, "k.key": KEY}


@pytest.fixture(name="node")
def fixture_node():
    node = Gtmd(INTENT, zones=ZONES)
    yield node
    node.close()


def plain(node, zone):
    reply = node.ask(f"plain.{zone}")
    return [str(rd) for rrset in reply.answer for rd in rrset] or dns.rcode.to_text(reply.rcode())


def fast(node):
    return node.addresses("www.example.com", subnet="10.0.0.0/24")


def problem(node, name):
    found = [p for p in node.get("/problems").items if p["name"] == name]
    assert len(found) == 1, node.get("/problems").items
    return found[0]


def restarted(node, **files):
    """Stops, writes (None: removes) files by their names with _ for dots, and starts."""
    assert node.stop() == 0
    for name, text in files.items():
        name = name.replace("_", ".")
        if text is None:
            (node.dir / name).unlink()
        else:
            node.write(name, text)
    return node.start()


@pytest.mark.parametrize("text", ["no zone at all\n", "", None], ids=["wrong", "empty", "missing"])
def test_a_zone_file(node, text):
    node.start()
    restarted(node, example_org_zone=text)
    assert plain(node, "example.com") == ["192.0.2.99"]
    assert fast(node) == [address(12)]
    assert plain(node, "example.org") == ["192.0.2.98"], "as it was good last"
    found = problem(node, "ZoneFileWrong")
    assert found["severity"] == "critical" and found["subject"] == "zone/example.org"
    assert "example.org.zone" in found["detail"] and "last good version" in found["detail"]
    restarted(node)
    assert plain(node, "example.org") == ["192.0.2.98"], "a second start finds it again"
    node.write("example.org.zone", OTHER.replace("192.0.2.98", "192.0.2.7"))
    wait_for(lambda: plain(node, "example.org") == ["192.0.2.7"], "the repaired file is loaded by itself")
    assert "ZoneFileWrong" not in problem_names(node)


def test_a_zone_that_never_was_good(node):
    """As after an upgrade from a version that kept nothing."""
    node.write("example.org.zone", "wrong\n")
    node.start()
    assert plain(node, "example.com") == ["192.0.2.99"]
    assert plain(node, "example.org") == "SERVFAIL"
    assert "SERVFAIL" in problem(node, "ZoneFileWrong")["detail"]
    assert [node.get(f"/zones/{zone}").item["state"] for zone in ("example.org", "example.com")] == ["waiting", "serving"]
    node.write("example.org.zone", OTHER)
    wait_for(lambda: plain(node, "example.org") == ["192.0.2.98"], "the repaired file is loaded by itself")
    assert "ZoneFileWrong" not in problem_names(node)


def test_nothing_to_serve_ends_the_start(node):
    for name in ("example.com.zone", "example.org.zone"):
        node.write(name, "wrong\n")
    code, text = node.run("--config", "node.yaml")
    assert code == 2 and "example.com.zone:1:" in text and "example.org.zone:1:" in text


def test_a_check_stays_strict(node):
    node.start()
    node.write("example.org.zone", "wrong\n")
    code, text = node.run("--check", "--config", "node.yaml")
    assert code == 2 and "example.org.zone:1:" in text


def test_what_a_zone_includes(node):
    node.write("more.inc", "more IN TXT \"a; b\" c\nsub IN A 192.0.2.5\n")
    node.write("example.org.zone", OTHER + "$INCLUDE more.inc\n@ IN CAA 0 issue \"ca.example\"\n")
    node.start()
    want = node.ask("more.example.org", "TXT").answer
    restarted(node, more_inc=None)
    assert node.ask("more.example.org", "TXT").answer == want
    assert node.addresses("sub.example.org") == ["192.0.2.5"]
    assert "ca.example" in str(node.ask("example.org", "CAA").answer[0])
    assert "more.inc" in problem(node, "ZoneFileWrong")["detail"]


def test_a_kept_copy_that_is_damaged_is_not_served(node):
    node.start()
    assert node.stop() == 0
    kept = node.dir / "data" / "good" / "example.org.zone"
    kept.write_bytes(kept.read_bytes()[:-20])
    node.write("example.org.zone", "wrong\n")
    node.start()
    assert plain(node, "example.org") == "SERVFAIL"
    assert plain(node, "example.com") == ["192.0.2.99"]


@pytest.mark.parametrize("text", ["regions: 5\n", "zones: [", "", None], ids=["wrong", "no YAML", "empty", "missing"])
def test_the_intent(node, text):
    node.start()
    sha = node.get("/config").item["sha256"]
    restarted(node, cluster_yaml=text)
    assert fast(node) == [address(12)] and plain(node, "example.org") == ["192.0.2.98"]
    assert node.get("/config").item["sha256"] == sha
    found = problem(node, "ConfigReloadFailed")
    assert found["severity"] == "critical" and "cluster.yaml" in found["detail"]
    assert node.metrics()["gtm_config_last_reload_successful"] == 0
    assert node.post("/reload").status == 422
    node.write("cluster.yaml", INTENT.replace(address(12), address(13)))
    assert node.post("/reload").status == 200
    assert fast(node) == [address(13)] and "ConfigReloadFailed" not in problem_names(node)


def test_an_intent_that_can_be_read_but_not_compiled(node):
    near = "".join(f"  - {{name: n{i}, pool: www, steer: nearest}}\n" for i in range(17))
    top = "  - {name: top, steer: weighted, to: [" + ", ".join(f"{{policy: n{i}, weight: 1}}" for i in range(17)) + "]}\n"
    node.start()
    restarted(node, cluster_yaml=INTENT.replace("keys:", near + top + "keys:").replace("policy: fast}", "policy: top}"))
    assert fast(node) == [address(12)] and plain(node, "example.org") == ["192.0.2.98"]
    found = problem(node, "ConfigReloadFailed")
    assert found["severity"] == "critical" and "more than 16" in found["detail"]


def test_an_intent_that_was_cut_off(node):
    """Valid, and without any zone."""
    node.start()
    restarted(node, cluster_yaml=INTENT[:INTENT.index("zones:")])
    assert fast(node) == [address(12)] and plain(node, "example.org") == ["192.0.2.98"]
    assert "names no zone" in problem(node, "ConfigReloadFailed")["detail"]
    code, text = node.run("--config", "node.yaml", "--replace")
    assert code == 2 and "names no zone" in text and node.ready()


def test_a_change_that_does_not_fit_its_zone(node):
    """A reload refuses it, so a start goes on with the intent before: else the whole zone would be without answers."""
    node.start()
    changed = INTENT.replace("names: [{name: www, ", "names: [{name: plain, types: [A], policy: fast}, {name: www, ")
    node.write("cluster.yaml", changed)
    assert node.post("/reload").status == 422
    restarted(node)
    assert plain(node, "example.com") == ["192.0.2.99"] and fast(node) == [address(12)]
    assert "dynamic name" in problem(node, "ConfigReloadFailed")["detail"]
    node.write("example.com.zone", ZONE.replace("plain", "other"))
    assert node.post("/reload").status == 200
    assert node.addresses("plain.example.com", subnet="10.0.0.0/24") == [address(12)]
    assert "ConfigReloadFailed" not in problem_names(node)


@pytest.mark.parametrize("text", one_in(3, ["rubbish\n", "", None]), ids=one_in(3, ["wrong", "empty", "missing"]))
def test_a_table_of_latencies(node, text):
    node.start()
    assert fast(node) == [address(12)]
    restarted(node, times_txt=text)
    assert fast(node) == [address(12)], "as it was good last"
    found = problem(node, "LatencyTableWrong")
    assert found["severity"] == "critical" and found["subject"] == "policy/fast" and "times.txt" in found["detail"]
    node.write("times.txt", TIMES.replace("us 50", "us 1"))
    wait_for(lambda: fast(node) == [address(11)], "the repaired table is read by itself")
    assert "LatencyTableWrong" not in problem_names(node)


def test_a_table_that_never_was_good(node):
    node.write("times.txt", "rubbish\n")
    node.start()
    assert fast(node) in ([address(11)], [address(12)])
    assert "by distance" in problem(node, "LatencyTableWrong")["detail"]


def test_secrets(node):
    node.write("cookies", "0123456789abcdef0123456789abcdef\n")
    node.write("node.yaml", node.node_text.replace("threads: 1", "threads: 1, cookies: {secret: {file: cookies}}"))
    node.start()
    restarted(node, k_key=None, cookies="short\n")
    assert plain(node, "example.com") == ["192.0.2.99"]
    found = {p["subject"]: p for p in node.get("/problems").items if p["name"] == "SecretWrong"}
    assert set(found) == {"key/k.example", "dns.cookies"}
    assert all(p["severity"] == "critical" for p in found.values())
    assert "k.key" in found["key/k.example"]["detail"] and "cookies" in found["dns.cookies"]["detail"]
    node.write("k.key", KEY)
    node.write("cookies", "0123456789abcdef0123456789abcdef\n")
    wait_for(lambda: "SecretWrong" not in problem_names(node), "the repaired files are read by themselves")


def test_zones_that_depend_on_each_other(node):
    """With an alias between zones all are compiled together; a wrong one does not hold up the others."""
    node.write("cluster.yaml", INTENT.replace(
        "  - {name: example.org, file: example.org.zone}\n",
        "  - name: example.org\n    file: example.org.zone\n    names: [{name: '@', alias: www.example.com.}]\n"))
    node.start()
    restarted(node, example_org_zone="wrong\n")
    assert plain(node, "example.org") == ["192.0.2.98"] and node.addresses("example.org")
    node.write("example.com.zone", ZONE.replace("192.0.2.99", "192.0.2.55"))
    wait_for(lambda: plain(node, "example.com") == ["192.0.2.55"], "the other zone is loaded")
    assert problem(node, "ZoneFileWrong")["subject"] == "zone/example.org"


def test_a_missing_file_is_told_before_the_next_start(node):
    node.start()
    (node.dir / "example.org.zone").unlink()
    wait_for(lambda: "ZoneFileWrong" in problem_names(node), "it is told")
    assert plain(node, "example.org") == ["192.0.2.98"]
    node.write("example.org.zone", OTHER)
    wait_for(lambda: "ZoneFileWrong" not in problem_names(node), "it is back")


def test_a_missing_folder_is_told(node):
    (node.dir / "zones").mkdir()
    (node.dir / "zones" / "org").write_text(OTHER)
    node.write("cluster.yaml", INTENT.replace("file: example.org.zone", "file: zones/org"))
    node.start()
    shutil.rmtree(node.dir / "zones")
    wait_for(lambda: "ZoneFileWrong" in problem_names(node), "it is told")
    assert plain(node, "example.org") == ["192.0.2.98"]


def test_what_is_kept_goes_with_its_zone(node):
    node.start()
    good = node.dir / "data" / "good"
    assert {f.name for f in good.iterdir()} == {"cluster.yaml", "example.com.zone", "example.org.zone", "fast.latency"}
    node.write("cluster.yaml", INTENT.replace("  - {name: example.org, file: example.org.zone}\n", ""))
    assert node.post("/reload?dryRun=true").status == 200
    assert len(list(good.iterdir())) == 4
    assert node.post("/reload").status == 200
    assert len(list(good.iterdir())) == 4, "it may come back"
    month_ago = time.time() - 31 * 86400
    for file in good.iterdir():
        os.utime(file, (month_ago, month_ago))
    assert node.post("/reload").status == 200
    assert {f.name for f in good.iterdir()} == {"cluster.yaml", "example.com.zone", "fast.latency"}


def test_a_damaged_copy_from_a_primary(node):
    """Nobody answers at the primary's address: the zone waits, the others are served."""
    node.write("cluster.yaml", INTENT + f"  - {{name: a.test, primaries: [{{address: {address(9)}, port: 5353}}]}}\n")
    (node.dir / "data" / "zones").mkdir(parents=True)
    (node.dir / "data" / "zones" / "a.test.zone").write_text("cut o")
    node.start()
    assert plain(node, "example.com") == ["192.0.2.99"] and plain(node, "a.test") == "SERVFAIL"
    assert "zone/a.test" in {p["subject"] for p in node.get("/problems").items if p["severity"] == "critical"}


def test_an_alias_that_leads_nowhere(node):
    """The target's zone was changed by somebody else: the alias alone is without an answer."""
    node.write("cluster.yaml", INTENT.replace(
        "  - {name: example.org, file: example.org.zone}\n",
        "  - name: example.org\n    file: example.org.zone\n    names: [{name: '@', alias: plain.example.com.}]\n"))
    node.start()
    assert node.addresses("example.org") == ["192.0.2.99"]
    restarted(node, example_com_zone=ZONE.replace("plain", "other"))
    assert node.ask("example.org").rcode() == dns.rcode.SERVFAIL
    assert plain(node, "example.org") == ["192.0.2.98"] and fast(node) == [address(12)]
    assert "plain.example.com" in problem(node, "AliasWrong")["detail"]
    node.write("example.com.zone", ZONE)
    wait_for(lambda: node.addresses("example.org") == ["192.0.2.99"], "it follows the repaired zone")
    assert "AliasWrong" not in problem_names(node)


@pytest.mark.parametrize("damage", one_in(2, ["broken", "missing"]))
def test_geography(node, tmp_path, damage):
    """Without it every user would get the region that comes first."""
    database = tmp_path / "geo.mmdb"
    mmdb.write(str(database), {"198.51.100.0/24": {"country": {"iso_code": "IE"}}}, type="Test-Country")
    node.write("node.yaml", node.node_text.replace("databases: []", f"databases: [{database}]"))
    node.start()

    def irish():
        return node.addresses("www.example.com", subnet="198.51.100.0/24")
    wait_for(lambda: irish() == [address(12)], "the nearest region")
    assert node.stop() == 0
    # A start does not read a database again whose size and time are unchanged.
    whole, was = database.read_bytes(), database.stat()
    database.write_bytes(bytes(len(whole)))
    os.utime(database, ns=(was.st_atime_ns, was.st_mtime_ns))
    node.start()
    assert irish() == [address(12)] and "GeoDatabaseMissing" not in problem_names(node)
    assert node.stop() == 0
    database.write_bytes(whole)
    if damage == "broken":
        database.write_bytes(database.read_bytes()[:100])
    else:
        database.unlink()
    node.start()
    assert irish() == [address(12)], "as it was good last"
    assert "GeoDatabaseMissing" in problem_names(node)
    mmdb.write(str(database), {"198.51.100.0/24": {"country": {"iso_code": "US"}}}, type="Test-Country")
    wait_for(lambda: irish() == [address(11)], "the repaired database is loaded by itself")
    assert "GeoDatabaseMissing" not in problem_names(node)


def test_repairs_that_give_no_event(node, tmp_path):
    """Behind a link, in a file that is included, and where only the right to read is missing."""
    (tmp_path / "real").write_text(OTHER)
    node.write("more.inc", "more IN A 192.0.2.5\n")
    node.write("example.com.zone", ZONE + "$INCLUDE more.inc\n")
    (node.dir / "example.org.zone").unlink()
    (node.dir / "example.org.zone").symlink_to(tmp_path / "real")
    node.start()
    assert node.stop() == 0
    (tmp_path / "real").unlink()
    node.write("more.inc", "more IN A wrong\n")
    node.start()
    assert plain(node, "example.org") == ["192.0.2.98"] and node.addresses("more.example.com") == ["192.0.2.5"]
    assert problem_names(node).count("ZoneFileWrong") == 2
    (tmp_path / "real").write_text(OTHER.replace("192.0.2.98", "192.0.2.7"))
    node.write("more.inc", "more IN A 192.0.2.6\n")
    wait_for(lambda: plain(node, "example.org") == ["192.0.2.7"], "what the link leads to is back")
    wait_for(lambda: node.addresses("more.example.com") == ["192.0.2.6"], "the included file is repaired")
    assert "ZoneFileWrong" not in problem_names(node)


def test_copies_that_cannot_be_kept_are_told(node):
    (node.dir / "data").mkdir()
    (node.dir / "data" / "good").write_text("in the way")
    node.start()
    assert problem(node, "CopiesNotKept")["severity"] == "critical"
    (node.dir / "data" / "good").unlink()
    assert node.post("/reload").status == 200
    assert "CopiesNotKept" not in problem_names(node) and (node.dir / "data" / "good" / "example.org.zone").exists()
