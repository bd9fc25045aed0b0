# Allows the managers of other clusters to reach the autoscaler, with certificates of the fleet. Apply it in the autoscaler's cluster, with the source
# addresses of their connections in loadBalancerSourceRanges, and let the autoscaler's host name resolve to the load balancer.
apiVersion: v1
kind: Service
metadata:
  name: drover-autoscaler-fleet
  namespace: fleet-system
  # A load balancer is public by default. For private addresses, add your cloud's annotation for an internal one.
spec:
  type: LoadBalancer
  loadBalancerSourceRanges: [10.0.0.0/8]
  selector:
    app.kubernetes.io/name: drover-autoscaler
  ports:
  - {name: grpc, port: 9443, targetPort: grpc}
---
# This policy names no addresses. Behind a load balancer, a pod sees the address of a node or of the balancer, and not that of the manager.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: drover-autoscaler-fleet
  namespace: fleet-system
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: drover-autoscaler
  policyTypes: [Ingress]
  ingress:
  - ports:
    - {protocol: TCP, port: grpc}
