# Values of Kueue's chart for TestRelease. hack/kind/test.sh loads the image.
controllerManager:
  # The test shuts down and deletes workers.
  nodeSelector: {node-role.kubernetes.io/control-plane: ""}
  tolerations: [{operator: Exists}]
  manager:
    image: {repository: localhost/kueue, tag: test, pullPolicy: Never}
    resources: {requests: {cpu: 100m}}
managerConfig:
  controllerManagerConfigYaml: |
    apiVersion: config.kueue.x-k8s.io/v1beta2
    kind: Configuration
    health: {healthProbeBindAddress: ":8081"}
    leaderElection: {leaderElect: false}
    integrations: {frameworks: [batch/job]}
