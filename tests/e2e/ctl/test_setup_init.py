# SPDX-License-Identifier: Apache-2.0
"""gtmctl init and node invite, which work offline: what they write, and what they refuse."""
import functools
import json
import re
import shutil
import subprocess

import jsonschema
import pytest
import yaml

from gtmctl import run
from harness import ROOT
from lengths import one_in

ZONE = ("--zone", "gtm.example.com")
THREE = ("--host", "us-east=192.0.2.5", "--host", "eu-west=198.51.100.5", "--host", "ap-south=203.0.113.5")


class Laptop:
    def __init__(self, home):
        self.home, self.shop, self.contexts = home, home / "shop", home / ".config/gtm/gtmctl.yaml"

    def ctl(self, *args, code=0):
        ran = run(*args, env={"HOME": str(self.home), "XDG_CONFIG_HOME": ""}, cwd=self.home)
        assert ran.code == code, f"{args}: exit {ran.code}\n{ran.out}{ran.err}"
        return ran.out + ran.err

    def init(self, *more, code=0):
        return self.ctl("init", "shop", *ZONE, *THREE, *more, code=code)

    def invite(self, *args, code=0):
        return self.ctl("node", "invite", *args, "--offline", code=code)

    def files(self):
        return {path: (path.stat().st_mtime_ns, path.read_bytes()) if path.is_file() else None for path in self.home.rglob("*")}

    def hosts(self):
        return {host["name"]: host for host in json.loads((self.shop / "hosts.json").read_text())["hosts"]}

    def openssl(self, *args):
        return subprocess.run(["openssl", *args], cwd=self.shop / "secrets", capture_output=True, text=True, check=True).stdout


@pytest.fixture(name="laptop")
def fixture_laptop(tmp_path):
    home = tmp_path / "it's my \"home\": #1"
    home.mkdir()
    return Laptop(home)


def test_a_dry_run_lists_what_a_run_writes_and_a_second_run_changes_nothing(laptop):
    planned = laptop.init("--dry-run")
    assert laptop.files() == {}
    said = laptop.init()
    steps = re.findall(r"^  (?:write|create) .*", said, re.M)
    assert steps == re.findall(r"^  (?:write|create) .*", planned, re.M)
    assert len([step for step in steps if "write" in step]) == sum(path.is_file() for path in laptop.files())
    assert "ssh 192.0.2.5 sudo gtmctl join - < shop/us-east.join" in said
    for path in laptop.files():
        if path.is_file() and (b"PRIVATE KEY" in path.read_bytes() or path.name == "secret.key"):
            assert path.stat().st_mode & 0o777 == 0o600, path
    assert "ca.key" not in json.loads((laptop.shop / "us-east.join").read_text())["files"]

    (laptop.shop / "cluster.yaml").write_text("# mine\n")
    before = laptop.files()
    said = laptop.init()
    assert "Nothing needs to be changed" in said and "shop/cluster.yaml differs" in said and laptop.files() == before


def test_a_run_that_died_after_any_step_is_finished_with_the_same_keys(laptop):
    written = [laptop.home / name for name in re.findall(r"^  write (.*) \(mode", laptop.init(), re.M)]
    for done in [*one_in(8, range(len(written) - 1, 6, -1)), *range(6, 0, -1)]:  # the first six lead up to hosts.json and a key
        for path in written[done:]:
            path.unlink()
        before = {path: path.read_bytes() for path in written[:done]}
        assert "differs" not in laptop.init(), written[done]
        assert all(path.exists() for path in written) and all(path.read_bytes() == text for path, text in before.items()), written[done]


@functools.cache
def validator_of(schema):
    jsonschema.Draft202012Validator.check_schema(json.loads(schema))
    return jsonschema.Draft202012Validator(json.loads(schema))


@pytest.mark.parametrize("hosts", [THREE, ("--host", "fra=2001:db8::1", "--host", "null=2001:DB8:0::2", "--witness", "no=2001:db8::3"),
                                   ("--host", "westeurope=192.0.2.5", "--etcd", "http://192.0.2.9:2379")], ids=["three", "witness", "one"])
