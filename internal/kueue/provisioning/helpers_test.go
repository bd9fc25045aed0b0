package provisioning_test

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"

	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/provisioning"
)

// request returns a ProvisioningRequest of our class with pod sets of these sizes.
func request(name string, counts ...int32) *autoscalingv1.ProvisioningRequest {
	pr := &autoscalingv1.ProvisioningRequest{
		ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: name, UID: types.UID("uid-" + name)},
		Spec:       autoscalingv1.ProvisioningRequestSpec{ProvisioningClassName: booking.ClassName},
	}
	for _, n := range counts {
		set := autoscalingv1.PodSet{Count: n, PodTemplateRef: autoscalingv1.Reference{Name: "t"}}
		pr.Spec.PodSets = append(pr.Spec.PodSets, set)
	}
	return pr
}

func template(b *builders.PodBuilder) corev1.PodTemplateSpec {
	pod := b.Obj()
	return corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: pod.Labels, Annotations: pod.Annotations}, Spec: pod.Spec}
}

func gpus(n string) *builders.PodBuilder {
	return builders.Pod("ns", "p").Requests("nvidia.com/gpu", n)
}

// bookedNodes returns the nodes that the status of a request names.
func bookedNodes(pr *autoscalingv1.ProvisioningRequest) []string {
	nodes := string(pr.Status.ProvisioningClassDetails[provisioning.DetailNodes])
	return strings.FieldsFunc(nodes, func(r rune) bool { return r == ',' })
}
