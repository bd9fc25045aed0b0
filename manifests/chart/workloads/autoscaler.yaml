# A Deployment, as it replaces a pod whose node is dead. A StatefulSet waits until that Node is deleted, which may need the autoscaler.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: drover-autoscaler
  namespace: fleet-system
  labels:
    app.kubernetes.io/name: drover-autoscaler
    app.kubernetes.io/part-of: drover
spec:
  replicas: 1
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxSurge: 0, maxUnavailable: 1}
  selector:
    matchLabels:
      app.kubernetes.io/name: drover-autoscaler
  template:
    metadata:
      labels:
        app.kubernetes.io/name: drover-autoscaler
        app.kubernetes.io/part-of: drover
        loadbalance.k8s.io/watch-group: drover-autoscaler # used if autoscaler.sharded is true
      annotations:
        kubectl.kubernetes.io/default-container: autoscaler
    spec:
      serviceAccountName: drover-autoscaler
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
            app.kubernetes.io/name: drover-autoscaler
      # Together with the spread, this outweighs the preference for nodes that Drover has not launched.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - weight: 100
            podAffinityTerm:
              topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: drover-autoscaler
      containers:
      - name: autoscaler
        image: drover-autoscaler:latest
        imagePullPolicy: IfNotPresent
        args:
        - --config=/etc/drover/autoscaler.yaml
        # Name and address of the replica, for autoscaler.sharded and autoscaler.standby.
        env:
        - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: POD_UID, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}
        - {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
        - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
        - {name: CONTAINER_NAME, value: autoscaler}
        # The autoscaler collects garbage more often as it nears this limit.
        - {name: CONTAINER_MEMORY_LIMIT, valueFrom: {resourceFieldRef: {resource: limits.memory, divisor: "1"}}}
        ports:
        - name: grpc
          containerPort: 9443
        - name: metrics
          containerPort: 8080
        - name: probes
          containerPort: 8081
        livenessProbe:
          httpGet: {path: /healthz, port: probes}
          initialDelaySeconds: 10
        readinessProbe:
          httpGet: {path: /readyz, port: probes}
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
        # Without subPath, so that files are updated when they change.
        - name: offerings
          mountPath: /etc/drover-offerings
          readOnly: true
        - name: tls
          mountPath: /etc/drover-tls
          readOnly: true
        - name: tmp
          mountPath: /tmp
      volumes:
      - name: config
        configMap:
          name: drover-autoscaler-config
      - name: offerings
        configMap:
          name: drover-autoscaler-offerings
      - name: tls
        secret:
          secretName: drover-autoscaler-tls
      - name: tmp
        emptyDir:
          sizeLimit: 16Mi
