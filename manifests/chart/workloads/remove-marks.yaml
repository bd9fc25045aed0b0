# Stops the manager, and removes its marks from nodes and pods. The hooks work in any order. With Helm this is the last one, so that the
# others have run if it fails.
apiVersion: batch/v1
kind: Job
metadata:
  name: drover-remove-marks
  namespace: fleet-system
  labels:
    app.kubernetes.io/part-of: drover
  annotations:
    helm.sh/hook: pre-delete
    helm.sh/hook-weight: "1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  activeDeadlineSeconds: 300 # after Helm has given up, no late pod may stop the manager
  backoffLimit: 2
  podFailurePolicy:
    rules:
    - action: Ignore # the pod may start on a node that is being drained
      onPodConditions:
      - {type: DisruptionTarget, status: "True"}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: drover-remove-marks
        app.kubernetes.io/part-of: drover
    spec:
      serviceAccountName: drover-remove-marks
      restartPolicy: Never # keeps the log, which names the objects that still have marks
      priorityClassName: system-cluster-critical
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
      - name: remove-marks
        image: drover-manager:latest
        args:
        - remove-marks
        - --namespace=fleet-system
        resources:
          requests: {cpu: 10m, memory: 64Mi}
          limits: {memory: 1Gi}
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
