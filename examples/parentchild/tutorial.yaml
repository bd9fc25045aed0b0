# The objects of docs/tutorials/sharding.md.
apiVersion: loadbalance.k8s.io/v1alpha1
kind: WatchGroup
metadata:
  name: parents
spec:
  virtualNodes: 300
  resources:
  - {group: parentchild.drover.sh, resource: parents}
  - {group: parentchild.drover.sh, resource: children, optIn: Owned}
---
apiVersion: parentchild.drover.sh/v1alpha1
kind: ParentCreation
metadata:
  name: many
spec:
  count: 100
  namePattern: parent-{index}
---
apiVersion: parentchild.drover.sh/v1alpha1
kind: Gate
metadata:
  name: gate
spec:
  open: true
