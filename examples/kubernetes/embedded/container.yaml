apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: tenure
spec:
  template:
    spec:
      containers:
        - name: main
          command: [replica]
          ports:
            - {name: grpc, containerPort: 8080}
          # Allows 30 minutes to open the data.
          startupProbe:
            grpc: {port: 8080, service: liveness}
            periodSeconds: 1
            failureThreshold: 1800
          livenessProbe:
            grpc: {port: 8080, service: liveness}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            grpc: {port: 8080, service: readiness}
            periodSeconds: 2
            timeoutSeconds: 5
