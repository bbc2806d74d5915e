# SPDX-License-Identifier: Apache-2.0
"""What the tests of plans share: a program and a server that play hooks, and gtmctl with its exit code."""
import contextlib
import json
import pathlib
import tempfile
import threading

import gtmctl
from harness import address, wait_for
from prometheus import serving

HOOK_PORT = 18099
URL = f"http://{address(21)}:{HOOK_PORT}"
# A thing is a file. THING.VERB-fails and THING.VERB-waits are how a test steers it; `lie` says yes and does nothing.
PROGRAM = """#!/bin/sh
cd "$(dirname "$0")" || exit 9
[ "$GTM_VERB" = look ] && { [ -e "$1" ]; exit; }
echo "$GTM_VERB $1${GTM_DRILL:+ $GTM_DRILL}" >> calls
[ -e "$1.$GTM_VERB-fails" ] && { echo "no way" >&2; exit 3; }
[ "$2" = lie ] && exit 0
if [ "$GTM_VERB" = undo ]; then rm -f "$1"; else touch "$1"; fi
while [ -e "$1.$GTM_VERB-waits" ]; do sleep 0.1; done
"""


def hook(thing, *args, look=False, undo=True):
    """The keys of a step that makes this thing."""
    call = f"{{program: thing, args: [{', '.join((thing, *args))}]}}"
    return f"exec: {call}" + f", look: {call}" * look + f", undo: {call}" * undo


class Hooks(contextlib.ExitStack):
    """Use as a context. A request to /hang has its effect and no answer; GET says whether a path was posted to."""

    def __init__(self):
        super().__init__()
        self.dir = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory(prefix="gtm-hooks-")))
        (self.dir / "thing").write_text(PROGRAM)
        (self.dir / "thing").chmod(0o755)
        self.node = f"exec_dir: {self.dir}\n"
        self.posts, self.over = [], threading.Event()
        self.enter_context(serving((address(21), HOOK_PORT), self.answer))
        self.callback(self.over.set)

    def answer(self, request):
        if request.command == "GET":
            return 200 if any(path == request.path for path, _, _ in self.posts) else 404, b""
        self.posts.append((request.path, request.headers, json.loads(request.rfile.read(int(request.headers["Content-Length"])))))
        if request.path == "/hang":
            self.over.wait()
        return 204, b""

    def calls(self):
        return (self.dir / "calls").read_text().splitlines() if (self.dir / "calls").exists() else []

    def clear(self):
        self.posts.clear()
        for path in self.dir.iterdir():
            if path.name != "thing":
                path.unlink()


def ctl(node, words, code=0):
    ran = gtmctl.run("--socket", str(node.socket), *words.split())
    print(f"$ gtmctl {words}\n{ran.err}{ran.out[:4000]}")
    assert ran.code == code, ran.out + ran.err
    return json.loads(ran.out)["item"] if "-o json" in words else ran.out + ran.err


def steps(op):
    return {s["name"]: s["state"] for s in op["plan_steps"]}


def wait_op(node, op, good, what):
    return wait_for(lambda: (shown := node.get(f"/operations/{op['id']}").json.get("item")) and good(shown) and shown, what, 90, every_s=0.1)


def problem(node, name, subject):
    return next((p for p in node.get("/problems").items if (p["name"], p["subject"]) == (name, subject)), None)
