apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: drover-scheduler
  namespace: fleet-system
  labels:
    app.kubernetes.io/part-of: drover
spec:
  secretName: drover-scheduler-tls
  dnsNames:
  - drover-scheduler.fleet-system.svc
  - drover-scheduler.fleet-system.svc.cluster.local
  usages: [digital signature, server auth]
  duration: 2160h
  privateKey:
    algorithm: ECDSA
    size: 256
    rotationPolicy: Always
  issuerRef:
    kind: Issuer
    name: drover-ca
