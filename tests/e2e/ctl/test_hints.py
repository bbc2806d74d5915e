# SPDX-License-Identifier: Apache-2.0
"""Every gtmctl command that a message in the sources prints is run, against a socket that does not exist. None may be a usage error.

A command ends at punctuation or at the first word of prose. So write its arguments as %s or in CAPITALS, or add the word to LITERALS.
Commands of etcdctl are run against an etcd that demands certificates, as the manual's does."""
import functools
import re
import shlex
import subprocess

import pytest

from certs import Certs
from cluster_harness import Etcd
from gtmctl import all_verbs
from harness import BUILD, ROOT, address, wait_for

USAGE = 2
STRING = r'"((?:\\.|[^"\\])*)"'
C_TEXT = re.compile(rf"""/\*.*?\*/|'(?:\\.|[^'\\])'|((?:{STRING}(?:[\s\\]|PRI\w+)*)+)""", re.S)
FORMAT = re.compile(r"%[-.*\d]*[lz]*[sdufg]|\$\{[^}]*\}|\$\([^)]*\)")
WORD = re.compile(r""""[^"]*"|'[^']*'|\S+""")
LITERALS = set("on off json yaml wide html md bash import imported intent name drain failed www orders weekly fast test mail all ca etcd "
               "admin shop".split())
PROSE = {"and", "cannot", "does", "gtmctl", "is", "has", "or"}  # gtmctl is the subject of the sentence
# Help and the manual of keys may name a command without its arguments.
REFERENCE = re.compile(r"gtm/ctl/(commands|options|help)|gtm/model/tables/(\w*tables|intent_rules)|gtm/ui/")
VALUES = ("1", "pool/a", "on", "admin")  # for placeholders: one of them must do
ONLY_PARSED = {"ui", "external-dns", "login", "join", "enroll", "renew", "secure", "rotate"}  # they would listen, need a context, or change hosts
CONNECTION = {"--server", "--context", "--config", "--socket", "--ca", "--cert", "--key", "--node"}


def texts(program="gtmctl"):
    """(file, line, text) of each string; neighbouring literals of C are joined."""
    for folder in ("gtm", "dns", "health", "policies", "replication"):
        for path in sorted((ROOT / folder).rglob("*.[ch]")):
            source = path.read_text().replace("GTM_STORE_PREFIX", '"/gtm/v1/"').replace("REPL_PREFIX", '"group/"')
            for found in C_TEXT.finditer(source if program in source and path.name != "cmd_completion.c" else ""):
                text = "".join(re.findall(STRING, re.sub(r"PRI[diux]\d+", '"d"', found[1] or "")))
                if f"{program} " in text and not re.search(r"strstr\([^,]*, $", source[found.start() - 60:found.start()]):
                    yield path, source.count("\n", 0, found.start()) + 1, text.replace("\\n", "\n").replace('\\"', '"')
    for path in sorted((ROOT / "gtm/ui/src").rglob("*.ts*")):
        for number, line in enumerate(path.read_text().splitlines(), 1):
            yield from ((path, number, text) for text in re.findall(rf"""["'`]({program} [^"'`]*)""", line))


def commands(text):
    """Each as a tuple of words, with @ for a placeholder."""
    for rest in re.findall(r"(?<![\w/])gtmctl (?=([a-z].*))", FORMAT.sub("@", text)):
        noun, *words = WORD.findall(re.split(r"[,;:.](?: |$)|[()`]| [<>|#] |  | on (?=[a-z@])", rest + "@" * rest.endswith(" "))[0])
        known = all_verbs().get(noun, {""})
        if noun in PROSE or ("" not in known and words[:1] == ["@"]):
            continue
        taken = [noun]
        if words and (words[0] in known or "" not in known):
            taken.append(words.pop(0))
        for word in words:
            if re.fullmatch(r"[a-z']+|\\+", word) and word not in LITERALS:
                break
            taken.append("@" if re.fullmatch(r"@+|[A-Z][A-Z/|]*[.…]*", word) else word.strip("\"'").split("|")[0])
        yield tuple(re.sub(r"(?<=[a-z])@+$", "", word) for word in taken)


@functools.cache
def refusal(words, folder):
    """What gtmctl says against the command; None if it takes it."""
    words = [word.lstrip("/") for before, word in zip(("", *words), words) if not {before, word} & CONNECTION]
    where = ["--config", "missing.yaml"] if ONLY_PARSED & set(words[:2]) else ["--socket", "missing.sock"]
    for value in VALUES:
        ran = subprocess.run([BUILD / "bin/gtmctl", *where, "--timeout", "1", *(word.replace("@", value) for word in words)], cwd=folder,
                             env={"HOME": str(folder)}, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=30)
        # The reader of a hint has the files, and a terminal for questions.
        if ran.returncode >= 0 and (ran.returncode != USAGE or re.search(r"missing\.yaml|no such file|--yes", ran.stderr)):
            return None
    return ran.stderr.strip() or f"exit {ran.returncode}"


def test_every_command_in_a_message_runs(tmp_path):
    found = [(str(path.relative_to(ROOT)), line, words) for path, line, text in texts() for words in commands(text)]
    assert len(found) > 400
    wrong = []
    for name, line, words in found:
        why = refusal(words, tmp_path)
        if why and REFERENCE.match(name) and len(words) <= 3:
            why = refusal((words[0], "--help", *words[1:], "@"), tmp_path)
        if why:
            wrong.append(f"{name}:{line}: gtmctl {' '.join(words)}: {why}")
    if wrong:
        pytest.fail("\n".join(wrong), pytrace=False)


@pytest.mark.parametrize("hint", ["gtmctl health list --pool shows the evidence", "see gtmctl pool show.", "gtmctl region leave %s",
                                  "gtmctl nodes", "gtmctl status --force", "gtmctl ui --ned", "gtmctl rollback undoes it"])
def test_a_wrong_hint_is_found(hint, tmp_path):
    words, = commands(hint)
    assert refusal(words, tmp_path)


def test_every_etcdctl_command_in_a_message_runs(tmp_path):
    certs = Certs(tmp_path)
    certs.make("etcd", "member", address(101))
    cert, key = certs.pair("member")
    found = {re.split(r"[,;:.](?: |$)|[()]| (?:and|deletes|shows) ", rest)[0] for _, _, text in texts("etcdctl")
             for rest in re.findall(r"etcdctl (?=([a-z].*))", text)}
    assert len(found) >= 8
    with Etcd(1, tls={"ca": certs.ca, "cert": cert, "key": key}) as etcd:
        def run(command):
            env = {"ETCDCTL_API": "3", "ETCDCTL_ENDPOINTS": etcd.urls[0], "ETCDCTL_CACERT": certs.ca, "ETCDCTL_CERT": cert, "ETCDCTL_KEY": key}
            return subprocess.run(["/usr/bin/etcdctl", *shlex.split(command)], env=env, capture_output=True, text=True, timeout=30, check=False)
        wait_for(lambda: run("put a b").returncode == 0, "etcd answers")
        member = run("member list").stdout.split(",")[0]
        said = {command: run(command.replace("REVISION", "2").replace(" ID", f" {member}").replace("%s", "orders")) for command in sorted(found)}
    assert {command: ran.stderr for command, ran in said.items() if ran.returncode and "only promote a learner" not in ran.stderr} == {}
