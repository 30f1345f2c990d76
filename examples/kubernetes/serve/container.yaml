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
          command: [tenure, serve, --wait-if-removed]
          # Allows 30 minutes to open the data.
          startupProbe:
            tcpSocket: {port: tenure}
            periodSeconds: 1
            failureThreshold: 1800
          # Not `tenure status`: an expired certificate would then restart all members at once.
          livenessProbe:
            tcpSocket: {port: tenure}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            exec:
              command: [tenure, status, --probe]
            periodSeconds: 2
            timeoutSeconds: 10
