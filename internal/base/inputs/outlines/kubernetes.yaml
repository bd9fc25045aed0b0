# Kinds of Kubernetes that client-go lacks. outlines.go explains the form.
apiextensions.k8s.io/v1 CustomResourceDefinition:
apiextensions.k8s.io/v1beta1 CustomResourceDefinition (removed):
apiregistration.k8s.io/v1 APIService:
apiregistration.k8s.io/v1beta1 APIService (removed):
v1 Config: # a kubeconfig

# Removed versions. Without a cluster, "helm template" makes many charts fall back to them.
autoscaling/v2beta1 HorizontalPodAutoscaler (removed): {scaleTargetRef, minReplicas, maxReplicas, metrics}
autoscaling/v2beta2 HorizontalPodAutoscaler (removed): HorizontalPodAutoscalerSpec
extensions/v1beta1 PodSecurityPolicy (removed):
policy/v1beta1 PodSecurityPolicy (removed):

# Alpha versions of recent releases.
resource.k8s.io/v1alpha3 DeviceClass (removed):
resource.k8s.io/v1alpha3 ResourceClaim (removed):
resource.k8s.io/v1alpha3 ResourceClaimTemplate (removed):
resource.k8s.io/v1alpha3 ResourceSlice (removed):
networking.k8s.io/v1alpha1 IPAddress:
networking.k8s.io/v1alpha1 ServiceCIDR:
scheduling.k8s.io/v1alpha1 Workload:
storagemigration.k8s.io/v1alpha1 StorageVersionMigration:

# An add-on, whose group would otherwise count as a misspelt storagemigration.k8s.io.
migration.k8s.io/* StorageState:
migration.k8s.io/* StorageVersionMigration:
