# Gives each pod a name, such as tenure-0.tenure.NAMESPACE.svc.cluster.local.
apiVersion: v1
kind: Service
metadata:
  name: tenure
spec:
  clusterIP: None
  # Members must find each other before they can become ready.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/component: replica
  ports:
    - {name: tenure, port: 7400, targetPort: tenure}
