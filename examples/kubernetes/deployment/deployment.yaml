apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
spec:
  replicas: 3
  strategy:
    type: RollingUpdate  # Recreate loses the state
  selector:
    matchLabels:
      app.kubernetes.io/name: shop
  template:
    metadata:
      labels:
        app.kubernetes.io/name: shop
    spec:
      # A voter waits up to 20 s for its successor.
      terminationGracePeriodSeconds: 40
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 7400
        runAsGroup: 7400
        fsGroup: 7400
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: shop
      containers:
        - name: main
          image: tenure
          command: [replica]
          env:
            - {name: TENURE_CLUSTER, value: "dns://shop-peers:7400"}
            - {name: TENURE_SECRET_FILE, value: /etc/shop/tenure.secret}
            # It keeps the state if all containers crash together.
            - {name: TENURE_DATA, value: /var/lib/tenure/data}
          ports:
            - {name: tenure, containerPort: 7400}
            - {name: grpc, containerPort: 8080}
          livenessProbe:
            grpc: {port: 8080, service: liveness}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            grpc: {port: 8080, service: readiness}
            periodSeconds: 2
            timeoutSeconds: 5
          resources:
            # A voter needs the memory of the keys, 512 MiB of log, and 100 MiB (docs/operate/storage.md).
            requests: {cpu: 100m, memory: 256Mi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - {name: credentials, mountPath: /etc/shop, readOnly: true}
            - {name: data, mountPath: /var/lib/tenure}
      volumes:
        - name: credentials
          secret:
            secretName: tenure-secret
            defaultMode: 0440
        - name: data
          emptyDir: {}
