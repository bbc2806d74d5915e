# SPDX-License-Identifier: Apache-2.0
"""gtmctl drill and its routes: exit codes, reports in each form, notes and signatures. What a drill does: test_drills*.py."""
import hashlib
import html.parser
import json
from concurrent.futures import ThreadPoolExecutor

import jsonschema
import pytest

from drill_list import ADDRESSES, INTENT
from gtmctl import run
from harness import ZONE, gtmd, health_of, wait_for, webs
from openapi import COMPONENTS

ODD = "<script>alert(1)</script> | `x` [a](http://b) \x1b[2J\n# PASS"


@pytest.fixture(scope="module", name="node")
def fixture_node():
    with webs(*ADDRESSES), gtmd(INTENT, zones={"example.com.zone": ZONE}) as node:
        wait_for(lambda: set(health_of(node).values()) == {"up"}, "all endpoints are up")
        yield node


@pytest.fixture(name="ctl")
def fixture_ctl(node):
    return lambda *args, **kw: run("--socket", str(node.socket), *args, **kw)


def described(done, code=0):
    """The item or items of an answer, which is as the OpenAPI file says."""
    assert code in (None, done.code), done.err
    root = json.loads(done.out)
    schema = COMPONENTS["responses"][root["kind"]]["content"]["application/json"]["schema"]
    jsonschema.Draft202012Validator({**schema, "components": COMPONENTS}).validate(root)
    return root.get("item", root.get("items"))


class Page(html.parser.HTMLParser):
    def __init__(self, text):
        super().__init__()
        self.tags, self.attributes, self.text = set(), set(), ""
        self.feed(text)

    def handle_starttag(self, tag, attrs):
        self.tags.add(tag)
        self.attributes.update(name for name, _ in attrs)

    def handle_data(self, data):
        self.text += data


def test_before_the_first_run(ctl):
    assert [d["name"] for d in described(ctl("drill", "list", "-o", "json"))] == ["look", "weekly", "frozen"]
    assert described(ctl("drill", "show", "weekly", "-o", "json"))["runs"] == []
    assert "last PASS  never" in ctl("drill", "show", "weekly").out
    slots = described(ctl("drill", "calendar", "--days", "366", "-o", "json"))
    assert {s["drill"] for s in slots if s["held_why"]} == {"frozen"} and len(slots) >= 3
    assert "freeze" in ctl("drill", "calendar", "--days", "366").out and "freeze" in ctl("drill", "list").out
    for args, code, says in (
            (["run"], 2, "name a drill: look, weekly, frozen"), (["run", ""], 2, "is empty"), (["run", "nope"], 4, "no drill 'nope'"),
            (["run", "weekly"], 2, "--yes"), (["run", "weekly", "--yes", "--region", "mars"], 4, "no region 'mars'"),
            (["run", "weekly", "--yes", "--region", ""], 2, "--region is empty"), (["abort"], 5, "no drill is running"),
            (["abort", ""], 2, "is empty"),
            (["report"], 4, "no drill has run yet"), (["report", "look"], 4, "has not run yet"), (["list", "-o", "md"], 2, "only reports"),
            (["report", "20261215-100000-9f3a1c"], 4, "no report"), (["sign", "nope"], 4, "no drill or report")):
        done = ctl("drill", *args)
        assert (done.code, done.out) == (code, "") and says in done.err, (args, done.err)
    assert ctl("drill", "run", "weekly", "--dry-run").out.startswith("READY: ")
    assert described(ctl("drill", "run", "weekly", "--dry-run", "--region", "eu-west", "-o", "json"), None)["region"] == "eu-west"
    assert described(ctl("drill", "run", "frozen", "--dry-run", "-o", "json"), 5)["outcome"] == "PRECHECK_FAILED"
    assert described(ctl("operation", "list", "-o", "json")) == []


def test_only_a_pass_is_exit_0(ctl):
    done = ctl("drill", "run", "look", "-o", "wide")
    assert done.code == 0 and "done   precheck" in done.out and "\nPASS: " in done.out and "\nChecks\n" in done.out, done.out
    done = ctl("drill", "run", "look")
    assert done.code == 0 and "\nPASS: " in done.out and len((done.out + done.err).splitlines()) <= 10, done.out
    assert "\nChecks\n" in ctl(*done.out.split("gtmctl ")[-1].split()).out
    done = ctl("drill", "run", "frozen", "--yes")
    assert done.code == 5 and "\nPRECHECK_FAILED: " in done.out and "freeze" in done.out and "\nChecks\n" in done.out, done.out
    done = ctl("drill", "run", "frozen", "--yes", "-o", "md")
    assert done.code == 5 and done.out.startswith("# PRECHECK_FAILED: ") and "freeze" in done.out.splitlines()[0]
    assert ctl("drill", "report").out.startswith("PRECHECK_FAILED: ") and ctl("drill", "report", "look").out.startswith("PASS: ")


