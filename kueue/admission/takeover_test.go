package admission

import (
	"context"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/expectations"
	"github.com/drover-sh/drover/internal/sharding"
)

// reader is the API server or a cache with one version of each ProvisioningRequest.
type reader struct {
	client.Reader
	versions map[types.UID]string
}

func (r *reader) List(_ context.Context, out client.ObjectList, _ ...client.ListOption) error {
	switch out := out.(type) {
	case *metav1.PartialObjectMetadataList:
		out.ResourceVersion = "100"
		if out.Kind != "ProvisioningRequestList" {
			return nil
		}
		for uid, v := range r.versions {
			out.Items = append(out.Items, metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{UID: uid, ResourceVersion: v}})
		}
	case *autoscalingv1.ProvisioningRequestList:
		for uid, v := range r.versions {
			out.Items = append(out.Items, autoscalingv1.ProvisioningRequest{ObjectMeta: metav1.ObjectMeta{UID: uid, ResourceVersion: v}})
		}
	}
	return nil
}

// resetCounter is a class that counts how often its state is dropped.
type resetCounter struct {
	requestClass
	resets int
}

func (c *resetCounter) Reset() { c.resets++ }

// TestTakeoverStartsWithoutState: a new owner decides nothing until its cache shows what the last owner has written, and keeps no
// state of an earlier turn.
func TestTakeoverStartsWithoutState(t *testing.T) {
	live := &reader{}
	cached := &reader{}
	class := &resetCounter{}
	c := newTestController(t, nil, nil)
	c.class = class
	c.catchUp = func(scopes ...expectations.Scope) *expectations.CatchUp {
		return expectations.NewCatchUp(requestScheme(t), live, cached, scopes...)
	}
	keys := c.Keys()
	mine := func(reconcile.Request) bool { return true }
	takeOver := func(turn sharding.Epoch) bool {
		t.Helper()
		done, err := keys.Takeover(t.Context(), turn)
		if err != nil {
			t.Fatal(err)
		}
		return done
	}
	expect := func(what string, done, wantDone bool, wantResets int) {
		t.Helper()
		if done != wantDone || class.resets != wantResets {
			t.Errorf("%s: done %t and %d resets, expected %t and %d", what, done, class.resets, wantDone, wantResets)
		}
	}
	set := func(r *reader, version string) { r.versions = map[types.UID]string{"pr": version} }

	set(live, "7")
	set(cached, "7")
	expect("the first turn", takeOver(1), true, 1)
	expect("the same turn", takeOver(1), true, 1)

	keys.Lost(t.Context(), 1, func(reconcile.Request) bool { return false })
	expect("other Virtual Nodes have gone", takeOver(1), true, 1)
	keys.Lost(t.Context(), 1, mine)
	expect("the turn has ended", true, true, 2)

	set(live, "9") // written by the owner in between
	expect("the cache is behind", takeOver(2), false, 3)
	set(cached, "9")
	for !takeOver(2) { // it looks again in a moment
		if t.Context().Err() != nil {
			t.Fatal("never taken over")
		}
	}
	expect("the cache shows what was written", true, true, 3)
	keys.Lost(t.Context(), 1, mine)
	expect("late news of an earlier turn", takeOver(2), true, 3)
}

func TestOneKeyForAllReservations(t *testing.T) {
	keys := new(Controller).Keys()
	for _, name := range []string{"", "a", "b"} {
		if got := keys.Of(reconcile.Request{NamespacedName: client.ObjectKey{Namespace: name, Name: name}}); got != booking.HashKey {
			t.Errorf("request %q has key %q, expected %q", name, got, booking.HashKey)
		}
	}
}
