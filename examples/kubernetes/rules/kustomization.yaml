# Replaces the secret with certificates and rules, which ../certificates.sh creates. List it after `disks`.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: StatefulSet}
    patch: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: any}
      spec:
        template:
          spec:
            containers:
              - name: main
                env:
                  - {name: TENURE_SECRET_FILE, $patch: delete}
                  - {name: TENURE_TLS_CERT, value: /etc/tenure/tls.crt}
                  - {name: TENURE_TLS_KEY, value: /etc/tenure/tls.key}
                  - {name: TENURE_TLS_CA, value: /etc/tenure/ca.crt}
                  - {name: TENURE_PERMISSIONS, value: /etc/tenure-rules/rules}
                volumeMounts:
                  - {name: rules, mountPath: /etc/tenure-rules, readOnly: true}
            volumes:
              - name: credentials
                secret: {secretName: tenure-tls}
              - name: rules
                configMap: {name: tenure-rules}
  - target: {kind: CronJob, name: tenure-backup}
    patch: |
      apiVersion: batch/v1
      kind: CronJob
      metadata: {name: any}
      spec:
        jobTemplate:
          spec:
            template:
              spec:
                containers:
                  - name: main
                    env:
                      - {name: TENURE_SECRET_FILE, $patch: delete}
                      - {name: TENURE_TLS_CERT, value: /etc/tenure/tls.crt}
                      - {name: TENURE_TLS_KEY, value: /etc/tenure/tls.key}
                      - {name: TENURE_TLS_CA, value: /etc/tenure/ca.crt}
                volumes:
                  - name: credentials
                    secret: {secretName: tenure-tls}
  # With a certificate, `tenure serve` speaks HTTPS. The kubelet verifies none, so an expired one restarts no member.
  - target: {kind: StatefulSet, labelSelector: app.kubernetes.io/name=tenure}
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/startupProbe/httpGet/scheme, value: HTTPS}
      - {op: add, path: /spec/template/spec/containers/0/livenessProbe/httpGet/scheme, value: HTTPS}
      - {op: add, path: /spec/template/spec/containers/0/readinessProbe/httpGet/scheme, value: HTTPS}
