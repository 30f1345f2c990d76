# The variant `embedded`, with the members' state on disks.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../embedded
components:
  - ../disks
