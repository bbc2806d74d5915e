# SPDX-License-Identifier: Apache-2.0
"""Writes the files of other products that `gtmctl import` reads, and runs the import."""
import json
import os
import shutil

import pytest
import yaml

from gtmctl import run

SECRET = "c2VjcmV0IG9mIGEgdGVzdCwgbm8gb3RoZXI="
HEAD = "@ 300 SOA ns1 hostmaster 1 7200 900 86400 60\n@ 300 NS ns1\nns1 300 A 192.0.2.53\n"
COMMANDS = {c.split()[1]: c.split() for c in ("import gdnsd", "import route53", "import bind", "import powerdns")}


def write(folder, files):
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(text if isinstance(text, bytes) else text.encode())


def imported(folder, source, files, *args):
    """Imports the files from folder/in into folder/out."""
    write(folder / "in", files)
    done = run(*COMMANDS[source], *(args or ["in"]), "-d", "out", cwd=folder)
    assert {p.name for p in folder.iterdir()} == ({"in", "out"} if done.code in (0, 9) and "--dry-run" not in args else {"in"}), done.err
    if (folder / "out").exists():
        done.text = (folder / "out" / "cluster.yaml").read_text()
        done.intent = yaml.safe_load(done.text) if len(done.text) < 100000 else None  # slow
    return done


def rrset(name, rtype, *values, **more):
    records = {"TTL": 60, "ResourceRecords": [{"Value": v} for v in values]} if values else {}
    return {"Name": f"{name}.example.com.".lstrip("."), "Type": rtype, **records, **more}


def alias(name, rtype, to, evaluate=True, **more):
    return rrset(name, rtype, AliasTarget={"HostedZoneId": "Z1", "DNSName": to, "EvaluateTargetHealth": evaluate}, **more)


def check(name, **config):
    return {"Id": name, "HealthCheckConfig": config}


APEX = [rrset("", "NS", "ns-1.example.net"), rrset("", "SOA", "ns-1.example.net. hostmaster.example.net. 1 7200 900 1209600 86400")]


def listing(*sets, apex=APEX, **more):
    return json.dumps({"ResourceRecordSets": [*apex, *sets], **more}, indent=4)


FAILOVER = {"config": "service_types => { web => { plugin => http_status, url_path => \"/up?a=b:c,{d}\", vhost => no } }\n"
                      "plugins => { simplefo => { www => { service_types => web, primary => 192.0.2.1, secondary => 192.0.2.2 } } }\n",
            "zones/example.com": HEAD + "www 60/20 DYNA simplefo!www ; the shop\n  TXT kept ; by us\n"}


def conf(text):
    return {"named.conf": text, "z": HEAD}


ZONE = 'zone "example.com" { type primary; file "z"; %s };\n'


def lua(text):
    return {"example.com.zone": f"{HEAD}www 30 LUA {text}\n"}


def checked(**config):
    return {"z.json": listing(rrset("a", "A", "192.0.2.1", SetIdentifier="a", Failover="PRIMARY", HealthCheckId="h")),
            "h.json": json.dumps({"HealthChecks": [check("h", **config)] if config else []})}


def program(name):
    return shutil.which(name, path=f"{os.environ['PATH']}:/usr/sbin") or pytest.skip(f"{name} is missing: deploy/install-deps --tools")
