package watchgroup

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/sharding"
)

// twoPerBucket is a group of 2,000 Virtual Nodes, two in each bucket.
var twoPerBucket = scheme{buckets: sharding.BucketsFor(2000, sharding.DefaultMaxBuckets)}

func TestBothLabelsMustBeValid(t *testing.T) {
	for _, l := range []labels{{"", ""}, {"abc", "1"}, {"2000", "1000"}, {"08", "4"}, {"8", "5"}, {"8", ""}, {"-1", "0"}} {
		if _, ok := l.valid(twoPerBucket.buckets); ok {
			t.Errorf("%v counts as labels of a Virtual Node", l)
		}
	}
	if vn, ok := (labels{"1999", "999"}).valid(twoPerBucket.buckets); !ok || vn != 1999 {
		t.Errorf("got %d, %v", vn, ok)
	}
}

// A new group does not take resources from an older one.
func TestResourcesAreSharedByGroupsThatAgree(t *testing.T) {
	group := func(name string, minute int, v int32, resources ...string) lbv1alpha1.WatchGroup {
		g := lbv1alpha1.WatchGroup{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: name,
			CreationTimestamp: metav1.NewTime(acquired.Add(time.Duration(minute) * time.Minute))}}
		g.Spec.VirtualNodes = v
		for _, r := range resources {
			g.Spec.Resources = append(g.Spec.Resources, lbv1alpha1.Resource{Resource: r})
		}
		return g
	}
	all, refused := schemes([]lbv1alpha1.WatchGroup{
		group("third", 3, 7, "pods", "secrets"),
		group("first", 1, 100, "pods", "configmaps"),
		group("second", 2, 100, "pods"),
		group("broken", 0, 100_001, "nodes"),
	}, everyGroup)
	if len(refused) != 2 || refused["ns/third"].reason != lbv1alpha1.ReasonConflict || refused["ns/broken"].reason != lbv1alpha1.ReasonInvalid {
		t.Fatalf("refused: %v", refused)
	}
	for _, part := range []string{"spec.resources[0]", "ns/first", "pods", "100", "7"} {
		if !strings.Contains(refused["ns/third"].message, part) {
			t.Errorf("%q does not mention %s", refused["ns/third"].message, part)
		}
	}
	if len(all) != 2 || all[schema.GroupResource{Resource: "pods"}].buckets.V != 100 {
		t.Errorf("schemes: %v", all)
	}
	if !all[schema.GroupResource{Resource: "pods"}].siblings[schema.GroupResource{Resource: "configmaps"}] {
		t.Error("children of the same group are not waited for")
	}
}

// An edited group does not take resources from a newer group that is accepted, as its objects would get other labels.
// That stays so after the next edit of either.
func TestAnEditTakesNoResourceFromAnAcceptedGroup(t *testing.T) {
	group := func(name string, minute int, v int32) lbv1alpha1.WatchGroup {
		g := lbv1alpha1.WatchGroup{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: name, Generation: 1,
			CreationTimestamp: metav1.NewTime(acquired.Add(time.Duration(minute) * time.Minute))}}
		g.Spec.VirtualNodes = v
		g.Spec.Resources = []lbv1alpha1.Resource{{Resource: "pods"}}
		return g
	}
	accepted := func(g *lbv1alpha1.WatchGroup, status metav1.ConditionStatus) {
		set(g, &g.Status, metav1.Condition{Type: lbv1alpha1.ConditionAccepted, Status: status, Reason: "Any"})
	}
	older := group("older", 1, 100)
	younger := group("younger", 2, 7)
	wants := func(what, first, last string) {
		t.Helper()
		all, refused := schemes([]lbv1alpha1.WatchGroup{older, younger}, everyGroup)
		if got := all[schema.GroupResource{Resource: "pods"}].group; got != first || len(refused) != 1 || refused[last] == nil {
			t.Errorf("%s: pods are of %s, refused are %v", what, got, refused)
		}
	}
	wants("nobody knows them yet", "ns/older", "ns/younger")
	accepted(&older, metav1.ConditionTrue)
	accepted(&younger, metav1.ConditionTrue)
	older.Generation++
	wants("the older one is edited", "ns/younger", "ns/older")
	accepted(&older, metav1.ConditionFalse)
	wants("it is refused", "ns/younger", "ns/older")
	younger.Generation++
	wants("the younger one is edited", "ns/younger", "ns/older")
}
