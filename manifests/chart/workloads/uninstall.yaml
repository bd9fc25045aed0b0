# Refuses an uninstall while something depends on Drover, and otherwise cleans up. It is one Job, as Argo CD starts all hooks at once.
apiVersion: batch/v1
kind: Job
metadata:
  name: drover-uninstall
  namespace: fleet-system
  labels:
    app.kubernetes.io/part-of: drover
  annotations:
    helm.sh/hook: pre-delete
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  activeDeadlineSeconds: 300 # after Helm has given up, no late pod may stop the manager
  ttlSecondsAfterFinished: 3600 # no tool deletes a Job that has refused, or that kubectl has applied
  backoffLimit: 2
  podFailurePolicy:
    rules:
    - action: Ignore # the pod may start on a node that is being drained
      onPodConditions:
      - {type: DisruptionTarget, status: "True"}
    - action: FailJob # a refusal
      onExitCodes: {operator: In, values: [3]}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: drover-uninstall
        app.kubernetes.io/part-of: drover
    spec:
      serviceAccountName: drover-uninstall
      restartPolicy: Never # keeps the log, which names the objects that still have marks
      priorityClassName: system-cluster-critical
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
      - name: uninstall
        image: drover-manager:latest
        args:
        - uninstall
        - --namespace=fleet-system
        resources:
          requests: {cpu: 10m, memory: 64Mi}
          limits: {memory: 1Gi}
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
