# The API server calls the webhook. It is often not a pod, so the policy has only the port.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: drover-scheduler
  namespace: fleet-system
  labels:
    app.kubernetes.io/part-of: drover
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: drover-scheduler
  policyTypes: [Ingress]
  ingress:
  - ports:
    - {protocol: TCP, port: webhook}
