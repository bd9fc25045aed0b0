# Allows this cluster's manager to reach the autoscaler. For other clusters, add a load balancer and a policy: see manifests/examples/fleet.yaml.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: drover-autoscaler
  namespace: fleet-system
  labels:
    app.kubernetes.io/part-of: drover
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: drover-autoscaler
  policyTypes: [Ingress]
  ingress:
  - from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: drover-manager
    ports:
    - {protocol: TCP, port: grpc}
