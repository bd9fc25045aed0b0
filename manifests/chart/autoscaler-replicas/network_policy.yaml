# Replicas forward calls to each other.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: drover-autoscaler-replicas
  namespace: fleet-system
  labels:
    app.kubernetes.io/part-of: drover
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: drover-autoscaler
  policyTypes: [Ingress, Egress]
  ingress:
  - from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: drover-autoscaler
    ports:
    - {protocol: TCP, port: grpc}
  egress:
  - to:
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: drover-autoscaler
    ports:
    - {protocol: TCP, port: grpc}
