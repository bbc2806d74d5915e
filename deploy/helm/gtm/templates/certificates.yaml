{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- $v := .Values }}
{{- if and $v.etcd.endpoints $v.certificates.issuer (not $v.certificates.csi) }}
{{- range $pod := include "gtm.pods" . | splitList " " }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $pod }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "gtm.labels" $ | nindent 4 }}
spec:
  secretName: {{ $pod }}-tls
  issuerRef: {{- toYaml $v.certificates.issuer | nindent 4 }}
  {{- /* No commonName: once etcd has users, its gateway refuses every client certificate with one. */}}
  subject:
    organizations: [gtm]
    organizationalUnits: [{{ $v.region }}-{{ $pod }}]
  uris: ["gtm:node/{{ $v.region }}/{{ $v.region }}-{{ $pod }}"]
  dnsNames: [{{ $pod }}.{{ include "gtm.name" $ }}-nodes.{{ $.Release.Namespace }}.svc]
  usages: [digital signature, server auth, client auth]
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
{{- end }}
{{- end }}
