# SPDX-License-Identifier: Apache-2.0
"""start/three-regions.md, line by line, on three fresh hosts that are 70, 80 and 150 ms apart. Then a region is lost, and every
command that gtm suggests is run. The tests build on each other."""
import itertools
import os
import pathlib
import re
import time

import pytest

from gtmctl import all_verbs
from regions import FIRST, HOSTS, LATER, OTHERS, WRITER, Regions, edit, problems, sql, typed, until

COMMANDS_MAX = 16
NAMES = {"orders", "www", "weekly"}  # in the configuration


@pytest.fixture(scope="module", name="bed")
def fixture_bed(tmp_path_factory):
    with Regions(tmp_path_factory.mktemp("regions")) as bed:
        bed.start(pathlib.Path(os.environ["GTM_PACKAGES"]))
        yield bed


def answer(bed, region, name):
    return bed.type(f"dig @{HOSTS[region]} {name} +short")[1].strip()


def test_the_page_takes_sixteen_commands(bed):
    lines, said, began = typed("start/three-regions.md"), {}, time.monotonic()
    assert len(lines) <= COMMANDS_MAX
    for line in lines:
        if line.startswith("$EDITOR"):
            edit(bed)
            continue
        at = time.monotonic()
        said[" ".join(line.split()[:2])] = out = bed.must(line)
        print(f"{time.monotonic() - at:5.0f} s  $ {line}\n{'' if 'apt install' in line else out}", flush=True)
    print(f"{len(lines)} commands took {time.monotonic() - began:.0f} s")
    assert said[f"dig @{HOSTS[FIRST]}"].strip() in map(bed.web_address, HOSTS)
    assert bed.alerts and "PASS" in said["gtmctl drill"]
    assert not [alert for alert in bed.alerts if alert["name"] == "GroupUnprotected"]
    passed = set(re.findall(r"^ok +(\S+)", re.sub(r"\x1b\[[\d;]*m", "", said["gtmctl doctor"]), re.M))
    assert passed >= {"nodes", "etcd", "certificates", "secret-key", "standbys", "alerts", "drill"}
    assert "has no dns.parent_check" not in " ".join(said["gtmctl doctor"].split())
    assert answer(bed, OTHERS[0], WRITER) == bed.address(FIRST)


def test_a_second_run_changes_nothing(bed):
    for line in typed("start/three-regions.md"):
        if re.search("gtmctl (init|join|db enroll)", line):
            assert "Nothing needs to be changed" in bed.must(line)


def test_the_timer_renews_what_is_due_in_its_sandbox(bed):
    host = bed.systems[FIRST]
    assert host.sh("systemctl is-active gtm-renew.timer; systemctl show --property Result gtm-renew.service") == "active\nResult=success\n"
    host.sh("rm /etc/gtm/agent/db-*.key /etc/gtm/client-*.key; systemctl start gtm-renew.service")
    assert host.sh("stat -c %U /etc/gtm/agent/db-*.key /etc/gtm/client-*.key") == "postgres\ngtm\n"


def commands_in(hint):
    """(the host that the hint names or None, a command). A command of gtmctl ends at the first word of prose."""
    for host, command in re.findall(r"(?:\bon (\S+): )?\b((?:gtmctl|etcdctl|journalctl|systemctl) (?:(?!gtmctl |[;,:.] ).)*)", hint):
        words = command.rstrip(".").split()
        if words[0] == "gtmctl":
            known = 3 if words[2:] and words[2] in all_verbs()[words[1]] else 2
            words[known:] = itertools.takewhile(lambda word: word in NAMES or not word.isalpha(), words[known:])
        yield host or None, " ".join(words)


def run_hints(bed, last):
    """Runs the commands in the present problems and in the alerts for them; the one that ends the incident comes last."""
    present = [problem for problem in problems(bed) if problem["severity"] != "note"]
    present += [alert for alert in bed.alerts if alert["name"] in {problem["name"] for problem in present}]
    found = sorted({found for problem in present for found in commands_in(problem["hint"])}, key=lambda found: (last in found[1], str(found)))
    assert last in found[-1][1], found
    for host, command in found:
        if command.startswith("gtmctl host replace"):  # it is for a host that is gone for good; test_replace.py runs it
            continue
        region = next((r for r in HOSTS if host in (bed.address(r), f"gtm-{r}")), None)
        status, said = bed.type(f"ssh {HOSTS[region]} sudo {command}" if region else command)
        print(f"exit {status}  $ {command}")
        # etcdctl fails for the lost member, and shows the others.
        assert status == 0 or (command.startswith("etcdctl") and said.count(", false, ") >= 2), f"{command}: exit {status}\n{said}"


def await_problems(bed, names):
    until(lambda: names <= {problem["name"] for problem in problems(bed) or ()}, f"these problems are listed: {names}")


def test_a_region_is_lost_and_the_hints_lead_through_it(bed):
    assert sql(bed, FIRST, "CREATE TABLE orders AS SELECT 'first' AS item") == "SELECT 1\n"
    bed.must("grep 'mode: auto' shop/cluster.yaml && sed -i 's/mode: auto/mode: approve/' shop/cluster.yaml")  # so that there is an incident
    bed.must("gtmctl apply -f shop/cluster.yaml --yes --wait")
    bed.lose(FIRST)
    await_problems(bed, {"ApprovalWaits", "RegionDown", "StoreMemberAway", "NodeMissing", "PoolDegraded"})
    until(lambda: any(alert["name"] == "ApprovalWaits" for alert in bed.alerts), "the alert has arrived")
    assert answer(bed, OTHERS[0], "www.gtm.example.com") in map(bed.web_address, OTHERS)
    run_hints(bed, last="operation approve")
    writer = until(lambda: next((r for r in OTHERS if answer(bed, OTHERS[0], WRITER) == bed.address(r)), None), "the writer has moved")
    assert sql(bed, writer, "INSERT INTO orders VALUES ('second')") == "INSERT 0 1\n"


def test_the_region_comes_back_without_a_command(bed):
    bed.bring_back(FIRST)
    until(lambda: sql(bed, FIRST, "SELECT count(*) FROM orders") == "2\n", "the old primary is a standby")
    until(lambda: {problem["name"] for problem in problems(bed) or () if problem["severity"] != "note"} - {"ParentSilent"} == {"PrimaryAway"},
          "one problem is left, but for the missing resolver")
    until(lambda: any("there is a standby now" in problem["detail"] for problem in problems(bed) or ()), "it has caught up")
    run_hints(bed, last="failback run")
    until(lambda: answer(bed, FIRST, WRITER) == bed.address(FIRST), "the writer is back")


def test_a_later_host_joins_and_its_purge_keeps_the_data_of_etcd(bed):
    bed.must(f"ssh {HOSTS[LATER]} sudo apt install --no-install-recommends './gtm*.deb'")
    assert "promote" in bed.must(f"gtmctl node invite {LATER}={HOSTS[LATER]} -d shop --etcd-member | ssh {HOSTS[LATER]} sudo gtmctl join -")
    until(lambda: answer(bed, LATER, WRITER) == bed.address(FIRST), "the new node answers")
    host = bed.systems[LATER]
    assert "/var/lib/gtm-etcd stays" in host.sh("apt purge gtm-node")
    assert host.sh("find /etc/systemd -name 'gtm-etcd*'; systemctl is-active gtm-etcd gtmd", check=False) == "inactive\nactive\n"
