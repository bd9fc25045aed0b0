# Changes that break no user, by the released commit: see docs/design/api-gate.md.
b2a0407a5489b47edcc5f2e7d7d23d42b514101e:
- change: '.Values.scheduler.config: allOf changed from none to [{"$ref":"#/$defs/kube-scheduler.config.v1.KubeSchedulerConfiguration"}]'
  why: It refuses only what the program refuses.
- change: '.Values.manager.config: allOf changed from none to [{"$ref":"#/$defs/api.config.v1alpha1.ManagerConfiguration"}]'
  why: It refuses only what the program refuses.
- change: '.Values.autoscaler.config: allOf changed from none to [{"$ref":"#/$defs/api.config.v1alpha1.AutoscalerConfiguration"}]'
  why: It refuses only what the program refuses.
- change: '.Values.coordinator.config: allOf changed from none to [{"$ref":"#/$defs/api.config.v1alpha1.CoordinatorConfiguration"}]'
  why: It refuses only what the program refuses.
- change: '.Values.autoscaler.offerings[]: allOf changed from none to [{"$ref":"#/$defs/api.config.v1alpha1.Offering"}]'
  why: It refuses only what the program refuses.
- change: '.Values.karpenter.nodePools.instanceTypes[]: allOf changed from none to [{"$ref":"#/$defs/api.config.v1alpha1.Offering"}]'
  why: It refuses only what the program refuses.
- change: '.Values.pod: allOf changed from none to [{"$ref":"#/$defs/api.core.v1.PodSpec"}]'
  why: It refuses only what is not valid in any supported version of Kubernetes.
- change: '.Values.autoscaler.volumeClaim: allOf changed from none to [{"$ref":"#/$defs/api.core.v1.PersistentVolumeClaimSpec"}]'
  why: It refuses only what is not valid in any supported version of Kubernetes.
- change: '.Values.scheduler.resources: allOf changed from none to [{"$ref":"#/$defs/api.core.v1.ResourceRequirements"}]'
  why: It refuses only what is not valid in any supported version of Kubernetes.
- change: '.Values.manager.resources: allOf changed from none to [{"$ref":"#/$defs/api.core.v1.ResourceRequirements"}]'
  why: It refuses only what is not valid in any supported version of Kubernetes.
- change: '.Values.autoscaler.resources: allOf changed from none to [{"$ref":"#/$defs/api.core.v1.ResourceRequirements"}]'
  why: It refuses only what is not valid in any supported version of Kubernetes.
- change: '.Values.coordinator.resources: allOf changed from none to [{"$ref":"#/$defs/api.core.v1.ResourceRequirements"}]'
  why: It refuses only what is not valid in any supported version of Kubernetes.
- change: '.Values.certificates.resources: allOf changed from none to [{"$ref":"#/$defs/api.core.v1.ResourceRequirements"}]'
  why: It refuses only what is not valid in any supported version of Kubernetes.
