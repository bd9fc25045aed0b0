metadata:
  annotations:
    controller.kubernetes.io/pod-deletion-cost: "-7"
    fleet.lucy.sh/deletion-cost: "-7"
    fleet.lucy.sh/released: web-1
  ownerReferences:
  - {apiVersion: apps/v1, kind: ReplicaSet, name: web-1, uid: set, controller: false}
  - {apiVersion: apps/v1, kind: Deployment, name: web, uid: deployment, controller: true}
