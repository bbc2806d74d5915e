# SPDX-License-Identifier: Apache-2.0
"""Advice names what a host has that installed the packages: paths, tools and commands, in messages, manual pages, examples
and scripts."""
import functools
import gzip
import os
import pathlib
import re
import shutil
import subprocess

import pytest

from gtmctl import all_verbs
from harness import BUILD, ROOT

CODE = ("gtm", "dns", "health", "policies")
LITERAL = re.compile(r'"((?:[^"\\\n]|\\.)*)"')
ADJACENT = re.compile(r'"\s*\n\s*"')
INCLUDE = re.compile(r"^\s*#\s*include.*$", re.MULTILINE)
COMMENT = re.compile(r"/\*.*?\*/", re.DOTALL)

OF_THE_SOURCE = re.compile(r"(?<![\w/.-])(?:deploy|build|tests)/[\w/.-]+")
WITH_THE_SOURCE = ("figures.md", "kubernetes.md")  # say with which programs it was measured, and from what the image is built
INSTALLED = re.compile(r"/usr/(?:bin|sbin|lib|libexec|share)/[\w/.-]*gtm[\w/.-]*")
PAGE = re.compile(r"(?:\bdocs/(?:\w+/)?|(?<![\w/%-]))[a-z-]+\.md\b")
NO_PAGES = ("plan.md",)  # the example pipeline writes it
COMMAND = re.compile(r"gtmctl (?:--config [\w/.]+ )?([a-z]+(?:-[a-z]+)?)(?: ([a-z][a-z0-9]*(?:-[a-z]+)?))?")
# What follows the word in a sentence, and is no command.
PROSE = {"and", "answers", "can", "cannot", "does", "gtmctl", "here", "is", "itself", "on", "says", "shows", "speaks", "talks", "to", "uses", "waits",
         "adds", "also", "connects", "divides", "has", "judges", "leaves", "refuses", "then", "wants", "where", "with"}


@pytest.fixture(scope="module", name="host")
def fixture_host(tmp_path_factory):
    """Everything that the packages put on a host, below a folder."""
    root = tmp_path_factory.mktemp("host")
    for component in ("gtmd", "gtmctl"):
        subprocess.run(["cmake", "--install", str(BUILD), "--prefix", "/usr", "--component", component], check=True,
                       env={"DESTDIR": str(root), "PATH": os.environ["PATH"]}, stdout=subprocess.DEVNULL, timeout=60)
    return root


def messages():
    """What the programs can say: (file, text) of each literal."""
    for top in CODE:
        for path in sorted((ROOT / top).rglob("*.c")):
            text = COMMENT.sub("", INCLUDE.sub("", path.read_text()))
            for literal in LITERAL.findall(ADJACENT.sub("", text)):
                yield path.relative_to(ROOT), literal


def read_texts(host):
    """All that an operator may read: messages, and the text files of the packages."""
    yield from messages()
    yield from ((path.relative_to(ROOT), path.read_text()) for path in sorted((ROOT / "deploy" / "debian").glob("gtmd.*")))
    for path in sorted(host.rglob("*")):
        if path.is_file() and path.suffix != ".png" and path.name not in ("gtmd", "gtmctl", "gtm-guard", "copyright"):
            text = gzip.decompress(path.read_bytes()).decode() if path.suffix == ".gz" else path.read_text()
            yield pathlib.Path("/") / path.relative_to(host), text


@functools.cache
def texts(host):
    return list(dict.fromkeys(read_texts(host)))


def tools(host):
    return sorted(path.name for path in (host / "usr/libexec/gtm").iterdir())


def test_paths_are_those_of_a_host(host):
    found = []
    for path, text in texts(host):
        found += [f"{path}: {m} is only in the source" for m in OF_THE_SOURCE.findall(text) if path.name not in WITH_THE_SOURCE]
        found += [f"{path}: {m} is not installed" for m in INSTALLED.findall(text.replace("\\-", "-"))  # as roff spells it
                  if not (host / m.rstrip(".").lstrip("/")).exists()]
    assert not found, "\n".join(found)


def test_links_lead_to_what_is_installed(host):
    pages = sorted(host.rglob("*.md"))
    assert host / "usr/share/doc/gtmd/README.md" in pages
    found = [f"{page.name}: {link}" for page in pages for link in re.findall(r"\]\((?!\w+:)([^)#\s]+)", page.read_text())
             if not (page.parent / link).exists()]
    assert not found, "\n".join(found)


