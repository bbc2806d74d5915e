# SPDX-License-Identifier: Apache-2.0
"""A reader of GET /events as a stream. It holds everything that comes to the format, and to the schemas of openapi.yaml."""
import http.client
import json
import time

import jsonschema

from harness import DEADLINE_S, Deadline, UnixConnection
from openapi import COMPONENTS

SCHEMAS = {event: jsonschema.Draft202012Validator({"$ref": f"#/components/schemas/{name}", "components": COMPONENTS})
           for event, name in (("event", "Event"), ("overview", "Overview"), ("end", "ProblemDetails"))}
ACCEPT = {"Accept": "text/event-stream"}


class Stream:
    """On a node's socket, or on a connection. `kinds` has what came, in order; `events` what a page would keep."""

    def __init__(self, node, last_id=None, connection=None, checked=True):
        self.connection = connection or UnixConnection(node.socket, DEADLINE_S)
        self.connection.request("GET", "/api/v1/events", headers={**ACCEPT, **({"Last-Event-ID": last_id} if last_id else {})})
        self.response = self.connection.getresponse()
        self.checked, self.kinds, self.events, self.overview, self.last_id = checked, [], [], None, last_id

    def __enter__(self):
        assert self.response.status == 200, self.response.read()
        assert self.response.headers["Content-Type"] == "text/event-stream"
        return self

    def __exit__(self, *exc):
        self.response.close()
        self.connection.close()

    def next(self):
        """(kind, data); (None, None) at the end."""
        fields = {}
        while (line := self.response.readline()) != b"\n":
            if not line:
                return None, None
            key, value = line.decode().removesuffix("\n").split(": ", 1)
            assert key in ("event", "id", "data") and key not in fields and "\r" not in value, line
            fields[key] = value
        kind, data = fields["event"], json.loads(fields["data"])
        assert ("id" in fields) == (kind == "event")
        if self.checked and kind != "reset":
            SCHEMAS[kind].validate(data)
        self.kinds.append(kind)
        if kind == "event":
            assert not self.events or data["id"] > self.events[-1]["id"], "twice, or out of order"
            self.events.append(data)
            self.last_id = fields["id"]
        elif kind == "reset":
            self.events = []
        elif kind == "overview":
            self.overview = data
        return kind, data

    def until(self, kind, good=lambda data: True):
        """The data of the next one of that kind that is good."""
        end = time.monotonic() + DEADLINE_S
        while time.monotonic() < end:
            came, data = self.next()
            assert came, f"it has ended before a good {kind}: {self.kinds[-5:]}"
            if came == kind and good(data):
                return data
        raise Deadline(f"no good {kind} in time; the last overview: {self.overview}")

    def told(self, kind):
        return [(e["subject"], e["from"], e["to"]) for e in self.events if e["type"] == kind]

    def ends_cleanly(self):
        """With the last chunk; nothing else may come."""
        try:
            return self.response.read() == b""
        except http.client.IncompleteRead:
            return False
