package admission

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/controllers/sharded"
	"github.com/drover-sh/drover/internal/kueue/expectations"
	"github.com/drover-sh/drover/internal/sharding"
)

// aMember is a replica with a Controller. Its cache shows workloads as of the last refresh.
type aMember struct {
	*Controller
	keys sharded.Keys
	api  client.Client
	seen kueue.WorkloadList
}

// consistent adds a resourceVersion to lists. The API in memory has none, and counts the versions of each object separately,
// so a version higher than all of them is sufficient.
type consistent struct{ client.Reader }

func (r consistent) List(ctx context.Context, l client.ObjectList, opts ...client.ListOption) error {
	err := r.Reader.List(ctx, l, opts...)
	l.SetResourceVersion("1000000")
	return err
}

func newMember(t *testing.T, d *memoryPass) *aMember {
	t.Helper()
	m := &aMember{api: d.client}
	lagging := interceptor.NewClient(d.client.(client.WithWatch), interceptor.Funcs{
		List: func(ctx context.Context, c client.WithWatch, l client.ObjectList, opts ...client.ListOption) error {
			if wls, ok := l.(*kueue.WorkloadList); ok {
				m.seen.DeepCopyInto(wls)
				return nil
			}
			return c.List(ctx, l, opts...)
		},
	})
	m.Controller = newTestController(t, lagging, d.clock)
	m.catchUp = func(scopes ...expectations.Scope) *expectations.CatchUp {
		return expectations.NewCatchUp(m.api.Scheme(), consistent{m.api}, lagging, scopes...)
	}
	m.keys = m.Keys()
	return m
}

func (m *aMember) refresh(t *testing.T) {
	t.Helper()
	m.seen = kueue.WorkloadList{}
	if err := m.api.List(t.Context(), &m.seen); err != nil {
		t.Fatal(err)
	}
}

// pass processes a request like a member, which first has to take over.
func (m *aMember) pass(t *testing.T, turn sharding.Epoch) (done bool) {
	t.Helper()
	done, err := m.keys.Takeover(t.Context(), turn)
	if err != nil {
		t.Fatal(err)
	}
	if !done {
		return false
	}
	if _, err := m.Reconcile(t.Context(), ctrl.Request{}); err != nil {
		t.Fatal(err)
	}
	return true
}

// fleetOf has workloads in memory, and an offering with this many nodes.
type fleetOf struct {
	*memoryPass
	nodes   int32
	created int
}

func (f *fleetOf) create(pods, priority int32) string {
	f.t.Helper()
	f.created++
	wl := reservedFor(fmt.Sprintf("w%03d", f.created), pods, 0)
	wl.Spec.Priority = &priority
	if err := f.client.Create(f.t.Context(), wl); err != nil {
		f.t.Fatal(err)
	}
	return wl.Name
}

func (f *fleetOf) remove(name string) {
	f.t.Helper()
	wl := &kueue.Workload{ObjectMeta: metav1.ObjectMeta{Namespace: name, Name: name}}
	if err := f.client.Delete(f.t.Context(), wl); err != nil {
		f.t.Fatal(err)
	}
}

func (f *fleetOf) workloads() []kueue.Workload {
	f.t.Helper()
	var all kueue.WorkloadList
	if err := f.client.List(f.t.Context(), &all); err != nil {
		f.t.Fatal(err)
	}
	return all.Items
}

// left returns how many nodes are not reserved, according to the workloads.
func (f *fleetOf) left() int32 {
	f.t.Helper()
	left := f.nodes
	for _, wl := range f.workloads() {
		if wl.Status.AdmissionChecks[0].State == kueue.CheckStateReady {
			left -= wl.Spec.PodSets[0].Count
		}
	}
	return left
}

func (f *fleetOf) expectNothingTwice(when string) {
	f.t.Helper()
	if left := f.left(); left < 0 {
		f.t.Fatalf("%s: %d of %d nodes are promised", when, f.nodes-left, f.nodes)
	}
}

