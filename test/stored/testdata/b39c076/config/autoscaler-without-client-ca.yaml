apiVersion: config.drover.sh/v1alpha1
kind: AutoscalerConfiguration
tls: {certFile: /tls/a.crt, keyFile: /tls/a.key}
provider:
  kwok: {offeringsFile: /config/offerings.yaml, clusters: [{id: east}]}
