# One address for the service's own clients, which leads to any ready replica.
apiVersion: v1
kind: Service
metadata:
  name: replica-client
spec:
  selector:
    app.kubernetes.io/component: replica
  ports:
    - {name: grpc, port: 8080, targetPort: grpc}
