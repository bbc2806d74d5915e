# SPDX-License-Identifier: Apache-2.0
"""deploy/openapi.yaml, read once, and whether a reply is as it says."""
import hashlib
import os
import pickle

import jsonschema
import yaml

from harness import BUILD, ROOT


def load():
    """Parsing takes half a second, so the first test leaves the result in the build folder for the others."""
    text = (ROOT / "deploy" / "openapi.yaml").read_bytes()
    parsed = BUILD / f"openapi-{hashlib.sha256(text).hexdigest()[:16]}.pickle"
    if not parsed.exists():
        new = parsed.with_suffix(f".{os.getpid()}")
        new.write_bytes(pickle.dumps(yaml.load(text, yaml.CSafeLoader)))
        new.replace(parsed)
    return pickle.loads(parsed.read_bytes())


OPENAPI = load()
COMPONENTS = OPENAPI["components"]


def fits_openapi(reply):
    schema = COMPONENTS["responses"][reply.json["kind"]]["content"]["application/json"]["schema"]
    jsonschema.Draft202012Validator({**schema, "components": COMPONENTS}).validate(reply.json)


def check(reply, kind, status=200):
    """The reply fits the schema of its kind."""
    assert reply.status == status, reply.body
    body = reply.json
    assert body["kind"] == kind
    fits_openapi(reply)
    return body.get("item", body.get("items"))


def check_problem(reply, status, code):
    assert reply.status == status, reply.body
    assert reply.headers["Content-Type"] == "application/problem+json"
    schema = {"$ref": "#/components/schemas/ProblemDetails", "components": OPENAPI["components"]}
    jsonschema.Draft202012Validator(schema).validate(reply.json)
    assert reply.json["code"] == code
    assert reply.json["status"] == status
    return reply.json
