apiVersion: config.drover.sh/v1alpha1
kind: AutoscalerConfiguration
tls: {insecure: true}
provider:
  karpenter:
    cluster: east
    kubeconfig: /config/east
    offeringsFile: /config/offerings.yaml
    nodeClass: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}
    startupTaints: [{key: example.com/network, effect: NoSchedule}]
    terminationGracePeriod: 5m
