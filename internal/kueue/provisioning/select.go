package provisioning

import (
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/kueue/booking"
)

// IsOfClass reports whether a ProvisioningRequest has our class.
func IsOfClass(pr *autoscalingv1.ProvisioningRequest) bool {
	return pr.Spec.ProvisioningClassName == booking.ClassName
}

// Consumes reports whether a pod consumes a ProvisioningRequest of our class.
func Consumes(pod client.Object) bool { return consumedRequest(pod) != "" }

// consumedRequest returns the name of the ProvisioningRequest of our class that the pod consumes; empty if there is none.
func consumedRequest(o client.Object) string {
	a := o.GetAnnotations()
	if class, set := a[autoscalingv1.ProvisioningClassPodAnnotationKey]; set && class != booking.ClassName {
		return ""
	}
	return a[autoscalingv1.ProvisioningRequestPodAnnotationKey]
}
