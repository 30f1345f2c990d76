# Lets a drain evict one member at a time, and any number of other replicas.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: tenure
spec:
  # Not `maxUnavailable: 1`. Kubernetes subtracts that from the size of the whole StatefulSet, so with
  # 12 replicas it would want 11 ready members, and never evict one.
  minAvailable: 2
  selector:
    matchLabels:
      app.kubernetes.io/component: replica
    matchExpressions:
      - {key: apps.kubernetes.io/pod-index, operator: In, values: ["0", "1", "2"]}
