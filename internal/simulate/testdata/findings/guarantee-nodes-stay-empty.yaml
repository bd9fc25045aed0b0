# property: guarantee
# finding: EMPTY
seed: 4
until: 35m
offerings:
- {name: m8, instanceType: m8, cost: 0.3840, allocatable: {cpu: 7920m, memory: 28800Mi, pods: '58'}, labels: {capacity-type: on-demand}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: c16, instanceType: c16, cost: 0.6800, allocatable: {cpu: 15920m, memory: 28800Mi, pods: '58'}, labels: {capacity-type: on-demand}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: c4, instanceType: c4, cost: 0.1700, allocatable: {cpu: 3920m, memory: 7200Mi, pods: '58'}, labels: {capacity-type: on-demand}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, instanceType: m16, cost: 0.7680, allocatable: {cpu: 15920m, memory: 57600Mi, pods: '58'}, labels: {capacity-type: on-demand}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
nodes:
- {offering: '', launch: 30s, register: 20s}
- {offering: m8, launch: 30s, register: 20s, rejects: {app: s9}}
clusters:
- id: c
  scheduler: drover
  pods: {start: 20s, stop: 30s}
  objects:
  - {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk.example.com, volumeBindingMode: WaitForFirstConsumer}
  - {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent, namespace: kube-system}, spec: {selector: {matchLabels: {app: agent}}, template: {metadata: {labels: {app: agent}}, spec: {tolerations: [{operator: Exists}], containers: [{name: c, resources: {requests: {cpu: 100m, memory: 200Mi}}}]}}}}
  - {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: cache, namespace: kube-system}, spec: {selector: {matchLabels: {app: cache}}, template: {metadata: {labels: {app: cache}}, spec: {nodeSelector: {node.kubernetes.io/instance-type: m8}, containers: [{name: c, resources: {requests: {cpu: 100m, memory: 200Mi}}}]}}}}
  - {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: s0, namespace: shop}, spec: {maxUnavailable: 1, selector: {matchLabels: {app: s0}}}}
  - {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: s1, namespace: shop}, spec: {maxUnavailable: 1, selector: {matchLabels: {app: s1}}}}
  - {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: s9, namespace: default}, spec: {maxUnavailable: 1, selector: {matchLabels: {app: s9}}}}
events:
- {at: 0s, cluster: c, create: {name: s0, namespace: shop, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: s0, team: green}}, spec: {topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: s0}}, nodeAffinityPolicy: Ignore}, {topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: s0}}}], affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: cache}}, namespaceSelector: {}}]}}, containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1Gi}}}]}}}}
- {at: 128s, cluster: c, scale: {name: s0, replicas: 5}}
- {at: 502s, cluster: c, rollout: {name: s0}}
- {at: 240s, cluster: c, create: {name: s1, namespace: shop, kind: Deployment, replicas: 12, template: {metadata: {labels: {app: s1, team: red}}, spec: {affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {team: red}}}]}}, containers: [{name: c, resources: {requests: {cpu: 250m, memory: 512Mi}}}]}}}}
- {at: 480s, cluster: c, delete: {name: s1}}
- {at: 60s, cluster: c, create: {name: s2, namespace: data, kind: Deployment, replicas: 6, template: {metadata: {labels: {app: s2, team: red}}, spec: {containers: [{name: c, resources: {requests: {cpu: 250m, memory: 512Mi}}}]}}}}
- {at: 180s, cluster: c, scale: {name: s2, replicas: 16}}
- {at: 300s, cluster: c, scale: {name: s2, replicas: 17}}
- {at: 439s, cluster: c, scale: {name: s2, replicas: 9}}
- {at: 42s, cluster: c, create: {name: s3, namespace: shop, kind: Deployment, replicas: 3, template: {metadata: {labels: {app: s3, team: blue}}, spec: {containers: [{name: c, ports: [{containerPort: 80, hostPort: 80}], resources: {requests: {cpu: 500m, memory: 1Gi}}}]}}}}
- {at: 315s, cluster: c, scale: {name: s3, replicas: 3}}
- {at: 660s, cluster: c, scale: {name: s3, replicas: 4}}
- {at: 240s, cluster: c, create: {name: s4, namespace: default, kind: Deployment, replicas: 1, template: {metadata: {labels: {app: s4, team: blue}}, spec: {affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s4}}, matchLabelKeys: [pod-template-hash]}]}}, containers: [{name: c, resources: {requests: {cpu: '1', memory: 2Gi}}}]}}}}
- {at: 548s, cluster: c, scale: {name: s4, replicas: 2}}
- {at: 0s, cluster: c, create: {name: s5, namespace: default, kind: Deployment, replicas: 7, template: {metadata: {labels: {app: s5, team: blue}}, spec: {affinity: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 50, preference: {matchExpressions: [{key: capacity-type, operator: In, values: [on-demand]}]}}]}}, containers: [{name: c, resources: {requests: {cpu: '3', memory: 2Gi}}}]}}}}
- {at: 387s, cluster: c, delete: {name: s5}}
- {at: 180s, cluster: c, create: {name: s6, namespace: default, kind: Deployment, replicas: 1, template: {metadata: {labels: {app: s6, team: blue}}, spec: {topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {team: blue}}, nodeTaintsPolicy: Honor}], affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s6}}}}]}, podAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s0}}, namespaces: [shop]}}]}}, containers: [{name: c, ports: [{containerPort: 80, hostPort: 80}], resources: {requests: {cpu: '2', memory: 4Gi}}}]}}}}
- {at: 482s, cluster: c, rollout: {name: s6}}
- {at: 780s, cluster: c, rollout: {name: s6}}
- {at: 0s, cluster: c, create: {name: s7, namespace: data, kind: StatefulSet, replicas: 4, podManagementPolicy: Parallel, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {metadata: {labels: {app: s7, team: red}}, spec: {topologySpreadConstraints: [{topologyKey: capacity-type, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: s7}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s7}}, matchLabelKeys: [controller-revision-hash]}]}}, volumes: [{name: scratch, ephemeral: {volumeClaimTemplate: {spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}}}], containers: [{name: c, resources: {requests: {cpu: '1', memory: 2Gi}}}]}}}}
- {at: 240s, cluster: c, scale: {name: s7, replicas: 2}}
- {at: 0s, cluster: c, create: {name: s8, namespace: default, kind: Deployment, replicas: 3, template: {metadata: {labels: {app: s8, team: green}}, spec: {topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: s8}}, matchLabelKeys: [pod-template-hash], nodeAffinityPolicy: Ignore}], containers: [{name: c, resources: {requests: {cpu: 250m, memory: 512Mi}}}]}}}}
- {at: 388s, cluster: c, scale: {name: s8, replicas: 2}}
- {at: 461s, cluster: c, scale: {name: s8, replicas: 3}}
- {at: 858s, cluster: c, scale: {name: s8, replicas: 4}}
- {at: 0s, cluster: c, create: {name: s9, namespace: default, kind: Deployment, replicas: 9, template: {metadata: {labels: {app: s9, team: red}}, spec: {topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: s9}}}, {topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: s9}}}], containers: [{name: c, resources: {requests: {cpu: 500m, memory: 4Gi}}}]}}}}
- {at: 76s, cluster: c, scale: {name: s9, replicas: 11}}
