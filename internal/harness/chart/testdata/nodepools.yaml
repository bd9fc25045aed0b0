# A cluster with Karpenter in its own namespace, NodePools with nodes, and a node of a managed node group.
apiVersion: v1
kind: Namespace
metadata: {name: karpenter}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: karpenter, namespace: karpenter, labels: {app.kubernetes.io/name: karpenter}}
spec:
  selector: {matchLabels: {app.kubernetes.io/name: karpenter}}
  template:
    metadata: {labels: {app.kubernetes.io/name: karpenter}}
    spec: {containers: [{name: controller, image: karpenter}]}
---
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: general}
spec:
  limits: {cpu: 1000, memory: 1Ti}
  template:
    spec:
      nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}
      requirements: [{key: kubernetes.io/arch, operator: In, values: [amd64]}]
---
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: unlimited}
spec:
  template:
    spec:
      nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}
      requirements: []
---
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata: {name: general-1, labels: {karpenter.sh/nodepool: general}, finalizers: [karpenter.sh/termination]}
spec:
  nodeClassRef: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}
  requirements: []
---
apiVersion: v1
kind: Node
metadata:
  name: draining
  labels: {karpenter.sh/nodepool: general, fleet.lucy.sh/provisioned: "true", fleet.lucy.sh/machine: general-1}
  annotations: {fleet.lucy.sh/cordoned-by-reclaim: "true", karpenter.sh/do-not-disrupt: "true"}
spec:
  unschedulable: true
  taints: [{key: fleet.lucy.sh/reclaiming, effect: NoSchedule}, {key: node.kubernetes.io/not-ready, effect: NoSchedule}]
---
apiVersion: v1
kind: Node
metadata: {name: cordoned, labels: {karpenter.sh/nodepool: general}}
spec: {unschedulable: true}
---
apiVersion: v1
kind: Node
metadata: {name: system}
