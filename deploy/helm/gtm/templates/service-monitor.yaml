{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "gtm.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- merge (dict) (.Values.serviceMonitor.labels | default dict) (include "gtm.labels" . | fromYaml) | toYaml | nindent 4 }}
spec:
  {{- /* gtm's rules and dashboards know the nodes by the job gtm. */}}
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels: {{- include "gtm.selector" . | nindent 6 }}
      app.kubernetes.io/component: nodes
  endpoints:
    - port: metrics
      {{- /* gtm's own labels, such as `endpoint`, must not give way to those of the target. */}}
      honorLabels: true
      relabelings:
        {{- /* A pod's address changes with every start, and another region may have the same. */}}
        - sourceLabels: [__meta_kubernetes_pod_name]
          targetLabel: instance
          replacement: {{ .Values.region }}-$1
{{- end }}
