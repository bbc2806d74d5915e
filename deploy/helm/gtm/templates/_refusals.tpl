{{/* SPDX-License-Identifier: Apache-2.0 */}}

{{/* What is wrong about the values together. The schema has what is wrong about one alone. */}}
{{- define "gtm.refusals" -}}
{{- $v := .Values }}
{{- $name := include "gtm.name" . }}
{{- if not $v.image.repository }}
  {{- fail "image.repository is empty: build the image, push it, and name it here" }}
{{- end }}
{{- if not $v.region }}
  {{- fail "region is empty: name the region in which this Kubernetes cluster runs, as cluster.yaml calls it" }}
{{- end }}
{{- /* A pod's label controller-revision-hash is the name and 11 more; a node's name is REGION-NAME-NN. Both have 63 at most. */}}
{{- if or (gt (len $name) 52) (gt (add (len $v.region) (len $name)) 59) }}
  {{- fail (printf "the names of pods and nodes (%s-%s-0) would be too long: give the release a shorter name" $v.region $name) }}
{{- end }}

{{- if and $v.etcd.endpoints $v.intent }}
  {{- fail "intent is for a release without etcd. With etcd.endpoints leave it out, and apply the cluster configuration with `gtmctl apply`" }}
{{- else if $v.etcd.endpoints }}
  {{- if not $v.secrets }}
    {{- fail "secrets is empty: name a Secret with the file secret.key (openssl rand -hex 32), the same in all regions" }}
  {{- end }}
  {{- if and $v.certificates.csi (not $v.certificates.issuer) }}
    {{- fail "certificates.csi needs certificates.issuer" }}
  {{- end }}
{{- else if not (hasKey ($v.intent | default dict) "cluster.yaml") }}
  {{- fail "give etcd.endpoints, or for a standalone release an intent with the file cluster.yaml" }}
{{- else if or (gt (int $v.replicas) 1) (not $v.persistence.enabled) }}
  {{- range (get $v.intent "cluster.yaml" | fromYaml).zones }}
    {{- if and (kindIs "map" .) (kindIs "map" .dnssec) (ne (toString .dnssec.sign) "false") }}
      {{- fail (printf "zone %v is signed, and a standalone pod has keys of its own, on its volume only: use etcd, or one replica with persistence" .name) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- /* Probes, Services and volumes count on these. */}}
{{- $ours := dict "node" "use region" "stop_delay" "use stopDelaySeconds" "cluster_file" "use intent" "data_dir" "use persistence"
      "etcd.endpoints" "use etcd.endpoints" "metrics" "leave it out" "dns.listen" "leave it out" "api.socket" "leave it out" }}
{{- range $path, $instead := $ours }}
  {{- $at := $v.node }}
  {{- range splitList "." $path }}{{ $at = kindIs "map" $at | ternary $at dict | pluck . | first }}{{ end }}
  {{- if not (kindIs "invalid" $at) }}
    {{- fail (printf "node.%s is set by the chart: %s" $path $instead) }}
  {{- end }}
{{- end }}
{{- end }}
