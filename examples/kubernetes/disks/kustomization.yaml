# Adds a disk to each pod. Only members write to theirs.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: StatefulSet}
    patch: |
      - op: add
        path: /spec/volumeClaimTemplates
        value:
          - metadata: {name: data}
            spec:
              accessModes: [ReadWriteOnce]
              resources:
                requests: {storage: 2Gi}
      - op: add
        path: /spec/template/spec/containers/0/volumeMounts/-
        value: {name: data, mountPath: /var/lib/tenure}
      # A folder of its own, because the volume belongs to root and may have a lost+found.
      - op: add
        path: /spec/template/spec/containers/0/env/-
        value: {name: TENURE_DATA, value: /var/lib/tenure/data}
