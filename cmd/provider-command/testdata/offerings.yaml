apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings: # only the scripts know that there are three hosts
- {name: small, allocatable: {cpu: "1"}, cost: 1, stockUnknown: true, domains: [{name: a}]}
