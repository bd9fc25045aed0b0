package admission

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/capacity/devices"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/kueue/dra/dratest"
)

func TestTheAllocatorSaysWhetherARequestIsProvisioned(t *testing.T) {
	for name, c := range map[string]struct {
		request *resourcev1.ExactDeviceRequest
		pods    int32

		status metav1.ConditionStatus
		says   string
	}{
		"shares that fill the node": {dratest.Share("20Gi"), 32, metav1.ConditionTrue, "on 1 Ready node"},
		"one share more":            {dratest.Share("20Gi"), 33, metav1.ConditionFalse, "room for 32 of 33 pods"},
		"another model":             {dratest.One(dratest.GPUClass, dratest.Is("model", "A100")), 1, metav1.ConditionFalse, "room for 0 of 1 pod"},
		"a selector that fails":     {dratest.One(dratest.GPUClass, dratest.Is("colour", "green")), 1, metav1.ConditionFalse, "no such key: colour"},
	} {
		t.Run(name, func(t *testing.T) {
			pod := builders.Pod("ns", "p").Requests("cpu", "1").Obj()
			pod.Spec.ResourceClaims = []corev1.PodResourceClaim{{Name: "gpu", ResourceClaimTemplateName: new("gpu")}}
			pr := provisioningRequest("train", c.pods)
			objects := []client.Object{pr, podTemplate(pod.Spec), dratest.Template("ns", "gpu", c.request),
				builders.Node("n").Machine("n").Allocatable("cpu", "64").Ready().Obj(), devices.Slices(dratest.SharedGPUs(), "n")[0]}
			for _, class := range dratest.Classes() {
				objects = append(objects, class)
			}
			r := newRequestRig(t, objects...)
			r.pass(t)
			if requests := r.acknowledge(t); len(requests) != int(c.pods) || requests[0].Spec.Devices == nil {
				t.Fatalf("%d requests, want %d with claims", len(requests), c.pods)
			}
			r.pass(t)
			if got := r.condition(t, pr, autoscalingv1.Provisioned); got.Status != c.status || !strings.Contains(got.Message, c.says) {
				t.Errorf("Provisioned is %s: %q, want %s with %q", got.Status, got.Message, c.status, c.says)
			}
		})
	}
}
