# Three members that run `tenure serve`, with their state in memory.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../base
  - client-service.yaml
images:
  - {name: tenure, newName: registry.example.com/tenure, newTag: "1"}
labels:
  - pairs: {app.kubernetes.io/name: tenure}
    includeSelectors: true
patches:
  - path: container.yaml
  # The metrics. Name the namespace of your Prometheus.
  - target: {kind: NetworkPolicy}
    patch: |
      - op: add
        path: /spec/ingress/-
        value:
          ports: [{port: http}]
          from:
            - namespaceSelector:
                matchLabels: {kubernetes.io/metadata.name: monitoring}
