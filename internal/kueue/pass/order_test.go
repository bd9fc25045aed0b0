package pass

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/checks"
	"github.com/drover-sh/drover/internal/kueue/waiting"
)

func TestAQueueWhoseBackfillIsRefusedKeepsItsStrictOrder(t *testing.T) {
	withCheck := func(name kueue.AdmissionCheckReference) kueue.ClusterQueueSpec {
		return kueue.ClusterQueueSpec{AdmissionChecksStrategy: &kueue.AdmissionChecksStrategy{AdmissionChecks: []kueue.AdmissionCheckStrategyRule{{Name: name}}}}
	}
	for name, c := range map[string]struct {
		spec     kueue.ClusterQueueSpec
		isStrict bool
	}{
		"Drover's check":  {withCheck("own"), false},
		"another check":   {withCheck("approval"), true},
		"sorted by usage": {kueue.ClusterQueueSpec{AdmissionScope: &kueue.AdmissionScope{AdmissionMode: kueue.UsageBasedAdmissionFairSharing}}, true},
		"preempts equal priorities": {
			kueue.ClusterQueueSpec{Preemption: &kueue.ClusterQueuePreemption{WithinClusterQueue: kueue.PreemptionPolicyLowerOrNewerEqualPriority}}, true,
		},
	} {
		queue := &kueue.ClusterQueue{ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{waiting.AnnotationBackfill: "true"}}, Spec: c.spec}
		queue.Spec.QueueingStrategy = kueue.StrictFIFO
		own := &checks.Check{Object: &kueue.AdmissionCheck{ObjectMeta: metav1.ObjectMeta{Name: "own"}}}
		in := &cluster{Snapshot: &Snapshot{Checks: []*checks.Check{own}}, queues: map[string]*kueue.ClusterQueue{"q": queue}}
		if isStrict := in.forbidsBackfill(&assess.Workload{StrictQueue: "q"}); isStrict != c.isStrict {
			t.Errorf("%s: got strict=%t, want %t", name, isStrict, c.isStrict)
		}
	}
}
