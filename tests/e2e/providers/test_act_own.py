# SPDX-License-Identifier: Apache-2.0
"""The providers exec and webhook, and the example for Docker Compose. No Docker engine runs: `docker` is a stand-in."""
import json
import pathlib

import pytest

import lengths
from act_driver import Driver
from harness import ROOT, wait_for
from prometheus import serving

UNKNOWN = dict.fromkeys(("floor", "own_floor", "wanted", "ready", "warm", "leaving"))
FULL = {"floor": 4, "own_floor": 2, "wanted": 6, "ready": 5, "warm": 0, "leaving": 1, "autoscaler": "nomad", "changed_by": "ci",
        "hindrance": "no hosts", "remark": "old", "pools": [{"type": "big", "spot": True, "count": 5, "closed": True}]}


def program(folder, text, name="scale"):
    (folder / "bin").mkdir(mode=0o755, exist_ok=True)
    (folder / "bin" / name).write_text(f"#!/bin/sh\ncd {folder}\n{text}\n")
    (folder / "bin" / name).chmod(0o755)


def with_program(folder, text, more=""):
    program(folder, text)
    return Driver(folder, f"{{kind: exec, program: scale{more}}}", "exec_dir: bin")


def has(answer, part):
    return {key: answer[key] for key in part} == part


def test_a_program_that_only_ends_well(tmp_path):
    with with_program(tmp_path, 'echo "$* $GTM_FLEET $GTM_REGION $GTM_OBJECT $GTM_WARM" >>calls; cat >>asked; echo Done.') as d:
        mix = [{"type": "big", "spot": True, "count": 7}]
        assert has(d.ok("order", floor=7, warm=2, mix=mix, why='eu "lost"'), UNKNOWN)
        assert has(d.ok("check"), UNKNOWN) and has(d.ok("order", release=True), UNKNOWN)
        assert d.call("order", floor=-1)["code"] == "inval"
    calls = [line.replace(" www us-east www", "").strip() for line in (tmp_path / "calls").read_text().splitlines()]
    assert calls == ["order 7 2", "look", "check", "look", "release", "look"]
    assert json.loads((tmp_path / "asked").read_text().splitlines()[0]) == {
        "version": 1, "call": "order", "fleet": "www", "region": "us-east", "object": "www", "floor": 7, "warm": 2, "mix": mix,
        "why": 'eu "lost"'}


def test_answers(tmp_path):
    def answer(text, encoding="utf-8"):
        (tmp_path / "answer").write_bytes(text.encode(encoding))
        return d.call("look")

    with with_program(tmp_path, "cat answer") as d:
        whole = json.dumps({**FULL, "ceilings": [{"what": "hosts", "replicas": 9}], "of a later version": 1}, indent=1)
        for encoding in ("utf-8", "utf-8-sig", "utf-16"):
            assert has(answer(whole.replace("\n", "\r\n"), encoding), {**FULL, "ceilings": {"hosts": 9}})
        assert has(answer('{"ready": null}'), {**UNKNOWN, "pools": [], "hindrance": "", "ceilings": {"hosts": 9}})
        assert answer('{"ceilings": []}')["ceilings"] == {}
        assert "\x1b" not in answer('{"hindrance": "\\u001b[2J"}')["hindrance"]
        for text, named in (('{"ready": "3"}', "'ready'"), ('{"floor": -1}', "'floor'"), ('{"warm": 2.5}', "'warm'"), ('{"ready": 1e30}', "'ready'"),
                            ('{"ready": 1, "leaving": 2}', "'leaving'"), ('{"ready": 3', "line 1"), ('{"pools": [3]}', "'type'"),
                            ('{"pools": {}}', "a list"), ('{"ceilings": [{"what": "x"}]}', "'replicas'"), ('{"autoscaler": true}', "a text"),
                            (json.dumps({"pools": [{"type": "a"}] * 65}), "at most 64"), (json.dumps({"x": "y" * 70000}), "cannot be read")):
            said = answer(text)
            assert said["code"] == "parse" and named in said["text"], said
        assert has(answer('{"error": "busy", "retry_after_s": 1.5}'), {"code": "io", "text": "look: scale: busy", "retry_ms": 1500})


def test_programs_that_fail(tmp_path):
    with with_program(tmp_path, 'echo "not today" >&2; exit $2') as d:
        for status, code in ((1, "io"), (64, "inval"), (77, "denied"), (78, "inval")):
            assert has(d.call("order", floor=status), {"code": code, "text": f"order: scale ended with status {status}: not today"})
        (tmp_path / "bin" / "scale").chmod(0o777)
        assert has(d.call("check"), {"code": "denied", "text": "check: scale: group or others can write to it"})
    with Driver(tmp_path, "{kind: exec, program: scale}") as d:
        assert "'exec_dir' in" in d.opened["text"]
    with Driver(tmp_path, "{kind: exec, in: {eu-west: {program: scale}}}", "exec_dir: bin") as d:
        assert "provider.in.us-east.program" in d.opened["text"]


