# SPDX-License-Identifier: Apache-2.0
"""The example pipeline, with real git against a real cluster, each job with the certificate of its least role."""
import hashlib
import json
import pathlib
import shutil
import subprocess

import jsonschema
import pytest
import yaml

import gtmctl
from certs import API_PORT, Certs
from cluster_harness import Cluster
from harness import BUILD, ROOT, wait_for
from lengths import long
from openapi import COMPONENTS

EXAMPLE = ROOT / "deploy" / "examples" / "gitops"
INTENT = """regions: [{name: us-east}]
pools: [{name: www, endpoints: [{name: a, region: us-east, addresses: [127.0.0.11]}, {name: b, region: us-east, addresses: [127.0.0.12]}]}]
zones: [{name: example.com, file: example.com.zone}]
"""
ZONE = "$ORIGIN example.com.\n$TTL 60\n@ IN SOA ns1 admin 1 3600 600 86400 60\n@ IN NS ns1\nns1 IN A 192.0.2.53\nplain IN A 192.0.2.{}\n"
GIT = {"GIT_CONFIG_GLOBAL": "/dev/null", "GIT_CONFIG_NOSYSTEM": "1", "GIT_AUTHOR_NAME": "t", "GIT_COMMITTER_NAME": "t",
       "GIT_AUTHOR_EMAIL": "t@example.com", "GIT_COMMITTER_EMAIL": "t@example.com", "PATH": f"{BUILD}/bin:/usr/bin:/bin"}

pytestmark = pytest.mark.skipif(not shutil.which("git"), reason="needs git (Debian: git)")


@pytest.fixture(scope="module")
def world(tmp_path_factory):
    c = Cluster(nodes=1, regions=("us-east",))
    c.node, c.certs = c.nodes[0], Certs(str(tmp_path_factory.mktemp("certs")))
    c.certs.node("us-east", c.node.name)
    c.certs.user("admin", "ci")
    c.certs.user("viewer", "nightly")
    c.server = f"{c.node.address}:{API_PORT}"
    c.certs.listen(c.node, c.node.name)
    with c:
        yield c


class Repo:
    def __init__(self, c, path, name="git.example.com/sre/dns"):
        self.c, self.path, self.name = c, path, name
        (path / "gtm").mkdir(parents=True)
        (path / "gtm" / "main.yaml").write_text(INTENT)
        self.git("init", "-q", "-b", "main")

    def git(self, *args):
        return subprocess.run(["git", *args], cwd=self.path, env=GIT, check=True, capture_output=True, text=True).stdout.strip()

    def commit(self, host, subject=None):
        (self.path / "gtm" / "example.com.zone").write_text(ZONE.format(host))
        self.git("add", "gtm")
        self.git("commit", "-q", "--allow-empty", "-m", subject or f"plain is {host} in {self.path.name}")
        return self.git("rev-parse", "HEAD")

    def job(self, job, **more):
        pem, key = self.c.certs.pair("nightly" if job == "drift" else "ci")
        env = {**GIT, "GTM_FILE": "gtm/main.yaml", "GTM_REPOSITORY": self.name}
        if job != "check":
            env.update(GTM_SERVER=self.c.server, GTM_CA=str(self.c.certs.ca), GTM_CERT=str(pem), GTM_KEY=pathlib.Path(key).read_text())
        return gtmctl.Ran(subprocess.run([EXAMPLE / "gtm-pipeline", job], cwd=self.path, env={**env, **more}, capture_output=True,
                                         text=True, timeout=60, check=False, stdin=subprocess.DEVNULL))

    def run(self, **more):
        for job in ("plan", "apply"):
            ran = self.job(job, **more)
            assert ran.code == 0, ran.err
        return ran

    def refused(self, **more):
        """By the plan, and by the apply of a pipeline that goes on all the same. What that says."""
        before = history(self.c)[0]["rev"]
        plan, ran = self.job("plan", **more), self.job("apply", **more)
        assert (plan.code, ran.code) == (6, 6) and f"### gtm: refused on top of revision {before}\n" in plan.out, plan.err + ran.err
        assert self.plan()["refused"] and f"--replaces {before}." in ran.err and history(self.c)[0]["rev"] == before
        return ran.err

    def plan(self):
        root = json.loads((self.path / "gtm-plan" / "plan.json").read_text())
        jsonschema.validate(root["item"], {"$ref": "#/components/schemas/IntentPlan", "components": COMPONENTS})
        assert root["kind"] == "IntentPlan"
        return root["item"]


