# The last part of the URI is the dispatcher's name. The chart names it after its cluster.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: drover-dispatcher
  namespace: fleet-system
  labels:
    app.kubernetes.io/part-of: drover
spec:
  secretName: drover-dispatcher-tls
  uris:
  - spiffe://drover/dispatcher/cluster-1
  usages: [digital signature, client auth]
  duration: 2160h
  privateKey:
    algorithm: ECDSA
    size: 256
    rotationPolicy: Always
  issuerRef:
    kind: Issuer
    name: drover-ca
