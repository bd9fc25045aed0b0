# The scheduler gives its certificate to the API server, so it needs no CA. In a fleet, the objects named drover-ca may be the user's.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: drover-scheduler
  namespace: fleet-system
  labels:
    app.kubernetes.io/part-of: drover
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: drover-scheduler
  namespace: fleet-system
  labels:
    app.kubernetes.io/part-of: drover
spec:
  secretName: drover-scheduler-tls
  commonName: drover-scheduler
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
    name: drover-scheduler
