# SPDX-License-Identifier: Apache-2.0
"""Cloned, built and installed into a prefix, gtm needs neither its source nor its build."""
import contextlib
import gzip
import pathlib
import re
import shutil

import pytest

from fresh import ENV, OWN_NETWORK, Terminal, build_from_git, run
from harness import BUILD


@pytest.fixture(scope="module", name="prefix")
def fixture_prefix(tmp_path_factory):
    folder, prefix = tmp_path_factory.mktemp("clone"), tmp_path_factory.mktemp("opt") / "my gtm"
    # With the flags of the build at hand, ccache may have it all.
    same = ["-DGTM_WERROR=ON"] if (BUILD / "CMakeCache.txt").exists() and "GTM_WERROR:BOOL=ON" in (BUILD / "CMakeCache.txt").read_text() else []
    build = build_from_git(folder, "HEAD", "all", *same)
    run("cmake", "--install", build, "--prefix", prefix)
    listed = set(map(pathlib.Path, (build / "install_manifest.txt").read_text().splitlines()))
    assert listed == {path for path in prefix.rglob("*") if not path.is_dir()}, "who removes it goes by the manifest"
    shutil.rmtree(folder)
    return prefix


def test_a_server_dies_and_the_answer_moves(prefix, tmp_path):
    with contextlib.closing(Terminal(OWN_NETWORK, tmp_path, {**ENV, "PATH": f"{prefix}/bin:{ENV['PATH']}", "HOME": str(tmp_path)})) as terminal:
        assert terminal.run("command -v gtmd") == (0, f"{prefix}/bin/gtmd\n")
        terminal.follow(prefix / "share/doc/gtmd/README.md")


def test_units_and_pages_name_the_prefix(prefix):
    units = sorted((prefix / "lib/systemd/system").iterdir())
    assert len(units) >= 4
    of_others = {"gtm-etcd.service", "gtm-haproxy@.service", "gtm-pgbouncer@.service"}  # they run no program of gtm
    for unit in (unit for unit in units if unit.suffix == ".service" and unit.name not in of_others):
        text = unit.read_text()
        assert re.search(rf'\nExec(Start|Stop)="{re.escape(str(prefix))}/', text) and not re.search("/usr/(bin|libexec)/", text), unit.name
    if shutil.which("systemd-analyze"):
        assert "gtm" not in run("systemd-analyze", "verify", "--man=no", *units)
    assert f"{prefix}/libexec/gtm/make-certs ca" in (prefix / "share/doc/gtmd/docs/start/first-cluster.md").read_text()
    assert f"{prefix}/libexec/gtm/make-certs".encode() in gzip.decompress((prefix / "share/man/man8/gtm-make-certs.8.gz").read_bytes())
