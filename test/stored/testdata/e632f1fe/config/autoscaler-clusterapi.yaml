apiVersion: config.drover.sh/v1alpha1
kind: AutoscalerConfiguration
tls: {insecure: true}
provider:
  clusterapi:
    kubeconfig: /config/management
    offeringsFile: /config/offerings.yaml
    clusters: [{id: east, namespace: clusters, name: east-1}, {id: west, namespace: clusters}]