func newFleetOf(t *testing.T, nodes int32) (*fleetOf, []*aMember) {
	t.Helper()
	f := &fleetOf{memoryPass: newMemoryPass(t, theCheck(fleetv1alpha1.CapacityCheckConfigSpec{}, nodes)...), nodes: nodes}
	return f, []*aMember{newMember(t, f.memoryPass), newMember(t, f.memoryPass)}
}

var always = func(ctrl.Request) bool { return true }

// takesOver runs passes with an up-to-date cache until the member has taken over.
func (m *aMember) takesOver(t *testing.T, turn sharding.Epoch) {
	t.Helper()
	m.refresh(t)
	for deadline := time.Now().Add(time.Minute); !m.pass(t, turn); {
		if time.Now().After(deadline) {
			t.Fatal("never taken over")
		}
	}
}

// If the only workload in a stale cache was not written since, its owner's write causes no conflict. Then only waiting for
// the API server's state prevents a second reservation of the same nodes.
func TestTakeoverWaitsForReservationsOfTheLastOwner(t *testing.T) {
	f, members := newFleetOf(t, 10)
	a := members[0]
	b := members[1]
	first := f.create(10, 0)
	f.create(8, 0) // waits: all is reserved
	a.takesOver(t, 1)
	f.remove(first)
	b.refresh(t)
	f.create(10, 5) // takes all before the other gets anything, which waits as before
	a.takesOver(t, 1)
	if left := f.left(); left != 0 {
		t.Fatalf("%d nodes are left, expected the important workload to have all", left)
	}
	a.keys.Lost(t.Context(), 1, always)
	if b.pass(t, 2) {
		t.Error("decided by a cache that is behind")
	}
	f.expectNothingTwice("after the takeover")
	b.takesOver(t, 2)
	f.expectNothingTwice("when the cache has caught up")
}

// TestMembersReserveOnce moves the decisions between two members at any time, with stale caches, while workloads are created
// and deleted. The reservations never exceed the nodes, and in the end all workloads that fit have one.
func TestMembersReserveOnce(t *testing.T) {
	for seed := range uint64(12) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			f, members := newFleetOf(t, 10)
			owner := 0
			turn := sharding.Epoch(1)
			for step := range 60 {
				var what string
				switch n := random.IntN(10); {
				case n < 2:
					what = "a workload comes"
					f.create(1+random.Int32N(10), random.Int32N(3))
				case n < 3:
					what = "a workload goes"
					if all := f.workloads(); len(all) > 0 {
						f.remove(all[random.IntN(len(all))].Name)
					}
				case n < 5:
					what = "a cache moves on"
					members[random.IntN(2)].refresh(t)
				case n < 6:
					what = "another takes over"
					members[owner].keys.Lost(t.Context(), turn, always)
					owner = 1 - owner
					turn++
				default:
					what = "the owner looks"
					members[owner].pass(t, turn)
				}
				f.expectNothingTwice(fmt.Sprintf("step %d, %s", step, what))
			}
			members[owner].takesOver(t, turn)
			left := f.left()
			for _, wl := range f.workloads() {
				if n := wl.Spec.PodSets[0].Count; wl.Status.AdmissionChecks[0].State == kueue.CheckStatePending && n <= left {
					t.Errorf("%s waits for %d of %d nodes that are left", wl.Name, n, left)
				}
			}
		})
	}
}

func TestOnlyTheOwnerShowsReservations(t *testing.T) {
	d := newMemoryPass(t, append(theCheck(fleetv1alpha1.CapacityCheckConfigSpec{}, 10), reservedFor("w", 4, 0))...)
	m := newMember(t, d)
	m.takesOver(t, 1)
	shown := func() float64 { return testutil.ToFloat64(m.metrics.Reserved.WithLabelValues("gpu-h100")) }
	if n := shown(); n != 4 {
		t.Errorf("%v nodes are shown as promised, expected 4", n)
	}
	m.keys.Lost(t.Context(), 1, always)
	if n := shown(); n != 0 {
		t.Errorf("another member decides, but %v nodes are shown as promised", n)
	}
}
