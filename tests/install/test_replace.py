# SPDX-License-Identifier: Apache-2.0
"""Three distant hosts that the previous release has joined are upgraded. Then the tasks of the second year come in a seeded order, over
real ssh and under queries and writes, until no original host, address, certificate or admin is left. Each command is killed once and
repeated. At the end, a region is lost. GTM_SEED chooses the order. The tests build on each other."""
import contextlib
import itertools
import json
import os
import pathlib
import random
import re
import shutil
import time

import pytest

from application import REGIONS, Application, set_up
from fresh import PREVIOUS_RELEASE, of_the_release, run
from regions import LATER, Regions, problems, sql, until

PACKAGES = pathlib.Path(os.environ["GTM_PACKAGES"])
SEED = int(os.environ.get("GTM_SEED", "1"))
SPARES = ("spare-1", "spare-2", "spare-3", "spare-4")
CONFIG = "shop/cluster.yaml"
BUSY = r"another setup command|of\s+etcd\s+is\s+not\s+healthy"


class Cluster(Regions):
    """`machine` has the machine of each of gtm's regions, and `host` its row of gtmctl host list."""
    places = (*REGIONS, LATER, *SPARES)
    round_trips_ms = [20 if LATER in pair else (70, 80, 150)[n % 3] for n, pair in enumerate(itertools.combinations(places, 2))]

    def __init__(self, folder):
        super().__init__(folder)
        self.chance, self.spares, self.machine, self.app = random.Random(SEED), list(SPARES), {region: region for region in REGIONS}, None
        self.unfinished = None  # a task that has failed, after which each other one would only wait for its deadline

    def rows(self, *words):
        status, said = self.type(f"gtmctl {' '.join(words)} -o json 2>/dev/null")
        return json.loads(said)["items"] if status == 0 else []

    def host(self, region):
        return until(lambda: next((h for h in self.rows("host", "list") if h["region"] == region and h["state"] != "removed"), None), "it is listed")

    def primary(self):
        return next(region for region in self.machine if any(db["primary"] for db in self.host(region)["databases"]))

    def twice(self, line, fails_with=None):
        """What the killed command has started on a host may still run, and keeps a second one out for a moment. So does an etcd
        that it has restarted."""
        self.type(f"timeout --signal KILL {self.chance.uniform(1, 15):.1f} {line} --yes </dev/null")
        status, said = until(lambda: not re.search(BUSY, (ran := self.type(f"{line} --yes"))[1]) and ran, "the first run has ended")
        print(f"$ {line}\n{said}", flush=True)
        assert status == int(fails_with is not None and fails_with in " ".join(said.split())), said
        return said

    def edit(self, change, reason="edit"):
        (self.home / CONFIG).write_text(change((self.home / CONFIG).read_text()))
        self.must(f"gtmctl apply -f {CONFIG} --reason {reason} --yes")
        self.app.servers = re.findall(r"^ns\d\S+ +A +(\S+)", (self.home / "shop/gtm.example.com.zone").read_text(), re.M)

    def install(self, machine, *more):
        for old in list((self.systems[machine].root / "srv").glob("*.deb")):
            old.unlink()
            shutil.copy(next(PACKAGES.glob(old.name.split("_")[0] + "_*.deb")), old.parent)
        self.must(f"ssh {self.address(machine)} sudo apt install -y './gtm*.deb' {' '.join(more)}")

    def provision(self):
        """What the owner's tools do for a new database host."""
        machine = self.spares.pop(0)
        self.systems[machine].sh("apt-get install locales; echo en_US.UTF-8 UTF-8 >>/etc/locale.gen; locale-gen")
        self.install(machine, "postgresql")
        self.app.also_write_to(self.address(machine))
        return machine

    def serious(self):
        """These hosts have no resolver, so ParentSilent stays. PrimaryAway only says that the primary is not the first member."""
        listed = problems(self)
        return listed and [p for p in listed if p["severity"] != "note" and p["name"] not in ("ParentSilent", "PrimaryAway")]

    def await_health(self):
        began = time.monotonic()
        while (left := self.serious()) != [] and time.monotonic() < began + 240:
            self.app.goes_on()
        assert left == [], left
        until(lambda: self.streams().count("|streaming") == len(self.machine) - 1, "all standbys stream, and nothing else", self.streams)
        until(self.is_settled, "the agents have reported that")

    def streams(self):
        return sql(self, self.machine[self.primary()], "SELECT application_name, client_addr, state FROM pg_stat_replication")

    def is_settled(self):
        status, said = self.type("gtmctl db show orders -o json 2>/dev/null")
        group = json.loads(said)["item"] if status == 0 else {}
        return group.get("health") == "up" and group["settled"] and len(group["voters"]) == len(self.machine) - 1 and not group["operation"]


