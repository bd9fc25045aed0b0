package bench

import (
	"context"
	"fmt"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	v1alpha1 "github.com/drover-sh/drover/examples/parentchild/api/v1alpha1"
)

// BenchmarkFootprint measures the resources of a member with 5,000 Parents and their Children, when there are one, three and nine
// members. It changes 2,000 Parents, and counts the data of the watches. The results are means over the members:
//
//   - heap-MB, rss-MB: heap after a garbage collection, and memory of the process;
//   - cache-MB: the heap minus that of a member without objects;
//   - watch-kB, events: bytes and events of the watches for the changes.
//
// cache-ratio-9 and watch-ratio-9 compare a single member with one member of a group of nine. The expected value is nine.
func BenchmarkFootprint(b *testing.B) {
	objects := size("DROVER_BENCH_OBJECTS", 10_000)
	r := startSharded(b, rigOptions{virtualNodes: 1000})
	r.join(memberConfig{Name: "member-0", QPS: -1, Workers: 5})
	r.quiet(1)
	empty := r.usageOf("member-0")
	r.gate(false) // otherwise the member would create the Children
	r.populate(objects/2, true)
	r.gate(true)
	for b.Loop() {
		b.ReportMetric(mb(float64(empty.Heap)), "heap-MB/empty")
		b.ReportMetric(mb(float64(empty.Resident)), "rss-MB/empty")
		caches := make(map[int]float64)
		watches := make(map[int]float64)
		members := len(r.members)
		for _, n := range []int{1, 3, 9} {
			for ; members < n; members++ {
				r.join(memberConfig{Name: fmt.Sprintf("member-%d", members), QPS: -1, Workers: 5})
			}
			r.quiet(n)
			r.narrowed()
			r.change(n, objects/5) // to warm up the caches
			rest := r.total()
			seen := r.change(n, objects/5)
			mean := func(sum float64) float64 { return sum / float64(n) }
			caches[n] = mean(float64(rest.Heap)) - float64(empty.Heap)
			watches[n] = mean(float64(seen.WatchBytes))
			unit := func(name string) string { return fmt.Sprintf("%s/n=%d", name, n) }
			b.ReportMetric(mb(mean(float64(rest.Heap))), unit("heap-MB"))
			b.ReportMetric(mb(mean(float64(rest.Resident))), unit("rss-MB"))
			b.ReportMetric(mb(caches[n]), unit("cache-MB"))
			b.ReportMetric(watches[n]/1000, unit("watch-kB"))
			b.ReportMetric(mean(float64(seen.WatchEvents)), unit("events"))
		}
		b.ReportMetric(caches[1]/caches[9], "cache-ratio-9")
		b.ReportMetric(watches[1]/watches[9], "watch-ratio-9")
	}
}

func mb(bytes float64) float64 { return bytes / 1e6 }

// total returns the sum over all members.
func (r *shardedRig) total() usage {
	r.b.Helper()
	var sum usage
	for name := range r.members {
		u := r.usageOf(name)
		sum.Heap += u.Heap
		sum.Resident += u.Resident
		sum.WatchBytes += u.WatchBytes
		sum.WatchEvents += u.WatchEvents
		sum.Watched += u.Watched
	}
	return sum
}

// narrowed waits until no member watches Virtual Nodes of another one.
func (r *shardedRig) narrowed() {
	r.b.Helper()
	for ctx, cancel := context.WithTimeout(context.Background(), waitTimeout); ; {
		if r.total().Watched == 2*r.v {
			cancel()
			return
		}
		if ctx.Err() != nil {
			r.b.Fatalf("members watch %d Virtual Nodes, want %d of each kind", r.total().Watched, r.v)
		}
	}
}

// change changes n Parents, waits until the members have received the changes of these and their Children, and returns the used
// resources.
func (r *shardedRig) change(members, parents int) usage {
	r.b.Helper()
	before := r.total()
	r.changes++
	inParallel(r.b, parents, func(i int) error {
		p := &v1alpha1.Parent{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: parentName(i)}}
		patch := fmt.Appendf(nil, `{"spec":{"value":"%d of %d"}}`, r.changes, members)
		return r.client.Patch(context.Background(), p, client.RawPatch("application/merge-patch+json", patch))
	})
	for {
		now := r.total()
		now.WatchBytes -= before.WatchBytes
		now.WatchEvents -= before.WatchEvents
		if now.WatchEvents >= int64(2*parents) {
			return now
		}
	}
}
