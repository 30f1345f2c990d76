# Closes the members' ports. A kubelet's probes always pass. A variant adds its own ports.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: tenure
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/component: replica
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: tenure}]
      from:
        - podSelector: {}  # this namespace
        - namespaceSelector:
            matchLabels: {tenure-clients: allowed}
