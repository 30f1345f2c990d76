# Takes a backup every hour, and keeps those of one day. kustomization.yaml adds the image, the user and the set's name.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: tenure-backups
spec:
  accessModes: [ReadWriteOnce]
  resources:
    # 24 backups of a full store, and as many of an earlier cluster.
    requests: {storage: 16Gi}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: tenure-backup
spec:
  schedule: "0 * * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      activeDeadlineSeconds: 3000
      backoffLimit: 2
      template:
        metadata:
          labels:
            app.kubernetes.io/component: backup
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          # A restore mounts the backups together with the volume of pod 0. So both volumes must begin in one place.
          affinity:
            podAffinity:
              preferredDuringSchedulingIgnoredDuringExecution:
                - weight: 100
                  podAffinityTerm:
                    topologyKey: kubernetes.io/hostname
                    labelSelector:
                      matchLabels: {app.kubernetes.io/component: replica, apps.kubernetes.io/pod-index: "0"}
          containers:
            - name: main
              # The backup of an earlier cluster is not replaced, but gets a second name.
              command: [sh, -ec, 'tenure backup --timeout=1m "/backups/hour-`date -u +%H`.backup"; ls -lt /backups']
              env:
                - name: NAME
                  valueFrom: {fieldRef: {fieldPath: "metadata.labels['app.kubernetes.io/name']"}}
                - name: NAMESPACE
                  valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
                - name: DOMAIN
                  value: $(NAME).$(NAMESPACE).svc.cluster.local
                - name: TENURE_ENDPOINTS
                  value: $(NAME)-0.$(DOMAIN):7400,$(NAME)-1.$(DOMAIN):7400,$(NAME)-2.$(DOMAIN):7400
                - {name: TENURE_SECRET_FILE, value: /etc/tenure/tenure.secret}
              resources:
                requests: {cpu: 100m, memory: 64Mi}
                limits: {memory: 256Mi}
              volumeMounts:
                - {name: credentials, mountPath: /etc/tenure, readOnly: true}
                - {name: backups, mountPath: /backups}
          volumes:
            - name: credentials
              secret: {secretName: tenure-secret, defaultMode: 0440}
            - name: backups
              persistentVolumeClaim: {claimName: tenure-backups}
