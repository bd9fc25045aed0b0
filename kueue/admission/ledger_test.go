package admission

import (
	"strconv"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"pgregory.net/rapid"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

func promise(key string, nodes int32, since time.Duration, admitted bool) Promise {
	return Promise{Key: key, Nodes: map[string]int32{"a": nodes}, Since: now.Add(since), Admitted: admitted}
}

func upcoming(kind string, names ...string) []fleetv1alpha1.UpcomingNode {
	var out []fleetv1alpha1.UpcomingNode
	for _, name := range names {
		out = append(out, fleetv1alpha1.UpcomingNode{
			ObjectMeta: metav1.ObjectMeta{Name: name},
			Spec:       fleetv1alpha1.UpcomingNodeSpec{Labels: map[string]string{"type": kind, "zone": "a"}},
		})
	}
	return out
}

func launched(names ...string) []fleetv1alpha1.UpcomingNode { return upcoming("h100", names...) }

// If a hint's count has decreased and its nodes are on their way, admitted promises are reduced, the oldest first.
func TestNodesOnTheirWayReduceAdmittedPromises(t *testing.T) {
	l := NewLedger()
	l.Observe([]Hint{gpuHint("a", 20)}, launched("earlier"))
	l.Promise(promise("waiting", 4, 0, false))
	l.Promise(promise("second", 4, 2*time.Second, true))
	l.Promise(promise("first", 4, time.Second, true))

	l.Observe([]Hint{gpuHint("a", 14)}, launched("earlier", "1", "2", "3")) // six were taken, three are on their way
	if got := l.Promised("a", ""); got != 9 {
		t.Fatalf("%d nodes are promised, expected 1 of first, 4 of second and 4 of waiting", got)
	}
	l.Observe([]Hint{gpuHint("a", 14)}, launched("earlier", "1", "2", "3", "4", "5", "6"))
	if diff := cmp.Diff([]string{"second", "waiting"}, l.Keys()); diff != "" {
		t.Fatalf("promises after six nodes were taken (-expected +left):\n%s", diff)
	}
	if got := l.Promised("a", ""); got != 6 {
		t.Errorf("%d nodes are promised, expected 2 of second and 4 of waiting", got)
	}
	l.Observe([]Hint{gpuHint("a", 0)}, launched("7", "8", "9", "10"))
	if diff := cmp.Diff([]string{"waiting"}, l.Keys()); diff != "" {
		t.Errorf("what is not admitted has taken nothing (-expected +left):\n%s", diff)
	}
}

// Nodes that other clusters take, and nodes of another kind, do not change promises.
func TestOtherNodesDoNotReducePromises(t *testing.T) {
	l := NewLedger()
	hints := func(count int32) []Hint { return []Hint{gpuHint("a", count), gpuHint("b", 5, ofType("a100"))} }
	l.Observe(hints(20), nil)
	l.Promise(promise("ours", 4, 0, true))
	l.Observe(hints(10), nil)
	l.Observe(hints(10), upcoming("a100", "x"))
	if got := l.Promised("a", ""); got != 4 {
		t.Errorf("%d nodes are promised after others took theirs, expected 4", got)
	}
	l.Release("ours")
	l.Observe(hints(10), nil)
	l.Promise(promise("next", 2, 0, true))
	l.Observe(hints(10), launched("1", "2")) // the hint's count has not decreased yet
	if got := l.Promised("a", ""); got != 2 {
		t.Errorf("%d nodes are promised, expected 2: what others took before is not the next one's", got)
	}
	l.Observe(hints(8), launched("1", "2"))
	if got := l.Promised("a", ""); got != 0 {
		t.Errorf("%d nodes are promised that are on their way", got)
	}
}

// The ledger follows the workloads, but keeps reduced promises.
func TestLedgerFollowsTheWorkloads(t *testing.T) {
	l := NewLedger()
	l.Observe([]Hint{gpuHint("a", 20)}, nil)
	follow := func(want map[string]int32, promises ...Promise) {
		t.Helper()
		l.Follow(promises, map[string]bool{"waiting": true})
		got := map[string]int32{}
		for _, key := range l.Keys() {
			p, _ := l.Get(key)
			got[key] = p.Nodes["a"]
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("promised (-expected +left):\n%s", diff)
		}
	}
	l.Promise(promise("waiting", 1, 0, false)) // it is unknown whether it was written
	l.Promise(promise("gone", 2, 0, false))
	follow(map[string]int32{"waiting": 1, "w": 4}, promise("w", 4, 0, true))
	l.Observe([]Hint{gpuHint("a", 17)}, launched("1", "2", "3"))
	follow(map[string]int32{"waiting": 1, "w": 1}, promise("w", 4, 0, true))

	over := promise("w", 0, 0, true)
	over.Nodes = nil // its pods have their nodes
	follow(map[string]int32{"waiting": 1}, over)
	follow(map[string]int32{"waiting": 1}, promise("w", 4, 0, true))                   // one of them is gone again
	follow(map[string]int32{"waiting": 1, "w": 4}, promise("w", 4, time.Minute, true)) // another admission
}

// For any sequence of workloads, the promises never exceed the hint, and when all workloads are deleted the ledger is empty.
func TestLedgerIsEmptyAtTheEnd(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := NewLedger()
		count := rapid.Int32Range(0, 50).Draw(t, "count")
		for i := range rapid.IntRange(0, 40).Draw(t, "steps") {
			hints := []Hint{gpuHint("a", count)}
			l.Observe(hints, launched(strconv.Itoa(i)))
			w := workload(pods("main", rapid.Int32Range(1, 12).Draw(t, "pods"), rapid.Int64Range(1, 8).Draw(t, "gpus")))
			w.Key = rapid.SampledFrom([]string{"1", "2", "3", "4", "5"}).Draw(t, "key")
			switch rapid.IntRange(0, 3).Draw(t, "step") {
			case 0, 1:
				d := Decide(w, World{Hints: hints, Ledger: l, Now: now, Random: func() float64 { return 0 }})
				l.Release(w.Key)
				if len(d.Nodes) > 0 {
					l.Promise(Promise{Key: w.Key, Nodes: d.Nodes, Since: now.Add(time.Duration(i))})
				}
			case 2:
				l.Release(w.Key)
			case 3:
				l.Admitted(w.Key)
			}
			if got := l.Promised("a", ""); got > count {
				t.Fatalf("%d nodes are promised of %d", got, count)
			}
		}
		for _, key := range []string{"1", "2", "3", "4", "5"} {
			l.Release(key)
		}
		if totals := l.Totals(); len(totals) != 0 || len(l.Keys()) != 0 {
			t.Fatalf("everybody is gone and %v is promised", totals)
		}
	})
}
