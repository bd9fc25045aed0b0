# Values for a cluster that has another autoscaler: see docs/providers.md#migrate-from-another-autoscaler. Drover launches nodes only for pods of drover-scheduler, and these
# nodes have a label and a taint that no node pool of the other autoscaler has.
manager:
  config:
    backstop: {schedulerNames: [drover-scheduler]}
    nominations: {schedulerNames: []}
autoscaler:
  offerings:
  - name: web-16
    instanceType: m6i.4xlarge
    labels: {example.com/nodes: drover}
    taints: [{key: example.com/nodes, value: drover, effect: NoSchedule}]
    allocatable: {cpu: "15", memory: 58Gi}
    cost: 0.77
    domains:
    - {name: us-east-1a, stock: 20}
    - {name: us-east-1b, stock: 20}
