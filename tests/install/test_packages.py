# SPDX-License-Identifier: Apache-2.0
"""The packages, in a fresh Debian with systemd. A stranger types what the installed manual says, and nothing else."""
import contextlib
import os
import pathlib
import re
import shlex
import shutil

import pytest

from docs_pages import blocks
from fresh import RELEASES, System, of_the_release, run
from harness import wait_for
from page_access import Browser
from queries import ask, asking, client

PACKAGES = pathlib.Path(os.environ["GTM_PACKAGES"])
MANUAL = "usr/share/doc/gtmd/docs"
FILES = "./gtmd_*.deb ./gtmctl_*.deb"
OURS = "find / -xdev \\( -path /srv -o -path /home -o -path /var/cache -o -path /var/log \\) -prune -o -name '*gtm*' -print"


def typed(page):
    """What a page tells root to type, block by block."""
    return [block.text for block in blocks(page) if block.kind == "sh"]


@pytest.fixture(scope="module", name="booted")
def fixture_booted(tmp_path_factory):
    with contextlib.closing(System(tmp_path_factory.mktemp("system"))) as system:
        system.make()
        for path in PACKAGES.glob("*.deb"):
            shutil.copy(path, system.root / "srv")
        system.fetch(FILES)
        system.boot()
        yield system


@pytest.fixture(name="system")
def fixture_system(booted):
    """Without gtm. The first test has it as it was made."""
    yield booted
    booted.sh("dpkg --purge gtmd gtmctl && rm -rf /etc/gtm /var/lib/gtm")


def test_from_apt_install_to_three_regions_and_the_page(system):
    said = system.sh(f"apt install {FILES}")
    first = system.root / re.search(r"Begin with /(\S+)", said)[1]
    assert system.sh("systemctl is-active gtmd", check=False) == "inactive\n"
    install, more = (block for block in typed(first) if block.startswith("apt install"))
    assert install == f"apt install {FILES}\n"
    system.fetch(more.removeprefix("apt install "))
    system.sh(more)
    page = first.parent / re.search(r"\[first-cluster\]\(([^)#]+)\)", first.read_text())[1]
    with contextlib.closing(system.terminal("stranger")) as terminal:
        terminal.follow(page)  # in it a server dies, and the answer moves
        assert typed(page)[0] == "gtmctl ui\n"
        terminal.run("gtmctl ui >ui.log 2>&1 &")
        link = wait_for(lambda: re.search(r"http://\S+", terminal.run("cat ui.log")[1]), "gtmctl ui prints a link", every_s=0.2)[0]

        def look():
            browser = Browser(link).enter()
            return browser.fetch("GET", "/"), browser.ask("GET", "/overview")
        html, overview = system.on_its_network(look)
    assert html.status == 200 and b"<script" in html.body
    assert overview.status == 200 and all(region in overview.body for region in (b"us-east", b"eu-west", b"ap-south"))


def test_the_service_from_the_skeleton_to_the_purge(system):
    system.sh(f"apt install {FILES}")
    status = system.sh(next(block for block in typed(system.root / MANUAL / "start/install.md") if "systemctl" in block))
    assert "gtm-1" in status and system.sh("gtmctl --version").startswith("gtmctl 0.")
    with client(system) as sock:
        assert ask(sock).startswith("192.0.2.")
    assert "GeoDatabaseMissing" not in system.sh("gtmctl problems")
    system.sh("systemctl reload gtmd")

    # What geoip-update does at its end, in the place that it names.
    place = re.search(r'LIBLOC_UPDATED = "(.*?)"', (system.root / "usr/libexec/gtm/geoip-update").read_text())[1]
    system.sh(f"echo broken >{place}.new && mv {place} {place}.old && mv {place}.new {place}")
    wait_for(lambda: "GeoDatabaseMissing" in system.sh("gtmctl problems"), "gtmd reads what geoip-update writes", 120, 0.5)
    system.sh(f"mv {place}.old {place}")

    system.sh("apt remove gtmd")
    assert system.sh("systemctl is-active gtmd", check=False) == "inactive\n"
    system.sh("test -e /etc/gtm/node.yaml && test -d /var/lib/gtm")
    system.sh(f"apt install {FILES} && systemctl is-enabled gtmd && systemctl start gtmd")

    assert "/etc/gtm stays" in system.sh("apt purge gtmd gtmctl")
    assert system.sh("ls /etc/gtm") == "cluster.yaml\nexample.com.zone\n"
    assert system.sh(OURS) == "/etc/gtm\n"
    system.sh(f"rm /etc/gtm/* && apt install {FILES} && apt purge gtmd gtmctl")
    assert system.sh(OURS) == ""


