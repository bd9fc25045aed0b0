metadata:
  name: drover-nodepools
  namespace: fleet-system
  annotations:
    fleet.lucy.sh/unserved: 2 pods wait
spec:
  holderIdentity: drover-autoscaler
  leaseDurationSeconds: 120
  acquireTime: "2026-04-14T10:30:00.000000Z"
  renewTime: "2026-04-14T10:30:00.000000Z"
  leaseTransitions: 0