def has_stored(bed, machine, text):
    """Whether the files of that machine's etcd hold the text."""
    return bed.systems[machine].sh(f"cd /var/lib/gtm-etcd/; grep -rlF {text} . || [ $? = 1 ]") != ""


def etcd_restarts(bed, machine):
    return int(bed.systems[machine].sh("systemctl show --value --property NRestarts gtm-etcd"))


def replace(bed, region, dead):
    old, before, new = bed.host(region), bed.machine[region], bed.provision()
    restarts, reason = 0 if dead else etcd_restarts(bed, before), f"without-{before}"
    if dead:
        bed.lose(before)
        until(lambda: bed.host(region)["state"] == "down", "the host is listed as down")
    said = bed.twice(f"gtmctl host replace {old['name']} {bed.address(new)} -d shop")
    member = re.search(r"- \{name: (pg-\S+),", said)[1]
    bed.machine[region] = new
    if not dead:  # a former primary streams only if its agent has restarted it before the removal
        assert ("still gets the changes of orders" in " ".join(said.split())) == (f"|{old['address']}|" in (streams := bed.streams())), streams
    bed.edit(lambda text: text.replace(f"{old['databases'][0]['member']},", f"{member},").replace(f'"{old["address"]}"', f'"{bed.address(new)}"')
             .replace(bed.web_address(before), bed.web_address(new), 1), reason)
    if dead:
        bed.bring_back(before)
        until(lambda: "status=2" in bed.systems[before].sh("systemctl status gtmd", check=False), "the removed node has ended")
    bed.await_health()
    # A member panics if it is asked for its status just after its removal (etcd's issue 21966). After that restart, as after a
    # return, it runs on alone: the others refuse its revoked certificate before they can tell it.
    journal = bed.systems[before].sh("journalctl --unit gtm-etcd --output cat")
    assert etcd_restarts(bed, before) - restarts <= int("failed to find local ID" in journal), journal[-8000:]
    assert has_stored(bed, new, reason) and not has_stored(bed, before, reason)
    bed.systems[before].sh("systemctl disable --now gtm-agent gtmd gtm-etcd; systemctl stop 'postgresql*' nginx")


def replace_a_dead_host(bed, originals):
    region = next((r for r in originals if r != bed.primary()), None)
    replace(bed, region or originals[0], dead=region is not None)
    originals.remove(region or originals[0])


def replace_a_running_host(bed, originals):
    replace(bed, originals.pop(), dead=False)


def readdress(bed, _):
    region = bed.chance.choice(list(bed.machine))
    old, machine = bed.host(region), bed.machine[region]
    address = bed.wan.address(machine, 2)
    bed.systems[machine].on_its_network(lambda: run("ip", "route", "change", "10.77.0.0/16", "dev", "wan0", "src", address))
    bed.app.also_write_to(address)
    bed.twice(f"gtmctl host readdress {old['name']} {address} -d shop")
    bed.edit(lambda text: text.replace(f'"{old["address"]}"', f'"{address}"'))


def add_and_retire_a_region(bed, _):
    new = bed.provision()
    said = bed.twice(f"gtmctl host add sa-east={bed.address(new)} --etcd-member --standby-of orders -d shop")
    member = re.search(r"- \{name: pg-.*", said)[0]
    bed.machine["sa-east"] = new
    bed.edit(lambda text: text.replace("regions:\n", "regions:\n  - {name: sa-east, location: [-23.5, -46.6], etcd_members: 1}\n")
             .replace("    members:\n", f"    members:\n      {member}\n"))
    bed.await_health()
    bed.must("gtmctl switchover run orders --to pg-sa-east --yes")
    bed.await_health()
    bed.must(f"ssh {bed.address(new)} 'sudo apt install -y haproxy && sudo gtmctl db proxy orders --yes'")
    said = " ".join(bed.twice("gtmctl region retire sa-east -d shop", fails_with="still gets the changes").split())
    del bed.machine["sa-east"]
    # The former primary streams only if its agent has restarted it before the removal ended that agent.
    assert ("still gets the changes" in said) == (f"|{bed.address(new)}|" in (streams := bed.streams())), streams
    bed.edit(lambda text: re.sub(r".*sa-east.*\n", "", text))
    bed.systems[new].sh("systemctl disable --now gtm-agent gtmd gtm-etcd; systemctl stop 'postgresql*' 'gtm-*proxy*'")
    forget = re.search(r"gtmctl problems --acknowledge \S+", said)[0]
    until(lambda: bed.type(forget)[0] == 0, "the silent proxy is forgotten")


