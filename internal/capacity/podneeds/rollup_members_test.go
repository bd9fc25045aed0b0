package podneeds

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/drover-sh/drover/internal/harness/builders"
)

// broad returns a pod with anti-affinity to n different sets, each of which has all other pods of the cluster.
func broad(namespace, name string, n int) *builders.PodBuilder {
	b := builders.Pod(namespace, name).Label("broad", "true")
	for i := range n {
		b.PodAntiAffinityTerm(corev1.PodAffinityTerm{TopologyKey: host, NamespaceSelector: &metav1.LabelSelector{},
			LabelSelector: &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{
				{Key: "broad", Operator: "NotIn", Values: []string{"true", fmt.Sprint(namespace, name, "-", i)}}}}})
	}
	return b
}

func TestAnAffinityToItselfWithoutATopologyKeyIsInvalid(t *testing.T) {
	err := ProfileOfPod(of("web", "p").PodAffinity("", "app", "web").Obj()).Check()
	if want := `joins[0].topologyKey: "": must not be empty`; err == nil || err.Error() != want {
		t.Errorf("error %v, want %s", err, want)
	}
}

func TestARequestIsNotInTheSetOfAnotherNamespace(t *testing.T) {
	pod := of("web", "p").PodAntiAffinity(host, "app", "web").Spread(zone, 1, corev1.DoNotSchedule).Node("a")
	p := ProfileOfPod(pod.Obj())
	p.Priority = -1 // for a row of its own
	for namespace, want := range map[string]int32{"ns": 1, "buyer": 0} {
		r := neighborhood(t, pod)
		if err := r.UpsertRequest(builders.CapacityRequest(namespace, "bought").Spec(p.RequestSpec()).Obj()); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff([]Membership{{Set: webSet, Pods: want}}, needOf(t, r, p.ID()).Sets); diff != "" {
			t.Errorf("sets of a request in %s (-want +got):\n%s", namespace, diff)
		}
	}
}

func TestTheSetsOfAPodAndOfANamespaceAreBounded(t *testing.T) {
	ended := broad("other", "p", 1).Obj()
	ended.Status.Phase = corev1.PodSucceeded
	var wide, local []*corev1.Pod
	for i := range maxLocalSets + 1 {
		name := fmt.Sprint("p", i)
		local = append(local, of(name, name).PodAntiAffinity(host, "app", name).Node("a").Obj())
		if i < maxWideSets {
			wide = append(wide, broad("other", name, 2).Node("a").Obj())
		}
	}
	for name, c := range map[string]struct {
		pods []*corev1.Pod
		want int
	}{
		"only the terms of the profile":     {[]*corev1.Pod{broad("other", "p", 100).Node("a").Obj()}, maxTerms},
		"none of an ended pod":              {[]*corev1.Pod{ended}, 0},
		"sets of its own pods":              {local, maxLocalSets},
		"sets of pods of other namespaces":  {wide, maxWideSets},
		"each namespace has its own limits": {append(slices.Clip(wide), broad("third", "p", 1).Obj()), maxWideSets + 1},
	} {
		r := neighborhood(t)
		for _, pod := range c.pods {
			if err := r.UpsertPod(pod); err != nil {
				t.Fatal(err)
			}
		}
		if got := len(r.sets.byID); got != c.want {
			t.Errorf("%s: %d sets, want %d", name, got, c.want)
		}
		if c.want >= maxWideSets {
			checkExceeded(t, r.Snapshot(), "selectors: the hard scheduling constraints of namespace ")
		}
		for _, pod := range c.pods {
			r.DeletePod(types.NamespacedName{Namespace: pod.Namespace, Name: pod.Name})
		}
		if n := len(r.sets.byID) + len(r.sets.held); n > 0 {
			t.Errorf("%s: %d entries are left", name, n)
		}
	}
}

func TestMembersOfASetAreChargedToTheNamespaceThatNamesIt(t *testing.T) {
	const n = 300
	pods := []*builders.PodBuilder{of("db", "static").Node("static-a"), of("cache", "cache").Priority(-1).Node("b")}
	for i := range maxWideSets / maxTerms {
		pods = append(pods, broad("other", fmt.Sprint("p", i), maxTerms).Node("a"))
	}
	for i := range n {
		pods = append(pods, of("web", fmt.Sprint("p", i)).Priority(int32(i)).PodAntiAffinity(zone, "app", "db").
			PodAntiAffinity(host, "app", "cache").PodAffinity(host, "app", "agent").Node("a"))
	}
	r := neighborhood(t, pods...)
	for i := range n {
		if err := r.UpsertDaemonSet(builders.DaemonSet("system", fmt.Sprint("d", i)).Obj()); err != nil {
			t.Fatal(err)
		}
	}
	s := r.Snapshot()
	checkExceeded(t, s, "needs.sets: ")
	members := 0
	counted := 0
	for _, d := range s.Daemons {
		members += len(d.Sets)
	}
	for _, need := range s.Needs {
		members += len(need.Sets)
		counted += int(need.Others[PodTerm{TopologyKey: zone, Set: setOf("db")}]["a"])
		if need.Profile.Priority == -1 && !slices.Contains(need.Sets, Membership{Set: setOf("cache"), Pods: 1}) {
			t.Error("a need has lost the set that its own namespace names")
		}
	}
	if members*perEntry > maxMembersSize || counted != n || !slices.Contains(s.Daemons[0].Sets, setOf("agent")) {
		t.Errorf("%d members, %d needs with counts, and %d sets of the agent; want at most %d, %d, and the set that pods join",
			members, counted, len(s.Daemons[0].Sets), maxMembersSize/perEntry, n)
	}
	if barred := needOf(t, r, ProfileOfPod(pods[1].Obj()).ID()).Barred[host]; !slices.Equal(barred, []string{"m-a"}) {
		t.Errorf("barred from %v, want m-a: the planner does not know the sets that were left out", barred)
	}
}

func checkExceeded(t *testing.T, s Snapshot, prefix string) {
	t.Helper()
	if !slices.ContainsFunc(s.Exceeded, func(e *FieldError) bool { return strings.HasPrefix(e.Error(), prefix) }) {
		t.Errorf("exceeded are %v, want one that begins with %q", s.Exceeded, prefix)
	}
}
