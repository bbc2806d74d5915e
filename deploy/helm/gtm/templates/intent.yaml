{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- with .Values.intent }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "gtm.name" $ }}-intent
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "gtm.labels" $ | nindent 4 }}
data:
  {{- range $file, $text := . }}
  {{ quote $file }}: {{ toJson $text }}
  {{- end }}
{{- end }}
