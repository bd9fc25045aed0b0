# A small DaemonSet is installed while Jobs of ten hours fill their nodes. They finish first.
# expect: evictionsOfJobs == 0
# expect: pending == 0
until: 12h
offerings:
- name: m-8
  allocatable: {cpu: '8', memory: 32Gi}
  cost: 0.4
  domains:
  - {name: zone-a, stock: 100}
  - {name: zone-b, stock: 100}
  - {name: zone-c, stock: 100}
- name: m-16
  allocatable: {cpu: '16', memory: 64Gi}
  cost: 0.8
  domains:
  - {name: zone-a, stock: 100}
  - {name: zone-b, stock: 100}
  - {name: zone-c, stock: 100}
clusters:
- {id: a}
events:
- cluster: a
  create:
    name: train
    kind: Job
    duration: 10h
    replicas: 20
    template:
      metadata:
        labels: {app: train}
      spec:
        containers:
        - name: c
          resources:
            requests: {cpu: 3980m}
- at: 9h
  cluster: a
  apply:
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: agent}
    spec:
      selector:
        matchLabels: {app: agent}
      template:
        metadata:
          labels: {app: agent}
        spec:
          containers:
          - name: c
            resources:
              requests: {cpu: 100m}