def change_the_admin(bed, _):
    bed.must("gtmctl user add carol --role admin; gtmctl context import carol.access --name carol; gtmctl context use carol")
    bed.twice("gtmctl user revoke admin")
    bed.must("gtmctl whoami --context shop", code=10)


def replace_the_ca(bed, _):
    bed.twice("gtmctl cert rotate -d shop")
    bed.must("gtmctl context use shop")


def restart_the_servers(bed, _):
    bed.twice("gtmctl db restart orders")


def reboot_the_primarys_host(bed, _):
    bed.reboot(bed.machine[bed.primary()])


TASKS = [replace_a_dead_host, replace_a_running_host, replace_a_running_host, readdress, add_and_retire_a_region, change_the_admin,
         replace_the_ca, restart_the_servers, reboot_the_primarys_host]
random.Random(SEED).shuffle(TASKS)


@pytest.fixture(scope="module", name="bed")
def fixture_bed(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("regions")) as bed:
        bed.start(of_the_release(PREVIOUS_RELEASE, tmp_path_factory.mktemp("release")), sshd=True)
        set_up(bed)
        with contextlib.closing(Application(bed)) as bed.app:
            bed.app.start()
            for region in REGIONS:
                bed.app.also_write_to(bed.address(region))
                bed.systems[region].sh("pg_conftool set wal_compression on; pg_conftool set autovacuum_vacuum_cost_delay 20ms")  # as doctor asks
            bed.app.goes_on()
            yield bed


@pytest.fixture(scope="module", name="originals")
def fixture_originals():
    return random.Random(SEED).sample(REGIONS, len(REGIONS))


@contextlib.contextmanager
def measured(bed, what):
    began, first = time.monotonic(), len(bed.app.lookups)
    assert not bed.unfinished, f"{bed.unfinished} has failed: see that one"
    bed.unfinished = what
    yield
    bed.await_health()
    bed.unfinished = None
    bed.app.goes_on()
    bed.app.report(f"{what} ({time.monotonic() - began:.0f} s)", began)
    assert None not in bed.app.lookups[first:]


def test_the_hosts_are_upgraded(bed):
    run("dpkg-deb", "--extract", next(PACKAGES.glob("gtmctl_*.deb")), bed.home)
    with measured(bed, "the upgrade"):
        for region in reversed(REGIONS):
            bed.install(region)
        until(lambda: len([h for h in bed.rows("host", "list") if h["joined"] and h["etcd"]]) == 3, "the hosts have described themselves")
        host = bed.systems[REGIONS[-1]]  # its etcd still runs as the old unit has started it
        host.sh("cp /usr/bin/etcd /usr/bin/etcd.new; mv /usr/bin/etcd.new /usr/bin/etcd")
        until(lambda: "systemctl restart gtm-etcd" in str(problems(bed)), "a replaced etcd is a problem")
        host.sh("systemctl restart gtm-etcd")
        bed.edit(lambda text: text.replace("{mode: approve}", "{mode: approve, on_shutdown: switchover}"))
        until(lambda: bed.type("gtmctl store secure -d shop --yes")[0] == 0, "etcd is secured")


@pytest.mark.parametrize("task", TASKS, ids=lambda task: task.__name__)
def test_a_task_is_interrupted_and_repeated(bed, originals, task):
    with measured(bed, task.__name__):
        task(bed, originals)


def test_nothing_original_is_left_and_a_region_can_be_lost(bed):
    assert not set(bed.machine.values()) & set(REGIONS)
    bed.must("gtmctl snapshot save /var/lib/gtm/snapshots/last && gtmctl drill run weekly --duration 1m")
    bed.await_health()
    print(bed.must("gtmctl host list --all; gtmctl user list"), doctor := re.sub(r"\x1b\[[\d;]*m", "", bed.type("gtmctl doctor")[1]))
    assert "0 failed, 0 with warnings, 1 unknown" in doctor and re.search(r"^unknown +delegation", doctor, re.M)  # there is no parent zone
    lost = bed.machine[bed.primary()]
    bed.lose(lost)
    hint = until(lambda: next((p["hint"] for p in problems(bed) or () if p["name"] == "ApprovalWaits"), None), "a failover waits")
    bed.must(re.search(r"gtmctl operation approve [\w-]+(?: --plan \w+| --[\w-]+)*", hint)[0])
    bed.app.goes_on()
    bed.app.close()
    for machine in set(bed.machine.values()) - {lost}:
        until(lambda m=machine: set(sql(bed, m, "TABLE items", "shop").split()) >= set(bed.app.acknowledged), f"{machine} has every row")
