{{/* SPDX-License-Identifier: Apache-2.0 */}}

{{- define "gtm.name" -}}
{{ contains "gtm" .Release.Name | ternary .Release.Name (printf "%s-gtm" .Release.Name) }}
{{- end }}

{{- define "gtm.selector" -}}
app.kubernetes.io/name: gtm
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "gtm.labels" -}}
{{ include "gtm.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end }}

{{/* The names of the pods, with blanks between them. */}}
{{- define "gtm.pods" -}}
{{ range $i := until (int .Values.replicas) }}{{ if $i }} {{ end }}{{ include "gtm.name" $ }}-{{ $i }}{{ end }}
{{- end }}

{{/* The ConfigMap of a standalone release, named after its content. */}}
{{- define "gtm.intentName" -}}
{{ include "gtm.name" . }}-intent-{{ toJson .Values.intent | sha256sum | trunc 12 }}
{{- end }}

{{/* Empty: the pods have none. */}}
{{- define "gtm.serviceAccount" -}}
{{ if .Values.serviceAccountName }}{{ .Values.serviceAccountName }}{{ else if (.Values.serviceAccount).create }}{{ include "gtm.name" . }}{{ end }}
{{- end }}

{{/* Empty for a witness. */}}
{{- define "gtm.answersDns" -}}
{{ $roles := dig "roles" "dns" (.Values.node | default dict) }}
{{- if has "dns" (kindIs "slice" $roles | ternary $roles (list $roles)) }}yes{{ end }}
{{- end }}

{{/* The node file, the same for all pods. */}}
{{- define "gtm.nodeFile" -}}
{{- $file := dict
      "vars" (dict "pod" (dict "env" "POD_NAME") "ip" (dict "env" "POD_IP"))
      "node" (dict "name" (printf "%s-$(pod)" .Values.region) "region" .Values.region)
      "stop_delay" (printf "%ds" (int .Values.stopDelaySeconds))
      "metrics" (dict "listen" "$(ip):9153") }}
{{- if .Values.etcd.endpoints }}
  {{- $folder := .Values.certificates.csi | ternary "/etc/gtm/tls" "/etc/gtm/tls/$(pod)" }}
  {{- $tls := dict "ca" (print $folder "/ca.crt") "cert" (print $folder "/tls.crt") "key" (print $folder "/tls.key") }}
  {{- $etcd := dict "endpoints" .Values.etcd.endpoints }}
  {{- if hasPrefix "https:" (first .Values.etcd.endpoints) }}{{ $_ := set $etcd "tls" (deepCopy $tls) }}{{ end }}
  {{- $_ := set $file "etcd" $etcd }}
  {{- $_ := set $file "api" (dict "listen" "$(ip):8443" "advertise" "$(ip):8443" "tls" $tls) }}
  {{- $_ := set $file "secret_key" (dict "file" "/etc/gtm/secrets/secret.key") }}
{{- else }}
  {{- $_ := set $file "cluster_file" "/etc/gtm/intent/cluster.yaml" }}
{{- end }}
{{- mergeOverwrite $file (deepCopy (.Values.node | default dict)) | toYaml }}
{{- end }}
