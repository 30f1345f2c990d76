apiVersion: v1
kind: ServiceAccount
metadata:
  name: replica
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: replica-leases
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    # The prefix of TENURE_CLUSTER, and then the name of the election.
    resourceNames: [replica-job]
    verbs: [get, watch, create, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: replica-leases
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: replica-leases}
subjects:
  - {kind: ServiceAccount, name: replica}
