# SPDX-License-Identifier: Apache-2.0
"""Zones as their owners have them: files behind links that deployments turn, names with a slash, signed ones, and aliases
that lead nowhere."""
import os
import shutil
import urllib.parse

import pytest

from cluster_harness import REGIONS, gtm_cluster
from gtmctl import run
from harness import ZONE, Gtmd, cluster, gtmd, managed, problem_names, wait_for

FILE = "example.com.zone"
SIGNATURE = "@ IN RRSIG SOA 13 2 300 20361215204403 20261218204403 1958 example.com. " + 86 * "A" + "==\n"


def zone(last, serial, signature=""):
    return ZONE.replace("192.0.2.99", f"192.0.2.{last}").replace("2026112001", str(serial)) + signature


def plain(node):
    return node.addresses("plain.example.com")


def stopped(text, **zones):
    """A node that is not started yet."""
    return managed(Gtmd(text, zones={name.replace("_", "."): content for name, content in zones.items()}))


def release(node, number, text):
    folder = node.dir / f"release{number}" / "zones"
    folder.mkdir(parents=True)
    (folder / FILE).write_text(text)
    return folder


def turn(link, target):
    """As `ln -sfn` with a rename does it: there is always one."""
    os.symlink(target, f"{link}.next")
    os.replace(f"{link}.next", link)


@pytest.mark.parametrize("how", ["folder", "file", "renamed"])
def test_a_deployment_is_seen(how):
    """Its new release stands beside the old one until a link is turned, or a folder takes its place."""
    where = FILE if how == "file" else f"now/zones/{FILE}"
    with stopped(cluster().replace(f"file: {FILE}", f"file: {where}")) as node:
        old, new = release(node, 1, zone(1, 2026112001)), release(node, 2, zone(2, 2026112002))
        if how == "renamed":
            (node.dir / "release1").rename(node.dir / "now")
        else:
            turn(node.dir / (FILE if how == "file" else "now"), old / FILE if how == "file" else "release1")
        node.start()
        assert plain(node) == ["192.0.2.1"]
        if how == "renamed":
            (node.dir / "now").rename(node.dir / "release0")
            (node.dir / "release2").rename(node.dir / "now")
        else:
            turn(node.dir / (FILE if how == "file" else "now"), new / FILE if how == "file" else "release2")
        wait_for(lambda: plain(node) == ["192.0.2.2"], "the new release is served")
        changed = new / FILE if how != "renamed" else node.dir / where
        changed.write_text(zone(3, 2026112003))
        wait_for(lambda: plain(node) == ["192.0.2.3"], "what changes in it is served, too")


def test_a_zone_with_a_slash():
    """A part of a /24 as providers delegate it (RFC 2317)."""
    name = "0/25.2.0.192.in-addr.arpa"
    with gtmd(cluster(extra=f"  - {{name: {name.upper()}., file: part.zone}}\n"),
              zones={FILE: ZONE, "part.zone": ZONE + "7 IN PTR host.example.net.\n"}) as node:
        assert "host.example.net." in node.ask("7." + name, "PTR").answer[0].to_text()
        assert node.get("/zones/" + urllib.parse.quote(name, safe="")).item["name"] == name
        assert run("--socket", str(node.socket), "zone", "show", name).code == 0


def test_a_new_signed_zone_is_refused():
    """By everything that judges a change; and the zone in force stays."""
    with stopped(cluster(), example_com_zone=zone(1, 2026112001, SIGNATURE)) as node:
        code, said = node.run("--check", "--config", "node.yaml")
        assert code == 2 and f"{FILE}:7:" in said and "signed with DNSSEC" in said, said
        done = run("validate", str(node.dir / "cluster.yaml"))
        assert done.code == 1 and f"{FILE}:7:" in done.err and "signed with DNSSEC" in done.err
        assert run("validate", "--allow-signed", str(node.dir / "cluster.yaml")).code == 0
        done = run("zone", "check", str(node.dir / FILE))
        assert done.code == 0 and "signed with DNSSEC" in done.err
        node.write(FILE, zone(1, 2026112001))
        node.start()
        node.write(FILE, zone(2, 2026112002, SIGNATURE))
        wait_for(lambda: "ZoneFileWrong" in problem_names(node), "the signed file is refused")
        reply = node.post("/reload")
        assert reply.status >= 400 and "signed with DNSSEC" in reply.body
        assert plain(node) == ["192.0.2.1"] and "ZoneSigned" not in problem_names(node)


