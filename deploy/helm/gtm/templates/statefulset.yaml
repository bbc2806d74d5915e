{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- include "gtm.refusals" . }}
{{- $v := .Values }}
{{- $name := include "gtm.name" . }}
{{- $delay := int $v.stopDelaySeconds }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "gtm.labels" . | nindent 4 }}
spec:
  replicas: {{ $v.replicas }}
  serviceName: {{ $name }}-nodes
  {{- /* A node that is drained, or waits for the first intent, must not keep the others from being made. */}}
  podManagementPolicy: Parallel
  minReadySeconds: {{ $delay }}
  selector:
    matchLabels: {{- include "gtm.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "gtm.selector" . | fromYaml) ($v.podLabels | default dict) | toYaml | nindent 8 }}
      annotations:
        kubectl.kubernetes.io/default-container: gtmd
        {{- /* Not in a ConfigMap: a pod that an upgrade has not reached keeps the file that it is known to start with. */}}
        gtm/node-file: | {{- include "gtm.nodeFile" . | nindent 10 }}
        {{- /* EKS gives a pod its role only when the pod is made, so another role must replace the pods. */}}
        {{- with ($v.serviceAccount).annotations }}
        gtm/service-account: {{ toJson . | sha256sum | trunc 12 | quote }}
        {{- end }}
        {{- with $v.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      terminationGracePeriodSeconds: {{ add $delay 10 }}
      enableServiceLinks: false
      automountServiceAccountToken: {{ not (empty (include "gtm.serviceAccount" .)) }}
      {{- with (include "gtm.serviceAccount" .) }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      {{- with $v.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      {{- with $v.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      {{- with $v.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with $v.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {{- include "gtm.selector" . | nindent 14 }}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "gtm.selector" . | nindent 14 }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        {{- /* Else every start would open the files of private keys to the group. */}}
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
        {{- /* Port 53 and checks by ping, without a capability. */}}
        sysctls:
          - {name: net.ipv4.ip_unprivileged_port_start, value: "53"}
          - {name: net.ipv4.ping_group_range, value: "65532 65532"}
      containers:
        - name: gtmd
          image: {{ printf "%s:%s" $v.image.repository ($v.image.tag | default .Chart.AppVersion) | quote }}
          imagePullPolicy: {{ $v.image.pullPolicy }}
          args: [--config, /etc/gtm/node/node.yaml]
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            {{- with $v.extraEnv }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - {name: dns-udp, containerPort: 53, protocol: UDP}
            - {name: dns-tcp, containerPort: 53, protocol: TCP}
            - {name: metrics, containerPort: 9153, protocol: TCP}
            {{- if $v.etcd.endpoints }}
            - {name: api, containerPort: 8443, protocol: TCP}
            {{- end }}
          startupProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          {{- /*
            A pod that is deleted leaves the load balancer whatever this says. But what still arrives is passed on by kube-proxy
            only while the probe has not given up, and /readyz is 503 from the start of the stop delay: so it outlasts that.
          */}}
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: {{ add (div $delay 2) 2 }}
          resources: {{- toYaml ($v.resources | default dict) | nindent 12 }}
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/gtm}
            - {name: run, mountPath: /run/gtm}
            - {name: node, mountPath: /etc/gtm/node, readOnly: true}
            {{- if $v.etcd.endpoints }}
            - {name: tls, mountPath: /etc/gtm/tls, readOnly: true}
            {{- else }}
            - {name: intent, mountPath: /etc/gtm/intent, readOnly: true}
            {{- end }}
            {{- if $v.secrets }}
            - {name: secrets, mountPath: /etc/gtm/secrets, readOnly: true}
            {{- end }}
            {{- with $v.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
        {{- with $v.extraContainers }}{{ toYaml . | nindent 8 }}{{ end }}
      volumes:
        - {name: run, emptyDir: {}}
        - name: node
          downwardAPI:
            items:
              - path: node.yaml
                fieldRef: {fieldPath: "metadata.annotations['gtm/node-file']"}
        {{- if not $v.etcd.endpoints }}
        - name: intent
          configMap: {name: {{ include "gtm.intentName" . }}}
        {{- else if $v.certificates.csi }}
        - name: tls
          csi:
            driver: csi.cert-manager.io
            readOnly: true
            volumeAttributes:
              {{- range $field, $value := $v.certificates.issuer }}
              csi.cert-manager.io/issuer-{{ $field }}: {{ quote $value }}
              {{- end }}
              csi.cert-manager.io/uri-sans: gtm:node/{{ $v.region }}/{{ $v.region }}-${POD_NAME}
              csi.cert-manager.io/dns-names: ${POD_NAME}.{{ $name }}-nodes.{{ .Release.Namespace }}.svc
              csi.cert-manager.io/key-usages: digital signature,server auth,client auth
              csi.cert-manager.io/fs-group: "65532"
        {{- else }}
        - name: tls
          projected:
            defaultMode: 288 # 0440
            sources:
              {{- range $pod := include "gtm.pods" . | splitList " " }}
              - secret:
                  name: {{ $pod }}-tls
                  items:
                    {{- range list "ca.crt" "tls.crt" "tls.key" }}
                    - {key: {{ . }}, path: {{ $pod }}/{{ . }}}
                    {{- end }}
              {{- end }}
        {{- end }}
        {{- with $v.secrets }}
        - name: secrets
          secret:
            secretName: {{ quote . }}
            defaultMode: 288 # 0440
        {{- end }}
        {{- if not $v.persistence.enabled }}
        - {name: data, emptyDir: {}}
        {{- end }}
        {{- with $v.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
  {{- if $v.persistence.enabled }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $v.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ $v.persistence.size }}}
  {{- end }}
