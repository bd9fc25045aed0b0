# Volumes, a spread and a DaemonSet use the zone keys of CSI drivers and beta labels, and the pods request ephemeral storage. The offering lists
# none of these. The DaemonSet leaves room for one pod on each node.
# expect: pending == 0
# expect: launches == 6
# expect: emptyNodes == 0
# expect: actionsInLastHalf == 0
seed: 1
until: 1h
offerings:
- name: small
  allocatable: {cpu: "4", memory: 16Gi}
  cost: 0.2
  domains: [{name: a, stock: 100}, {name: b, stock: 100}]
nodes:
- {offering: "", launch: 30s, register: 20s}
clusters:
- id: east
  objects:
  - {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: ebs}, provisioner: ebs.csi.aws.com, volumeBindingMode: WaitForFirstConsumer,
     allowedTopologies: [{matchLabelExpressions: [{key: topology.ebs.csi.aws.com/zone, values: [b]}]}]}
  - {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {selector: {matchLabels: {app: agent}}, template: {metadata: {labels: {app: agent}},
     spec: {nodeSelector: {beta.kubernetes.io/os: linux}, containers: [{name: main, resources: {requests: {cpu: "1"}}}]}}}}
events:
- cluster: east
  create:
    name: db
    replicas: 2
    template:
      metadata: {labels: {app: db}}
      spec:
        containers: [{name: db, resources: {requests: {cpu: "2"}}}]
        volumes:
        - name: data
          ephemeral:
            volumeClaimTemplate:
              spec: {storageClassName: ebs, accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Gi}}}
- cluster: east
  create:
    name: web
    replicas: 4
    template:
      metadata: {labels: {app: web}}
      spec:
        containers: [{name: web, resources: {requests: {cpu: "2", ephemeral-storage: 2Gi}}}]
        topologySpreadConstraints:
        - {topologyKey: topology.gke.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}
