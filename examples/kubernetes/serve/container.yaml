apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: tenure
spec:
  template:
    spec:
      containers:
        - name: main
          # A removed member waits until it is added again. Otherwise its pod would restart in a loop.
          command: [tenure, serve, --wait-if-removed, "--http=0.0.0.0:7480"]
          ports:
            - {name: http, containerPort: 7480}
          # /livez also passes while the member opens its data, however long that takes.
          startupProbe:
            httpGet: {port: http, path: /livez}
            periodSeconds: 1
            failureThreshold: 60
          livenessProbe:
            httpGet: {port: http, path: /livez}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {port: http, path: "/readyz?probe"}
            periodSeconds: 2
            timeoutSeconds: 10
