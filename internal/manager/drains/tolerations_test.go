package drains

import (
	"context"
	"slices"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/removal/drain"
)

func TestPodsGetTheirTolerationsBeforeTheNodeGetsItsTaint(t *testing.T) {
	for _, c := range []struct {
		rule  string
		verb  drain.Verb
		cause capacity.RemovalCause
		want  []string
	}{
		{"when a node is closed", drain.Close, "", []string{"job", "node"}},
		{"in a consolidation", drain.Cordon, capacity.RemovalConsolidated, []string{"job", "node"}},
		{"in a replacement", drain.Cordon, capacity.RemovalReplaced, []string{"job", "node"}},
		{"an interruption does not wait for them", drain.Cordon, capacity.RemovalInterrupted, []string{"node"}},
	} {
		t.Run(c.rule, func(t *testing.T) {
			var patched []string
			actor, action := actorFor(t, c.verb, 0, interceptor.Funcs{
				Patch: func(ctx context.Context, c client.WithWatch, o client.Object, patch client.Patch, opts ...client.PatchOption) error {
					patched = append(patched, o.GetName())
					return c.Patch(ctx, o, patch, opts...)
				}})
			action.Instruction.Cause = c.cause
			for name, owner := range map[string]string{"job": "Job", "agent": "DaemonSet"} {
				if err := actor.client.Create(t.Context(), builders.Pod("default", name).Owner(owner, name).Node("node").Obj()); err != nil {
					t.Fatal(err)
				}
			}
			if err := actor.carryOut(t.Context(), action); err != nil || !slices.Equal(patched, c.want) {
				t.Errorf("patched %v with the error %v, want %v", patched, err, c.want)
			}
		})
	}
}