def test_pages_are_named_by_their_place_in_the_manual(host):
    """A bare name would not do: the guides and the reference have pages of the same names."""
    manual = host / "usr/share/doc/gtmd"
    assert (manual / "docs/index.md").exists() and not [path for path in manual.rglob("*") if path.is_dir() and not any(path.iterdir())]
    found = [f"{path}: {name}" for path, text in texts(host) if path.suffix != ".md" for name in PAGE.findall(text)
             if name not in NO_PAGES and not (manual / name).exists()]
    assert not found, "\n".join(found)


def test_the_skeleton_is_right_alone_and_for_a_cluster(host, tmp_path):
    shutil.copytree(host / "usr/share/gtm/skeleton", tmp_path, dirs_exist_ok=True)
    alone = (tmp_path / "node.yaml").read_text()
    (tmp_path / "secret.key").touch(0o600)
    (tmp_path / "secret.key").write_text("5e" * 32)
    for args in (["ca"], ["node", "us-east", "gtm-1"]):
        subprocess.run([host / "usr/libexec/gtm/make-certs", *args], cwd=tmp_path, check=True, capture_output=True, timeout=60)
    clustered = re.sub(r"^#(?=[a-z]|  [a-z])|^cluster_file:.*", "", alone, flags=re.M)
    assert "\netcd:" in clustered and "\n  advertise:" in clustered
    for text in (alone, clustered):
        (tmp_path / "node.yaml").write_text(text)
        done = subprocess.run([host / "usr/bin/gtmctl", "config", "check", tmp_path / "node.yaml"], capture_output=True, text=True,
                              check=False, timeout=60)
        assert done.returncode == 0, done.stdout + done.stderr


def test_both_programs_tell_their_version_and_ask_nobody(host, tmp_path):
    version = re.search(r"project\(gtm VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())[1]
    for name in ("gtmd", "gtmctl"):
        done = subprocess.run([host / "usr/bin" / name, "--version"], capture_output=True, text=True, check=False, timeout=30,
                              env={"GTM_SOCKET": str(tmp_path / "none")})
        assert (done.returncode, done.stdout, done.stderr) == (0, f"{name} {version}\n", "")


def test_tools_are_named_with_their_path(host):
    """Nobody has /usr/libexec in his PATH. A tool's own text and manual page may call it by its name."""
    bare = re.compile(rf"(?<![\w/.-])(?:{'|'.join(tools(host))})(?! [58]\b)\b")
    assert len(tools(host)) >= 2
    found = [f"{path}: {text[max(0, m.start() - 30):m.end() + 20]!r}" for path, text in texts(host)
             for m in bare.finditer(text) if path.name not in tools(host) and "make-certs" not in path.name]
    assert not found, "\n".join(found)


def test_commands_exist(host):
    """The manual's pages are left to test_docs.py, which can tell their commands from their sentences."""
    verbs = all_verbs()
    assert "reload" in verbs and "list" in verbs["endpoint"]
    found = []
    for path, text in texts(host):
        for noun, verb in COMMAND.findall(text) if path.suffix != ".md" else ():
            if noun not in PROSE and (noun not in verbs or ("" not in verbs[noun] and verb and verb not in verbs[noun])):
                found.append(f"{path}: gtmctl {noun} {verb}")
    assert not found, "\n".join(found)


@pytest.mark.skipif(not shutil.which("systemd-analyze"), reason="no systemd-analyze")
def test_systemd_takes_the_unit(host, tmp_path):
    text = (host / "usr/lib/systemd/system/gtmd.service").read_text()
    assert "\nRestartPreventExitStatus=2\n" in text and "\nExecReload=/usr/bin/gtmctl --config /etc/gtm/node.yaml reload\n" in text
    unit = tmp_path / "gtmd.service"
    unit.write_text(text.replace("=/usr/bin/", f"={BUILD}/bin/"))
    done = subprocess.run(["systemd-analyze", "verify", "--man=no", str(unit)], capture_output=True, text=True, check=False,
                          timeout=60)
    assert done.returncode == 0 and str(unit.name) not in done.stderr, done.stderr