@pytest.mark.parametrize("noun", ["drill", "operation"])
def test_abort(node, ctl, noun):
    with ThreadPoolExecutor() as pool:
        follows = pool.submit(ctl, "drill", "run", "weekly", "--yes", "-o", "json")
        run_id = wait_for(lambda: node.get("/drills/weekly").item["running"], "it runs")
        try:
            assert "\nRUNNING: " in ctl("drill", "show").out and "drill weekly, level drain, region us-east" in ctl("operation", "show", run_id).out
            for args, says in ((["drill", "run", "look"], "still running"), (["drill", "abort", "look"], "weekly does"),
                               (["drill", "sign", run_id, "--yes"], "has not ended"), (["operation", "resume", run_id, "--yes"], "by itself")):
                done = ctl(*args)
                assert done.code == 5 and says in done.err, (args, done.err)
            assert described(ctl("drill", "abort", "--dry-run", "-o", "json"))["operation"] == run_id
        finally:
            done = ctl(noun, "abort", "--reason", "INC-7", *([run_id, "--yes"] if noun == "operation" else []))
        assert done.code == 0 and f"gtmctl drill report {run_id}" in done.out, (done.out, done.err)
        report = described(follows.result(), 6)
    assert (report["id"], report["outcome"]) == (run_id, "ABORTED") and "INC-7" in report["verdict"]
    assert node.get("/drills/weekly/reports").items[0]["id"] == run_id


def test_a_report_is_signed_saved_and_drawn_without_gtmd(node, ctl, tmp_path):
    before = described(ctl("drill", "run", "look", "--reason", ODD, "-o", "json"))
    run_id = before["id"]
    stored = json.dumps({k: v for k, v in before.items() if k not in ("sha256", "notes")}, separators=(",", ":"), ensure_ascii=False)
    assert hashlib.sha256(stored.encode()).hexdigest() == before["sha256"]
    for args in ([" "], ["x" * 1001], ["x", "--due", "2027-02-30"], ["x", "--severity", "low high"], ["x", "--repeat", "next week"]):
        assert ctl("drill", "note", run_id, *args).code == 2, args
    assert ctl("drill", "sign", run_id).code == 2 and node.post(f"/drill-reports/{run_id}/sign", {"sha256": "0" * 64}).status == 409
    assert ctl("drill", "sign", run_id, "--dry-run").code == 0 and "Nobody has signed" in ctl("drill", "report", run_id).out
    note = described(ctl("drill", "note", "look", ODD, "--severity", "high", "--owner", "Zoë", "--due", "2027-01-31", "-o", "json"))
    assert ctl("drill", "sign", run_id, "read", "--yes").code == 0 and "already" in ctl("drill", "sign", run_id, "--yes").err

    saved = ctl("drill", "report", run_id, "-o", "json")
    after = described(saved)
    assert {**after, "notes": []} == before and after["notes"][0] | {"dry_run": False} == note
    assert [(n["kind"], n["sha256"]) for n in after["notes"]] == [("note", before["sha256"]), ("signature", before["sha256"])]
    chain = [e for e in node.get("/audit").items if e["verb"] in ("drill note", "drill sign")]
    assert len(chain) == 2 and all(before["sha256"] in json.dumps(e) for e in chain) and ctl("audit", "verify").code == 0

    def drawn(data, form="table"):
        (tmp_path / "saved.json").write_bytes(data)
        return run("--socket", str(tmp_path / "none"), "drill", "report", "-f", str(tmp_path / "saved.json"), "-o", form)

    forms = {form: ctl("drill", "report", run_id, "-o", form).out for form in ("table", "md", "html")}
    for form, text in forms.items():
        assert drawn(saved.out.replace("\n", "\r\n").encode("utf-16"), form).out == text
        assert "\x1b" not in text and "\n# PASS" not in text and "owner Zoë, due 2027-01-31" in text and "Nobody has signed" not in text
    page = Page(forms["html"])
    assert "<script>alert(1)</script> | `x`" in page.text and not page.tags & {"script", "link", "img", "a"} and not page.attributes & {"src", "href"}
    assert max(map(len, ctl("drill", "report", run_id, env={"COLUMNS": "80"}).out.splitlines())) <= 80

    done = drawn(saved.out.replace('"look"', '"weekly"').encode())
    assert done.code == 1 and done.out.startswith("CHANGED: ") and "VOID" in done.out and "Nobody has signed" in done.out
    for data, says in ((b"", "saved.json"), (saved.out.encode()[:300], "saved.json:"), (forms["md"].encode(), "-o json"),
                       (b"[]", "not a drill report")):
        done = drawn(data)
        assert (done.code, done.out) == (1, "") and says in done.err, done.err
