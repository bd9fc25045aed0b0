# With kube-scheduler, 40 services with a zone spread share a few nodes.
# expect: pending == 0
# expect: costPerHour <= 6.3
# expect: launches <= 30
# expect: excessEvictions == 0
# expect: nodesKilled == 0
seed: 1
until: 12h
offerings:
- name: m6a-large
  allocatable: {cpu: 1930m, memory: 6903Mi, pods: '29'}
  cost: 0.0864
  domains: &id001
  - {name: a, stock: 1000}
  - {name: b, stock: 1000}
  - {name: c, stock: 1000}
- name: m6a-xlarge
  allocatable: {cpu: 3920m, memory: 14162Mi, pods: '58'}
  cost: 0.1728
  domains: *id001
- name: m6a-2xlarge
  allocatable: {cpu: 7910m, memory: 29317Mi, pods: '58'}
  cost: 0.3456
  domains: *id001
- name: m6a-4xlarge
  allocatable: {cpu: 15890m, memory: 57691Mi, pods: '234'}
  cost: 0.6912
  domains: *id001
- name: m6a-8xlarge
  allocatable: {cpu: 31850m, memory: 118312Mi, pods: '234'}
  cost: 1.3824
  domains: *id001
- name: m6a-16xlarge
  allocatable: {cpu: 63770m, memory: 234021Mi, pods: '737'}
  cost: 2.7648
  domains: *id001
nodes:
- {offering: '', launch: 30s, register: 20s}
clusters:
- id: prod
  scheduler: stock
  pods: {start: 20s, stop: 10s}
  objects:
  - apiVersion: apps/v1
    kind: DaemonSet
    metadata: {name: agents}
    spec:
      selector:
        matchLabels: {app: agents}
      template:
        metadata:
          labels: {app: agents}
        spec:
          containers:
          - name: c
            resources:
              requests: {cpu: 300m, memory: 600Mi}
events:
- {at: 0s, cluster: prod, create: {name: s0, replicas: 3, template: {metadata: {labels: {app: s0}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s0}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s1, replicas: 3, template: {metadata: {labels: {app: s1}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s1}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s2, replicas: 3, template: {metadata: {labels: {app: s2}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s2}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s3, replicas: 3, template: {metadata: {labels: {app: s3}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s3}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s4, replicas: 3, template: {metadata: {labels: {app: s4}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s4}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s5, replicas: 3, template: {metadata: {labels: {app: s5}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s5}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s6, replicas: 3, template: {metadata: {labels: {app: s6}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s6}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s7, replicas: 3, template: {metadata: {labels: {app: s7}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s7}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s8, replicas: 3, template: {metadata: {labels: {app: s8}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s8}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s9, replicas: 3, template: {metadata: {labels: {app: s9}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s9}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s10, replicas: 3, template: {metadata: {labels: {app: s10}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s10}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s11, replicas: 3, template: {metadata: {labels: {app: s11}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s11}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s12, replicas: 3, template: {metadata: {labels: {app: s12}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s12}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s13, replicas: 3, template: {metadata: {labels: {app: s13}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s13}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s14, replicas: 3, template: {metadata: {labels: {app: s14}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s14}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s15, replicas: 3, template: {metadata: {labels: {app: s15}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s15}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s16, replicas: 3, template: {metadata: {labels: {app: s16}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s16}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s17, replicas: 3, template: {metadata: {labels: {app: s17}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s17}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s18, replicas: 3, template: {metadata: {labels: {app: s18}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s18}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s19, replicas: 3, template: {metadata: {labels: {app: s19}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s19}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s20, replicas: 3, template: {metadata: {labels: {app: s20}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s20}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s21, replicas: 3, template: {metadata: {labels: {app: s21}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s21}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s22, replicas: 3, template: {metadata: {labels: {app: s22}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s22}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s23, replicas: 3, template: {metadata: {labels: {app: s23}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s23}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s24, replicas: 3, template: {metadata: {labels: {app: s24}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s24}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s25, replicas: 3, template: {metadata: {labels: {app: s25}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s25}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s26, replicas: 3, template: {metadata: {labels: {app: s26}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s26}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s27, replicas: 3, template: {metadata: {labels: {app: s27}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s27}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s28, replicas: 3, template: {metadata: {labels: {app: s28}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s28}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s29, replicas: 3, template: {metadata: {labels: {app: s29}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s29}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s30, replicas: 3, template: {metadata: {labels: {app: s30}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s30}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s31, replicas: 3, template: {metadata: {labels: {app: s31}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s31}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s32, replicas: 3, template: {metadata: {labels: {app: s32}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s32}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s33, replicas: 3, template: {metadata: {labels: {app: s33}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s33}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s34, replicas: 3, template: {metadata: {labels: {app: s34}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s34}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s35, replicas: 3, template: {metadata: {labels: {app: s35}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s35}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s36, replicas: 3, template: {metadata: {labels: {app: s36}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s36}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s37, replicas: 3, template: {metadata: {labels: {app: s37}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s37}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s38, replicas: 3, template: {metadata: {labels: {app: s38}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s38}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
- {at: 0s, cluster: prod, create: {name: s39, replicas: 3, template: {metadata: {labels: {app: s39}}, spec: {containers: [{name: c, resources: {requests: {cpu: 1000m, memory: 2000Mi}}}], topologySpreadConstraints: [{topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: s39}}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]}}}}
