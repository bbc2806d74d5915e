# SPDX-License-Identifier: Apache-2.0
"""The README and the pages of deploy/docs: what they tell a reader to type works, and prints what they say. What is not run
(docs_pages.py says what) names commands, options, keys, metrics and pages that exist."""
import contextlib
import functools
import json
import re
import subprocess

import jsonschema
import pytest
import yaml

from docs_pages import DOCS, FENCE, Shell, blocks, navigation, pages
from gtmctl import all_verbs
from harness import BUILD, ROOT

FIRST, GROUP = DOCS / "start/first-cluster.md", DOCS / "start/first-database.md"
MYSQL = DOCS / "start/first-mysql.md"
OF_THE_SOURCE = ("CONTRIBUTING.md", "etcdc.md")  # not installed
INSTALLED = ("docs", "examples", "man", "prometheus", "grafana", "openapi.yaml")
PAGES = pytest.mark.parametrize("page", pages(), ids=lambda p: p.stem)

SPAN = re.compile(r"(?<!`)`([^`]+)`(?!`)")
CALL = re.compile(r"(?<![\w/.-])(gtmctl|gtmd)((?: +[^\s|;&<>()#`]+)+)")
LINK = re.compile(r"\]\(([^)\s]+)\)")
HEADING = re.compile(r"^#+ +(.*)$", re.M)
KEY = re.compile(r"[a-z][a-z_]*(?:\.[a-z][a-z_]*)+")
NO_KEY = re.compile(r".*\.(?:c|cpp|h|py|md|txt|yaml|yml|json|jsonl|conf|cmake|zone|pem|key|access|crl|crt|sock|service|signal|log|so|a|com|net|org)"
                    r"|example\..*|.*\.example")
# Tables, roles, settings and files of PostgreSQL and of the agent, and a key of Debezium: they only look like keys and metrics.
OF_DATABASES = {"gtm.accept", "gtm.archive_hole", "gtm.epoch", "gtm.heartbeat", "gtm_replication", "gtm_probe", "gtm.work", "postmaster.opts",
                "postgresql.auto.conf.original", "settings.copy", "configuration.whole", "gtm_keeper", "slot.failover", "gtm_commit",
                "gtm.events", "gtm.accept_loss", "gtm_commit.outcome",
                "gtm_contents", "performance_schema.metadata_locks", "networkaddress.cache.ttl"}
METRIC = re.compile(r"\bgtm_[a-z][a-z_]*[a-z]\b")


@pytest.fixture(scope="module", name="cluster")
def fixture_cluster():
    """The cluster of start/first-cluster.md, with which the other pages go on."""
    with contextlib.closing(Shell()) as shell:
        shell.follow(FIRST)
        yield shell


def with_commands():
    """In the order of the site's navigation, so that a reader who goes from page to page finds the cluster as each page says."""
    return [p for p in navigation() if p not in (FIRST, GROUP, MYSQL) and any(b.kind == "console" for b in blocks(p))]


def test_readme():
    with contextlib.closing(Shell()) as shell:
        shell.follow(ROOT / "README.md")


@pytest.mark.parametrize("page", [GROUP, MYSQL], ids=lambda p: p.stem)
def test_first_group(page):
    with contextlib.closing(Shell(ordinary=True)) as shell:
        shell.follow(page)


@pytest.mark.parametrize("page", with_commands(), ids=lambda p: p.stem)
def test_page(cluster, page):
    cluster.follow(page)


# --- what is not run


@functools.cache
def output(*command):
    return subprocess.run([str(BUILD / "bin" / command[0]), *command[1:]], capture_output=True, text=True, check=True, timeout=30).stdout


@functools.cache
def options(*command):
    return set(re.findall(r"(?<![\w-])--?[a-z][a-z-]*", output(*command)))


