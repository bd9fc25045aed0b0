# property: devices
# finding: WAITS
seed: 435
until: 35m
offerings:
- {name: m8, instanceType: m8, cost: 0.3840, allocatable: {cpu: 7920m, memory: 28800Mi, pods: '58'}, labels: {capacity-type: on-demand}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: spot-m8, instanceType: m8, cost: 0.1536, allocatable: {cpu: 7920m, memory: 28800Mi, pods: '58'}, labels: {capacity-type: spot}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: c8, instanceType: c8, cost: 0.3400, allocatable: {cpu: 7920m, memory: 14400Mi, pods: '58'}, labels: {capacity-type: on-demand}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: spot-c8, instanceType: c8, cost: 0.1360, allocatable: {cpu: 7920m, memory: 14400Mi, pods: '58'}, labels: {capacity-type: spot}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: m16, instanceType: m16, cost: 0.7680, allocatable: {cpu: 15920m, memory: 57600Mi, pods: '58'}, labels: {capacity-type: on-demand}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}]}
- {name: t4x4, cost: 3.9, allocatable: {cpu: '16', memory: 64Gi, pods: '58', nvidia.com/gpu: "4"}, labels: {capacity-type: on-demand}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}], devices: []}
- {name: shared, cost: 8, allocatable: {cpu: '16', memory: 64Gi, pods: '58', nvidia.com/gpu: "2"}, labels: {capacity-type: on-demand}, domains: [{name: a, stock: 200}, {name: b, stock: 200}, {name: c, stock: 200}], devices: []}
nodes:
- {offering: '', launch: 30s, register: 20s}
- {offering: t4x4, launch: 30s, register: 20s, usable: 10s, devices: [{driver: gpu.nvidia.com, count: 4, devices: [{name: gpu, attributes: {type: {string: gpu}, productName: {string: T4}}, }]}]}
- {offering: shared, launch: 30s, register: 20s, usable: 10s, devices: [{driver: gpu.nvidia.com, count: 2, devices: [{name: gpu, attributes: {type: {string: gpu}, productName: {string: H100}}, allowMultipleAllocations: true, capacity: {memory: {value: 80Gi}}}]}]}
clusters:
- id: c
  scheduler: stock
  pods: {start: 20s, stop: 30s}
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
  - {apiVersion: resource.k8s.io/v1, kind: ResourceClaimTemplate, metadata: {name: s0, namespace: default}, spec: {spec: {devices: {requests: [{name: a, exactly: {deviceClassName: gpu.nvidia.com, capacity: {requests: {memory: 50Gi}}}}]}}}}
  - {apiVersion: resource.k8s.io/v1, kind: ResourceClaimTemplate, metadata: {name: s3, namespace: shop}, spec: {spec: {devices: {requests: [{name: a, exactly: {deviceClassName: gpu.nvidia.com}}]}}}}
  - {apiVersion: resource.k8s.io/v1, kind: ResourceClaimTemplate, metadata: {name: s5, namespace: default}, spec: {spec: {devices: {requests: [{name: a, exactly: {deviceClassName: gpu.nvidia.com, capacity: {requests: {memory: 50Gi}}}}]}}}}
  - {apiVersion: resource.k8s.io/v1, kind: ResourceClaimTemplate, metadata: {name: s10, namespace: data}, spec: {spec: {devices: {requests: [{name: a, exactly: {deviceClassName: gpu.nvidia.com, capacity: {requests: {memory: 50Gi}}}}]}}}}
  - {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent, namespace: kube-system}, spec: {selector: {matchLabels: {app: agent}}, template: {metadata: {labels: {app: agent}}, spec: {tolerations: [{operator: Exists}], containers: [{name: c, resources: {requests: {cpu: 100m, memory: 200Mi}}}]}}}}
  - {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: s4, namespace: default}, spec: {maxUnavailable: 1, selector: {matchLabels: {app: s4}}}}
