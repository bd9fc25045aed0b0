apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings: # none may be larger than your machine
- {name: small, allocatable: {cpu: "1", memory: 1Gi}, cost: 0.1, provisioningTime: 30s, domains: [{name: local, stock: 4}]}
- {name: large, allocatable: {cpu: "2", memory: 2Gi}, cost: 0.18, provisioningTime: 30s, domains: [{name: local, stock: 2}]}
