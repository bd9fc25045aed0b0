apiVersion: config.drover.sh/v1alpha1
kind: AutoscalerConfiguration
tls: {insecure: true}
provider:
  grpc:
    address: provider.example.com:9444
    tls: {caFile: /tls/ca.crt, certFile: /tls/a.crt, keyFile: /tls/a.key}
