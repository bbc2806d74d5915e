{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- /* For one pod a budget could only do nothing, or keep its host from ever being drained. */}}
{{- if gt (int .Values.replicas) 1 }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "gtm.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "gtm.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- include "gtm.selector" . | nindent 6 }}
{{- end }}
