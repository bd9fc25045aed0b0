# A new pod finds the machines in the state or at the provider, so the only replica may be evicted. Of several, one at a time may.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: drover-autoscaler
  namespace: fleet-system
  labels:
    app.kubernetes.io/name: drover-autoscaler
    app.kubernetes.io/part-of: drover
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: drover-autoscaler
