package podneeds

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/types"

	"github.com/drover-sh/drover/internal/harness/builders"
)

// One namespace must not make the autoscaler reject the whole roll-up.
func TestTheHeadroomOfANamespaceIsBounded(t *testing.T) {
	r := NewRollup()
	p := builders.Pod("ns", "buffer").Requests("cpu", "1").Obj()
	for _, step := range []struct {
		buffer   types.NamespacedName
		replicas int32
		err      string
		want     int32
	}{
		{buffer: types.NamespacedName{Namespace: "a", Name: "first"}, replicas: MaxHeadroom - 5, want: MaxHeadroom - 5},
		{buffer: types.NamespacedName{Namespace: "a", Name: "second"}, replicas: 6, err: "replicas: 6: ", want: MaxHeadroom - 5},
		{buffer: types.NamespacedName{Namespace: "b", Name: "first"}, replicas: 6, want: MaxHeadroom + 1},
		{buffer: types.NamespacedName{Namespace: "a", Name: "first"}, replicas: 1, want: 7},
		{buffer: types.NamespacedName{Namespace: "a", Name: "second"}, replicas: 6, want: 13},
		{buffer: types.NamespacedName{Namespace: "a", Name: "second"}, replicas: MaxHeadroom, err: "replicas: 100000: ", want: 7},
	} {
		id, err := r.UpsertHeadroom(step.buffer, p, step.replicas)
		if (err == nil) != (step.err == "") || (err != nil && !strings.HasPrefix(err.Error(), step.err)) || (id == "") != (err != nil) {
			t.Errorf("%v with %d replicas: need %q, error %v, want %q", step.buffer, step.replicas, id, err, step.err)
		}
		if needs := r.Snapshot().Needs; len(needs) != 1 || needs[0].Headroom != step.want {
			t.Fatalf("after %v with %d replicas the needs are %v, want headroom for %d", step.buffer, step.replicas, needs, step.want)
		}
	}
}

// Headroom does not count as running, so that pending pods are included first.
func TestHeadroomIsOmittedFirst(t *testing.T) {
	r := NewRollup()
	if _, err := r.UpsertHeadroom(key("buffer"), builders.Pod("ns", "buffer").Requests("cpu", "1").Obj(), 3); err != nil {
		t.Fatal(err)
	}
	for _, row := range r.rows {
		if row.running() {
			t.Error("a row of headroom counts as running")
		}
	}
}
