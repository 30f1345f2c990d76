# What all variants share. Apply a variant, not this folder: see examples/kubernetes/README.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - statefulset.yaml
  - headless-service.yaml
  - disruption-budget.yaml
  - network-policy.yaml
