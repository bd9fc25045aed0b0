# property: devices
# finding: WAITS
seed: 447
until: 35m
offerings:
- {name: m4, instanceType: m4, cost: 0.1920, allocatable: {cpu: 3920m, memory: 14400Mi, pods: '58'}, labels: {capacity-type: on-demand}, domains: [{name: a, stock: 200}, {name: b, stock: 200}]}
- {name: c16, instanceType: c16, cost: 0.6800, allocatable: {cpu: 15920m, memory: 28800Mi, pods: '58'}, labels: {capacity-type: on-demand}, domains: [{name: a, stock: 200}, {name: b, stock: 200}]}
- {name: m16, instanceType: m16, cost: 0.7680, allocatable: {cpu: 15920m, memory: 57600Mi, pods: '58'}, labels: {capacity-type: on-demand}, domains: [{name: a, stock: 200}, {name: b, stock: 200}]}
- {name: c4, instanceType: c4, cost: 0.1700, allocatable: {cpu: 3920m, memory: 7200Mi, pods: '58'}, labels: {capacity-type: on-demand}, domains: [{name: a, stock: 200}, {name: b, stock: 200}]}
- {name: shared, cost: 8, allocatable: {cpu: '16', memory: 64Gi, pods: '58', }, labels: {capacity-type: on-demand}, domains: [{name: a, stock: 200}, {name: b, stock: 200}], devices: [{driver: gpu.nvidia.com, count: 2, devices: [{name: gpu, attributes: {type: {string: gpu}, productName: {string: H100}}, allowMultipleAllocations: true, capacity: {memory: {value: 80Gi}}}]}]}
- {name: mixed, cost: 9, allocatable: {cpu: '16', memory: 64Gi, pods: '58', }, labels: {capacity-type: on-demand}, domains: [{name: a, stock: 200}, {name: b, stock: 200}], devices: [{driver: gpu.nvidia.com, count: 2, devices: [{name: gpu, attributes: {type: {string: gpu}, productName: {string: H100}}, }]}, {driver: gpu.nvidia.com, count: 2, devices: [{name: gpu, attributes: {type: {string: gpu}, productName: {string: T4}}, }]}]}
- {name: t4x4, cost: 3.9, allocatable: {cpu: '16', memory: 64Gi, pods: '58', }, labels: {capacity-type: on-demand}, domains: [{name: a, stock: 200}, {name: b, stock: 200}], devices: [{driver: gpu.nvidia.com, count: 4, devices: [{name: gpu, attributes: {type: {string: gpu}, productName: {string: T4}}, }]}]}
- {name: h100x4, cost: 14, allocatable: {cpu: '16', memory: 64Gi, pods: '58', }, labels: {capacity-type: on-demand}, domains: [{name: a, stock: 200}, {name: b, stock: 200}], devices: [{driver: gpu.nvidia.com, count: 4, devices: [{name: gpu, attributes: {type: {string: gpu}, productName: {string: H100}}, }]}, {driver: compute-domain.nvidia.com, devices: [{name: channel-0}]}]}
nodes:
- {offering: '', launch: 30s, register: 20s}
- {offering: shared, launch: 30s, register: 20s, usable: 45s, devices: []}
- {offering: mixed, launch: 30s, register: 20s, usable: 0s, devices: []}
- {offering: t4x4, launch: 30s, register: 20s, usable: 45s, devices: []}
- {offering: h100x4, launch: 30s, register: 20s, usable: 10s, devices: []}
clusters:
- id: c
  scheduler: stock
  nominations: false
  pods: {start: 20s, stop: 30s}
  staticNodes:
  - {count: 1, allocatable: {cpu: '4', memory: 16Gi}, labels: {topology.kubernetes.io/zone: a, node.kubernetes.io/instance-type: own, capacity-type: on-demand}}
  - {count: 1, allocatable: {cpu: '4', memory: 16Gi}, labels: {topology.kubernetes.io/zone: a, node.kubernetes.io/instance-type: own, capacity-type: on-demand}, taints: [{key: system, effect: NoSchedule}]}
  objects:
  - {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: disk}, provisioner: disk.example.com, volumeBindingMode: WaitForFirstConsumer}
  - {apiVersion: resource.k8s.io/v1, kind: DeviceClass, metadata: {name: gpu.nvidia.com}, spec: {extendedResourceName: nvidia.com/gpu,
     selectors: [{cel: {expression: 'device.driver == "gpu.nvidia.com" && device.attributes["gpu.nvidia.com"].type == "gpu"'}}]}}
  - {apiVersion: resource.k8s.io/v1, kind: DeviceClass, metadata: {name: mig.nvidia.com}, spec: {
     selectors: [&mig {cel: {expression: 'device.driver == "gpu.nvidia.com" && device.attributes["gpu.nvidia.com"].type == "mig"'}}]}}
  - {apiVersion: resource.k8s.io/v1, kind: DeviceClass, metadata: {name: h100}, spec: {selectors: [
     {cel: {expression: 'device.driver == "gpu.nvidia.com" && device.attributes["gpu.nvidia.com"].type == "gpu"'}}, {cel: {expression: 'device.attributes["gpu.nvidia.com"].productName == "H100"'}}]}}
  - {apiVersion: resource.k8s.io/v1, kind: DeviceClass, metadata: {name: mig-1g}, spec: {selectors: [*mig, {cel: {expression: 'device.attributes["gpu.nvidia.com"].profile == "1g.10gb"'}}]}}
  - {apiVersion: resource.k8s.io/v1, kind: DeviceClass, metadata: {name: mig-3g}, spec: {selectors: [*mig,
     {cel: {expression: 'device.attributes["gpu.nvidia.com"].profile == "3g.40gb"'}}]}}
  - {apiVersion: resource.k8s.io/v1, kind: DeviceClass, metadata: {name: channel}, spec: {
     selectors: [{cel: {expression: 'device.driver == "compute-domain.nvidia.com"'}}]}}
  - {apiVersion: resource.k8s.io/v1, kind: ResourceClaimTemplate, metadata: {name: s1, namespace: default}, spec: {spec: {devices: {requests: [{name: a, exactly: {deviceClassName: gpu.nvidia.com, capacity: {requests: {memory: 10Gi}}}}]}}}}
  - {apiVersion: resource.k8s.io/v1, kind: ResourceClaimTemplate, metadata: {name: s2, namespace: shop}, spec: {spec: {devices: {requests: [{name: a, exactly: {deviceClassName: gpu.nvidia.com, selectors: [{cel: {expression: 'device.attributes["gpu.nvidia.com"].productName == "H100"'}}]}}]}}}}
  - {apiVersion: resource.k8s.io/v1, kind: ResourceClaimTemplate, metadata: {name: s4, namespace: default}, spec: {spec: {devices: {requests: [{name: a, exactly: {deviceClassName: gpu.nvidia.com}}]}}}}
  - {apiVersion: resource.k8s.io/v1, kind: ResourceClaimTemplate, metadata: {name: s7, namespace: shop}, spec: {spec: {devices: {requests: [{name: a, exactly: {deviceClassName: gpu.nvidia.com, count: 3}}]}}}}
  - {apiVersion: resource.k8s.io/v1, kind: ResourceClaimTemplate, metadata: {name: s8, namespace: default}, spec: {spec: {devices: {requests: [{name: a, exactly: {deviceClassName: h100}}]}}}}
  - {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent, namespace: kube-system}, spec: {selector: {matchLabels: {app: agent}}, template: {metadata: {labels: {app: agent}}, spec: {tolerations: [{operator: Exists}], containers: [{name: c, resources: {requests: {cpu: 100m, memory: 200Mi}}}]}}}}
  - {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: s1, namespace: default}, spec: {maxUnavailable: 1, selector: {matchLabels: {app: s1}}}}
  - {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: s3, namespace: shop}, spec: {maxUnavailable: 1, selector: {matchLabels: {app: s3}}}}
  - {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: s6, namespace: shop}, spec: {maxUnavailable: 1, selector: {matchLabels: {app: s6}}}}
