# SPDX-License-Identifier: Apache-2.0
"""Reads the pages of deploy/docs and the README, and does what they say, as a reader in a terminal would.

Blocks of a page, by the word behind their fence:
    console   `$ command` lines are run; what follows is what they print, `...` stands for what varies. A line that begins
              with `> ` goes on with the command
    yaml, dns with `# NAME` or `; NAME` in the first line: a file, written. Other yaml blocks are whole sections: put in the
              place of those in the file that <!-- into: NAME --> names before the block, else only checked
    sh        for another host, root or a package manager: not run
Loopback addresses 127.0.0.N become ones of this shell alone; what the packages install is taken from the tree.
"""
import contextlib
import os
import pathlib
import re
import secrets
import shutil
import signal
import subprocess
import tempfile
import threading
import time

from group_harness import agent_program
from group_servers import AS_OWNER, give, proc, signal_family
from harness import BUILD, ROOT

DOCS = ROOT / "deploy" / "docs"
FENCE = re.compile(r"^```(\w*)[^\n]*\n(.*?)^```$", re.M | re.S)
FILE = re.compile(r"[#;] ([\w.-]+\.(?:yaml|zone|txt))\b")
INTO = re.compile(r"<!-- into: (\S+) -->\s*\Z")
SECTION = re.compile(r"^(\w+):.*?(?=^\w+:|\Z)", re.M | re.S)
DEADLINE_S = 60
# Exit codes that no later try can mend: wrong usage, no such object, no such program.
HOPELESS = (2, 4, 126, 127)


class Block:
    """kind: the word behind the fence; file: the name of a file that it is; into: the file that it changes."""

    def __init__(self, path, text, match):
        self.kind, self.text = match[1], match[2]
        self.where = f"{path.name}:{text.count(chr(10), 0, match.start()) + 1}"
        first, into = FILE.match(self.text), INTO.search(text[:match.start()])
        self.file, self.into = first and first[1], into and into[1]

    def steps(self):
        """(command, the lines that it prints)"""
        steps = []
        for line in self.text.splitlines():
            if line.startswith("$ "):
                steps.append((line[2:], []))
            elif line.startswith("> ") and steps and not steps[-1][1]:
                steps[-1] = (steps[-1][0] + "\n" + line[2:], [])
            else:
                assert steps, f"{self.where}: output without a command"
                steps[-1][1].append(line)
        return steps


def pages():
    return [ROOT / "README.md", *sorted(DOCS.rglob("*.md"))]


def navigation():
    """The pages that deploy/mkdocs.yml lists, in its order."""
    return [DOCS / name for name in re.findall(r"^ +- (?:.*: )?(\S+\.md)$", (ROOT / "deploy" / "mkdocs.yml").read_text(), re.M)]


def blocks(path):
    text = path.read_text()
    return [Block(path, text, m) for m in FENCE.finditer(text)]


def replace_sections(text, sections):
    """text with each section of `sections` in the place of its own one, or at the end."""
    for new in SECTION.finditer(sections):
        old = next((m for m in SECTION.finditer(text) if m[1] == new[1]), None)
        start, end = old.span() if old else (len(text), len(text))
        text = text[:start] + new[0] + text[end:]
    return text


def matches(want, got):
    """Is got what the page shows? Widths of columns follow the addresses, so blanks count as one; scopes follow the geography
    database, which has a new version now and then."""
    pattern = ""
    for line in want:
        words = re.sub(r"scope /\d+", "scope /...", re.sub(r"\s+", " ", line).strip())
        pattern += r"(?:[^\n]*\n)*?" if words == "..." else ".*?".join(map(re.escape, words.split("..."))) + "\n"
    lines = [re.sub(r"\s+", " ", line).strip() for line in got.splitlines()]
    return re.fullmatch(pattern, "".join(line + "\n" for line in lines)) is not None


