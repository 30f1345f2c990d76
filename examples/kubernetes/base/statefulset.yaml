# The pods 0, 1 and 2 are the members. A variant adds the command and the probes.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: tenure
spec:
  replicas: 3  # at least the number of members
  serviceName: tenure
  # Otherwise no deleted pod is replaced while an earlier one is unready.
  podManagementPolicy: Parallel
  # A stalled rolling update can delete all unready pods at once, which erases members in memory. `disks` turns it on.
  updateStrategy:
    type: OnDelete
    rollingUpdate: null  # removes the default of an earlier rolling update
  selector:
    matchLabels:
      app.kubernetes.io/component: replica
  template:
    metadata:
      labels:
        app.kubernetes.io/component: replica
    spec:
      # A member in memory waits up to 20 s until the others have its state.
      terminationGracePeriodSeconds: 40
      automountServiceAccountToken: false
      # Otherwise a Service named tenure-client adds variables such as TENURE_CLIENT_PORT.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 7400
        runAsGroup: 7400
        fsGroup: 7400
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      # Only the members count. Otherwise an even spread of 12 pods could put all three on one node.
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          # A drained member waits for a node without a member. Otherwise it would stay beside another one for good.
          minDomains: 3
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels:
              app.kubernetes.io/component: replica
            matchExpressions:
              - {key: apps.kubernetes.io/pod-index, operator: In, values: ["0", "1", "2"]}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/component: replica
            matchExpressions:
              - {key: apps.kubernetes.io/pod-index, operator: In, values: ["0", "1", "2"]}
      containers:
        - name: main
          image: tenure
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NAME
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['app.kubernetes.io/name']"}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: DOMAIN
              value: $(NAME).$(NAMESPACE).svc.cluster.local
            # A replica's name is its host's name, which is the pod's name.
            - name: TENURE_CLUSTER
              value: "$(NAME)-0=$(NAME)-0.$(DOMAIN):7400,\
                $(NAME)-1=$(NAME)-1.$(DOMAIN):7400,\
                $(NAME)-2=$(NAME)-2.$(DOMAIN):7400"
            # For the `tenure` program in a member's pod, as in `kubectl exec`.
            - {name: TENURE_ENDPOINTS, value: "$(POD).$(DOMAIN):7400"}
            - {name: TENURE_SECRET_FILE, value: /etc/tenure/tenure.secret}
            # This counts only at the first start. Later, use `tenure limit`.
            - {name: TENURE_LIMITS, value: key_memory_bytes=256MiB}
          ports:
            - {name: tenure, containerPort: 7400}
          resources:
            # A member needs the memory of the keys, 512 MiB of log, and 100 MiB (docs/operate/storage.md).
            requests: {cpu: 100m, memory: 256Mi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            # Without `subPath`, because such a mount never gets a changed secret.
            - {name: credentials, mountPath: /etc/tenure, readOnly: true}
      volumes:
        - name: credentials
          secret:
            secretName: tenure-secret
            defaultMode: 0440
