# The service of examples/replica.cc as a Deployment. Any three of its pods vote: see docs/use/random_names.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - deployment.yaml
  - peers.yaml
images:
  - {name: tenure, newName: registry.example.com/tenure, newTag: "1"}
