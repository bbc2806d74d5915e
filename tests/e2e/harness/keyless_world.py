# SPDX-License-Identifier: Apache-2.0
"""A cluster in which one name server has no keys."""
import contextlib
import secrets

import certs
from clocks import own_clock
from cluster_harness import REGIONS, Cluster, Etcd
from dnssec_check import Checker, keys_at
from harness import DNS_PORT, ZONE, cluster, wait_for

SHORT = ("regions:\n" + "".join(f"  - {{name: {r}, location: [{10 * i}, 0]}}\n" for i, r in enumerate(REGIONS)) +
         "zones:\n  - {name: example.com, file: example.com.zone, dnssec: {sign: true}}\n")
SHORT_FILES = {"example.com.zone": "$TTL 1\n@ SOA ns1 hostmaster 1 3600 600 86400 1\n@ NS ns1\nns1 A 127.0.0.1\n"}


def intent(c, transfers=False):
    text = cluster(addresses=[c.place.web(r) for r in c.regions], regions=c.regions)
    text = text.replace("zones:", "  - {name: all, pool: www, steer: multivalue, answers: 8}\nzones:")
    text = text.replace("    names:", "    transfer: [{networks: 127.0.0.0/8}]\n    names:") if transfers else text
    return text.replace("    names:", "    dnssec: {sign: true}\n    names:\n      - {name: all, types: [A], policy: all}")


def zone(more=""):
    return {"example.com.zone": ZONE + more}


@contextlib.contextmanager
def world(folder, regions=REGIONS[:2], more="", short=False, clocks=False):
    """A node in each region. The last has no keys, and no secret_key. short: TTLs of a second, KSK and ZSK.
    clocks: each has its own, and the zone is transferred out, so that its serial goes by the day."""
    (folder / "secret.key").write_text(secrets.token_hex(32) + "\n")
    (folder / "secret.key").chmod(0o600)
    ca = certs.Certs(folder)
    with Etcd(1) as etcd:
        c = Cluster(nodes=1, regions=regions, etcd=etcd)
        c.ca, c.keyless = ca, c.nodes[-1]
        for node in c.nodes:
            node.pair = ca.node(node.region, node.name)
            api = f'listen: "{node.address}:{certs.API_PORT}", tls: {{ca: {ca.ca}, cert: {node.pair[0]}, key: {node.pair[1]}}}'
            own = "dnssec: {keys: false}" if node is c.keyless else f"secret_key: {{file: {folder}/secret.key}}"
            node.write("node.yaml", node.node_text.replace("api: {", f"api: {{{api}, ") + own + "\n")
            if clocks:
                own_clock(node)
        with c:
            c.apply(*((SHORT, SHORT_FILES) if short else (intent(c, clocks), zone(more))))
            c.wait_leader()
            order(c.nodes[0], "sign", *(["--split"] if short else []))
            c.judge = Checker(wait_for(lambda: keys_at(c.nodes[0].address, port=DNS_PORT), "the zone is signed", deadline_s=120))
            wait_for(lambda: state(c.keyless) == "signed", "the node without keys has all signatures", deadline_s=60)
            if not short:
                c.wait_healthy()
            yield c
            assert c.keyless.stop() in (None, 0), "a clean end (sanitizers report leaks there)"


def order(node, word, *args):
    ran = node.ctl("zone", word, "example.com", *args)
    assert ran.code == 0, ran.err + ran.out


def state(node):
    return node.get("/zones/example.com").item.get("dnssec")
