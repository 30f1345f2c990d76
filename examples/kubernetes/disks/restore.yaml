# The template of a Job that restores a backup into the volume of pod 0 (examples/kubernetes/README.md). It never runs by itself.
# kustomization.yaml adds the image, the variables, the user and the set's name.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: tenure-restore
spec:
  suspend: true
  schedule: "0 0 31 2 *"  # 31 February
  jobTemplate:
    spec:
      backoffLimit: 0
      template:
        metadata:
          labels:
            app.kubernetes.io/component: restore
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          containers:
            - name: main
              command:
                - sh
                - -ec
                - |
                  ls -lt /backups
                  : "${BACKUP:?name one of these files}"
                  mkdir -p "$TENURE_DATA"
                  exec 9>>"$TENURE_DATA/lock"
                  flock --nonblock 9 || { echo "stop all pods first"; exit 1; }
                  rm -rf "$TENURE_DATA/reserve" "$TENURE_DATA.new"
                  tenure restore "/backups/$BACKUP" --id="$NAME-0" --data="$TENURE_DATA.new"
                  mv "$TENURE_DATA" "$TENURE_DATA.before-`date +%s`"
                  mv "$TENURE_DATA.new" "$TENURE_DATA"
              volumeMounts:
                - {name: backups, mountPath: /backups, readOnly: true}
                - {name: data, mountPath: /var/lib/tenure}
          volumes:
            - name: backups
              persistentVolumeClaim: {claimName: tenure-backups}
            - name: data
              persistentVolumeClaim: {claimName: data-NAME-0}
