# SPDX-License-Identifier: Apache-2.0
"""Three regions whose users are told apart by their network, with a drill that empties eu-west. No check flaps on a busy machine."""
import contextlib
import json

from harness import WEB_PORT, ZONE, address, gtmd, wait_for
from node_steps import problems  # noqa: F401
from room_world import REGIONS, USERS, loaded

EU = REGIONS[1]
NEVER = "0 0 29 2 *"
ZONES = {"example.com.zone": ZONE}


def drill(name="weekly", **keys):
    """The servers of this world report a constant load, so by default all of it may stay."""
    return {"name": name, "with": {"region": EU}, "schedule": NEVER, "duration": "4s", "target": "20s", "max_remaining": "100%", **keys}


def intent(*drills, addresses=None, extra="", ttl="1s"):
    us, eu, ap = addresses or [address(11 + i) for i in range(3)]
    routes = [{"match": {"networks": [USERS[r]]}, "regions": [r, *(o for o in REGIONS if o != r)]} for r in REGIONS]
    return f"""regions: [{{name: us-east}}, {{name: eu-west}}, {{name: ap-south}}]
monitors:
  - {{name: web, kind: http, port: {WEB_PORT}, interval: 5s, timeout: 4s, fall: 1, rise: 1, load: {{load: /load, requests_per_s: /rps}}}}
pools:
  - name: www
    monitors: [web]
    failback: {{hold: 0s, ramp: 0s}}
    flap: {{half_life: 0s}}
    endpoints:
      - {{name: us, region: us-east, addresses: ["{us}"]}}
      - {{name: eu, region: eu-west, addresses: ["{eu}"]}}
      - {{name: ap, region: ap-south, addresses: ["{ap}"]}}
policies:
  - {json.dumps({"name": "it", "pool": "www", "steer": "geo", "ttl": ttl, "routes": routes, "default": list(REGIONS)})}
zones:
  - {{name: example.com, file: example.com.zone, names: [{{name: www, types: [A], policy: it}}]}}
drills: {json.dumps(drills or [drill()])}
{extra}
"""


def all_up(node):
    wait_for(lambda: {e["health"] for e in node.get("/pools/www/endpoints").items} == {"up"}, "all endpoints are up", 60, 0.1)


@contextlib.contextmanager
def standalone(text, percent=20, **keys):
    """The node, with `webs` by region."""
    with loaded(percent) as webs, gtmd(text, zones=ZONES, **keys) as node:
        node.webs = dict(zip(REGIONS, webs))
        all_up(node)
        yield node


def begin(node, name="weekly", **body):
    return node.post(f"/drills/{name}/run", body).item["operation"]


def report(node, run):
    reply = node.get(f"/drill-reports/{run}")
    return reply.item if reply.status == 200 else {}


def reach(node, run, step):
    """For a step that lasts."""
    def there():
        now = report(node, run)
        assert not now.get("ended"), now["verdict"]
        return now.get("step") == step
    wait_for(there, f"step {step}", 60, 0.1)


def ended(node, run, deadline_s=120):
    return wait_for(lambda: (r := report(node, run)).get("ended") and r, "the report", deadline_s, 0.1)


def end(node, run, outcome, words=""):
    done = ended(node, run)
    assert (done["outcome"], words in done["verdict"]) == (outcome, True), json.dumps(done, indent=1)
    return done


def steps(done):
    return " ".join(s["step"] for s in done["timeline"])


def eu_is_home(node):
    return node.addresses("www.example.com", subnet=USERS[EU]) == [address(12)]


def soaking(node, name="weekly", duration_s=30):
    run = begin(node, name, duration_s=duration_s)
    reach(node, run, "soak")
    wait_for(lambda: not eu_is_home(node), "users of eu-west have left")
    return run
