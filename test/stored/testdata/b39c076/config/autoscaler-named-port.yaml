apiVersion: config.drover.sh/v1alpha1
kind: AutoscalerConfiguration
listenAddress: ":https"
tls: {insecure: true}
provider:
  kwok: {offeringsFile: /config/offerings.yaml, clusters: [{id: east}]}