def history(c):
    return json.loads(c.node.ctl("history", "-o", "json").out)["items"]


def serves(c, host):
    wait_for(lambda: c.node.answers("plain.example.com") == [f"192.0.2.{host}"], f"plain is {host}")


def by_hand(c, host):
    c.apply(INTENT, {"example.com.zone": ZONE.format(host)}, args=("--reason", "INC-7"))
    return history(c)[0]


@pytest.fixture
def repo(world, tmp_path):
    """Its first commit is in force."""
    made = Repo(world, tmp_path / "dns")
    made.first = made.commit(1, f"begin {tmp_path.name}")
    before = history(world)
    made.run(**({"GTM_REPLACES": str(before[0]["rev"])} if before else {}))
    return made


def test_from_a_commit_to_the_audit_and_a_late_run(world, repo):
    base = history(world)[0]["rev"]
    commit = repo.commit(2, "--the server moved")
    assert repo.job("check").code == 0
    ran = repo.job("plan")
    assert ran.code == 0 and f"### gtm: changes to revision {base}\n" in ran.out and "+ plain IN A 192.0.2.2" in ran.out, ran.err + ran.out
    plan = repo.plan()
    lines = "".join(f"{hashlib.sha256(text.encode()).hexdigest()}  {name}\n"
                    for name, text in (("cluster.yaml", INTENT), ("example.com.zone", ZONE.format(2))))
    assert plan["files_sha256"] == hashlib.sha256(lines.encode()).hexdigest()
    assert plan["base_rev"] == base and plan["trial"]["changed"] > 0 and "validation: " in ran.out
    ran = repo.job("apply", GTM_SIGNED_OFF_BY="Ann Lee")
    assert ran.code == 0, ran.err
    serves(world, 2)

    claim = {"repository": "git.example.com/sre/dns:gtm/main.yaml", "commit": commit, "signed_off_by": "Ann Lee"}
    newest = history(world)[0]
    jsonschema.validate(newest, {"$ref": "#/components/schemas/IntentSummary", "components": COMPONENTS})
    assert newest["claimed"] == claim and "ci" in newest["who"] and newest["reason"] == "--the server moved"
    audit = json.loads(world.node.ctl("audit", "list", "-o", "json").out)["items"]
    entry = next(e for e in audit if e["subject"] == f"intent/{newest['rev']}")
    assert json.loads(entry["after"])["claimed"] == claim and entry["who"] == newest["who"]
    told = f"commit {commit[:12]} of {claim['repository']}, signed off by Ann Lee"
    for command in (["history"], ["audit", "list"]):
        out = world.node.ctl(*command).out
        assert "CLAIMED" in out and told in out, out
    # The claim is in the summary, which every release keeps when it writes a manifest anew.
    stored = json.loads(world.etcd.get(f"intent/rev/{newest['rev']:010}"))
    assert set(stored) == {"v", "rev", "parent", "level", "time", "who", "why", "files", "summary"} and stored["v"] == 1
    assert repo.job("drift").code == 0

    repo.git("checkout", "-q", repo.first)
    said = repo.refused()
    assert f"commit {repo.first[:12]} would undo revisions that it does not descend from; nothing was changed:\n" in said
    assert f"revision {newest['rev']} by {newest['who']}, {newest['time']}, claims {told}: --the server moved\n" in said
    assert "This pipeline run is late" in said