class Shell:
    """A shell in a folder of its own, with all that it starts; close() ends them and removes the folder. ordinary: not root's."""

    def __init__(self, ordinary=False):
        self.scratch = tempfile.TemporaryDirectory(prefix="gtm-e2e-docs-", dir="/tmp" if ordinary else None)
        self.folder = pathlib.Path(self.scratch.name)
        env = {k: v for k, v in os.environ.items() if not k.startswith(("GTM_", "LC_", "XDG_")) and k not in ("COLUMNS", "NO_COLOR")}
        env.update(PATH=f"{BUILD}/bin:{env['PATH']}", HOME=str(self.folder), LC_ALL="C.UTF-8")
        if ordinary:  # who may be unable to read the checkout
            program, its = agent_program()
            programs = pathlib.Path(shutil.copy(BUILD / "bin" / "gtmctl", pathlib.Path(program).parent)).parent
            env = {k: v for k, v in env.items() if k in its}
            env.update(PATH=f"{programs}:{its['PATH']}", TSAN_OPTIONS=its["TSAN_OPTIONS"])
            give(self.folder)
        self.process = subprocess.Popen([*AS_OWNER * ordinary, "bash", "--noprofile", "--norc"], cwd=self.folder, env=env, start_new_session=True,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        pid = self.process.pid
        # Linux can share the processors equally among sessions. Each PostgreSQL process of the other tests is a session, and this
        # one holds a whole cluster, so it gets the weight of nine. Only root may ask for that.
        with contextlib.suppress(OSError):
            pathlib.Path(f"/proc/{pid}/autogroup").write_text("-10")
        self.network = f"127.{16 + (pid >> 8) % 200}.{pid & 255}."
        self.watchdog = None

    def of_this_shell(self, text):
        text = re.sub(r"127\.0\.0\.(?!0/8)", self.network, text)
        return text.replace("/usr/libexec/gtm/", f"{ROOT}/deploy/").replace("/usr/share/doc/gtmd/", f"{ROOT}/deploy/")

    def run(self, command):
        """(exit status, what it printed)"""
        end = f"end-{secrets.token_hex(8)}"
        self.watchdog = threading.Timer(2 * DEADLINE_S, self.kill)
        self.watchdog.start()
        try:
            self.process.stdin.write(f"{self.of_this_shell(command)}\nprintf '\\n{end} %d\\n' $?\n")
            self.process.stdin.flush()
            out = ""
            for line in self.process.stdout:
                if line.startswith(end):
                    return int(line.split()[1]), out[:-1].replace(self.network, "127.0.0.")
                out += line
            raise AssertionError(f"the shell ended, or nothing came within {2 * DEADLINE_S} s: {command}\n{out}")
        finally:
            self.watchdog.cancel()

    def follow(self, path):
        """Does what a page says."""
        for block in blocks(path):
            if block.file:
                (self.folder / block.file).write_text(self.of_this_shell(block.text))
            elif block.into:
                file = self.folder / block.into
                file.write_text(replace_sections(file.read_text(), self.of_this_shell(block.text)))
            elif block.kind == "console":
                for command, want in block.steps():
                    self.step(f"{block.where}: $ {command}", command, want)

    def step(self, what, command, want):
        """A reader looks again until it is as the page says; who shows no output shows that there is none."""
        end = time.monotonic() + DEADLINE_S
        code, first = self.run(command)
        got, pause_s = first, 0.1
        while want and not matches(want, got):
            if code in HOPELESS or time.monotonic() > end:
                break
            time.sleep(pause_s)
            pause_s = min(2 * pause_s, 1.0)  # the commands share their part of a busy machine with the servers
            code, got = self.run(command)
        if not matches(want, got) or not (want or code == 0):
            lines = [what, "--- the page says:", *want, f"--- exit {code}:", got] + ["--- at first:", first] * (got != first)
            for log in sorted(self.folder.glob("*.log")):
                lines += [f"--- the end of {log.name}:", *(line[:300] for line in log.read_text(errors="replace").splitlines()[-8:])]
            raise AssertionError("\n".join(lines))

    def kill(self):
        try:
            os.killpg(self.process.pid, signal.SIGKILL)
        except ProcessLookupError:
            pass

    def close(self):
        """gtmd ends in peace: sanitizers report then. An etcd member would first look for somebody to lead after it."""
        try:
            if self.process.poll() is None:
                self.run("kill $(jobs -p); for i in $(seq 100); do pgrep -g $$ -x gtmd || break; sleep 0.1; done")
        finally:
            self.kill()
            for lock in [*self.folder.glob("*/data/postmaster.pid"), *self.folder.glob("*/server.pid")]:  # each has a session of its own
                with contextlib.suppress(OSError, ValueError, IndexError):
                    pid = int(lock.read_text().split()[0])
                    signal_family(pid if str(self.folder) in proc(pid, "cmdline") else None, signal.SIGKILL)
            self.process.wait()
            self.process.stdin.close()
            self.process.stdout.close()
            self.scratch.cleanup()