def test_a_signed_zone_in_force_goes_on():
    """Whatever put it there, such as a version that did not look: told, and its later versions are taken."""
    with stopped(cluster(), example_com_zone=zone(1, 2026112001, SIGNATURE)) as node:
        node.start()
        problem = [p for p in node.get("/problems").items if p["name"] == "ZoneSigned"][0]
        assert (problem["subject"], problem["severity"]) == ("zone/example.com", "critical")
        node.write(FILE, zone(2, 2026112002, SIGNATURE))
        wait_for(lambda: plain(node) == ["192.0.2.2"], "a later version is served")
        assert node.post("/reload").status == 200
        code, said = node.run("--check", "--config", "node.yaml")
        assert code == 0 and "it stays active" in said, said
        shutil.rmtree(node.dir / "data" / "good")  # a version that kept no copies of zones ran here
        code, said = node.run("--check", "--config", "node.yaml")
        assert code == 0 and "it stays active" in said, said
        node.write(FILE, zone(3, 2026112003))
        wait_for(lambda: plain(node) == ["192.0.2.3"], "the unsigned zone is served")
        assert "ZoneSigned" not in problem_names(node)


def test_an_apply_refuses_it():
    with gtm_cluster(apply=False, nodes=1, regions=REGIONS[:1]) as c:
        c.apply(zones={FILE: zone(1, 2026112001)})
        (c.files / FILE).write_text(zone(2, 2026112002, SIGNATURE))
        for args in ([], ["--dry-run"]):
            done = c.nodes[0].ctl("apply", "-f", str(c.files / "cluster.yaml"), "--yes", *args)
            assert done.code == 1 and f"{FILE}:7" in done.err and "signed with DNSSEC" in done.err, done.err
        assert plain(c.nodes[0]) == ["192.0.2.1"]


def test_a_signed_copy_from_a_primary_is_taken():
    """Nobody answers at the primary's address, so the copy on disk is what there is."""
    with stopped(cluster(extra="  - {name: a.test, primaries: [{address: 127.0.0.1, port: 9}]}\n"), example_com_zone=ZONE) as node:
        (node.dir / "data" / "zones").mkdir(parents=True)
        (node.dir / "data" / "zones" / "a.test.zone").write_text(zone(1, 2026112001, SIGNATURE))
        code, said = node.run("--check", "--config", "node.yaml")
        assert code == 0, said
        node.start()
        assert node.addresses("plain.a.test") == ["192.0.2.1"]
        assert [p["subject"] for p in node.get("/problems").items if p["name"] == "ZoneSigned"] == ["zone/a.test"]


@pytest.mark.parametrize("alias,why", [("lb.example.net.", "lb.example.net is in no zone served here"),
                                       ("nowhere", "there is no nowhere.example.com in zone example.com"),
                                       ("text", "text.example.com has neither A nor AAAA")])
def test_validate_follows_aliases(tmp_path, alias, why):
    text = cluster(extra=f"      - {{name: '@', alias: {alias}}}\n      - {{name: fine, alias: plain}}\n")
    (tmp_path / "cluster.yaml").write_text(text)
    (tmp_path / FILE).write_text(ZONE)
    done = run("validate", str(tmp_path / "cluster.yaml"))
    line = text[:text.index("alias: " + alias)].count("\n") + 1
    assert done.code == 1 and f"cluster.yaml:{line}:" in done.err and why in done.err
    assert done.err.count("error: ") == 1 and "'fine'" not in done.err


def test_validate_knows_that_copies_come_later(tmp_path):
    """A zone with primaries has no records here: an alias into it is no error."""
    (tmp_path / "cluster.yaml").write_text(cluster(
        extra="      - {name: '@', alias: www.example.org.}\n"
              "  - {name: example.org, primaries: [{address: 192.0.2.1}]}\n"))
    (tmp_path / FILE).write_text(ZONE)
    done = run("validate", str(tmp_path / "cluster.yaml"))
    assert done.code == 0 and "warning: alias '@' to 'www.example.org.'" in done.err