events:
- {at: 0s, cluster: c, create: {name: s0, namespace: default, kind: StatefulSet, replicas: 4, template: {metadata: {labels: {app: s0, team: green}}, spec: {topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 2, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: s0}}}], affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s0}}}}]}}, resourceClaims: [{name: d, resourceClaimTemplateName: s0}], containers: [{name: c, resources: {requests: {cpu: '3', memory: 2Gi}}}]}}}}
- {at: 360s, cluster: c, rollout: {name: s0}}
- {at: 756s, cluster: c, scale: {name: s0, replicas: 2}}
- {at: 0s, cluster: c, create: {name: s1, namespace: shop, kind: Deployment, replicas: 2, template: {metadata: {labels: {app: s1, team: green}}, spec: {containers: [{name: c, resources: {requests: {cpu: '1', memory: 2Gi}}}]}}}}
- {at: 180s, cluster: c, create: {name: s2, namespace: shop, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: s2, team: blue}}, spec: {topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: s2}}, matchLabelKeys: [pod-template-hash]}, {topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: s2}}}, {topologyKey: capacity-type, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: s2}}}], affinity: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 50, preference: {matchExpressions: [{key: capacity-type, operator: In, values: [on-demand]}]}}]}}, containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1Gi}}}]}}}}
- {at: 565s, cluster: c, scale: {name: s2, replicas: 7}}
- {at: 0s, cluster: c, create: {name: s3, namespace: shop, kind: StatefulSet, replicas: 1, volumeClaimTemplates: [{metadata: {name: data}, spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {metadata: {labels: {app: s3, team: green}}, spec: {topologySpreadConstraints: [{topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: s3}}}], affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {team: green}}}]}, nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: node.kubernetes.io/instance-type, operator: In, values: [m8, c8]}]}]}}}, resourceClaims: [{name: d, resourceClaimTemplateName: s3}], containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1Gi}}}]}}}}
- {at: 180s, cluster: c, scale: {name: s3, replicas: 1}}
- {at: 433s, cluster: c, scale: {name: s3, replicas: 6}}
- {at: 660s, cluster: c, scale: {name: s3, replicas: 2}}
- {at: 0s, cluster: c, create: {name: s4, namespace: default, kind: Deployment, replicas: 1, template: {metadata: {labels: {app: s4, team: green}}, spec: {topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 2, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: s4}}, nodeTaintsPolicy: Honor}], containers: [{name: c, resources: {requests: {cpu: '2', memory: 4Gi}}}]}}}}
- {at: 88s, cluster: c, scale: {name: s4, replicas: 4}}
- {at: 240s, cluster: c, create: {name: s5, namespace: default, kind: Deployment, replicas: 4, template: {metadata: {labels: {app: s5, team: green}}, spec: {topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 2, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: s5}}}], resourceClaims: [{name: d, resourceClaimTemplateName: s5}], containers: [{name: c, resources: {requests: {cpu: '1', memory: 2Gi}}}]}}}}
- {at: 494s, cluster: c, scale: {name: s5, replicas: 6}}
- {at: 0s, cluster: c, create: {name: s6, namespace: data, kind: Deployment, replicas: 2, template: {metadata: {labels: {app: s6, team: red}}, spec: {topologySpreadConstraints: [{topologyKey: node.kubernetes.io/instance-type, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: s6}}, matchLabelKeys: [pod-template-hash]}], affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: node.kubernetes.io/instance-type, operator: In, values: [m8, c8]}]}]}}}, initContainers: [{name: i, resources: {limits: {nvidia.com/gpu: '1'}}}], containers: [{name: c, resources: {requests: {cpu: '1', memory: 2Gi}}}]}}}}
- {at: 289s, cluster: c, scale: {name: s6, replicas: 7}}
- {at: 420s, cluster: c, scale: {name: s6, replicas: 1}}
- {at: 741s, cluster: c, scale: {name: s6, replicas: 2}}
- {at: 360s, cluster: c, create: {name: s7, namespace: data, kind: Deployment, replicas: 3, template: {metadata: {labels: {app: s7, team: red}}, spec: {topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: s7}}, nodeAffinityPolicy: Ignore}], containers: [{name: c, resources: {requests: {cpu: 500m, memory: 1Gi}}}]}}}}
- {at: 0s, cluster: c, create: {name: s8, namespace: data, kind: Deployment, replicas: 3, template: {metadata: {labels: {app: s8, team: green}}, spec: {topologySpreadConstraints: [{topologyKey: node.kubernetes.io/instance-type, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: s8}}}], volumes: [{name: scratch, ephemeral: {volumeClaimTemplate: {spec: {storageClassName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}}}], containers: [{name: c, resources: {requests: {cpu: '1', memory: 2Gi}}}]}}}}
- {at: 355s, cluster: c, delete: {name: s8}}
- {at: 0s, cluster: c, create: {name: s9, namespace: data, kind: Deployment, replicas: 6, template: {metadata: {labels: {app: s9, team: green}}, spec: {affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: s9}}}}]}}, containers: [{name: c, resources: {requests: {cpu: 250m, memory: 512Mi}}}]}}}}
- {at: 120s, cluster: c, scale: {name: s9, replicas: 6}}
- {at: 265s, cluster: c, scale: {name: s9, replicas: 1}}
- {at: 0s, cluster: c, create: {name: s10, namespace: data, kind: Deployment, replicas: 6, template: {metadata: {labels: {app: s10, team: blue}}, spec: {topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: s10}}}], resourceClaims: [{name: d, resourceClaimTemplateName: s10}], containers: [{name: c, resources: {requests: {cpu: '1', memory: 2Gi}}}]}}}}
- {at: 52s, cluster: c, scale: {name: s10, replicas: 16}}
- {at: 358s, cluster: c, scale: {name: s10, replicas: 1}}
