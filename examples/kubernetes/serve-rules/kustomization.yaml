# The variant `serve-disks`, with certificates and rules for the services that share it.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../serve-disks
components:
  - ../rules
