# The template of a Job that runs `tenure init`. Create the Job once, at the first start:
#
#   kubectl create job tenure-init --from=cronjob/tenure-init
#
# A plain Job would run again whenever `kubectl apply` finds it deleted. After a loss of all data, that would end the
# wait that protects the holders of earlier locks. So this is a CronJob that never runs by itself.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: tenure-init
spec:
  suspend: true
  schedule: "0 0 31 2 *"  # 31 February
  jobTemplate:
    spec:
      backoffLimit: 0
      template:
        metadata:
          labels:
            app.kubernetes.io/component: init
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 7400
            runAsGroup: 7400
            fsGroup: 7400
            seccompProfile:
              type: RuntimeDefault
          containers:
            - name: main
              image: tenure
              command: [tenure, init, --timeout=10m]
              env:
                - name: NAME
                  valueFrom: {fieldRef: {fieldPath: "metadata.labels['app.kubernetes.io/name']"}}
                - name: NAMESPACE
                  valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
                - name: DOMAIN
                  value: $(NAME).$(NAMESPACE).svc.cluster.local
                - name: TENURE_ENDPOINTS
                  value: $(NAME)-0.$(DOMAIN):7400,$(NAME)-1.$(DOMAIN):7400,$(NAME)-2.$(DOMAIN):7400
                - {name: TENURE_TLS_CERT, value: /etc/tenure/tls.crt}
                - {name: TENURE_TLS_KEY, value: /etc/tenure/tls.key}
                - {name: TENURE_TLS_CA, value: /etc/tenure/ca.crt}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities:
                  drop: [ALL]
              volumeMounts:
                - {name: tls, mountPath: /etc/tenure, readOnly: true}
          volumes:
            - name: tls
              secret:
                secretName: tenure-tls
                defaultMode: 0440
