# SPDX-License-Identifier: Apache-2.0
#
# octoDNS and octodns-bind write zones/example.com.yaml into a zone of gtm, with the key of updates.yaml:
#   GTM_SERVER=10.0.0.53 GTM_PORT=53 GTM_SECRET=$(cat octodns.key) octodns-sync --config-file octodns.yml --doit
providers:
  files:
    class: octodns.provider.yaml.YamlProvider
    directory: ./zones
  gtm:
    class: octodns_bind.Rfc2136Provider
    host: env/GTM_SERVER
    port: env/GTM_PORT
    timeout: 30
    key_name: octodns.
    key_algorithm: hmac-sha256
    key_secret: env/GTM_SECRET
processors:
  # It reads the whole zone, and would delete what its files lack: steered names, the zone file's records, other tools'.
  # With this one it leaves alone all that it has not marked as its own.
  own:
    class: octodns.processor.ownership.OwnershipProcessor
zones:
  example.com.:
    sources: [files]
    processors: [own]
    targets: [gtm]
