# Two protected pods have local volumes on an expired node. One of them is restarted.
# expect: pending == 0
# expect: excessEvictions == 0
# expect: nodesKilled == 0
until: 20h
policy: {replacement: {expireAfter: 12h}}
offerings:
- {name: m4, cost: 0.2, allocatable: {cpu: "4", memory: 16Gi}, domains: [{name: a, stock: 100}]}
- {name: m8, cost: 0.39, allocatable: {cpu: "8", memory: 32Gi}, domains: [{name: a, stock: 100}]}
nodes: [{offering: "", launch: 40s, register: 20s}]
clusters: [{id: c, pods: {start: 30s, stop: 30s}}]
events:
- {at: 0s, cluster: c, create: {name: first, replicas: 1, template: {metadata: {labels: {app: first}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}]}}}}
- {at: 5m, cluster: c, apply: {apiVersion: v1, kind: PersistentVolume, metadata: {name: db}, status: {phase: Bound}, spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi},
    local: {path: /data}, claimRef: {namespace: default, name: db},
    nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [m4-0000000001]}]}]}}}}}
- {at: 5m, cluster: c, apply: {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: db, namespace: default, annotations: {pv.kubernetes.io/bind-completed: "yes"}},
    status: {phase: Bound}, spec: {volumeName: db, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}}
- {at: 6m, cluster: c, create: {name: db, replicas: 1, kind: StatefulSet, template: {metadata: {labels: {app: db}, annotations: {karpenter.sh/do-not-disrupt: "true"}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}], volumes: [{name: d, persistentVolumeClaim: {claimName: db}}]}}}}
- {at: 5m, cluster: c, apply: {apiVersion: v1, kind: PersistentVolume, metadata: {name: queue}, status: {phase: Bound}, spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi},
    local: {path: /data}, claimRef: {namespace: default, name: queue},
    nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [m4-0000000001]}]}]}}}}}
- {at: 5m, cluster: c, apply: {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: queue, namespace: default, annotations: {pv.kubernetes.io/bind-completed: "yes"}},
    status: {phase: Bound}, spec: {volumeName: queue, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}}
- {at: 6m, cluster: c, create: {name: queue, replicas: 1, kind: StatefulSet, template: {metadata: {labels: {app: queue}, annotations: {karpenter.sh/do-not-disrupt: "true"}},
    spec: {containers: [{name: c, resources: {requests: {cpu: "1"}}}], volumes: [{name: d, persistentVolumeClaim: {claimName: queue}}]}}}}
- {at: 10m, cluster: c, delete: {name: first}}
- {at: 13h, cluster: c, rollout: {name: db}}
