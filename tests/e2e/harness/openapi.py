# SPDX-License-Identifier: Apache-2.0
"""deploy/openapi.yaml, read once, and whether a reply is as it says."""
import jsonschema
import yaml

from harness import ROOT

OPENAPI = yaml.load((ROOT / "deploy" / "openapi.yaml").read_text(), yaml.CSafeLoader)
COMPONENTS = OPENAPI["components"]


def fits_openapi(reply):
    schema = COMPONENTS["responses"][reply.json["kind"]]["content"]["application/json"]["schema"]
    jsonschema.Draft202012Validator({**schema, "components": COMPONENTS}).validate(reply.json)