@long
def test_a_late_run_between_a_change_and_its_revert(world, repo):
    """The revert changes no file, and the first commit's run must not make the cluster forget it."""
    hung = repo.commit(2)
    revert = repo.commit(1)
    repo.run()
    repo.git("checkout", "-q", repo.first)
    assert "nothing to do" in repo.run().out and history(world)[0]["claimed"]["commit"] == revert
    repo.git("checkout", "-q", hung)
    assert "This pipeline run is late" in repo.refused()
    repo.git("checkout", "-q", "main")
    repo.commit(1, "elsewhere in the repository")
    assert "nothing to do" in repo.run().out


def direct(repo, verb, *more, name=None):
    """Without the script, which would refuse a tree that differs from its commit."""
    commits = repo.path.parent / "commits"
    commits.write_text(repo.git("rev-list", "HEAD"))
    return repo.c.node.ctl(verb, "-f", str(repo.path / "gtm" / "main.yaml"), "--repository", name or f"{repo.name}:gtm/main.yaml",
                           "--commits", str(commits), *more, steps=True)


@long
def test_one_commit_with_other_files(world, repo):
    """Two pipelines of one commit would take turns for ever."""
    rev = history(world)[0]["rev"]
    (repo.path / "gtm" / "example.com.zone").write_text(ZONE.format(5))
    for ran in (direct(repo, "diff"), direct(repo, "apply", "--yes")):
        assert ran.code == 6 and "is already active, but with different files" in ran.err and f"  revision {rev} by " in ran.err, ran.err
    assert direct(repo, "apply", "--yes", "--replaces", str(rev)).code == 0
    serves(world, 5)
    repo.git("checkout", "-q", ".")
    assert "uncommitted, generated" in repo.refused() and repo.plan()["undoes"][0]["from"] == "same_commit"


@long
@pytest.mark.parametrize("how", ["linked", "generated"])
def test_files_from_outside_the_folder(world, repo, how):
    """Then commits that do not touch the folder change the intent, too."""
    zone, source = repo.path / "gtm" / "example.com.zone", repo.path / "zone.source"
    repo.git("rm", "-q", str(zone))
    if how == "linked":
        zone.symlink_to("../zone.source")
    else:
        (repo.path / ".gitignore").write_text("*.zone\n")

    def generate():
        if how == "generated":
            zone.write_text(source.read_text())
    for host in (2, 3):
        source.write_text(ZONE.format(host))
        repo.git("add", "--all", ":!gtm-plan")
        repo.git("commit", "-q", "-m", f"plain is {host}")
        generate()
        repo.run()
        serves(world, host)
    repo.git("checkout", "-q", "HEAD~")
    generate()
    assert "This pipeline run is late" in repo.refused()


@long
def test_no_token_is_kept(world, repo):
    def claimed(name):
        ran = direct(repo, "diff", "-o", "json", name=name)
        assert ran.code == 0 and "s3" not in (ran.out + ran.err).replace(str(repo.path), ""), ran.err + ran.out
        return json.loads(ran.out)["item"]["claimed"]["repository"]
    for secret in ("ci:s3cret@", "s3cret@", "ci@example.com:s3cret@", f"ci:{'s3' * 400}@"):
        for scheme in ("", "https://"):
            name = f"{scheme}{secret}git.example.com/dns:a.yaml"
            assert claimed(name) == f"{scheme}git.example.com/dns:a.yaml"
            assert world.node.post("/intent", {"files": [{"name": "cluster.yaml", "text": INTENT}],
                                               "claimed": {"repository": name, "commit": repo.first}}).status == 400
    assert claimed("https://ci:s3/cret@git.example.com/dns") == "https://git.example.com/dns"
    assert claimed("ssh://ci:s3cret@git.example.com/dns") == "ssh://git.example.com/dns"
    for name in ("git@git.example.com:sre/dns", "ssh://git@git.example.com:22/dns", "https://git.example.com:8443/dns@v1",
                 "https://[2001:db8::1]/dns@v1", "sre/dns@main", "dns@prod", "dns:gtm/a@b.yaml"):
        assert claimed(name) == name

    for host in (2, 3):  # each job has a token of its own
        repo.commit(host)
        repo.run(GTM_REPOSITORY=f"ci:s3cret{host}@{repo.name}")
    assert history(world)[0]["claimed"]["repository"] == f"{repo.name}:gtm/main.yaml"
    assert "s3cret" not in json.dumps([history(world), repo.plan()]) + world.node.ctl("audit", "list", "-o", "json").out


