# SPDX-License-Identifier: Apache-2.0
"""Which folder may know which: a folder knows only folders of a line above its own, never a neighbour."""

LINES = [line.split() for line in (
    "gtm/base",
    "gtm/model",
    "gtm/model/schema gtm/etcdc",
    "gtm/model/revision",
    "gtm/model/tables",
    "gtm/aws",
    "gtm/coord policies gtm/act dns dns/wire health/probe replication/core",
    "dns/zone dns/geo dns/key health replication/store",
    "dns/proof dns/parent",
    "dns/answer replication/driver",
    "dns/update",
    "dns/server dns/xfer dns/sign replication/agent",
    "gtm/publish gtm/state gtm/httpd",
    "gtm/import gtm/signer",
    "gtm/trial",
    "gtm/config gtm/verdicts gtm/operations gtm/heartbeat gtm/users gtm/alerts gtm/signals",
    "gtm/cluster gtm/transfer gtm/groups gtm/capacity gtm/scouts gtm/kv gtm/parents",
    "gtm/emergency gtm/fates gtm/fleets gtm/keyless gtm/keyring gtm/moves gtm/plans gtm/records gtm/recover gtm/rollout",
    "gtm/forecasts gtm/costs gtm/drills gtm/traces gtm/updates",
    "gtm/api",
    "gtm/daemon",
)]
MODEL = {"gtm/base", "gtm/model", "gtm/model/schema", "gtm/model/revision", "gtm/model/tables"}
STORE = {"gtm/etcdc", "gtm/coord"}
# A wing knows itself, MODEL and what is named here, whatever the lines say.
WINGS = {"dns": set(), "health": set(), "policies": set(), "gtm/act": {"gtm/aws"}, "gtm/coord": STORE, "replication/core": set(),
         "replication": STORE}
# Programs of their own.
ALLOWED = {
    "gtm/guard": set(),
    "gtm/ctl": MODEL | {"gtm/import", "policies", "dns", "dns/wire", "dns/zone", "dns/key", "dns/proof", "replication/core"},
    "gtm/solve": MODEL | {"policies"},
}


def allow_lines():
    above = set()
    for line in LINES:
        for folder in line:
            wing = next((w for w in WINGS if f"{folder}/".startswith(f"{w}/")), None)
            own = {f for f in above if wing and f.startswith(f"{wing}/")}
            ALLOWED[folder] = above & (MODEL | own | WINGS[wing]) if wing else set(above)
        above |= set(line)
    ALLOWED["gtm/import"] = MODEL | {"dns/wire"}
    ALLOWED["gtm/etcdc"] = {"gtm/base"}


allow_lines()
# From gtm/publish on a folder is a room with one door, FOLDER/NAME.h, which includes what it offers to others.
ROOMS = {folder for line in LINES[LINES.index("gtm/publish gtm/state gtm/httpd".split()):] for folder in line}
