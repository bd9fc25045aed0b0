kind: Cluster
apiVersion: kind.x-k8s.io/v1alpha4
featureGates: {GenericWorkload: true, TopologyAwareWorkloadScheduling: true, DRADeviceTaintRules: true}
runtimeConfig: {scheduling.k8s.io/v1alpha2: "true", resource.k8s.io/v1beta2: "true"}
nodes: # cluster.sh fills in DIR
- role: control-plane
  extraMounts:
  - {hostPath: DIR/audit, containerPath: /audit}
  - {hostPath: DIR/volumes, containerPath: /var/lib/pv}
- role: worker
  extraMounts: [{hostPath: DIR/volumes, containerPath: /var/lib/pv}]
- role: worker
  extraMounts: [{hostPath: DIR/volumes, containerPath: /var/lib/pv}]
kubeadmConfigPatches:
- |
  kind: KubeletConfiguration
  failCgroupV1: false
  # With each sync, the kubelet updates a pod's ConfigMaps and Secrets, and probes its containers if they are not ready.
  syncFrequency: 3s
  shutdownGracePeriod: 30s
  shutdownGracePeriodCriticalPods: 15s
- |
  kind: ClusterConfiguration
  apiServer:
    extraVolumes:
    - {name: audit, hostPath: /audit, mountPath: /audit, pathType: Directory}
    extraEnvs: [{name: GOGC, value: "300"}]
  etcd:
    local:
      extraEnvs: [{name: ETCD_UNSAFE_NO_FSYNC, value: "true"}]
# On a busy machine, the API server may need more than the default of one minute to start.
- |
  kind: InitConfiguration
  timeouts: {kubernetesAPICall: 5m}
- |
  kind: JoinConfiguration
  timeouts: {kubernetesAPICall: 5m}
# The tests have simulated nodes and thousands of pods, on few processors.
kubeadmConfigPatchesJSON6902:
- group: kubeadm.k8s.io
  version: v1beta4
  kind: ClusterConfiguration
  patch: |
    - {op: add, path: /apiServer/extraArgs/-, value: {name: audit-policy-file, value: /audit/policy.yaml}}
    - {op: add, path: /apiServer/extraArgs/-, value: {name: audit-log-path, value: /audit/audit.log}}
    - {op: add, path: /apiServer/extraArgs/-, value: {name: audit-log-maxsize, value: "4096"}}
    - {op: add, path: /controllerManager/extraArgs/-, value: {name: node-monitor-period, value: 2s}}
    - {op: add, path: /controllerManager/extraArgs/-, value: {name: kube-api-qps, value: "500"}}
    - {op: add, path: /controllerManager/extraArgs/-, value: {name: kube-api-burst, value: "1000"}}
    - {op: add, path: /controllerManager/extraArgs/-, value: {name: concurrent-gc-syncs, value: "20"}}
    - {op: add, path: /controllerManager/extraArgs/-, value: {name: concurrent-job-syncs, value: "10"}}
    - {op: add, path: /controllerManager/extraArgs/-, value: {name: leader-elect, value: "false"}}
