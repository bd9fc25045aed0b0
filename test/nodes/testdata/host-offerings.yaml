apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings:
- {name: server, allocatable: {cpu: "1", memory: 1Gi}, cost: 1, domains: [{name: local, stock: 1}]}
