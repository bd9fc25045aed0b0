# The section provider.kwok of the autoscaler's configuration, for kwok.enabled.
offeringsFile: /etc/drover-offerings/offerings.yaml
clusters:
# Without a kubeconfig it is the autoscaler's own cluster.
- id: "cluster-1"
launchLatency: 5s
registerLatency: 5s
