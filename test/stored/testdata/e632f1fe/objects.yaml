apiVersion: fleet.lucy.sh/v1alpha1
kind: CapacityRequest
metadata: {name: every-field}
spec:
  resources: {requests: {cpu: 1500m, memory: 900Gi, nvidia.com/gpu: "8"}}
  priority: 1000
  requirements: [{key: accelerator, operator: In, values: [h100]}]
  alternatives: [{requirements: [{key: generation, operator: Gt, values: ["4"]}]}]
  tolerations: [{key: team, operator: Equal, value: research, effect: NoExecute, tolerationSeconds: 30}]
  antiAffinity: [{topologyKey: kubernetes.io/hostname, set: trainers}]
  group: {name: training/trainer, minCount: 2, topologyKey: topology.kubernetes.io/rack}
  topologySpread:
  - {topologyKey: topology.kubernetes.io/zone, maxSkew: 1, minDomains: 2, whenUnsatisfiable: DoNotSchedule, honorTaints: true,
    ignoreAffinity: true, set: trainers}
  preferences: [{requirements: [{key: spot, operator: Exists}]}]
  joins: [{topologyKey: topology.kubernetes.io/zone, set: caches}]
  avoids: [{topologyKey: kubernetes.io/hostname, set: databases}]
  exclusions: [{offerings: [gpu-h100-spot], requirements: [{key: topology.kubernetes.io/zone, operator: In, values: [a]}]}]
  devices:
    claims: '[{"requests":[{"name":"gpu","exactly":{"deviceClassName":"gpu.nvidia.com","count":8,"capacity":{"requests":{"memory":"40Gi"}}}}]}]'
    counts: {nvidia.com/gpu: 8}
    selective: true
status: {phase: Acknowledged}
---
apiVersion: fleet.lucy.sh/v1alpha1
kind: CapacityRequest
metadata: {name: refused}
spec:
  resources: {requests: {cpu: "1"}}
status:
  phase: Pending
  conditions:
  - type: Accepted
    status: "False"
    reason: DuplicateClusterID
    message: another cluster has the id east
    observedGeneration: 1
    lastTransitionTime: "2026-04-14T10:30:00Z"
---
apiVersion: fleet.lucy.sh/v1alpha1
kind: AvailableCapacity
metadata: {name: every-field}
spec:
  requirements: [{key: accelerator, operator: In, values: [h100]}]
  resources: {cpu: "208", memory: 1872Gi, nvidia.com/gpu: "8"}
  optionalLabels: [accelerator]
  summarizes: 12
  availableCount: 200
  stock: Rounded
  availability: Medium
  cost: 31.22
  supportsAtomicProvisioning: true
  estimatedProvisioningTime: 5m0s
  nodeTemplate:
    labels: {accelerator: h100}
    taints: [{key: team, value: research, effect: NoSchedule}]
    devices: H4sIAAAAAAACA4uuVkopyixLLVKyUkovKNXLK8tMyUzUS87PVdJRSs4vzStRsrLQUUpJLctMTi1WsoquVspLzE2FqFaqja2NBQAmQCYRQgAAAA==
  position: {session: autoscaler-1, sequence: 9007199254740993}
  namesHash: 0123456789abcdef
status: {observedTime: "2026-04-14T10:30:00Z", terminating: 0}
---
apiVersion: fleet.lucy.sh/v1alpha1
kind: UpcomingNode
metadata: {name: every-field}
spec:
  labels: {accelerator: h100}
  resources: {cpu: "208", nvidia.com/gpu: "8"}
  taints: [{key: team, value: research, effect: NoSchedule}]
  plan: {cd2dfadcf88952aa: 2}
  position: {session: autoscaler-1, sequence: 0}
status:
  phase: Registered
  message: its Node exists
  nodeRef: {name: gpu-1}
  providerID: kwok://east/gpu-1
  provisioningStartTime: "2026-04-14T10:30:00Z"
  estimatedReadyTime: "2026-04-14T10:35:00Z"
---
apiVersion: fleet.lucy.sh/v1alpha1
kind: CapacityCheckConfig
metadata: {name: e632f1fe-every-field}
spec:
  mode: Provision
  minAvailability: Medium
  atomicProvisioning: Waive
  onStale: FailOpen
  staleAfter: 2m0s
  timeout: 3m0s
  launchTimeout: 8m0s
  collectAfter: 0s
  promiseTimeout: 4m0s
  checkPeriod: 5s
  backoffBase: 6s
  backoffMax: 7m0s
---
apiVersion: fleet.lucy.sh/v1alpha1
kind: CapacityCheckConfig
metadata: {name: e632f1fe-defaults}
spec: {}
---
apiVersion: loadbalance.k8s.io/v1alpha1
kind: VirtualNodeSlice
metadata: {name: other.a}
spec:
  watchGroup: other
  member: a
  session: s1
  claim: c1
  epoch: 7
  owned: 0-4,7
  incoming: [{virtualNodes: 8-9, epoch: 7}]
  draining: [{virtualNodes: "5", epoch: 6}]
  grants: [{virtualNodes: "7", epoch: 5, known: {versions: {pods: "41", jobs.batch/team: "43"}}}]
  counts: {owned: 6, incoming: 2, draining: 1}
status:
  session: s1
  epoch: 7
  settled: 5
  leaving: true
  warm: [{virtualNodes: 8-9, epoch: 7}]
  released: [{virtualNodes: "5", epoch: 6, known: {versions: {pods: "42"}}}]
  unfiltered: [pods, jobs.batch/team]
  address: "a:9443"
---
apiVersion: loadbalance.k8s.io/v1alpha1
kind: WatchGroup
metadata: {name: default}
spec:
  resources: [{group: batch, resource: jobs}]
status:
  transferableResources: [jobs.batch]
---
apiVersion: loadbalance.k8s.io/v1alpha1
kind: WatchGroup
metadata: {name: annotated}
spec:
  resources:
  - {group: batch, resource: cronjobs, optIn: Annotated}
  - {resource: persistentvolumeclaims, optIn: Owned}
  namespaces: [e632f1fe, team]
  virtualNodes: 64
  hash: CRC32
  assignment: ConsistentHash
  handoff: Eventual
  lease: {leaseDuration: 30s, renewDeadline: 20s, retryPeriod: 3s, requestTimeout: 4s}
  newcomerGrace: 5s
  returnGrace: 6s
---
apiVersion: loadbalance.k8s.io/v1alpha1
kind: WatchGroup
metadata: {name: group-policy}
spec:
  optIn: Annotated
  resources: [{group: coordination.k8s.io, resource: leases}]
---
apiVersion: loadbalance.k8s.io/v1alpha1
kind: WatchGroup
metadata: {name: keys}
spec:
  virtualNodes: 1000
---
apiVersion: loadbalance.k8s.io/v1alpha1
kind: WatchGroup
metadata: {name: ranges}
spec:
  selector: ShardRange
  shardKey: Namespace
  resources: [{resource: limitranges}]
---
apiVersion: state.drover.sh/v1alpha1
kind: StateObject
metadata: {name: every-field}
version: 1
data: H4sIAAAAAAACA6tWKkstKs7Mz1OyMtRRSs4pLS5JLVKyUkpNLC5RqgUAlOc+4h4AAAA=
