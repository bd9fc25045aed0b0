# A service shrinks from 300 pods to 4, with kube-scheduler. Its last pods must not keep a node of 32 cores.
# expect: pending == 0
# expect: costPerHour <= 0.37
# expect: evictions <= 60
seed: 6
until: 6h
offerings:
- name: m-large
  instanceType: m-large
  allocatable: {cpu: "2", memory: 8Gi, pods: "110"}
  cost: 0.1
  domains: [{name: a, labels: {topology.kubernetes.io/zone: a}, stock: 1000}, {name: b, labels: {topology.kubernetes.io/zone: b}, stock: 1000}, {name: c, labels: {topology.kubernetes.io/zone: c}, stock: 1000}]
- name: m-xlarge
  instanceType: m-xlarge
  allocatable: {cpu: "4", memory: 16Gi, pods: "110"}
  cost: 0.2
  domains: [{name: a, labels: {topology.kubernetes.io/zone: a}, stock: 1000}, {name: b, labels: {topology.kubernetes.io/zone: b}, stock: 1000}, {name: c, labels: {topology.kubernetes.io/zone: c}, stock: 1000}]
- name: m-4xlarge
  instanceType: m-4xlarge
  allocatable: {cpu: "16", memory: 64Gi, pods: "110"}
  cost: 0.8
  domains: [{name: a, labels: {topology.kubernetes.io/zone: a}, stock: 1000}, {name: b, labels: {topology.kubernetes.io/zone: b}, stock: 1000}, {name: c, labels: {topology.kubernetes.io/zone: c}, stock: 1000}]
- name: m-8xlarge
  instanceType: m-8xlarge
  allocatable: {cpu: "32", memory: 128Gi, pods: "110"}
  cost: 1.6
  domains: [{name: a, labels: {topology.kubernetes.io/zone: a}, stock: 1000}, {name: b, labels: {topology.kubernetes.io/zone: b}, stock: 1000}, {name: c, labels: {topology.kubernetes.io/zone: c}, stock: 1000}]
clusters: [{id: a, scheduler: stock}]
events:
- {at: 0s, cluster: a, create: {name: web, replicas: 300, template: {metadata: {labels: {app: x}}, spec: {containers: [{name: c, image: i, resources: {requests: {cpu: "1", memory: 3Gi}, limits: {memory: 3Gi}}}]}}}}
- {at: 1h, cluster: a, scale: {name: web, replicas: 4}}
