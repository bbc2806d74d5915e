# SPDX-License-Identifier: Apache-2.0
"""On a Debian that has nothing but git and micromamba, the README's commands build and install gtm. A developer's machine cannot
show that: the packages of the tests bring what `install-deps --build` may lack."""
import contextlib
import os
import shutil

from docs_pages import blocks
from fresh import ENV, LOCAL_CAS, OWN_NETWORK, System, Terminal, run
from harness import ROOT


def test_from_the_clone_to_an_answer_that_moves(tmp_path):
    with contextlib.closing(System(tmp_path)) as system:
        system.make("git")
        shutil.copy(shutil.which("micromamba"), system.root / "usr/bin")
        if os.path.isdir(LOCAL_CAS):
            shutil.copytree(LOCAL_CAS, f"{system.root}{LOCAL_CAS}", dirs_exist_ok=True)
        for name in ("hosts", "resolv.conf"):
            shutil.copy(f"/etc/{name}", system.root / "etc")
        system.mount("-t", "proc", "proc", system.root / "proc")
        run("git", "clone", "--bare", ROOT.as_uri(), system.root / "srv/gtm.git")

        def sh(command):
            run("chroot", system.root, "bash", "-ec", f"cd /srv\n{command}", env=ENV)
        sh("git clone file:///srv/gtm.git")
        install, = (block.text for block in blocks(system.root / "srv/gtm/README.md") if "install-deps --build" in block.text)
        # -e overlooks a failure in the middle of a line with &&.
        sh("cd gtm\n" + "".join(f"{line} || exit\n" for line in install.splitlines()))
        sh("rm -r gtm gtm.git && apt-get install --no-install-recommends python3 bind9-dnsutils procps")
        inside = [*OWN_NETWORK, "chroot", system.root, "env", "-C", "/srv"]
        with contextlib.closing(Terminal(inside, system.root / "srv", {**ENV, "HOME": "/srv"})) as terminal:
            terminal.follow(system.root / "usr/share/doc/gtmd/README.md")