@long
def test_a_second_repository(world, repo, tmp_path):
    other = Repo(world, tmp_path / "other", "git.example.com/web/dns")
    other.commit(9)
    said = other.refused()
    assert "of git.example.com/sre/dns:gtm/main.yaml" in said and "from one repository" in said
    assert other.plan()["undoes"][0]["from"] == "other_repository"
    rev = history(world)[0]["rev"]
    assert "which is not the active one" in other.refused(GTM_REPLACES=str(rev + 1))
    assert f"The change replaces these revisions, as --replaces allows:\n  revision {rev} by " in other.run(GTM_REPLACES=str(rev)).err
    serves(world, 9)
    assert "of git.example.com/web/dns" in repo.refused()


@long
def test_a_person_at_night(world, repo):
    night = by_hand(world, 7)
    drift = repo.job("drift")
    assert drift.code == 8 and "+plain IN A 192.0.2.7" in drift.out and "INC-7" in drift.out, drift.err
    repo.commit(2)
    said = repo.refused()
    assert f"revision {night['rev']} by {night['who']}, {night['time']}, by hand: INC-7\n" in said and "gtmctl export" in said
    repo.commit(7)
    repo.run()
    repo.commit(3)
    repo.run()
    serves(world, 3)

    assert world.node.ctl("rollback", "--to", str(night["rev"] + 1), "--yes").code == 0
    assert "claimed" not in history(world)[0] and "by hand" in repo.refused()
    repo.git("checkout", "-q", "HEAD~")  # has the files of the rollback, and must not clear the way for main
    assert "nothing to do" in repo.run().out
    repo.git("checkout", "-q", "main")
    assert "by hand" in repo.refused()
    serves(world, 7)


def test_a_plan_replaces_only_a_plan(world, repo):
    repo.commit(2)
    intent, plan = repo.path / "gtm" / "main.yaml", repo.path / "plan.json"
    before = intent.read_text()
    ran = world.node.ctl("diff", "-f", str(intent), "--plan", str(intent))
    assert ran.code == 2 and "is not a plan, and was not overwritten" in ran.err and intent.read_text() == before
    plan.touch()  # as mktemp leaves it
    for _ in range(2):
        assert world.node.ctl("diff", "-f", str(intent), "--plan", str(plan)).code == 8
        assert json.loads(plan.read_text())["kind"] == "IntentPlan"


@long
def test_only_the_reviewed_plan(world, repo):
    repo.commit(2)
    assert repo.job("plan").code == 0
    path, base = repo.path / "gtm-plan" / "plan.json", repo.plan()
    good = path.read_text()
    ran = world.node.ctl("apply", "-f", str(repo.path / "gtm" / "main.yaml"), "--plan", str(path), "--yes")
    assert ran.code == 6 and "was made with --repository git.example.com/sre/dns" in ran.err
    for text, code, said in ((good.replace(base["base_sha256"], "0" * 64), 6, "of another cluster or from before a restore"),
                             (good[:200], 2, "to make a plan, run gtmctl diff FILE --plan PLAN"), ("{}", 2, "is not a plan")):
        path.write_text(text)
        ran = repo.job("apply")
        assert ran.code == code and said in ran.err, ran.err
    path.write_text(good)
    repo.commit(3)
    ran = repo.job("apply")
    assert ran.code == 6 and "the files are not those of the plan" in ran.err
    repo.git("checkout", "-q", "HEAD~")
    night = by_hand(world, 7)
    ran = repo.job("apply", GTM_REPLACES=str(night["rev"]))
    assert ran.code == 6 and f"made against revision {base['base_rev']}, but revision {night['rev']} is active" in ran.err
    assert "by hand: INC-7" in ran.err and history(world)[0]["rev"] == night["rev"] == base["base_rev"] + 1