def test_a_purge_keeps_what_cannot_be_made_again(system):
    system.sh(f"apt install {FILES} && cp /usr/share/gtm/skeleton/* /etc/gtm/ && touch /etc/gtm/db.yaml /etc/gtm/redis-db.yaml")
    system.sh("echo '    dnssec: {sign: true}' >>/etc/gtm/cluster.yaml && systemctl start gtmd && gtmctl zone sign example.com")
    system.sh("gtmctl zone backup example.com && mkdir -p /var/lib/gtm/snapshots && echo all >/var/lib/gtm/snapshots/monday")
    precious = "find /etc/gtm/cluster.yaml /var/lib/gtm/keys /var/lib/gtm/snapshots -type f -printf '%m %u ' -exec md5sum {} \\; | sort"
    before = system.sh(f"systemctl stop gtmd && {precious}")
    assert ".private" in before
    said = system.sh("apt purge gtmd gtmctl")
    assert system.sh(precious) == before
    assert system.sh("ls -A /var/lib/gtm") == "keys\nsnapshots\n" and system.sh("ls -A /etc/gtm") == "cluster.yaml\nexample.com.zone\n"
    assert re.findall(r"gtmd: (\S+) stays.*: (.*)", said) == [("/etc/gtm", "cluster.yaml example.com.zone"), ("/var/lib/gtm", "keys snapshots")]

    system.sh(f"apt install {FILES} && cp /usr/share/gtm/skeleton/node.yaml /etc/gtm/ && systemctl start gtmd")
    tag = int(re.search(r"\+(\d+)\.private", before)[1])
    wait_for(lambda: re.search(rf"\b{tag}\b", system.sh("gtmctl zone keys example.com", check=False)), "it signs with the same key", every_s=0.2)


@pytest.mark.parametrize("release", RELEASES)
def test_an_upgrade_from_a_release_loses_no_query(system, tmp_path, release):
    """The node is standalone, so it may skip releases."""
    shutil.copytree(of_the_release(release, tmp_path), system.root / "srv" / release)
    old = FILES.replace("./", f"./{release}/")
    system.fetch(old)
    system.sh(f"apt install {old} && cp /usr/share/doc/gtmd/examples/standalone/* /etc/gtm/ && systemctl enable --now gtmd")
    system.sh("gtmctl endpoint drain www/www-eu --reason 'before the upgrade' && chmod 750 /etc/gtm && chgrp gtm /etc/gtm")
    before, files = system.sh("systemctl show --property=MainPID --value gtmd"), system.sh("md5sum /etc/gtm/*; stat -c '%a %G' /etc/gtm")
    with asking(system) as answers:
        said = system.sh(f"apt install {FILES}")
        wait_for(lambda: system.sh(f"test -d /proc/{before.strip()} || echo gone"), "the old gtmd has ended", 120, 0.5)
    assert "2 upgraded" in said and "gtmd: " not in said, said
    assert answers <= {"192.0.2.1", "192.0.2.3"}, answers
    system.sh("cmp /proc/$(systemctl show --property=MainPID --value gtmd)/exe /usr/bin/gtmd && systemctl is-enabled gtmd")
    assert system.sh("md5sum /etc/gtm/*; stat -c '%a %G' /etc/gtm") == files
    assert "before the upgrade" in system.sh("gtmctl endpoint list -o json")
    assert system.sh("dpkg --verify gtmd gtmctl; find /usr/share/doc/gtmd -xtype l") == ""
    system.sh("systemctl restart gtmd && gtmctl status")


def test_the_first_of_the_real_hosts(system):
    """As start/first-cluster.md has it, but that etcd has no other members."""
    system.fetch("etcd-server")
    system.sh(f"apt install {FILES} etcd-server && mkdir host && cp /usr/share/gtm/skeleton/[ce]* host/")
    system.on_its_network(lambda: [run("ip", "addr", "add", address, "dev", "lo") for address in ("192.0.2.1", "192.0.2.5")])
    page = system.root / MANUAL / "start/first-cluster.md"
    _, certificates, etcd, start, first_intent = typed(page)
    (system.root / "etc/gtm/node.yaml").write_text([block.text for block in blocks(page) if block.kind == "yaml"][-1])
    for commands in (certificates, re.sub(r",etcd-\w+=[\w:/.]+", "", etcd), start, first_intent):
        said = system.sh(f"cd host && timeout 300 sh -ec {shlex.quote(commands)}")
    assert "applied: revision 1" in said and "gtm-us-1" in said
    system.sh("systemctl restart etcd gtmd")
    with client(system) as sock:
        assert ask(sock).startswith("192.0.2.")


def test_the_library_installs_and_is_found(system):
    system.fetch("--no-install-recommends ./libetcdc0_*.deb")
    system.sh("apt install --no-install-recommends ./libetcdc0_*.deb && ldconfig -p | grep libetcdc.so.0")
    system.sh("apt install --simulate ./libetcdc-dev_*.deb ./gtm-solve_*.deb")


def test_lintian_has_nothing_to_say():
    files = sorted(PACKAGES.glob("*.deb"))
    assert len(files) == 6
    said = run("lintian", "--allow-root", "--fail-on", "error,warning", "--display-info", *files)
    assert not re.search("hardening-|unused-override|mismatched-override", said), said
