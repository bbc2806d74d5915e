# SPDX-License-Identifier: Apache-2.0
"""Runs gtmctl as a script would: no terminal, no settings of the person who runs the tests."""
import contextlib
import functools
import os
import re
import subprocess
import threading

from harness import BUILD

GTMCTL = str(BUILD / "bin" / "gtmctl")
ENV = {k: v for k, v in os.environ.items() if k not in ("GTM_SOCKET", "NO_COLOR", "COLUMNS")}


class Ran:
    def __init__(self, done):
        self.code, self.out, self.err = done.returncode, done.stdout, done.stderr


def at_once(args):
    """A change of the intent goes without a roll-out, which takes seconds."""
    at = 0
    while at < len(args) and str(args[at]).startswith("-"):
        at += 2
    return (*args, "--now") if at < len(args) and args[at] in ("apply", "rollback", "delete") else args


def run(*args, env=None, stdin="", cwd=None, steps=False, program=GTMCTL, timeout_s=60):
    args = args if steps else at_once(args)
    return Ran(subprocess.run([program, *args], input=stdin, capture_output=True, text=True, timeout=timeout_s, check=False,
                              env={**ENV, **(env or {})}, cwd=cwd))


@functools.cache
def all_commands():
    """Every command of `gtmctl help all` as a tuple of one or two words."""
    listed = run("help", "all", env={"GTM_SOCKET": "unused"}).out.split("\nOptions of every command")[0]
    found = [tuple(name.split()) for name in re.findall(r"^  ([a-z][a-z-]*(?: [a-z][a-z0-9-]*)?)(?= |$)", listed, re.M)]
    assert len(found) > 170
    return found


@functools.cache
def all_verbs():
    """Maps each first word to the verbs that may follow it, with aliases. "" stands for a word that is a command by itself."""
    found = {}
    for noun, *verb in all_commands():
        found.setdefault(noun, set()).add("".join(verb))
    listed = run("help", "all", env={"GTM_SOCKET": "unused"}).out.split("\nAliases:")[1]
    for noun, verb, real in re.findall(r"^  ([a-z-]+)(?: ([a-z-]+))? += (.*)", listed, re.M):
        if not verb and real in found:
            found[noun] = found[real]
        else:
            found.setdefault(noun, set()).add(verb)
    return found


def run_at(node, *args):
    """Runs gtmctl against the node's socket, or against no server if node is None."""
    return run(*(("--socket", str(node.socket)) if node else ()), *map(str, args))


def expect(node, *args, code=0):
    """Like run_at, and gtmctl must end with this exit code."""
    ran = run_at(node, *args)
    assert ran.code == code, f"gtmctl {' '.join(map(str, args))}: exit {ran.code}\n{ran.out}{ran.err}"
    return ran


def printed(node, *args, code=0):
    """Like expect, but returns the standard output. After a failure, the standard error follows it."""
    ran = expect(node, *args, code=code)
    return ran.out + ran.err if code else ran.out


def both_streams(node, *args, code=0):
    """Like expect, but returns the standard output and the standard error."""
    ran = expect(node, *args, code=code)
    return ran.out + ran.err


@contextlib.contextmanager
def background(*args, errors=None):
    """gtmctl that goes on until the block ends: its lines so far; those of standard error go into errors."""
    lines = []
    process = subprocess.Popen([GTMCTL, *args], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, env=ENV)
    readers = [threading.Thread(target=lambda: lines.extend(process.stdout)),
               threading.Thread(target=lambda: (errors if errors is not None else []).extend(process.stderr))]
    for reader in readers:
        reader.start()
    try:
        yield lines
    finally:
        process.kill()
        process.wait()
        for reader in readers:
            reader.join()
        process.stdout.close()
        process.stderr.close()
