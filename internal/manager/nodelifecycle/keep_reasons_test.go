package nodelifecycle

import (
	"context"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/removal/drain"
	"github.com/drover-sh/drover/internal/removal/keepreason"
)

func TestTheAnnotationFollowsTheFeed(t *testing.T) {
	until := time.Date(2026, 1, 1, 12, 0, 0, 5e8, time.UTC)
	state, _ := fleetclient.NewState(&fleetpb.FeedState{Staying: []*fleetpb.StayingMachine{
		{Id: "kept", Reason: "Delay", Until: timestamppb.New(until)}, {Id: "kept", Reason: "Unknown", Message: "why"},
		{Id: "ending", Reason: "TerminationFails"}}, Terminating: []string{"ending"}}, nil, until)
	const value = `[{"reason":"Delay","until":"2026-01-01T12:00:00Z"},{"reason":"Unknown","message":"why"}]`
	for _, c := range []struct {
		rule, machine, before string
		drained               bool
		want                  string
		writes                int
	}{
		{rule: "it is written", machine: "kept", want: value, writes: 1},
		{rule: "but only once", machine: "kept", before: value, want: value},
		{rule: "it is removed", machine: "free", before: value, writes: 1},
		{rule: "a node without stays is not written", machine: "free"},
		{rule: "nor one that is being drained", machine: "free", before: value, drained: true, want: value},
		{rule: "unless its termination fails", machine: "ending", drained: true, want: `[{"reason":"TerminationFails"}]`, writes: 1},
		{rule: "nor one of another owner", before: value, want: value},
	} {
		t.Run(c.rule, func(t *testing.T) {
			node := builders.Node("node").Obj()
			node.Labels = map[string]string{fleetv1alpha1.LabelMachine: c.machine}
			node.Annotations = map[string]string{"owner": "me"}
			if c.before != "" {
				node.Annotations[keepreason.Annotation] = c.before
			}
			if c.drained {
				drain.MarkCordoned(node, "r-1", until)
			}
			server := fake.NewClientBuilder().WithObjects(node).Build()
			writes := 0
			cache := interceptor.NewClient(server, interceptor.Funcs{
				Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, obj client.Object, _ ...client.GetOption) error {
					err := c.Get(ctx, key, obj)
					delete(obj.GetAnnotations(), "owner") // as the manager's cache does
					return err
				},
				Patch: func(ctx context.Context, c client.WithWatch, obj client.Object, patch client.Patch, _ ...client.PatchOption) error {
					writes++
					return c.Patch(ctx, obj, patch)
				}})
			r := &keepReasonReconciler{client: cache, state: func() *fleetclient.State { return state }}
			if _, err := r.Reconcile(t.Context(), operator.Request("node")); err != nil {
				t.Fatal(err)
			}
			var got corev1.Node
			if err := server.Get(t.Context(), client.ObjectKeyFromObject(node), &got); err != nil {
				t.Fatal(err)
			}
			if has, set := got.Annotations[keepreason.Annotation]; has != c.want || set != (c.want != "") || got.Annotations["owner"] != "me" || writes != c.writes {
				t.Errorf("the annotations are %v after %d writes, want %q and the owner after %d", got.Annotations, writes, c.want, c.writes)
			}
		})
	}
}
