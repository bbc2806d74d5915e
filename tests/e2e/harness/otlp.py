# SPDX-License-Identifier: Apache-2.0
"""A collector that takes OTLP over HTTP with JSON, and nothing that is encoded otherwise."""
import hashlib
import http.server
import json
import re
import threading

from harness import address, wait_for

PORT = 14318


def trace_of(operation):
    return hashlib.sha256(operation.encode()).hexdigest()[:32]


def attributes(listed):
    kinds = {"stringValue": str, "boolValue": bool, "intValue": str}
    found = {}
    for one in listed:
        (kind, value), = one["value"].items()
        assert set(one) == {"key", "value"} and isinstance(value, kinds[kind]) and one["key"] not in found
        found[one["key"]] = int(value) if kind == "intValue" else value
    return found


def decode(body):
    (of,), = json.loads(body).values()
    assert attributes(of["resource"]["attributes"]) == {"service.name": "gtm"}
    scoped, = json.loads(body)["resourceSpans"][0]["scopeSpans"]
    for span in scoped["spans"]:
        assert set(span) - {"parentSpanId"} == {"traceId", "spanId", "name", "kind", "startTimeUnixNano", "endTimeUnixNano", "status", "attributes"}
        assert re.fullmatch("[0-9a-f]{32}", span["traceId"])
        assert all(re.fullmatch("[0-9a-f]{16}", span[key]) for key in ("spanId", "parentSpanId") if key in span)
        assert all(re.fullmatch("[1-9][0-9]{18}", span[key]) for key in ("startTimeUnixNano", "endTimeUnixNano"))
        assert span["startTimeUnixNano"] <= span["endTimeUnixNano"]
        assert span["kind"] == 1 and span["status"]["code"] in (1, 2) and ("message" in span["status"]) == (span["status"]["code"] == 2)
        yield {**span, "attributes": attributes(span["attributes"])}


class Collector:
    """Use as a context. answer: (status, body), or None to hang."""

    def __init__(self, tls=None):
        self.url = f"http{'s' * bool(tls)}://{address(22)}:{PORT}"
        self.answer, self.requests, self.taken, self.over = (200, "{}"), [], [], threading.Event()
        collector = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                body, answer = self.rfile.read(int(self.headers["Content-Length"])).decode(), collector.answer
                collector.requests.append((self.path, self.headers, body))
                if answer is None:
                    collector.over.wait()
                    return
                if answer[0] == 200:
                    collector.taken.append(body)
                self.send_response(answer[0])
                self.send_header("Content-Length", str(len(answer[1])))
                self.end_headers()
                self.wfile.write(answer[1].encode())

            def log_message(self, *args):
                pass

        self.server = http.server.ThreadingHTTPServer((address(22), PORT), Handler)
        if tls:
            self.server.socket = tls.wrap_socket(self.server.socket, server_side=True)
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *exc):
        self.over.set()
        self.server.shutdown()
        self.server.server_close()

    def spans(self, operation):
        return [span for body in list(self.taken) for span in decode(body) if span["traceId"] == trace_of(operation)]

    def whole(self, operation, deadline_s=90):
        """The spans of its trace, once its own is there."""
        wait_for(lambda: any("parentSpanId" not in s for s in self.spans(operation)), f"the trace of {operation} is whole", deadline_s, every_s=0.1)
        spans = self.spans(operation)
        assert {s.get("parentSpanId") for s in spans} <= {s["spanId"] for s in spans} | {None}
        return spans
