# Machines of the cheapest zone never join. After the first missed deadline, the pods get nodes in another zone.
# expect: pending == 0
until: 12h
offerings:
- name: m-a
  allocatable: {cpu: '8', memory: 32Gi}
  cost: 0.38
  domains:
  - {name: zone-a, stock: 100}
- name: n-a
  allocatable: {cpu: '8', memory: 32Gi}
  cost: 0.385
  domains:
  - {name: zone-a, stock: 100}
- name: m
  allocatable: {cpu: '8', memory: 32Gi}
  cost: 0.4
  domains:
  - {name: zone-b, stock: 100}
  - {name: zone-c, stock: 100}
- name: r
  allocatable: {cpu: '8', memory: 32Gi}
  cost: 0.405
  domains:
  - {name: zone-b, stock: 100}
  - {name: zone-c, stock: 100}
nodes:
- {offering: '', launch: 10s, register: 50s}
- {offering: '', domain: zone-a, launch: 10s, register: 100h}
clusters:
- {id: a}
events:
- cluster: a
  create:
    name: web
    replicas: 12
    template:
      metadata:
        labels: {app: web}
      spec:
        containers:
        - name: c
          resources:
            requests: {cpu: '2'}