def test_the_configuration_is_valid_as_it_is_and_with_each_section_uncommented(laptop, hosts):
    laptop.ctl("init", "shop", "--zone", "Bücher.example.", *hosts)
    path = laptop.shop / "cluster.yaml"
    text = path.read_text()
    schema = (laptop.shop / re.match(r"# yaml-language-server: \$schema=(\S+)\n", text)[1]).read_text()
    sections = re.findall(r"(?<=\n)(?:# .*\n)+", text)
    assert len(sections) >= 3
    for chosen in ([], sections, *one_in(4, ([section] for section in sections))):
        edited = text
        for section in chosen:
            edited = edited.replace(section, re.sub(r"^# ", "", section, flags=re.M))
        path.write_text(edited)
        assert "error" not in laptop.ctl("validate", "-f", "shop/cluster.yaml")
        validator_of(schema).validate(yaml.safe_load(edited))
    assert ("steer: nearest," in text) == ("fra=2001:db8::1" not in hosts)


def test_make_certs_goes_on_with_the_certificates_and_the_ca_allows_an_intermediate(laptop):
    laptop.init()
    assert "pathlen:1" in laptop.openssl("x509", "-in", "ca.pem", "-noout", "-ext", "basicConstraints")
    laptop.openssl("verify", "-x509_strict", "-CAfile", "ca.pem", "admin.pem", "issuer-us-east.pem")
    for args in (["list"], ["user", "operator", "bob"], ["revoke", "bob"]):
        done = subprocess.run([ROOT / "deploy/make-certs", "-d", laptop.shop / "secrets", *args], capture_output=True, text=True, check=False)
        assert (done.returncode, done.stderr) == (0, ""), args
    old = (laptop.shop / "secrets/issuer-us-east.pem").read_text()
    laptop.invite("us-east=192.0.2.5", "-d", "shop", "--new-issuer")
    new = json.loads((laptop.shop / "us-east.join").read_text())["files"]["issuer-us-east.pem"]
    assert old != new == (laptop.shop / "secrets/issuer-us-east.pem").read_text()
    assert [path.read_text() for path in laptop.shop.glob("secrets/issuer-us-east.old-*.pem")] == [old]
    assert "ca.crl" in json.loads((laptop.shop / "us-east.join").read_text())["files"]


def test_every_old_issuer_is_named_until_it_is_revoked_and_a_revoked_one_is_not_handed_out(laptop):
    def replace():
        return set(re.findall(r"^  (issuer-us-east\.old-\w+)$", laptop.invite("us-east=192.0.2.5", "-d", "shop", "--new-issuer"), re.M))

    def revoke(name):
        subprocess.run([ROOT / "deploy/make-certs", "-d", laptop.shop / "secrets", "revoke", name], check=True)

    laptop.init()
    (stolen,) = replace()
    both = replace()
    assert len(both) == 2 and stolen in both
    revoke(stolen)
    revoke("issuer-us-east")
    assert "--new-issuer" in laptop.invite("us-east=192.0.2.5", "-d", "shop", code=5) and "revoked" in laptop.init(code=5)
    assert replace() == both - {stolen}
    (laptop.shop / "secrets/ca.crl").write_text("")
    assert "ca.crl" in laptop.invite("us-east=192.0.2.5", "-d", "shop", code=5)


@pytest.mark.parametrize("args, said", [
    (THREE, "needs the zone"), (ZONE, "a host for each region"), ((*ZONE, *THREE[:4]), "--witness PLACE=ADDRESS"),
    ((*ZONE, *THREE[:4], "--witness", "us-east=192.0.2.6"), "witness cannot be in us-east"),
    ((*ZONE, *THREE[:2], "--witness", "fra=192.0.2.6"), "two places"),
    ((*ZONE, *THREE, "--witness", "a=192.0.2.6", "--witness", "b=192.0.2.7"), "too often"),
    ((*ZONE, *THREE, "--host", "sa-east=192.0.2.5"), "two hosts have the address"), ((*ZONE, *THREE, "--host", "a=2001:db8::1"), "IPv6 for all"),
    ((*ZONE, "--host", "192.0.2.5"), "is not REGION=ADDRESS"), ((*ZONE, "--host", "a=gtm1.example.com"), "Host names are not taken"),
    ((*ZONE, "--host", "a=0.0.0.0"), "not the address"), ((*ZONE, "--host", "US East=192.0.2.5"), "cannot be the name of a region"),
    ((*ZONE, "--host", "a" * 49 + "=192.0.2.5"), "48 characters"), (("--zone", "../x", *THREE), "cannot be the name of the zone"),
    ((*ZONE, *THREE, "--etcd", "192.0.2.9:2379"), "not the client URL"), ((*ZONE, *THREE, "--etcd", "http://a:1,"), "not the client URL"),
    ((*ZONE, *THREE, "--etcd", "http://a:1,https://b:1"), "mixes"), ((*ZONE, *THREE, "--etcd", "https://a:1", "--etcd-ca", "x"), "go together")])