@long
def test_orders_and_records_stay(world, repo):
    for args in (("endpoint", "drain", "www/a", "--reason", "INC-8", "--yes"), ("record", "set", "example.com", "made", "A", "192.0.2.200")):
        ran = world.node.ctl(*args)
        assert ran.code == 0, ran.err
    assert repo.job("drift").code == 0
    repo.commit(2)
    repo.run()
    serves(world, 2)
    wait_for(lambda: world.node.answers("made.example.com") == ["192.0.2.200"], "the record is served")
    assert "INC-8" in json.dumps(world.node.get("/overrides").json)


@long
def test_bad_input(world, repo, tmp_path):
    before = history(world)[0]["rev"]
    repo.commit("2\nnote IN TXT \"```\"")
    assert "\n````diff\n" in repo.job("plan").out
    for more, said in (({"GTM_REPOSITORY": "https://git.example.com/dns?private_token=s3cret"}, "has a query"),
                       ({"GTM_REPOSITORY": ""}, "GTM_REPOSITORY is not set"), ({"GTM_SIGNED_OFF_BY": "a\nb"}, "must be one line")):
        ran = repo.job("apply", **more)
        assert ran.code == 2 and said in ran.err and "s3cret" not in ran.err, ran.err
    main, commits = repo.path / "gtm" / "main.yaml", tmp_path / "commits"
    source = ("--repository", "r", "--commits", str(commits))
    for text, args, said in (("", source, "commits:1: not a commit"), (repo.first + "\nmain\n", source, "commits:2: not a commit"),
                             (repo.first, (*source, "--now"), "--now cannot be used"), ("", ("--signed-off-by", "ann"), "give both")):
        commits.write_text(text)
        ran = world.node.ctl("apply", "-f", str(main), "--yes", *args, steps=True)
        assert ran.code == 2 and said in ran.err, ran.err
    for claim in ("x", {}, {"repository": "r", "commit": "main"}, {"repository": "r", "commit": repo.first, "more": 1}):
        assert world.node.post("/intent", {"files": [{"name": "cluster.yaml", "text": INTENT}], "claimed": claim}).status == 400
    main.write_text(INTENT + "# not committed\n")
    assert "differ from the commit" in repo.job("plan").err
    repo.git("clone", "-q", "--depth", "1", f"file://{repo.path}", str(tmp_path / "shallow"))
    repo.path = tmp_path / "shallow"
    assert "the clone is shallow" in repo.job("plan").err and history(world)[0]["rev"] == before


def test_pull_requests_run_apart_from_certificates():
    """A label is no barrier: a pull request brings its own workflow, and may ask for any."""
    jobs = yaml.safe_load((EXAMPLE / "github-workflow.yml").read_text())["jobs"]
    assert {name: (job["runs-on"], "secrets." in json.dumps(job)) for name, job in jobs.items()} == {
        "check": ({"group": "gtm-check"}, False), **dict.fromkeys(("plan", "apply", "drift"), ({"group": "gtm-deploy"}, True))}


@pytest.mark.skipif(not shutil.which("actionlint"), reason="needs actionlint (deploy/install-deps --tools)")
def test_the_workflow():
    done = subprocess.run(["actionlint", EXAMPLE / "github-workflow.yml"], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
