package comparison_test

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/harness/comparison"
)

func owned(uid types.UID, node string) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{UID: uid, OwnerReferences: []metav1.OwnerReference{{UID: "set", Controller: ptr.To(true)}}},
		Spec:       corev1.PodSpec{NodeName: node},
	}
}

func ending(p *corev1.Pod) *corev1.Pod {
	p.DeletionTimestamp = &metav1.Time{Time: time.Unix(1, 0)}
	return p
}

func evicted(p *corev1.Pod) *corev1.Pod {
	p.Status.Conditions = []corev1.PodCondition{{Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue}}
	return ending(p)
}

func machine(name, instanceType string) *corev1.Node {
	labels := map[string]string{corev1.LabelInstanceTypeStable: instanceType}
	return &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: labels}}
}

func TestRecordCountsNodesAndTheirPrice(t *testing.T) {
	r := comparison.NewRecord([]comparison.InstanceType{{Name: "small", Price: 1}, {Name: "large", Price: 8}})
	r.SeeNode(machine("a", "small"))
	r.SeeNode(machine("b", "large"))
	r.SeeNode(machine("b", "large"))
	r.LoseNode("a")
	if f := r.Figures(0); f.Nodes != 1 || f.Price != 8 || f.Launched != 2 {
		t.Errorf("got %+v, want one node for 8, two launched", f)
	}
	r.BeginPhase()
	r.SeeNode(machine("b", "large"))
	if f := r.Figures(0); f.Nodes != 1 || f.Launched != 0 {
		t.Errorf("in the next phase got %+v, want one node, none launched", f)
	}
}

func TestRecordCountsEvictions(t *testing.T) {
	r := comparison.NewRecord(nil)
	second := time.Second
	r.SeePod(owned("first", ""), 0)
	r.SeePod(owned("first", "a"), 2*second)
	r.SeePod(owned("other", "a"), 2*second)
	r.SeePod(evicted(owned("first", "a")), 10*second)
	r.SeePod(owned("second", ""), 10*second) // created while the first is terminating
	r.LosePod(evicted(owned("first", "a")), 11*second)
	want := comparison.Figures{Bound: 1, Pending: 1, Moves: 1, MaxMoves: 1, LongestPending: 5 * second}
	if got := r.Figures(15 * second); got != want {
		t.Errorf("after an eviction got %+v, want %+v", got, want)
	}
	r.SeePod(owned("second", "b"), 17*second)
	r.LosePod(evicted(owned("second", "b")), 20*second)
	r.SeePod(owned("third", "c"), 21*second)
	want = comparison.Figures{Bound: 2, Moves: 2, MaxMoves: 2, LongestPending: 7 * second}
	if got := r.Figures(30 * second); got != want {
		t.Errorf("after two got %+v, want %+v", got, want)
	}
	r.SeePod(evicted(owned("other", "a")), 30*second)
	r.BeginPhase()
	r.SeePod(owned("fourth", "c"), 30*second)
	want = comparison.Figures{Bound: 2}
	if got := r.Figures(30 * second); got != want {
		t.Errorf("in the next phase got %+v, want %+v", got, want)
	}
	r.SeePod(evicted(owned("third", "c")), 31*second)
	r.SeePod(owned("fifth", "d"), 31*second)
	want = comparison.Figures{Bound: 2, Moves: 1, MaxMoves: 1}
	if got := r.Figures(31 * second); got != want {
		t.Errorf("after an eviction in it got %+v, want %+v", got, want)
	}
}

func TestRecordDoesNotCountDeletedPodsAsMoved(t *testing.T) {
	r := comparison.NewRecord(nil)
	r.SeePod(owned("first", "a"), 0)
	r.SeePod(ending(owned("first", "a")), 0)
	r.SeePod(owned("second", "a"), 0)
	if f := r.Figures(0); f.Bound != 1 || f.Moves != 0 || f.MaxMoves != 0 {
		t.Errorf("got %+v, want one bound and none moved", f)
	}
}

func TestRecordCountsPodsOnTheirPlannedNodes(t *testing.T) {
	r := comparison.NewRecord(nil)
	need := podneeds.ProfileOfPod(owned("", "")).ID()
	r.SeePlan("machine-a", map[string]int32{need: 5})
	r.SeePlan("machine-a", map[string]int32{need: 1}) // replaces the plan before
	r.SeePlan("machine-b", map[string]int32{"other": 1})
	for _, name := range []string{"a", "b"} {
		r.SeeNode(builders.Node(name).Label(fleetv1alpha1.LabelProvisioned, "machine-"+name).Obj())
	}
	r.SeePod(owned("planned", "a"), 0)
	r.SeePod(owned("too-many", "a"), 0)
	r.SeePod(owned("misplaced", "b"), 0)
	r.SeePod(owned("unplanned", "c"), 0)
	if f := r.Figures(0); f.Bound != 4 || f.Planned != 1 {
		t.Errorf("got %+v, want 4 bound, one of them as planned", f)
	}
}
