# The service of examples/replica.cc. Its first three pods also run the members, with their state in memory.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../base
  - client-service.yaml
images:
  - {name: tenure, newName: registry.example.com/tenure, newTag: "1"}
# To name your own service, replace `replica` here and in the last patch. The two must be equal.
labels:
  - pairs: {app.kubernetes.io/name: replica}
    includeSelectors: true
patches:
  - path: container.yaml
  # The service's own port stays open to everybody.
  - target: {kind: NetworkPolicy}
    patch: |
      - op: add
        path: /spec/ingress/-
        value: {ports: [{port: grpc}]}
  - target: {name: tenure}
    options: {allowNameChange: true}
    patch: |
      kind: any
      metadata: {name: replica}
