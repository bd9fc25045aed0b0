package bench

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"

	v1alpha1 "github.com/drover-sh/drover/examples/parentchild/api/v1alpha1"
	"github.com/drover-sh/drover/test/chaos/recording"
)

// BenchmarkPendingAtCrash kills one of three members while 40 of its about 1,000 Parents have a change that it has not handled. Each
// reconcile takes 20 ms, and a user keeps the other members busy: they always have changed Parents to handle, besides those that
// they take over. The result is the time from the change until the last of the 40 Children is up to date, minus the Lease of 6 s:
// the maximum of all rounds. It should be at most 2,000 ms.
func BenchmarkPendingAtCrash(b *testing.B) {
	const (
		parents = 3000
		pending = 40
		members = 3
	)
	r := startSharded(b, rigOptions{virtualNodes: 1000, lease: shortLease})
	r.populate(parents, true)
	join := func(i int) {
		r.join(memberConfig{Name: fmt.Sprintf("member-%d", i), QPS: -1, Workers: 2, Work: 20 * time.Millisecond})
	}
	for i := range members {
		join(i)
	}
	for b.Loop() {
		var over []float64
		for round := range size("DROVER_BENCH_ROUNDS", 4) {
			r.quiet(members)
			victim := fmt.Sprintf("member-%d", round)
			r.until("the Lease tells what "+victim+" has handled", func() bool { return r.handled[victim] })
			var its, others []string
			r.note(func() {
				for i := range parents {
					if name := parentName(i); r.slices[victim].Owned.Has(r.virtualNodeOf(name)) {
						its = append(its, name)
					} else {
						others = append(others, name)
					}
				}
			})
			stop := r.keepBusy(others)
			over = append(over, r.pendingAtCrash(victim, its[:pending], fmt.Sprintf("pending-%d", round)))
			stop()
			join(members + round)
		}
		b.Logf("ms after the Lease: %.0f", over)
		b.ReportMetric(percentile(over, 100), "over-lease-max-ms")
	}
}

// keepBusy changes Parents until stop is called. There are always eight changes that the members have not handled,
// twice as many as they have workers.
func (r *shardedRig) keepBusy(parents []string) (stop func()) {
	r.b.Helper()
	const prefix = "busy-"
	ctx, cancel := context.WithCancel(context.Background())
	w, err := r.client.Watch(ctx, &v1alpha1.ChildList{}, client.InNamespace(namespace))
	if err != nil {
		r.b.Fatal(err)
	}
	changes := 0
	change := func() {
		if err := r.setValue(ctx, parents[changes%len(parents)], fmt.Sprint(prefix, changes)); err != nil && ctx.Err() == nil {
			r.b.Error(err)
		}
		changes++
	}
	var user sync.WaitGroup
	user.Go(func() {
		defer w.Stop()
		for range 8 {
			change()
		}
		for e := range w.ResultChan() {
			if c, ok := e.Object.(*v1alpha1.Child); ok && e.Type == watch.Modified && strings.HasPrefix(c.Spec.Value, prefix) {
				change()
			}
		}
	})
	return func() { cancel(); user.Wait() }
}

func (r *shardedRig) setValue(ctx context.Context, parent, value string) error {
	p := &v1alpha1.Parent{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: parent}}
	return r.client.Patch(ctx, p, client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"spec":{"value":%q}}`, value)))
}

// pendingAtCrash pauses a member, changes some of its Parents, and kills it. It returns how long after the Lease, in ms, all of
// their Children have the value.
func (r *shardedRig) pendingAtCrash(member string, parents []string, value string) float64 {
	r.b.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	w, err := r.client.Watch(ctx, &v1alpha1.ChildList{}, client.InNamespace(namespace))
	if err != nil {
		r.b.Fatal(err)
	}
	defer w.Stop()
	var m *rigMember
	r.note(func() { m = r.members[member] })
	if err := syscall.Kill(m.process.PID(), syscall.SIGSTOP); err != nil {
		r.b.Fatal(err)
	}
	start := recording.Now()
	inParallel(r.b, len(parents), func(i int) error { return r.setValue(ctx, parents[i], value) })
	if err := m.process.Kill(); err != nil {
		r.b.Fatal(err)
	}
	left := make(map[string]bool)
	for _, p := range parents {
		left[p] = true
	}
	timeout := time.After(waitTimeout)
	for len(left) > 0 {
		var e watch.Event
		select {
		case e = <-w.ResultChan():
		case <-timeout:
			r.b.Fatalf("%d changes not handled", len(left))
		}
		child, ok := e.Object.(*v1alpha1.Child)
		if !ok {
			r.b.Fatalf("the watch of children has ended: %v", e)
		}
		if child.Spec.Value == value {
			delete(left, child.Name)
		}
	}
	return ms(recording.Now() - start - shortLease.LeaseDuration.Duration)
}
