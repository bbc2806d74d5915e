{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- /* Each intent is a ConfigMap of its own: a pod that an upgrade has not reached starts again with the one that it had. */}}
{{- $intents := dict }}
{{- if .Values.intent }}
  {{- $_ := set $intents (include "gtm.intentName" .) .Values.intent }}
  {{- /* helm removes at once what a release no longer has, so those that pods still mount stay in it. */}}
  {{- range $pod := include "gtm.pods" . | splitList " " }}
    {{- range dig "spec" "volumes" list (lookup "v1" "Pod" $.Release.Namespace $pod) }}
      {{- $name := dig "configMap" "name" "" . }}
      {{- if and (eq .name "intent") $name (not (hasKey $intents $name)) }}
        {{- with (lookup "v1" "ConfigMap" $.Release.Namespace $name).data }}{{ $_ := set $intents $name . }}{{ end }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
{{- range $name, $files := $intents }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{- include "gtm.labels" $ | nindent 4 }}
immutable: true
data:
  {{- range $file, $text := $files }}
  {{ quote $file }}: {{ toJson $text }}
  {{- end }}
{{- end }}