def test_wrong_arguments_are_refused_and_nothing_is_written(laptop, args, said):
    assert said in laptop.ctl("init", "shop", *args, code=2) and laptop.files() == {}


def test_a_ca_is_never_made_again(laptop):
    laptop.init()
    secrets = laptop.shop / "secrets"
    for name, said in (("ca.pem", "ca.pem is missing"), ("secret.key", "secret.key is missing"), ("issuer-eu-west.key", "key of"),
                       ("", "is missing")):
        (secrets / name).rename(laptop.home / "safe")
        before = laptop.files()
        assert said in laptop.init(code=5) and laptop.files() == before
        (laptop.home / "safe").rename(secrets / name)
    (secrets / "ca.key").unlink()
    assert "Nothing needs to be changed" in laptop.init()
    assert "ca.key is missing" in laptop.invite("us-east=192.0.2.6", "-d", "shop", code=5) and len(laptop.hosts()) == 3
    assert "other hosts or settings" in laptop.init("--host", "sa-east=192.0.2.7", code=5)


def test_other_contexts_stay_and_so_does_the_current_one(laptop):
    mine = laptop.home / "dotfiles.yaml"
    mine.write_text("# mine\ncurrent: prod\ncontexts:  # all\n# the first\n- {name: prod, server: '192.0.2.1:8443', ca: a, cert: b, key: c}\n")
    laptop.contexts.parent.mkdir(parents=True)
    laptop.contexts.symlink_to(mine)
    assert "cluster.yaml --context shop" in laptop.init()
    read = yaml.safe_load(mine.read_text())
    assert laptop.contexts.is_symlink() and mine.read_text().startswith("# mine\n") and read["current"] == "prod"
    assert [context["name"] for context in read["contexts"]] == ["shop", "prod"] and len(read["contexts"][0]["servers"]) == 3
    assert read["contexts"][0]["key"] == str(laptop.shop / "secrets/admin.key")
    assert "has a context shop already" in laptop.init("-d", "other", code=5) and not (laptop.home / "other").exists()

    mine.write_text("contexts: [{name: prod, server: '192.0.2.1:8443', ca: a, cert: b, key: c}]\n")
    assert "Give it this context yourself" in laptop.init() and "shop" not in mine.read_text()


def test_later_hosts_get_names_roles_and_join_files(laptop):
    assert "no hosts.json" in laptop.invite("us-east=192.0.2.6", code=5)
    laptop.init("--host", "us-east=192.0.2.6", "--witness", "fra=192.0.2.7")
    laptop.invite("us-east=192.0.2.8", "-d", "shop", "--agent-only")
    assert "4 members" in laptop.invite("fra=192.0.2.9", "-d", "shop/", "--etcd-member")
    assert [(name, host["role"], host["etcd"]) for name, host in laptop.hosts().items()] == [
        ("us-east", "node", "first"), ("eu-west", "node", "first"), ("ap-south", "node", "first"), ("us-east-2", "node", "none"),
        ("fra", "witness", "none"), ("us-east-3", "agent", "none"), ("fra-2", "witness", "later")]
    assert "192.0.2.9" in (laptop.shop / "us-east.join").read_text(), "every member of etcd knows the others"
    before = laptop.files()
    assert "Nothing needs to be changed" in laptop.invite("fra=192.0.2.9", "-d", "shop", "--etcd-member")
    assert "another region or role" in laptop.invite("eu-west=192.0.2.9", "-d", "shop", code=5)
    assert laptop.files() == before
    shutil.copy(laptop.shop / "us-east.join", laptop.shop / "hosts.json")
    assert "is not a list of hosts" in laptop.invite("fra=192.0.2.10", "-d", "shop", code=5)
