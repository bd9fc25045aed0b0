package booking

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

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
