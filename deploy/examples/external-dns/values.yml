# Values for the Helm chart of external-dns, with gtm as its provider. See docs/reference/records.md.
#   gtm-make-certs user operator external-dns
#   kubectl create secret generic gtm-client --from-file=ca.pem --from-file=external-dns.pem --from-file=external-dns.key
# Each zone that it writes to must allow that, in gtm's configuration. The ownership records (TXT) count, too:
#   updates:
#     - {operator: external-dns, names: "*.k8s"}
provider:
  name: webhook
  webhook:
    image: {repository: registry.example.com/gtmctl, tag: 0.4.0}   # built from the Containerfile beside this file
    args:
      - external-dns
      - --health=0.0.0.0:8080
      - --server=gtm-1.example.com:8443   # a node's api.listen
      - --ca=/etc/gtm/client/ca.pem
      - --cert=/etc/gtm/client/external-dns.pem
      - --key=/etc/gtm/client/external-dns.key
    extraVolumeMounts:
      - {name: gtm-client, mountPath: /etc/gtm/client, readOnly: true}
    securityContext:
      readOnlyRootFilesystem: true
      allowPrivilegeEscalation: false
      capabilities: {drop: [ALL]}
extraVolumes:
  - {name: gtm-client, secret: {secretName: gtm-client}}

txtOwnerId: us-east                   # different in each Kubernetes cluster
txtPrefix: "_owner-%{record_type}."   # so that a zone's apex can have records too
policy: sync                          # upsert-only never deletes