events:
- {at: 0s, cluster: c, create: {name: s0, namespace: default, kind: Deployment, replicas: 2, template: {metadata: {labels: {app: s0, team: green}}, spec: {affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s1}}}]}}, containers: [{name: c, resources: {requests: {cpu: '2', memory: 4Gi}}}]}}}}
- {at: 0s, cluster: c, create: {name: s1, namespace: default, kind: Deployment, replicas: 10, template: {metadata: {labels: {app: s1, team: green}}, spec: {topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: s1}}}], affinity: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 50, preference: {matchExpressions: [{key: topology.kubernetes.io/zone, operator: In, values: [a]}]}}]}}, resourceClaims: [{name: d, resourceClaimTemplateName: s1}], containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1Gi}}}]}}}}
- {at: 116s, cluster: c, scale: {name: s1, replicas: 4}}
- {at: 0s, cluster: c, create: {name: s2, namespace: shop, kind: Deployment, replicas: 2, template: {metadata: {labels: {app: s2, team: green}}, spec: {topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 2, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: s2}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s2}}}]}, podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s1}}, namespaces: [default]}]}}, resourceClaims: [{name: d, resourceClaimTemplateName: s2}], containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1Gi}}}]}}}}
- {at: 205s, cluster: c, rollout: {name: s2}}
- {at: 0s, cluster: c, create: {name: s3, namespace: shop, kind: Deployment, replicas: 3, template: {metadata: {labels: {app: s3, team: green}}, spec: {topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 2, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: s3}}}], containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1Gi}}}]}}}}
- {at: 67s, cluster: c, scale: {name: s3, replicas: 9}}
- {at: 180s, cluster: c, delete: {name: s3}}
- {at: 180s, cluster: c, create: {name: s4, namespace: default, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: s4, team: green}}, spec: {affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s4}}}]}, nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: node.kubernetes.io/instance-type, operator: In, values: [m4, c16]}]}]}}}, resourceClaims: [{name: d, resourceClaimTemplateName: s4}], containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1Gi}}}]}}}}
- {at: 420s, cluster: c, scale: {name: s4, replicas: 5}}
- {at: 0s, cluster: c, create: {name: s5, namespace: default, kind: StatefulSet, replicas: 3, podManagementPolicy: Parallel, template: {metadata: {labels: {app: s5, team: red}}, spec: {topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: s5}}, matchLabelKeys: [controller-revision-hash], nodeTaintsPolicy: Honor}], affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: capacity-type, operator: In, values: [on-demand]}]}]}}}, containers: [{name: c, resources: {requests: {cpu: 500m, memory: 4Gi}}}]}}}}
- {at: 180s, cluster: c, scale: {name: s5, replicas: 4}}
- {at: 300s, cluster: c, scale: {name: s5, replicas: 7}}
- {at: 0s, cluster: c, create: {name: s6, namespace: shop, kind: Deployment, replicas: 1, template: {metadata: {labels: {app: s6, team: blue}}, spec: {affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: capacity-type, operator: In, values: [on-demand]}]}]}}}, containers: [{name: c, resources: {requests: {cpu: 500m, memory: 4Gi}}}]}}}}
- {at: 240s, cluster: c, rollout: {name: s6}}
- {at: 0s, cluster: c, create: {name: s7, namespace: shop, kind: Deployment, replicas: 3, template: {metadata: {labels: {app: s7, team: blue}}, spec: {topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 2, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: s7}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s7}}}, {topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s7}}}]}}, resourceClaims: [{name: d, resourceClaimTemplateName: s7}], containers: [{name: c, resources: {requests: {cpu: 500m, memory: 4Gi}}}]}}}}
- {at: 0s, cluster: c, create: {name: s8, namespace: default, kind: Deployment, replicas: 6, template: {metadata: {labels: {app: s8, team: red}}, spec: {topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: s8}}}, {topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: s8}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s5}}}]}}, resourceClaims: [{name: d, resourceClaimTemplateName: s8}], containers: [{name: c, resources: {requests: {cpu: 500m, memory: 4Gi}}}]}}}}
- {at: 372s, cluster: c, scale: {name: s8, replicas: 6}}
- {at: 660s, cluster: c, scale: {name: s8, replicas: 1}}
- {at: 300s, cluster: c, create: {name: s9, namespace: default, kind: Deployment, replicas: 2, template: {metadata: {labels: {app: s9, team: red}}, spec: {topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: s9}}, minDomains: 3, matchLabelKeys: [pod-template-hash]}], affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: agent}}, namespaceSelector: {}}]}}, containers: [{name: c, resources: {requests: {cpu: '1', memory: 2Gi}}}]}}}}
