# Pods prefer fast disks, and else medium ones. There are only two nodes with fast disks. The others get medium disks for 2% more than slow ones.
# expect: pending == 0
# expect: offerings.fast == 2
# expect: offerings.medium == 3
# expect: launches == 5
# expect: evictions == 0
seed: 1
until: 2h
offerings:
- {name: fast, labels: {disk: fast}, allocatable: {cpu: "8"}, cost: 0.52, domains: [{name: a, stock: 2}]}
- {name: medium, labels: {disk: medium}, allocatable: {cpu: "8"}, cost: 0.51, domains: [{name: a, stock: 20}]}
- {name: slow, labels: {disk: slow}, allocatable: {cpu: "8"}, cost: 0.5, domains: [{name: a, stock: 20}]}
clusters:
- id: east
events:
- cluster: east
  create:
    name: web
    replicas: 20
    template:
      spec:
        containers: [{name: web, resources: {requests: {cpu: "2"}}}]
        affinity:
          nodeAffinity:
            preferredDuringSchedulingIgnoredDuringExecution:
            - {weight: 10, preference: {matchExpressions: [{key: disk, operator: In, values: [medium]}]}}
            - {weight: 90, preference: {matchExpressions: [{key: disk, operator: In, values: [fast]}]}}
