# A Deployment whose pods elect a leader through a Lease. It needs no members: see docs/use/k8s_leases.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - role.yaml
  - deployment.yaml
images:
  - {name: tenure, newName: registry.example.com/tenure, newTag: "1"}
