{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- if (.Values.serviceAccount).create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "gtm.serviceAccount" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "gtm.labels" . | nindent 4 }}
  annotations: {{- toYaml (.Values.serviceAccount.annotations | default dict) | nindent 4 }}
{{- else if (.Values.serviceAccount).annotations }}
{{- fail "serviceAccount.annotations needs serviceAccount.create: true" }}
{{- end }}
