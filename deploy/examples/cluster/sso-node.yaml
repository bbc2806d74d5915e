# SPDX-License-Identifier: Apache-2.0
#
# us-east-node.yaml with single sign-on: people log in through an OpenID Connect provider, in a browser or with gtmctl login.
# When: whoever is on call should open an alert's link on a phone and approve a failover, without a client certificate.
# Watch: gtm_oidc_provider_up, gtm_oidc_logins_total, and the problem LoginFailing.
# Check it with: gtmctl config check sso-node.yaml
node: {name: gtm-us-1, region: us-east}

etcd:
  endpoints: ["https://10.0.1.5:2379", "https://10.0.2.5:2379", "https://10.0.3.5:2379"]
  tls: {ca: ca.pem, cert: gtm-us-1.pem, key: gtm-us-1.key}
secret_key: {file: secret.key}

api:
  listen: "0.0.0.0:8443"
  advertise: "10.0.1.1:8443"
  tls: {ca: ca.pem, cert: gtm-us-1.pem, key: gtm-us-1.key}

# The same on every node.
oidc:
  issuer: https://id.example.com
  client_id: gtm
  client_secret: {file: oidc.secret}
  roles: {admin: [gtm-admins], operator: [sre, dba], viewer: [engineering]}

# Each node has an address of its own. Register it with the provider as a redirect URI, with a slash at its end.
ui:
  actions: true
  url: https://gtm-us.example.com:8443
  tls: {cert: ui.pem, key: ui.key}    # from a CA that phones trust
