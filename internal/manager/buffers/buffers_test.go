package buffers

import (
	"math"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/harness/builders"
	autoscalingv1beta1 "github.com/drover-sh/drover/internal/manager/buffers/v1beta1"
)

func TestReplicasOfABuffer(t *testing.T) {
	type spec = autoscalingv1beta1.CapacityBufferSpec
	requests := capacity.Resources{"cpu": 2000, "memory": 4 << 30}
	for name, test := range map[string]struct {
		spec   spec
		scaled *int32
		want   int32
		err    string
	}{
		"a number":                                         {spec: spec{Replicas: ptr.To[int32](5)}, want: 5},
		"a part, rounded up":                               {spec: spec{Percentage: ptr.To[int32](20)}, scaled: ptr.To[int32](11), want: 3},
		"the larger one counts":                            {spec: spec{Replicas: ptr.To[int32](5), Percentage: ptr.To[int32](80)}, scaled: ptr.To[int32](10), want: 8},
		"a workload without replicas":                      {spec: spec{Percentage: ptr.To[int32](80)}, scaled: ptr.To[int32](0)},
		"as many as fit into the limits":                   {spec: spec{Limits: builders.Resources("cpu", "20", "memory", "12Gi")}, want: 3},
		"limits hold for a number, too":                    {spec: spec{Replicas: ptr.To[int32](5), Limits: builders.Resources("cpu", "5")}, want: 2},
		"a limit of nothing":                               {spec: spec{Replicas: ptr.To[int32](5), Limits: builders.Resources("cpu", "0")}},
		"more than an int32":                               {spec: spec{Limits: builders.Resources("cpu", "1e10")}, want: math.MaxInt32},
		"nothing":                                          {err: "replicas: "},
		"a part of no workload":                            {spec: spec{Percentage: ptr.To[int32](80)}, err: "replicas: "},
		"limits of resources that the pods do not request": {spec: spec{Replicas: ptr.To[int32](5), Limits: builders.Resources("nvidia.com/gpu", "8")}, err: "limits: "},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := replicasOf(&test.spec, test.scaled, requests)
			if got != test.want || (err == nil) != (test.err == "") || (err != nil && !strings.HasPrefix(err.Error(), test.err)) {
				t.Errorf("%d, %v; want %d, %q", got, err, test.want, test.err)
			}
		})
	}
}

func TestBuffersShareTheRemainingQuota(t *testing.T) {
	quota := func(namespace, name string, scopes []corev1.ResourceQuotaScope, hard, used corev1.ResourceList) *corev1.ResourceQuota {
		return &corev1.ResourceQuota{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name},
			Spec: corev1.ResourceQuotaSpec{Hard: hard, Scopes: scopes}, Status: corev1.ResourceQuotaStatus{Used: used}}
	}
	rests, err := remainingQuotas(t.Context(), fake.NewClientBuilder().WithObjects(
		quota("a", "cores", nil, builders.Resources("requests.cpu", "20", "limits.cpu", "1"), builders.Resources("requests.cpu", "4", "limits.cpu", "1")),
		quota("a", "pods", nil, builders.Resources("pods", "10"), builders.Resources("pods", "1")),
		quota("a", "best-effort", []corev1.ResourceQuotaScope{corev1.ResourceQuotaScopeBestEffort}, builders.Resources("pods", "0"), nil),
		quota("b", "full", nil, builders.Resources("cpu", "1"), builders.Resources("cpu", "2"))).Build())
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		namespace string
		cores     int64
		replicas  int32
		allowed   int32
		by        string
	}{
		{"a", 2000, 5, 5, ""},
		{"a", 2000, 5, 3, "cores"},
		{"a", 0, 5, 1, "pods"},
		{"a", 0, 5, 0, "pods"},
		{"b", 1000, 5, 0, "full"},
		{"b", 0, 5, 5, ""},
		{"c", 1000, 5, 5, ""},
	} {
		allowed, by := withinQuotas(rests[step.namespace], capacity.Resources{"cpu": step.cores}, step.replicas)
		if allowed != step.allowed || by != step.by {
			t.Errorf("%+v: %d are allowed by %q", step, allowed, by)
		}
	}
}
