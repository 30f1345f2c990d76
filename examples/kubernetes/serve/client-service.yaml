# One address for clients, which leads to a ready member.
apiVersion: v1
kind: Service
metadata:
  name: tenure-client
spec:
  selector:
    app.kubernetes.io/component: replica
  ports:
    - {name: tenure, port: 7400, targetPort: tenure}
