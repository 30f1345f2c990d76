# Adds a disk to each pod, and Jobs for backups. Only members write to their disks.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - backup.yaml
  - restore.yaml
patches:
  - target: {kind: StatefulSet}
    patch: |
      - op: replace
        path: /spec/updateStrategy
        value: {type: RollingUpdate}
      - op: add
        path: /spec/volumeClaimTemplates
        value:
          - metadata: {name: data}
            spec:
              accessModes: [ReadWriteOnce]
              resources:
                # Has room for more than twice the keys that TENURE_LIMITS allows (docs/operate/storage.md).
                requests: {storage: 2Gi}
      - op: add
        path: /spec/template/spec/containers/0/volumeMounts/-
        value: {name: data, mountPath: /var/lib/tenure}
      # A folder of its own, because the volume belongs to root and may have a lost+found.
      - op: add
        path: /spec/template/spec/containers/0/env/-
        value: {name: TENURE_DATA, value: /var/lib/tenure/data}
# The Jobs take these fields from the other objects.
replacements:
  - source:
      kind: StatefulSet
      fieldPath: metadata.name
    targets:
      - select: {kind: CronJob}
        fieldPaths:
          - spec.jobTemplate.spec.template.metadata.labels.[app.kubernetes.io/name]
        options: {create: true}
  - source:
      kind: StatefulSet
      fieldPath: metadata.name
    targets:
      - select: {kind: CronJob, name: tenure-restore}
        fieldPaths:
          - spec.jobTemplate.spec.template.spec.volumes.1.persistentVolumeClaim.claimName
        options: {delimiter: "-", index: 1}
  - source:
      kind: StatefulSet
      fieldPath: spec.template.spec.securityContext
    targets:
      - select: {kind: CronJob}
        fieldPaths:
          - spec.jobTemplate.spec.template.spec.securityContext
        options: {create: true}
  - source:
      kind: StatefulSet
      fieldPath: spec.template.spec.containers.0.securityContext
    targets:
      - select: {kind: CronJob}
        fieldPaths:
          - spec.jobTemplate.spec.template.spec.containers.0.securityContext
        options: {create: true}
  - source:
      kind: StatefulSet
      fieldPath: spec.template.spec.containers.0.image
    targets:
      - select: {kind: CronJob}
        fieldPaths:
          - spec.jobTemplate.spec.template.spec.containers.0.image
        options: {create: true}
  - source:
      kind: StatefulSet
      fieldPath: spec.template.spec.containers.0.env
    targets:
      - select: {kind: CronJob, name: tenure-restore}
        fieldPaths:
          - spec.jobTemplate.spec.template.spec.containers.0.env
        options: {create: true}
  - source:
      kind: StatefulSet
      fieldPath: spec.template.spec.containers.0.resources
    targets:
      - select: {kind: CronJob, name: tenure-restore}
        fieldPaths:
          - spec.jobTemplate.spec.template.spec.containers.0.resources
        options: {create: true}
