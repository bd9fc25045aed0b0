apiVersion: apps/v1
kind: Deployment
metadata:
  name: drover-scheduler
  namespace: fleet-system
  labels:
    app.kubernetes.io/name: drover-scheduler
    app.kubernetes.io/part-of: drover
spec:
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: drover-scheduler
  template:
    metadata:
      labels:
        app.kubernetes.io/name: drover-scheduler
        app.kubernetes.io/part-of: drover
      annotations:
        kubectl.kubernetes.io/default-container: scheduler
    spec:
      serviceAccountName: drover-scheduler
      priorityClassName: system-cluster-critical
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
      - topologyKey: kubernetes.io/hostname
        maxSkew: 1
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels:
            app.kubernetes.io/name: drover-scheduler
      containers:
      - name: scheduler
        image: drover-scheduler:latest
        imagePullPolicy: IfNotPresent
        args:
        - --config=/etc/drover/scheduler.yaml
        ports:
        - name: metrics
          containerPort: 10259
        # It listens only after the API server has answered. Restarts during an outage would add their back-off to it.
        startupProbe:
          httpGet: {path: /livez, port: metrics, scheme: HTTPS}
          periodSeconds: 2
          failureThreshold: 1800
        livenessProbe:
          httpGet: {path: /livez, port: metrics, scheme: HTTPS}
          initialDelaySeconds: 10
        readinessProbe:
          httpGet: {path: /readyz, port: metrics, scheme: HTTPS}
        # Without a CPU limit, which would delay the scheduling of all pods.
        resources:
          requests: {cpu: 100m, memory: 256Mi}
          limits: {memory: 2Gi}
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
        volumeMounts:
        - name: config
          mountPath: /etc/drover
          readOnly: true
      volumes:
      - name: config
        configMap:
          name: drover-scheduler-config
