package drains

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/harness/builders"
)

func TestWhenASuccessorMayPreempt(t *testing.T) {
	within := &kueue.ClusterQueuePreemption{WithinClusterQueue: kueue.PreemptionPolicyLowerPriority}
	never := &kueue.ClusterQueuePreemption{WithinClusterQueue: kueue.PreemptionPolicyNever, ReclaimWithinCohort: kueue.PreemptionPolicyNever}
	for name, test := range map[string]struct {
		preemption      *kueue.ClusterQueuePreemption
		quota, reserved string
		want            bool
	}{
		"a full queue that preempts":       {within, "8", "7", true},
		"or reclaims":                      {&kueue.ClusterQueuePreemption{ReclaimWithinCohort: kueue.PreemptionPolicyAny}, "8", "8", true},
		"quota for exactly one more pod":   {within, "8", "6", false},
		"a flavor that cannot have it":     {within, "1", "1", false},
		"a full queue that never preempts": {never, "8", "8", false},
		"a full queue without a policy":    {nil, "8", "8", false},
	} {
		t.Run(name, func(t *testing.T) {
			queue := &kueue.ClusterQueue{}
			queue.Spec.CohortName = "cohort"
			queue.Spec.Preemption = test.preemption
			queue.Spec.ResourceGroups = []kueue.ResourceGroup{{Flavors: []kueue.FlavorQuotas{{
				Name: "any", Resources: []kueue.ResourceQuota{{Name: corev1.ResourceCPU, NominalQuota: resource.MustParse(test.quota)}},
			}}}}
			queue.Status.FlavorsReservation = []kueue.FlavorUsage{{
				Name: "any", Resources: []kueue.ResourceUsage{{Name: corev1.ResourceCPU, Total: resource.MustParse(test.reserved)}},
			}}
			if got := mayPreemptFor(queue, builders.Pod("ns", "p").Requests("cpu", "2").Obj()); got != test.want {
				t.Errorf("got %t, want %t", got, test.want)
			}
		})
	}
}
