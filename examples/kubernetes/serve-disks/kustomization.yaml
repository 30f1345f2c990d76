# The variant `serve`, with the members' state on disks.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../serve
components:
  - ../disks
