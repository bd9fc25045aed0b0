package podneeds

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/harness/builders"
)

// neighborhood returns a roll-up with a static node and a machine in each of the zones a and b, and a machine that is drained.
func neighborhood(t *testing.T, pods ...*builders.PodBuilder) *Rollup {
	r := NewRollup()
	r.UpsertNode(builders.Node("static-a").Zone("a").Label("disk", "ssd").Obj())
	r.UpsertNode(builders.Node("static-b").Zone("b").Label("disk", "ssd").Rack("1").Taint("team", "x", corev1.TaintEffectNoSchedule).Obj())
	r.UpsertNode(builders.Node("a").Zone("a").Machine("m-a").Obj())
	r.UpsertNode(builders.Node("b").Zone("b").Machine("m-b").Obj())
	r.UpsertNode(builders.Node("drained").Zone("c").Machine("m-c").Taint(fleetv1alpha1.TaintReclaiming, "r", corev1.TaintEffectNoSchedule).Obj())
	r.UpsertNamespace(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "ns", Labels: map[string]string{"app": "shop"}}})
	if err := r.UpsertDaemonSet(builders.DaemonSet("ns", "agent").Template(func(b *builders.PodBuilder) { b.Label("app", "agent") }).Obj()); err != nil {
		t.Fatal(err)
	}
	for _, pod := range pods {
		if err := r.UpsertPod(pod.Obj()); err != nil {
			t.Fatal(err)
		}
	}
	return r
}

func needOf(t *testing.T, r *Rollup, id string) Need {
	t.Helper()
	for _, n := range r.Snapshot().Needs {
		if n.ID == id {
			return n
		}
	}
	t.Fatalf("no need has the ID %s", id)
	return Need{}
}

func TestANeedListsThePodsThatThePlannerCannotLocate(t *testing.T) {
	type pods = []*builders.PodBuilder
	type counts = map[string]int32
	elsewhere := func(key string, c counts) Need { return Need{Elsewhere: map[string]counts{key: c}} }
	others := func(key, app string, c counts) Need {
		return Need{Others: map[PodTerm]counts{{TopologyKey: key, Set: setOf(app)}: c}}
	}
	spread := func(key string, change ...func(*corev1.TopologySpreadConstraint)) *builders.PodBuilder {
		c := spreadOver(key, selecting("web"))
		for _, f := range change {
			f(&c)
		}
		return of("web", "p").SpreadConstraint(c)
	}
	avoids := func(key, app string) *builders.PodBuilder { return of("web", "p").PodAntiAffinity(key, "app", app) }
	leaving := func(app string) pods { return pods{of(app, "1").Node("a").Terminating(time.Unix(1, 0))} }
	agent := pods{of("agent", "1").Daemon("agent").Node("a")}
	for rule, c := range map[string]struct {
		pod    *builders.PodBuilder
		others pods
		want   Need
	}{
		"static domains, even without pods": {spread(zone), pods{of("web", "1").Node("static-a")}, elsewhere(zone, counts{"a": 1, "b": 0})},
		"not a row that is all in the set":  {avoids(host, "db"), pods{of("db", "1").Node("a")}, Need{}},
		"a row that is partly in the set": {avoids(host, "db"), pods{of("db", "1").Node("a"), of("batch", "2").Node("b")},
			others(host, "db", counts{"m-a": 1})},
		"not on a drained node":                {avoids(zone, "db"), pods{of("db", "1").Node("drained"), of("batch", "2").Node("b")}, Need{}},
		"a terminating pod for anti-affinity":  {avoids(zone, "db"), leaving("db"), others(zone, "db", counts{"a": 1})},
		"but not for a spread":                 {spread(zone), leaving("web"), elsewhere(zone, counts{"a": 0, "b": 0})},
		"a DaemonSet's pod by zone":            {avoids(zone, "agent"), agent, others(zone, "agent", counts{"a": 1})},
		"but not by host name":                 {avoids(host, "agent"), agent, Need{}},
		"the static host with the fewest pods": {spread(host), pods{of("web", "1").Node("static-a")}, elsewhere(host, counts{"node/static-b": 0})},
		"as many as minDomains": {spread(host, func(c *corev1.TopologySpreadConstraint) { c.MinDomains = new(int32(2)) }),
			pods{of("web", "1").Node("static-a")}, elsewhere(host, counts{"node/static-a": 1, "node/static-b": 0})},
		"only nodes that the pod selects": {spread(zone).NodeSelector(zone, "b"), nil, elsewhere(zone, counts{"b": 0})},
		"unless its policy is Ignore": {spread(zone, func(c *corev1.TopologySpreadConstraint) {
			c.NodeAffinityPolicy = new(corev1.NodeInclusionPolicyIgnore)
		}).NodeSelector(zone, "b"), nil, elsewhere(zone, counts{"a": 0, "b": 0})},
		"only tolerated nodes if its policy is Honor": {spread(zone, func(c *corev1.TopologySpreadConstraint) {
			c.NodeTaintsPolicy = new(corev1.NodeInclusionPolicyHonor)
		}), nil, elsewhere(zone, counts{"a": 0})},
		"only nodes with all topology keys": {spread(zone).Spread(rack, 1, corev1.DoNotSchedule), nil,
			Need{Elsewhere: map[string]counts{zone: {"b": 0}, rack: {"1": 0}}}},
		"a pod on a static node bars its zone": {of("web", "p"), pods{of("db", "1").PodAntiAffinity(zone, "app", "web").Node("static-b")},
			Need{Barred: map[string][]string{zone: {"b"}}}},
		"also by the labels of the namespace": {of("web", "p"), pods{builders.Pod("other", "1").Node("static-b").PodAntiAffinityTerm(
			corev1.PodAffinityTerm{TopologyKey: zone, LabelSelector: selecting("web"), NamespaceSelector: selecting("shop")})},
			Need{Barred: map[string][]string{zone: {"b"}}}},
		"a pod of a need does not": {of("web", "p"), pods{of("db", "1").PodAntiAffinity(zone, "app", "web").Node("b")}, Need{}},
	} {
		t.Run(rule, func(t *testing.T) {
			r := neighborhood(t, append(c.others, c.pod)...)
			p := ProfileOfPod(c.pod.Obj())
			if err := r.UpsertRequest(builders.CapacityRequest("ns", "p").For(c.pod.Obj()).Spec(p.RequestSpec()).Obj()); err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(c.want, needOf(t, r, p.ID()), cmpopts.IgnoreFields(Need{}, "ID", "Profile", "Count", "Pending", "Sets")); diff != "" {
				t.Errorf("need (-want +got):\n%s", diff)
			}
		})
	}
}

