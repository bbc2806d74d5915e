# SPDX-License-Identifier: Apache-2.0
"""The configuration of a real recursive resolver (unbound) in front of gtmd."""
import shutil

from harness import DNS_PORT, address

UNBOUND = shutil.which("unbound", path="/usr/sbin:/usr/bin")


def config(listen, modules, folder):
    return f"""\
server:
  directory: "{folder}"
  chroot: ""
  username: ""
  pidfile: ""
  use-syslog: no
  verbosity: 1
  num-threads: 1
  interface: {listen}@{DNS_PORT}
  access-control: 127.0.0.0/8 allow
  do-not-query-localhost: no
  use-caps-for-id: yes
  qname-minimisation: yes
  infra-host-ttl: 1
  infra-keep-probing: yes
  module-config: "{modules}"
""" + (f"  send-client-subnet: {address(1)}\n  client-subnet-always-forward: yes\n  max-client-subnet-ipv4: 24\n"
       if "subnetcache" in modules else "") + f"""\
stub-zone:
  name: "example.com"
  stub-addr: {address(1)}@{DNS_PORT}
remote-control:
  control-enable: no
"""
