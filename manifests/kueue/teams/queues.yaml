# Three teams share six reserved machines with 8 GPUs each: see docs/tutorials/teams.md.
# The queues cover only GPUs. If your pods request CPUs or memory, cover these too, as docs/kueue.md shows. Otherwise such jobs never start.
apiVersion: kueue.x-k8s.io/v1beta2
kind: ResourceFlavor
metadata:
  name: reserved
spec:
  nodeLabels:
    node.kubernetes.io/instance-type: reserved-8g
  # tolerations: [{key: nvidia.com/gpu, operator: Exists, effect: NoSchedule}]
---
apiVersion: kueue.x-k8s.io/v1beta2
kind: WorkloadPriorityClass
metadata:
  name: urgent
value: 1000
---
apiVersion: v1
kind: Namespace
metadata:
  name: team-a
---
apiVersion: kueue.x-k8s.io/v1beta2
kind: ClusterQueue
metadata:
  name: team-a
  annotations:
    fleet.lucy.sh/backfill: "true"
spec:
  cohortName: gpus
  namespaceSelector:
    matchLabels: {kubernetes.io/metadata.name: team-a}
  queueingStrategy: StrictFIFO
  preemption:
    withinClusterQueue: LowerPriority
    reclaimWithinCohort: Any
  resourceGroups:
  - coveredResources: [nvidia.com/gpu]
    flavors:
    - name: reserved
      resources:
      - {name: nvidia.com/gpu, nominalQuota: 16}
---
apiVersion: kueue.x-k8s.io/v1beta2
kind: LocalQueue
metadata:
  namespace: team-a
  name: gpus
spec:
  clusterQueue: team-a
---
apiVersion: v1
kind: Namespace
metadata:
  name: team-b
---
apiVersion: kueue.x-k8s.io/v1beta2
kind: ClusterQueue
metadata:
  name: team-b
  annotations:
    fleet.lucy.sh/backfill: "true"
spec:
  cohortName: gpus
  namespaceSelector:
    matchLabels: {kubernetes.io/metadata.name: team-b}
  queueingStrategy: StrictFIFO
  preemption:
    withinClusterQueue: LowerPriority
    reclaimWithinCohort: Any
  resourceGroups:
  - coveredResources: [nvidia.com/gpu]
    flavors:
    - name: reserved
      resources:
      - {name: nvidia.com/gpu, nominalQuota: 16}
---
apiVersion: kueue.x-k8s.io/v1beta2
kind: LocalQueue
metadata:
  namespace: team-b
  name: gpus
spec:
  clusterQueue: team-b
---
apiVersion: v1
kind: Namespace
metadata:
  name: team-c
---
apiVersion: kueue.x-k8s.io/v1beta2
kind: ClusterQueue
metadata:
  name: team-c
  annotations:
    fleet.lucy.sh/backfill: "true"
spec:
  cohortName: gpus
  namespaceSelector:
    matchLabels: {kubernetes.io/metadata.name: team-c}
  queueingStrategy: StrictFIFO
  preemption:
    withinClusterQueue: LowerPriority
    reclaimWithinCohort: Any
  resourceGroups:
  - coveredResources: [nvidia.com/gpu]
    flavors:
    - name: reserved
      resources:
      - {name: nvidia.com/gpu, nominalQuota: 16}
---
apiVersion: kueue.x-k8s.io/v1beta2
kind: LocalQueue
metadata:
  namespace: team-c
  name: gpus
spec:
  clusterQueue: team-c