func TestARequestThatDiffersFromItsPodCountsLikeThePod(t *testing.T) {
	pod := of("web", "p").NodeSelector("disk", "ssd").Spread(zone, 1, corev1.DoNotSchedule)
	earlier := ProfileOfPod(pod.Obj())
	earlier.Spread[0].Set = ""
	for name, p := range map[string]Profile{
		"its volume is in one zone":   ProfileOfPod(pod.Obj()).WithRequirements(capacity.Requirement{Key: zone, Operator: capacity.OperatorIn, Values: []string{"b"}}),
		"an earlier release wrote it": earlier,
	} {
		r := neighborhood(t, pod, of("web", "1").Node("static-a"))
		if err := r.UpsertRequest(builders.CapacityRequest("ns", "p").For(pod.Obj()).Spec(p.RequestSpec()).Obj()); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(map[string]int32{"a": 1, "b": 0}, needOf(t, r, p.ID()).Elsewhere[zone]); diff != "" {
			t.Errorf("%s: pods (-want +got):\n%s", name, diff)
		}
	}
}

func TestHeadroomIsInItsOwnSetsAndKnowsThoseOfItsTemplate(t *testing.T) {
	r := neighborhood(t, of("db", "1").Node("static-a"))
	id, err := r.UpsertHeadroom(key("buffer"), of("web", "p").Spread(host, 1, corev1.DoNotSchedule).PodAffinity(zone, "app", "db").Obj(), 3)
	if err != nil {
		t.Fatal(err)
	}
	n := needOf(t, r, id)
	if !cmp.Equal(n.Sets, []Membership{{Set: webSet, Pods: 3}}) || n.Others[n.Profile.Joins[0]]["a"] != 1 {
		t.Errorf("sets %v, others %v: want 3 pods in its own set, and one to join in zone a", n.Sets, n.Others)
	}
	r.DeleteHeadroom(key("buffer"))
	if len(r.sets.byID) > 0 {
		t.Errorf("%d sets are left", len(r.sets.byID))
	}
}

// A roll-up that exceeds the limit of a message would be rejected, with the needs of all other namespaces.
func TestTheCountsOfOneNamespaceAreBounded(t *testing.T) {
	r := neighborhood(t, builders.Pod("victim", "p").Label("app", "web").Spread(zone, 1, corev1.DoNotSchedule).Node("a"), of("batch", "b").Node("a"))
	const n = 250
	for i := range n {
		name := fmt.Sprint("n", i)
		r.UpsertNode(builders.Node(name).Machine(name).Obj())
		for _, pod := range []*builders.PodBuilder{of("db", name), of("web", "w"+name).Priority(int32(i)).PodAntiAffinity(host, "app", "db")} {
			if err := r.UpsertPod(pod.Node(name).Obj()); err != nil {
				t.Fatal(err)
			}
		}
	}
	checkExceeded(t, r.Snapshot(), "needs.elsewhere: ")
	size := 0
	victim := 0
	for _, need := range r.Snapshot().Needs {
		size += censusSize(&need)
		if len(need.Profile.Spread) > 0 {
			victim = len(need.Elsewhere[zone])
		}
	}
	if size > maxCensusSize/2+1000 || size < maxCensusSize/4 || victim != 2 {
		t.Errorf("%d bytes, and %d domains in the other namespace; want about %d and 2", size, victim, maxCensusSize/2)
	}
}
