{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- $name := include "gtm.name" . }}
{{- $service := .Values.service }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "gtm.labels" . | nindent 4 }}
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  {{- /* The first intent is applied to a node that is not ready, and such a node's metrics matter most. */}}
  publishNotReadyAddresses: true
  selector: {{- include "gtm.selector" . | nindent 4 }}
  ports:
    - {name: metrics, port: 9153, targetPort: metrics, protocol: TCP}
    {{- if .Values.etcd.endpoints }}
    - {name: api, port: 8443, targetPort: api, protocol: TCP}
    {{- end }}
{{- if include "gtm.answersDns" . }}
{{- $both := dict $name (list "udp" "tcp") }}
{{- $split := dict (print $name "-udp") (list "udp") (print $name "-tcp") (list "tcp") }}
{{- $spec := dict "type" $service.type }}
{{- /* Else queries come from the addresses of hosts: wrong places, one rate limit for all, no transfers by address. */}}
{{- if ne $service.type "ClusterIP" }}{{ $_ := set $spec "externalTrafficPolicy" "Local" }}{{ end }}
{{- range $called, $protocols := ternary $split $both $service.split }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $called }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "gtm.labels" $ | nindent 4 }}
    app.kubernetes.io/component: dns
  {{- with $service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec: {{- mergeOverwrite $spec ($service.spec | default dict) | toYaml | nindent 2 }}
  selector: {{- include "gtm.selector" $ | nindent 4 }}
  ports:
    {{- range $protocols }}
    - {name: dns-{{ . }}, port: 53, targetPort: dns-{{ . }}, protocol: {{ upper . }}}
    {{- end }}
{{- end }}
{{- end }}
