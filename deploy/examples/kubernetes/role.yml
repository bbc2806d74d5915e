# SPDX-License-Identifier: Apache-2.0
#
# For Kubernetes, not for gtm: the permissions of the provider `kubernetes` in a scaling target's namespace. Remove the rules for
# what you do not use; `gtmctl fleet start` names any permission that is missing.
#   kubectl apply -n prod -f role.yml
apiVersion: v1
kind: ServiceAccount
metadata: {name: gtm}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: gtm}
rules:
  # Always: what runs, and who scales it.
  - {apiGroups: [apps], resources: [deployments, statefulsets], verbs: [get]}
  - {apiGroups: [autoscaling], resources: [horizontalpodautoscalers], verbs: [get, list]}
  # With an HPA.
  - {apiGroups: [autoscaling], resources: [horizontalpodautoscalers], verbs: [patch]}
  # With KEDA.
  - {apiGroups: [keda.sh], resources: [scaledobjects], verbs: [get, list, patch]}
  # Without an autoscaler.
  - {apiGroups: [apps], resources: [deployments/scale, statefulsets/scale], verbs: [patch]}
  # Without an autoscaler, where Argo Rollouts is installed.
  - {apiGroups: [argoproj.io], resources: [rollouts], verbs: [list]}
  # To use quotas as maximum replicas.
  - {apiGroups: [""], resources: [resourcequotas], verbs: [list]}
  # For warm capacity.
  - {apiGroups: [autoscaling.x-k8s.io], resources: [capacitybuffers], verbs: [get, create, patch, delete]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: gtm}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: gtm}
subjects: [{kind: ServiceAccount, name: gtm}] # add `namespace` for a gtmd whose pod is in another one
