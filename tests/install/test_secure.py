# SPDX-License-Identifier: Apache-2.0
"""Three distant hosts that version 0.2.0 has joined are upgraded through each later release, and secured as the manual says, over real
ssh and under queries and writes. Then the standbys' hosts reboot, and the primary's region is lost. The tests build on each other."""
import contextlib
import itertools
import os
import pathlib
import re
import shutil

import pytest

from access import stored
from application import REGIONS, Application, has_none_of, set_up
from fresh import RELEASES, of_the_release, run
from queries import asking
from regions import FIRST, HOSTS, LATER, OTHERS, WRITER, Regions, problems, sql, typed, until

PACKAGES = pathlib.Path(os.environ["GTM_PACKAGES"])
OPEN_RELEASE = "66ca567d"  # the last one whose etcd accepts people


@pytest.fixture(scope="module", name="later_packages")
def fixture_later_packages(tmp_path_factory):
    """A cluster in service skips no release."""
    return [of_the_release(release, tmp_path_factory.mktemp("release")) for release in RELEASES[RELEASES.index(OPEN_RELEASE) + 1:]] + [PACKAGES]


@pytest.fixture(scope="module", name="bed")
def fixture_bed(tmp_path_factory, later_packages):  # they are built first, because a build would starve the cluster
    with Regions(tmp_path_factory.mktemp("regions")) as bed:
        bed.start(of_the_release(OPEN_RELEASE, tmp_path_factory.mktemp("release")), sshd=True)
        set_up(bed)
        bed.must(f"{bed.systems[FIRST].root}/usr/libexec/gtm/make-certs -d shop/secrets user viewer vera")
        yield bed


@pytest.fixture(scope="module", name="app")
def fixture_app(bed):
    with contextlib.closing(Application(bed)) as app:
        app.start()
        app.goes_on()
        yield app


@contextlib.contextmanager
def without_interruption(bed, app):
    """Each node must answer every query at the first attempt, and no write may fail."""
    first = max(map(int, list(app.acknowledged)))
    with contextlib.ExitStack() as stack:
        answers = [stack.enter_context(asking(bed.systems[LATER], bed.address(region), WRITER)) for region in REGIONS]
        yield
        app.goes_on()
    rows = {int(row): at for row, at in app.acknowledged.copy().items() if int(row) >= first}
    failed, pause = max(rows) + 1 - first - len(rows), max(b - a for a, b in itertools.pairwise(rows.values()))
    print(f"answers: {[dict(one.mapping) for one in answers]}; {len(rows)} rows, {failed} failed writes, longest pause {pause:.1f} s")
    assert answers == [{bed.address(FIRST)}] * 3 and failed == 0


def viewer_gets_into_etcd(bed):
    """The results of both ports of all members."""
    viewer = stored(bed.home / "shop/secrets", "vera")
    assert viewer.request(bed.address(FIRST), 8443, "/api/v1/session")[0] == 200
    return {result for at in map(bed.address, REGIONS) for result in (viewer.writes_by_gateway(at), viewer.opens(at, 2379), viewer.opens(at, 2380))}


def listed(bed, name):
    return next((problem for problem in problems(bed) or () if problem["name"] == name), None)


def await_health(bed, *but):
    """These hosts have no resolver, so ParentSilent stays."""
    until(lambda: (now := problems(bed)) is not None and all(p["severity"] == "note" or p["name"] in ("ParentSilent", *but) for p in now),
          "no other problem is left")
    until(lambda: sql(bed, FIRST, "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'") == "2\n", "both standbys stream")


def upgrade(bed, packages):
    run("dpkg-deb", "--extract", next(packages.glob("gtmctl_*.deb")), bed.home)
    for region in (*OTHERS, FIRST):
        for old in list((bed.systems[region].root / "srv").glob("*.deb")):
            old.unlink()
            shutil.copy(next(packages.glob(old.name.split("_")[0] + "_*.deb")), old.parent)
        assert "3 upgraded" in bed.must(f"ssh {HOSTS[region]} sudo apt install -y './gtm*.deb'")
        await_health(bed, "StoreAcceptsUsers")
    bed.must("gtmctl apply -f shop/cluster.yaml")


def test_the_upgrade_reports_that_etcd_is_open(bed, app, later_packages):
    assert viewer_gets_into_etcd(bed) == {True}
    with without_interruption(bed, app):
        for packages in later_packages:
            upgrade(bed, packages)
    problem = until(lambda: listed(bed, "StoreAcceptsUsers"), "the problem is reported")
    print(bed.type("gtmctl problems")[1])
    assert problem["severity"] == "critical" and "gtmctl store secure" in problem["hint"]
    until(lambda: any(alert["name"] == "StoreAcceptsUsers" for alert in bed.alerts), "the alert has arrived")


def test_store_secure_shuts_the_viewer_out(bed, app):
    with without_interruption(bed, app):
        for line in typed("reference/setup.md"):
            if line.startswith("gtmctl store secure"):
                assert viewer_gets_into_etcd(bed) == {True}
                print(f"$ {line}\n{bed.must(line)}")
        assert viewer_gets_into_etcd(bed) == {False}
        await_health(bed)
        assert "systemctl restart" not in bed.must("gtmctl store secure -d shop")


def test_a_host_reboots_with_renewed_certificates(bed, app):
    for region in OTHERS:
        bed.must(f"ssh {HOSTS[region]} sudo gtmctl cert renew --force")
        bed.reboot(region)
        await_health(bed)
        app.goes_on()
    assert viewer_gets_into_etcd(bed) == {False}


def test_a_failover_loses_no_row(bed, app):
    bed.lose(FIRST)
    hint = until(lambda: listed(bed, "ApprovalWaits"), "a failover waits")["hint"]
    bed.must(re.search(r"gtmctl operation approve [\w-]+(?: --plan \w+| --[\w-]+)*", hint)[0])
    app.goes_on()
    bed.bring_back(FIRST)
    app.close()
    for region in REGIONS:
        until(lambda region=region: set(sql(bed, region, "TABLE items", "shop").split()) >= set(app.acknowledged), f"{region} has every row")
    until(lambda: has_none_of(bed, "NodeMissing", "StoreMemberAway", "StoreAcceptsUsers"), f"{FIRST} is back")
    print(f"in all: {len(app.lookups)} lookups and attempts to write, {len(app.acknowledged)} rows")
    assert None not in app.lookups and viewer_gets_into_etcd(bed) == {False}