def gone(folder):
    pid = (folder / "pid").read_text().strip() if (folder / "pid").exists() else ""
    try:
        return not pid or ") Z " in pathlib.Path(f"/proc/{pid}/stat").read_text()
    except OSError:
        return True


def test_closing_ends_the_program(tmp_path):
    with with_program(tmp_path, "sleep 100 & echo $! >pid; wait") as d:
        assert d.call("look", close_after_ms=200)["text"] == "closed"
    wait_for(lambda: gone(tmp_path), "the program's child has ended")


@lengths.long
def test_a_program_that_hangs(tmp_path):
    with with_program(tmp_path, "sleep 100 & echo $! >pid; wait") as d:
        assert has(d.call("look"), {"code": "timeout", "text": "look: scale did not end within 25 s, and was killed"})
        wait_for(lambda: gone(tmp_path), "the program's child has ended")


@pytest.fixture(name="hook")
def fixture_hook():
    def answer(request):
        assert request.command == "POST"
        server.asked.append((request.headers["Authorization"], json.loads(request.rfile.read(int(request.headers["Content-Length"])))))
        status, body, headers = server.answers.pop(0)
        return status, body.encode(), *headers.items()

    with serving(("127.0.0.1", 0), answer) as server:
        server.asked, server.answers = [], []
        yield server


def test_webhook(tmp_path, hook):
    (tmp_path / "token").write_bytes(b"\xef\xbb\xbffirst\r\n")
    with Driver(tmp_path, f"{{kind: webhook, url: 'http://127.0.0.1:{hook.server_port}/hush', token: {{file: token}}, object: web}}") as d:
        hook.answers += [(202, "", {}), (200, json.dumps(FULL), {})]
        assert has(d.ok("order", floor=4), FULL)
        assert [(token, q["call"], q["object"]) for token, q in hook.asked] == [("Bearer first", "order", "web"), ("Bearer first", "look", "web")]
        (tmp_path / "token").write_text("second")
        for answer, code, named, retry_ms in (((429, "", {"Retry-After": "7"}), "limit", "answered 429", 7000),
                                              ((401, "", {}), "denied", "'token'", 0), ((302, "", {"Location": "/"}), "inval", "redirect", 0),
                                              ((503, '{"error": "moving"}', {}), "io", "503: moving", 0),
                                              ((200, "<html>Log in", {}), "parse", "a page", 0), ((200, " " * 70000, {}), "parse", "bound", 0)):
            hook.answers.append(answer)
            said = d.call("look")
            assert has(said, {"code": code, "retry_ms": retry_ms}) and named in said["text"] and "hush" not in said["text"], said
        assert hook.asked[-1][0] == "Bearer second"
        (tmp_path / "token").write_text("hush\nMore: lines")
        assert has(d.call("look"), {"code": "denied", "text": f"{tmp_path}/token must hold the token alone, as one word"})


DOCKER = """
shift 3
[ ! -e down ] || { echo "Cannot connect to the Docker daemon" >&2; exit 1; }
case $1 in
config) echo db; echo web ;;
ps) cat containers ;;
up) echo "$*" >up; echo "Container web Started"
    { yes 'running starting' | head -n "$((${6#*=} - 2))"; echo 'running healthy'; echo 'running '; } >containers ;;
esac
"""


def test_the_example_for_compose(tmp_path):
    program(tmp_path, DOCKER, "docker")
    (tmp_path / "containers").write_text("")
    example = f"PATH={tmp_path}/bin:$PATH exec {ROOT}/deploy/examples/providers/compose \"$@\""
    with with_program(tmp_path, example, ", object: web") as d:
        assert has(d.ok("check"), {"floor": 0, "ready": 0, "ceilings": {"containers of this host": 20}})
        assert has(d.ok("order", floor=5), {"floor": 5, "ready": 2})
        assert (tmp_path / "up").read_text() == "up --detach --no-deps --no-recreate --scale web=5 web\n"
        assert d.ok("order", floor=50)["floor"] == 20 and d.ok("order", release=True)["floor"] == 20
        (tmp_path / "down").touch()
        assert has(d.call("look"), {"code": "io", "text": "look: scale ended with status 1: Cannot connect to the Docker daemon"})
    (tmp_path / "down").unlink()
    with with_program(tmp_path, example) as d:
        assert has(d.call("check"), {"code": "inval", "text": "check: scale ended with status 78: /etc/gtm/compose.yaml has no service www"})