def wrong_in(program, words):
    """What does not exist of a command line, or None."""
    if program == "gtmd":
        known = options("gtmd", "--help")
    else:
        at = next((i for i, w in enumerate(words) if w in all_verbs()), None)
        if at is None:
            plain = [w for w in words if re.fullmatch(r"[a-z]+", w)]
            return f"no command {plain[0]}" if plain and not words[0].startswith("-") else None
        known = options("gtmctl", "help", "all") | {"-w", "--watch", "-o", "--exit-code"}
        verb = words[at + 1] if at + 1 < len(words) else None
        if "" in all_verbs()[words[at]]:
            known = known | options("gtmctl", words[at], "--help")
        elif verb in all_verbs()[words[at]]:
            known = known | options("gtmctl", words[at], verb, "--help")
        elif verb and re.fullmatch(r"[a-z]+", verb):
            return f"no command {words[at]} {verb}"
    return next((f"no option {w}" for w in words if w.startswith("-") and w not in ("-", "--") and w.split("=")[0] not in known), None)


def code_of(page):
    """What stands as code: spans, and the lines of shell blocks without what is printed."""
    text = page.read_text()
    yield from SPAN.findall(FENCE.sub("", text).replace("\n", " "))
    for block in blocks(page):
        if block.kind == "sh":
            yield from block.text.splitlines()
        elif block.kind == "console":
            yield from (command for command, _ in block.steps())


@PAGES
def test_commands_and_options_exist(page):
    found = [f"{code}: {wrong}" for code in code_of(page) for program, words in CALL.findall(code)
             if (wrong := wrong_in(program, words.split()))]
    assert not found, "\n".join(found)


@functools.cache
def schemas():
    return [json.loads(output("gtmctl", "config", "schema", which)) for which in ("intent", "node")]


@PAGES
def test_sections_are_right(page):
    """Whole sections: only what a file must have besides may be missing."""
    for block in blocks(page):
        if block.kind != "yaml":
            continue
        data = yaml.safe_load(block.text)
        schema = next((s for s in schemas() if set(data) <= set(s["properties"])), None)
        assert schema, f"{block.where}: no file has all of these sections: {', '.join(data)}"
        validator = jsonschema.Draft202012Validator({**schema, "required": []})
        found = [f"{block.where}: {'.'.join(map(str, e.absolute_path))}: {e.message}" for e in validator.iter_errors(data)]
        assert not found, "\n".join(found)


@functools.cache
def keys_and_manual():
    docs = output("gtmctl", "config", "docs", "intent") + output("gtmctl", "config", "docs", "node")
    keys = ["." + line.split()[0].replace("[]", "") for line in docs.splitlines() if line and not line.startswith(" ")]
    return keys, "".join((ROOT / "deploy" / "man" / name).read_text() for name in ("gtmd.8", "gtmctl.1"))


@PAGES
def test_names_exist(page):
    keys, manual = keys_and_manual()
    found = []
    for code in code_of(page):
        if code in OF_DATABASES:
            continue
        if KEY.fullmatch(code) and not NO_KEY.fullmatch(code) and not any(k.endswith("." + code) for k in keys):
            found.append(f"no key {code}")
        found += [f"no metric {m}" for m in METRIC.findall(code) if page.name not in OF_THE_SOURCE and m not in manual and m not in OF_DATABASES]
    assert not found, "\n".join(found)


@functools.cache
def anchors(path):
    """As GitHub makes them of headings."""
    headings = HEADING.findall(FENCE.sub("", path.read_text()))
    return {re.sub(r"[^\w -]", "", h).strip().lower().replace(" ", "-") for h in headings}


def test_links_lead_somewhere():
    """From a checkout; and those of installed pages on a host, too, where only these folders are."""
    found = []
    folders = [p for top in ("gtm", "dns", "health", "policies", "replication", "tests") for p in (ROOT / top).rglob("README.md")]
    for page in [*pages(), *(p for p in folders if "node_modules" not in p.parts)]:
        installed = page.is_relative_to(DOCS) and page.name not in OF_THE_SOURCE
        for link in LINK.findall(FENCE.sub("", page.read_text())):
            if "://" in link:
                continue
            path, _, anchor = link.partition("#")
            target = (page.parent / path).resolve() if path else page
            if not target.exists():
                found.append(f"{page.name}: {link} leads nowhere")
            elif anchor and anchor not in anchors(target):
                found.append(f"{page.name}: {link}: no such heading")
            elif installed and (target.name in OF_THE_SOURCE or
                                not any(target.is_relative_to(ROOT / "deploy" / d) for d in INSTALLED)):
                found.append(f"{page.name}: {link} is not installed")
    assert not found, "\n".join(found)
