# The replicas of the autoscaler divide the clusters among them. The group has no resources: the hash key is a cluster's id.
apiVersion: loadbalance.k8s.io/v1alpha1
kind: WatchGroup
metadata:
  name: autoscalers
spec:
  newcomerGrace: 0s
  lease: {leaseDuration: 8s, renewDeadline: 5s, retryPeriod: 500ms, requestTimeout: 2500ms}
