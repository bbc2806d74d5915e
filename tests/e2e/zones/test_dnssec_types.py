# SPDX-License-Identifier: Apache-2.0
"""Names of a signed zone whose types would come and go: gtmctl validate says so without a node."""
import gtmctl
from harness import ZONE

INTENT = """regions: [{name: us}, {name: eu}]
pools:
  - {name: web, endpoints: [{name: a, region: us, addresses: 192.0.2.1}, {name: b, region: eu, addresses: [192.0.2.2, "2001:db8::2"]}]}
policies: [{name: site, pool: web, steer: failover, order: [us, eu]}]
zones:
  - {name: example.com, file: example.com.zone, dnssec: {sign: true}, names: [{name: app, policy: site, types: [%s]}]}
"""


def test_validate_refuses_a_site_without_ipv6(tmp_path):
    path = tmp_path / "cluster.yaml"
    (tmp_path / "example.com.zone").write_text(ZONE)
    path.write_text(INTENT % "A, AAAA")
    ran = gtmctl.run("validate", "-f", str(path))
    assert ran.code != 0 and "error: 'app' in the signed zone example.com must have the same types" in ran.err, ran.err
    path.write_text(INTENT % "A")
    assert gtmctl.run("validate", "-f", str(path)).code == 0
