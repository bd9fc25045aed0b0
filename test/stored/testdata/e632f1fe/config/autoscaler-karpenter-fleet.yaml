apiVersion: config.drover.sh/v1alpha1
kind: AutoscalerConfiguration
tls: {insecure: true}
provider:
  karpenter:
    offeringsFile: /config/offerings.yaml
    nodeClass: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: default}
    clusters:
    - id: east
      kubeconfig: /config/east
      nodeClass: {group: karpenter.k8s.aws, kind: EC2NodeClass, name: east}
      startupTaints: [{key: example.com/network, effect: NoSchedule}]
    - {id: west, kubeconfig: /config/west}
