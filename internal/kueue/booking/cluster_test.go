package booking

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func TestIsReady(t *testing.T) {
	for name, c := range map[string]struct {
		node *corev1.Node
		want bool
	}{
		"ready":    {builders.Node("n").Ready().Obj(), true},
		"silent":   {builders.Node("n").Obj(), false},
		"cordoned": {builders.Node("n").Ready().Unschedulable().Obj(), false},
	} {
		if got := IsReady(c.node); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestAClosedNodeIsRoom(t *testing.T) {
	node := builders.Node("n").Ready().Taint(fleetv1alpha1.TaintClosed, "", corev1.TaintEffectNoSchedule).Obj()
	c := &Cluster{Nodes: func() []*corev1.Node { return []*corev1.Node{node} }}
	if pods, why := c.Room(IsReady).Nodes()[0].Fits(new(c.Pod(builders.Pod("ns", "p").Obj()))); pods == 0 {
		t.Errorf("closed nodes %s", why)
	}
}
