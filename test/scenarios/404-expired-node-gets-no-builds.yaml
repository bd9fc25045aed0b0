# Protected builds of two hours overlap. The expired node gets no further ones, and goes when it is empty.
# expect: pending == 0
# expect: oldestNodeSeconds <= 43200
# expect: launches <= 3
# expect: evictions == 0
seed: 1
until: 23h
policy:
  replacement: {expireAfter: 12h}
offerings:
- name: m6a-4xlarge
  allocatable: {cpu: 15890m, memory: 57691Mi, pods: '234'}
  cost: 0.6912
  domains:
  - {name: a, stock: 1000}
  - {name: b, stock: 1000}
  - {name: c, stock: 1000}
nodes:
- {offering: '', launch: 30s, register: 20s}
clusters:
- id: prod
  scheduler: drover
  pods: {start: 20s, stop: 10s}
events:
- {at: 0s, cluster: prod, create: {name: b0, replicas: 1, kind: Job, duration: 2h, template: &build {metadata: {labels: {app: build}, annotations: {karpenter.sh/do-not-disrupt: 'true'}}, spec: {containers: [{name: c, resources: {requests: {cpu: 3000m, memory: 4096Mi}}}]}}}}
- {at: 30m, cluster: prod, create: {name: b1, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 1h, cluster: prod, create: {name: b2, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 90m, cluster: prod, create: {name: b3, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 2h, cluster: prod, create: {name: b4, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 150m, cluster: prod, create: {name: b5, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 3h, cluster: prod, create: {name: b6, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 210m, cluster: prod, create: {name: b7, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 4h, cluster: prod, create: {name: b8, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 270m, cluster: prod, create: {name: b9, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 5h, cluster: prod, create: {name: b10, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 330m, cluster: prod, create: {name: b11, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 6h, cluster: prod, create: {name: b12, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 390m, cluster: prod, create: {name: b13, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 7h, cluster: prod, create: {name: b14, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 450m, cluster: prod, create: {name: b15, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 8h, cluster: prod, create: {name: b16, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 510m, cluster: prod, create: {name: b17, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 9h, cluster: prod, create: {name: b18, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 570m, cluster: prod, create: {name: b19, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 10h, cluster: prod, create: {name: b20, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 630m, cluster: prod, create: {name: b21, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 11h, cluster: prod, create: {name: b22, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 690m, cluster: prod, create: {name: b23, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 12h, cluster: prod, create: {name: b24, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 750m, cluster: prod, create: {name: b25, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 13h, cluster: prod, create: {name: b26, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 810m, cluster: prod, create: {name: b27, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 14h, cluster: prod, create: {name: b28, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 870m, cluster: prod, create: {name: b29, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 15h, cluster: prod, create: {name: b30, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 930m, cluster: prod, create: {name: b31, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 16h, cluster: prod, create: {name: b32, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 990m, cluster: prod, create: {name: b33, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 17h, cluster: prod, create: {name: b34, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 1050m, cluster: prod, create: {name: b35, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 18h, cluster: prod, create: {name: b36, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 1110m, cluster: prod, create: {name: b37, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 19h, cluster: prod, create: {name: b38, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 1170m, cluster: prod, create: {name: b39, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 20h, cluster: prod, create: {name: b40, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 1230m, cluster: prod, create: {name: b41, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 21h, cluster: prod, create: {name: b42, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 1290m, cluster: prod, create: {name: b43, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 22h, cluster: prod, create: {name: b44, replicas: 1, kind: Job, duration: 2h, template: *build}}
- {at: 1350m, cluster: prod, create: {name: b45, replicas: 1, kind: Job, duration: 2h, template: *build}}
