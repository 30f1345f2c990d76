apiVersion: apps/v1
kind: Deployment
metadata:
  name: replica
spec:
  replicas: 3
  selector:
    matchLabels:
      app.kubernetes.io/name: replica
  template:
    metadata:
      labels:
        app.kubernetes.io/name: replica
    spec:
      serviceAccountName: replica
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 7400
        runAsGroup: 7400
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: main
          image: tenure
          command: [replica]
          env:
            # Without a namespace, it is that of the pod.
            - {name: TENURE_CLUSTER, value: "k8s:///replica-"}
          resources:
            requests: {cpu: 10m, memory: 32Mi}
            limits: {memory: 128Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
