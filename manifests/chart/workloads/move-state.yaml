# Moves the autoscaler's state out of the volume claim of an earlier release. The autoscaler's init container waits for that.
apiVersion: batch/v1
kind: Job
metadata:
  name: drover-move-state
  namespace: fleet-system
  labels:
    app.kubernetes.io/name: drover-move-state
    app.kubernetes.io/part-of: drover
spec:
  activeDeadlineSeconds: 3600 # the pod stays pending if the claim is deleted
  ttlSecondsAfterFinished: 600 # the claim cannot be deleted while the pod exists
  template:
    metadata:
      labels:
        app.kubernetes.io/name: drover-move-state
        app.kubernetes.io/part-of: drover
      annotations: {}
    spec:
      restartPolicy: Never
      serviceAccountName: drover-autoscaler
      priorityClassName: system-cluster-critical
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
      - name: move-state
        image: drover-autoscaler:latest
        imagePullPolicy: IfNotPresent
        args:
        - state
        - move-from-claim
        - --namespace=fleet-system
        terminationMessagePolicy: FallbackToLogsOnError
        resources:
          requests: {cpu: 100m, memory: 128Mi}
          limits: {memory: 1Gi}
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
        volumeMounts:
        - name: config
          mountPath: /etc/drover
          readOnly: true
        - name: state
          mountPath: /var/lib/drover
      volumes:
      - name: config
        configMap:
          name: drover-autoscaler-config
      - name: state
        persistentVolumeClaim:
          claimName: state-drover-autoscaler-0
