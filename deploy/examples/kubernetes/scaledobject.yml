# SPDX-License-Identifier: Apache-2.0
#
# For KEDA, not for gtm: with `provider: {kind: metric}`, gtm's minimum replicas are one more trigger, and gtm needs no
# permissions. In each cluster, put in that cluster's own region.
#   kubectl apply -n prod -f scaledobject.yml
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: {name: www}
spec:
  scaleTargetRef: {name: www}
  minReplicaCount: 2
  maxReplicaCount: 40
  triggers:
    - {type: cpu, metricType: Utilization, metadata: {value: "70"}}
    - type: prometheus
      metadata:
        serverAddress: http://prometheus.monitoring:9090
        query: max(gtm_fleet_floor{fleet="www", region="us-east"}) # every gtm node exposes it
        threshold: "1"
        ignoreNullValues: "false" # otherwise a missing value counts as 0
