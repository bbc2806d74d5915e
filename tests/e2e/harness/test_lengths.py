# SPDX-License-Identifier: Apache-2.0
"""The long runs reach the tests that are meant for them. pytest only plans these runs here, and starts no server."""
import json
import os
import shlex
import subprocess
import sys

from harness import BUILD, ROOT


def planned(command, **env):
    """Returns what pytest would do when the shell command starts it."""
    done = subprocess.run(["bash", "-c", command], cwd=ROOT, capture_output=True, text=True, check=False,
                          env={**os.environ, "GTM_TESTS_LONG": "", "PYTEST_ADDOPTS": "--setup-plan -rs", **env})
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def test_the_campaign_against_databases_skips_nothing(tmp_path):
    subprocess.run([ROOT / "tests" / "shards.py", "plan", tmp_path, "-R", "chaos/databases"], input=b'{"tests": []}', check=True)
    test = json.loads((tmp_path / "shards" / "cluster.json").read_text())["tests"][0]
    environment = next(each["value"] for each in test["properties"] if each["name"] == "ENVIRONMENT")
    said = planned(shlex.join(["env", *environment, f"GTM_BUILD={BUILD}", *test["command"]]))
    assert "test_an_asynchronous_group" in said and "SKIPPED" not in said, said


def test_a_share_has_the_proofs_with_all_their_orders():
    said = planned(f"{sys.executable} -B -m pytest -q -p no:cacheprovider tests/conformance/test_harm.py", GTM_TESTS_LONG="only")
    assert "test_proofs_harm_nobody[nsec]" in said and "SKIPPED" not in said, said
