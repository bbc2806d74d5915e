# SPDX-License-Identifier: Apache-2.0
"""Who is told of alerts, on loopback addresses of this test process: a web server that keeps what is posted, and Alertmanager."""
import contextlib
import http.client
import json
import subprocess
import time

from harness import DEADLINE_S, address, wait_for
from node_steps import program
from prometheus import serving

PORT = 9093


class Hooks(contextlib.ExitStack):
    """Keeps (time, status, headers, body) by the path's first part. answers[name]: (status, headers) of the next requests; then 202."""

    def __init__(self, at):
        super().__init__()
        self.url, self.got, self.answers = f"http://{at}:{PORT}", {}, {}
        self.enter_context(serving((at, PORT), self.answer))

    def answer(self, request):
        assert request.command == "POST"
        name, body = request.path.split("/")[1], request.rfile.read(int(request.headers["Content-Length"]))
        status, headers = (self.answers.get(name) or [(202, {})]).pop(0)
        self.got.setdefault(name, []).append((time.monotonic(), status, request.headers, json.loads(body)))
        return status, body, *headers.items()  # the body has the key, which some send back

    def taken(self, name):
        return [body for _, status, _, body in self.got.get(name, []) if status == 202]

    def told(self, name, problem):
        """Of messages in gtm's own format: (state, repeat, node that sent)."""
        return [(a["state"], a["repeat"], m["node"]) for m in self.taken(name) for a in m["alerts"] if a["name"] == problem]


class Alertmanager:
    def __init__(self, at):
        self.at, self.url = at, f"http://{at}:{PORT}"

    def alerts(self):
        """Those that fire, by name; None while it does not answer."""
        con = http.client.HTTPConnection(self.at, PORT, timeout=DEADLINE_S)
        try:
            con.request("GET", "/api/v2/alerts")
            return {a["labels"]["alertname"]: a for a in json.loads(con.getresponse().read())}
        except (OSError, ValueError):
            return None
        finally:
            con.close()


@contextlib.contextmanager
def alertmanager(folder, passes_on_to):
    at = address(31)
    (folder / "am.yaml").write_text("route: {receiver: hook, group_by: [alertname], group_wait: 0s, group_interval: 1s}\n"
                                    f"receivers: [{{name: hook, webhook_configs: [{{url: '{passes_on_to}'}}]}}]\n")
    with program(["prometheus-alertmanager", f"--config.file={folder}/am.yaml", f"--storage.path={folder}/am",
                  f"--web.listen-address={at}:{PORT}", "--cluster.listen-address="],
                 stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL):
        server = Alertmanager(at)
        wait_for(lambda: server.alerts() is not None, "Alertmanager answers")
        yield server
