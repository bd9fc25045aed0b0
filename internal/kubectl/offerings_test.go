package kubectl

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func TestTheManagersTaintsMakeNoPool(t *testing.T) {
	pools := poolsOf([]*corev1.Node{
		builders.Node("plain").Obj(),
		builders.Node("retiring").Taint(fleetv1alpha1.TaintRetiring, "", corev1.TaintEffectPreferNoSchedule).Obj(),
		builders.Node("drained").Taint(fleetv1alpha1.TaintReclaiming, "r-1", corev1.TaintEffectNoSchedule).Obj(),
	}, nil)
	if len(pools) != 1 || len(pools[0].taints) > 0 {
		t.Errorf("got %d pools, the first with the taints %v; want one without taints", len(pools), pools[0].taints)
	}
}
